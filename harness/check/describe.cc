#include "harness/check/describe.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/text/one_line.h"

namespace tidemark::check {
namespace {

std::string StepText(const History& history, const TxnStep& step, bool has_reply) {
  const std::string key = OneLine(history.Text(step.key));
  const std::string result = has_reply ? " -> " + ValueText(history, step.value) : "";
  switch (step.kind) {
    case TxnStep::Kind::kRead:
    case TxnStep::Kind::kGet:
      return Concat("read ", key, " -> ", ValueText(history, step.value));
    case TxnStep::Kind::kWrite:
      return Concat("write ", key, " = ", ValueText(history, step.value),
                    step.keeps_ttl ? " with its ttl" : "");
    case TxnStep::Kind::kAppend:
      return Concat("append ", ValueText(history, step.value), " to ", key);
    case TxnStep::Kind::kAdd:
      return Concat("add ", step.operand, " to ", key, result);
    case TxnStep::Kind::kDelete:
      return Concat("delete ", key, result);
    case TxnStep::Kind::kSetTtl:
      return Concat("set_ttl ", key, " ", step.operand, result);
    case TxnStep::Kind::kSetTtlIfNone:
      return Concat("set_ttl_if_none ", key, " ", step.operand, result);
  }
  return "?";
}

std::string TxnText(const History& history, const Operation& operation) {
  std::string text(FunctionName(operation.function));
  if (operation.txn_id == 0) return text;
  std::string_view separator = " ";
  for (const TxnStep& step : history.txn(operation.txn_id - 1)) {
    ConcatTo(&text, separator, StepText(history, step, operation.outcome == Outcome::kOk));
    separator = ", ";
  }
  return text;
}

// Returns the function and its key, for example "write x".
std::string FunctionAndKeyText(const History& history, const Operation& operation) {
  const std::string_view name = FunctionName(operation.function);
  if (operation.key == kMissing) return std::string(name);
  return Concat(name, " ", OneLine(history.Text(operation.key)));
}

std::string CasText(const History& history, const Operation& operation) {
  std::string text =
      Concat(FunctionAndKeyText(history, operation), " from ", ValueText(history, operation.from));
  if (!operation.observed) return Concat(text, " to ", ValueText(history, operation.value));
  if (operation.value == kMissing && !operation.found_nothing) {
    return Concat(text, ", found another value or none");
  }
  return Concat(text, ", found ", ValueText(history, operation.value));
}

std::string ListingText(const History& history, const Operation& operation) {
  const OperationDetails& details = history.details(operation);
  std::string text = FunctionAndKeyText(history, operation);
  const auto append_if_set = [&](std::string_view word, TextId key) {
    if (key != kMissing) ConcatTo(&text, word, ValueText(history, key));
  };
  append_if_set(" prefix ", details.prefix);
  append_if_set(" from ", details.start);
  append_if_set(" below ", details.end);
  append_if_set(" after ", details.after);
  if (details.reverse) text += " in reverse";
  if (details.since) ConcatTo(&text, " since ", *details.since);
  if (operation.outcome != Outcome::kOk) return text;
  const uint64_t count = details.count.value_or(details.items.size());
  return Concat(text, " -> ", count, operation.function == Function::kScan ? " key" : " change",
                count == 1 ? "" : "s");
}

std::string DetailsText(const History& history, const Operation& operation) {
  const OperationDetails& details = history.details(operation);
  std::string text;
  for (const KeyVersion& condition : details.conditions) {
    ConcatTo(&text, ", if ", OneLine(history.Text(condition.key)), " has index ", condition.index);
  }
  if (details.ttl != 0) ConcatTo(&text, ", ttl ", details.ttl);
  if (details.max_staleness) ConcatTo(&text, ", max_staleness ", *details.max_staleness);
  if (details.found_version) ConcatTo(&text, ", found mod_index ", details.found_version->index);
  return text;
}

std::string RequestAndResultText(const History& history, const Operation& operation) {
  std::string function_and_key = FunctionAndKeyText(history, operation);
  switch (operation.function) {
    case Function::kRead:
    case Function::kRywRead:
      if (operation.outcome != Outcome::kOk && !operation.observed) return function_and_key;
      return Concat(function_and_key, " -> ", ValueText(history, operation.value));
    case Function::kWrite:
      return Concat(function_and_key, " = ", ValueText(history, operation.value));
    case Function::kCas:
      return CasText(history, operation);
    case Function::kDelete:
      return function_and_key;
    case Function::kTxn:
    case Function::kBatchRead:
      return TxnText(history, operation);
    case Function::kScan:
    case Function::kChanges:
      return ListingText(history, operation);
  }
  return "?";
}

}  // namespace

std::string_view FunctionName(Function function) {
  constexpr std::string_view kNames[] = {"read", "ryw_read", "write",   "cas",       "delete",
                                         "txn",  "scan",     "changes", "batch_read"};
  static_assert(std::size(kNames) == kFunctionCount);
  return kNames[static_cast<size_t>(function)];
}

std::string_view OutcomeName(Outcome outcome) {
  constexpr std::string_view kNames[] = {"ok", "failed", "indeterminate"};
  return kNames[static_cast<size_t>(outcome)];
}

std::string ValueText(const History& history, TextId value) {
  constexpr size_t kMaxBytes = 80;
  if (value == kMissing) return "nothing";
  const std::string& text = history.Text(value);
  if (text.size() <= kMaxBytes) return text;
  const size_t tail_offset = BoundaryAtOrAfter(text, text.size() - kMaxBytes / 2);
  return Concat(OneLine(text, kMaxBytes / 2), text.substr(tail_offset), " (", text.size(),
                " bytes)");
}

std::string KeyText(const History& history, TextId key) {
  return key == kMissing ? "the register" : Concat("key ", history.Text(key));
}

std::string OperationText(const History& history, size_t operation) {
  const Operation& op = history.operations()[operation];
  std::string text = Concat(RequestAndResultText(history, op), DetailsText(history, op));
  if (op.node != kMissing) ConcatTo(&text, " at ", OneLine(history.Text(op.node)));
  return text;
}

void Description::Append(const Description& other) {
  text += other.text;
  for (const size_t operation : other.operations) {
    if (std::ranges::count(operations, operation) == 0) operations.push_back(operation);
  }
}

Description Describe(const History& history, size_t operation) {
  const Operation& op = history.operations()[operation];
  std::string text = Concat("#", operation, " (session ", op.session, ": ",
                            OperationText(history, operation), "; ", OutcomeName(op.outcome));
  if (HasIndex(op)) ConcatTo(&text, ", index ", op.index);
  if (op.min_index != 0) ConcatTo(&text, ", need ", op.min_index);
  ConcatTo(&text, ", time ", op.invoked);
  if (op.returned != kNever) ConcatTo(&text, " to ", op.returned);
  text.push_back(')');
  return {std::move(text), {operation}};
}

Violation MakeViolation(std::string_view check, Description description) {
  Violation violation{std::string(check), std::move(description.text),
                      std::move(description.operations)};
  if (!violation.operations.empty()) violation.offenders.push_back(violation.operations.front());
  return violation;
}

}  // namespace tidemark::check
