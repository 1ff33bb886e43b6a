#include "node/raft/voter_set.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::raft {
namespace {

using Members = VoterSet::Members;

size_t VotersIn(Members members) {
  return static_cast<size_t>(
      std::count_if(members.begin(), members.end(),
                    [](const ConfiguredMember& member) { return member.votes(); }));
}

// The smallest number of voters that is a majority.
size_t MajorityOf(Members members) { return VotersIn(members) / 2 + 1; }

// Whether `member` has a vote in this set.
bool HasVoter(Members members, const Member& member) {
  return std::any_of(members.begin(), members.end(), [&](const ConfiguredMember& one) {
    return one.node == member && one.votes();
  });
}

template <typename T>
T ReachedByMajority(Members members, absl::FunctionRef<T(const Member&)> of) {
  if (members.size() == 1) return of(members.front().node);
  absl::InlinedVector<T, 8> reached;
  for (const ConfiguredMember& member : members) {
    if (member.votes()) reached.push_back(of(member.node));
  }
  const auto nth = reached.begin() + static_cast<std::ptrdiff_t>(reached.size() / 2);
  std::nth_element(reached.begin(), nth, reached.end(), std::greater<T>());
  return *nth;
}

// Returns the highest value that a majority has reached, in both sets if there are two.
template <typename T>
T Reached(absl::Span<const Members> sets, absl::FunctionRef<T(const Member&)> of) {
  T reached = ReachedByMajority(sets.front(), of);
  for (size_t i = 1; i < sets.size(); ++i) {
    reached = std::min(reached, ReachedByMajority(sets[i], of));
  }
  return reached;
}

}  // namespace

VoterSet::VoterSet(const Configuration& configuration) : VoterSet(configuration.members) {
  if (!configuration.former) return;
  sets_[1] = configuration.former->members;
  joint_ = true;
  TM_ASSERT(VotersIn(sets_[1]) > 0);
}

VoterSet::VoterSet(Members members) : sets_({members}) { TM_ASSERT(VotersIn(members) > 0); }

VoterSet::VoterSet(Members old_members, Members new_members)
    : sets_({old_members, new_members}), joint_(true) {
  TM_ASSERT(VotersIn(old_members) > 0);
  TM_ASSERT(VotersIn(new_members) > 0);
}

bool VoterSet::Has(const Member& member) const {
  return std::any_of(sets().begin(), sets().end(),
                     [&](Members members) { return HasVoter(members, member); });
}

std::vector<Member> VoterSet::Voters() const {
  std::vector<Member> voters;
  for (const Members members : sets()) {
    for (const ConfiguredMember& member : members) {
      if (member.votes()) voters.push_back(member.node);
    }
  }
  std::sort(voters.begin(), voters.end());
  voters.erase(std::unique(voters.begin(), voters.end()), voters.end());
  return voters;
}

bool VoterSet::Won(absl::Span<const Member> votes) const {
  Tally tally(*this);
  for (const Member& voter : votes) tally.Add(voter);
  return tally.is_majority();
}

bool VoterSet::CanDoWithout(const Member& member) const {
  return std::all_of(sets().begin(), sets().end(), [&](Members members) {
    return VotersIn(members) - (HasVoter(members, member) ? 1 : 0) >= MajorityOf(members);
  });
}

Index VoterSet::Committed(absl::FunctionRef<Index(const Member&)> of) const {
  return Reached(sets(), of);
}

uint64_t VoterSet::Confirmed(absl::FunctionRef<uint64_t(const Member&)> of) const {
  return Reached(sets(), of);
}

Time VoterSet::Followed(absl::FunctionRef<Time(const Member&)> of) const {
  return Reached(sets(), of);
}

Tally::Tally(const VoterSet& voter_set) {
  for (const Members members : voter_set.sets()) counts_.push_back({members, MajorityOf(members)});
}

bool Tally::Add(const Member& member) {
  bool makes_a_difference = false;
  for (Count& count : counts_) {
    if (count.missing == 0 || !HasVoter(count.members, member)) continue;
    --count.missing;
    makes_a_difference = true;
  }
  return makes_a_difference;
}

bool Tally::is_majority() const {
  return std::all_of(counts_.begin(), counts_.end(),
                     [](const Count& count) { return count.missing == 0; });
}

}  // namespace tidemark::raft
