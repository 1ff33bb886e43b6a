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
constexpr size_t kMaxDelayedReleases = 65'536;

}  // namespace

WriteIdAllocator::WriteIdAllocator(const NodeView* node, PeerPort* peer_port, LogPort* log_port,
                                   StoragePort* storage_port, EventPort* event_port,
                                   WriterSecretGenerator* secret_generator,
                                   const WriterRegistrationRecord& durable_registration)
    : node_(*node),
      peer_port_(*peer_port),
      log_port_(*log_port),
      storage_port_(*storage_port),
      event_port_(*event_port),
      secret_generator_(*secret_generator),
      registration_number_(durable_registration.number),
      durable_registration_(durable_registration) {}

bool WriteIdAllocator::is_registered() const {
  return writer_id_ != 0 && node_.state().writers().nodes().Find(writer_id_) != nullptr;
}

void WriteIdAllocator::BeginRegistration() {
  TM_ASSERT(!is_registered() && !is_registering());
  AbandonWriter();
  ++registration_number_;
  secret_bits_ = secret_generator_.Generate();
  is_registering_ = true;
  forward_request_number_ = peer_port_.NewRequestNumber();
  is_number_durable_ = false;
  retry_at_ = Time::Never();
  appended_in_term_ = Term();
  registration_batch_number_ =
      storage_port_.Persist(WriterRegistrationRecord{registration_number_, secret_bits_});
}

bool WriteIdAllocator::OnPersisted(uint64_t batch_number) {
  if (!is_registering_ || is_number_durable_ || batch_number < registration_batch_number_) {
    return false;
  }
  is_number_durable_ = true;
  durable_registration_ = {registration_number_, secret_bits_};
  return true;
}

std::optional<RefusalReason> WriteIdAllocator::ProposeRegistration() {
  TM_ASSERT(is_registering_);
  if (!is_number_durable_) return std::nullopt;
  // If the writer's registration has arrived in a snapshot, it is already in the state, and no
  // entry will be applied for it.
  FindRegistrationInState();
  if (!is_registering_) return std::nullopt;
  retry_at_ = node_.NextRetryTime();
  const Member& self = node_.raft().self();
  raft::Payload command =
      kv::EncodeCommand({{},
                         protocol::RegisterWriter{self.id, self.incarnation.value(),
                                                  registration_number_, secret_bits_}});
  if (node_.is_leader()) {
    if (appended_in_term_ == node_.raft().term()) return std::nullopt;
    if (!log_port_.CanAppend(command)) return log_port_.RefusalReasonFor(command);
    appended_in_term_ = node_.raft().term();
    log_port_.Propose(std::move(command));
    return std::nullopt;
  }
  const NodeId leader = node_.leader();
  if (!leader.empty()) {
    peer_port_.SendRequest(leader, forward_request_number_, ForwardWrite{std::move(command)});
  }
  return std::nullopt;
}

void WriteIdAllocator::OnRegistrationApplied(const protocol::RegisterWriter& registration,
                                             const protocol::Outcome& outcome) {
  if (!IsOwnRegistration(registration)) return;
  if (!IsRecordedOnDisk(registration)) return ReportDiskRollback(registration);
  const bool is_awaited = is_registering_ && registration.number == registration_number_;
  if (!is_awaited) return;
  if (std::holds_alternative<protocol::Registered>(outcome.result)) {
    return CompleteRegistration(outcome.index);
  }
  // The state machine ignored this writer registration, so a snapshot must contain the same or a
  // later one. Look it up.
  FindRegistrationInState();
}

// Looks up this node's writer registrations in the state, where a snapshot may have put them. If
// this node's disk has no record of one, the disk was rolled back.
void WriteIdAllocator::FindRegistrationInState() {
  std::vector<std::pair<protocol::LogIndex, protocol::RegisterWriter>> own_registrations;
  node_.state().writers().nodes().ForEach(
      [&](protocol::LogIndex writer_id, const kv::Writer& writer) {
        if (IsOwnRegistration(writer.registration)) {
          own_registrations.emplace_back(writer_id, writer.registration);
        }
      });
  for (const auto& [writer_id, registration] : own_registrations) {
    if (!IsRecordedOnDisk(registration)) return ReportDiskRollback(registration);
    if (is_registering_ && registration.number == registration_number_) {
      CompleteRegistration(writer_id);
    }
  }
}

bool WriteIdAllocator::IsOwnRegistration(const protocol::RegisterWriter& registration) const {
  const Member& self = node_.raft().self();
  return registration.node == self.id && registration.incarnation == self.incarnation.value();
}

// Returns whether this node's disk has a record of `registration`. A registration is sent only
// after its number is on disk, so this is true unless the disk was replaced by an older copy.
bool WriteIdAllocator::IsRecordedOnDisk(const protocol::RegisterWriter& registration) const {
  if (registration.number != durable_registration_.number) {
    return registration.number < durable_registration_.number;
  }
  return registration.secret == durable_registration_.secret;
}

void WriteIdAllocator::ReportDiskRollback(const protocol::RegisterWriter& registration) {
  TM_ASSERT(IsOwnRegistration(registration));
  event_port_.Report(RegistrationNotOnDisk{registration.number, durable_registration_.number});
  const Index applied_index = node_.applied_index();
  storage_port_.MarkRolledBack({node_.log().TermAt(applied_index), applied_index});
}

void WriteIdAllocator::CompleteRegistration(protocol::LogIndex writer_id) {
  TM_ASSERT(is_registering_ && writer_id != 0);
  is_registering_ = false;
  writer_id_ = writer_id;
}

protocol::WriteId WriteIdAllocator::NewId() {
  TM_ASSERT(is_registered());
  ReleaseExpiredIds();
  const uint64_t seq = next_seq_++;
  TM_ASSERT(unreleased_seqs_.empty() || unreleased_seqs_.back() < seq);
  unreleased_seqs_.push_back(seq);
  return {writer_id_, seq, unreleased_seqs_.front(), secret_bits_};
}

bool WriteIdAllocator::HasIssued(const protocol::Command& command) const {
  return !command.has_client_write_id && command.id.writer == writer_id_;
}

// Schedules the release of a write id whose outcome is unknown. That is safe, because the cluster
// never executes a write after dropping its outcome. A later `fate` request gets the answer
// "unknown".
void WriteIdAllocator::ReleaseLater(const protocol::WriteId& id) {
  TM_ASSERT(id.writer == writer_id_);
  delayed_releases_.emplace_back(node_.now() + node_.options().unknown_outcome_retention, id.seq);
}

void WriteIdAllocator::ReleaseExpiredIds() {
  while (!delayed_releases_.empty() && (delayed_releases_.front().first <= node_.now() ||
                                        delayed_releases_.size() > kMaxDelayedReleases)) {
    Release(delayed_releases_.front().second);
    delayed_releases_.pop_front();
  }
}

// Removes `seq` from the unreleased ones. It is usually the first, since writes are answered nearly
// in order.
void WriteIdAllocator::Release(uint64_t seq) {
  if (!unreleased_seqs_.empty() && unreleased_seqs_.front() == seq) {
    return unreleased_seqs_.pop_front();
  }
  const auto it = std::ranges::lower_bound(unreleased_seqs_, seq);
  if (it != unreleased_seqs_.end() && *it == seq) unreleased_seqs_.erase(it);
}

void WriteIdAllocator::AbandonWriter() {
  writer_id_ = 0;
  unreleased_seqs_.clear();
  delayed_releases_.clear();
}

}  // namespace tidemark::server
