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

PendingReads::PendingReads(const NodeView* node, const PendingWrites* writes, ReplyPort* clients,
                           PeerPort* peers, ReadIndexPort* read_index)
    : node_(*node),
      writes_(*writes),
      clients_(*clients),
      peers_(*peers),
      read_index_(*read_index) {}

void PendingReads::Add(ClientRef&& from, ReadRequest&& request, const Token& token) {
  // Applied entries are committed, so the session token can be checked against them without a
  // leader.
  const protocol::Verdict verdict = VerdictOn(node_, token);
  if (verdict != protocol::Verdict::kHolds) {
    const Index need(token->index);
    return clients_.Reply(std::move(from),
                          RefusedRead(verdict, token, need, node_.leader(), node_.applied()));
  }
  Pending* const read = pending_.Add(peers_.NewNumber(), node_.NewExpiry());
  read->from = std::move(from);
  read->key = std::move(request.key);
  read->meta = request.meta;
  read->token = token;
  bytes_ += read->SizeBytes();
  Ask(read);
}

// Requests a read index for the read. If no leader is known, the read waits for LeaderChanged.
void PendingReads::Ask(Pending* read) {
  TM_ASSERT(!read->read_index);
  pending_.ScheduleRetry(read, Time::Never());
  if (node_.leads()) return Confirm(read);
  const NodeId leader = node_.leader();
  if (leader.empty()) return;
  pending_.ScheduleRetry(read, node_.NextRetry());
  peers_.Ask(leader, read->number, ReadIndexRequest{});
}

// All reads of a step share one leadership confirmation. That is safe because its messages are sent
// only when the step ends, after all these reads have arrived.
void PendingReads::Confirm(Pending* read) {
  TM_ASSERT(node_.leads());
  if (read->read_id != 0 && by_read_id_.contains(read->read_id)) return;  // already in flight
  auto shared = by_read_id_.find(read_id_of_step_);
  if (shared == by_read_id_.end()) {
    read_id_of_step_ = read_index_.Start();
    shared = by_read_id_.try_emplace(read_id_of_step_).first;
  }
  read->read_id = read_id_of_step_;
  shared->second.reads.push_back(read->number);
  ++shared->second.waiting;
}

void PendingReads::AbandonConfirmation(const Pending& read) {
  const auto shared = by_read_id_.find(read.read_id);
  if (shared == by_read_id_.end()) return;
  TM_ASSERT(shared->second.waiting > 0);
  if (--shared->second.waiting > 0) return;
  by_read_id_.erase(shared);
  read_index_.Abandon(read.read_id);
}

bool PendingReads::Confirmed(uint64_t read_id, Index read_index) {
  const auto shared = by_read_id_.find(read_id);
  if (shared == by_read_id_.end()) return false;
  const auto reads = std::move(shared->second.reads);
  by_read_id_.erase(shared);
  for (const uint64_t number : reads)
    ReadIndexKnown(number, read_index, node_.log().HashAt(read_index));
  return true;
}

bool PendingReads::Lost(uint64_t read_id) { return by_read_id_.erase(read_id) > 0; }

void PendingReads::ReadIndexKnown(uint64_t number, Index read_index, raft::HistoryHash hash) {
  Pending* const read = pending_.Find(number);
  if (read == nullptr || read->read_index) return;
  pending_.ScheduleRetry(read, Time::Never());
  read->read_index = read_index;
  read->read_hash = hash;
  read->cluster = node_.cluster();
  const bool waits = !IsNext(number) && node_.options().reads_in_order && node_.raft().alone();
  if (!waits) return ServeWhenApplied(read);
  auto after = after_writes_.end();  // search from the end, where it usually belongs
  while (after != after_writes_.begin() && *std::prev(after) > number) --after;
  after_writes_.insert(after, number);
}

void PendingReads::ServeWhenApplied(Pending* read) {
  const Index read_index = *read->read_index;
  if (node_.has_keys() && node_.applied() >= read_index && !clients_.output_full())
    return ServeOrRefuse(read);
  by_read_index_.emplace(read_index, read->number);
}

void PendingReads::LeaderChanged() {
  if (node_.leader().empty()) return;
  pending_.ForEach([this](Pending* read) {
    if (!read->read_index) Ask(read);
  });
}

void PendingReads::Advanced() {
  while (HasPostponed() && !clients_.output_full()) {
    const uint64_t number = by_read_index_.begin()->second;
    by_read_index_.erase(by_read_index_.begin());
    if (Pending* const read = pending_.Find(number)) ServeOrRefuse(read);
  }
}

void PendingReads::ServeAfterWrites() {
  while (!after_writes_.empty() && IsNext(after_writes_.front())) {
    const uint64_t number = after_writes_.front();
    after_writes_.pop_front();
    if (Pending* const read = pending_.Find(number)) ServeWhenApplied(read);
  }
}

bool PendingReads::HasPostponed() const {
  return node_.has_keys() && !by_read_index_.empty() &&
         by_read_index_.begin()->first <= node_.applied();
}

// By now this node has applied all that was acknowledged before the read arrived. So a session
// token that names a different or a later entry gets a final refusal.
void PendingReads::ServeOrRefuse(Pending* read) {
  TM_ASSERT(read->read_index);
  // Request a new read index if this one belongs to another cluster or log history. For example,
  // this node may have had no log when it asked, and joined a different cluster since.
  if (read->cluster != node_.cluster() ||
      raft::Differ(read->read_hash, node_.log().HashAt(*read->read_index))) {
    read->read_index.reset();
    return Ask(read);
  }
  if (!read->token) return Serve(read);
  const Index applied = node_.applied();
  const protocol::Verdict verdict = node_.state().history().Judge(*read->token, applied.value());
  if (verdict == protocol::Verdict::kHolds) return Serve(read);
  const std::unique_ptr<Pending> refused = Remove(read);
  const Index need(refused->token->index);
  clients_.Reply(std::move(refused->from),
                 RefusedRead(verdict, refused->token, need, node_.leader(), applied));
}

// Reads the present state. It is at least as new as the read index, and so contains everything that
// was acknowledged before the read arrived.
void PendingReads::Serve(Pending* pending) {
  TM_ASSERT(node_.applied() >= *pending->read_index);
  const std::unique_ptr<Pending> read = Remove(pending);
  if (read->meta && !node_.has_versions()) {
    return clients_.Reply(std::move(read->from), LevelTooLow(node_));
  }
  const Query query = KeyRead{&read->key, read->meta, /*is_plain=*/true};
  size_t work = 0;
  ReadServed found = Evaluate(query, node_, {}, &work);
  const auto body = [&] { return ReplyTo(query, &found, {}, {}, node_.state().limits()); };
  clients_.ReplyWith(std::move(read->from), body, found.session);
}

void PendingReads::Suspend() {
  pending_.ForEach(
      [this](Pending* read) { clients_.Reply(std::move(Remove(read)->from), Untrusted(node_)); });
  by_read_id_.clear();
  by_read_index_.clear();
  after_writes_.clear();
}

void PendingReads::Expire(Time until) {
  WritesFinished();  // a read may be waiting for writes that have just expired
  while (Pending* const read = pending_.NextExpired(until)) {
    AbandonConfirmation(*read);
    const Awaited awaited = read->read_index ? Awaited::kEntries : Awaited::kLeader;
    clients_.Reply(std::move(Remove(read)->from), Expired(node_, awaited));
  }
}

void PendingReads::PassDeadlines() {
  Expire(node_.now());
  while (Pending* const read = pending_.TakeDue(node_.now())) Ask(read);
}

std::unique_ptr<PendingReads::Pending> PendingReads::Remove(Pending* read) {
  TM_ASSERT(bytes_ >= read->SizeBytes());
  bytes_ -= read->SizeBytes();
  return pending_.Remove(read);
}

size_t PendingReads::Pending::SizeBytes() const {
  constexpr size_t kNodes = 192;  // the overhead of the map nodes that hold the read
  return sizeof(Pending) + key.size() + from.client.size() + kNodes;
}

}  // namespace tidemark::server
