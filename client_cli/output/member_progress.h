// Describes the progress of an accepted membership change.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_MEMBER_PROGRESS_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_MEMBER_PROGRESS_H_

#include <optional>
#include <string>

#include "client/client.h"
#include "protocol/requests.h"

namespace tidemark::cli {

struct MemberProgress {
  enum class State {
    kInProgress,
    kComplete,
    kUndone,  // a later change has overridden this one
  };
  State state = State::kInProgress;
  // Describes the remaining work; empty if complete. For kUndone, names the role that a later
  // change has asked for.
  std::string description;
  bool operator==(const MemberProgress&) const = default;
};

// Returns the progress of `change`, or of all accepted changes if it is nullopt. `members` must be
// a reply from after the change was accepted.
MemberProgress ProgressOf(const std::optional<client::ChangeMember>& change,
                          const protocol::MembersOk& members);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_MEMBER_PROGRESS_H_
