#include "client_cli/commands/startup.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/calls/write_delivery.h"
#include "client_cli/commands/harness_program.h"
#include "client_cli/parse/help.h"
#include "client_cli/session/reply_printer.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

std::string DescribeReadFailure(const client::AttemptsResult& attempts,
                                const client::EndpointNames& endpoint_names) {
  if (!attempts.reply) return client::DescribeProblems(attempts, endpoint_names);
  const std::string earlier_failures = client::SummarizeProblems(attempts, endpoint_names);
  return Concat(earlier_failures, earlier_failures.empty() ? "" : "; ",
                client::ErrorTextOf(attempts.reply->decoded));
}

// Whether the startup read suggests that the nodes do not run Tidemark. A Tidemark node would serve
// the read or report a temporary failure.
bool LooksLikeThirdPartyNodes(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return true;
  const protocol::Reply& reply = attempts.reply->decoded;
  return !client::WasEvaluated(reply) && !client::IsNodeFailure(reply);
}

}  // namespace

void Startup::AwaitLeader() {
  if (options_.allows_third_party_nodes) node_implementation_->AllowThirdParty();
  if (options_.is_cluster_resumed) {
    // ObserveEarlierWrites's request may crash another program.
    if (options_.allows_third_party_nodes) DetectNodeImplementation();
    if (const absl::Status status = ObserveEarlierWrites(); !status.ok()) {
      out_.PrintNote(MessageOf(status));
    }
    return;
  }
  const bool is_recorded = options_.cluster_mode == ClusterMode::kReplayable;
  if (is_recorded) {
    cluster_->OnCommandTyped("The client's own first read, which makes the nodes elect a leader");
  }
  // A transcript gets a scan if possible, because a missing key looks like a failure there.
  const char* const first_read =
      is_recorded ? R"({"type": "scan", "limit": 1, "max_staleness_ms": 0})" : kLinearizableRead;
  const client::AttemptsResult attempts =
      options_.allows_third_party_nodes
          ? DetectNodeImplementation()
          : sender_->Run(sender_->MakePlannedCall(first_read, {sender_->CurrentEndpoint()},
                                                  options_.timeout));
  if (options_.allows_third_party_nodes && LooksLikeThirdPartyNodes(attempts)) {
    node_implementation_->SuspectThirdParty();
    if (!attempts.reply && !attempts.was_cancelled) return ReportUnansweredFirstRead(attempts);
  }
  if (attempts.has_final_reply) return;
  out_.PrintNote(Concat("the cluster has no leader yet: ",
                        DescribeReadFailure(attempts, cluster_->endpoint_names())));
}

client::AttemptsResult Startup::DetectNodeImplementation() {
  // On Tidemark nodes, this read is linearizable and its reply has a session token.
  constexpr char kProbeRequest[] =
      R"({"type": "ryw_read", "key": "", "last_write_index": 0, )"
      R"("prefer_follower": false, "max_staleness_ms": 0, "session": {}})";
  // Try the nodes in turn, since non-Tidemark followers may drop or reject the request.
  constexpr Duration kRetryDelay = Duration::Millis(50);
  constexpr size_t kMaxUnansweredTries = 3;  // applies only while no try has got a reply
  const Duration try_timeout =
      std::min(options_.timeout, std::max(Duration::Millis(2'000), options_.timeout / 6));
  const Time deadline = caller_->Now() + options_.timeout;
  client::AttemptsResult best_result;
  size_t try_count = 0;
  const SlowCallScope slow_call_override =
      caller_->OverrideSlowCallCallback([&](const std::vector<size_t>& endpoints) {
        if (try_count == 1) {
          slow_call_reporter_.ExplainDelay(endpoints, /*may_be_third_party=*/true);
        }
      });
  do {
    const size_t endpoint =
        (sender_->CurrentEndpoint() + try_count++) % sender_->node_names().size();
    client::AttemptsResult try_result =
        sender_->Run(sender_->MakePlannedCall(kProbeRequest, {endpoint}, try_timeout));
    const bool has_timed_out = !try_result.reply && NoReplyReason(try_result) == "no_answer";
    if (!has_timed_out || !best_result.reply) best_result = std::move(try_result);
    if (best_result.has_final_reply ||
        (!best_result.reply && (!has_timed_out || try_count == kMaxUnansweredTries))) {
      break;
    }
  } while (caller_->Now() + kRetryDelay < deadline &&
           caller_->PauseUntil(caller_->Now() + kRetryDelay));
  nodes_lack_ryw_read_ = LooksLikeThirdPartyNodes(best_result) && !best_result.was_cancelled;
  if (best_result.has_final_reply && client::WasEvaluated(best_result.reply->decoded) &&
      !best_result.reply->decoded.session) {
    node_implementation_->ConfirmThirdParty();
  }
  return best_result;
}

void Startup::ReportUnansweredFirstRead(const client::AttemptsResult& attempts) {
  const std::string unanswered_requests = cluster_->DescribeUnansweredRequests();
  const std::string restart_note = cluster_->RestartExitedNodes();
  out_.PrintNote(
      unanswered_requests.empty()
          ? Concat("the cluster has no leader yet: ",
                   DescribeReadFailure(attempts, cluster_->endpoint_names()))
          : Concat("no answer came to ", unanswered_requests,
                   ", which the client sends at its start to wait for a leader",
                   nodes_lack_ryw_read_ ? "; `get` needs that request, but `write` may work" : ""));
  if (!restart_note.empty()) out_.PrintNote(restart_note);
}

absl::Status Startup::ObserveEarlierWrites() {
  if (has_seen_earlier_writes_ || node_implementation_->is_third_party()) return absl::OkStatus();
  client::Call call = sender_->MakePlannedCall(kLinearizableRead);
  call.session = session_;
  call.plan.should_retry = true;
  const client::AttemptsResult attempts = sender_->Run(std::move(call));
  has_seen_earlier_writes_ = attempts.reply && client::WasEvaluated(attempts.reply->decoded);
  if (has_seen_earlier_writes_) {
    sender_->PreferEndpoint(attempts.reply->endpoint);  // the first node may no longer be a member
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      Concat("nothing can be read until a leader confirms what was written before this start: ",
             DescribeReadFailure(attempts, cluster_->endpoint_names()),
             UnansweredRequestsSuffix(*cluster_)));
}

void Startup::SuggestFirstCommands() const {
  if (ShouldSuggestRecording(options_, *node_implementation_)) std::puts(kRecordingHint);
  const std::string use_hint =
      sender_->node_names().size() == 1
          ? ""
          : Concat(", `use ",
                   node_implementation_->is_third_party() ? sender_->node_names()[1] : "follower",
                   "`");
  std::printf("Try `write x new`%s. `help` lists the commands.\n",
              nodes_lack_ryw_read_ ? "" : Concat(use_hint, " and `get x`").c_str());
  std::fflush(stdout);
}

// The hint names --replayable, which non-Tidemark nodes rarely support.
bool ShouldSuggestRecording(const ShellOptions& options,
                            const NodeImplementation& node_implementation) {
  return options.cluster_mode == ClusterMode::kLocal && !node_implementation.is_third_party() &&
         IsHarnessObtainable();
}

}  // namespace tidemark::cli
