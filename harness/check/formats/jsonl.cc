#include "harness/check/formats/jsonl.h"

#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "harness/check/describe.h"
#include "harness/check/formats/details.h"
#include "harness/check/formats/json_fields.h"
#include "harness/check/formats/json_records.h"
#include "harness/check/formats/sort.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

using json::Json;

const std::vector<std::string_view>& FunctionNames() {
  static const auto* const kNames = [] {
    auto* const names = new std::vector<std::string_view>;
    for (size_t f = 0; f < kFunctionCount; ++f) {
      names->push_back(FunctionName(static_cast<Function>(f)));
    }
    return names;
  }();
  return *kNames;
}
const std::vector<std::string_view>& OutcomeNames() {
  static const auto* const kNames =
      new std::vector<std::string_view>{OutcomeName(Outcome::kOk), OutcomeName(Outcome::kFailed),
                                        OutcomeName(Outcome::kIndeterminate)};
  return *kNames;
}

Transaction ParseBatch(JsonFields* fields, const Operation& op) {
  Transaction steps;
  if (!Succeeded(op) && !fields->Has("items")) return steps;
  fields->ForEachObject("items", [&](JsonFields* item) {
    steps.push_back({TxnStep::Kind::kGet, item->InternField("key"), item->InternField("value")});
    if (steps.back().key == kMissing) item->Wrong("key", "a key", nullptr);
    if (steps.back().value != kMissing) {
      steps.back().operand = item->IntegerOr("mod_index", 1, INT64_MAX, 0);
    }
  });
  return steps;
}

// Reads the members that depend on the operation's function.
void ParseArguments(JsonFields* fields, History* history, Operation* op,
                    OperationDetails* details) {
  if (op->function == Function::kScan) return;
  if (op->function == Function::kTxn) {
    op->txn_id = history->AddTxn(fields->ParseSteps("txn", Succeeded(*op), &details->conditions));
    return;
  }
  if (IsBatchRead(*op)) {
    op->txn_id = history->AddTxn(ParseBatch(fields, *op));
    return;
  }
  op->key = fields->InternField("key");
  if (op->function == Function::kDelete || op->function == Function::kChanges) return;
  op->value = fields->InternField("value");
  if (op->function == Function::kWrite && op->value == kMissing) {
    fields->Wrong("value", "a value", nullptr);
  }
  if (op->function != Function::kCas) return;
  op->from = fields->InternField("from");
  if (op->from == kMissing) fields->Wrong("from", "a value", nullptr);
  op->create_if_not_exists = fields->BoolOr("create_if_not_exists", false);
}

// Parses the fields `carried`, `observed` and `found_nothing`.
void ParseObservationFlags(JsonFields* fields, Operation* op) {
  op->carried = fields->BoolOr("carried", true);
  op->observed = !IsListing(*op) && !IsBatchRead(*op) && fields->BoolOr("observed", false);
  op->found_nothing = fields->BoolOr("found_nothing", false);
  const bool is_observed_cas_failure = IsObservedFailure(*op) && op->function == Function::kCas;
  const Json received = Json::Bool(true);
  if (op->found_nothing && !is_observed_cas_failure) {
    fields->Wrong("found_nothing", "left out, except of a failed cas with \"observed\"", &received);
  } else if (op->found_nothing && op->value != kMissing) {
    fields->Wrong("found_nothing", "left out of an operation that found a value", &received);
  }
}

void ParseTimes(JsonFields* fields, Operation* op) {
  op->invoked = fields->Integer("invoked", INT64_MIN, kNever - 1);
  op->returned = kNever;
  if (op->outcome != Outcome::kIndeterminate) {
    op->returned = fields->Integer("returned", op->invoked, kNever - 1);
  } else if (fields->Has("returned")) {
    const Json received = Json::Number(fields->Integer("returned", INT64_MIN, INT64_MAX));
    fields->Wrong("returned", "left out of an indeterminate operation", &received);
  }
}

absl::Status ParseOperation(const Json& object, History* history) {
  constexpr int64_t kMaxIndex = INT64_MAX;
  if (!object.is_object()) return absl::InvalidArgumentError("expected an object");
  JsonFields fields(object, history);
  Operation op;
  op.session = static_cast<uint64_t>(fields.Integer("session", 0, INT64_MAX));
  op.node = fields.InternField("node");
  op.function = static_cast<Function>(fields.OneOf("f", FunctionNames()));
  op.outcome = static_cast<Outcome>(fields.OneOf("outcome", OutcomeNames()));
  OperationDetails details;
  ParseArguments(&fields, history, &op, &details);
  if (const int64_t index = fields.IntegerOr("index", 0, kMaxIndex, -1); index >= 0) {
    SetIndex(static_cast<uint64_t>(index), &op);
  }
  op.min_index = fields.IntegerOr("need", 0, kMaxIndex, 0);
  ParseObservationFlags(&fields, &op);
  ParseTimes(&fields, &op);
  ParseDetails(&fields, history, &op, &details);
  if (details != OperationDetails()) *history->MutableDetails(&op) = std::move(details);
  history->Add(op);
  return fields.Finish();
}

void AppendMember(std::string_view name, std::string_view text, std::string* out) {
  ConcatTo(out, ", \"", name, "\": ", text);
}
void AppendText(const History& history, std::string_view name, TextId id, std::string* out) {
  if (id != kMissing) AppendMember(name, history.Text(id), out);
}

void AppendSteps(const History& history, const Transaction& txn,
                 const std::vector<KeyVersion>& conditions, std::string* out) {
  out->append(", \"txn\": [");
  for (const KeyVersion& condition : conditions) {
    ConcatTo(out, out->back() == '[' ? "" : ", ", "[\"if_index\", ", history.Text(condition.key),
             ", ", condition.index, "]");
  }
  for (const TxnStep& step : txn) {
    ConcatTo(out, out->back() == '[' ? "" : ", ", "[\"",
             step.keeps_ttl ? kWriteKeepTtlName : kStepNames[static_cast<size_t>(step.kind)],
             "\", ", history.Text(step.key));
    if (step.kind == TxnStep::Kind::kAdd || SetsTtl(step)) ConcatTo(out, ", ", step.operand);
    if (step.value != kMissing) ConcatTo(out, ", ", history.Text(step.value));
    out->append(step.value == kMissing && !HasExactResult(step) ? ", null]" : "]");
  }
  out->push_back(']');
}

void AppendBatch(const History& history, const Operation& op, std::string* out) {
  out->append(", \"items\": [");
  for (const TxnStep& step : StepsOf(history, op)) {
    ConcatTo(out, out->back() == '[' ? "" : ", ", "{\"key\": ", history.Text(step.key));
    AppendText(history, "value", step.value, out);
    if (step.operand != 0) AppendMember("mod_index", Concat(step.operand), out);
    out->push_back('}');
  }
  out->push_back(']');
}

void AppendOperation(const History& history, const Operation& op, std::string* out) {
  ConcatTo(out, "{\"session\": ", op.session);
  AppendText(history, "node", op.node, out);
  ConcatTo(out, ", \"f\": \"", FunctionName(op.function), "\"");
  AppendText(history, "key", op.key, out);
  if (op.function != Function::kDelete) AppendText(history, "value", op.value, out);
  AppendText(history, "from", op.from, out);
  if (op.create_if_not_exists) AppendMember("create_if_not_exists", "true", out);
  if (op.function == Function::kTxn) {
    AppendSteps(history, op.txn_id == 0 ? Transaction() : history.txn(op.txn_id - 1),
                history.details(op).conditions, out);
  }
  if (IsBatchRead(op)) AppendBatch(history, op, out);
  AppendDetails(history, op, out);
  ConcatTo(out, ", \"outcome\": \"", OutcomeName(op.outcome), "\"");
  if (HasIndex(op)) AppendMember("index", Concat(op.index), out);
  if (op.min_index != 0) AppendMember("need", Concat(op.min_index), out);
  AppendMember("invoked", Concat(op.invoked), out);
  if (op.returned != kNever) AppendMember("returned", Concat(op.returned), out);
  if (!op.carried) AppendMember("carried", "false", out);
  if (op.observed) AppendMember("observed", "true", out);
  if (op.found_nothing) AppendMember("found_nothing", "true", out);
  out->append("}\n");
}

// Fails if two operations of one session overlap in time, because the checks rely on their order.
absl::Status CheckSessionsDoNotOverlap(const History& history) {
  absl::flat_hash_map<uint64_t, const Operation*> last_returned_by_session;
  for (const Operation& op : history.operations()) {
    const Operation*& previous = last_returned_by_session[op.session];
    if (previous != nullptr && previous->returned > op.invoked) {
      return absl::InvalidArgumentError(
          Concat("session ", op.session, " begins an operation at ", op.invoked,
                 ", but the one of ", previous->invoked, " ends only at ", previous->returned,
                 ". A session has one operation at a time: give each client, and each of its "
                 "threads, a session of its own"));
    }
    if (!IsIndeterminate(op)) previous = &op;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<History> ParseJsonl(std::string_view text) {
  History history;
  absl::Status parse_status = ForEachRecord(text, [&](const Json& record, size_t line) {
    const absl::Status status = ParseOperation(record, &history);
    return status.ok() ? status
                       : absl::InvalidArgumentError(Concat("line ", line, ": ", MessageOf(status)));
  });
  if (!parse_status.ok()) return parse_status;
  SortByInvocation(&history);
  if (absl::Status status = CheckSessionsDoNotOverlap(history); !status.ok()) return status;
  return history;
}

void AppendJsonl(const History& history, std::string* out) {
  for (const Operation& op : history.operations()) AppendOperation(history, op, out);
}

}  // namespace tidemark::check
