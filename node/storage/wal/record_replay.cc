#include "node/storage/wal/record_replay.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/wal/format.h"

namespace tidemark::storage {
namespace {

absl::Status DataLoss(const std::string& message) { return absl::DataLossError(message); }

std::string DescribeCluster(ClusterId cluster) {
  std::string text = "cluster ";
  AppendHex(cluster.value(), 8, &text);
  return text;
}

// Returns the entry's stamp (random term id), or zero. Only the first entry of a term has one.
raft::TermStamp StampOf(const raft::Entry& entry) {
  if (const auto* no_op = std::get_if<raft::NoOp>(&entry.body)) return no_op->stamp;
  const auto* configuration_entry = ConfigurationIn(entry);
  return configuration_entry == nullptr ? raft::TermStamp() : configuration_entry->stamp;
}

}  // namespace

bool WasForcedOnThisNode(const raft::ConfigurationEntry& entry, const raft::NewIncarnation& self) {
  if (!entry.predecessor || !self.incarnation) return false;
  const std::vector<raft::ConfiguredMember>& members = entry.configuration.members;
  return members.size() == 1 && members[0].node.incarnation == self.incarnation;
}

raft::LogPosition LastLogPosition(const server::RecoveredState& recovered) {
  return recovered.log.empty() ? recovered.log_base : recovered.log.back()->position;
}

raft::LogPosition RecordReplay::last_position() const { return LastLogPosition(recovered_); }

std::optional<Term> RecordReplay::TermAt(Index index) const {
  const uint64_t base_index = recovered_.log_base.index.value();
  if (index < disk_log_base_.index || index > last_position().index) return std::nullopt;
  if (index.value() > base_index) {
    return recovered_.log[index.value() - base_index - 1]->position.term;
  }
  const auto boundary = std::ranges::find_if(
      boundary_entries_.rbegin(), boundary_entries_.rend(),
      [&](const raft::EntryRef& entry) { return entry->position.index <= index; });
  if (boundary != boundary_entries_.rend()) return (*boundary)->position.term;
  if (!is_base_term_known_) return std::nullopt;
  return disk_log_base_.term;
}

void RecordReplay::BeginLogAt(const raft::LogPosition& base) {
  disk_log_base_ = recovered_.log_base = base;
  recovered_.log.clear();
  boundary_entries_.clear();
}

RecordReplay::StampedPosition RecordReplay::StampedPositionAt(Index index) const {
  const std::optional<Term> term = TermAt(index);
  if (!term) return {};
  StampedPosition stamped{{*term, index}, {}};
  for (const raft::EntryRef& entry : boundary_entries_) {
    if (entry->position.index > index) break;
    if (entry->position.term == *term && !stamped.stamp) stamped.stamp = StampOf(*entry);
  }
  return stamped;
}

ClusterId RecordReplay::cluster() const {
  for (auto entry = boundary_entries_.rbegin(); entry != boundary_entries_.rend(); ++entry) {
    if (const auto* configuration_entry = ConfigurationIn(**entry)) {
      return configuration_entry->configuration.cluster;
    }
  }
  return base_cluster_;
}

// Returns the cluster id at `index`, preferably from the next configuration entry. If that entry
// began a new cluster, returns the id of the cluster that it replaced.
ClusterId RecordReplay::ClusterAt(Index index) const {
  ClusterId cluster = base_cluster_;
  for (const raft::EntryRef& entry : boundary_entries_) {
    const auto* configuration_entry = ConfigurationIn(*entry);
    if (configuration_entry == nullptr) continue;
    if (entry->position.index > index) {
      return configuration_entry->predecessor ? configuration_entry->predecessor->cluster
                                              : configuration_entry->configuration.cluster;
    }
    cluster = configuration_entry->configuration.cluster;
  }
  return cluster;
}

absl::Status RecordReplay::BeginSegment(const raft::LogPosition& previous_entry,
                                        ClusterId cluster) {
  if (!has_first_segment_) {
    has_first_segment_ = true;
    BeginLogAt(previous_entry);
    base_cluster_ = cluster;
    return absl::OkStatus();
  }
  if (const ClusterId log_cluster = this->cluster();
      log_cluster && cluster && log_cluster != cluster) {
    return DataLoss(Concat("it belongs to ", DescribeCluster(cluster),
                           ", and the log before it to ", DescribeCluster(log_cluster)));
  }
  if (previous_entry == last_position()) return absl::OkStatus();
  return DataLoss(Concat("it follows on entry ", previous_entry.index.value(), " of term ",
                         previous_entry.term.value(), ", and the log before it ends with entry ",
                         last_position().index.value(), " of term ", last_position().term.value()));
}

absl::Status RecordReplay::ReplayRecord(const server::Record& record) {
  TM_ASSERT(has_first_segment_);
  return std::visit([this](const auto& alternative) { return AddRecord(alternative); }, record);
}

absl::Status RecordReplay::AddRecord(const raft::HardState& hard_state) {
  const Term before = recovered_.hard_state.term;
  if (hard_state.term < before) {
    return DataLoss(
        Concat("the term goes back from ", before.value(), " to ", hard_state.term.value()));
  }
  recovered_.hard_state = hard_state;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const raft::EntryRef& entry) {
  TM_ASSERT(entry != nullptr);
  std::vector<raft::EntryRef>& log = recovered_.log;
  const uint64_t index = entry->position.index.value();
  if (index == 0 || index > last_position().index.value() + 1) {
    return DataLoss(Concat("entry ", index, " stands where at most entry ",
                           last_position().index.value() + 1, " can stand"));
  }
  if (entry->position.index <= recovered_.commit_index) {
    return DataLoss(Concat("entry ", index,
                           " stands there once more, and what stood there up to entry ",
                           recovered_.commit_index.value(), " was committed"));
  }
  const auto* configuration_entry = ConfigurationIn(*entry);
  if (configuration_entry != nullptr) {
    if (absl::Status status = CheckLevelSupported(configuration_entry->configuration);
        !status.ok()) {
      return status;
    }
    absl::Status predecessor_status =
        configuration_entry->predecessor
            ? CheckPredecessor(entry->position, *configuration_entry->predecessor)
            : absl::OkStatus();
    if (!predecessor_status.ok()) return predecessor_status;
  }
  if (index <= recovered_.log_base.index.value()) {
    BeginLogAt({Term(), Index(index - 1)});
    is_base_term_known_ = index == 1;
  }
  const std::optional<Term> before = TermAt(Index(index - 1));
  if (before.has_value() && entry->position.term < *before) {
    return DataLoss(Concat("entry ", index, " has term ", entry->position.term.value(),
                           ", below term ", before->value(), " of the entry before it"));
  }
  log.resize(index - 1 - recovered_.log_base.index.value());
  log.push_back(entry);
  bytes_since_release_ += entry->SizeBytes();
  while (!boundary_entries_.empty() &&
         boundary_entries_.back()->position.index >= entry->position.index) {
    boundary_entries_.pop_back();
  }
  if (before != entry->position.term || !std::holds_alternative<raft::Payload>(entry->body)) {
    boundary_entries_.push_back(entry);
  }
  if (configuration_entry != nullptr &&
      WasForcedOnThisNode(*configuration_entry, recovered_.new_incarnation)) {
    recovered_.quarantine = {};
    recovered_.rolled_back = {};
    recovered_.removal = {};
  }
  return absl::OkStatus();
}

// Checks that the first entry of a forced new cluster, at `position`, directly follows the old
// cluster's last entry as recorded in `predecessor`.
absl::Status RecordReplay::CheckPredecessor(const raft::LogPosition& position,
                                            const raft::PredecessorCluster& predecessor) const {
  const ClusterId previous_cluster = ClusterAt(position.index.Prev());
  const std::optional<Term> term = TermAt(position.index.Prev());
  const bool same_position = predecessor.last_entry.index == position.index.Prev() &&
                             (!term.has_value() || *term == predecessor.last_entry.term);
  if (same_position && (!previous_cluster || previous_cluster == predecessor.cluster)) {
    return absl::OkStatus();
  }
  return DataLoss(Concat("entry ", position.index.value(), " takes the place of ",
                         DescribeCluster(predecessor.cluster), " behind its entry ",
                         predecessor.last_entry.index.value(), " of term ",
                         predecessor.last_entry.term.value(),
                         ", which is not what stands before it"));
}

absl::Status RecordReplay::AddRecord(const server::WriterRegistrationRecord& registration) {
  const uint64_t before = recovered_.writer_registration.number;
  if (registration.number < before) {
    return DataLoss(Concat("the number of the node's writer goes back from ", before, " to ",
                           registration.number));
  }
  recovered_.writer_registration = registration;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const raft::LogBase& base) {
  if (base.position.index < recovered_.commit_index) {
    return DataLoss(Concat("the log is to go on behind entry ", base.position.index.value(),
                           ", and what stood there up to entry ", recovered_.commit_index.value(),
                           " was committed"));
  }
  if (base.cluster) base_cluster_ = base.cluster;
  BeginLogAt(base.position);
  is_base_term_known_ = true;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const server::QuarantineRecord& quarantine) {
  recovered_.quarantine = quarantine;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const server::RollbackRecord& rolled_back) {
  recovered_.rolled_back = rolled_back;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const server::RemovalRecord& removal) {
  recovered_.removal = removal;
  return absl::OkStatus();
}

// Resets term and vote if the node's identity (incarnation) has changed. Each segment repeats this
// record, so a repetition must not reset them.
absl::Status RecordReplay::AddRecord(const raft::NewIncarnation& new_incarnation) {
  if (new_incarnation != recovered_.new_incarnation) recovered_.hard_state = {};
  recovered_.new_incarnation = new_incarnation;
  return absl::OkStatus();
}

// The commit index is written after the entries that it covers, so a commit index beyond the log's
// end means lost data.
absl::Status RecordReplay::AddRecord(const server::CommitHint& hint) {
  if (hint.index > last_position().index) {
    return DataLoss(Concat("the log ends with entry ", last_position().index.value(),
                           " here, and was committed up to entry ", hint.index.value(),
                           ": its end is lost"));
  }
  recovered_.commit_index = std::max(recovered_.commit_index, hint.index);
  return absl::OkStatus();
}

absl::Status RecordReplay::CheckCluster(const raft::Snapshot& snapshot) const {
  const ClusterId log_cluster = ClusterAt(snapshot.last_included.index);
  const ClusterId snapshot_cluster = snapshot.configuration.cluster;
  if (!log_cluster || !snapshot_cluster || log_cluster == snapshot_cluster) return absl::OkStatus();
  return DataLoss(Concat("the log belongs to ", DescribeCluster(log_cluster), " at entry ",
                         snapshot.last_included.index.value(), ", and the snapshot up to there to ",
                         DescribeCluster(snapshot_cluster),
                         ": one of the two was put here from elsewhere"));
}

std::vector<raft::EntryRef> RecordReplay::ReleaseCommitted(Index last_index,
                                                           uint64_t resident_bytes) {
  if (!MayRelease(resident_bytes)) return {};
  bytes_since_release_ = 0;
  last_index = std::min(last_index, recovered_.commit_index);
  std::vector<raft::EntryRef>& log = recovered_.log;
  auto end = log.end();
  for (uint64_t retained_bytes = 0; end != log.begin() && (retained_bytes <= resident_bytes ||
                                                           end[-1]->position.index > last_index);) {
    retained_bytes += (*--end)->SizeBytes();
  }
  std::vector<raft::EntryRef> released(std::make_move_iterator(log.begin()),
                                       std::make_move_iterator(end));
  log.erase(log.begin(), end);
  if (!released.empty()) recovered_.log_base = released.back()->position;
  return released;
}

std::optional<RecordReplay::StampedPosition> RecordReplay::MatchSnapshot(
    const std::optional<raft::Snapshot>& snapshot) const {
  const raft::LogPosition last_included = snapshot ? snapshot->last_included : raft::LogPosition();
  const bool has_entry = recovered_.commit_index >= last_included.index &&
                         TermAt(last_included.index) == last_included.term;
  if (!has_entry || (snapshot && !CheckCluster(*snapshot).ok())) return std::nullopt;
  return StampedPositionAt(last_included.index);
}

absl::StatusOr<RecordReplay::ReplayedLog> RecordReplay::Finish(
    const std::optional<raft::Snapshot>& snapshot) {
  const raft::LogPosition last_included = snapshot ? snapshot->last_included : raft::LogPosition();
  if (disk_log_base_.index > last_included.index) {
    return DataLoss(Concat(
        "its log begins behind entry ", disk_log_base_.index.value(),
        ", and what came before should be in a snapshot, but ",
        snapshot ? Concat("the one that is there ends with entry ", last_included.index.value())
                 : std::string("there is none"),
        ": a snapshot is missing, or an earlier segment"));
  }
  if (snapshot) {
    if (absl::Status status = CheckCluster(*snapshot); !status.ok()) return status;
  }
  ReplayedLog result;
  result.cluster = cluster();
  if (!result.cluster && snapshot) result.cluster = snapshot->configuration.cluster;
  for (const raft::EntryRef& entry : boundary_entries_) {
    const auto* configuration_entry = ConfigurationIn(*entry);
    if (configuration_entry == nullptr || !configuration_entry->predecessor) continue;
    result.predecessors.push_back(configuration_entry->predecessor->cluster);
  }
  result.last_common_entry =
      StampedPositionAt(std::min(recovered_.commit_index, last_included.index));
  result.was_reset = TermAt(last_included.index) != last_included.term;
  std::vector<raft::EntryRef>& log = recovered_.log;
  if (result.was_reset) {
    recovered_.log_base = last_included;
    log.clear();
  } else if (!is_base_term_known_ && recovered_.log_base == disk_log_base_) {
    recovered_.log_base = log.front()->position;
    log.erase(log.begin());
  }
  is_base_term_known_ = true;
  recovered_.snapshot = snapshot;
  recovered_.commit_index = std::max(recovered_.commit_index, last_included.index);
  result.recovered = std::move(recovered_);
  return result;
}

}  // namespace tidemark::storage
