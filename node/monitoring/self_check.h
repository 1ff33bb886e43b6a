// Puts the questions of `tidemark health` to this node's own server: its status, its list of
// members, and a linearizable read. Use it only from the server's step loop.
#ifndef TIDEMARK_NODE_MONITORING_SELF_CHECK_H_
#define TIDEMARK_NODE_MONITORING_SELF_CHECK_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/server/io.h"
#include "protocol/requests.h"

namespace tidemark::monitoring {

// A member that takes longer to answer, or to serve a read, is not ready. This allows two round
// trips of a second each.
inline constexpr Duration kMaxUnansweredTime = Duration::Millis(2'500);

struct SelfCheckResult {
  protocol::ReplyBody status;   // or an error
  protocol::ReplyBody members;  // or an error
  // Why the read has failed; empty if it was served. Nullopt if it is too early to tell.
  std::optional<std::string> read_error;
};

// Writes `result` as comment lines of the metrics, which is how it travels to other members.
std::string EncodeCheckResult(const SelfCheckResult& result);
// Removes those lines, and all that follows them, from `note`. Returns nullopt if it has none.
std::optional<SelfCheckResult> ExtractCheckResult(std::string* note);

class SelfCheck {
 public:
  using DoneCallback = std::function<void(const SelfCheckResult&)>;
  struct NodeHooks {
    // Returns why a read could only wait or fail, or an empty string.
    std::function<std::string()> read_blocked_reason;
    // Both run a task between two steps of the server.
    std::function<void(std::function<void()>)> run_soon;
    std::function<void(Duration, std::function<void()>)> run_after;
  };
  explicit SelfCheck(NodeHooks hooks);

  // Checks the node, and calls `on_done` within a fraction of a second. If the read takes longer,
  // the result has the outcome of the previous one. Calls during a check share its result.
  void Run(DoneCallback on_done);

  // Call this before each step of the server.
  void TakeQueuedRequests(std::vector<server::Input>* inputs);
  // Call this with each reply of the server. Returns whether the reply belongs to a check.
  bool HandleReply(const protocol::Reply& reply);

 private:
  enum RequestKind : uint8_t { kStatus, kMembers, kRead };

  void QueueRequest(RequestKind kind, protocol::RequestBody body);
  void Finish(uint64_t check_number);

  const NodeHooks hooks_;
  std::vector<server::Input> queued_requests_;
  std::vector<DoneCallback> callbacks_;  // empty if no check is running
  uint64_t check_number_ = 0;
  SelfCheckResult result_;
  Time read_started_at_ = Time::Never();  // Never unless a read is pending
  Time read_ended_at_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_SELF_CHECK_H_
