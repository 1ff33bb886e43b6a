// The shell: asks all members whether they are ready.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/commands/shell.h"
#include "client_cli/output/health.h"
#include "common/base/concat.h"
#include "common/net/address.h"

namespace tidemark::cli {
namespace {

client::Call CallOfOne(std::string body, size_t endpoint, Time now, Time deadline) {
  return {std::move(body), {{endpoint}, deadline, deadline - now}};
}

// Returns an empty text if the node has looked at its state, or has told its status.
std::string WhyUnanswered(const client::AttemptsResult& attempts,
                          const client::EndpointWords& words) {
  if (!attempts.reply) return client::DescribeProblems(attempts, words);
  if (client::HasSeenTheState(attempts.reply->typed)) return "";
  return client::ErrorTextIn(attempts.reply->typed);
}

}  // namespace

void Shell::Do(const ShowHealth& /*health*/) {
  // Leaves the client time to start and to end within two seconds.
  Round round = AskMembers(R"({"type": "read", "key": ""})", Duration::Millis(1'800));
  if (round.interrupted) return out_.Fail("interrupted", "interrupted");
  for (size_t i = 0; i < round.probes.size(); ++i) {
    round.probes[i].problem = WhyUnanswered(round.answers[i], cluster_->words());
  }
  const Health health = JudgeHealth(round.probes);
  out_.Print(RenderHealth(health), HealthAsJson(health));
  if (!health.healthy) out_.RaiseExitStatus(round.reached ? kFailed : kUnreachable);
}

// The first half of the time is for finding the members, so a node that hangs leaves time to ask
// those that are not among the endpoints.
Shell::Round Shell::AskMembers(const std::string& request, Duration default_time) {
  const Duration time = options_.change_timeout.value_or(default_time);
  const Time deadline = caller_->Now() + time;
  expects_silence_ = true;
  Round round = AskAll(deadline - Duration{time.us / 2}, "");
  if (!round.interrupted) {
    ReachMembers(round.probes, deadline);
    round = AskAll(deadline, request);
  }
  expects_silence_ = false;
  return round;
}

Shell::Round Shell::AskAll(Time deadline, const std::string& request) {
  struct Questions {
    uint64_t status = 0;
    uint64_t members = 0;
    uint64_t request = 0;
  };
  Round round;
  const auto await = [&](uint64_t call) {
    if (round.interrupted) caller_->Cancel(call);
    client::AttemptsResult attempts = caller_->Await(call).attempts;
    round.interrupted |= attempts.cancelled;
    round.reached |= attempts.sent > 0 || ReasonOf(attempts) == "denied";
    return attempts;
  };
  std::vector<Questions> asked;
  for (size_t i = 0; i < nodes().size(); ++i) {
    while (asked.size() < nodes().size()) {  // a name may turn out to have several addresses
      const auto ask = [&](std::string body) {
        return caller_->Start(CallOfOne(std::move(body), asked.size(), caller_->Now(), deadline));
      };
      asked.push_back({ask(R"({"type": "status"})"), ask(client::TextOf(client::ListMembers{})),
                       request.empty() ? 0 : ask(request)});
    }
    const client::AttemptsResult status = await(asked[i].status);
    const client::AttemptsResult members = await(asked[i].members);
    Probe probe{nodes()[i]};
    if (const auto* ok = ReplyAs<protocol::StatusOk>(status);
        ok != nullptr && !ok->node.id.empty()) {
      cluster_->SetName(i, ok->node.id);
      probe = {ok->node.id, *ok};
    }
    const std::string_view reason = ReasonOf(status);
    probe.refuses =
        !probe.status && (status.reply || reason == "denied" || reason == "disconnected");
    if (const auto* ok = ReplyAs<protocol::MembersOk>(members)) probe.members = *ok;
    if (!request.empty()) round.answers.push_back(await(asked[i].request));
    round.probes.push_back(std::move(probe));
  }
  return round;
}

void Shell::ReachMembers(const std::vector<Probe>& probes, Time deadline) {
  const Probe* const informed = NewestMembersView(probes);
  if (informed == nullptr || !caller_->is_remote()) return;
  size_t expected = nodes().size();
  for (const protocol::MemberState& member : informed->members->members) {
    auto address = net::ParseAddress(member.client_address, net::kClientPort);
    if (ProbeOf(member, probes) != nullptr || !address.ok()) continue;
    caller_->AddAddress(*std::move(address));
    ++expected;
  }
  while (nodes().size() < expected && caller_->Now() < deadline &&
         caller_->PauseUntil(caller_->Now() + Duration::Millis(1))) {
  }
}

// They are not asked: a script that looks at one node must not wait for others, or fail with them.
std::vector<NodeStatus> Shell::OtherMembers(const std::vector<NodeStatus>& rows) {
  constexpr Duration kMax = Duration::Millis(900);
  std::vector<Probe> probes;
  std::optional<size_t> newest;
  for (const NodeStatus& row : rows) {
    Probe& probe = probes.emplace_back(Probe{row.node});
    const auto* ok = row.reply ? std::get_if<protocol::StatusOk>(&row.reply->body) : nullptr;
    if (ok == nullptr) continue;
    probe.status = *ok;
    if (ok->applied_index > (newest ? probes[*newest].status->applied_index : Index())) {
      newest = probes.size() - 1;
    }
  }
  if (!newest || !caller_->is_remote()) return {};
  const client::AttemptsResult attempts =
      caller_->Run(CallFor(client::TextOf(client::ListMembers{}), {*newest}, kMax)).attempts;
  const auto* const reported = ReplyAs<protocol::MembersOk>(attempts);
  if (reported == nullptr) return {};
  const bool all_named = std::all_of(probes.begin(), probes.end(),
                                     [](const Probe& one) { return one.status.has_value(); });
  std::vector<NodeStatus> others;
  for (const protocol::MemberState& member : reported->members) {
    if (ProbeOf(member, probes) != nullptr) continue;
    others.push_back({member.node, std::nullopt,
                      Concat("not among the endpoints", all_named ? "" : " that answer",
                             member.client_address.empty() ? "" : "; clients reach it at ",
                             member.client_address)});
  }
  return others;
}

}  // namespace tidemark::cli
