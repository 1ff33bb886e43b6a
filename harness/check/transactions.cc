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
struct KeyStateInTxn {
  KeyState state = kAbsentState;
  const TxnStep* step = nullptr;
};

std::string ContradictionText(const History& history, const TxnStep& earlier_step,
                              const TxnStep& read) {
  const std::string key = KeyText(history, read.key);
  if (HasExactResult(earlier_step) || HasExactResult(read)) {
    return Concat(" has results for ", key, " that contradict each other");
  }
  const std::string earlier_value = ValueText(history, earlier_step.value);
  const std::string read_value = ValueText(history, read.value);
  if (earlier_step.kind == TxnStep::Kind::kRead) {
    return Concat(" read two values of ", key, " at once: ", earlier_value, " and ", read_value);
  }
  return Concat(" read ", read_value, " of ", key, " right after it had ",
                earlier_step.kind == TxnStep::Kind::kWrite ? "written " : "appended ",
                earlier_value, " itself");
}

void CheckSteps(const History& history, const StoreModel& model, uint32_t i, Findings* findings) {
  absl::flat_hash_map<TextId, KeyStateInTxn> states_by_key;
  for (const TxnStep& step : history.txn(history.operations()[i].txn_id - 1)) {
    const auto known_state = states_by_key.find(step.key);
    KeyState state = kAbsentState;
    if (known_state != states_by_key.end()) {
      state = known_state->second.state;
      // A key that an earlier kRead step took for missing may really hold null or [].
      const bool was_assumed_missing =
          state == kAbsentState && known_state->second.step->kind == TxnStep::Kind::kRead;
      if (was_assumed_missing && HasExactResult(step)) state = kUnknownState;
    } else if (HasExactResult(step)) {
      state = kUnknownState;
    } else if (step.kind == TxnStep::Kind::kAppend) {
      continue;  // the list's contents are unknown
    } else if (step.kind == TxnStep::Kind::kRead && !model.ApplyStep(step, true, &state)) {
      // The key's first read does not fit a missing key, so assume that the key held the value
      // read. A missing key is tried first because it matches the most replies: nil, null and [].
      state = model.StateOf(step.key, step.value);
    }
    if (model.ApplyStep(step, true, &state)) {
      states_by_key[step.key] = {state, &step};
      continue;
    }
    if (step.kind == TxnStep::Kind::kAppend) return;  // the value is not a list
    return findings->Add("strict serializability", i, [&] {
      return Compose(Describe(history, i),
                     ContradictionText(history, *known_state->second.step, step));
    });
  }
}

}  // namespace

std::vector<Violation> CheckTransactions(const History& history) {
  const StoreModel model(history);
  Findings findings;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    if (Succeeded(op) && op.txn_id != 0) CheckSteps(history, model, i, &findings);
  }
  return std::move(findings).TakeViolations();
}

}  // namespace tidemark::check
