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

absl::Status ErrorAt(const Edn& edn, std::string_view what) {
  return absl::InvalidArgumentError(Concat(edn.Place(), ": ", what));
}

std::optional<uint64_t> WholeNumber(const Edn& edn) {
  return edn.kind == Edn::Kind::kNumber ? ParseNumber<uint64_t>(Canonical(edn)) : std::nullopt;
}

std::optional<Function> FunctionOf(const Edn& f) {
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
bool IsCause(const Edn* error, std::string_view name, std::string_view code) {
  if (error == nullptr) return false;
  const Edn& cause = error->is_list() && !error->items.empty() ? error->items[0] : *error;
  return cause.text == name || cause.text == code;
}

// Returns whether `value` may be [key value], or [key [from to]] for a cas.
bool HasKey(const Operation& op, const Edn& value) {
  if (!value.is_list() || value.items.size() != 2) return false;
  return op.function != Function::kCas || value.items[1].is_list();
}

class Builder {
 public:
  absl::Status Take(const Edn& event) {
    if (event.kind != Edn::Kind::kMap) return ErrorAt(event, "expected a map, an event");
    ++now_;
    const Edn* process = event.Find("process");
    if (process == nullptr) return ErrorAt(event, "the event has no :process");
    const std::optional<uint64_t> session = WholeNumber(*process);
    if (!session) return LeaveOut(event, *process);
    const Edn* type = event.Find("type");
    if (type == nullptr) return ErrorAt(event, "the event has no :type");
    if (type->is_name("invoke")) return Invoke(*session, event);
    return Complete(*session, event, *type);
  }

  absl::StatusOr<History> Finish() {
    if (reads_without_key_ && !reads_with_key_) JoinPairs();
    if (has_ryw_reads_ && !bad_index_.ok()) return bad_index_;
    if (has_ryw_reads_) return std::move(history_);
    // Without ryw_reads, discard the indexes and session fields: other workloads may use those
    // names differently.
    for (Operation& op : history_.operations()) {
      op.index = op.need = 0;
      op.at_index_zero = false;
      op.carried = true;
    }
    return std::move(history_);
  }

 private:
  // Skips an event of a non-client process, such as the nemesis. Fails if the event invokes an
  // operation, which would go unchecked.
  absl::Status LeaveOut(const Edn& event, const Edn& process) {
    const std::string name = Canonical(process);
    const Edn* const type = event.Find("type");
    const Edn* const f = event.Find("f");
    if (type != nullptr && type->is_name("invoke") && f != nullptr && FunctionOf(*f)) {
      return ErrorAt(process, Concat("process ", name,
                                     " invokes an operation, but is no whole number from 0. "
                                     "Give each client its own"));
    }
    history_.LeaveOut(name);
    return absl::OkStatus();
  }

  absl::Status Invoke(uint64_t session, const Edn& event) {
    const Edn* f = event.Find("f");
    if (f == nullptr) return ErrorAt(event, "the event has no :f");
    const std::optional<Function> function = FunctionOf(*f);
    if (!function) {
      return ErrorAt(*f, Concat(":f must be :read, :ryw_read, :write, :cas, :delete or :txn, not ",
                                f->AsJson()));
    }
    Operation op;
    op.session = session;
    op.function = *function;
    op.invoked = now_;
    op.returned = kNever;
    op.carried = false;
    has_ryw_reads_ |= op.function == Function::kRywRead;
    if (const Edn* const node = event.Find("node")) op.node = Text(*node);
    TakeSession(event, &op);
    if (op.function == Function::kTxn) op.txn = history_.AddTxn({});
    if (IsRead(op)) {
      const Edn* const value = event.Find("value");
      const bool has_key = value != nullptr && HasKey(op, *value);
      (has_key ? reads_with_key_ : reads_without_key_) = true;
    }
    if (absl::Status status = TakeValue(event, &op); !status.ok()) return status;
    // The process's previous operation stays indeterminate if it has not ended.
    pending_[session] = history_.operations().size();
    history_.Add(op);
    return absl::OkStatus();
  }

  absl::Status Complete(uint64_t session, const Edn& event, const Edn& type) {
    auto found = pending_.find(session);
    if (type.is_name("info")) {
      if (found != pending_.end()) pending_.erase(found);
      return absl::OkStatus();
    }
    const bool ok = type.is_name("ok");
    if (!ok && !type.is_name("fail")) {
      return ErrorAt(type,
                     Concat(":type must be :invoke, :ok, :fail or :info, not ", type.AsJson()));
    }
    if (found == pending_.end()) {
      return ErrorAt(event, Concat("process ", session, " has no invocation that could end here"));
    }
    Operation& op = history_.operations()[found->second];
    pending_.erase(found);
    op.outcome = ok ? Outcome::kOk : Outcome::kFailed;
    op.returned = now_;
    if (IsRead(op)) op.value = kMissing;  // discard the invocation's placeholder
    if (const Edn* const node = event.Find("node")) op.node = Text(*node);
    TakeSession(event, &op);
    if (!ok) NoteFailure(event, &op);
    if (ok || op.observed) {
      const std::optional<uint64_t> index = TakeIndex(event, IsRead(op) ? "as-of" : "commit-index");
      if (index) SetIndex(*index, &op);
    }
    return ok ? TakeValue(event, &op) : absl::OkStatus();
  }

  // Reads :session and :need. The operation counts as remembered by its session (`carried`) only if
  // :session is set, since a client without a session token tracks only its writes.
  void TakeSession(const Edn& event, Operation* op) {
    const Edn* const session = event.Find("session");
    op->carried |= session != nullptr && !session->is_nil() && Canonical(*session) != "false";
    op->need = TakeIndex(event, "need").value_or(op->need);
  }

  std::optional<uint64_t> TakeIndex(const Edn& event, std::string_view name) {
    const Edn* const member = event.Find(name);
    if (member == nullptr || member->is_nil()) return std::nullopt;
    const std::optional<uint64_t> number = WholeNumber(*member);
    if (number || !bad_index_.ok()) return number;
    bad_index_ = ErrorAt(
        *member, Concat(":", name, " must be a whole number from 0, not ", member->AsJson()));
    return std::nullopt;
  }

  static void NoteFailure(const Edn& event, Operation* op) {
    if (op->function == Function::kWrite || op->function == Function::kTxn) return;
    const Edn* const error = event.Find("error");
    const bool is_cas = op->function == Function::kCas;
    const bool no_key = IsCause(error, "key-does-not-exist", "20");
    op->observed = no_key || (is_cas && IsCause(error, "precondition-failed", "22"));
    op->found_nothing = is_cas && no_key;
    if (op->observed) op->value = kMissing;
  }

  // Parses the event's key and value into `op`. If a reply omits them, `op` keeps the invocation's.
  absl::Status TakeValue(const Edn& event, Operation* op) {
    const Edn* value = event.Find("value");
    if (value == nullptr || value->is_nil()) return absl::OkStatus();
    if (op->function == Function::kTxn) return TakeSteps(*value, &history_.txn(op->txn - 1));
    const bool keyed = HasKey(*op, *value);
    if (keyed) {
      op->key = history_.Intern(Canonical(value->items[0]));
      value = &value->items[1];
    }
    if (op->function == Function::kDelete) {
      if (!keyed) op->key = history_.Intern(Canonical(*value));
      return absl::OkStatus();
    }
    if (op->function != Function::kCas) {
      op->value = Text(*value);
      return absl::OkStatus();
    }
    if (!value->is_list() || value->items.size() != 2) {
      return ErrorAt(*value, Concat(":value of a :cas must be [from to] or [key [from to]], not ",
                                    value->AsJson()));
    }
    op->from = Text(value->items[0]);
    op->value = Text(value->items[1]);
    return absl::OkStatus();
  }

  absl::Status TakeSteps(const Edn& value, Transaction* txn) {
    if (!value.is_list()) return ErrorAt(value, ":value of a :txn must be a vector of steps");
    txn->clear();
    for (const Edn& item : value.items) {
      const bool three = item.is_list() && item.items.size() == 3;
      if (!three || !(item.items[0].is_name("r") || item.items[0].is_name("w") ||
                      item.items[0].is_name("append"))) {
        return ErrorAt(item,
                       "a step must be [:r key value], [:w key value] or [:append key value]");
      }
      TxnStep step{TxnStep::Kind::kRead, history_.Intern(Canonical(item.items[1])),
                   Text(item.items[2])};
      if (item.items[0].is_name("w")) step.kind = TxnStep::Kind::kWrite;
      if (item.items[0].is_name("append")) {
        step.kind = TxnStep::Kind::kAppend;
        step.value = history_.Intern(Canonical(item.items[2]));  // nil is an element like any other
      }
      txn->push_back(step);
    }
    return absl::OkStatus();
  }

  // For a single-register history: turns each pair that was parsed as [key value] back into one
  // value.
  void JoinPairs() {
    for (Operation& op : history_.operations()) {
      if (op.key == kMissing || op.function == Function::kDelete) continue;
      if (op.function != Function::kCas) {
        op.value = Pair(op.key, op.value);
      } else {  // the cas's [old [a b]] was misparsed as [key [from to]]
        if (!op.observed) op.value = Pair(op.from, op.value);
        op.from = history_.Text(op.key) == "null" ? kMissing : op.key;
      }
      op.key = kMissing;
    }
  }
  TextId Pair(TextId first, TextId second) {
    const auto text = [this](TextId id) { return id == kMissing ? "null" : history_.Text(id); };
    return history_.Intern(Concat("[", text(first), ",", text(second), "]"));
  }

  TextId Text(const Edn& edn) { return edn.is_nil() ? kMissing : history_.Intern(Canonical(edn)); }

  History history_;
  absl::flat_hash_map<uint64_t, size_t> pending_;  // each process's unfinished operation
  absl::Status bad_index_;                         // the first error about a malformed index
  bool has_ryw_reads_ = false;
  bool reads_with_key_ = false;
  bool reads_without_key_ = false;
  int64_t now_ = 0;
};

}  // namespace

absl::StatusOr<History> ParseEdn(std::string_view text) {
  EdnReader reader(text);
  Builder builder;
  for (;;) {
    absl::StatusOr<std::optional<Edn>> event = reader.Next();
    if (!event.ok()) return event.status();
    if (!event->has_value()) return builder.Finish();
    if (absl::Status status = builder.Take(**event); !status.ok()) return status;
  }
}

bool HasJsonEvents(std::string_view text) {
  const Json first = FirstRecord(text);
  return first.Find("process") != nullptr ||
         (first.Find("type") != nullptr && first.Find("session") == nullptr);
}

absl::StatusOr<History> ParseJsonEvents(std::string_view text) {
  Builder builder;
  absl::Status status = ForEachRecord(
      text, [&](const Json& event, size_t line) { return builder.Take(AsEdn(event, line)); });
  if (!status.ok()) return status;
  return builder.Finish();
}

}  // namespace tidemark::check
