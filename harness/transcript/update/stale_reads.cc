#include "harness/transcript/update/stale_reads.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "harness/transcript/lines.h"
#include "harness/workload/clients.h"

namespace tidemark::transcript {
namespace {

using json::Json;

bool IsAmong(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

struct ParsedTrip {
  explicit ParsedTrip(const RoundTrip& trip) : line(trip.line), sent(trip.sent) {
    if (const auto request = cluster::ParseEnvelope(trip.request)) {
      type = request->type();
      call.node = request->dest;
      call.request = ParseLines({request->body})[0];
    }
    if (const auto reply = cluster::ParseEnvelope(trip.reply)) {
      call.replier = reply->src;
      call.reply = ParseLines({reply->body})[0];
    }
    call.ok = call.Text("type") == type + "_ok";
    if (call.ok || workload::IsDefinite(call.ErrorCode())) ended = trip.answered;
  }

  // Returns whether the request has a key and only basic fields. Others, such as `ttl_ms` and
  // `once`, may change its meaning.
  bool IsPlain() const {
    return call.request.Find("key") != nullptr &&
           std::ranges::all_of(call.request.members(), [](const Json::Member& member) {
             return IsAmong(member.first,
                            {"type", "msg_id", "key", "value", "from", "to", "session"});
           });
  }

  size_t line;
  size_t sent;
  // The position of the reply among all messages, if it is a success or a definite failure. The
  // request cannot take effect after that.
  size_t ended = RoundTrip::kNever;
  std::string type;
  workload::Call call;
};

// Returns the value as canonical JSON, or "" for any representation of a missing value.
std::string StoredText(const Json* value) {
  const bool is_set = value != nullptr && cluster::HasValue(Json::Object({{"value", *value}}));
  return is_set ? value->Canonical() : "";
}

std::string WhyStaleByIndex(const ParsedTrip& read) {
  const workload::Call& call = read.call;
  const int64_t needed = NeededIndex(call.request).value_or(0);
  const int64_t applied =
      std::max(call.Integer("follower_applied_index"), call.Integer("proved_index")).value_or(0);
  if (read.type != "ryw_read" || applied <= 0 || applied >= needed || call.Redirected() ||
      call.Text("served_by").empty())
    return "";
  return "the follower says that it had not applied the index that the read asks for";
}

// Tracks the values that may have been written to each key, and when those writes finished.
class WrittenValues {
 public:
  // `trip` must outlive this object.
  void Add(const ParsedTrip& trip) {
    const workload::Call& call = trip.call;
    if (workload::IsDefinite(call.ErrorCode()) ||
        IsAmong(trip.type,
                {"read", "ryw_read", "batch_read", "scan", "changes", "init", "echo", "status"}))
      return;
    if (call.request.Find("key") == nullptr) {
      unknown_until_ = std::max(unknown_until_, trip.ended);
      return;
    }
    Key& key = keys_[call.key().Canonical()];
    key.is_unknown |= !trip.IsPlain() || !IsAmong(trip.type, {"write", "cas", "delete"});
    size_t& until =
        key.written_until[StoredText(call.request.Find(trip.type == "cas" ? "to" : "value"))];
    until = std::max(until, trip.ended);
    if (!call.ok) return;
    key.by_end[static_cast<int64_t>(trip.ended)] = &trip;
    if (const auto index = call.Integer("commit_index")) key.by_index[*index] = &trip;
  }

  // Returns why the read is stale, or "".
  // REQUIRES: each request sent before the read's reply has been added.
  std::string WhyStale(const ParsedTrip& read) const {
    const workload::Call& call = read.call;
    const auto key = keys_.find(call.key().Canonical());
    if (key == keys_.end() || key->second.is_unknown) return "";
    const ParsedTrip* const write = OwedWrite(key->second, read);
    const auto value = key->second.written_until.find(
        StoredText(call.ok && call.reply ? call.reply->Find("value") : nullptr));
    if (write == nullptr || write->ended > read.sent || value == key->second.written_until.end() ||
        std::max(value->second, unknown_until_) > write->sent)
      return "";
    return Concat("it returned ", value->first.empty() ? "no value" : json::Shortened(value->first),
                  ", and missed the acknowledged ", write->type, " with the msg_id ",
                  StoredText(write->call.request.Find("msg_id")));
  }

 private:
  struct Key {
    // For each value, the latest position at which a write of it could have taken effect.
    std::map<std::string, size_t> written_until = {{"", 0}};
    std::map<int64_t, const ParsedTrip*> by_index, by_end;  // the acknowledged writes
    bool is_unknown = false;
  };

  // Returns the latest write that the read must see, or null.
  static const ParsedTrip* OwedWrite(const Key& key, const ParsedTrip& read) {
    const auto last = [](const auto& writes, int64_t limit) {
      const auto next = writes.upper_bound(limit);
      return next == writes.begin() ? nullptr : std::prev(next)->second;
    };
    if (read.type == "ryw_read")
      return last(key.by_index, NeededIndex(read.call.request).value_or(-1));
    return read.IsPlain() ? last(key.by_end, static_cast<int64_t>(read.sent)) : nullptr;
  }

  std::map<std::string, Key> keys_;
  // A request without a key, such as `txn`, may have written any key up to this position in the
  // message sequence.
  size_t unknown_until_ = 0;
};

// Returns whether the line may change the data without being a request.
bool HidesWrites(const ScriptLine& line) {
  const auto* const input = std::get_if<Input>(&line.step);
  const auto* const restart =
      std::get_if<cluster::Restart>(std::get_if<cluster::Fault>(&line.step));
  return (input != nullptr && !input->request) || (restart != nullptr && restart->wipe);
}

}  // namespace

std::optional<int64_t> NeededIndex(const Json& request) {
  const auto index_in = [](const Json* object, std::string_view name) {
    const Json fields = object == nullptr ? Json() : cluster::NormalizeReply(*object);
    const Json* const index = fields.Find(name);
    return index != nullptr && index->is_number() ? index->AsInt64() : std::nullopt;
  };
  return std::max(index_in(&request, "last_write_index"),
                  index_in(request.Find("session"), "index"));
}

std::map<size_t, std::string> FindStaleReads(const Script& script,
                                             const std::vector<RoundTrip>& trips) {
  const std::vector<ParsedTrip> all(trips.begin(), trips.end());
  std::map<size_t, const ParsedTrip*> reads;  // in the order of their replies
  for (size_t i = 0; i < all.size(); ++i) {
    const workload::Call& call = all[i].call;
    const bool was_retried = i + 1 < all.size() && all[i + 1].line == all[i].line;
    if (IsAmong(all[i].type, {"read", "ryw_read"}) && call.request.Find("key") != nullptr &&
        !was_retried && (call.ok || call.ErrorCode() == workload::kKeyDoesNotExist))
      reads[all[i].ended] = &all[i];
  }
  const bool knows_writes = std::ranges::none_of(script.lines, HidesWrites);
  std::map<size_t, std::string> stale;
  WrittenValues values;
  auto next = all.begin();
  for (const auto& [ended, read] : reads) {
    for (; knows_writes && next != all.end() && next->sent < ended; ++next) values.Add(*next);
    std::string why = values.WhyStale(*read);
    if (why.empty()) why = WhyStaleByIndex(*read);
    if (!why.empty()) stale[read->line] = std::move(why);
  }
  return stale;
}

}  // namespace tidemark::transcript
