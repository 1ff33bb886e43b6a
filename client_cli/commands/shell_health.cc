// The shell: asks all members whether they are ready.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/output/health.h"
#include "client_cli/shell/roll_call.h"
#include "client_cli/shell/shell.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// Returns an empty text if the node has looked at its state, or has told its status.
std::string WhyUnanswered(const client::AttemptsResult& attempts,
                          const client::EndpointWords& words) {
  if (!attempts.reply) return client::DescribeProblems(attempts, words);
  if (client::HasSeenTheState(attempts.reply->typed)) return "";
  return client::ErrorTextIn(attempts.reply->typed);
}

}  // namespace

void Shell::Do(const ShowHealth& /*health*/) {
  Round round = AskMembers(R"({"type": "read", "key": ""})");
  if (round.interrupted) return out_.Fail("interrupted", "interrupted");
  for (size_t i = 0; i < round.probes.size(); ++i) {
    round.probes[i].problem = WhyUnanswered(round.answers[i], cluster_->words());
  }
  const Health health = JudgeHealth(round.probes);
  out_.Print(RenderHealth(health), HealthAsJson(health));
  if (!health.healthy) out_.RaiseExitStatus(round.reached ? kFailed : kUnreachable);
}

Round Shell::AskMembers(const std::string& request) {
  RollCall roll_call(caller_, cluster_, request, options_.change_timeout);
  roll_call.ReachMembers();
  return roll_call.Finish();
}

// They are not asked: a script that looks at one node must not wait for others, or fail with them.
std::vector<NodeStatus> Shell::OtherMembers(const std::vector<NodeStatus>& rows) {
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
  client::Call list = CallFor(client::TextOf(client::ListMembers{}), {*newest}, kStatusTimeout);
  const client::AttemptsResult attempts = caller_->Run(std::move(list)).attempts;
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
