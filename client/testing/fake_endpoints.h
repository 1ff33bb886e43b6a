// Endpoints for tests, which react as the test says, in virtual time. They drive a ClientCore.
#ifndef TIDEMARK_CLIENT_TESTING_FAKE_ENDPOINTS_H_
#define TIDEMARK_CLIENT_TESTING_FAKE_ENDPOINTS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "client/core.h"
#include "common/base/time.h"

namespace tidemark::client {

// How an endpoint reacts to a request. An endpoint that has no reaction left is silent.
struct ReplyReaction {
  int64_t after_ms = 0;
  std::string body;  // without in_reply_to
};
struct DisconnectReaction {  // and cannot be reached any more
  int64_t after_ms = 0;
};
struct SilentReaction {};
using Reaction = std::variant<ReplyReaction, DisconnectReaction, SilentReaction>;

// The endpoints are called n1, n2, …
class FakeEndpoints {
 public:
  explicit FakeEndpoints(size_t count, bool accepts_restored = false)
      : core_(count, accepts_restored), reactions_by_endpoint_(count) {}

  // Appends reactions to the requests that the endpoint `name` is going to get, in this order.
  void AddReactions(const std::string& name, const std::vector<Reaction>& reactions);
  void SetReachable(const std::string& name, bool reachable);
  // Cancels the call that is being awaited at this time, or ends AdvanceTimeTo.
  void CancelAt(int64_t ms) { cancel_at_ = Time{} + Duration::Millis(ms); }

  Time Now() const { return now_; }
  int64_t now_ms() const { return (now_ - Time{}).ToMillis(); }
  // Returns a time in the future.
  Time TimeAfter(int64_t ms) const { return now_ + Duration::Millis(ms); }

  uint64_t StartCall(Call call);
  // Lets time pass until the call has ended.
  CallResult AwaitResult(uint64_t call_id);
  CallResult Run(Call call) { return AwaitResult(StartCall(std::move(call))); }
  // Lets time pass until nothing more happens.
  void AdvanceUntilIdle();
  // Lets time pass until `time`. Returns false if CancelAt names an earlier one.
  bool AdvanceTimeTo(Time time);

  // Returns the requests sent since the last call, in order and without their msg_id, as
  // "7 n1 <- {…}" with the time in ms.
  std::vector<std::string> TakeSentRequests() { return std::exchange(sent_requests_, {}); }
  std::vector<LateReply> TakeLateReplies() { return std::exchange(late_replies_, {}); }
  ClientCore& core() { return core_; }

 private:
  static size_t EndpointIdOf(const std::string& name);
  void ExecuteOutput();
  void ReactToRequest(const ClientCore::Message& message);
  void AdvanceToNextEvent(Time limit);

  ClientCore core_;
  std::vector<std::deque<Reaction>> reactions_by_endpoint_;
  std::set<size_t> unreachable_endpoints_;
  std::multimap<Time, Event> events_;
  std::map<uint64_t, CallResult> results_;
  std::vector<LateReply> late_replies_;
  std::optional<Time> cancel_at_;
  std::vector<std::string> sent_requests_;
  Time now_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_TESTING_FAKE_ENDPOINTS_H_
