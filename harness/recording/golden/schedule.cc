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

constexpr int64_t kLatelyUs = 150'000;
// A message sent this soon after the node received one counts as a reaction to it.
constexpr int64_t kAtOnceUs = 1'000;

// kGiven lists the reply fields that clients copy, and kBrought the request fields that they copy
// them into.
constexpr std::array kGiven = {"session", "commit_index", "mod_index", "since",
                               "follower_applied_index"};
constexpr std::array kBrought = {"session", "last_write_index", "if_index", "since"};

std::string StartLine(const Schedule& schedule, const std::set<std::string>& nodes, int64_t seed,
                      const std::set<std::string>& services) {
  std::string line = Concat(R"({"start": )", ListOf(nodes));
  if (!services.empty()) ConcatTo(&line, R"(, "services": )", ListOf(services));
  const std::vector<std::string>& args = schedule.launch.args;
  if (!args.empty()) ConcatTo(&line, R"(, "args": )", ListOf(args));
  if (seed != 1) ConcatTo(&line, R"(, "seed": )", seed);
  return line + "}";
}

// Returns the event's parsed body, with Event::number as msg_id or in_reply_to if the recording has
// none.
Json BodyOf(const Event& event) {
  Json body = json::ParseJson(event.text, json::kNestedLimits).value_or(Json());
  if (event.number && body.is_object()) {
    const char* const name = event.kind == Event::Kind::kHeard ? "msg_id" : "in_reply_to";
    body.mutable_members().emplace_back(name, Json::Number(*event.number));
  }
  return body;
}

// The periods in which each node was handling a received message or request.
class BusyPeriods {
 public:
  explicit BusyPeriods(const Timeline& timeline) {
    Requesters requesters;
    for (size_t i = 0; i < timeline.events.size(); ++i) {
      const Event& event = timeline.events[i];
      if (event.kind == Event::Kind::kPassed) Add(event.dest, event.us, event.us);
      if (event.kind == Event::Kind::kHeard) {
        Add(event.node, event.us, event.us);
        requesters.Add({event.src, event.node, Json(), IntegerAt(BodyOf(event), "msg_id")}, i);
      }
      if (event.kind != Event::Kind::kSaid) continue;
      if (const auto asked = requesters.Take(event.node, event.dest, BodyOf(event))) {
        Add(timeline.events[*asked].node, timeline.events[*asked].us, event.us);
      }
    }
    for (auto& [node, spans] : spans_) {
      std::ranges::sort(spans.begins);
      std::ranges::sort(spans.ends);
    }
  }

  bool Busy(const std::string& node, int64_t us) const {
    const auto found = spans_.find(node);
    if (found == spans_.end()) return false;
    const auto& [begins, ends] = found->second;
    return std::ranges::upper_bound(begins, us) - begins.begin() >
           std::ranges::lower_bound(ends, us) - ends.begin();
  }

 private:
  struct Spans {
    std::vector<int64_t> begins;
    std::vector<int64_t> ends;
  };

  void Add(const std::string& node, int64_t from_us, int64_t to_us) {
    spans_[node].begins.push_back(from_us);
    spans_[node].ends.push_back(to_us + kAtOnceUs);
  }

  std::map<std::string, Spans> spans_;
};

// Estimates the gossip interval on the slowest link. Counts only links with unprompted messages,
// since forwarded requests and replies follow the clients' timing.
int64_t UsualSilenceUs(const Timeline& timeline) {
  struct Traffic {
    std::vector<int64_t> times;
    size_t unprompted = 0;
  };
  const BusyPeriods busy_periods(timeline);
  std::map<std::pair<std::string, std::string>, Traffic> links;
  for (const Event& event : timeline.events) {
    if (event.kind != Event::Kind::kPassed || BodyOf(event).Find("in_reply_to") != nullptr)
      continue;
    Traffic& traffic = links[{event.node, event.dest}];
    traffic.times.push_back(event.us);
    traffic.unprompted += busy_periods.Busy(event.node, event.sent_us) ? 0 : 1;
  }
  int64_t longest = 0;
  for (auto& [link, traffic] : links) {
    std::vector<int64_t>& list = traffic.times;
    // Skip a link if under a quarter of its messages seem unprompted. Those few are probably slow
    // reactions to other messages, not gossip.
    if (traffic.unprompted * 4 < list.size()) continue;
    for (size_t i = 0; i + 1 < list.size(); ++i) list[i] = list[i + 1] - list[i];
    list.pop_back();
    std::ranges::sort(list);
    // Use the 75th percentile instead of the median, because a message and its acknowledgement come
    // close together.
    if (!list.empty()) longest = std::max(longest, list[list.size() * 3 / 4]);
  }
  return longest;
}

class Scheduler {
 public:
  explicit Scheduler(const Timeline& timeline) : timeline_(timeline), started_(timeline.founders) {
    schedule_.launch = timeline.launches.front();
    schedule_.founders = timeline.founders;
    schedule_.usual_silence_us = UsualSilenceUs(timeline);
    if (const int64_t us = UsualDelayUs(timeline); us >= 0) schedule_.delay_ms = us / 1000;
  }

  Schedule Run() && {
    const std::vector<NetworkChange> changes = InferCuts(timeline_);
    auto change = changes.begin();
    for (const Event& event : timeline_.events) {
      for (; change != changes.end() && change->us <= event.us; ++change) {
        Fault(change->us, change->lines);
      }
      Take(event);
    }
    const int64_t first_us = schedule_.actions.empty() ? 0 : schedule_.actions.front().us;
    for (Action& action : schedule_.actions) action.us -= first_us;
    schedule_.lone = started_.size() == 1 && schedule_.services.empty();
    return std::move(schedule_);
  }

 private:
  void Take(const Event& event) {
    switch (event.kind) {
      case Event::Kind::kNote:
      case Event::Kind::kLost:
        return;
      case Event::Kind::kHeard:
        return Hear(event);
      case Event::Kind::kSaid:
        return Say(event);
      case Event::Kind::kPassed:
        if (!schedule_.launch.own) return;
        return leaders_.Arrived(event.node, event.type,
                                IntegerAt(BodyOf(event), "term").value_or(0), event.us);
      case Event::Kind::kKill:
      case Event::Kind::kEnd:
        return Fault(event.us, {FaultLine(cluster::Kill{event.node})});
      case Event::Kind::kRestart:
        return Fault(event.us, {started_.insert(event.node).second
                                    ? StartLine(schedule_, {event.node}, 1, {})
                                    : FaultLine(cluster::Restart{event.node, event.wipes})});
    }
  }

  // Adds a client's request to the schedule. Skips `init` and messages from services or nodes,
  // which a replay produces by itself.
  void Hear(const Event& event) {
    const bool from_node = timeline_.founders.contains(event.src) ||
                           timeline_.recorded.contains(event.src) ||
                           cluster::IsServiceName(event.src);
    const bool for_harness = event.src == "harness" && event.type == "advance";
    if (from_node || for_harness || event.type == "init" || event.dest != event.node) return;
    Asked request{event.src, event.node, BodyOf(event), std::nullopt};
    if (request.body.Find("in_reply_to") == nullptr) {
      request.msg_id = IntegerAt(request.body, "msg_id");
    }
    for (const char* const field : kBrought) {
      const Json* const value = request.body.Find(field);
      const auto given = value == nullptr ? given_.end() : given_.find(value->Canonical());
      if (given != given_.end()) {
        request.copied.push_back({field, given->second.first, given->second.second});
      }
    }
    const size_t index = schedule_.requests.size();
    requesters_.Add(request, index);
    schedule_.requests.push_back(std::move(request));
    schedule_.actions.push_back({Action::Kind::kRequest, event.us, index});
  }

  void Say(const Event& event) {
    if (cluster::IsServiceName(event.dest)) schedule_.services.insert(event.dest);
    Json body = BodyOf(event);
    const std::optional<size_t> index = requesters_.Take(event.node, event.dest, body);
    if (!index) return;
    for (const char* const field : kGiven) {
      const Json* const value = body.Find(field);
      if (value == nullptr || value->Canonical() == "0") continue;
      // Record this reply as the source of the value, unless an earlier write returned the value as
      // its commit_index.
      auto& given = given_[value->Canonical()];
      if (given.second != "commit_index") given = {*index, field};
    }
    schedule_.requests[*index].answer = std::move(body);
    schedule_.actions.push_back({Action::Kind::kAnswer, event.us, *index});
  }

  void Fault(int64_t us, std::vector<std::string> lines) {
    schedule_.actions.push_back(
        {Action::Kind::kFault, us, 0, std::move(lines), leaders_.LeaderAt(us)});
  }

  const Timeline& timeline_;
  Schedule schedule_;
  std::set<std::string> started_;
  Requesters requesters_;
  LeaderWatch leaders_;
  // Maps each value that clients may copy to the request, and the reply field, that returned it.
  std::map<std::string, std::pair<size_t, std::string>> given_;
};

}  // namespace

Schedule ScheduleOf(const Timeline& timeline) { return Scheduler(timeline).Run(); }

std::vector<std::string> Opening(const Schedule& schedule, int64_t seed) {
  std::vector<std::string> lines = {
      StartLine(schedule, schedule.founders, seed, schedule.services)};
  if (schedule.delay_ms)
    lines.push_back(FaultLine(cluster::Delay{Duration::Millis(*schedule.delay_ms)}));
  return lines;
}

std::string InputLine(const Asked& request, const Json& body) {
  std::string line;
  json::AppendEnvelope(request.client, request.node, &line);
  return Concat(line, body.Spaced(), "}");
}

std::string RequestsOnly(const Schedule& schedule) {
  std::string text;
  for (const std::string& line : Opening(schedule)) ConcatTo(&text, line, "\n");
  int64_t stated_ms = 0;
  for (const Action& action : schedule.actions) {
    if (action.kind == Action::Kind::kAnswer) continue;
    const int64_t ms = action.us / 1000;
    // Before a fault, advance even by 0 ms, which delivers messages that have no delay.
    const bool fault = action.kind == Action::Kind::kFault;
    if (ms > stated_ms || fault) ConcatTo(&text, AdvanceLine(ms - stated_ms), "\n");
    stated_ms = ms;
    for (const std::string& line : action.lines) ConcatTo(&text, line, "\n");
    if (fault) continue;
    const Asked& request = schedule.requests[action.request];
    ConcatTo(&text, transcript::KeepFromFilling(InputLine(request, request.body)), "\n");
  }
  // Allow any request to a killed node to go unanswered, since a replay may lose different requests
  // than the recording did.
  if (text.find("\n{\"kill\"") != text.npos) text += "{\"unanswered\": \"killed\"}\n";
  return text;
}

std::string InputsOnly(const Timeline& timeline) {
  Schedule schedule;
  std::string text;
  std::optional<int64_t> began_us;
  int64_t stated_ms = 0;
  for (const Event& event : timeline.events) {
    if (!began_us && event.kind != Event::Kind::kRestart) began_us = event.us;
    if (cluster::IsServiceName(event.dest)) schedule.services.insert(event.dest);
    if (event.kind != Event::Kind::kHeard || event.type == "init" ||
        timeline.recorded.contains(event.src) || cluster::IsServiceName(event.src)) {
      continue;
    }
    const int64_t ms = (event.us - began_us.value_or(0)) / 1000;
    if (ms > stated_ms) ConcatTo(&text, AdvanceLine(ms - stated_ms), "\n");
    stated_ms = ms;
    json::AppendEnvelope(event.src, event.dest, &text);
    ConcatTo(&text, transcript::KeepFromFilling(BodyOf(event).Spaced()), "}\n");
  }
  return Concat(StartLine(schedule, timeline.recorded, 1, schedule.services), "\n", text);
}

void Requesters::Add(const Asked& request, size_t index) {
  if (request.msg_id) open_.insert({{request.client, *request.msg_id, request.node}, index});
}

std::optional<size_t> Requesters::Take(const std::string& node, const std::string& client,
                                       const Json& body) {
  const std::optional<int64_t> id = IntegerAt(body, "in_reply_to");
  if (!id) return std::nullopt;
  for (const std::string& asked : {node, std::string()}) {
    const auto found = open_.lower_bound({client, *id, asked});
    if (found == open_.end()) continue;
    const auto& [its_client, its_id, its_node] = found->first;
    if (its_client != client || its_id != *id || (!asked.empty() && its_node != asked)) continue;
    return open_.extract(found).mapped();
  }
  return std::nullopt;
}

void LeaderWatch::Arrived(const std::string& from, std::string_view type, int64_t term,
                          int64_t us) {
  if (type != "append_entries" || term < term_) return;
  leader_ = from;
  term_ = term;
  heard_us_ = us;
}

std::string LeaderWatch::LeaderAt(int64_t us) const {
  return us < heard_us_ + kLatelyUs ? leader_ : "";
}

std::optional<int64_t> IntegerAt(const Json& object, std::string_view name) {
  const Json* const found = object.Find(name);
  return found != nullptr && found->is_number() ? found->AsInt64() : std::nullopt;
}

}  // namespace tidemark::recording
