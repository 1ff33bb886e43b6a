// Runs requests to the cluster, with retries, on behalf of the shell's commands.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_CALLER_H_
#define TIDEMARK_CLIENT_CLI_CALLS_CALLER_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "client/core.h"
#include "common/base/time.h"

namespace tidemark::cli {

class Caller {
 public:
  virtual ~Caller() = default;

  virtual Time Now() const = 0;
  client::AttemptsPlan MakePlan(const std::vector<size_t>& endpoints, Duration timeout) const {
    const Time now = Now();
    return {.endpoints = endpoints,
            .deadline = now + timeout,
            .attempt_timeout = timeout,
            .timeout_started_at = now};
  }
  virtual uint64_t Start(client::Call call) = 0;
  // Waits for a call to finish, and cancels it if the user interrupts. Call this once per call.
  virtual client::CallResult Await(uint64_t call_id) = 0;
  client::CallResult Run(client::Call call) { return Await(Start(std::move(call))); }
  // Waits until `time`. Returns false if the user interrupts first.
  virtual bool PauseUntil(Time time) = 0;

  // Returns the replies that arrived for writes whose calls had already ended with an unknown
  // outcome.
  virtual std::vector<client::LateReply> TakeLateReplies() = 0;
  // Returns the full id of one of this client's writes, or nullopt if the write is another
  // client's.
  virtual std::optional<client::WriteId> FindWriteId(uint64_t writer, uint64_t seq) const = 0;
};

// Returns the reply of the attempts if it is a `Body`; otherwise nullptr.
template <typename Body>
const Body* ReplyAs(const client::AttemptsResult& attempts) {
  return attempts.reply ? std::get_if<Body>(&attempts.reply->decoded.body) : nullptr;
}

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_CALLER_H_
