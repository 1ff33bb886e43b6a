// Waits for a membership change to complete. A change request with `wait` returns on completion,
// but only the member list shows progress, or whether the change was undone.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_MEMBERSHIP_WAITER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_MEMBERSHIP_WAITER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/attempts.h"
#include "client/client.h"
#include "client/describe.h"
#include "client_cli/caller.h"
#include "client_cli/output/member_progress.h"
#include "common/base/time.h"

namespace tidemark::cli {

// What to wait for.
struct AwaitedMembers {
  std::optional<client::ChangeMember> change;  // nullopt waits for all accepted changes
  std::optional<uint64_t> accepted_at;         // the log index of `change`, if any
  Time deadline = Time::Never();
  Duration longest_read = Duration::Millis(3'000);  // how long a linearizable read may take
  // A call that resends `change` and returns on completion. If unset, only the member list is
  // polled.
  std::optional<client::Call> repetition = {};
};

class MembersWait {
 public:
  // kUnreachable means that no node has ever replied, and none can be reached.
  enum class End { kComplete, kFailed, kUnreachable, kTooLate, kInterrupted };
  struct Result {
    End end = End::kComplete;
    std::string text;  // the error, or the remaining work; empty if complete
    // On completion, the member list. Nullopt if all endpoints are nodes that have left the
    // cluster.
    std::optional<client::Reply> members;
    bool changing = false;  // a node has said that the change is not complete
    bool undone = false;    // whether a later change overrode the awaited one
  };

  using Tell = std::function<void(Duration waited, const std::string& to_do)>;

  // `tell` receives the remaining work when that changes, and periodically. All pointers must
  // outlive this object.
  MembersWait(Caller* caller, const client::EndpointWords* words, Tell tell)
      : caller_(caller), words_(*words), tell_(std::move(tell)) {}

  // Polls `endpoints`, starting with the first, until the wait is over.
  Result Await(const AwaitedMembers& awaited, std::vector<size_t> endpoints);

 private:
  static constexpr Duration kMax = Duration::Millis(3'000);

  // These functions return a result if the wait is over, and otherwise nullopt.
  std::optional<Result> Ask(const AwaitedMembers& awaited);
  std::optional<Result> FindLastChange(const AwaitedMembers& awaited);
  std::optional<Result> Fail(const AwaitedMembers& awaited, const client::AttemptsResult& attempts);
  std::optional<Result> Judge(const AwaitedMembers& awaited, const client::Reply& reply);
  client::AttemptsResult Run(std::string body, std::optional<size_t> only, Duration longest = kMax);
  // Waits until it is worth asking again. Returns false if the user interrupts.
  bool Pause(Time deadline);
  // Chooses the endpoint for the next request: `answered` if `same` is true, and otherwise the one
  // after it.
  void ChooseNext(size_t answered, bool same);
  void ReportNodeEvents();
  Result Unfinished(End end) const { return {end, to_do_, {}, changing_}; }

  Caller* const caller_;
  const client::EndpointWords& words_;
  const Tell tell_;
  std::vector<size_t> endpoints_;
  std::optional<client::Call> repetition_;
  std::optional<uint64_t> accepted_at_;  // the log index of the awaited change, once known
  bool answered_ = false;                // some node has answered something
  bool changing_ = false;
  // Whether a node's last word was that the replacement is not complete.
  bool lacks_replacement_ = false;
  // In a replacement, the role that the new node must get. Set by the first member list.
  std::optional<client::ChangeMember> role_of_new_node_;
  std::string to_do_;
  std::string reported_;
  Time begun_at_;
  Time reported_at_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_MEMBERSHIP_WAITER_H_
