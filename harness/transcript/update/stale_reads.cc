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

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

struct ParsedRoundTrip {
  explicit ParsedRoundTrip(const RoundTrip& trip)
      : line(trip.line_index), request_position(trip.request_position) {
    if (const auto request = cluster::ParseEnvelope(trip.request)) {
      type = request->type();
      call.node = request->dest;
      call.request = ParseLinesAsJson({request->body})[0];
    }
    if (const auto reply = cluster::ParseEnvelope(trip.reply)) {
      call.replying_node = reply->src;
      call.reply = ParseLinesAsJson({reply->body})[0];
    }
    call.succeeded = call.ReplyString("type") == type + "_ok";
    if (call.succeeded || workload::IsDefiniteError(call.ErrorCode())) {
      end_position = trip.reply_position;
    }
  }

  // Returns whether the request has a key and only basic fields. Others, such as `ttl_ms` and
  // `once`, may change its meaning.
  bool HasOnlyBasicFields() const {
    return call.request.Find("key") != nullptr &&
           std::ranges::all_of(call.request.members(), [](const Json::Member& member) {
             return IsOneOf(member.first,
                            {"type", "msg_id", "key", "value", "from", "to", "session"});
           });
  }

  size_t line;
  size_t request_position;
  // The position of the reply among all messages, if it is a success or a definite failure. The
  // request cannot take effect after that.
  size_t end_position = RoundTrip::kNoReply;
  std::string type;
  workload::Call call;
};

// Returns the value as canonical JSON, or "" for any representation of a missing value.
std::string CanonicalValue(const Json* value) {
  const bool is_set = value != nullptr && cluster::HasValue(Json::Object({{"value", *value}}));
  return is_set ? value->Canonical() : "";
}

std::string ExplainStaleByIndex(const ParsedRoundTrip& read) {
  const workload::Call& call = read.call;
  const int64_t min_index = MinIndexOf(call.request).value_or(0);
  const int64_t applied_index =
      std::max(call.ReplyInteger("follower_applied_index"), call.ReplyInteger("proved_index"))
          .value_or(0);
  if (read.type != "ryw_read" || applied_index <= 0 || applied_index >= min_index ||
      call.SuggestsRedirect() || call.ReplyString("served_by").empty()) {
    return "";
  }
  return "the follower says that it had not applied the index that the read asks for";
}

// Tracks the values that may have been written to each key, and when those writes finished.
class WriteHistory {
 public:
  // `trip` must outlive this object.
  void AddIfWrite(const ParsedRoundTrip& trip) {
    const workload::Call& call = trip.call;
    if (workload::IsDefiniteError(call.ErrorCode()) ||
        IsOneOf(trip.type,
                {"read", "ryw_read", "batch_read", "scan", "changes", "init", "echo", "status"})) {
      return;
    }
    if (call.request.Find("key") == nullptr) {
      keyless_writes_end_ = std::max(keyless_writes_end_, trip.end_position);
      return;
    }
    KeyHistory& key_history = history_by_key_[call.key().Canonical()];
    key_history.has_untracked_writes |=
        !trip.HasOnlyBasicFields() || !IsOneOf(trip.type, {"write", "cas", "delete"});
    size_t& last_position = key_history.last_position_by_value[CanonicalValue(
        call.request.Find(trip.type == "cas" ? "to" : "value"))];
    last_position = std::max(last_position, trip.end_position);
    if (!call.succeeded) return;
    key_history.writes_by_end_position[static_cast<int64_t>(trip.end_position)] = &trip;
    if (const auto index = call.ReplyInteger("commit_index")) {
      key_history.writes_by_index[*index] = &trip;
    }
  }

  // Returns why the read is stale, or "".
  // REQUIRES: each request sent before the read's reply has been added.
  std::string ExplainIfStale(const ParsedRoundTrip& read) const {
    const workload::Call& call = read.call;
    const auto key_entry = history_by_key_.find(call.key().Canonical());
    if (key_entry == history_by_key_.end() || key_entry->second.has_untracked_writes) return "";
    const ParsedRoundTrip* const write = LatestRequiredWrite(key_entry->second, read);
    const auto value_entry = key_entry->second.last_position_by_value.find(
        CanonicalValue(call.succeeded && call.reply ? call.reply->Find("value") : nullptr));
    if (write == nullptr || write->end_position > read.request_position ||
        value_entry == key_entry->second.last_position_by_value.end() ||
        std::max(value_entry->second, keyless_writes_end_) > write->request_position) {
      return "";
    }
    return Concat("it returned ",
                  value_entry->first.empty() ? "no value" : json::Shortened(value_entry->first),
                  ", and missed the acknowledged ", write->type, " with the msg_id ",
                  CanonicalValue(write->call.request.Find("msg_id")));
  }

 private:
  struct KeyHistory {
    // For each value, the latest position at which a write of it could have taken effect.
    std::map<std::string, size_t> last_position_by_value = {{"", 0}};
    std::map<int64_t, const ParsedRoundTrip*> writes_by_index,
        writes_by_end_position;  // the acknowledged writes
    bool has_untracked_writes = false;
  };

  // Returns the latest write that the read must see, or null.
  static const ParsedRoundTrip* LatestRequiredWrite(const KeyHistory& key_history,
                                                    const ParsedRoundTrip& read) {
    const auto latest_up_to = [](const auto& writes, int64_t limit) {
      const auto next = writes.upper_bound(limit);
      return next == writes.begin() ? nullptr : std::prev(next)->second;
    };
    if (read.type == "ryw_read") {
      return latest_up_to(key_history.writes_by_index, MinIndexOf(read.call.request).value_or(-1));
    }
    return read.HasOnlyBasicFields() ? latest_up_to(key_history.writes_by_end_position,
                                                    static_cast<int64_t>(read.request_position))
                                     : nullptr;
  }

  std::map<std::string, KeyHistory> history_by_key_;
  // A request without a key, such as `txn`, may have written any key up to this position in the
  // message sequence.
  size_t keyless_writes_end_ = 0;
};

// Returns whether the line may change the data without being a request.
bool MayChangeDataUntracked(const ScriptLine& line) {
  const auto* const input = std::get_if<NodeInput>(&line.step);
  const auto* const restart =
      std::get_if<cluster::Restart>(std::get_if<cluster::Fault>(&line.step));
  return (input != nullptr && !input->request_id) || (restart != nullptr && restart->wipe);
}

}  // namespace

std::optional<int64_t> MinIndexOf(const Json& request) {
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
  const std::vector<ParsedRoundTrip> parsed_trips(trips.begin(), trips.end());
  std::map<size_t, const ParsedRoundTrip*> reads_by_end_position;  // in the order of their replies
  for (size_t i = 0; i < parsed_trips.size(); ++i) {
    const workload::Call& call = parsed_trips[i].call;
    const bool was_retried =
        i + 1 < parsed_trips.size() && parsed_trips[i + 1].line == parsed_trips[i].line;
    if (IsOneOf(parsed_trips[i].type, {"read", "ryw_read"}) &&
        call.request.Find("key") != nullptr && !was_retried &&
        (call.succeeded || call.ErrorCode() == workload::kErrorKeyDoesNotExist)) {
      reads_by_end_position[parsed_trips[i].end_position] = &parsed_trips[i];
    }
  }
  const bool are_writes_tracked = std::ranges::none_of(script.lines, MayChangeDataUntracked);
  std::map<size_t, std::string> reasons_by_line;
  WriteHistory history;
  auto next_trip = parsed_trips.begin();
  for (const auto& [end_position, read] : reads_by_end_position) {
    for (; are_writes_tracked && next_trip != parsed_trips.end() &&
           next_trip->request_position < end_position;
         ++next_trip) {
      history.AddIfWrite(*next_trip);
    }
    std::string reason = history.ExplainIfStale(*read);
    if (reason.empty()) reason = ExplainStaleByIndex(*read);
    if (!reason.empty()) reasons_by_line[read->line] = std::move(reason);
  }
  return reasons_by_line;
}

}  // namespace tidemark::transcript
