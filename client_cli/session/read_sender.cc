#include "client_cli/session/read_sender.h"

#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "client/request_text.h"
#include "client_cli/parse/line.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// Returns the read's --max-wait (how long a node may wait before it asks the leader), or zero if
// unset.
Duration MaxWaitOf(const client::ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return Duration{0}; },
                               [](const RywRead& read) {
                                 const std::chrono::milliseconds no_wait(0);
                                 return Duration::Millis(read.max_wait.value_or(no_wait).count());
                               }},
                    request);
}

}  // namespace

// Rejects a --max-wait above the nodes' request timeout, which would cut the wait short.
absl::Status ReadSender::Validate(const client::ReadRequest& request) const {
  const std::optional<Duration>& node_timeout = options_.node_request_timeout;
  if (!node_timeout || MaxWaitOf(request) <= *node_timeout) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Concat("these nodes answer within ", node_timeout->ToMillis(),
             " ms (--request-timeout-ms), so --max-wait can be at most that, not ",
             MaxWaitOf(request).ToMillis()));
}

client::AttemptsResult ReadSender::Send(const client::ReadRequest& request,
                                        client::SessionState* session) {
  std::optional<client::AttemptsResult> attempts = read_ahead_->TakeNextReply();
  if (!attempts) {
    out_->set_buffered(false);
    attempts = read_ahead_->SendReads(MakePipelinedCalls(request, session));
  }
  if (read_ahead_->is_next_reply_ready()) out_->set_buffered(true);
  return *std::move(attempts);
}

std::vector<client::Call> ReadSender::MakePipelinedCalls(const client::ReadRequest& request,
                                                         client::SessionState* session) const {
  std::vector<client::Call> calls;
  const auto add_call = [&](const client::ReadRequest& read) {
    calls.push_back(sender_.WithReadPlan(client::MakeCall(read, session),
                                         {options_.timeout.us + MaxWaitOf(read).us}));
  };
  add_call(request);
  // Do not pipeline with --replayable or during a `hold` or `lag`, where the user observes single
  // requests.
  const bool must_send_singly = options_.cluster_mode == ClusterMode::kReplayable ||
                                !sender_.cluster().DescribeHoldsAndLags().empty();
  const size_t max_reads_ahead = must_send_singly ? 0 : read_ahead_->max_reads_ahead();
  for (size_t i = 0;
       input_ != nullptr && calls.size() <= max_reads_ahead && input_->Peek(i) != nullptr; ++i) {
    const ParsedLine& line = read_ahead_->ParseAhead(*input_->Peek(i), options_.cluster_mode);
    if (!line.command.ok() || line.trace) break;
    if (std::holds_alternative<EmptyCommand>(*line.command)) continue;
    const auto* const read = std::get_if<client::ReadRequest>(&*line.command);
    if (read == nullptr || !Validate(*read).ok()) break;
    add_call(*read);
  }
  return calls;
}

}  // namespace tidemark::cli
