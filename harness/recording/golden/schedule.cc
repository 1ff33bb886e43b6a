#include "harness/recording/golden/schedule.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "cluster/fault.h"
#include "cluster/service.h"
#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "common/json/object_writer.h"
#include "harness/recording/directive_text.h"
#include "harness/recording/golden/network_changes.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::recording {
namespace {

using json::Json;

constexpr int64_t kLeaderContactTimeoutUs = 150'000;
// A message sent this soon after the node received one counts as a reaction to it.
constexpr int64_t kReactionWindowUs = 1'000;

// kCopiedReplyFields lists the reply fields that clients copy, and kCopiedRequestFields the request
// fields that they copy them into.
constexpr std::array kCopiedReplyFields = {"session", "commit_index", "mod_index", "since",
                                           "follower_applied_index"};
constexpr std::array kCopiedRequestFields = {"session", "last_write_index", "if_index", "since"};

std::string StartLine(const Schedule& schedule, const std::set<std::string>& nodes, int64_t seed,
                      const std::set<std::string>& services) {
  std::string line = Concat(R"({"start": )", ToJsonList(nodes));
  if (!services.empty()) ConcatTo(&line, R"(, "services": )", ToJsonList(services));
  const std::vector<std::string>& args = schedule.launch.args;
  if (!args.empty()) ConcatTo(&line, R"(, "args": )", ToJsonList(args));
  if (seed != 1) ConcatTo(&line, R"(, "seed": )", seed);
  return line + "}";
}

// Returns the event's parsed body, with Event::request_number as msg_id or in_reply_to if the
// recording has none.
Json BodyOf(const Event& event) {
  Json body = json::ParseJson(event.text, json::kNestedLimits).value_or(Json());
  if (event.request_number && body.is_object()) {
    const char* const name = event.kind == Event::Kind::kFromOutside ? "msg_id" : "in_reply_to";
    body.mutable_members().emplace_back(name, Json::Number(*event.request_number));
  }
  return body;
}

// The periods in which each node was handling a received message or request.
class BusyPeriods {
 public:
  explicit BusyPeriods(const Timeline& timeline) {
    PendingRequests pending_requests;
    for (size_t i = 0; i < timeline.events.size(); ++i) {
      const Event& event = timeline.events[i];
      if (event.kind == Event::Kind::kDelivered) {
        AddPeriod(event.dest, event.time_us, event.time_us);
      }
      if (event.kind == Event::Kind::kFromOutside) {
        AddPeriod(event.node, event.time_us, event.time_us);
        pending_requests.Add({event.src, event.node, Json(), IntegerField(BodyOf(event), "msg_id")},
                             i);
      }
      if (event.kind != Event::Kind::kToOutside) continue;
      if (const auto request_event =
              pending_requests.TakeAnswered(event.node, event.dest, BodyOf(event))) {
        AddPeriod(timeline.events[*request_event].node, timeline.events[*request_event].time_us,
                  event.time_us);
      }
    }
    for (auto& [node, spans] : spans_by_node_) {
      std::ranges::sort(spans.begins_us);
      std::ranges::sort(spans.ends_us);
    }
  }

  bool IsBusy(const std::string& node, int64_t time_us) const {
    const auto found = spans_by_node_.find(node);
    if (found == spans_by_node_.end()) return false;
    const auto& [begins, ends] = found->second;
    return std::ranges::upper_bound(begins, time_us) - begins.begin() >
           std::ranges::lower_bound(ends, time_us) - ends.begin();
  }

 private:
  struct Spans {
    std::vector<int64_t> begins_us;
    std::vector<int64_t> ends_us;
  };

  void AddPeriod(const std::string& node, int64_t from_us, int64_t to_us) {
    spans_by_node_[node].begins_us.push_back(from_us);
    spans_by_node_[node].ends_us.push_back(to_us + kReactionWindowUs);
  }

  std::map<std::string, Spans> spans_by_node_;
};

// Estimates the gossip interval on the slowest link. Counts only links with unprompted messages,
// since forwarded requests and replies follow the clients' timing.
int64_t EstimateGossipIntervalUs(const Timeline& timeline) {
  struct LinkTraffic {
    std::vector<int64_t> arrival_times_us;
    size_t unprompted_count = 0;
  };
  const BusyPeriods busy_periods(timeline);
  std::map<std::pair<std::string, std::string>, LinkTraffic> traffic_by_link;
  for (const Event& event : timeline.events) {
    if (event.kind != Event::Kind::kDelivered || BodyOf(event).Find("in_reply_to") != nullptr) {
      continue;
    }
    LinkTraffic& traffic = traffic_by_link[{event.node, event.dest}];
    traffic.arrival_times_us.push_back(event.time_us);
    traffic.unprompted_count += busy_periods.IsBusy(event.node, event.sent_us) ? 0 : 1;
  }
  int64_t longest_interval_us = 0;
  for (auto& [link, traffic] : traffic_by_link) {
    std::vector<int64_t>& intervals_us = traffic.arrival_times_us;
    // Skip a link if under a quarter of its messages seem unprompted. Those few are probably slow
    // reactions to other messages, not gossip.
    if (traffic.unprompted_count * 4 < intervals_us.size()) continue;
    for (size_t i = 0; i + 1 < intervals_us.size(); ++i) {
      intervals_us[i] = intervals_us[i + 1] - intervals_us[i];
    }
    intervals_us.pop_back();
    std::ranges::sort(intervals_us);
    // Use the 75th percentile instead of the median, because a message and its acknowledgement come
    // close together.
    if (!intervals_us.empty()) {
      longest_interval_us =
          std::max(longest_interval_us, intervals_us[intervals_us.size() * 3 / 4]);
    }
  }
  return longest_interval_us;
}

class ScheduleBuilder {
 public:
  explicit ScheduleBuilder(const Timeline& timeline)
      : timeline_(timeline), started_nodes_(timeline.initial_nodes) {
    schedule_.launch = timeline.launches.front();
    schedule_.initial_nodes = timeline.initial_nodes;
    schedule_.gossip_interval_us = EstimateGossipIntervalUs(timeline);
    if (const int64_t us = MedianDelayUs(timeline); us >= 0) schedule_.delay_ms = us / 1000;
  }

  Schedule Build() && {
    const std::vector<NetworkChange> changes = InferNetworkChanges(timeline_);
    auto next_change = changes.begin();
    for (const Event& event : timeline_.events) {
      for (; next_change != changes.end() && next_change->time_us <= event.time_us; ++next_change) {
        AddFault(next_change->time_us, next_change->fault_lines);
      }
      HandleEvent(event);
    }
    const int64_t first_us = schedule_.actions.empty() ? 0 : schedule_.actions.front().time_us;
    for (Action& action : schedule_.actions) action.time_us -= first_us;
    schedule_.is_single_node = started_nodes_.size() == 1 && schedule_.services.empty();
    return std::move(schedule_);
  }

 private:
  void HandleEvent(const Event& event) {
    switch (event.kind) {
      case Event::Kind::kNote:
      case Event::Kind::kLost:
        return;
      case Event::Kind::kFromOutside:
        return AddRequest(event);
      case Event::Kind::kToOutside:
        return AddReply(event);
      case Event::Kind::kDelivered:
        if (!schedule_.launch.is_tidemark) return;
        return leader_tracker_.OnMessageArrived(
            event.node, event.type, IntegerField(BodyOf(event), "term").value_or(0), event.time_us);
      case Event::Kind::kKill:
      case Event::Kind::kExit:
        return AddFault(event.time_us, {FormatFault(cluster::Kill{event.node})});
      case Event::Kind::kRestart:
        return AddFault(event.time_us,
                        {started_nodes_.insert(event.node).second
                             ? StartLine(schedule_, {event.node}, 1, {})
                             : FormatFault(cluster::Restart{event.node, event.is_wipe})});
    }
  }

  // Adds a client's request to the schedule. Skips `init` and messages from services or nodes,
  // which a replay produces by itself.
  void AddRequest(const Event& event) {
    const bool is_from_node = timeline_.initial_nodes.contains(event.src) ||
                              timeline_.recorded_nodes.contains(event.src) ||
                              cluster::IsServiceName(event.src);
    const bool is_for_harness = event.src == "harness" && event.type == "advance";
    if (is_from_node || is_for_harness || event.type == "init" || event.dest != event.node) return;
    RecordedRequest request{event.src, event.node, BodyOf(event), std::nullopt};
    if (request.body.Find("in_reply_to") == nullptr) {
      request.msg_id = IntegerField(request.body, "msg_id");
    }
    for (const char* const field : kCopiedRequestFields) {
      const Json* const value = request.body.Find(field);
      const auto source =
          value == nullptr ? source_by_value_.end() : source_by_value_.find(value->Canonical());
      if (source != source_by_value_.end()) {
        request.copied_fields.push_back({field, source->second.first, source->second.second});
      }
    }
    const size_t index = schedule_.requests.size();
    pending_requests_.Add(request, index);
    schedule_.requests.push_back(std::move(request));
    schedule_.actions.push_back({Action::Kind::kRequest, event.time_us, index});
  }

  void AddReply(const Event& event) {
    if (cluster::IsServiceName(event.dest)) schedule_.services.insert(event.dest);
    Json body = BodyOf(event);
    const std::optional<size_t> index =
        pending_requests_.TakeAnswered(event.node, event.dest, body);
    if (!index) return;
    for (const char* const field : kCopiedReplyFields) {
      const Json* const value = body.Find(field);
      if (value == nullptr || value->Canonical() == "0") continue;
      // Record this reply as the source of the value, unless an earlier write returned the value as
      // its commit_index.
      auto& source = source_by_value_[value->Canonical()];
      if (source.second != "commit_index") source = {*index, field};
    }
    schedule_.requests[*index].reply = std::move(body);
    schedule_.actions.push_back({Action::Kind::kReply, event.time_us, *index});
  }

  void AddFault(int64_t time_us, std::vector<std::string> lines) {
    schedule_.actions.push_back(
        {Action::Kind::kFault, time_us, 0, std::move(lines), leader_tracker_.LeaderAt(time_us)});
  }

  const Timeline& timeline_;
  Schedule schedule_;
  std::set<std::string> started_nodes_;
  PendingRequests pending_requests_;
  LeaderTracker leader_tracker_;
  // Maps each value that clients may copy to the request, and the reply field, that returned it.
  std::map<std::string, std::pair<size_t, std::string>> source_by_value_;
};

}  // namespace

Schedule BuildSchedule(const Timeline& timeline) { return ScheduleBuilder(timeline).Build(); }

std::vector<std::string> HeaderLines(const Schedule& schedule, int64_t seed) {
  std::vector<std::string> lines = {
      StartLine(schedule, schedule.initial_nodes, seed, schedule.services)};
  if (schedule.delay_ms) {
    lines.push_back(FormatFault(cluster::Delay{Duration::Millis(*schedule.delay_ms)}));
  }
  return lines;
}

std::string InputLine(const RecordedRequest& request, const Json& body) {
  std::string line;
  json::AppendEnvelope(request.client, request.node, &line);
  return Concat(line, body.ToMessageText(), "}");
}

std::string FormatRequestsAndFaults(const Schedule& schedule) {
  std::string text;
  for (const std::string& line : HeaderLines(schedule)) ConcatTo(&text, line, "\n");
  int64_t written_ms = 0;
  for (const Action& action : schedule.actions) {
    if (action.kind == Action::Kind::kReply) continue;
    const int64_t time_ms = action.time_us / 1000;
    // Before a fault, advance even by 0 ms, which delivers messages that have no delay.
    const bool is_fault = action.kind == Action::Kind::kFault;
    if (time_ms > written_ms || is_fault) ConcatTo(&text, AdvanceLine(time_ms - written_ms), "\n");
    written_ms = time_ms;
    for (const std::string& line : action.fault_lines) ConcatTo(&text, line, "\n");
    if (is_fault) continue;
    const RecordedRequest& request = schedule.requests[action.request_index];
    ConcatTo(&text, transcript::EscapeCaptures(InputLine(request, request.body)), "\n");
  }
  // Allow any request to a killed node to go unanswered, since a replay may lose different requests
  // than the recording did.
  if (text.contains("\n{\"kill\"")) text += "{\"unanswered\": \"killed\"}\n";
  return text;
}

std::string FormatExternalInputs(const Timeline& timeline) {
  Schedule schedule;
  std::string text;
  std::optional<int64_t> began_us;
  int64_t written_ms = 0;
  for (const Event& event : timeline.events) {
    if (!began_us && event.kind != Event::Kind::kRestart) began_us = event.time_us;
    if (cluster::IsServiceName(event.dest)) schedule.services.insert(event.dest);
    if (event.kind != Event::Kind::kFromOutside || event.type == "init" ||
        timeline.recorded_nodes.contains(event.src) || cluster::IsServiceName(event.src)) {
      continue;
    }
    const int64_t time_ms = (event.time_us - began_us.value_or(0)) / 1000;
    if (time_ms > written_ms) ConcatTo(&text, AdvanceLine(time_ms - written_ms), "\n");
    written_ms = time_ms;
    json::AppendEnvelope(event.src, event.dest, &text);
    ConcatTo(&text, transcript::EscapeCaptures(BodyOf(event).ToMessageText()), "}\n");
  }
  return Concat(StartLine(schedule, timeline.recorded_nodes, 1, schedule.services), "\n", text);
}

void PendingRequests::Add(const RecordedRequest& request, size_t index) {
  if (request.msg_id) {
    index_by_request_.insert({{request.client, *request.msg_id, request.node}, index});
  }
}

std::optional<size_t> PendingRequests::TakeAnswered(const std::string& node,
                                                    const std::string& client, const Json& body) {
  const std::optional<int64_t> id = IntegerField(body, "in_reply_to");
  if (!id) return std::nullopt;
  for (const std::string& dest : {node, std::string()}) {
    const auto found = index_by_request_.lower_bound({client, *id, dest});
    if (found == index_by_request_.end()) continue;
    const auto& [pending_client, pending_id, pending_node] = found->first;
    if (pending_client != client || pending_id != *id || (!dest.empty() && pending_node != dest)) {
      continue;
    }
    return index_by_request_.extract(found).mapped();
  }
  return std::nullopt;
}

void LeaderTracker::OnMessageArrived(const std::string& from, std::string_view type, int64_t term,
                                     int64_t time_us) {
  if (type != "append_entries" || term < term_) return;
  leader_ = from;
  term_ = term;
  last_contact_us_ = time_us;
}

std::string LeaderTracker::LeaderAt(int64_t time_us) const {
  return time_us < last_contact_us_ + kLeaderContactTimeoutUs ? leader_ : "";
}

std::optional<int64_t> IntegerField(const Json& object, std::string_view name) {
  const Json* const found = object.Find(name);
  return found != nullptr && found->is_number() ? found->AsInt64() : std::nullopt;
}

}  // namespace tidemark::recording
