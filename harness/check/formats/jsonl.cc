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
    for (size_t f = 0; f < kFunctions; ++f)
      names->push_back(FunctionName(static_cast<Function>(f)));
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
  if (!Ok(op) && !fields->Has("items")) return steps;
  fields->Objects("items", [&](JsonFields* item) {
    steps.push_back({TxnStep::Kind::kGet, item->Text("key"), item->Text("value")});
    if (steps.back().key == kMissing) item->Wrong("key", "a key", nullptr);
    if (steps.back().value != kMissing) {
      steps.back().number = item->IntegerOr("mod_index", 1, INT64_MAX, 0);
    }
  });
  return steps;
}

// Reads the members that depend on the operation's function.
void ParseSubject(JsonFields* fields, History* history, Operation* op, Details* details) {
  if (op->function == Function::kScan) return;
  if (op->function == Function::kTxn) {
    op->txn = history->AddTxn(fields->Steps("txn", Ok(*op), &details->conditions));
    return;
  }
  if (IsBatch(*op)) {
    op->txn = history->AddTxn(ParseBatch(fields, *op));
    return;
  }
  op->key = fields->Text("key");
  if (op->function == Function::kDelete || op->function == Function::kChanges) return;
  op->value = fields->Text("value");
  if (op->function == Function::kWrite && op->value == kMissing) {
    fields->Wrong("value", "a value", nullptr);
  }
  if (op->function != Function::kCas) return;
  op->from = fields->Text("from");
  if (op->from == kMissing) fields->Wrong("from", "a value", nullptr);
  op->create_if_not_exists = fields->BoolOr("create_if_not_exists", false);
}

// Parses the fields `carried`, `observed` and `found_nothing`.
void ParseView(JsonFields* fields, Operation* op) {
  op->carried = fields->BoolOr("carried", true);
  op->observed = !IsListing(*op) && !IsBatch(*op) && fields->BoolOr("observed", false);
  op->found_nothing = fields->BoolOr("found_nothing", false);
  const bool possible = ObservedFailure(*op) && op->function == Function::kCas;
  const Json received = Json::Bool(true);
  if (op->found_nothing && !possible) {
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
  op.node = fields.Text("node");
  op.function = static_cast<Function>(fields.OneOf("f", FunctionNames()));
  op.outcome = static_cast<Outcome>(fields.OneOf("outcome", OutcomeNames()));
  Details details;
  ParseSubject(&fields, history, &op, &details);
  if (const int64_t index = fields.IntegerOr("index", 0, kMaxIndex, -1); index >= 0) {
    SetIndex(static_cast<uint64_t>(index), &op);
  }
  op.need = fields.IntegerOr("need", 0, kMaxIndex, 0);
  ParseView(&fields, &op);
  ParseTimes(&fields, &op);
  ParseDetails(&fields, history, &op, &details);
  if (details != Details()) *history->MutableDetails(&op) = std::move(details);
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
                 const std::vector<KeyIndex>& conditions, std::string* out) {
  out->append(", \"txn\": [");
  for (const KeyIndex& condition : conditions) {
    ConcatTo(out, out->back() == '[' ? "" : ", ", "[\"if_index\", ", history.Text(condition.key),
             ", ", condition.index, "]");
  }
  for (const TxnStep& step : txn) {
    ConcatTo(out, out->back() == '[' ? "" : ", ", "[\"",
             step.keeps_ttl ? kWriteKeepTtlName : kStepNames[static_cast<size_t>(step.kind)],
             "\", ", history.Text(step.key));
    if (step.kind == TxnStep::Kind::kAdd || SetsTtl(step)) ConcatTo(out, ", ", step.number);
    if (step.value != kMissing) ConcatTo(out, ", ", history.Text(step.value));
    out->append(step.value == kMissing && !IsExact(step) ? ", null]" : "]");
  }
  out->push_back(']');
}

void AppendBatch(const History& history, const Operation& op, std::string* out) {
  out->append(", \"items\": [");
  for (const TxnStep& step : StepsOf(history, op)) {
    ConcatTo(out, out->back() == '[' ? "" : ", ", "{\"key\": ", history.Text(step.key));
    AppendText(history, "value", step.value, out);
    if (step.number != 0) AppendMember("mod_index", Concat(step.number), out);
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
    AppendSteps(history, op.txn == 0 ? Transaction() : history.txn(op.txn - 1),
                history.details(op).conditions, out);
  }
  if (IsBatch(op)) AppendBatch(history, op, out);
  AppendDetails(history, op, out);
  ConcatTo(out, ", \"outcome\": \"", OutcomeName(op.outcome), "\"");
  if (HasIndex(op)) AppendMember("index", Concat(op.index), out);
  if (op.need != 0) AppendMember("need", Concat(op.need), out);
  AppendMember("invoked", Concat(op.invoked), out);
  if (op.returned != kNever) AppendMember("returned", Concat(op.returned), out);
  if (!op.carried) AppendMember("carried", "false", out);
  if (op.observed) AppendMember("observed", "true", out);
  if (op.found_nothing) AppendMember("found_nothing", "true", out);
  out->append("}\n");
}

// Fails if two operations of one session overlap in time, because the checks rely on their order.
absl::Status CheckSessions(const History& history) {
  absl::flat_hash_map<uint64_t, const Operation*> latest;  // each session's last returned operation
  for (const Operation& op : history.operations()) {
    const Operation*& before = latest[op.session];
    if (before != nullptr && before->returned > op.invoked) {
      return absl::InvalidArgumentError(
          Concat("session ", op.session, " begins an operation at ", op.invoked,
                 ", but the one of ", before->invoked, " ends only at ", before->returned,
                 ". A session has one operation at a time: give each client, and each of its "
                 "threads, a session of its own"));
    }
    if (!Indeterminate(op)) before = &op;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<History> ParseJsonl(std::string_view text) {
  History history;
  absl::Status read = ForEachRecord(text, [&](const Json& record, size_t line) {
    const absl::Status status = ParseOperation(record, &history);
    return status.ok() ? status
                       : absl::InvalidArgumentError(Concat("line ", line, ": ", MessageOf(status)));
  });
  if (!read.ok()) return read;
  SortByInvocation(&history);
  if (absl::Status status = CheckSessions(history); !status.ok()) return status;
  return history;
}

void AppendJsonl(const History& history, std::string* out) {
  for (const Operation& op : history.operations()) AppendOperation(history, op, out);
}

}  // namespace tidemark::check
