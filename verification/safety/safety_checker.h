// Checks the five properties of figure 3 of the Raft paper during a run: each append, each election
// and each commit is compared with one table of the whole run. The cost of a check does not grow
// with the run.
//
// Two more conditions, on which the five depend, are checked where they can be seen at once and not
// only by their consequences: a leader has the durable votes of a majority (Durable Votes), and a
// committed entry is on a majority's disks (Durable Commit).
#ifndef TIDEMARK_VERIFICATION_SAFETY_SAFETY_CHECKER_H_
#define TIDEMARK_VERIFICATION_SAFETY_SAFETY_CHECKER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "harness/check/violation.h"
#include "node/raft/log.h"
#include "node/raft/types.h"
#include "protocol/session.h"

namespace tidemark::safety {

class SafetyChecker {
 public:
  // An entry was appended to `node`'s log after one of `prev_term` (zero: it is the first). Checks
  // Log Matching: entries of the same index and term are equal, and so are all those before them.
  void OnAppend(const NodeId& node, const raft::EntryRef& entry, Term prev_term);

  // A leader appended at `index` when its log ended at `last_index`. Checks Leader Append-Only.
  void OnLeaderAppend(const NodeId& node, Index index, Index last_index);

  // `node` leads in `term` with this log. Checks Election Safety and Leader Completeness.
  void OnElected(const Member& node, Term term, const raft::Log& log);

  // `node` takes `entry` for committed. Checks State Machine Safety: no node ever has another
  // committed entry at that index. Returns true if no node had committed it before. Then a
  // configuration is compared with the one before it (Joint Consensus).
  bool OnCommit(const NodeId& node, const raft::EntryRef& entry);

  // `node` takes everything up to `index` for committed, because its snapshot says so. Checks
  // State Machine Safety: some node has committed it.
  void OnCommitBySnapshot(const NodeId& node, Index index);

  // To be called after the state machine of `node` has applied everything up to `applied_index`.
  // Checks that all states at one index are equal.
  void OnApplied(const NodeId& node, Index applied_index, uint64_t hash);

  // Returns whether some log has ever had the entry that `session` names, committed or not.
  bool WasEverInLog(const protocol::Session& session) const;
  // Returns the session of the entry that some log had at `index` most recently, if `index` is not
  // committed yet; nullopt if no log has had one.
  std::optional<protocol::Session> FindUncommitted(uint64_t index) const;

  // All entries committed so far, without gaps: element i has index i + 1.
  const std::vector<raft::EntryRef>& committed() const { return committed_; }
  // The latest committed configuration; null if there is none.
  const raft::Configuration* configuration() const;
  // All configurations that may be in force at some node: the latest committed one, and those that
  // logs have had after it.
  std::vector<const raft::Configuration*> PossibleConfigurations() const;
  // Returns whether this incarnation alone was a majority in some committed configuration.
  bool WasMajorityAlone(const Member& member) const;
  // Returns whether this incarnation was a member and has left, by a committed configuration.
  bool WasRemoved(const Member& member) const { return removed_members_.contains(member); }

  // The first violation, which RecordViolation records; later ones are ignored.
  const std::optional<check::Violation>& violation() const { return violation_; }
  void RecordViolation(std::string check, std::string text);

 private:
  struct SeenEntry {
    raft::EntryRef entry;
    Term prev_term;
  };

  SeenEntry* FindSeenEntry(raft::LogPosition position);
  void CheckConfigurationChange(const raft::Configuration& before,
                                const raft::Configuration& after);
  protocol::Session SessionOf(const raft::Entry& entry) const;

  // By index: one entry for each term that was ever seen there.
  std::vector<absl::InlinedVector<SeenEntry, 1>> entries_by_index_;
  std::map<Term, Member> leaders_by_term_;
  std::map<Term, raft::TermStamp> stamps_by_term_;
  std::vector<raft::EntryRef> committed_;
  std::vector<size_t> configuration_positions_;  // in committed_
  std::set<Member> removed_members_;             // by committed configurations
  std::map<Index, uint64_t> state_hashes_;
  std::optional<check::Violation> violation_;
};

// Says of each member whether it counts. Only the votes of voters do.
using MemberPredicate = absl::FunctionRef<bool(const Member&)>;

// Returns whether those that count are a majority: more than half of the voters, and, while the
// voters are being changed, also more than half of the former ones (§6). The safety checks do not
// use the product's own count.
bool IsMajority(const raft::Configuration& configuration, MemberPredicate predicate);
// Returns how many count, for example "2 of 5 voters and 2 of 3 former ones".
std::string FormatVoterCount(const raft::Configuration& configuration, MemberPredicate predicate);

}  // namespace tidemark::safety

#endif  // TIDEMARK_VERIFICATION_SAFETY_SAFETY_CHECKER_H_
