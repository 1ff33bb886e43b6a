#include "node/server/reads/pending_reads.h"

#include <iterator>
#include <memory>
#include <utility>

#include "common/base/assert.h"
#include "node/server/reads/query.h"
#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::ClientRef;
using protocol::ReadRequest;

PendingReads::PendingReads(const NodeView* node, const PendingWrites* writes, ReplyPort* reply_port,
                           PeerPort* peer_port, ReadIndexPort* read_index_port)
    : node_(*node),
      writes_(*writes),
      reply_port_(*reply_port),
      peer_port_(*peer_port),
      read_index_port_(*read_index_port) {}

void PendingReads::Add(ClientRef&& from, ReadRequest&& request, const Token& token) {
  // Applied entries are committed, so the session token can be checked against them without a
  // leader.
  const protocol::Verdict verdict = ValidateToken(node_, token);
  if (verdict != protocol::Verdict::kValid) {
    const Index min_index(token->index);
    return reply_port_.Reply(
        std::move(from),
        RefusedReadError(verdict, token, min_index, node_.leader(), node_.applied_index()));
  }
  PendingRead* const read =
      pending_reads_.Add(peer_port_.NewRequestNumber(), node_.NewRequestDeadline());
  read->from = std::move(from);
  read->key = std::move(request.key);
  read->meta = request.meta;
  read->token = token;
  pending_bytes_ += read->SizeBytes();
  RequestReadIndex(read);
}

// Requests a read index for the read. If no leader is known, the read waits for OnLeaderChanged.
void PendingReads::RequestReadIndex(PendingRead* read) {
  TM_ASSERT(!read->read_index);
  pending_reads_.ScheduleRetry(read, Time::Never());
  if (node_.is_leader()) return StartConfirmation(read);
  const NodeId leader = node_.leader();
  if (leader.empty()) return;
  pending_reads_.ScheduleRetry(read, node_.NextRetryTime());
  peer_port_.SendRequest(leader, read->number, ReadIndexRequest{});
}

// All reads of a step share one leadership confirmation. That is safe because its messages are sent
// only when the step ends, after all these reads have arrived.
void PendingReads::StartConfirmation(PendingRead* read) {
  TM_ASSERT(node_.is_leader());
  if (read->read_id != 0 && confirmations_by_read_id_.contains(read->read_id)) {
    return;  // already in flight
  }
  auto confirmation = confirmations_by_read_id_.find(current_step_read_id_);
  if (confirmation == confirmations_by_read_id_.end()) {
    current_step_read_id_ = read_index_port_.StartRead();
    confirmation = confirmations_by_read_id_.try_emplace(current_step_read_id_).first;
  }
  read->read_id = current_step_read_id_;
  confirmation->second.request_numbers.push_back(read->number);
  ++confirmation->second.waiting_count;
}

void PendingReads::AbandonConfirmation(const PendingRead& read) {
  const auto confirmation = confirmations_by_read_id_.find(read.read_id);
  if (confirmation == confirmations_by_read_id_.end()) return;
  TM_ASSERT(confirmation->second.waiting_count > 0);
  if (--confirmation->second.waiting_count > 0) return;
  confirmations_by_read_id_.erase(confirmation);
  read_index_port_.AbandonRead(read.read_id);
}

bool PendingReads::OnReadConfirmed(uint64_t read_id, Index read_index) {
  const auto confirmation = confirmations_by_read_id_.find(read_id);
  if (confirmation == confirmations_by_read_id_.end()) return false;
  const auto request_numbers = std::move(confirmation->second.request_numbers);
  confirmations_by_read_id_.erase(confirmation);
  for (const uint64_t number : request_numbers) {
    OnReadIndexKnown(number, read_index, node_.log().HashAt(read_index));
  }
  return true;
}

bool PendingReads::OnReadFailed(uint64_t read_id) {
  return confirmations_by_read_id_.erase(read_id) > 0;
}

void PendingReads::OnReadIndexKnown(uint64_t request_number, Index read_index,
                                    raft::HistoryHash hash) {
  PendingRead* const read = pending_reads_.Find(request_number);
  if (read == nullptr || read->read_index) return;
  pending_reads_.ScheduleRetry(read, Time::Never());
  read->read_index = read_index;
  read->read_hash = hash;
  read->cluster = node_.cluster();
  const bool must_wait = !EarlierWritesAreDone(request_number) && node_.options().reads_in_order &&
                         node_.raft().is_sole_voter();
  if (!must_wait) return ServeWhenApplied(read);
  auto it = waiting_for_writes_.end();  // search from the end, where it usually belongs
  while (it != waiting_for_writes_.begin() && *std::prev(it) > request_number) --it;
  waiting_for_writes_.insert(it, request_number);
}

void PendingReads::ServeWhenApplied(PendingRead* read) {
  const Index read_index = *read->read_index;
  if (node_.has_keys() && node_.applied_index() >= read_index &&
      !reply_port_.is_budget_exhausted()) {
    return ServeOrRefuse(read);
  }
  numbers_by_read_index_.emplace(read_index, read->number);
}

void PendingReads::OnLeaderChanged() {
  if (node_.leader().empty()) return;
  pending_reads_.ForEach([this](PendingRead* read) {
    if (!read->read_index) RequestReadIndex(read);
  });
}

void PendingReads::OnAppliedIndexAdvanced() {
  while (HasPostponed() && !reply_port_.is_budget_exhausted()) {
    const uint64_t number = numbers_by_read_index_.begin()->second;
    numbers_by_read_index_.erase(numbers_by_read_index_.begin());
    if (PendingRead* const read = pending_reads_.Find(number)) ServeOrRefuse(read);
  }
}

void PendingReads::ServeAfterWrites() {
  while (!waiting_for_writes_.empty() && EarlierWritesAreDone(waiting_for_writes_.front())) {
    const uint64_t number = waiting_for_writes_.front();
    waiting_for_writes_.pop_front();
    if (PendingRead* const read = pending_reads_.Find(number)) ServeWhenApplied(read);
  }
}

bool PendingReads::HasPostponed() const {
  return node_.has_keys() && !numbers_by_read_index_.empty() &&
         numbers_by_read_index_.begin()->first <= node_.applied_index();
}

// By now this node has applied all that was acknowledged before the read arrived. So a session
// token that names a different or a later entry gets a final refusal.
void PendingReads::ServeOrRefuse(PendingRead* read) {
  TM_ASSERT(read->read_index);
  // Request a new read index if this one belongs to another cluster or log history. For example,
  // this node may have had no log when it asked, and joined a different cluster since.
  if (read->cluster != node_.cluster() ||
      raft::HashesDiffer(read->read_hash, node_.log().HashAt(*read->read_index))) {
    read->read_index.reset();
    return RequestReadIndex(read);
  }
  if (!read->token) return Serve(read);
  const Index applied_index = node_.applied_index();
  const protocol::Verdict verdict =
      node_.state().history().ValidateToken(*read->token, applied_index.value());
  if (verdict == protocol::Verdict::kValid) return Serve(read);
  const std::unique_ptr<PendingRead> refused_read = Remove(read);
  const Index min_index(refused_read->token->index);
  reply_port_.Reply(
      std::move(refused_read->from),
      RefusedReadError(verdict, refused_read->token, min_index, node_.leader(), applied_index));
}

// Reads the present state. It is at least as new as the read index, and so contains everything that
// was acknowledged before the read arrived.
void PendingReads::Serve(PendingRead* pending_read) {
  TM_ASSERT(node_.applied_index() >= *pending_read->read_index);
  const std::unique_ptr<PendingRead> read = Remove(pending_read);
  if (read->meta && !node_.has_versions()) {
    return reply_port_.Reply(std::move(read->from), LevelTooLowError(node_));
  }
  const Query query = KeyRead{&read->key, read->meta, /*is_plain_read=*/true};
  size_t work_bytes = 0;
  ReadAnswer result = EvaluateQuery(query, node_, {}, &work_bytes);
  const auto make_body = [&] {
    return MakeQueryReply(query, &result, {}, {}, node_.state().limits());
  };
  reply_port_.EmplaceReply(std::move(read->from), make_body, result.session);
}

void PendingReads::FailAll() {
  pending_reads_.ForEach([this](PendingRead* read) {
    reply_port_.Reply(std::move(Remove(read)->from), NotServingError(node_));
  });
  confirmations_by_read_id_.clear();
  numbers_by_read_index_.clear();
  waiting_for_writes_.clear();
}

void PendingReads::FailExpired(Time until) {
  OnWritesFinished();  // a read may be waiting for writes that have just expired
  while (PendingRead* const read = pending_reads_.NextExpired(until)) {
    AbandonConfirmation(*read);
    const WaitReason wait_reason =
        read->read_index ? WaitReason::kMissingEntries : WaitReason::kLeaderReply;
    reply_port_.Reply(std::move(Remove(read)->from), TimeoutError(node_, wait_reason));
  }
}

void PendingReads::ProcessTimeouts() {
  FailExpired(node_.now());
  while (PendingRead* const read = pending_reads_.TakeDueRetry(node_.now())) RequestReadIndex(read);
}

std::unique_ptr<PendingReads::PendingRead> PendingReads::Remove(PendingRead* read) {
  TM_ASSERT(pending_bytes_ >= read->SizeBytes());
  pending_bytes_ -= read->SizeBytes();
  return pending_reads_.Remove(read);
}

size_t PendingReads::PendingRead::SizeBytes() const {
  constexpr size_t kMapOverheadBytes = 192;  // the overhead of the map nodes that hold the read
  return sizeof(PendingRead) + key.size() + from.client.size() + kMapOverheadBytes;
}

}  // namespace tidemark::server
