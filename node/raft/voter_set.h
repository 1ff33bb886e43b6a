// Quorum arithmetic: which members vote, and whether a set of them is a majority.
#ifndef TIDEMARK_NODE_RAFT_VOTER_SET_H_
#define TIDEMARK_NODE_RAFT_VOTER_SET_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// The voters of one configuration. This is a view, so the configuration must outlive it.
class VoterSet {
 public:
  // A list of members, sorted by id, with unique ids and at least one voter. Learners are ignored.
  using Members = std::span<const ConfiguredMember>;

  explicit VoterSet(const Configuration& configuration);
  explicit VoterSet(Members members);
  // Joint consensus (§6; dissertation §4.3): during a change from `old_members` to `new_members`, a
  // quorum needs a majority of each, for elections, commitment and everything else.
  VoterSet(Members old_members, Members new_members);

  // Returns whether `member`, with this exact incarnation, is a voter.
  bool Contains(const Member& member) const;
  // Returns all voters, sorted and without duplicates.
  std::vector<Member> Voters() const;

  // Returns whether `votes`, which has no duplicates, is a majority (§5.2). Non-voters are ignored.
  bool IsMajority(std::span<const Member> votes) const;
  // Returns whether the voters other than `member` can form a majority.
  bool HasMajorityWithout(const Member& member) const;

  // Returns the highest index that a majority has on disk. `match_index_of` returns a voter's
  // matchIndex (figure 2).
  Index QuorumIndex(absl::FunctionRef<Index(const Member&)> match_index_of) const;
  // Returns the highest heartbeat round that a majority has answered (dissertation §6.4).
  // `round_of` returns a voter's last round.
  uint64_t QuorumRound(absl::FunctionRef<uint64_t(const Member&)> round_of) const;
  // Returns the latest time at which a majority had confirmed this leader (dissertation §6.2,
  // CheckQuorum). `time_of` returns one voter's latest confirmation time.
  Time QuorumTime(absl::FunctionRef<Time(const Member&)> time_of) const;

 private:
  friend class QuorumCounter;

  std::span<const Members> member_sets() const {
    return {member_sets_.data(), is_joint_ ? size_t{2} : size_t{1}};
  }

  // Spans that own no memory, because a VoterSet is constructed for each query.
  std::array<Members, 2> member_sets_;
  bool is_joint_ = false;  // if false, only member_sets_[0] is used
};

// Counts members one after the other until they are a majority.
class QuorumCounter {
 public:
  explicit QuorumCounter(const VoterSet& voter_set);

  // Counts `member`, which must not have been counted before. Returns whether that brought a
  // majority closer.
  bool AddMember(const Member& member);
  bool is_majority() const;

 private:
  struct MemberSetCount {
    VoterSet::Members members;
    size_t missing_votes = 0;  // how many more members make a majority
  };
  absl::InlinedVector<MemberSetCount, 2> set_counts_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_VOTER_SET_H_
