#include "harness/check/transactions.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"

namespace tidemark::check {
namespace {

// A key's state within a transaction, and the last step that read or changed the key.
struct HeldInTxn {
  State state = kNothing;
  const TxnStep* step = nullptr;
};

std::string Contradiction(const History& history, const TxnStep& before, const TxnStep& read) {
  const std::string key = KeyText(history, read.key);
  if (IsExact(before) || IsExact(read)) {
    return Concat(" has results for ", key, " that contradict each other");
  }
  const std::string first = ValueText(history, before.value);
  const std::string second = ValueText(history, read.value);
  if (before.kind == TxnStep::Kind::kRead) {
    return Concat(" read two values of ", key, " at once: ", first, " and ", second);
  }
  return Concat(" read ", second, " of ", key, " right after it had ",
                before.kind == TxnStep::Kind::kWrite ? "written " : "appended ", first, " itself");
}

void CheckSteps(const History& history, const Model& model, uint32_t i, Findings* findings) {
  absl::flat_hash_map<TextId, HeldInTxn> held;
  for (const TxnStep& step : history.txn(history.operations()[i].txn - 1)) {
    const auto known = held.find(step.key);
    State state = kNothing;
    if (known != held.end()) {
      state = known->second.state;
      // A key that an earlier kRead step took for missing may really hold null or [].
      const bool guessed = state == kNothing && known->second.step->kind == TxnStep::Kind::kRead;
      if (guessed && IsExact(step)) state = kUnknown;
    } else if (IsExact(step)) {
      state = kUnknown;
    } else if (step.kind == TxnStep::Kind::kAppend) {
      continue;  // the list's contents are unknown
    } else if (step.kind == TxnStep::Kind::kRead && !model.Step(step, true, &state)) {
      // The key's first read does not fit a missing key, so assume that the key held the value
      // read. A missing key is tried first because it matches the most replies: nil, null and [].
      state = model.Of(step.key, step.value);
    }
    if (model.Step(step, true, &state)) {
      held[step.key] = {state, &step};
      continue;
    }
    if (step.kind == TxnStep::Kind::kAppend) return;  // the value is not a list
    return findings->Add("strict serializability", i, [&] {
      return Compose(Describe(history, i), Contradiction(history, *known->second.step, step));
    });
  }
}

}  // namespace

std::vector<Violation> CheckTransactions(const History& history) {
  const Model model(history);
  Findings findings;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    if (Ok(op) && op.txn != 0) CheckSteps(history, model, i, &findings);
  }
  return std::move(findings).Take();
}

}  // namespace tidemark::check
