// Waits for a membership change to complete. A change request with `wait` returns on completion,
// but only the member list shows progress, or whether the change was undone.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_MEMBERSHIP_WAITER_H_
#define TIDEMARK_CLIENT_CLI_CALLS_MEMBERSHIP_WAITER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/attempts.h"
#include "client/client.h"
#include "client/describe.h"
#include "client_cli/calls/caller.h"
#include "client_cli/output/member_progress.h"
#include "common/base/time.h"

namespace tidemark::cli {

// What to wait for.
struct AwaitedChange {
  std::optional<client::ChangeMember> change;  // nullopt waits for all accepted changes
  std::optional<uint64_t> accepted_index;      // the log index of `change`, if any
  Time deadline = Time::Never();
  Duration read_timeout = Duration::Millis(3'000);  // how long a linearizable read may take
  // A call that resends `change` and returns on completion. If unset, only the member list is
  // polled.
  std::optional<client::Call> completion_call = {};
};

class MembershipWaiter {
 public:
  // kUnreachable means that no node has ever replied, and none can be reached.
  enum class Outcome { kComplete, kFailed, kUnreachable, kDeadlinePassed, kInterrupted };
  struct WaitResult {
    Outcome outcome = Outcome::kComplete;
    std::string error_or_remaining_work;  // empty if complete
    // On completion, the member list. Nullopt if all endpoints are nodes that have left the
    // cluster.
    std::optional<client::Reply> members_reply;
    bool is_changing = false;  // a node has said that the change is not complete
    bool was_undone = false;   // whether a later change overrode the awaited one
  };

  using ProgressCallback = std::function<void(Duration waited, const std::string& remaining_work)>;

  // `on_progress` receives the remaining work when that changes, and periodically. All pointers
  // must outlive this object.
  MembershipWaiter(Caller* caller, const client::EndpointNames* endpoint_names,
                   ProgressCallback on_progress)
      : caller_(caller), endpoint_names_(*endpoint_names), on_progress_(std::move(on_progress)) {}

  // Polls `endpoints`, starting with the first, until the wait is over.
  WaitResult Await(const AwaitedChange& awaited_change, std::vector<size_t> endpoints);

 private:
  static constexpr Duration kDefaultCallTimeout = Duration::Millis(3'000);

  // These functions return a result if the wait is over, and otherwise nullopt.
  std::optional<WaitResult> PollMembers(const AwaitedChange& awaited_change);
  std::optional<WaitResult> FindLastChange(const AwaitedChange& awaited_change);
  std::optional<WaitResult> OnPollFailed(const AwaitedChange& awaited_change,
                                         const client::AttemptsResult& attempts);
  std::optional<WaitResult> EvaluateMemberList(const AwaitedChange& awaited_change,
                                               const client::Reply& reply);
  client::AttemptsResult RunRequest(std::string body, std::optional<size_t> only_endpoint,
                                    Duration timeout = kDefaultCallTimeout);
  // Waits until it is worth asking again. Returns false if the user interrupts.
  bool WaitBeforeNextPoll(Time deadline);
  // Chooses the endpoint for the next request: `last_endpoint` if `should_stay` is true, and
  // otherwise the one after it.
  void ChooseNextEndpoint(size_t last_endpoint, bool should_stay);
  void ReportProgress();
  WaitResult UnfinishedResult(Outcome outcome) const {
    return {outcome, remaining_work_, {}, is_changing_};
  }

  Caller* const caller_;
  const client::EndpointNames& endpoint_names_;
  const ProgressCallback on_progress_;
  std::vector<size_t> endpoints_;
  std::optional<client::Call> completion_call_;
  std::optional<uint64_t> accepted_index_;  // the log index of the awaited change, once known
  bool has_any_node_replied_ = false;
  bool is_changing_ = false;
  // Whether a node's last word was that the replacement is not complete.
  bool is_replacement_pending_ = false;
  // In a replacement, the role that the new node must get. Set by the first member list.
  std::optional<client::ChangeMember> role_of_new_node_;
  std::string remaining_work_;
  std::string last_reported_work_;
  Time started_at_;
  Time reported_at_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_MEMBERSHIP_WAITER_H_
