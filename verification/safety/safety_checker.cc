#include "verification/safety/safety_checker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "verification/safety/term_history.h"

namespace tidemark::safety {

using check::Violation;

namespace {

std::string At(raft::LogPosition at) {
  return absl::StrCat("index ", at.index.value(), " of term ", at.term.value());
}

using Members = std::vector<raft::ConfiguredMember>;

std::set<Member> VotersAmong(const Members& members) {
  std::set<Member> voters;
  for (const raft::ConfiguredMember& member : members) {
    if (member.votes()) voters.insert(member.node);
  }
  return voters;
}

// Returns how many voters count, and how many there are. One that is listed twice is one voter.
std::pair<size_t, size_t> CountVoters(const Members& members, Counts counts) {
  size_t some = 0;
  size_t all = 0;
  for (auto member = members.begin(); member != members.end(); ++member) {
    const bool listed = std::any_of(members.begin(), member, [&](const auto& earlier) {
      return earlier.votes() && earlier.node == member->node;
    });
    if (!member->votes() || listed) continue;
    ++all;
    if (counts(member->node)) ++some;
  }
  return {some, all};
}

std::set<Member> AllIn(const raft::Configuration& configuration) {
  std::set<Member> all;
  for (const raft::ConfiguredMember& member : configuration.members) all.insert(member.node);
  if (!configuration.former) return all;
  for (const raft::ConfiguredMember& member : configuration.former->members) {
    all.insert(member.node);
  }
  return all;
}

}  // namespace

bool IsMajority(const raft::Configuration& configuration, Counts counts) {
  const auto [some, all] = CountVoters(configuration.members, counts);
  if (!configuration.former) return 2 * some > all;
  const auto [former, all_former] = CountVoters(configuration.former->members, counts);
  return 2 * some > all && 2 * former > all_former;
}

std::string TallyText(const raft::Configuration& configuration, Counts counts) {
  const auto [some, all] = CountVoters(configuration.members, counts);
  std::string text = absl::StrCat(some, " of ", all, " voters");
  if (!configuration.former) return text;
  const auto [former, all_former] = CountVoters(configuration.former->members, counts);
  absl::StrAppend(&text, " and ", former, " of ", all_former, " former ones");
  return text;
}

void SafetyChecker::Fail(std::string check, std::string text) {
  if (!violation_) violation_ = Violation{std::move(check), std::move(text)};
}

SafetyChecker::Seen* SafetyChecker::Find(raft::LogPosition at) {
  for (Seen& seen : seen_[at.index.value()]) {
    if (seen.entry->at.term == at.term) return &seen;
  }
  return nullptr;
}

// By induction over the index: if there is only one entry for each (index, term), and only one term
// before it, then two logs that agree at a position agree in everything before it.
void SafetyChecker::Append(const NodeId& node, const raft::EntryRef& entry, Term prev_term) {
  const raft::LogPosition at = entry->at;
  if (seen_.size() <= at.index.value()) seen_.resize(at.index.value() + 1);
  const Seen* seen = Find(at);
  if (seen == nullptr) {
    seen_[at.index.value()].push_back({entry, prev_term});
    const std::optional<raft::Stamp> stamp = StampIn(*entry);
    if (stamp && prev_term != at.term) stamps_.emplace(at.term, *stamp);
    return;
  }
  if (seen->prev_term != prev_term) {
    return Fail(
        "Log Matching",
        absl::StrCat(node, " has ", At(at), " after an entry of term ", prev_term.value(),
                     ", but another log has it after one of term ", seen->prev_term.value()));
  }
  if (*seen->entry == *entry) return;
  Fail("Log Matching",
       absl::StrCat("the entry of ", node, " at ", At(at), " differs from another log's"));
}

void SafetyChecker::AppendAsLeader(const NodeId& node, Index index, Index last) {
  if (index == last.Next()) return;
  Fail("Leader Append-Only", absl::StrCat(node, " leads with a log up to index ", last.value(),
                                          " but wrote index ", index.value()));
}

void SafetyChecker::Lead(const Member& node, Term term, const raft::Log& log) {
  const auto [known, is_new] = leaders_.emplace(term, node);
  if (!is_new && known->second != node) {
    return Fail("Election Safety", absl::StrCat("both ", known->second.id, " and ", node.id,
                                                " lead in term ", term.value()));
  }
  if (committed_.empty()) return;
  const raft::LogPosition last = committed_.back()->at;
  // The leader of an older term may lack it, because it was elected earlier.
  if (term < last.term || log.Matches(last)) return;
  Fail("Leader Completeness", absl::StrCat(node.id, " leads in term ", term.value(), " without ",
                                           At(last), ", which is committed"));
}

bool SafetyChecker::Commit(const NodeId& node, const raft::EntryRef& entry) {
  const uint64_t index = entry->at.index.value();
  if (index <= committed_.size()) {
    const raft::EntryRef& known = committed_[index - 1];
    if (known != entry && *known != *entry) {
      Fail("State Machine Safety",
           absl::StrCat(node, " has ", At(entry->at),
                        " as committed, but another node has committed ", At(known->at)));
    }
    return false;
  }
  if (index != committed_.size() + 1) {
    Fail("State Machine Safety",
         absl::StrCat(node, " committed index ", index, " before the entries that precede it"));
    return false;
  }
  committed_.push_back(entry);
  if (const raft::ConfigurationEntry* body = ConfigurationIn(*entry)) {
    const raft::Configuration* const before = configuration();
    configurations_.push_back(committed_.size() - 1);
    if (before != nullptr) CheckChange(*before, body->configuration);
  }
  return true;
}

// The voters change in two steps: first both sets decide together, then the new one alone (§6). And
// who has left does not come back under the same identity, since it may have been told to forget
// its promises.
void SafetyChecker::CheckChange(const raft::Configuration& before,
                                const raft::Configuration& after) {
  if (after.cluster != before.cluster) {  // a forced cluster begins anew
    removed_.clear();
    return;
  }
  const Members& predecessors = after.former ? after.former->members : after.members;
  const bool one_by_one = !before.former || !after.former;
  if (!one_by_one || VotersAmong(predecessors) != VotersAmong(before.members)) {
    Fail("Joint Consensus", absl::StrCat("the configuration at index ", committed_.size(),
                                         " has other voters than the one before it"));
  }
  const std::set<Member> now = AllIn(after);
  for (const Member& member : AllIn(before)) {
    if (!now.contains(member)) removed_.insert(member);
  }
  for (const Member& member : now) {
    if (!removed_.contains(member)) continue;
    Fail("Joint Consensus", absl::StrCat("at index ", committed_.size(), " an incarnation of ",
                                         member.id, " is a member that had left the cluster"));
  }
}

void SafetyChecker::CommitBySnapshot(const NodeId& node, Index index) {
  if (index.value() <= committed_.size()) return;
  Fail("State Machine Safety",
       absl::StrCat(node, " has a snapshot up to index ", index.value(), ", but only ",
                    committed_.size(), " entries were ever committed"));
}

void SafetyChecker::State(const NodeId& node, Index applied, uint64_t hash) {
  const auto [known, is_new] = states_.emplace(applied, hash);
  if (is_new || known->second == hash) return;
  Fail("State Machine Safety", absl::StrCat("the state of ", node, " at index ", applied.value(),
                                            " differs from another node's state at this index"));
}

protocol::Session SafetyChecker::SessionOf(const raft::Entry& entry) const {
  const raft::Configuration* configuration = this->configuration();
  const auto stamp = stamps_.find(entry.at.term);
  return {configuration == nullptr ? 0 : configuration->cluster.value(), entry.at.index.value(),
          entry.at.term.value(), stamp == stamps_.end() ? 0 : stamp->second.value()};
}

bool SafetyChecker::EverHeld(const protocol::Session& session) const {
  if (session.index >= seen_.size()) return false;
  for (const Seen& seen : seen_[session.index]) {
    if (SessionOf(*seen.entry) == session) return true;
  }
  return false;
}

std::optional<protocol::Session> SafetyChecker::NotCommitted(uint64_t index) const {
  if (index <= committed_.size() || index >= seen_.size() || seen_[index].empty()) {
    return std::nullopt;
  }
  return SessionOf(*seen_[index].back().entry);
}

const raft::Configuration* SafetyChecker::configuration() const {
  if (configurations_.empty()) return nullptr;
  return &ConfigurationIn(*committed_[configurations_.back()])->configuration;
}

bool SafetyChecker::WasMajorityAlone(const Member& member) const {
  return std::any_of(configurations_.begin(), configurations_.end(), [&](size_t at) {
    return IsMajority(ConfigurationIn(*committed_[at])->configuration,
                      [&](const Member& one) { return one == member; });
  });
}

std::vector<const raft::Configuration*> SafetyChecker::PerhapsInForce() const {
  std::vector<const raft::Configuration*> all;
  if (const raft::Configuration* committed = configuration()) all.push_back(committed);
  for (size_t index = committed_.size() + 1; index < seen_.size(); ++index) {
    for (const Seen& seen : seen_[index]) {
      const raft::ConfigurationEntry* body = ConfigurationIn(*seen.entry);
      if (body != nullptr) all.push_back(&body->configuration);
    }
  }
  return all;
}

}  // namespace tidemark::safety
