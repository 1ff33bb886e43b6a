#include "client_cli/session/slow_call_reporter.h"

#include <cstdint>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/calls/node_status.h"
#include "client_cli/calls/write_delivery.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {

void SlowCallReporter::ExplainDelay(const std::vector<size_t>& endpoints,
                                    bool may_be_third_party) const {
  // Allow more time for remote nodes: connecting, TLS, authentication and the reply take four round
  // trips.
  const Duration status_timeout = Duration::Millis(!caller_->is_remote() ? 900
                                                   : options_.has_prompt ? 1'200
                                                                         : 3'500);
  const Time started_at = caller_->Now() - Duration::Millis(1'000);
  for (const size_t endpoint : endpoints) {
    std::string wait_reason;
    Time report_at = caller_->Now();
    if (may_be_third_party) {
      const std::string unanswered_requests = cluster_->DescribeUnansweredRequests();
      wait_reason = Concat("it may be waiting for other nodes",
                           unanswered_requests.empty() ? "" : ", or may not know ",
                           unanswered_requests, cluster_->DescribeFaults());
    } else {
      const client::AttemptsResult status_attempts =
          caller_->Run(MakeStatusCall(endpoint, *caller_, status_timeout)).attempts;
      // Delay the message for a distant node, where a first write normally takes eight round trips.
      if (status_attempts.reply && caller_->is_remote()) {
        report_at = report_at + status_attempts.duration * 8;
      }
      wait_reason = DescribeWaitReason(status_attempts);
    }
    if (!caller_->IsStillSlowAt(report_at)) return;
    const int64_t waited_seconds = (caller_->Now() - started_at).ToMillis() / 1'000;
    out_.PrintNote(
        Concat(out_.LinePrefix(), cluster_->node_names()[endpoint], " has not answered for ",
               waited_seconds < 2 || !caller_->is_remote() ? "a second"
                                                           : Concat(waited_seconds, " seconds"),
               ": ", wait_reason,
               options_.is_interactive ? "; still waiting (Ctrl-C gives up)" : "; still waiting"));
  }
}

std::string SlowCallReporter::DescribeWaitReason(const client::AttemptsResult& attempts) const {
  if (!attempts.reply) {
    if (NoReplyReason(attempts) != "no_answer") {
      return client::DescribeProblems(attempts, cluster_->endpoint_names());
    }
    const std::string unanswered_requests = cluster_->DescribeUnansweredRequests();
    return unanswered_requests.empty()
               ? "it answers no other request either, so it hangs or is very busy"
               : "it may be busy, or may not know " + unanswered_requests;
  }
  const auto* status = ReplyAs<protocol::StatusOk>(attempts);
  if (status == nullptr) return client::ErrorTextOf(attempts.reply->decoded);
  std::string wait_reason = Concat(
      "it is waiting for ", cluster_->AreEntriesWithheld(status->node.id) ? "entries from " : "",
      "the leader, ", status->leader);
  if (status->leader.empty()) wait_reason = "it knows no leader";
  if (status->leader == status->node.id) {
    const bool has_committed_all = status->commit_index == status->last_index;
    wait_reason = has_committed_all ? "it leads" : "it leads and is waiting for a majority";
  }
  UpdateVoters(node_implementation_, caller_, cluster_);
  return wait_reason + cluster_->DescribeFaults();
}

}  // namespace tidemark::cli
