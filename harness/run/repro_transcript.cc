#include "harness/run/repro_transcript.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cluster/json_members.h"
#include "common/base/concat.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {
namespace {

using json::Json;
using workload::Call;
using LinesByTime = std::multimap<Time, std::string>;

// Returns the nodes with the likely leader first: sorted by how many messages each sent just before
// `time`.
std::vector<std::string> NodesWithLeaderFirst(const workload::TrialResult& result, Time time) {
  std::map<std::string, int> sent_count_by_node;
  for (const workload::Trace::Message& message : result.trace.messages()) {
    const bool is_recent =
        message.sent_at <= time && message.sent_at > time - Duration::Millis(300);
    if (is_recent && std::ranges::count(result.node_names, message.to) != 0) {
      ++sent_count_by_node[message.from];
    }
  }
  std::vector<std::string> names = result.node_names;
  std::ranges::stable_sort(names, [&](const auto& a, const auto& b) {
    return sent_count_by_node[a] > sent_count_by_node[b];
  });
  return names;
}

std::string RequestLine(const Call& call, bool waits_for_reply) {
  Json body = call.request;
  std::erase_if(body.mutable_members(),
                [](const Json::Member& member) { return member.first == "msg_id"; });
  if (Json* const session = cluster::MutableMember(&body, "session")) *session = Json::Object();
  return Concat(R"({"src": ")", call.client, R"(", "dest": ")", call.node, R"(", "body": )",
                body.ToMessageText(), waits_for_reply ? "" : R"(, "wait_ms": 0)", "}\n");
}

// Adds the requests `involved_calls` in the violation, and up to four earlier served requests that
// have the same client and key as one of them.
void AddRequests(const workload::TrialResult& failed_trial,
                 const std::vector<size_t>& involved_calls, LinesByTime* lines_by_time) {
  int extra_calls_left = 4;
  for (size_t i = std::ranges::max(involved_calls) + 1; i-- > 0;) {
    const Call& call = failed_trial.calls[i];
    const bool is_related =
        call.was_served && std::ranges::any_of(involved_calls, [&](size_t involved_index) {
          return failed_trial.calls[involved_index].client == call.client &&
                 failed_trial.calls[involved_index].key() == call.key();
        });
    if (std::ranges::count(involved_calls, i) == 0 && (!is_related || extra_calls_left-- <= 0)) {
      continue;
    }
    const bool overlaps_fault =
        std::ranges::any_of(failed_trial.faults.periods(), [&](const auto& period) {
          const auto is_during_call = [&](Time time) {
            return call.invoked_at < time && time < call.ended_at;
          };
          return is_during_call(period.begins_at) || is_during_call(period.ends_at);
        });
    lines_by_time->emplace(call.invoked_at, RequestLine(call, call.reply && !overlaps_fault));
  }
}

// Adds the fault directives up to `to`, starting with the first fault that overlaps [`from`, `to`].
void AddFaults(const cluster::FaultLog& faults, Time from, Time to, LinesByTime* lines_by_time) {
  const std::vector<const cluster::FaultPeriod*> periods = faults.PeriodsDuring(from, to);
  for (auto [time, fault] : faults.applied_faults()) {
    if (periods.empty() || time < periods[0]->begins_at || time >= to) continue;
    // Subtract the base latency, which is added again when the scenario is played.
    if (auto* const delay = std::get_if<cluster::Delay>(&fault)) {
      delay->duration.us = std::max<int64_t>(1000, delay->duration.us - faults.normal_delay().us);
    }
    lines_by_time->emplace(time, cluster::FormatFault(fault) + "\n");
  }
}

}  // namespace

std::string MakeReproTranscript(const workload::TrialResult& failed_trial, bool adds_write_burst) {
  const std::vector<size_t> involved_calls = Explain(failed_trial).call_indexes;
  if (involved_calls.empty()) return "";
  LinesByTime lines_by_time;
  AddRequests(failed_trial, involved_calls, &lines_by_time);
  const Time first_request_at = lines_by_time.begin()->first,
             ended_at = failed_trial.calls[involved_calls[0]].ended_at;
  AddFaults(failed_trial.faults, first_request_at - Duration::Millis(500), ended_at,
            &lines_by_time);

  std::vector<std::pair<std::string, std::string>> role_replacements;
  std::vector<std::string> captures;
  for (const std::string& name : NodesWithLeaderFirst(
           failed_trial, std::max(lines_by_time.begin()->first, failed_trial.calls[0].ended_at))) {
    captures.push_back(role_replacements.empty() ? "\"$L\""
                                                 : Concat("\"$F", role_replacements.size(), "\""));
    role_replacements.emplace_back(Concat("\"", name, "\""), captures.back());
  }
  std::string text = Concat(
      R"({"start": [")", absl::StrJoin(failed_trial.node_names, R"(", ")"), "\"]}\n",
      R"({"check": ")", NameOf(failed_trial.workload), "\"}\n", R"({"roles": [)",
      absl::StrJoin(captures, ", "), "]}\n",
      R"({"src": "c100", "dest": "$L", "body": {"type": "write", "key": "x", "value": "first"}})",
      "\n");
  if (adds_write_burst) {
    const int64_t write_count = std::ranges::count_if(
        failed_trial.calls, [](const Call& call) { return call.succeeded && !call.IsRead(); });
    ConcatTo(&text, R"({"burst": )", std::clamp<int64_t>(write_count, 1, 1000), R"(, "to": "$L"})",
             "\n", R"({"advance_ms": 500})", "\n");
  }
  Time previous_time = lines_by_time.begin()->first;
  for (const auto& [time, lines] : lines_by_time) {
    if (const int64_t ms = (time - std::exchange(previous_time, time)).ToMillis(); ms >= 2) {
      ConcatTo(&text, R"({"advance_ms": )", ms, "}\n");
    }
    text += absl::StrReplaceAll(lines, role_replacements);
  }
  return text + R"({"read_back": true})" + "\n";
}

}  // namespace tidemark::run
