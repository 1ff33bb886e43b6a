#include "harness/transcript/update/wrong_replies.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/excerpt.h"
#include "harness/check/exhaustive.h"
#include "harness/check/operation.h"
#include "harness/check/versions/key_log.h"
#include "harness/transcript/lines.h"
#include "harness/workload/clients.h"
#include "protocol/session_text.h"

namespace tidemark::transcript {
namespace {

using check::Function;
using check::Outcome;
using check::TextId;
using check::TxnStep;
using json::Json;

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::contains(words, word);
}

// These return null, no items or nullopt if the JSON has another shape.
const Json& Field(const Json& object, std::string_view name) {
  static const Json kNull;
  return object.Find(name) != nullptr ? *object.Find(name) : kNull;
}
std::span<const Json> Items(const Json& list) {
  return list.is_array() ? list.items() : std::span<const Json>();
}
std::optional<int64_t> Integer(const Json& number) {
  return number.is_number() ? number.AsInt64() : std::nullopt;
}

// Calls `visit(number, amount)` at any depth. A long double holds all 64-bit integers exactly.
void ForEachNumber(Json* value, const auto& visit) {
  if (value->is_number()) visit(value, ParseNumber<long double>(value->number_text()));
  if (value->is_array()) {
    for (Json& item : value->mutable_items()) ForEachNumber(&item, visit);
  } else if (value->is_object()) {
    for (auto& [name, member] : value->mutable_members()) ForEachNumber(&member, visit);
  }
}

// The history's clock counts milliseconds, and within each the messages.
constexpr int64_t kTicksPerMilli = 1 << 24;
int64_t TicksOf(Time time, size_t position) {
  return time.us / 1000 * kTicksPerMilli + static_cast<int64_t>(position % kTicksPerMilli);
}
// Returns a TTL in ticks, shortened to allow for the rounding of both clocks.
int64_t TtlOf(const Json& ms) {
  return std::clamp<int64_t>(Integer(ms).value_or(0) - 2, 0, int64_t{1} << 36) * kTicksPerMilli + 1;
}

struct Exchange {
  explicit Exchange(const RoundTrip& round_trip) : trip(&round_trip) {
    const std::vector<Json> messages = ParseLinesAsJson({trip->request, trip->reply});
    if (const auto request = cluster::ParseEnvelope(trip->request)) {
      type = request->type();
      call.node = request->dest;
    }
    if (const auto envelope = cluster::ParseEnvelope(trip->reply)) {
      call.replying_node = envelope->src;
    }
    call.request = Field(messages[0], "body");
    call.reply = Field(messages[1], "body");
    call.succeeded = call.ReplyString("type") == type + "_ok";
    result = ResultOf(messages[1]);
    if (!call.request.is_object()) return;
    for (const auto& [name, value] : call.request.members()) {
      if (!IsOneOf(name, {"type", "msg_id"})) ConcatTo(&arguments, value.Canonical(), " ");
    }
  }

  bool Has(std::string_view name) const { return call.request.Find(name) != nullptr; }
  const Json& Asked(std::string_view name) const { return Field(call.request, name); }
  const Json& Answered(std::string_view name) const { return Field(*call.reply, name); }
  bool IsRead() const { return IsOneOf(type, {"read", "ryw_read", "batch_read", "scan"}); }
  bool IsUpdate() const { return IsOneOf(type, {"write", "cas", "delete", "txn"}); }
  // Returns whether the reply is neither an error nor named after the request, as `pong` is.
  bool HasCustomReply() const {
    return !call.succeeded && !IsOneOf(call.ReplyString("type"), {"", "error"});
  }
  bool AsksForLatestData() const {
    if (type == "read" || Asked("linearizable") == Json::Bool(true)) return true;
    if (Has("stale_if_error_ms")) return false;
    if (Has("max_staleness_ms")) return Integer(Asked("max_staleness_ms")) == 0;
    return type != "ryw_read" && !Has("session") && !Has("last_write_index");
  }
  // Returns the index up to which the read must see all writes, or -1.
  int64_t RequiredIndex() const { return MinIndexOf(call.request).value_or(-1); }
  // Returns false if the request has a field that may change its meaning in an unknown way.
  bool HasOnlyKnownFields() const {
    return call.request.is_object() &&
           std::ranges::all_of(call.request.members(), [](const Json::Member& member) {
             return IsOneOf(member.first,
                            {"type", "msg_id", "key", "value", "from", "to", "create_if_not_exists",
                             "txn", "session", "once", "ttl_ms", "if_index", "if_stamp",
                             "if_exists", "accept_restored", "meta"});
           });
  }

  const RoundTrip* trip;
  std::string type;
  workload::Call call;
  std::string result;
  std::string arguments;  // the request's values, except those that could be mistaken for keys
};

// Returns whether a follower says that it has served the read from too old an index.
bool AdmitsStaleIndex(const Exchange& read) {
  const workload::Call& call = read.call;
  const int64_t applied_index =
      std::max(call.ReplyInteger("follower_applied_index"), call.ReplyInteger("proved_index"))
          .value_or(0);
  return read.type == "ryw_read" && call.succeeded && applied_index > 0 &&
         applied_index < MinIndexOf(call.request) && !call.SuggestsRedirect() &&
         !call.ReplyString("served_by").empty();
}

WrongReply UnjudgedRead(size_t cause_line) {
  return {.kind = WarningKind::kUpdateNote,
          .text = "a read that could not be judged, because line $0 may have changed its data",
          .cited_line = cause_line};
}

// Gives each request a session of its own, because a transcript may send any index on purpose.
// Leaves out log indexes, because a node may acknowledge a write with any later index.
class HistoryTranslator {
 public:
  // `exchanges` must outlive this object. With `has_other_keys`, a scan may list keys that no
  // request has written.
  HistoryTranslator(const std::vector<Exchange>& exchanges, bool has_other_keys) {
    options_.max_steps = 2'000'000 + 100 * std::ssize(exchanges);
    options_.wildcard = history_.Intern("any value");
    options_.empty_string = ValueId(Json::String(""));
    CollectSpellings(exchanges);
    for (const Exchange& exchange : exchanges) {
      if (exchange.Has("key")) keys_.insert(KeyId(exchange.Asked("key")));
      for (const Json& key : Items(exchange.Asked("keys"))) keys_.insert(KeyId(key));
      for (const Json& step : Items(exchange.Asked("txn"))) {
        if (Items(step).size() > 1) keys_.insert(KeyId(step.items()[1]));
      }
      if (has_other_keys) continue;
      for (const Json& item : Items(exchange.Answered("items"))) {
        keys_.insert(KeyId(Field(item, "key")));
      }
    }
    for (const Exchange& exchange : exchanges) Add(exchange);
  }

  void AddImpossibleReplies(const std::set<size_t>& suspect_lines, WrongReplies* wrong_replies) {
    for (uint32_t i = 0; i < exchanges_.size(); ++i) {
      if (suspect_lines.contains(exchanges_[i]->trip->line_index)) options_.suspects.insert(i);
    }
    const check::ExhaustiveResult result = SearchExhaustively(history_, options_);
    wrong_replies->is_complete = result.is_complete;
    for (const uint32_t i : result.offenders) {
      const Exchange& wrong = *exchanges_[i];
      if (const auto excuse = excuses_.find(i); excuse != excuses_.end()) {
        if (AdmitsStaleIndex(wrong)) continue;  // it is already listed, and has no excuse
        wrong_replies->by_line[wrong.trip->line_index] = {
            .kind = WarningKind::kSuspiciousLine,
            .text =
                "a reply that could not be judged: it is stale or wrong, unless the request in "
                "line $0 has changed the data",
            .cited_line = excuse->second};
        continue;
      }
      wrong_replies->by_line[wrong.trip->line_index] = {
          WarningKind::kStaleRead,
          Concat(wrong.IsRead() ? "a stale read or a wrong value" : "a wrong result",
                 ": the requests and the other replies rule out ",
                 json::Shortened(wrong.call.reply->ToMessageText(), 200))};
    }
    wrong_replies->by_line.merge(unjudged_reads_);
  }

 private:
  TextId KeyId(const Json& key) { return history_.Intern(key.Canonical()); }
  TextId ValueId(Json value) {
    ForEachNumber(&value, [this](Json* number, std::optional<long double> amount) {
      if (!respells_numbers_ || !spellings_.contains(amount)) return;
      *number = Json::NumberText(*spellings_[amount].begin());
    });
    return KeyId(value);
  }

  // Tidemark's node tells 1 from 1.0, but most JSON libraries return 19.9 for 19.90. So equal
  // numbers count as one value only if the node returns one in a spelling that nobody wrote.
  void CollectSpellings(const std::vector<Exchange>& exchanges) {
    for (const bool is_reply : {false, true}) {
      for (const Exchange& one : exchanges) {
        const Json matched = one.call.succeeded ? one.Asked("from") : Json();
        Json values = is_reply
                          ? Json::Array({one.Answered("value"), one.Answered("txn"),
                                         one.Answered("items"), matched})
                          : Json::Array({one.Asked("value"), one.Asked("to"), one.Asked("txn")});
        ForEachNumber(&values, [&](Json* number, std::optional<long double> amount) {
          const bool is_new = spellings_[amount].insert(number->number_text()).second;
          respells_numbers_ |= is_reply && is_new && spellings_[amount].size() > 1;
        });
      }
    }
  }

  void Add(const Exchange& exchange) {
    const RoundTrip& trip = *exchange.trip;
    const auto number = static_cast<uint32_t>(exchanges_.size());
    check::Operation op = {.session = number,
                           .invoked = TicksOf(trip.sent_at, trip.request_position),
                           .returned = check::kNever};
    if (exchange.call.succeeded || workload::IsDefiniteError(exchange.call.ErrorCode())) {
      op.outcome = exchange.call.succeeded ? Outcome::kOk : Outcome::kFailed;
      op.returned = std::max(op.invoked, TicksOf(trip.replied_at, trip.reply_position));
    }
    if (exchange.IsRead()) {
      if (!TranslateRead(exchange, &op)) return;
    } else if (IsOneOf(exchange.type,
                       {"init", "echo", "status", "changes", "feed", "open", "fate", "members",
                        "add_member", "remove_member", "replace_member", "promote", "demote",
                        "transfer_leader", "backup", "set_limit", "topology"})) {
      return;
    } else if (!TranslateUpdate(exchange, &op)) {
      TranslateUnknown(exchange, &op);
    } else if (exchange.HasCustomReply()) {
      unknown_writes_[op.key] = {trip.line_index, check::kNever, /*names_key=*/true};
    } else if (op.function == Function::kWrite && Succeeded(op) &&
               unknown_writes_.contains(op.key) && unknown_writes_[op.key].returned < op.invoked) {
      unknown_writes_.erase(op.key);
    }
    if (!exchange.type.empty() && exchange.Has("once")) {
      // A retry may report the effect of an earlier attempt, and has none after one has ended.
      const Json& once = exchange.Asked("once");
      auto& [first_invoked, has_ended] =
          attempts_
              .try_emplace(
                  Concat(Field(once, "client").Canonical(), " ", Field(once, "seq").Canonical()),
                  op.invoked, false)
              .first->second;
      if (has_ended) return;
      op.invoked = first_invoked;
      has_ended = exchange.call.succeeded || op.observed;
    }
    if (const auto index = exchange.call.ReplyInteger("commit_index");
        index && exchange.call.succeeded) {
      options_.ranks[number] = *index;
      if (op.function != Function::kTxn) writes_by_key_[op.key][*index] = number;
      for (const TxnStep& step : StepsOf(history_, op)) writes_by_key_[step.key][*index] = number;
    }
    for (const char* const field : {"value", "to"}) {
      if (exchange.Has(field)) written_values_.emplace(op.key, ValueId(exchange.Asked(field)));
    }
    NoteUnknownWritesSeenBy(exchange, op);
    history_.Add(op);
    exchanges_.push_back(&exchange);
  }

  // Notes which unknown request may explain the reply, or keeps it from being judged.
  void NoteUnknownWritesSeenBy(const Exchange& exchange, const check::Operation& op) {
    std::set<TextId> keys = op.function == Function::kScan ? keys_ : std::set{op.key};
    for (const TxnStep& step : StepsOf(history_, op)) keys.insert(step.key);
    const TextId value = ValueId(exchange.Answered("value"));
    for (const TextId key : keys) {
      if (!unknown_writes_.contains(key)) continue;
      const UnknownWrite& write = unknown_writes_[key];
      // A request that does not name the key is no excuse for the return of an old value.
      if (!write.names_key && written_values_.contains({key, value})) continue;
      excuses_[exchanges_.size()] = write.line;
      if (write.names_key && exchange.IsRead()) {
        unjudged_reads_[exchange.trip->line_index] = UnjudgedRead(write.line);
      }
    }
    const auto late_write = late_writes_.find(value);
    if (late_write != late_writes_.end()) excuses_[exchanges_.size()] = late_write->second;
  }

  // Returns false if the reply shows no data, or is not understood.
  bool TranslateRead(const Exchange& read, check::Operation* op) {
    check::Transaction steps;
    check::OperationDetails details;
    const bool is_single = IsOneOf(read.type, {"read", "ryw_read"});
    const bool found_nothing =
        is_single && read.call.ErrorCode() == workload::kErrorKeyDoesNotExist;
    if (!read.call.succeeded && !found_nothing) return false;
    if (is_single) {
      if (!read.Has("key") || (read.type == "read" && !read.HasOnlyKnownFields())) return false;
      steps.push_back(
          {TxnStep::Kind::kRead, KeyId(read.Asked("key")), ValueId(read.Answered("value"))});
    } else if (read.type == "batch_read") {
      if (!read.Answered("items").is_array()) return false;
      std::map<TextId, TextId> values;  // a key without an item counts as missing
      for (const Json& key : Items(read.Asked("keys"))) values[KeyId(key)] = check::kMissing;
      for (const Json& item : Items(read.Answered("items"))) {
        if (item.Find("key") == nullptr) return false;
        values[KeyId(Field(item, "key"))] = ValueId(Field(item, "value"));
      }
      for (const auto& [key, value] : values) steps.push_back({TxnStep::Kind::kRead, key, value});
    } else if (!TranslateScan(read, &details)) {
      return false;
    }
    if (read.AsksForLatestData()) details.max_staleness = 0;
    // The read must see each key's last write up to the index that it sends.
    const auto require_last_write = [&](TextId key) {
      const std::map<int64_t, uint32_t>& writes = writes_by_key_[key];
      const auto next = writes.upper_bound(read.RequiredIndex());
      if (next == writes.begin()) return;
      options_.dependencies.emplace(exchanges_.size(), std::prev(next)->second);
    };
    for (const TxnStep& step : steps) require_last_write(step.key);
    if (read.type == "scan") std::ranges::for_each(keys_, require_last_write);
    op->function = read.type == "scan" ? Function::kScan : Function::kBatchRead;
    op->outcome = Outcome::kOk;
    op->txn_id = history_.AddTxn(std::move(steps));
    *history_.MutableDetails(op) = std::move(details);
    return true;
  }

  bool TranslateScan(const Exchange& scan, check::OperationDetails* page) {
    if (!scan.Answered("more").is_bool()) return false;
    if (scan.Asked("count_only") == Json::Bool(true)) return false;
    // A bound that is absent differs from the key null.
    const auto bound = [this](const Json& message, std::string_view name) {
      return message.Find(name) == nullptr ? check::kMissing : KeyId(Field(message, name));
    };
    const Json& request = scan.call.request;
    *page = {.prefix = bound(request, "prefix"),
             .start = bound(request, "start"),
             .end = bound(request, "end"),
             .after = bound(request, "after"),
             .next = scan.Answered("more") == Json::Bool(true) ? bound(*scan.call.reply, "next")
                                                               : check::kMissing,
             .reverse = scan.Asked("reverse") == Json::Bool(true)};
    for (const Json& item : Items(scan.Answered("items"))) {
      if (!keys_.contains(KeyId(Field(item, "key")))) continue;
      page->items.push_back({.key = KeyId(Field(item, "key")),
                             .value = item.Find("value") != nullptr ? ValueId(Field(item, "value"))
                                                                    : check::kMissing});
    }
    return true;
  }

  // Returns false if the request is not understood.
  bool TranslateUpdate(const Exchange& update, check::Operation* op) {
    if (!update.IsUpdate() || !update.HasOnlyKnownFields()) return false;
    if (update.type == "txn") return TranslateTxn(update, op);
    if (!update.Has("key")) return false;
    const std::optional<int64_t> code = update.call.ErrorCode();
    op->key = KeyId(update.Asked("key"));
    op->function = Function::kWrite;  // also for a delete, which may succeed on a missing key
    if (update.type == "write") op->value = ValueId(update.Asked("value"));
    if (update.Has("ttl_ms")) history_.MutableDetails(op)->ttl = TtlOf(update.Asked("ttl_ms"));
    if (const auto version = Integer(update.Asked("if_index"))) {
      history_.MutableDetails(op)->conditions = {{op->key, static_cast<uint64_t>(*version)}};
    } else if (update.Asked("if_exists") == Json::Bool(true)) {
      history_.MutableDetails(op)->conditions = {{op->key, check::kAnyIndex}};
    }
    if (update.type == "cas") {
      op->function = Function::kCas;
      op->from = ValueId(update.Asked("from"));
      // A null or "" may stand for a missing key, so such a cas may go either way.
      const bool is_ambiguous = op->from == ValueId(Json()) || op->from == options_.empty_string;
      op->create_if_not_exists =
          is_ambiguous || update.Asked("create_if_not_exists") == Json::Bool(true);
      // A node that respells numbers may still refuse a cas from 1 if the key holds 1.0.
      op->observed = !is_ambiguous && !respells_numbers_ &&
                     code == workload::kErrorPreconditionFailed &&
                     update.call.ReplyString("reason").empty();
      if (!op->observed) op->value = ValueId(update.Asked("to"));
    }
    if (code == workload::kErrorKeyDoesNotExist && update.type != "write") {
      op->function = Function::kDelete;
      op->observed = true;
    }
    return true;
  }

  bool TranslateTxn(const Exchange& txn, check::Operation* op) {
    using enum TxnStep::Kind;
    static const std::map<std::string, TxnStep::Kind> kKinds = {
        {"r", kRead},           {"w", kWrite},
        {"w_keep_ttl", kWrite}, {"append", kAppend},
        {"add", kAdd},          {"delete", kDelete},
        {"set_ttl", kSetTtl},   {"set_ttl_if_none", kSetTtlIfNone}};
    const std::span<const Json> asked = Items(txn.Asked("txn")),
                                answered = Items(txn.Answered("txn"));
    if (Succeeded(*op) && answered.size() != asked.size()) return false;
    check::Transaction steps;
    for (size_t i = 0; i < asked.size(); ++i) {
      const std::span<const Json> parts = Items(asked[i]);
      if (parts.size() < 2 || !parts[0].is_string()) return false;
      const std::string& name = parts[0].string_value();
      if (name == "if_index") continue;
      if (!kKinds.contains(name)) return false;
      TxnStep step = {
          .kind = kKinds.at(name), .key = KeyId(parts[1]), .keeps_ttl = name == "w_keep_ttl"};
      if (Succeeded(*op) && Items(answered[i]).size() > 2) {
        step.value = ValueId(answered[i].items()[2]);
      }
      if (step.kind == kWrite || step.kind == kAppend) step.value = ValueId(parts.back());
      if (step.kind == kAdd) step.operand = Integer(parts.back()).value_or(0);
      if (SetsTtl(step)) step.operand = TtlOf(parts.back());
      steps.push_back(step);
    }
    op->function = Function::kTxn;
    op->txn_id = history_.AddTxn(std::move(steps));
    return true;
  }

  // Until its reply, such a request may write anything to the keys that occur in it. If it has no
  // field for keys, it probably leaves the others alone, but may excuse a reply about any of them.
  void TranslateUnknown(const Exchange& exchange, check::Operation* op) {
    const RoundTrip& trip = *exchange.trip;
    if (exchange.HasCustomReply()) {
      op->outcome = Outcome::kOk;
      op->returned = std::max(op->invoked, TicksOf(trip.replied_at, trip.reply_position));
      // A custom write may be acknowledged before it takes effect.
      if (exchange.Has("value")) late_writes_[ValueId(exchange.Asked("value"))] = trip.line_index;
    }
    const bool names_keys = exchange.Has("key") || exchange.Has("keys") || exchange.Has("txn");
    const bool is_initial_data = exchange.type.empty();
    check::Transaction steps;
    for (const TextId key : keys_) {
      const bool names_key = exchange.arguments.contains(history_.Text(key));
      if (names_key || (is_initial_data && !names_keys))
        steps.push_back({TxnStep::Kind::kWrite, key, options_.wildcard});
      if (is_initial_data || op->outcome == Outcome::kFailed || (names_keys && !names_key))
        continue;
      UnknownWrite& write = unknown_writes_[key];
      if (names_key || !write.names_key) write = {trip.line_index, write.returned, names_key};
      write.returned = std::max(write.returned, op->returned);
    }
    op->function = Function::kTxn;
    op->txn_id = history_.AddTxn(std::move(steps));
  }

  struct UnknownWrite {
    size_t line = 0;
    int64_t returned = 0;
    bool names_key = false;
  };

  check::History history_;
  std::vector<const Exchange*> exchanges_;  // one for each operation of `history_`
  check::ExhaustiveOptions options_ = {.max_offenders = 100};
  std::set<TextId> keys_;                                        // all that are judged
  std::map<TextId, std::map<int64_t, uint32_t>> writes_by_key_;  // operations, by commit_index
  // For each idempotency id: when it was first sent, and whether an attempt has got the result.
  std::map<std::string, std::pair<int64_t, bool>> attempts_;
  std::set<std::pair<TextId, TextId>> written_values_;  // each with its key first
  std::map<TextId, UnknownWrite> unknown_writes_;       // by key, until it is written again
  std::map<TextId, size_t> late_writes_;                // the lines of custom writes, by value
  std::map<size_t, size_t> excuses_;  // by operation: the line of a request that may explain it
  std::map<size_t, WrongReply> unjudged_reads_;  // by line
  std::map<std::optional<long double>, std::set<std::string>> spellings_;
  bool respells_numbers_ = false;
};

// Returns a request of an unknown type that precedes all others, and so may write anything.
Exchange InitialWriteToKeysOf(Exchange exchange) {
  static const RoundTrip kAtStart = {.request = "", .reply_position = 0};
  exchange.trip = &kAtStart;
  exchange.type = "";
  exchange.call.reply = Json();
  exchange.call.succeeded = true;
  return exchange;
}

// Returns whether the line may change the data without making a RoundTrip.
bool MayChangeDataUntracked(const ScriptLine& line) {
  const auto* const input = std::get_if<NodeInput>(&line.step);
  const auto* const restart =
      std::get_if<cluster::Restart>(std::get_if<cluster::Fault>(&line.step));
  return (input != nullptr && !input->request_id) || (restart != nullptr && restart->wipe) ||
         std::holds_alternative<CheckedRequest>(line.step) ||
         std::holds_alternative<BurstDirective>(line.step);
}

}  // namespace

std::optional<int64_t> MinIndexOf(const Json& request) {
  const auto index_in = [](const Json& object, std::string_view name) {
    return Integer(Field(cluster::NormalizeReply(object), name));
  };
  const auto index_of_token = [&](const Json& token) -> std::optional<int64_t> {
    if (!token.is_string()) return index_in(token, "index");
    uint64_t seen_index = 0;
    const auto parsed = protocol::ParseSessionText(token.string_value(), &seen_index);
    if (!parsed.ok()) return std::nullopt;
    return static_cast<int64_t>(std::max<uint64_t>(parsed->index, seen_index));
  };
  return std::max(index_in(request, "last_write_index"), index_of_token(Field(request, "session")));
}

bool IsResultField(std::string_view name) {
  return IsOneOf(name, {"type", "code", "value", "txn", "items"});
}

std::string ResultOf(const Json& message) {
  const Json& body = Field(message, "body");
  std::string result;
  for (const char* const name : {"type", "code", "value", "txn"}) {
    ConcatTo(&result, Field(body, name).Canonical(), " ");
  }
  for (const Json& item : Items(Field(body, "items"))) {
    ConcatTo(&result, " ", Field(item, "key").Canonical(), " ", Field(item, "value").Canonical());
  }
  return result;
}

WrongReplies FindWrongReplies(const Script& script, const std::vector<RoundTrip>& trips,
                              const std::set<size_t>& new_lines,
                              const std::set<size_t>& suspect_lines) {
  WrongReplies wrong_replies;
  std::vector<Exchange> exchanges;
  for (size_t i = 0; i < trips.size(); ++i) {
    const Exchange first(trips[i]);
    const size_t line = trips[i].line_index;
    const bool was_retried = i + 1 < trips.size() && trips[i + 1].line_index == line;
    if (first.IsRead() && was_retried) continue;
    exchanges.push_back(first);
    for (const RoundTrip& later_trip : trips[i].later_replies) {
      const Exchange later(later_trip);
      if (later.result == first.result || !(first.IsRead() || first.IsUpdate())) continue;
      wrong_replies.by_line[line] = {WarningKind::kSuspiciousLine,
                                     "a second reply that contradicts the first"};
      if (later.IsRead()) exchanges.push_back(later);
    }
  }
  for (const Exchange& exchange : exchanges) {
    if (!AdmitsStaleIndex(exchange)) continue;
    wrong_replies.by_line[exchange.trip->line_index] = {
        WarningKind::kStaleRead,
        "a stale read: the follower says that it had not applied the index that the read asks for",
        /*has_right_value=*/true};
  }
  const auto untracked = std::ranges::find_if(script.lines, MayChangeDataUntracked);
  const size_t tracked_lines = untracked == script.lines.end()
                                   ? SIZE_MAX
                                   : static_cast<size_t>(untracked - script.lines.begin());
  for (Exchange& exchange : exchanges) {
    if (exchange.trip->reply_line_index < tracked_lines) continue;
    if (exchange.IsRead() && exchange.call.succeeded && !script.checked_workload) {
      wrong_replies.by_line.emplace(exchange.trip->line_index, UnjudgedRead(tracked_lines));
    }
    exchange.call.reply = Json();  // it may show such a change, so it counts as unanswered
    exchange.call.succeeded = false;
  }
  const bool has_roles = std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    return std::holds_alternative<RolesDirective>(line.step);  // it writes keys of its own
  });
  WrongReplies from_empty_store = wrong_replies;
  HistoryTranslator(exchanges, has_roles).AddImpossibleReplies(suspect_lines, &from_empty_store);

  // An impossible reply that the transcript already expects may show a node's initial data.
  std::vector<Exchange> initial_writes;
  for (const Exchange& exchange : exchanges) {
    const size_t line = exchange.trip->line_index;
    if (!from_empty_store.by_line.contains(line) || new_lines.contains(line)) continue;
    if (from_empty_store.by_line[line].kind == WarningKind::kUpdateNote) continue;
    initial_writes.push_back(InitialWriteToKeysOf(exchange));
  }
  if (initial_writes.empty()) return from_empty_store;
  exchanges.insert_range(exchanges.begin(), initial_writes);
  HistoryTranslator(exchanges, has_roles).AddImpossibleReplies(suspect_lines, &wrong_replies);
  return wrong_replies;
}

}  // namespace tidemark::transcript
