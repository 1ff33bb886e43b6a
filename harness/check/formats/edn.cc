#include "harness/check/formats/edn.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "harness/check/formats/edn_equality.h"
#include "harness/check/formats/edn_reader.h"
#include "harness/check/formats/json_as_edn.h"
#include "harness/check/formats/json_records.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

using json::Json;

absl::Status ErrorAt(const Edn& edn, std::string_view message) {
  return absl::InvalidArgumentError(Concat(edn.LocationText(), ": ", message));
}

std::optional<uint64_t> ParseWholeNumber(const Edn& edn) {
  return edn.kind == Edn::Kind::kNumber ? ParseNumber<uint64_t>(CanonicalText(edn)) : std::nullopt;
}

std::optional<Function> ParseFunction(const Edn& f) {
  if (f.kind != Edn::Kind::kKeyword && f.kind != Edn::Kind::kString) return std::nullopt;
  if (f.text == "read" || f.text == "r") return Function::kRead;
  if (f.text == "ryw_read" || f.text == "ryw-read") return Function::kRywRead;
  if (f.text == "write" || f.text == "w") return Function::kWrite;
  if (f.text == "cas") return Function::kCas;
  if (f.text == "delete") return Function::kDelete;
  if (f.text == "txn") return Function::kTxn;
  return std::nullopt;
}

// Returns whether `error` is the error `name`, or Maelstrom's numeric `code` for it.
bool IsError(const Edn* error, std::string_view name, std::string_view code) {
  if (error == nullptr) return false;
  const Edn& cause = error->is_list() && !error->items.empty() ? error->items[0] : *error;
  return cause.text == name || cause.text == code;
}

// Returns whether `value` may be [key value], or [key [from to]] for a cas.
bool HasKey(const Operation& op, const Edn& value) {
  if (!value.is_list() || value.items.size() != 2) return false;
  return op.function != Function::kCas || value.items[1].is_list();
}

class EventParser {
 public:
  absl::Status AddEvent(const Edn& event) {
    if (event.kind != Edn::Kind::kMap) return ErrorAt(event, "expected a map, an event");
    ++now_;
    const Edn* process = event.Find("process");
    if (process == nullptr) return ErrorAt(event, "the event has no :process");
    const std::optional<uint64_t> session = ParseWholeNumber(*process);
    if (!session) return SkipEvent(event, *process);
    const Edn* type = event.Find("type");
    if (type == nullptr) return ErrorAt(event, "the event has no :type");
    if (type->is_name("invoke")) return AddInvocation(*session, event);
    return AddCompletion(*session, event, *type);
  }

  absl::StatusOr<History> Finish() {
    if (has_keyless_reads_ && !has_keyed_reads_) RejoinRegisterPairs();
    if (has_ryw_reads_ && !index_error_.ok()) return index_error_;
    if (has_ryw_reads_) return std::move(history_);
    // Without ryw_reads, discard the indexes and session fields: other workloads may use those
    // names differently.
    for (Operation& op : history_.operations()) {
      op.index = op.min_index = 0;
      op.zero_index_is_known = false;
      op.carried = true;
    }
    return std::move(history_);
  }

 private:
  // Skips an event of a non-client process, such as the nemesis. Fails if the event invokes an
  // operation, which would go unchecked.
  absl::Status SkipEvent(const Edn& event, const Edn& process) {
    const std::string name = CanonicalText(process);
    const Edn* const type = event.Find("type");
    const Edn* const f = event.Find("f");
    if (type != nullptr && type->is_name("invoke") && f != nullptr && ParseFunction(*f)) {
      return ErrorAt(process, Concat("process ", name,
                                     " invokes an operation, but is no whole number from 0. "
                                     "Give each client its own"));
    }
    history_.CountSkippedEvent(name);
    return absl::OkStatus();
  }

  absl::Status AddInvocation(uint64_t session, const Edn& event) {
    const Edn* f = event.Find("f");
    if (f == nullptr) return ErrorAt(event, "the event has no :f");
    const std::optional<Function> function = ParseFunction(*f);
    if (!function) {
      return ErrorAt(*f, Concat(":f must be :read, :ryw_read, :write, :cas, :delete or :txn, not ",
                                f->ToJsonText()));
    }
    Operation op;
    op.session = session;
    op.function = *function;
    op.invoked = now_;
    op.returned = kNever;
    op.carried = false;
    has_ryw_reads_ |= op.function == Function::kRywRead;
    if (const Edn* const node = event.Find("node")) op.node = InternValue(*node);
    ParseSession(event, &op);
    if (op.function == Function::kTxn) op.txn_id = history_.AddTxn({});
    if (IsRead(op)) {
      const Edn* const value = event.Find("value");
      const bool has_key = value != nullptr && HasKey(op, *value);
      (has_key ? has_keyed_reads_ : has_keyless_reads_) = true;
    }
    if (absl::Status status = ParseValue(event, &op); !status.ok()) return status;
    // The process's previous operation stays indeterminate if it has not ended.
    pending_by_process_[session] = history_.operations().size();
    history_.Add(op);
    return absl::OkStatus();
  }

  absl::Status AddCompletion(uint64_t session, const Edn& event, const Edn& type) {
    auto pending = pending_by_process_.find(session);
    if (type.is_name("info")) {
      if (pending != pending_by_process_.end()) pending_by_process_.erase(pending);
      return absl::OkStatus();
    }
    const bool ok = type.is_name("ok");
    if (!ok && !type.is_name("fail")) {
      return ErrorAt(type,
                     Concat(":type must be :invoke, :ok, :fail or :info, not ", type.ToJsonText()));
    }
    if (pending == pending_by_process_.end()) {
      return ErrorAt(event, Concat("process ", session, " has no invocation that could end here"));
    }
    Operation& op = history_.operations()[pending->second];
    pending_by_process_.erase(pending);
    op.outcome = ok ? Outcome::kOk : Outcome::kFailed;
    op.returned = now_;
    if (IsRead(op)) op.value = kMissing;  // discard the invocation's placeholder
    if (const Edn* const node = event.Find("node")) op.node = InternValue(*node);
    ParseSession(event, &op);
    if (!ok) ParseFailure(event, &op);
    if (ok || op.observed) {
      const std::optional<uint64_t> index =
          ParseIndex(event, IsRead(op) ? "as-of" : "commit-index");
      if (index) SetIndex(*index, &op);
    }
    return ok ? ParseValue(event, &op) : absl::OkStatus();
  }

  // Reads :session and :need. The operation counts as remembered by its session (`carried`) only if
  // :session is set, since a client without a session token tracks only its writes.
  void ParseSession(const Edn& event, Operation* op) {
    const Edn* const session = event.Find("session");
    op->carried |= session != nullptr && !session->is_nil() && CanonicalText(*session) != "false";
    op->min_index = ParseIndex(event, "need").value_or(op->min_index);
  }

  std::optional<uint64_t> ParseIndex(const Edn& event, std::string_view name) {
    const Edn* const member = event.Find(name);
    if (member == nullptr || member->is_nil()) return std::nullopt;
    const std::optional<uint64_t> number = ParseWholeNumber(*member);
    if (number || !index_error_.ok()) return number;
    index_error_ = ErrorAt(
        *member, Concat(":", name, " must be a whole number from 0, not ", member->ToJsonText()));
    return std::nullopt;
  }

  static void ParseFailure(const Edn& event, Operation* op) {
    if (op->function == Function::kWrite || op->function == Function::kTxn) return;
    const Edn* const error = event.Find("error");
    const bool is_cas = op->function == Function::kCas;
    const bool is_key_missing = IsError(error, "key-does-not-exist", "20");
    op->observed = is_key_missing || (is_cas && IsError(error, "precondition-failed", "22"));
    op->found_nothing = is_cas && is_key_missing;
    if (op->observed) op->value = kMissing;
  }

  // Parses the event's key and value into `op`. If a reply omits them, `op` keeps the invocation's.
  absl::Status ParseValue(const Edn& event, Operation* op) {
    const Edn* value = event.Find("value");
    if (value == nullptr || value->is_nil()) return absl::OkStatus();
    if (op->function == Function::kTxn) return ParseSteps(*value, &history_.txn(op->txn_id - 1));
    const bool has_key = HasKey(*op, *value);
    if (has_key) {
      op->key = history_.Intern(CanonicalText(value->items[0]));
      value = &value->items[1];
    }
    if (op->function == Function::kDelete) {
      if (!has_key) op->key = history_.Intern(CanonicalText(*value));
      return absl::OkStatus();
    }
    if (op->function != Function::kCas) {
      op->value = InternValue(*value);
      return absl::OkStatus();
    }
    if (!value->is_list() || value->items.size() != 2) {
      return ErrorAt(*value, Concat(":value of a :cas must be [from to] or [key [from to]], not ",
                                    value->ToJsonText()));
    }
    op->from = InternValue(value->items[0]);
    op->value = InternValue(value->items[1]);
    return absl::OkStatus();
  }

  absl::Status ParseSteps(const Edn& value, Transaction* txn) {
    if (!value.is_list()) return ErrorAt(value, ":value of a :txn must be a vector of steps");
    txn->clear();
    for (const Edn& item : value.items) {
      const bool is_triple = item.is_list() && item.items.size() == 3;
      if (!is_triple || !(item.items[0].is_name("r") || item.items[0].is_name("w") ||
                          item.items[0].is_name("append"))) {
        return ErrorAt(item,
                       "a step must be [:r key value], [:w key value] or [:append key value]");
      }
      TxnStep step{TxnStep::Kind::kRead, history_.Intern(CanonicalText(item.items[1])),
                   InternValue(item.items[2])};
      if (item.items[0].is_name("w")) step.kind = TxnStep::Kind::kWrite;
      if (item.items[0].is_name("append")) {
        step.kind = TxnStep::Kind::kAppend;
        // nil is an element like any other.
        step.value = history_.Intern(CanonicalText(item.items[2]));
      }
      txn->push_back(step);
    }
    return absl::OkStatus();
  }

  // For a single-register history: turns each pair that was parsed as [key value] back into one
  // value.
  void RejoinRegisterPairs() {
    for (Operation& op : history_.operations()) {
      if (op.key == kMissing || op.function == Function::kDelete) continue;
      if (op.function != Function::kCas) {
        op.value = InternPair(op.key, op.value);
      } else {  // the cas's [old [a b]] was misparsed as [key [from to]]
        if (!op.observed) op.value = InternPair(op.from, op.value);
        op.from = history_.Text(op.key) == "null" ? kMissing : op.key;
      }
      op.key = kMissing;
    }
  }
  TextId InternPair(TextId first, TextId second) {
    const auto text = [this](TextId id) { return id == kMissing ? "null" : history_.Text(id); };
    return history_.Intern(Concat("[", text(first), ",", text(second), "]"));
  }

  TextId InternValue(const Edn& edn) {
    return edn.is_nil() ? kMissing : history_.Intern(CanonicalText(edn));
  }

  History history_;
  absl::flat_hash_map<uint64_t, size_t> pending_by_process_;  // each process's unfinished operation
  absl::Status index_error_;  // the first error about a malformed index
  bool has_ryw_reads_ = false;
  bool has_keyed_reads_ = false;
  bool has_keyless_reads_ = false;
  int64_t now_ = 0;
};

}  // namespace

absl::StatusOr<History> ParseEdn(std::string_view text) {
  EdnReader reader(text);
  EventParser parser;
  for (;;) {
    absl::StatusOr<std::optional<Edn>> event = reader.Next();
    if (!event.ok()) return event.status();
    if (!event->has_value()) return parser.Finish();
    if (absl::Status status = parser.AddEvent(**event); !status.ok()) return status;
  }
}

bool HasJsonEvents(std::string_view text) {
  const Json first = FirstRecord(text);
  return first.Find("process") != nullptr ||
         (first.Find("type") != nullptr && first.Find("session") == nullptr);
}

absl::StatusOr<History> ParseJsonEvents(std::string_view text) {
  EventParser parser;
  absl::Status status = ForEachRecord(text, [&](const Json& event, size_t line) {
    return parser.AddEvent(JsonToEdn(event, line));
  });
  if (!status.ok()) return status;
  return parser.Finish();
}

}  // namespace tidemark::check
