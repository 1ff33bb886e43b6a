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

absl::Status Loss(const std::string& what) { return absl::DataLossError(what); }

std::string Name(ClusterId cluster) {
  std::string text = "cluster ";
  AppendHex(cluster.value(), 8, &text);
  return text;
}

// Returns the entry's stamp (random term id), or zero. Only the first entry of a term has one.
raft::Stamp StampIn(const raft::Entry& entry) {
  if (const auto* start = std::get_if<raft::NoOp>(&entry.body)) return start->stamp;
  const auto* body = ConfigurationIn(entry);
  return body == nullptr ? raft::Stamp() : body->stamp;
}

}  // namespace

bool IsForcedHere(const raft::ConfigurationEntry& entry, const raft::NewIncarnation& self) {
  if (!entry.predecessor || !self.incarnation) return false;
  const std::vector<raft::ConfiguredMember>& members = entry.configuration.members;
  return members.size() == 1 && members[0].node.incarnation == self.incarnation;
}

raft::LogPosition LastOf(const server::Recovered& recovered) {
  return recovered.log.empty() ? recovered.log_base : recovered.log.back()->at;
}

raft::LogPosition RecordReplay::last() const { return LastOf(recovered_); }

std::optional<Term> RecordReplay::TermAt(Index index) const {
  const uint64_t base = recovered_.log_base.index.value();
  if (index < first_base_.index || index > last().index) return std::nullopt;
  if (index.value() > base) return recovered_.log[index.value() - base - 1]->at.term;
  const auto mark =
      std::ranges::find_if(marks_.rbegin(), marks_.rend(),
                           [&](const raft::EntryRef& entry) { return entry->at.index <= index; });
  if (mark != marks_.rend()) return (*mark)->at.term;
  if (!base_term_known_) return std::nullopt;
  return first_base_.term;
}

void RecordReplay::BeginLogAt(const raft::LogPosition& base) {
  first_base_ = recovered_.log_base = base;
  recovered_.log.clear();
  marks_.clear();
}

RecordReplay::Stamped RecordReplay::StampedAt(Index index) const {
  const std::optional<Term> term = TermAt(index);
  if (!term) return {};
  Stamped stamped{{*term, index}, {}};
  for (const raft::EntryRef& entry : marks_) {
    if (entry->at.index > index) break;
    if (entry->at.term == *term && !stamped.stamp) stamped.stamp = StampIn(*entry);
  }
  return stamped;
}

ClusterId RecordReplay::cluster() const {
  for (auto entry = marks_.rbegin(); entry != marks_.rend(); ++entry) {
    if (const auto* body = ConfigurationIn(**entry)) return body->configuration.cluster;
  }
  return base_cluster_;
}

// Returns the cluster id at `index`, preferably from the next configuration entry. If that entry
// began a new cluster, returns the id of the cluster that it replaced.
ClusterId RecordReplay::ClusterAt(Index index) const {
  ClusterId cluster = base_cluster_;
  for (const raft::EntryRef& entry : marks_) {
    const auto* body = ConfigurationIn(*entry);
    if (body == nullptr) continue;
    if (entry->at.index > index) {
      return body->predecessor ? body->predecessor->cluster : body->configuration.cluster;
    }
    cluster = body->configuration.cluster;
  }
  return cluster;
}

absl::Status RecordReplay::BeginSegment(const raft::LogPosition& before, ClusterId cluster) {
  if (!begun_) {
    begun_ = true;
    BeginLogAt(before);
    base_cluster_ = cluster;
    return absl::OkStatus();
  }
  if (const ClusterId known = this->cluster(); known && cluster && known != cluster) {
    return Loss(
        Concat("it belongs to ", Name(cluster), ", and the log before it to ", Name(known)));
  }
  if (before == last()) return absl::OkStatus();
  return Loss(Concat("it follows on entry ", before.index.value(), " of term ", before.term.value(),
                     ", and the log before it ends with entry ", last().index.value(), " of term ",
                     last().term.value()));
}

absl::Status RecordReplay::Add(const server::Record& record) {
  TM_ASSERT(begun_);
  return std::visit([this](const auto& r) { return AddRecord(r); }, record);
}

absl::Status RecordReplay::AddRecord(const raft::HardState& hard_state) {
  const Term before = recovered_.hard_state.term;
  if (hard_state.term < before) {
    return Loss(
        Concat("the term goes back from ", before.value(), " to ", hard_state.term.value()));
  }
  recovered_.hard_state = hard_state;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const raft::EntryRef& entry) {
  TM_ASSERT(entry != nullptr);
  std::vector<raft::EntryRef>& log = recovered_.log;
  const uint64_t index = entry->at.index.value();
  if (index == 0 || index > last().index.value() + 1) {
    return Loss(Concat("entry ", index, " stands where at most entry ", last().index.value() + 1,
                       " can stand"));
  }
  if (entry->at.index <= recovered_.committed) {
    return Loss(Concat("entry ", index,
                       " stands there once more, and what stood there up to entry ",
                       recovered_.committed.value(), " was committed"));
  }
  const auto* body = ConfigurationIn(*entry);
  if (body != nullptr) {
    if (absl::Status known = CheckLevel(body->configuration); !known.ok()) return known;
    absl::Status follows =
        body->predecessor ? CheckPredecessor(entry->at, *body->predecessor) : absl::OkStatus();
    if (!follows.ok()) return follows;
  }
  if (index <= recovered_.log_base.index.value()) {
    BeginLogAt({Term(), Index(index - 1)});
    base_term_known_ = index == 1;
  }
  const std::optional<Term> before = TermAt(Index(index - 1));
  if (before.has_value() && entry->at.term < *before) {
    return Loss(Concat("entry ", index, " has term ", entry->at.term.value(), ", below term ",
                       before->value(), " of the entry before it"));
  }
  log.resize(index - 1 - recovered_.log_base.index.value());
  log.push_back(entry);
  added_bytes_ += entry->SizeBytes();
  while (!marks_.empty() && marks_.back()->at.index >= entry->at.index) marks_.pop_back();
  if (before != entry->at.term || !std::holds_alternative<raft::Payload>(entry->body)) {
    marks_.push_back(entry);
  }
  if (body != nullptr && IsForcedHere(*body, recovered_.new_incarnation)) {
    recovered_.quarantine = {};
    recovered_.rolled_back = {};
    recovered_.removal = {};
  }
  return absl::OkStatus();
}

// Checks that the first entry of a forced new cluster, at `at`, directly follows the old cluster's
// last entry as recorded in `predecessor`.
absl::Status RecordReplay::CheckPredecessor(const raft::LogPosition& at,
                                            const raft::Predecessor& predecessor) const {
  const ClusterId before = ClusterAt(at.index.Prev());
  const std::optional<Term> term = TermAt(at.index.Prev());
  const bool same_place = predecessor.last.index == at.index.Prev() &&
                          (!term.has_value() || *term == predecessor.last.term);
  if (same_place && (!before || before == predecessor.cluster)) return absl::OkStatus();
  return Loss(Concat("entry ", at.index.value(), " takes the place of ", Name(predecessor.cluster),
                     " behind its entry ", predecessor.last.index.value(), " of term ",
                     predecessor.last.term.value(), ", which is not what stands before it"));
}

absl::Status RecordReplay::AddRecord(const server::WriterNumber& number) {
  const uint64_t before = recovered_.writer_number.number;
  if (number.number < before) {
    return Loss(
        Concat("the number of the node's writer goes back from ", before, " to ", number.number));
  }
  recovered_.writer_number = number;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const raft::LogBase& base) {
  if (base.position.index < recovered_.committed) {
    return Loss(Concat("the log is to go on behind entry ", base.position.index.value(),
                       ", and what stood there up to entry ", recovered_.committed.value(),
                       " was committed"));
  }
  if (base.cluster) base_cluster_ = base.cluster;
  BeginLogAt(base.position);
  base_term_known_ = true;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const server::Quarantine& quarantine) {
  recovered_.quarantine = quarantine;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const server::RolledBack& rolled_back) {
  recovered_.rolled_back = rolled_back;
  return absl::OkStatus();
}

absl::Status RecordReplay::AddRecord(const server::Removal& removal) {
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
  if (hint.index > last().index) {
    return Loss(Concat("the log ends with entry ", last().index.value(),
                       " here, and was committed up to entry ", hint.index.value(),
                       ": its end is lost"));
  }
  recovered_.committed = std::max(recovered_.committed, hint.index);
  return absl::OkStatus();
}

absl::Status RecordReplay::CheckCluster(const raft::Snapshot& snapshot) const {
  const ClusterId named = ClusterAt(snapshot.last_included.index);
  const ClusterId found = snapshot.configuration.cluster;
  if (!named || !found || named == found) return absl::OkStatus();
  return Loss(Concat("the log belongs to ", Name(named), " at entry ",
                     snapshot.last_included.index.value(), ", and the snapshot up to there to ",
                     Name(found), ": one of the two was put here from elsewhere"));
}

std::vector<raft::EntryRef> RecordReplay::Release(Index last, uint64_t kept_bytes) {
  if (!MayRelease(kept_bytes)) return {};
  added_bytes_ = 0;
  last = std::min(last, recovered_.committed);
  std::vector<raft::EntryRef>& log = recovered_.log;
  auto end = log.end();
  for (uint64_t kept = 0; end != log.begin() && (kept <= kept_bytes || end[-1]->at.index > last);) {
    kept += (*--end)->SizeBytes();
  }
  std::vector<raft::EntryRef> released(std::make_move_iterator(log.begin()),
                                       std::make_move_iterator(end));
  log.erase(log.begin(), end);
  if (!released.empty()) recovered_.log_base = released.back()->at;
  return released;
}

std::optional<RecordReplay::Stamped> RecordReplay::Continues(
    const std::optional<raft::Snapshot>& snapshot) const {
  const raft::LogPosition included = snapshot ? snapshot->last_included : raft::LogPosition();
  const bool has_it =
      recovered_.committed >= included.index && TermAt(included.index) == included.term;
  if (!has_it || (snapshot && !CheckCluster(*snapshot).ok())) return std::nullopt;
  return StampedAt(included.index);
}

absl::StatusOr<RecordReplay::Result> RecordReplay::Finish(
    const std::optional<raft::Snapshot>& snapshot) {
  const raft::LogPosition included = snapshot ? snapshot->last_included : raft::LogPosition();
  if (first_base_.index > included.index) {
    return Loss(
        Concat("its log begins behind entry ", first_base_.index.value(),
               ", and what came before should be in a snapshot, but ",
               snapshot ? Concat("the one that is there ends with entry ", included.index.value())
                        : std::string("there is none"),
               ": a snapshot is missing, or an earlier segment"));
  }
  if (snapshot) {
    if (absl::Status same = CheckCluster(*snapshot); !same.ok()) return same;
  }
  Result result;
  result.cluster = cluster();
  if (!result.cluster && snapshot) result.cluster = snapshot->configuration.cluster;
  for (const raft::EntryRef& entry : marks_) {
    const auto* body = ConfigurationIn(*entry);
    if (body == nullptr || !body->predecessor) continue;
    result.predecessors.push_back(body->predecessor->cluster);
  }
  result.shared = StampedAt(std::min(recovered_.committed, included.index));
  result.reset = TermAt(included.index) != included.term;
  std::vector<raft::EntryRef>& log = recovered_.log;
  if (result.reset) {
    recovered_.log_base = included;
    log.clear();
  } else if (!base_term_known_ && recovered_.log_base == first_base_) {
    recovered_.log_base = log.front()->at;
    log.erase(log.begin());
  }
  base_term_known_ = true;
  recovered_.snapshot = snapshot;
  recovered_.committed = std::max(recovered_.committed, included.index);
  result.recovered = std::move(recovered_);
  return result;
}

}  // namespace tidemark::storage
