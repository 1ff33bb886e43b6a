// Who votes, and whether those who have answered are a majority. Nothing else in the product counts
// voters; only a bootstrap has a rule of its own, since it needs every node.
#ifndef TIDEMARK_NODE_RAFT_VOTER_SET_H_
#define TIDEMARK_NODE_RAFT_VOTER_SET_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// The voters of one configuration. A view: what it was made of outlives it.
class VoterSet {
 public:
  // Sorted by id, each id once, at least one of them a voter. The learners among them do not count.
  using Members = absl::Span<const ConfiguredMember>;

  explicit VoterSet(const Configuration& configuration);
  explicit VoterSet(Members members);
  // Joint consensus (§6; dissertation §4.3): while a change from `old_members` to `new_members` is
  // under way, a majority is one of each, for elections, commitment and everything else.
  VoterSet(Members old_members, Members new_members);

  // Whether `member`, this very incarnation, has a vote.
  bool Has(const Member& member) const;
  // All that have a vote, each once, sorted.
  std::vector<Member> Voters() const;

  // Whether `votes`, each member once, are a majority (§5.2). Those of others do not count.
  bool Won(absl::Span<const Member> votes) const;
  // Whether a majority can be had without `member`.
  bool CanDoWithout(const Member& member) const;

  // The greatest value that a majority has reached, where `of` says how far a voter has come:
  // - the index up to which its log is the leader's, on disk (figure 2, matchIndex);
  Index Committed(absl::FunctionRef<Index(const Member&)> of) const;
  // - the last round that it has answered (dissertation §6.4);
  uint64_t Confirmed(absl::FunctionRef<uint64_t(const Member&)> of) const;
  // - the last moment at which it is known to have followed (dissertation §6.2, CheckQuorum).
  Time Followed(absl::FunctionRef<Time(const Member&)> of) const;

 private:
  friend class Tally;

  absl::Span<const Members> sets() const { return {sets_.data(), joint_ ? size_t{2} : size_t{1}}; }

  // Made anew for each question, so it owns no memory.
  std::array<Members, 2> sets_;
  bool joint_ = false;  // otherwise there is only the first set
};

// Counts members one after the other until they are a majority.
class Tally {
 public:
  explicit Tally(const VoterSet& voter_set);

  // Counts `member`, which was not counted before. False: that makes no difference, since it has no
  // vote, or a majority of those with whom it votes has been counted already.
  bool Add(const Member& member);
  bool is_majority() const;

 private:
  struct Count {
    VoterSet::Members members;
    size_t missing = 0;  // how many more members make a majority
  };
  absl::InlinedVector<Count, 2> counts_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_VOTER_SET_H_
