#include "client_cli/shell/read_sender.h"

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
Duration MaxWait(const client::ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return Duration{0}; },
                               [](const RywRead& read) {
                                 const std::chrono::milliseconds none(0);
                                 return Duration::Millis(read.max_wait.value_or(none).count());
                               }},
                    request);
}

}  // namespace

// Rejects a --max-wait above the nodes' request timeout, which would cut the wait short.
absl::Status ReadSender::Check(const client::ReadRequest& request) const {
  const std::optional<Duration>& limit = options_.request_timeout;
  if (!limit || MaxWait(request) <= *limit) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Concat("these nodes answer within ", limit->ToMillis(),
             " ms (--request-timeout-ms), so --max-wait can be at most that, not ",
             MaxWait(request).ToMillis()));
}

client::AttemptsResult ReadSender::Send(const client::ReadRequest& request,
                                        client::SessionState* session) {
  std::optional<client::AttemptsResult> attempts = ahead_->TakeNext();
  if (!attempts) {
    out_->set_buffers(false);
    attempts = ahead_->Run(CallsFrom(request, session));
  }
  if (ahead_->has_next()) out_->set_buffers(true);
  return *std::move(attempts);
}

std::vector<client::Call> ReadSender::CallsFrom(const client::ReadRequest& request,
                                                client::SessionState* session) const {
  std::vector<client::Call> calls;
  const auto add = [&](const client::ReadRequest& read) {
    calls.push_back(sender_.PlannedRead(client::CallOf(read, session),
                                        {options_.timeout.us + MaxWait(read).us}));
  };
  add(request);
  // Do not pipeline with --replayable or during a `hold` or `lag`, where the user observes single
  // requests.
  const bool is_watched =
      options_.mode == Mode::kReplayable || !sender_.cluster().HoldsAndLags().empty();
  const size_t room = is_watched ? 0 : ahead_->room();
  for (size_t i = 0; input_ != nullptr && calls.size() <= room && input_->Peek(i) != nullptr; ++i) {
    const Line line = ParseLine(*input_->Peek(i));
    if (!line.command.ok() || line.trace) break;
    if (std::holds_alternative<Nothing>(*line.command)) continue;
    const auto* const read = std::get_if<client::ReadRequest>(&*line.command);
    if (read == nullptr || !Check(*read).ok()) break;
    add(*read);
  }
  return calls;
}

}  // namespace tidemark::cli
