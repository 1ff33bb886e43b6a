// Waits for the end of a change of the members. A node answers a change that has `wait` when it is
// complete. What is still to be done, and whether it was undone, only the list of members says.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_MEMBERS_WAIT_H_
#define TIDEMARK_CLIENT_CLI_SHELL_MEMBERS_WAIT_H_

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
  std::optional<client::ChangeMember> change;  // nullopt: all that were accepted
  std::optional<uint64_t> accepted_at;         // the index of the change, if there is one
  Time deadline = Time::Never();
  Duration longest_read = Duration::Millis(3'000);  // how long a linearizable read may take
  // Of `change`: see Delivery::Repetition. Without one, the members are listed again and again.
  std::optional<client::Call> repetition = {};
};

class MembersWait {
 public:
  // kUnreachable: no node has answered anything, and none can be reached.
  enum class End { kComplete, kFailed, kUnreachable, kTooLate, kInterrupted };
  struct Result {
    End end = End::kComplete;
    std::string text;  // why it has failed, or what is still to be done; empty if complete
    // If complete: the members. Nullopt if all endpoints are nodes that have left.
    std::optional<client::Reply> members;
    bool changing = false;  // a node has said that the change is not complete
    bool undone = false;    // it has failed because of a later change
  };

  using Tell = std::function<void(Duration waited, const std::string& to_do)>;

  // `tell` is called with what is still to be done: when that changes, and now and then. All
  // pointers must outlive this object.
  MembersWait(Caller* caller, const client::EndpointWords* words, Tell tell)
      : caller_(caller), words_(*words), tell_(std::move(tell)) {}

  // Asks `endpoints`, the first one first.
  Result Await(const AwaitedMembers& awaited, std::vector<size_t> endpoints);

 private:
  static constexpr Duration kMax = Duration::Millis(3'000);

  // These return a result if the wait is over.
  std::optional<Result> Ask(const AwaitedMembers& awaited);
  std::optional<Result> FindLastChange(const AwaitedMembers& awaited);
  std::optional<Result> Fail(const AwaitedMembers& awaited, const client::AttemptsResult& attempts);
  std::optional<Result> Judge(const AwaitedMembers& awaited, const client::Reply& reply);
  client::AttemptsResult Run(std::string body, std::optional<size_t> only, Duration longest = kMax);
  // Waits until it is worth asking again. Returns false if the user interrupts.
  bool Pause(Time deadline);
  // The next question goes to the endpoint that has answered, or to the one after it.
  void ChooseNext(size_t answered, bool same);
  void ReportNodeEvents();
  Result Unfinished(End end) const { return {end, to_do_, {}, changing_}; }

  Caller* const caller_;
  const client::EndpointWords& words_;
  const Tell tell_;
  std::vector<size_t> endpoints_;
  std::optional<client::Call> repetition_;
  std::optional<uint64_t> accepted_at_;  // of the last change that matters, when it is known
  bool answered_ = false;                // some node has answered something
  bool changing_ = false;
  std::string to_do_;
  std::string told_;
  Time begun_at_;
  Time reported_at_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_MEMBERS_WAIT_H_
