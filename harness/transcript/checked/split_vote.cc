#include "harness/transcript/checked/split_vote.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

// The times of four events in the election of one of the two candidates of a split vote. Each field
// records the event's first occurrence after both candidates have sent their vote requests.
struct Candidacy {
  Time reached_voter_at = Time::Never();     // a message from the candidate reached a voter
  Time voter_replied_at = Time::Never();     // a voter's reply reached the candidate
  Time reached_by_rival_at = Time::Never();  // a message from the rival reached the candidate
  // The candidate sent a message to its rival, so it has either won or started another election.
  Time sent_to_rival_at = Time::Never();

  // Returns whether the candidate waited for a reply before it ended its election. A message from a
  // voter or from the other candidate counts as a reply. Waiting for twice `reaction_time`
  // also counts, because a voter may refuse its vote without replying.
  bool AwaitedReply(Duration reaction_time) const {
    return sent_to_rival_at >= reached_by_rival_at || sent_to_rival_at >= voter_replied_at ||
           (sent_to_rival_at >= reached_voter_at &&
            sent_to_rival_at - reached_voter_at >= reaction_time * 2);
  }
  // Returns whether the candidate may have won: it sent a message to the other candidate right
  // after a voter's reply. That message may be a first heartbeat. But it may also be a new vote
  // request, and timing alone cannot tell the two apart.
  bool MayHaveWon(Duration reaction_time) const {
    return sent_to_rival_at < reached_by_rival_at && sent_to_rival_at >= voter_replied_at &&
           sent_to_rival_at - voter_replied_at < reaction_time;
  }
};

Candidacy CandidacyOf(const std::string& node, const std::string& rival, Time split_time,
                      const workload::Trace& trace, const std::vector<std::string>& nodes) {
  const auto is_voter = [&](const std::string& name) {
    return name != node && name != rival && std::ranges::count(nodes, name) > 0;
  };
  const auto keep_earliest = [split_time](Time time, Time* earliest) {
    if (time >= split_time) *earliest = std::min(*earliest, time);
  };
  Candidacy candidacy;
  for (const workload::Trace::Message& message : trace.messages()) {
    if (message.from == node && message.to == rival) {
      keep_earliest(message.sent_at, &candidacy.sent_to_rival_at);
    }
    if (message.from == rival && message.to == node) {
      keep_earliest(message.arrived_at, &candidacy.reached_by_rival_at);
    }
    if (message.from == node && is_voter(message.to)) {
      keep_earliest(message.arrived_at, &candidacy.reached_voter_at);
    }
    if (is_voter(message.from) && message.to == node &&
        message.sent_at >= candidacy.reached_voter_at) {
      keep_earliest(message.arrived_at, &candidacy.voter_replied_at);
    }
  }
  return candidacy;
}

}  // namespace

absl::Status StagedSplitVote::CheckHappened(const workload::Trace& trace,
                                            const std::vector<std::string>& nodes) const {
  if (!is_tied) {
    return absl::DeadlineExceededError(
        Concat(first_candidate, " and ", second_candidate, " did not stay candidates of one term"));
  }
  bool has_loser = false;
  for (const auto& [node, rival] : {std::pair(first_candidate, second_candidate),
                                    std::pair(second_candidate, first_candidate)}) {
    const Candidacy candidacy = CandidacyOf(node, rival, requests_held_at, trace, nodes);
    if (!candidacy.AwaitedReply(reaction_time)) {
      return absl::DeadlineExceededError(Concat(node, " campaigned again before it got a reply"));
    }
    has_loser = has_loser || !candidacy.MayHaveWon(reaction_time);
  }
  if (has_loser) return absl::OkStatus();
  // By the timing, both candidates may have won. Either both really won, which is a bug, or one of
  // them only started another election. Proving the bug takes a wrong answer to a client, and there
  // was none. So report only that the split vote could not be staged.
  return absl::DeadlineExceededError(Concat(first_candidate, " or ", second_candidate,
                                            " campaigned again before the vote was decided"));
}

}  // namespace tidemark::transcript
