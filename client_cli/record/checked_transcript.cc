// A reply is expected only if the session got it, and ReplayModel predicts the same. The checker
// judges all other replies, so a wrong one fails the replay without being written down.
#include "client_cli/record/checked_transcript.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client_cli/record/number_spellings.h"
#include "client_cli/record/replay_model.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/json/object_writer.h"
#include "common/text/one_line.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::cli {
namespace {

using json::Json;

constexpr int64_t kNotSupportedCode = 10, kMalformedCode = 12;
constexpr int64_t kKeyMissingCode = 20, kPreconditionFailedCode = 22;
constexpr std::string_view kUseReplayable =
    "To save every command, use --replayable, with a node that has the virtual clock";

bool IsAmong(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::contains(words, word);
}

Json FieldOf(const Json& body, std::string_view name) {
  return body.Find(name) == nullptr ? Json() : *body.Find(name);
}

int64_t IntegerOf(const Json& body, std::string_view name) {
  const Json field = FieldOf(body, name);
  return field.is_number() ? field.AsInt64().value_or(0) : 0;
}

std::string StringOf(const Json& body, std::string_view name) {
  const Json field = FieldOf(body, name);
  return field.is_string() ? field.string_value() : "";
}

Json ParseBody(const std::string& text) {
  return json::ParseJson(text, json::kNestedLimits).value_or(Json::Object());
}

// A request and its reply. Both are empty for a fault.
struct Exchange {
  explicit Exchange(const SessionEvent& source)
      : event(&source),
        request(ParseBody(source.request)),
        reply(cluster::NormalizeReply(ParseBody(source.reply))) {}

  Json NewValue() const { return FieldOf(request, type == "cas" ? "to" : "value"); }

  // Whether the client sends such requests by itself, as for `use follower` or during a long wait.
  bool IsProbe(std::string_view command) const {
    const bool is_typed_read =
        command.starts_with('{') ||
        IsAmong(command.substr(0, command.find(' ')), {"get", "read", "ryw", "ryw_read"});
    return IsAmong(type, {"open", "fate", "members", "status"}) ||
           (is_read && key == Json::String("") && !is_typed_read);
  }

  // Whether a checked transcript can send the same request.
  bool IsCheckable() const {
    const auto is_known = [](const Json::Member& field) {
      return IsAmong(field.first,
                     {"type", "msg_id", "key", "value", "from", "to", "once", "session",
                      "last_write_index", "prefer_follower", "explain", "meta"}) ||
             field == Json::Member("max_staleness_ms", Json::Number(int64_t{0}));
    };
    const bool has_operands = is_read || type == "delete" || !NewValue().is_null();
    return (is_read || IsAmong(type, {"write", "cas", "delete"})) && has_operands &&
           !key.is_null() && std::ranges::all_of(request.members(), is_known);
  }

  const SessionEvent* event;
  std::string node = event->node;
  Json request;
  Json reply;
  std::string type = StringOf(request, "type");
  bool is_read = type == "read" || type == "ryw_read";
  Json key = FieldOf(request, "key");
  int64_t code = IntegerOf(reply, "code");
  bool is_unsupported = code == kNotSupportedCode || code == kMalformedCode;
  bool is_ok = StringOf(reply, "type") == type + "_ok";
  bool is_linearizable = type == "read" || request.Find("max_staleness_ms") != nullptr;
  bool asks_leader = is_linearizable || FieldOf(request, "prefer_follower") == Json::Bool(false);
  std::string served_by = StringOf(reply, "served_by");
  bool is_local = !asks_leader && (served_by.empty() || served_by == node);
  // Whether the reply shows the key's state.
  bool is_served = is_ok || (code == kKeyMissingCode && type != "write") ||
                   (code == kPreconditionFailedCode && type == "cas");
};

struct KeyHistory {
  struct Write {
    Json value;  // null for a delete
    size_t number = 0;
    bool is_acknowledged = false;
  };

  // Returns the key's value after the session's first `write_count` writes.
  Json ValueAfter(size_t write_count) const {
    const auto later = std::ranges::upper_bound(writes, write_count, {}, &Write::number);
    return later == writes.begin() ? Json() : std::prev(later)->value;
  }

  // Whether a read that must see the session's first `write_count` writes may return `value`.
  bool Allows(const Json& value, size_t write_count) const {
    bool is_overwritten = false;
    for (const Write& write : std::views::reverse(writes)) {
      if (write.value == value && !(is_overwritten && write.is_acknowledged)) return true;
      is_overwritten |= write.is_acknowledged && write.number <= write_count;
    }
    return had_unsaved_write || (value.is_null() && !is_overwritten);
  }

  size_t last_write_number() const { return writes.empty() ? 0 : writes.back().number; }

  std::vector<Write> writes;
  Json last_plain_write;      // its value, unless a cas or a delete has followed
  bool is_uncertain = false;  // a write may take effect in one replay, and not in another
  bool has_unsaved_value = false;
  bool had_unsaved_write = false;
};

// Returns the session's faults and requests, without the client's probes.
std::vector<Exchange> TypedExchanges(const SessionLog& log) {
  std::vector<Exchange> exchanges;
  for (const SessionEvent& event : log.events) {
    if (exchanges.emplace_back(event).IsProbe(log.commands[event.command])) exchanges.pop_back();
  }
  if (log.is_tidemark) return exchanges;  // it keeps each spelling
  NumberSpellings spellings;
  for (const Exchange& exchange : exchanges) spellings.Add(exchange.request, exchange.reply);
  for (Exchange& exchange : exchanges) spellings.Respell(&exchange.request, &exchange.reply);
  return exchanges;
}

// Keeps only each request's last attempt. A command that has sent only probes gets an empty list.
std::map<size_t, std::vector<const Exchange*>> GroupByCommand(
    const SessionLog& log, const std::vector<Exchange>& exchanges) {
  std::map<size_t, std::vector<const Exchange*>> by_command;
  for (const SessionEvent& event : log.events) by_command[event.command];
  const auto share_command = [](const Exchange& first, const Exchange& second) {
    return first.event->command == second.event->command;
  };
  for (const auto group : std::views::chunk_by(exchanges, share_command)) {
    size_t command = group.front().event->command;
    for (auto attempt = group.begin(); attempt != group.end(); ++attempt) {
      const bool is_final =
          attempt->event->fault || attempt->is_served || attempt->code == kPreconditionFailedCode;
      const auto is_retry = [&](const Exchange& later) {
        return later.type == attempt->type && later.key == attempt->key;
      };
      if (!is_final && std::any_of(attempt + 1, group.end(), is_retry)) continue;
      if (attempt->is_read) {
        // A script's read takes the reads of the next commands along. They may be sent again later.
        by_command[command++] = {&*attempt};
      } else {
        by_command[command].push_back(&*attempt);
      }
    }
  }
  return by_command;
}

// The check "lin-kv" is for nodes that may lack ryw_read.
bool NeedsRywCheck(const std::vector<Exchange>& exchanges) {
  bool may_lack_ryw_read = false;
  for (const Exchange& exchange : exchanges) {
    if (exchange.is_unsupported) continue;
    if (exchange.type == "ryw_read") return true;
    const bool is_write = exchange.type == "write" && exchange.is_ok;
    may_lack_ryw_read |=
        exchange.type == "read" || (is_write && IntegerOf(exchange.reply, "commit_index") == 0);
  }
  return !may_lack_ryw_read;
}

class Translator {
 public:
  explicit Translator(const SessionLog& log) : log_(log), model_(log, &lines_) {}

  CheckedTranscript Run(bool has_ended) && {
    OfferReadBack();
    for (const auto& [command, exchanges] : GroupByCommand(log_, exchanges_)) {
      if (is_cut_short_ || command >= log_.commands.size()) break;
      command_ = command;
      if (exchanges.empty() && !log_.commands[command].starts_with("use ")) {
        LeaveOut(command, kUseReplayable);
      }
      for (const Exchange* const exchange : exchanges) {
        const SessionEvent& event = *exchange->event;
        event.fault ? AddFault(*event.fault, event.leader) : AddRequest(*exchange);
      }
    }
    if (has_ended) LeaveOutIdleHolds();
    if (!expects_read_) lines_[read_back_.first] = read_back_.second;
    std::string text = FormatHeader();
    for (const std::string& line : lines_) ConcatTo(&text, line, line.empty() ? "" : "\n");
    return {std::move(text), std::move(notes_)};
  }

 private:
  std::string FormatHeader() const {
    std::string text = "{\"note\": \"A session of client_cli\"}\n";
    std::vector<std::string> args = log_.node_args;
    // With a real clock, the harness passes no --data-dir.
    if (has_restart_ && NeedsDataDir()) args.append_range(std::vector{"--data-dir", "data"});
    json::ObjectWriter start(&text);
    start.Strings("start", log_.nodes);
    if (!args.empty()) start.Strings("args", args);
    start.Close();
    return Concat(text, "\n{\"check\": \"", is_ryw_ ? "ryw" : "lin-kv", "\"}\n");
  }

  bool NeedsDataDir() const { return log_.has_files && !log_.is_tidemark; }

  void AddFault(const cluster::Fault& fault, const std::string& leader) {
    if (const auto* const hold = std::get_if<cluster::HoldEntries>(&fault)) {
      LeaveOutHold(hold->node);
      waiting_holds_[hold->node] = {hold->until_read, command_};
      return;
    }
    const auto* const restart = std::get_if<cluster::Restart>(&fault);
    if (restart != nullptr && restart->wipe && NeedsDataDir()) return CutShort();
    has_restart_ |= restart != nullptr;
    if (std::holds_alternative<cluster::Heal>(fault)) LeaveOutIdleHolds();
    model_.FollowLeader(leader);
    AddNote(command_);
    model_.Inject(fault);
  }

  void AddRequest(const Exchange& exchange) {
    if (exchange.is_unsupported) return LeaveOut(command_, "The node does not take this request");
    if (!exchange.IsCheckable()) return SkipRequest(exchange);
    const std::string reason = StringOf(exchange.reply, "reason");
    if (!exchange.is_read && (reason == "data_full" || reason.starts_with("token_"))) {
      return LeaveOut(command_,
                      "A replay lacks the limit or the token that made the node refuse it");
    }
    KeyHistory& key = keys_[exchange.key.Canonical()];
    if (key.has_unsaved_value && !(exchange.type == "write" && exchange.is_ok)) {
      return LeaveOut(command_, "It depends on a write that is left out. `write` the key first");
    }
    key.has_unsaved_value = false;
    model_.FollowLeader(exchange.event->leader);
    exchange.is_read ? AddRead(exchange, key) : AddUpdate(exchange, &key);
    OfferReadBack();
  }

  void SkipRequest(const Exchange& exchange) {
    std::vector<Json> changed_keys;
    if (const Json steps = FieldOf(exchange.request, "txn"); steps.is_array()) {
      for (const Json& step : steps.items()) {
        const bool has_key = step.is_array() && step.items().size() > 1;
        if (has_key && step.items()[0] != Json::String("r")) {
          changed_keys.push_back(step.items()[1]);
        }
      }
    } else if (!IsAmong(exchange.type, {"read", "ryw_read", "scan", "batch_read", "changes", "echo",
                                        "feed", "backup", "transfer_leader", "set_limit"})) {
      if (exchange.key.is_null()) return CutShort();  // it may have changed anything
      changed_keys.push_back(exchange.key);
    }
    for (const Json& name : changed_keys) {
      KeyHistory& key = keys_[name.Canonical()];
      key.has_unsaved_value = key.had_unsaved_write = true;
    }
    LeaveOut(command_, kUseReplayable);
  }

  void AddUpdate(const Exchange& update, KeyHistory* key) {
    const bool is_write = update.type == "write";
    const Json new_value = update.NewValue();
    const bool is_certain = update.is_served && (is_write || !key->is_uncertain);
    // A replay warns of a repeated value, unless the reply is expected.
    const bool is_repeated = is_write && new_value == key->last_plain_write;
    if (is_repeated && !(is_certain && model_.ReachesLeader(update.node))) {
      key->is_uncertain = true;
      key->writes.push_back({new_value, model_.write_count(), false});
      return LeaveOut(command_, "No read could tell it from the last write. Write another value");
    }
    key->last_plain_write = is_write ? new_value : Json();
    const Json old_value = key->ValueAfter(model_.write_count());
    const bool must_succeed =
        !old_value.is_null() &&
        (update.type == "delete" || old_value == FieldOf(update.request, "from"));
    const bool is_wrong = !is_write && is_certain && update.is_ok != must_succeed &&
                          (update.type == "cas" || must_succeed);
    if (is_wrong) ReportWrongReply();

    // A held follower of Tidemark forwards only writes with an id, which a replay's clients lack.
    const bool reaches_leader = model_.ReachesLeader(update.node);
    if (reaches_leader && (is_write || update.is_ok)) InjectHolds();
    const std::string& node = reaches_leader && has_hold_ ? model_.leader() : update.node;
    const bool is_expected = is_certain && !is_wrong && model_.ReachesLeader(node);
    key->is_uncertain |= !is_expected;
    const bool has_effect = update.is_ok || !is_expected;
    const size_t number = has_effect ? model_.AddWrite() : 0;
    const bool was_refused = update.code != 0 && update.code != 13 && update.code < 1000;
    if (has_effect && !was_refused) key->writes.push_back({new_value, number, update.is_ok});
    const int64_t index = update.is_ok ? IntegerOf(update.reply, "commit_index") : 0;
    // A node that has lost writes may reuse their indexes.
    if (index > 0) write_by_index_[std::max(index, write_by_index_.rbegin()->first)] = number;
    // Without an index, c1's reads need not see the update, so a new client makes it.
    const bool is_own = index > 0 || (is_write && !update.is_ok);
    if (is_own) last_own_write_ = number;
    has_unindexed_update_ |= has_effect && !is_own;
    const std::string client = Concat("c", is_own ? 1 : ++last_client_);
    AddRequestLine(client, node, update, {});
    if (!is_expected) return;
    AddExpectedLine(client, {update.is_ok ? Json::Member("type", FieldOf(update.reply, "type"))
                                          : Json::Member("code", Json::Number(update.code))});
  }

  void AddRead(const Exchange& read, const KeyHistory& key) {
    const bool is_ryw = read.type == "ryw_read";
    const int64_t index = IntegerOf(read.request, "last_write_index");
    const auto [session_index, last_indexed_write] = *write_by_index_.rbegin();
    if (is_ryw && index > session_index && read.code == kPreconditionFailedCode) {
      return AddReadFromFuture(read);
    }
    const int64_t min_index = std::max(index, IntegerOf(FieldOf(read.request, "session"), "index"));
    const size_t indexed_writes =
        std::prev(write_by_index_.upper_bound(
                      read.is_linearizable ? INT64_MAX : std::max<int64_t>(min_index, 0)))
            ->second;
    const size_t needed_writes = is_ryw ? indexed_writes : model_.write_count();
    Json value = FieldOf(read.reply, "value");
    // Typed languages return "" for a missing key, and 0 for an unset index.
    if (value == Json::String("") && !key.Allows(value, 0)) value = Json();
    const int64_t served_index = std::max(IntegerOf(read.reply, "follower_applied_index"),
                                          IntegerOf(read.reply, "proved_index"));
    const bool is_behind =
        read.is_local && served_index > 0 && served_index < std::min(index, session_index);
    const bool has_wrong_value = !key.Allows(value, needed_writes);
    const bool is_wrong = read.is_served && (has_wrong_value || is_behind);
    if (is_wrong) ReportWrongReply();
    // Without a hold, the replay's follower could have the write by luck.
    if (is_wrong && !read.asks_leader)
      model_.HoldSince(has_wrong_value ? key.last_write_number() : indexed_writes, read.node);

    // A replay can send only c1's index, or none as c2. The first can stand for an older index that
    // the node lacked too, and that covers the key's last write.
    const bool lacks_index = !read.is_local || model_.LacksWrite(read.node, indexed_writes);
    const bool is_own =
        indexed_writes == last_indexed_write || is_wrong ||
        (indexed_writes > 0 && lacks_index && key.last_write_number() <= indexed_writes);
    const bool is_usable = read.is_served && !is_wrong && !key.is_uncertain;
    const bool misses_own_write = is_own && model_.LacksWrite(read.node, last_own_write_);
    const bool is_old_state = read.is_local && model_.IsIsolated(read.node) && !misses_own_write;
    std::optional<std::string> server;
    if (is_usable && is_old_state) {
      const std::optional<size_t> write_count = model_.PinWritesAt(read.node);
      if (write_count && value == key.ValueAfter(*write_count)) server = read.node;
    } else if (is_usable && value == key.ValueAfter(model_.write_count())) {
      server = PredictFreshRead(read, key.last_write_number() <= (is_own ? needed_writes : 0),
                                misses_own_write);
    }
    if (!server && !is_own && indexed_writes > 0) {
      return LeaveOut(command_, "A replay cannot send its index. Send the last write's, or 0");
    }
    if (!server && !read.asks_leader) model_.OnWait(read.node);
    model_.OnRead(read.node);

    const char* const client = is_own ? "c1" : "c2";
    std::vector<Json::Member> options, expected;
    if (is_ryw && read.asks_leader) options.emplace_back("prefer_follower", Json::Bool(false));
    AddRequestLine(client, read.node, read, options);
    if (!server) return;
    // Correct nodes report a missing key in different ways, so the checker judges that.
    if (!value.is_null()) expected.emplace_back("value", transcript::EscapeLiteral(value));
    if (!server->empty() && !read.served_by.empty()) {
      expected.emplace_back("served_by", Json::String(model_.RoleOf(*server)));
    }
    expects_read_ |= !expected.empty();
    if (!expected.empty()) AddExpectedLine(client, std::move(expected));
  }

  // Returns nullopt unless the replay is sure to return the latest value. Otherwise returns the
  // node that serves it if a hold decides that, or "". `is_guaranteed`: the read's index covers the
  // value.
  std::optional<std::string> PredictFreshRead(const Exchange& read, bool is_guaranteed,
                                              bool misses_own_write) {
    const auto& holds = model_.faults().entry_holds();
    const bool is_held = holds.contains(read.node) && !read.asks_leader;
    // A node that did not have to wait in the session may be unable to.
    const bool can_wait =
        log_.is_tidemark || !read.is_local || IntegerOf(read.reply, "waited_ms") > 0;
    if (!read.asks_leader) {
      is_held || (is_guaranteed && can_wait) ? model_.OnWait(read.node) : model_.CatchUp(read.node);
    }
    if (!model_.ReachesLeader(read.node)) return std::nullopt;
    if (!is_held) return "";
    if (!is_guaranteed || !misses_own_write) return std::nullopt;
    const bool ends_hold = holds.at(read.node);
    if (!ends_hold) return read.is_local ? std::nullopt : std::optional(model_.leader());
    // With slow links, the entries may come after the follower has stopped waiting.
    const bool is_prompt =
        model_.faults().link_delays().empty() && log_.delay <= Duration::Millis(10);
    if (!read.is_local || !is_prompt) return "";
    model_.OnCaughtUp(read.node, write_by_index_.rbegin()->second);
    return read.node;
  }

  // The replay has other indexes than the session, so it needs one that is far too high.
  void AddReadFromFuture(const Exchange& read) {
    const bool is_held = model_.faults().entry_holds().contains(read.node);
    if (!model_.ReachesLeader(read.node) || (is_held && !log_.is_tidemark)) {
      return LeaveOut(command_, "Its answer depends on timing. `heal` first");
    }
    model_.OnWait(read.node);
    model_.OnRead(read.node);
    AddRequestLine("c1", read.node, read,
                   {{"last_write_index", Json::Number(int64_t{1'000'000'000})}});
    AddExpectedLine("c1", {{"code", Json::Number(read.code)}});
  }

  // Call before a write that reaches the leader, so that each hold has something to hold.
  void InjectHolds() {
    for (const auto& [node, hold] : std::exchange(waiting_holds_, {})) {
      const auto& holds = model_.faults().entry_holds();
      // The leader may have stopped sending entries to a node that is held already.
      if (holds.contains(node)) {
        if (holds.at(node) != hold.until_read) LeaveOut(hold.command, "`heal` the last hold first");
        continue;
      }
      if (!model_.CanHold(node)) {
        waiting_holds_[node] = hold;
        continue;
      }
      if (has_hold_) model_.CatchUp(node);  // likewise just after an earlier hold
      AddNote(hold.command);
      model_.Inject(cluster::HoldEntries{node, hold.until_read});
      has_hold_ = true;
    }
  }

  void LeaveOutHold(const std::string& node) {
    if (const auto hold = waiting_holds_.extract(node)) {
      LeaveOut(hold.mapped().command, "It held nothing. Hold a follower, and then write");
    }
  }

  void LeaveOutIdleHolds() {
    for (const std::string& node : log_.nodes) LeaveOutHold(node);
  }

  void AddRequestLine(std::string_view client, const std::string& node, const Exchange& exchange,
                      const std::vector<Json::Member>& more_fields) {
    if (exchange.is_read && waiting_holds_.contains(node) && waiting_holds_.at(node).until_read)
      LeaveOutHold(node);
    Json body = exchange.request;
    std::erase_if(body.mutable_members(), [](const Json::Member& field) {
      return !IsAmong(field.first, {"type", "key", "value", "from", "to"});
    });
    body.mutable_members().append_range(more_fields);
    AddNote(command_);
    lines_.push_back(Concat(R"({"src": ")", client, R"(", "dest": ")", model_.RoleOf(node),
                            R"(", "body": )", transcript::EscapeCaptures(body.ToMessageText()),
                            "}"));
  }

  void AddExpectedLine(std::string_view client, std::vector<Json::Member> fields) {
    fields.emplace_back("...", Json::String("<any>"));
    lines_.push_back(Concat(R"({"src": "<any>", "dest": ")", client, R"(", "body": )",
                            Json::Object(std::move(fields)).ToMessageText(), "}"));
  }

  void AddNote(size_t command) {
    if (std::exchange(last_noted_command_, command) == command) return;
    lines_.push_back(Concat(
        "\n{\"note\": ", Json::String(OneLine(log_.commands[command], 200)).ToMessageText(), "}"));
  }

  // A replay fails if no read is served. So it reads all keys back at the last moment at which that
  // must work, unless it expects a read's reply. The check "ryw" cannot read back an update without
  // an index.
  void OfferReadBack() {
    std::string line = model_.ReadBackLine();
    if (line.empty() || (has_unindexed_update_ && is_ryw_)) return;
    read_back_ = {lines_.size(), std::move(line)};
    lines_.emplace_back();
  }

  std::string Quoted(size_t command) const {
    return Concat("`", OneLine(log_.commands[command], 60), "`");
  }
  void LeaveOut(size_t command, std::string_view way_on) {
    notes_.try_emplace(command,
                       Concat("note: the recording leaves out ", Quoted(command), ". ", way_on));
  }
  void CutShort() {
    is_cut_short_ = true;
    notes_[command_] = Concat("note: the recording leaves out ", Quoted(command_),
                              " and all later commands. ", kUseReplayable);
  }
  void ReportWrongReply() {
    notes_[command_] =
        Concat("warning: ", Quoted(command_),
               " got a wrong reply, so the recording fails until the node is repaired");
  }

  struct WaitingHold {
    bool until_read = false;
    size_t command = 0;
  };

  const SessionLog& log_;
  const std::vector<Exchange> exchanges_ = TypedExchanges(log_);
  const bool is_ryw_ = NeedsRywCheck(exchanges_);
  std::vector<std::string> lines_;
  ReplayModel model_;
  std::map<size_t, std::string> notes_;
  std::map<std::string, KeyHistory> keys_;
  std::map<std::string, WaitingHold> waiting_holds_;  // typed, but no write has followed yet
  std::pair<size_t, std::string> read_back_;          // an empty line, and what can stand there
  size_t command_ = 0, last_noted_command_ = SIZE_MAX;
  std::map<int64_t, size_t> write_by_index_ = {{0, 0}};  // the writes' numbers, by commit_index
  size_t last_own_write_ = 0;                            // of c1, with or without a reply
  int last_client_ = 2;
  bool expects_read_ = false, has_unindexed_update_ = false;
  bool has_hold_ = false, has_restart_ = false, is_cut_short_ = false;
};

}  // namespace

CheckedTranscript Translate(const SessionLog& log, bool has_ended) {
  return Translator(log).Run(has_ended);
}

}  // namespace tidemark::cli
