#include "node/server/reads/waiting_reads.h"

#include <algorithm>

#include "node/server/sizes.h"

namespace tidemark::server {

PendingRywRead::PendingRywRead(const NodeView& node, protocol::ClientRequest* client_request,
                               const Read& parsed_read, std::unique_ptr<Poll>&& new_poll,
                               uint64_t new_number, RequestClass reply_class)
    : Read(parsed_read),
      request(client_request),
      poll(std::move(new_poll)),
      number(new_number),
      request_class(reply_class),
      arrived_at(node.now()),
      expires_at(node.NewRequestDeadline()),
      min_index(MinIndexOf(requirements.last_write_index, token(), request->from.has_session)) {
  if (NeedsQueryLevel()) {
    min_index = MinIndexOf(min_index, poll ? WatchIn(query)->since : Token(), NeedsCluster());
  }
  min_index = std::max(min_index, node.min_readable_index());
  const Time wait_deadline =
      arrived_at + requirements.max_wait.value_or(node.options().follower_wait);
  deadlines = {wait_deadline, requirements.max_wait ? wait_deadline : Time::Never(), Time::Never()};
}

WaitingReads::WaitingReads(const NodeView* node)
    : node_(*node), by_min_index_(&table_), by_token_index_(&table_), by_wait_deadline_(&table_) {}

PendingRywRead* WaitingReads::Add(PendingRywRead&& new_read) {
  // The fixed overhead in bytes that a waiting read counts against max_waiting_bytes. Long polls
  // count no overhead, because their number is limited.
  constexpr size_t kKeyReadOverheadBytes = 744;
  constexpr size_t kScanOverheadBytes = 1'056;
  const size_t overhead_bytes = new_read.poll                    ? 0
                                : new_read.key_read() != nullptr ? kKeyReadOverheadBytes
                                                                 : kScanOverheadBytes;
  const size_t bytes = overhead_bytes + MemoryBytes(*new_read.request);
  PendingRywRead* const read = table_.Add(std::move(new_read), bytes);
  read->owned_request = std::make_unique<protocol::ClientRequest>(std::move(*read->request));
  read->request = read->owned_request.get();
  static_cast<Read&>(*read) = *ReadIn(read->request->body);
  if (read->min_index > node_.applied_index()) by_min_index_.InsertOrUpdate(read, read->min_index);
  if (const Token& token = read->token(); token && token->index > node_.applied_index().value()) {
    by_token_index_.InsertOrUpdate(read, Index(token->index));
  }
  SetTimer(read, node_.now());
  count_needing_cluster_ += read->NeedsCluster() ? 1 : 0;
  return read;
}

std::unique_ptr<PendingRywRead> WaitingReads::Remove(PendingRywRead* read) {
  count_needing_cluster_ -= read->NeedsCluster() ? 1 : 0;
  return table_.Remove(read);
}

void WaitingReads::RaiseMinIndex(PendingRywRead* read, Index min_index) {
  read->min_index = std::max(read->min_index, min_index);
  by_min_index_.InsertOrUpdate(read, read->min_index);
}

PendingRywRead* WaitingReads::TakeReadyRead() {
  PendingRywRead* const read = by_min_index_.TakeUpTo(node_.applied_index());
  return read != nullptr ? read : by_token_index_.TakeUpTo(node_.applied_index());
}

std::vector<PendingRywRead*> WaitingReads::WithTokenInRange(Index first, Index last) const {
  return by_token_index_.InRange(first, last);
}

void WaitingReads::ShortenWait(PendingRywRead* read, Time wait_deadline) {
  if (std::exchange(read->wait_was_shortened, true)) return;
  read->deadlines.redirect_wait = std::min(read->deadlines.redirect_wait, wait_deadline);
  SetTimer(read, node_.now());
}

void WaitingReads::SetTimer(PendingRywRead* read, Time after) {
  by_wait_deadline_.InsertOrUpdate(
      read, FirstTimeAfter(after, {read->deadlines.redirect_wait, read->deadlines.freshness_wait}));
}

PendingRywRead* WaitingReads::TakeExpiredWait() {
  const Time due_at = by_wait_deadline_.deadline();
  if (due_at > node_.now()) return nullptr;
  PendingRywRead* const read = by_wait_deadline_.Find(due_at);
  SetTimer(read, due_at);
  return read;
}

PendingRywRead* WaitingReads::FirstExpired(Time until) const {
  return !empty() && table_.first()->expires_at <= until ? table_.first() : nullptr;
}

Time WaitingReads::deadline() const {
  return std::min(table_.first()->expires_at, by_wait_deadline_.deadline());
}

bool WaitingReads::is_full() const {
  return size() >= node_.options().max_waiting_reads ||
         bytes() >= node_.options().max_waiting_bytes;
}

void WaitingReads::CheckInvariants() const {
  table_.CheckInvariants();
  const std::vector<PendingRywRead*> reads = All();
  TM_ASSERT(std::cmp_equal(std::ranges::count_if(reads, &PendingRywRead::NeedsCluster),
                           count_needing_cluster_));
  for (const PendingRywRead* const read : reads) {
    TM_ASSERT(by_min_index_.Contains(read) == (read->min_index > node_.applied_index()));
  }
}

}  // namespace tidemark::server
