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
using Events = std::multimap<Time, std::string>;

// Returns the nodes with the likely leader first: sorted by how many messages each sent just before
// `at`.
std::vector<std::string> LeaderFirst(const workload::Result& result, Time at) {
  std::map<std::string, int> sent;
  for (const workload::Trace::Message& message : result.trace.messages()) {
    const bool recent = message.sent <= at && message.sent > at - Duration::Millis(300);
    if (recent && std::ranges::count(result.names, message.to) != 0) ++sent[message.from];
  }
  std::vector<std::string> names = result.names;
  std::ranges::stable_sort(names, [&](const auto& a, const auto& b) { return sent[a] > sent[b]; });
  return names;
}

std::string RequestLine(const Call& call, bool waits) {
  Json body = call.request;
  std::erase_if(body.mutable_members(),
                [](const Json::Member& member) { return member.first == "msg_id"; });
  if (Json* const session = cluster::MutableMember(&body, "session")) *session = Json::Object();
  return Concat(R"({"src": ")", call.client, R"(", "dest": ")", call.node, R"(", "body": )",
                body.Spaced(), waits ? "" : R"(, "wait_ms": 0)", "}\n");
}

// Adds the requests `named` in the violation, and up to four earlier served requests that have the
// same client and key as one of them.
void AddRequests(const workload::Result& failed, const std::vector<size_t>& named, Events* events) {
  int more = 4;
  for (size_t i = std::ranges::max(named) + 1; i-- > 0;) {
    const Call& call = failed.calls[i];
    const bool related = call.served && std::ranges::any_of(named, [&](size_t other) {
                           return failed.calls[other].client == call.client &&
                                  failed.calls[other].key() == call.key();
                         });
    if (std::ranges::count(named, i) == 0 && (!related || more-- <= 0)) continue;
    const bool overlaps_fault =
        std::ranges::any_of(failed.faults.periods(), [&](const auto& period) {
          const auto during = [&](Time at) { return call.invoked < at && at < call.ended; };
          return during(period.from) || during(period.to);
        });
    events->emplace(call.invoked, RequestLine(call, call.reply && !overlaps_fault));
  }
}

// Adds the fault directives up to `to`, starting with the first fault that overlaps [`from`, `to`].
void AddFaults(const cluster::FaultLog& faults, Time from, Time to, Events* events) {
  const std::vector<const cluster::FaultPeriod*> periods = faults.During(from, to);
  for (auto [at, fault] : faults.applied()) {
    if (periods.empty() || at < periods[0]->from || at >= to) continue;
    // Subtract the base latency, which is added again when the scenario is played.
    if (auto* const delay = std::get_if<cluster::Delay>(&fault))
      delay->span.us = std::max<int64_t>(1000, delay->span.us - faults.usual_delay().us);
    events->emplace(at, cluster::FaultLine(fault) + "\n");
  }
}

}  // namespace

std::string Reenact(const workload::Result& failed, bool other_writes) {
  const std::vector<size_t> named = Explain(failed).calls;
  if (named.empty()) return "";
  Events events;
  AddRequests(failed, named, &events);
  const Time first_request = events.begin()->first, end = failed.calls[named[0]].ended;
  AddFaults(failed.faults, first_request - Duration::Millis(500), end, &events);

  std::vector<std::pair<std::string, std::string>> roles;
  std::vector<std::string> captures;
  for (const std::string& name :
       LeaderFirst(failed, std::max(events.begin()->first, failed.calls[0].ended))) {
    captures.push_back(roles.empty() ? "\"$L\"" : Concat("\"$F", roles.size(), "\""));
    roles.emplace_back(Concat("\"", name, "\""), captures.back());
  }
  std::string text = Concat(
      R"({"start": [")", absl::StrJoin(failed.names, R"(", ")"), "\"]}\n", R"({"check": ")",
      NameOf(failed.workload), "\"}\n", R"({"roles": [)", absl::StrJoin(captures, ", "), "]}\n",
      R"({"src": "c100", "dest": "$L", "body": {"type": "write", "key": "x", "value": "first"}})",
      "\n");
  if (other_writes) {
    const int64_t writes = std::ranges::count_if(
        failed.calls, [](const Call& call) { return call.ok && !call.IsRead(); });
    ConcatTo(&text, R"({"burst": )", std::clamp<int64_t>(writes, 1, 1000), R"(, "to": "$L"})", "\n",
             R"({"advance_ms": 500})", "\n");
  }
  Time last = events.begin()->first;
  for (const auto& [at, lines] : events) {
    if (const int64_t ms = (at - std::exchange(last, at)).ToMillis(); ms >= 2)
      ConcatTo(&text, R"({"advance_ms": )", ms, "}\n");
    text += absl::StrReplaceAll(lines, roles);
  }
  return text + R"({"read_back": true})" + "\n";
}

}  // namespace tidemark::run
