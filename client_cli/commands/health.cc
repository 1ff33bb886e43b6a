#include "client_cli/commands/health.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/reply.h"
#include "client_cli/output/health.h"
#include "client_cli/output/replicas.h"
#include "client_cli/shell/cluster_prober.h"
#include "client_cli/shell/write_delivery.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// Returns why the node did not serve the read, or an empty string if it did.
std::string WhyUnanswered(const client::AttemptsResult& attempts,
                          const client::EndpointWords& words) {
  if (!attempts.reply) return client::DescribeProblems(attempts, words);
  if (client::HasSeenTheState(attempts.reply->typed)) return "";
  return client::ErrorTextIn(attempts.reply->typed);
}

bool IsDenied(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return ReasonOf(attempts) == "denied";
  const protocol::Error* const error = client::ErrorIn(attempts.reply->typed);
  return error != nullptr && error->reason == protocol::Reason::kAccessDenied;
}

std::string WhyNoReports(const client::AttemptsResult& attempts,
                         const client::EndpointWords& words) {
  if (!attempts.reply) return client::DescribeProblems(attempts, words);
  const protocol::Error* const error = client::ErrorIn(attempts.reply->typed);
  if (error != nullptr && error->reason == protocol::Reason::kAccessDenied) {
    return "it shows them only with an access token or a certificate that may read all keys";
  }
  return client::ErrorTextIn(attempts.reply->typed);
}

std::vector<Probe> MembersWithoutReports(const std::vector<Probe>& probes) {
  const Probe* const informed = NewestMembersView(probes);
  if (informed == nullptr)
    return {{.name = "the members", .problem = "no node has sent the list of members"}};
  std::vector<Probe> missing;
  for (const protocol::MemberState& member : informed->members->members) {
    const Probe* const probe = ProbeOf(member, probes);
    const std::string problem = probe == nullptr ? protocol::kMemberHasNoEndpoint : probe->problem;
    if (!problem.empty()) missing.push_back({.name = member.node, .problem = problem});
  }
  return missing;
}

}  // namespace

void RunHealth(const NodeFinder& finder, const client::EndpointWords& words, Printer* out) {
  Round round = finder.AskMembers(kReadOfNoKey);
  if (round.interrupted) return out->Fail("interrupted", "interrupted");
  for (size_t i = 0; i < round.probes.size(); ++i) {
    round.probes[i].problem = WhyUnanswered(round.answers[i], words);
    round.probes[i].denied = IsDenied(round.answers[i]);
  }
  const Health health = JudgeHealth(round.probes);
  out->Print(RenderHealth(health), HealthAsJson(health));
  if (!health.healthy) out->RaiseExitStatus(round.reached ? kFailed : kUnreachable);
}

void RunReplicas(const NodeFinder& finder, const client::EndpointWords& words, Printer* out) {
  Round round = finder.AskMembers(R"({"type": "feed", "kind": "replicas"})");
  if (round.interrupted) return out->Fail("interrupted", "interrupted");
  std::vector<Probe>& probes = round.probes;
  std::vector<protocol::ReplicaReport> reports;
  for (size_t i = 0; i < probes.size(); ++i) {
    if (const auto* const ok = ReplyAs<protocol::FreshnessOk>(round.answers[i])) {
      reports.insert(reports.end(), ok->replicas.begin(), ok->replicas.end());
    } else {
      probes[i].problem = WhyNoReports(round.answers[i], words);
    }
  }
  if (std::ranges::none_of(probes, [](const Probe& one) { return one.problem.empty(); })) {
    out->Fail("no_reports",
              Concat("no reports from ", probes.front().name, ": ", probes.front().problem));
    return out->RaiseExitStatus(round.reached ? kFailed : kUnreachable);
  }

  const std::vector<Probe> missing = MembersWithoutReports(probes);
  std::vector<std::string> unanswered(missing.size());
  std::ranges::transform(missing, unanswered.begin(), &Probe::name);
  const protocol::ReplicaTree tree = protocol::ArrangeReplicas(std::move(reports));
  Printer::Members json = protocol::ReplicasAsJson(tree, unanswered);
  json.insert(json.begin(), TypeMember("replicas"));
  out->Print(RenderReplicas(tree), std::move(json));
  for (const Probe& member : missing) {
    out->PrintNote(Concat("no reports from ", member.name, ": ", member.problem));
    out->RaiseExitStatus(kFailed);
  }
}

}  // namespace tidemark::cli
