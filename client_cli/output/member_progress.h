// Says how far the cluster is with a change of its members that it has accepted.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_MEMBER_PROGRESS_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_MEMBER_PROGRESS_H_

#include <optional>
#include <string>

#include "client/client.h"
#include "protocol/requests.h"

namespace tidemark::cli {

struct MemberProgress {
  enum class State {
    kGoesOn,
    kComplete,
    kUndone,  // somebody has asked for something else since
  };
  State state = State::kGoesOn;
  std::string text;  // what is still to be done, or what is to happen instead; empty if complete
  bool operator==(const MemberProgress&) const = default;
};

// `members`: a reply from after the change was accepted. If `change` is nullopt, all that were
// accepted have to be complete.
MemberProgress ProgressOf(const std::optional<client::ChangeMember>& change,
                          const protocol::MembersOk& members);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_MEMBER_PROGRESS_H_
