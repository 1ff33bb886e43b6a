#include "client_cli/record/replay_model.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// With a longer lag, a node may miss its leader's heartbeats.
constexpr Duration kMaxHarmlessLag = Duration::Millis(100);
// Estimates of how long a hold lasts before the follower starts an election.
constexpr Duration kWriteTime = Duration::Millis(10), kWaitTime = Duration::Millis(100);
constexpr Duration kShortestElectionTimeout = Duration::Millis(150);

}  // namespace

ReplayModel::ReplayModel(const SessionLog& log, std::vector<std::string>* lines)
    : log_(log), lines_(*lines), faults_(log.delay) {
  for (const std::string& node : log.nodes) faults_.AddNode(node);
  if (log.delay != Duration::Millis(1)) AddLine(FormatFault(cluster::Delay{log.delay}));
  FindRoles(GroupOf(log.first_leader.empty() ? log.nodes.front() : log.first_leader));
}

void ReplayModel::FollowLeader(const std::string& leader) {
  if (leader.empty() || !CanLead(leader)) return;
  if (has_leader_ && leader != leader_) {
    // No fault has caused this election, so the replay will lack it.
    std::swap(roles_[leader], roles_[leader_]);
    std::swap(known_writes_[leader], known_writes_[leader_]);
    leader_ = leader;
    last_change_line_ = lines_.size();
  }
  // A lagging node may or may not lead, so no group is sure to have the leader.
  const bool has_long_lag = std::ranges::any_of(faults_.link_delays(), [&](const auto& delay) {
    return delay.second - log_.delay > kMaxHarmlessLag;
  });
  if (!has_leader_ && !has_long_lag && !ProvokesElections()) FindRoles(GroupOf(leader));
}

void ReplayModel::FindRoles(const std::vector<std::string>& nodes) {
  const std::string among = roles_.empty() ? "" : Concat(R"(, "among": )", ListRoles(nodes));
  const std::string suffix = ++election_count_ == 1 ? "" : Concat(election_count_);
  constexpr std::string_view kLetters = "LABCDEFGH";
  for (size_t i = 0; i < nodes.size(); ++i) {
    roles_[nodes[i]] = i < kLetters.size() ? Concat("$", kLetters.substr(i, 1), suffix)
                                           : Concat("$N", i, "_", suffix);
    known_writes_.erase(nodes[i]);
  }
  last_change_line_ = AddLine(Concat(R"({"roles": )", ListRoles(nodes), among, "}"));
  leader_ = nodes.front();
  has_leader_ = true;
}

void ReplayModel::Inject(cluster::Fault fault) {
  const bool is_hold = std::holds_alternative<cluster::HoldEntries>(fault);
  const bool is_partition = std::holds_alternative<cluster::Partition>(fault);
  const bool is_heal = std::holds_alternative<cluster::Heal>(fault);
  const bool is_restart = std::holds_alternative<cluster::Restart>(fault);
  const auto* const delay = std::get_if<cluster::Delay>(&fault);
  const bool is_lag = delay != nullptr && !delay->link.empty();
  if (is_lag) RemovePauseAfterFault();
  const Isolation isolation = {write_count(),
                               ProvokesElections() ? std::nullopt : std::optional(AddLine(""))};
  const std::vector<std::string> old_group = GroupOf(leader_);
  const cluster::FaultState old_faults = faults_;
  if (faults_.entry_holds().empty()) held_for_ = {};
  faults_.Apply(fault);

  // A node that comes back may depose the leader, unless it was only held.
  const bool has_new_peer = std::ranges::any_of(log_.nodes, [&](const std::string& node) {
    const cluster::Link link = {leader_, node};
    return (old_faults.IsCut(link) && !faults_.IsCut(link)) ||
           old_faults.DelayOf(link) - faults_.DelayOf(link) > kMaxHarmlessLag;
  });
  has_leader_ &=
      CanLead(leader_) && !has_new_peer && !is_restart && (is_hold || !ProvokesElections());
  std::erase_if(isolations_, [&](const auto& entry) {
    return !is_hold && (is_heal || is_restart || !faults_.entry_holds().contains(entry.first));
  });
  for (const std::string& node : old_group) {
    const bool is_isolated = faults_.entry_holds().contains(node) || faults_.IsCut({leader_, node});
    if (is_isolated && has_leader_) isolations_.try_emplace(node, isolation);
  }

  for (std::string* const node : NodeNamesIn(&fault)) *node = RoleOf(*node);
  last_change_line_ = AddLine(FormatFault(fault));
  // A replay fails if nothing happens during such a fault. AddWrite removes the pause again.
  if (is_partition || is_lag || std::holds_alternative<cluster::Kill>(fault)) AddLine(PauseLine());
}

void ReplayModel::RemovePauseAfterFault() {
  if (lines_.size() == last_change_line_ + 2 && lines_.back() == PauseLine()) lines_.pop_back();
}

size_t ReplayModel::AddWrite() {
  RemovePauseAfterFault();
  Spend(kWriteTime);
  write_lines_.push_back(AddLine(""));
  return write_count();
}

void ReplayModel::OnWait(const std::string& node) {
  if (node != leader_) Spend(kWaitTime);
}

void ReplayModel::Spend(Duration duration) {
  held_for_.us += duration.us;
  if (ProvokesElections() && held_for_ > kShortestElectionTimeout) has_leader_ = false;
}

void ReplayModel::OnRead(const std::string& node) {
  const auto hold = faults_.entry_holds().find(node);
  if (hold == faults_.entry_holds().end() || !hold->second) return;
  faults_.EndEntryHold(node);
  isolations_.erase(node);
}

void ReplayModel::CatchUp(const std::string& node) {
  if (node == leader_ || !ReachesLeader(node) || known_writes_[node] == write_count()) return;
  AddLine(PauseLine());
  for (const std::string& peer : GroupOf(leader_)) OnCaughtUp(peer, write_count());
  has_leader_ &= !ProvokesElections();
}

std::optional<size_t> ReplayModel::PinWritesAt(const std::string& node) {
  const auto [count, pause_line] = isolations_.at(node);
  if (known_writes_[node] >= count) return count;
  if (!pause_line) return std::nullopt;
  lines_[*pause_line] = PauseLine();
  return count;
}

void ReplayModel::HoldSince(size_t write_number, const std::string& node) {
  if (write_number == 0 || write_lines_[write_number - 1] < last_change_line_) return;
  if (!CanHold(node) || GroupOf(leader_).size() < std::max<size_t>(log_.nodes.size(), 3)) return;
  last_change_line_ = lines_.size();
  lines_[write_lines_[write_number - 1]] = FormatFault(cluster::HoldEntries{RoleOf(node), true});
}

bool ReplayModel::ReachesLeader(const std::string& node) const {
  return has_leader_ && IsConnected(leader_, node);
}

bool ReplayModel::CanHold(const std::string& node) const {
  return log_.has_entries && node != leader_ && ReachesLeader(node) &&
         faults_.DelayOf({leader_, node}) == log_.delay;
}

std::string ReplayModel::ReadBackLine() const {
  if (!has_leader_ || !faults_.entry_holds().empty()) return "";
  return Concat(R"({"read_back": )", ListRoles(GroupOf(leader_)), "}");
}

std::vector<std::string> ReplayModel::GroupOf(const std::string& node) const {
  std::vector<std::string> group = {node};
  for (const std::string& peer : log_.nodes) {
    const bool is_held = faults_.entry_holds().contains(peer);
    if (peer != node && !is_held && IsConnected(node, peer)) group.push_back(peer);
  }
  return group;
}

bool ReplayModel::IsConnected(const std::string& from, const std::string& to) const {
  return faults_.IsInCondition(to, cluster::FaultState::NodeCondition::kRunning) &&
         !faults_.IsCut({from, to}) && faults_.DelayOf({from, to}) - log_.delay <= kMaxHarmlessLag;
}

bool ReplayModel::CanLead(const std::string& node) const {
  return IsConnected(node, node) && !faults_.entry_holds().contains(node) &&
         2 * GroupOf(node).size() > log_.nodes.size();
}

// Only Tidemark's followers get their heartbeats during a hold (cluster/entry_holds.h).
bool ReplayModel::ProvokesElections() const {
  return log_.has_votes && !log_.is_tidemark &&
         !(faults_.entry_holds().empty() && faults_.link_delays().empty());
}

std::string ReplayModel::ListRoles(const std::vector<std::string>& nodes) const {
  const auto add_role = [this](std::string* out, const std::string& node) { *out += RoleOf(node); };
  return Concat("[\"", absl::StrJoin(nodes, "\", \"", add_role), "\"]");
}

// Long enough for a heartbeat to tell the followers of a commit.
std::string ReplayModel::PauseLine() const {
  return Concat(R"({"advance_ms": )", 490 + 10 * log_.delay.ToMillis(), "}");
}

size_t ReplayModel::AddLine(std::string line) {
  lines_.push_back(std::move(line));
  return lines_.size() - 1;
}

}  // namespace tidemark::cli
