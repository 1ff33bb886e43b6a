#include "harness/transcript/checked/split_vote.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

// The times of four events in the election of one of the two candidates of a split vote. Each field
// records the event's first occurrence after both candidates have sent their vote requests.
struct Candidacy {
  Time asked = Time::Never();    // a message from the candidate reached a voter
  Time replied = Time::Never();  // a voter's reply reached the candidate
  Time met = Time::Never();      // a message from the rival reached the candidate
  // The candidate sent a message to its rival, so it has either won or started another election.
  Time ended = Time::Never();

  // Returns whether the candidate waited for a reply before it ended its election. A message from a
  // voter or from the other candidate counts as a reply. Waiting for twice the `reaction` time also
  // counts, because a voter may refuse its vote without replying.
  bool AwaitedReply(Duration reaction) const {
    return ended >= met || ended >= replied || (ended >= asked && ended - asked >= reaction * 2);
  }
  // Returns whether the candidate may have won: it sent a message to the other candidate right
  // after a voter's reply. That message may be a first heartbeat. But it may also be a new vote
  // request, and timing alone cannot tell the two apart.
  bool MayHaveWon(Duration reaction) const {
    return ended < met && ended >= replied && ended - replied < reaction;
  }
};

Candidacy CandidacyOf(const std::string& node, const std::string& rival, Time split,
                      const workload::Trace& trace, const std::vector<std::string>& nodes) {
  const auto votes = [&](const std::string& name) {
    return name != node && name != rival && std::ranges::count(nodes, name) > 0;
  };
  const auto note = [split](Time time, Time* first) {
    if (time >= split) *first = std::min(*first, time);
  };
  Candidacy candidacy;
  for (const workload::Trace::Message& message : trace.messages()) {
    if (message.from == node && message.to == rival) note(message.sent, &candidacy.ended);
    if (message.from == rival && message.to == node) note(message.arrived, &candidacy.met);
    if (message.from == node && votes(message.to)) note(message.arrived, &candidacy.asked);
    if (votes(message.from) && message.to == node && message.sent >= candidacy.asked)
      note(message.arrived, &candidacy.replied);
  }
  return candidacy;
}

}  // namespace

absl::Status Split::Check(const workload::Trace& trace,
                          const std::vector<std::string>& nodes) const {
  if (!even) {
    return absl::DeadlineExceededError(
        Concat(one, " and ", other, " did not stay candidates of one term"));
  }
  bool has_loser = false;
  for (const auto& [node, rival] : {std::pair(one, other), std::pair(other, one)}) {
    const Candidacy candidacy = CandidacyOf(node, rival, at, trace, nodes);
    if (!candidacy.AwaitedReply(reaction))
      return absl::DeadlineExceededError(Concat(node, " campaigned again before it got a reply"));
    has_loser = has_loser || !candidacy.MayHaveWon(reaction);
  }
  if (has_loser) return absl::OkStatus();
  // By the timing, both candidates may have won. Either both really won, which is a bug, or one of
  // them only started another election. Proving the bug takes a wrong answer to a client, and there
  // was none. So report only that the split vote could not be staged.
  return absl::DeadlineExceededError(
      Concat(one, " or ", other, " campaigned again before the vote was decided"));
}

}  // namespace tidemark::transcript
