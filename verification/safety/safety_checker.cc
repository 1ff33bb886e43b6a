#include "verification/safety/safety_checker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/concat.h"
#include "verification/safety/term_history.h"

namespace tidemark::safety {

using check::Violation;

namespace {

std::string PositionText(raft::LogPosition position) {
  return Concat("index ", position.index.value(), " of term ", position.term.value());
}

using Members = std::vector<raft::ConfiguredMember>;

std::set<Member> VotersAmong(const Members& members) {
  std::set<Member> voters;
  for (const raft::ConfiguredMember& member : members) {
    if (member.is_voter()) voters.insert(member.node);
  }
  return voters;
}

// Returns how many voters count, and how many there are. One that is listed twice is one voter.
std::pair<size_t, size_t> CountVoters(const Members& members, MemberPredicate predicate) {
  size_t matching = 0;
  size_t total = 0;
  for (auto member = members.begin(); member != members.end(); ++member) {
    const bool is_duplicate = std::any_of(members.begin(), member, [&](const auto& earlier) {
      return earlier.is_voter() && earlier.node == member->node;
    });
    if (!member->is_voter() || is_duplicate) continue;
    ++total;
    if (predicate(member->node)) ++matching;
  }
  return {matching, total};
}

std::set<Member> AllMembersOf(const raft::Configuration& configuration) {
  std::set<Member> members;
  for (const raft::ConfiguredMember& member : configuration.members) members.insert(member.node);
  if (!configuration.former) return members;
  for (const raft::ConfiguredMember& member : configuration.former->members) {
    members.insert(member.node);
  }
  return members;
}

}  // namespace

bool IsMajority(const raft::Configuration& configuration, MemberPredicate predicate) {
  const auto [matching, total] = CountVoters(configuration.members, predicate);
  if (!configuration.former) return 2 * matching > total;
  const auto [former_matching, former_total] =
      CountVoters(configuration.former->members, predicate);
  return 2 * matching > total && 2 * former_matching > former_total;
}

std::string FormatVoterCount(const raft::Configuration& configuration, MemberPredicate predicate) {
  const auto [matching, total] = CountVoters(configuration.members, predicate);
  std::string text = Concat(matching, " of ", total, " voters");
  if (!configuration.former) return text;
  const auto [former_matching, former_total] =
      CountVoters(configuration.former->members, predicate);
  ConcatTo(&text, " and ", former_matching, " of ", former_total, " former ones");
  return text;
}

void SafetyChecker::RecordViolation(std::string check, std::string text) {
  if (!violation_) violation_ = Violation{std::move(check), std::move(text)};
}

SafetyChecker::SeenEntry* SafetyChecker::FindSeenEntry(raft::LogPosition position) {
  for (SeenEntry& seen : entries_by_index_[position.index.value()]) {
    if (seen.entry->position.term == position.term) return &seen;
  }
  return nullptr;
}

// By induction over the index: if there is only one entry for each (index, term), and only one term
// before it, then two logs that agree at a position agree in everything before it.
void SafetyChecker::OnAppend(const NodeId& node, const raft::EntryRef& entry, Term prev_term) {
  const raft::LogPosition position = entry->position;
  if (entries_by_index_.size() <= position.index.value()) {
    entries_by_index_.resize(position.index.value() + 1);
  }
  const SeenEntry* seen = FindSeenEntry(position);
  if (seen == nullptr) {
    entries_by_index_[position.index.value()].push_back({entry, prev_term});
    const std::optional<raft::TermStamp> stamp = StampIn(*entry);
    if (stamp && prev_term != position.term) stamps_by_term_.emplace(position.term, *stamp);
    return;
  }
  if (seen->prev_term != prev_term) {
    return RecordViolation(
        "Log Matching",
        Concat(node, " has ", PositionText(position), " after an entry of term ", prev_term.value(),
               ", but another log has it after one of term ", seen->prev_term.value()));
  }
  if (*seen->entry == *entry) return;
  RecordViolation("Log Matching", Concat("the entry of ", node, " at ", PositionText(position),
                                         " differs from another log's"));
}

void SafetyChecker::OnLeaderAppend(const NodeId& node, Index index, Index last_index) {
  if (index == last_index.Next()) return;
  RecordViolation("Leader Append-Only",
                  Concat(node, " leads with a log up to index ", last_index.value(),
                         " but wrote index ", index.value()));
}

void SafetyChecker::OnElected(const Member& node, Term term, const raft::Log& log) {
  const auto [term_leader, is_new] = leaders_by_term_.emplace(term, node);
  if (!is_new && term_leader->second != node) {
    return RecordViolation("Election Safety", Concat("both ", term_leader->second.id, " and ",
                                                     node.id, " lead in term ", term.value()));
  }
  if (committed_.empty()) return;
  const raft::LogPosition last_committed = committed_.back()->position;
  // The leader of an older term may lack it, because it was elected earlier.
  if (term < last_committed.term || log.Matches(last_committed)) return;
  RecordViolation("Leader Completeness",
                  Concat(node.id, " leads in term ", term.value(), " without ",
                         PositionText(last_committed), ", which is committed"));
}

bool SafetyChecker::OnCommit(const NodeId& node, const raft::EntryRef& entry) {
  const uint64_t index = entry->position.index.value();
  if (index <= committed_.size()) {
    const raft::EntryRef& committed_entry = committed_[index - 1];
    if (committed_entry != entry && *committed_entry != *entry) {
      RecordViolation("State Machine Safety",
                      Concat(node, " has ", PositionText(entry->position),
                             " as committed, but another node has committed ",
                             PositionText(committed_entry->position)));
    }
    return false;
  }
  if (index != committed_.size() + 1) {
    RecordViolation("State Machine Safety", Concat(node, " committed index ", index,
                                                   " before the entries that precede it"));
    return false;
  }
  committed_.push_back(entry);
  if (const raft::ConfigurationEntry* body = ConfigurationIn(*entry)) {
    const raft::Configuration* const previous_configuration = configuration();
    configuration_positions_.push_back(committed_.size() - 1);
    if (previous_configuration != nullptr) {
      CheckConfigurationChange(*previous_configuration, body->configuration);
    }
  }
  return true;
}

// The voters change in two steps: first both sets decide together, then the new one alone (§6). And
// who has left does not come back under the same identity, since it may have been told to forget
// its promises.
void SafetyChecker::CheckConfigurationChange(const raft::Configuration& before,
                                             const raft::Configuration& after) {
  if (after.cluster != before.cluster) {  // a forced cluster begins anew
    removed_members_.clear();
    return;
  }
  const Members& predecessors = after.former ? after.former->members : after.members;
  const bool is_single_change = !before.former || !after.former;
  if (!is_single_change || VotersAmong(predecessors) != VotersAmong(before.members)) {
    RecordViolation("Joint Consensus", Concat("the configuration at index ", committed_.size(),
                                              " has other voters than the one before it"));
  }
  const std::set<Member> members_after = AllMembersOf(after);
  for (const Member& member : AllMembersOf(before)) {
    if (!members_after.contains(member)) removed_members_.insert(member);
  }
  for (const Member& member : members_after) {
    if (!removed_members_.contains(member)) continue;
    RecordViolation("Joint Consensus", Concat("at index ", committed_.size(), " an incarnation of ",
                                              member.id, " is a member that had left the cluster"));
  }
}

void SafetyChecker::OnCommitBySnapshot(const NodeId& node, Index index) {
  if (index.value() <= committed_.size()) return;
  RecordViolation("State Machine Safety",
                  Concat(node, " has a snapshot up to index ", index.value(), ", but only ",
                         committed_.size(), " entries were ever committed"));
}

void SafetyChecker::OnApplied(const NodeId& node, Index applied_index, uint64_t hash) {
  const auto [hash_at_index, is_new] = state_hashes_.emplace(applied_index, hash);
  if (is_new || hash_at_index->second == hash) return;
  RecordViolation("State Machine Safety",
                  Concat("the state of ", node, " at index ", applied_index.value(),
                         " differs from another node's state at this index"));
}

protocol::Session SafetyChecker::SessionOf(const raft::Entry& entry) const {
  const raft::Configuration* configuration = this->configuration();
  const auto stamp = stamps_by_term_.find(entry.position.term);
  return {configuration == nullptr ? 0 : configuration->cluster.value(),
          entry.position.index.value(), entry.position.term.value(),
          stamp == stamps_by_term_.end() ? 0 : stamp->second.value()};
}

bool SafetyChecker::WasEverInLog(const protocol::Session& session) const {
  if (session.index >= entries_by_index_.size()) return false;
  for (const SeenEntry& seen : entries_by_index_[session.index]) {
    if (SessionOf(*seen.entry) == session) return true;
  }
  return false;
}

std::optional<protocol::Session> SafetyChecker::FindUncommitted(uint64_t index) const {
  if (index <= committed_.size() || index >= entries_by_index_.size() ||
      entries_by_index_[index].empty()) {
    return std::nullopt;
  }
  return SessionOf(*entries_by_index_[index].back().entry);
}

const raft::Configuration* SafetyChecker::configuration() const {
  if (configuration_positions_.empty()) return nullptr;
  return &ConfigurationIn(*committed_[configuration_positions_.back()])->configuration;
}

bool SafetyChecker::WasMajorityAlone(const Member& member) const {
  return std::ranges::any_of(configuration_positions_, [&](size_t position) {
    return IsMajority(ConfigurationIn(*committed_[position])->configuration,
                      [&](const Member& voter) { return voter == member; });
  });
}

std::vector<const raft::Configuration*> SafetyChecker::PossibleConfigurations() const {
  std::vector<const raft::Configuration*> configurations;
  if (const raft::Configuration* committed = configuration()) configurations.push_back(committed);
  for (size_t index = committed_.size() + 1; index < entries_by_index_.size(); ++index) {
    for (const SeenEntry& seen : entries_by_index_[index]) {
      const raft::ConfigurationEntry* body = ConfigurationIn(*seen.entry);
      if (body != nullptr) configurations.push_back(&body->configuration);
    }
  }
  return configurations;
}

}  // namespace tidemark::safety
