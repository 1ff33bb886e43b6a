#include "node/server/reads/waiting_reads.h"

#include <algorithm>

#include "node/server/sizes.h"

namespace tidemark::server {

PendingRywRead::PendingRywRead(const NodeView& node, protocol::ClientRequest* incoming,
                               const Read& what, std::unique_ptr<Poll>&& new_poll,
                               uint64_t new_number, RequestClass reply_kind)
    : Read(what),
      request(incoming),
      poll(std::move(new_poll)),
      number(new_number),
      kind(reply_kind),
      arrived(node.now()),
      expiry(node.NewExpiry()),
      need(NeedOf(demand.last_write_index, token(), request->from.in_session)) {
  if (NeedsLevel2()) need = NeedOf(need, poll ? WatchIn(query)->since : Token(), NeedsCluster());
  need = std::max(need, node.least_need());
  const Time wait_ends = arrived + demand.max_wait.value_or(node.options().follower_wait);
  ends = {wait_ends, demand.max_wait ? wait_ends : Time::Never(), Time::Never()};
}

WaitingReads::WaitingReads(const NodeView* node)
    : node_(*node), by_need_(&table_), by_token_(&table_), by_timer_(&table_) {}

PendingRywRead* WaitingReads::Add(PendingRywRead&& incoming) {
  // The fixed overhead in bytes that a waiting read counts against max_waiting_bytes. It is a
  // constant, not a sizeof, so that recorded runs replay unchanged. Long polls count no overhead,
  // because their number is limited.
  constexpr size_t kBytesOfGet = 744;
  constexpr size_t kBytesOfScan = 1'056;
  const size_t fixed = incoming.poll ? 0 : incoming.get() != nullptr ? kBytesOfGet : kBytesOfScan;
  const size_t bytes = fixed + HeldBytes(*incoming.request);
  PendingRywRead* const read = table_.Add(std::move(incoming), bytes);
  read->kept = std::make_unique<protocol::ClientRequest>(std::move(*read->request));
  read->request = read->kept.get();
  static_cast<Read&>(*read) = *ReadIn(read->request->body);
  if (read->need > node_.applied()) by_need_.Set(read, read->need);
  if (const Token& token = read->token(); token && token->index > node_.applied().value())
    by_token_.Set(read, Index(token->index));
  SetTimer(read, node_.now());
  need_cluster_ += read->NeedsCluster() ? 1 : 0;
  return read;
}

std::unique_ptr<PendingRywRead> WaitingReads::Remove(PendingRywRead* read) {
  need_cluster_ -= read->NeedsCluster() ? 1 : 0;
  return table_.Remove(read);
}

void WaitingReads::RaiseNeed(PendingRywRead* read, Index need) {
  read->need = std::max(read->need, need);
  by_need_.Set(read, read->need);
}

PendingRywRead* WaitingReads::TakeApplied() {
  PendingRywRead* const read = by_need_.TakeUpTo(node_.applied());
  return read != nullptr ? read : by_token_.TakeUpTo(node_.applied());
}

std::vector<PendingRywRead*> WaitingReads::WithTokenIn(Index first, Index last) const {
  return by_token_.Between(first, last);
}

void WaitingReads::ShortenWait(PendingRywRead* read, Time end) {
  if (std::exchange(read->wait_was_shortened, true)) return;
  read->ends.before_redirect = std::min(read->ends.before_redirect, end);
  SetTimer(read, node_.now());
}

void WaitingReads::SetTimer(PendingRywRead* read, Time after) {
  by_timer_.Set(read, FirstAfter(after, {read->ends.before_redirect, read->ends.for_freshness}));
}

PendingRywRead* WaitingReads::TakeEndedWait() {
  const Time due = by_timer_.deadline();
  if (due > node_.now()) return nullptr;
  PendingRywRead* const read = by_timer_.Find(due);
  SetTimer(read, due);
  return read;
}

PendingRywRead* WaitingReads::FirstExpired(Time until) const {
  return !empty() && table_.first()->expiry <= until ? table_.first() : nullptr;
}

Time WaitingReads::deadline() const {
  return std::min(table_.first()->expiry, by_timer_.deadline());
}

bool WaitingReads::full() const {
  return size() >= node_.options().max_waiting_reads ||
         bytes() >= node_.options().max_waiting_bytes;
}

void WaitingReads::CheckInvariants() const {
  table_.CheckInvariants();
  const std::vector<PendingRywRead*> all = All();
  TM_ASSERT(
      std::cmp_equal(std::ranges::count_if(all, &PendingRywRead::NeedsCluster), need_cluster_));
  for (const PendingRywRead* const read : all)
    TM_ASSERT(by_need_.Has(read) == (read->need > node_.applied()));
}

}  // namespace tidemark::server
