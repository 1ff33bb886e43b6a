#include "client_cli/shell/startup.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/local/harness_program.h"
#include "client_cli/parse/help.h"
#include "client_cli/shell/reply_printer.h"
#include "client_cli/shell/write_delivery.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

std::string WhyItFailed(const client::AttemptsResult& attempts,
                        const client::EndpointWords& words) {
  if (!attempts.reply) return client::DescribeProblems(attempts, words);
  const std::string others = client::SummarizeProblems(attempts, words);
  return Concat(others, others.empty() ? "" : "; ", client::ErrorTextIn(attempts.reply->typed));
}

// Whether the startup read suggests that the nodes do not run Tidemark. A Tidemark node would serve
// the read or report a temporary failure.
bool ShowsAnotherProgram(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return true;
  const protocol::Reply& reply = attempts.reply->typed;
  return !client::HasSeenTheState(reply) && !client::IsFailureOfNode(reply);
}

}  // namespace

void Startup::AwaitLeader() {
  if (options_.any_program) kind_->AllowPlain();
  if (options_.resumed) {
    if (options_.any_program) ProbeNodes();  // CatchUp's request may crash another program
    if (const absl::Status done = CatchUp(); !done.ok()) out_.PrintNote(MessageOf(done));
    return;
  }
  client::Call call = sender_->CallFor(kReadOfNoKey, {sender_->InUse()}, options_.timeout);
  if (options_.mode == Mode::kReplayable) {
    // Use a scan, because a missing key would look like a failure in the transcript.
    call.body = R"({"type": "scan", "limit": 1, "max_staleness_ms": 0})";
    cluster_->Type("The client's own first read, which makes the nodes elect a leader");
  }
  const bool probes = options_.any_program && options_.mode != Mode::kReplayable;
  client::AttemptsResult attempts = probes ? ProbeNodes() : sender_->Run(call);
  const protocol::Error* const error =
      attempts.reply ? client::ErrorIn(attempts.reply->typed) : nullptr;
  if (!probes && error != nullptr &&
      error->code == protocol::ErrorCode::kNotSupported) {  // a user's own node without `scan`
    attempts = sender_->Run(sender_->CallFor(kReadOfNoKey, {sender_->InUse()}, options_.timeout));
  }
  if (options_.any_program && ShowsAnotherProgram(attempts)) {
    kind_->SuspectPlain();
    if (!attempts.reply && !attempts.cancelled) return ReportUnansweredStart(attempts);
  }
  if (attempts.decided) return;
  out_.PrintNote(
      Concat("the cluster has no leader yet: ", WhyItFailed(attempts, cluster_->words())));
}

client::AttemptsResult Startup::ProbeNodes() {
  // On Tidemark nodes, this read is linearizable and its reply has a session token.
  constexpr char kProbe[] = R"({"type": "ryw_read", "key": "", "last_write_index": 0, )"
                            R"("prefer_follower": false, "max_staleness_ms": 0, "session": {}})";
  // Try the nodes in turn, since non-Tidemark followers may drop or reject the request.
  constexpr Duration kPause = Duration::Millis(50);
  constexpr size_t kSilentTurns = 3;  // give up after this many tries if none of them got a reply
  const Duration patience =
      std::min(options_.timeout, std::max(Duration::Millis(2'000), options_.timeout / 6));
  const Time deadline = caller_->Now() + options_.timeout;
  client::AttemptsResult attempts;
  size_t turn = 0;
  const SlowCallScope explains_once =
      caller_->ReplaceOnSlow([&](const std::vector<size_t>& endpoints) {
        if (turn == 1) slow_calls_.Explain(endpoints, /*may_be_plain=*/true);
      });
  do {
    const size_t endpoint = (sender_->InUse() + turn++) % sender_->nodes().size();
    client::AttemptsResult next = sender_->Run(sender_->CallFor(kProbe, {endpoint}, patience));
    const bool is_silent = !next.reply && ReasonOf(next) == "no_answer";
    if (!is_silent || !attempts.reply) attempts = std::move(next);
    if (attempts.decided || (!attempts.reply && (!is_silent || turn == kSilentTurns))) break;
  } while (caller_->Now() + kPause < deadline && caller_->PauseUntil(caller_->Now() + kPause));
  lacks_reads_ = ShowsAnotherProgram(attempts) && !attempts.cancelled;
  if (attempts.decided && client::HasSeenTheState(attempts.reply->typed) &&
      !attempts.reply->typed.session) {
    kind_->ConfirmPlain();
  }
  return attempts;
}

void Startup::ReportUnansweredStart(const client::AttemptsResult& attempts) {
  const std::string requests = cluster_->UnansweredRequests();
  const std::string ends = cluster_->ReviveNodes();
  out_.PrintNote(
      requests.empty()
          ? Concat("the cluster has no leader yet: ", WhyItFailed(attempts, cluster_->words()))
          : Concat("no answer came to ", requests,
                   ", which the client sends at its start to wait for a leader",
                   lacks_reads_ ? "; `get` needs that request, but `write` may work" : ""));
  if (!ends.empty()) out_.PrintNote(ends);
}

absl::Status Startup::CatchUp() {
  if (caught_up_ || kind_->is_plain()) return absl::OkStatus();
  client::Call call = sender_->CallFor(kReadOfNoKey);
  call.session = session_;
  call.plan.repeat = true;
  const client::AttemptsResult attempts = sender_->Run(std::move(call));
  caught_up_ = attempts.reply && client::HasSeenTheState(attempts.reply->typed);
  if (caught_up_) {
    sender_->Prefer(attempts.reply->endpoint);  // the first node may no longer be a member
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      Concat("nothing can be read until a leader confirms what was written before this start: ",
             WhyItFailed(attempts, cluster_->words()), WhatIsUnanswered(*cluster_)));
}

void Startup::SuggestFirstSteps() const {
  if (SuggestsRecording(options_, *kind_)) std::puts(kHowToRecord);
  const std::string other =
      sender_->nodes().size() == 1
          ? ""
          : Concat(", `use ", kind_->is_plain() ? sender_->nodes()[1] : "follower", "`");
  std::printf("Try `write x new`%s. `help` lists the commands.\n",
              lacks_reads_ ? "" : Concat(other, " and `get x`").c_str());
  std::fflush(stdout);
}

// Does not suggest recording for non-Tidemark nodes, which rarely support virtual time.
bool SuggestsRecording(const ShellOptions& options, const NodeKind& kind) {
  return options.mode == Mode::kLocal && !kind.is_plain() && CanGetHarness();
}

}  // namespace tidemark::cli
