#include "client_cli/shell/slow_call_reporter.h"

#include <cstdint>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/shell/node_status.h"
#include "client_cli/shell/write_delivery.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {

void SlowCalls::Explain(const std::vector<size_t>& endpoints, bool may_be_plain) const {
  // Allow more time for remote nodes: connecting, TLS, authentication and the reply take four round
  // trips.
  const Duration timeout = Duration::Millis(!caller_->is_remote() ? 900
                                            : options_.has_prompt ? 1'200
                                                                  : 3'500);
  const Time begun_at = caller_->Now() - Duration::Millis(1'000);
  for (const size_t endpoint : endpoints) {
    std::string why;
    Time due = caller_->Now();
    if (may_be_plain) {
      const std::string requests = cluster_->UnansweredRequests();
      why = Concat("it may be waiting for other nodes",
                   requests.empty() ? "" : ", or may not know ", requests, cluster_->WhatIsWrong());
    } else {
      const client::AttemptsResult status =
          caller_->Run(StatusCall(endpoint, *caller_, timeout)).attempts;
      // Delay the message for a distant node, where a first write normally takes eight round trips.
      if (status.reply && caller_->is_remote()) due = due + status.took * 8;
      why = WhatItWaitsFor(status);
    }
    if (!caller_->IsStillSlowAt(due)) return;
    const int64_t seconds = (caller_->Now() - begun_at).ToMillis() / 1'000;
    out_.PrintNote(Concat(
        out_.Where(), cluster_->nodes()[endpoint], " has not answered for ",
        seconds < 2 || !caller_->is_remote() ? "a second" : Concat(seconds, " seconds"), ": ", why,
        options_.terminal ? "; still waiting (Ctrl-C gives up)" : "; still waiting"));
  }
}

std::string SlowCalls::WhatItWaitsFor(const client::AttemptsResult& attempts) const {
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
  UpdateVoters(kind_, caller_, cluster_);
  return text + cluster_->WhatIsWrong();
}

}  // namespace tidemark::cli
