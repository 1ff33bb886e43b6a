// The shell: asks the nodes for their status, to show it or to explain a long wait.
#include <string>
#include <vector>

#include "client/reply.h"
#include "client_cli/shell/shell.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

client::Call StatusCall(size_t endpoint, const Caller& caller, Duration timeout) {
  return {R"({"type": "status"})", caller.PlanFor({endpoint}, timeout)};
}

}  // namespace

void Shell::Do(const ShowStatus& status) {
  std::vector<size_t> endpoints = EndpointsFrom(0);
  if (!status.node.empty()) {
    const std::optional<size_t> endpoint = FindByNameOrRole(status.node);
    if (!endpoint) return;
    endpoints = {*endpoint};
  }
  std::vector<uint64_t> calls;  // ask all nodes before waiting for one
  std::vector<NodeStatus> rows;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    while (calls.size() < endpoints.size()) {
      calls.push_back(
          caller_->Start(StatusCall(endpoints[calls.size()], *caller_, options_.timeout)));
    }
    const client::AttemptsResult attempts = caller_->Await(calls[i]).attempts;
    const NodeStatus& row = rows.emplace_back(ToNodeStatus(endpoints[i], attempts));
    if (status.node.empty()) endpoints = EndpointsFrom(0);  // more may have been found
    if (out_.format() != OutputFormat::kJson) continue;
    out_.PrintLine(attempts.reply
                       ? attempts.reply->as_sent().Spaced()
                       : RenderOwn({TypeMember("no_status"), TextMember("node", row.node),
                                    TextMember("text", row.instead)}));
  }
  const std::vector<NodeStatus> others =
      status.node.empty() ? OtherMembers(rows) : std::vector<NodeStatus>();
  if (out_.format() == OutputFormat::kJson) {  // programs count on one line for each endpoint
    for (const NodeStatus& other : others)
      out_.PrintNote(Concat(other.node, " is ", other.instead));
    return;
  }
  rows.insert(rows.end(), others.begin(), others.end());
  out_.PrintLine(RenderStatus(rows));
  const std::string partition = cluster_->partition();
  if (!partition.empty()) out_.PrintLine(Concat("partition: ", partition));
  const std::string faults = cluster_->HoldsAndLags();
  if (!faults.empty()) out_.PrintLine(Concat("faults: ", faults));
}

NodeStatus Shell::ToNodeStatus(size_t endpoint, const client::AttemptsResult& attempts) {
  const std::string node = nodes()[endpoint];
  if (attempts.reply) {
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    if (status == nullptr)
      out_.RaiseExitStatus(kFailed);  // for example, this program has no access
    if (status == nullptr || status->node.id.empty()) return {node, attempts.reply->typed, ""};
    cluster_->SetName(endpoint, status->node.id);
    return {status->node.id, attempts.reply->typed, ""};
  }
  if (!cluster_->Runs(node)) return {node, std::nullopt, "not running"};
  out_.RaiseExitStatus(kFailed);
  return {node, std::nullopt, client::DescribeProblems(attempts, cluster_->words())};
}

bool Shell::IsReadReplica(size_t endpoint) {
  if (!caller_->is_remote()) return false;
  const client::AttemptsResult attempts =
      caller_->Run(StatusCall(endpoint, *caller_, options_.timeout)).attempts;
  const auto* status = ReplyAs<protocol::StatusOk>(attempts);
  return status != nullptr && status->role == protocol::Role::kReplica;
}

void Shell::UpdateWiped() {
  if (delivery_.has_plain_nodes()) return;
  constexpr Duration kMax = Duration::Millis(500);
  for (const std::string& node : cluster_->wiped()) {
    if (!cluster_->Runs(node)) continue;
    const client::AttemptsResult attempts =
        caller_->Run(StatusCall(*Find(node), *caller_, kMax)).attempts;
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    // Before it has any entry it does not know.
    if (status != nullptr && !status->unlisted && status->last_index) cluster_->CountsAgain(node);
  }
}

// --- Long waits ---

void Shell::ReportSlow(const std::vector<size_t>& endpoints) {
  if (expects_silence_) return;
  // To connect, with TLS and an access token, and to answer, a far node needs four round trips.
  const Duration timeout = Duration::Millis(!caller_->is_remote() ? 900
                                            : options_.has_prompt ? 1'200
                                                                  : 3'500);
  const Time begun_at = caller_->Now() - Duration::Millis(1'000);
  for (const size_t endpoint : endpoints) {
    std::string why;
    Time due = caller_->Now();
    if (probing_ || delivery_.has_plain_nodes()) {
      const std::string requests = cluster_->UnansweredRequests();
      why = Concat("it may be waiting for other nodes",
                   requests.empty() ? "" : ", or may not know ", requests, cluster_->WhatIsWrong());
    } else {
      const client::AttemptsResult status =
          caller_->Run(StatusCall(endpoint, *caller_, timeout)).attempts;
      // At a distance, a first write takes eight round trips although nothing is wrong.
      if (status.reply && caller_->is_remote()) due = due + status.took * 8;
      why = WhatItWaitsFor(status);
    }
    if (!caller_->IsStillSlowAt(due)) return;
    const int64_t seconds = (caller_->Now() - begun_at).ToMillis() / 1'000;
    out_.PrintNote(Concat(
        out_.Where(), nodes()[endpoint], " has not answered for ",
        seconds < 2 || !caller_->is_remote() ? "a second" : Concat(seconds, " seconds"), ": ", why,
        options_.terminal ? "; still waiting (Ctrl-C gives up)" : "; still waiting"));
  }
}

std::string Shell::WhatItWaitsFor(const client::AttemptsResult& attempts) {
  if (!attempts.reply) {
    if (ReasonOf(attempts) != "no_answer") {
      return client::DescribeProblems(attempts, cluster_->words());
    }
    const std::string requests = cluster_->UnansweredRequests();
    return requests.empty() ? "it answers no other request either, so it hangs or is very busy"
                            : "it may be busy, or may not know " + requests;
  }
  const auto* status = ReplyAs<protocol::StatusOk>(attempts);
  if (status == nullptr) return client::ErrorTextIn(attempts.reply->typed);
  std::string text =
      Concat("it is waiting for ", cluster_->IsHeld(status->node.id) ? "entries from " : "",
             "the leader, ", status->leader);
  if (status->leader.empty()) text = "it knows no leader";
  if (status->leader == status->node.id) {
    const bool commits = status->commit_index == status->last_index;
    text = commits ? "it leads" : "it leads and is waiting for a majority";
  }
  UpdateWiped();
  return text + cluster_->WhatIsWrong();
}

}  // namespace tidemark::cli
