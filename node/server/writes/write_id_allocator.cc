#include "node/server/writes/write_id_allocator.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::server {
namespace {

// The maximum number of ids with unknown outcomes to keep. Beyond it, the state machine drops a
// writer's oldest outcomes.
constexpr size_t kMaxOpenSeqs = 65'536;

}  // namespace

OwnWriter::OwnWriter(const NodeView* node, PeerPort* peers, LogPort* log, StoragePort* storage,
                     EventPort* events, OpeningBits* bits, const WriterNumber& on_disk)
    : node_(*node),
      peers_(*peers),
      log_(*log),
      storage_(*storage),
      events_(*events),
      random_bits_(*bits),
      number_(on_disk.number),
      on_disk_(on_disk) {}

bool OwnWriter::usable() const {
  return writer_ != 0 && node_.state().writers().nodes().Find(writer_) != nullptr;
}

void OwnWriter::Open() {
  TM_ASSERT(!usable() && !opening());
  Abandon();
  ++number_;
  bits_ = random_bits_.Draw();
  opening_ = true;
  question_ = peers_.NewNumber();
  number_durable_ = false;
  retry_at_ = Time::Never();
  appended_in_ = Term();
  number_sequence_ = storage_.Persist(WriterNumber{number_, bits_});
}

bool OwnWriter::Persisted(uint64_t sequence) {
  if (!opening_ || number_durable_ || sequence < number_sequence_) return false;
  number_durable_ = true;
  on_disk_ = {number_, bits_};
  return true;
}

std::optional<RefusalReason> OwnWriter::Propose() {
  TM_ASSERT(opening_);
  if (!number_durable_) return std::nullopt;
  // If the writer's registration has arrived in a snapshot, it is already in the state, and no
  // entry will be applied for it.
  FindOpeningInState();
  if (!opening_) return std::nullopt;
  retry_at_ = node_.NextRetry();
  const Member& self = node_.raft().self();
  raft::Payload command =
      kv::Encode({{}, protocol::OpenWriter{self.id, self.incarnation.value(), number_, bits_}});
  if (node_.leads()) {
    if (appended_in_ == node_.raft().term()) return std::nullopt;
    if (!log_.CanAppend(command)) return log_.WhyRefused(command);
    appended_in_ = node_.raft().term();
    log_.Propose(std::move(command));
    return std::nullopt;
  }
  const NodeId leader = node_.leader();
  if (!leader.empty()) peers_.Ask(leader, question_, ForwardWrite{std::move(command)});
  return std::nullopt;
}

void OwnWriter::Applied(const protocol::OpenWriter& opening, const protocol::Outcome& outcome) {
  if (!IsOwn(opening)) return;
  if (!Remembers(opening)) return RolledBack(opening);
  const bool awaited = opening_ && opening.number == number_;
  if (!awaited) return;
  if (std::holds_alternative<protocol::Opened>(outcome.result)) return Use(outcome.index);
  // The state machine ignored this writer registration, so a snapshot must contain the same or a
  // later one. Look it up.
  FindOpeningInState();
}

// Looks up this node's writer registrations in the state, where a snapshot may have put them. If
// this node's disk has no record of one, the disk was rolled back.
void OwnWriter::FindOpeningInState() {
  std::vector<std::pair<protocol::LogIndex, protocol::OpenWriter>> own;
  node_.state().writers().nodes().ForEach([&](protocol::LogIndex at, const kv::Writer& writer) {
    if (IsOwn(writer.opened_as)) own.emplace_back(at, writer.opened_as);
  });
  for (const auto& [at, opened] : own) {
    if (!Remembers(opened)) return RolledBack(opened);
    if (opening_ && opened.number == number_) Use(at);
  }
}

bool OwnWriter::IsOwn(const protocol::OpenWriter& opening) const {
  const Member& self = node_.raft().self();
  return opening.node == self.id && opening.incarnation == self.incarnation.value();
}

// Returns whether this node's disk has a record of the writer registration `opening`. A
// registration is sent only after its number is on disk, so this is true unless the disk was
// replaced by an older copy.
bool OwnWriter::Remembers(const protocol::OpenWriter& opening) const {
  if (opening.number != on_disk_.number) return opening.number < on_disk_.number;
  return opening.bits == on_disk_.bits;
}

void OwnWriter::RolledBack(const protocol::OpenWriter& opening) {
  TM_ASSERT(IsOwn(opening));
  events_.Report(OpeningForgotten{opening.number, on_disk_.number});
  const Index at = node_.applied();
  storage_.MarkRolledBack({node_.log().TermAt(at), at});
}

void OwnWriter::Use(protocol::LogIndex writer) {
  TM_ASSERT(opening_ && writer != 0);
  opening_ = false;
  writer_ = writer;
}

protocol::WriteId OwnWriter::NewId() {
  TM_ASSERT(usable());
  ReleaseOld();
  const uint64_t seq = next_seq_++;
  TM_ASSERT(open_seqs_.empty() || open_seqs_.back() < seq);
  open_seqs_.push_back(seq);
  return {writer_, seq, open_seqs_.front(), bits_};
}

bool OwnWriter::Issued(const protocol::Command& command) const {
  return !command.has_clients_id && command.id.writer == writer_;
}

// Schedules the release of a write id whose outcome is unknown. That is safe, because the cluster
// never executes a write after dropping its outcome. A later `fate` request gets the answer
// "unknown".
void OwnWriter::ReleaseLater(const protocol::WriteId& id) {
  TM_ASSERT(id.writer == writer_);
  open_until_.emplace_back(node_.now() + node_.options().open_outcome_kept, id.seq);
}

void OwnWriter::ReleaseOld() {
  while (!open_until_.empty() &&
         (open_until_.front().first <= node_.now() || open_until_.size() > kMaxOpenSeqs)) {
    Release(open_until_.front().second);
    open_until_.pop_front();
  }
}

// Removes `seq` from the open writes. It is usually the first, since writes are answered nearly in
// order.
void OwnWriter::Release(uint64_t seq) {
  if (!open_seqs_.empty() && open_seqs_.front() == seq) return open_seqs_.pop_front();
  const auto at = std::lower_bound(open_seqs_.begin(), open_seqs_.end(), seq);
  if (at != open_seqs_.end() && *at == seq) open_seqs_.erase(at);
}

void OwnWriter::Abandon() {
  writer_ = 0;
  open_seqs_.clear();
  open_until_.clear();
}

}  // namespace tidemark::server
