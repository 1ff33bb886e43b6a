// What PendingRywReads asks other nodes for the reads that wait, and what it does with the answers.
#include <algorithm>

#include "node/server/reads/pending_ryw_reads.h"
#include "node/server/refusals.h"

namespace tidemark::server {

// The same question is repeated only when it is due. Another question is asked at once.
bool PendingRywReads::MayAsk(const OpenRead* read, Asked what) const {
  TM_ASSERT(!node_.leads());
  return !node_.leader().empty() && (read->asked != what || !by_retry_.Has(read));
}

// They are expected within half a round trip, and no longer after four.
std::optional<Duration> PendingRywReads::LongestWaitForEntries() const {
  const std::optional<Duration> round_trip = forecast_.round_trip();
  if (!round_trip) return std::nullopt;
  return Duration{round_trip->us * 4 + Duration::Millis(1).us};
}

void PendingRywReads::AwaitEntries(OpenRead* read) {
  awaiting_entries_.Set(read, read->need);
  const std::optional<Duration> longest = LongestWaitForEntries();
  if (longest && !read->HasBounds() && !std::exchange(read->wait_was_limited, true)) {
    Time& end = read->ends.before_redirect;
    end = std::min(end, node_.now() + *longest);
    AwaitDeadline(read, node_.now());
  }
  if (!MayAsk(read, Asked::kCatchUpRequest)) return;
  read->asked = Asked::kCatchUpRequest;
  by_retry_.Set(read, node_.NextRetry());
  catch_up_requests_.Want(read->need, forecast_.round_trip());
}

void PendingRywReads::LeaderCommitted(Index committed) {
  if (const auto took = freshness_.TakeRoundTrip())
    limit_->Replied(took, /*confirmed=*/true, committed);
  if (!node_.options().wait_from_reply || committed <= node_.applied()) return;
  const Duration usual = node_.options().follower_wait;
  lag_.Named(committed, node_.now() + std::min(usual, LongestWaitForEntries().value_or(usual)));
  UpdateLag();
}

// A confirmed reply covers everything that was committed when the leader was asked. So it decides
// only about reads that had arrived by then.
void PendingRywReads::CatchUpAnswered(uint64_t number, const NodeId& leader,
                                      const CatchUpReply& reply) {
  const std::optional<Time> asked_at = catch_up_requests_.Answered(number);
  // A reply that was given up for lost counts too, because reads wait until one comes.
  if (!asked_at && !node_.options().wait_from_reply) return;
  std::optional<Duration> took;
  if (asked_at) took = node_.now() - *asked_at;
  limit_->Replied(took, reply.confirmed, reply.committed);
  // The leader has used another round trip to confirm its leadership.
  if (took) forecast_.RoundTrip(reply.confirmed ? Duration{took->us / 2} : *took);
  forecast_.NoteLeaderCommit(reply.committed);
  LeaderCommitted(reply.committed);
  for (OpenRead* const read : awaiting_entries_.Between(Index(), Index(UINT64_MAX))) {
    if (read->number > number) continue;
    if (reply.confirmed && read->need > reply.committed) {
      const protocol::Verdict verdict =
          VerdictBeyond(reply.committed, reply.cluster, Judged(*read));
      Refuse(Remove(read).get(), verdict, leader, reply.committed);
    } else {
      DecideAgain(read);
    }
  }
}

// This goes on while the leader is asked to serve the read: whichever comes first answers it.
void PendingRywReads::AwaitFreshness(OpenRead* read) {
  if (!MayBeTooOld(*read) || !(read->demand.prefer_follower || node_.leads())) return;
  by_freshness_.Set(read, read->fresh_as_of);
  freshness_.Want(read->fresh_as_of);
  if (read->demand.bounds->stale_if_error && read->bound() > Duration()) freshness_.DetectOutage();
  if (!by_retry_.Has(read)) by_retry_.Set(read, node_.NextRetry());
}

void PendingRywReads::Forward(OpenRead* read, protocol::Reason reason) {
  using Action = ForwardLimit::Turn::Action;
  if (!MayAsk(read, Asked::kServe)) return;
  const auto [action, retry_at, max_changes] = limit_->Forward(
      {.number = read->number,
       .query = read->query,
       .kind = PortFor(*read).kind(),
       .cause = reason == protocol::Reason::kFollowerBehind ? CauseOfForward(read->demand)
                                                            : ForwardCause::kOnlyUpstream,
       .lacks_position = read->poll && read->poll->start,
       .arrived = read->arrived,
       .first_forwarded = read->first_forwarded});
  if (retry_at) by_retry_.Set(read, *retry_at);
  read->is_held_back = action == Action::kHold;
  read->asked = action == Action::kHold ? Asked::kNothing : Asked::kServe;
  if (action != Action::kAsk) return;
  read->first_forwarded = std::min(read->first_forwarded, node_.now());
  read->was_sent_to_leader = true;
  read->reason = reason;
  ForwardRead ask{.need = read->need, .session = read->token(), .max_staleness = read->bound()};
  SetQuery(read->query, &ask);
  if (ask.watch) ask.watch->limit = std::min(ask.watch->limit, max_changes);
  // The bound of changes counts back from the reply. The other half is for the way there and back.
  if (ask.watch && ask.max_staleness) ask.max_staleness->us /= 2;
  peers_.Ask(node_.leader(), read->number, std::move(ask));
}

// A read whose time is nearly over is refused. Otherwise, under a lasting overload, each answer
// would arrive just after its read has expired.
bool PendingRywReads::ForwardNext() {
  bool any = later_writes_.HasAnswered();
  if (!any && waiting_.size() == 0) return false;
  for (const uint64_t write : later_writes_.TakeAnswered()) {
    for (OpenRead* const read : by_write_.Between(write, write)) AwaitLaterWrites(read);
  }
  const Time late = node_.now() + node_.options().request_timeout / 8;
  while (const std::optional<uint64_t> next = limit_->TakeNext()) {
    any = true;
    if (OpenRead* const read = waiting_.Find(*next); ExpiryOf(*read) > late) {
      DecideAgain(read);
    } else {
      Fail(Remove(read).get(), TooManyWaiting(node_, read->need, std::nullopt));
    }
  }
  return any;
}

void PendingRywReads::Served(uint64_t number, const NodeId& leader, ReadServed&& served) {
  OpenRead* const read = waiting_.Find(number);
  if (read == nullptr) return limit_->Served(number, std::nullopt, served);
  if (!Answers(served, read->query)) return;
  // That error names the limit, which this node must know first. The question is repeated.
  if (IsTooLarge(read->query, served) && node_.state().history().empty()) return;
  limit_->Served(number, PortFor(*read).kind(), served);
  protocol::ServedByLeader by{leader, read->reason};
  if (read->poll) return LeaderServedPoll(read, &served, std::move(by));
  Count(RywDecision::kForwardBehind, *read);
  if (read->reason == protocol::Reason::kFollowerBehind) CountIfPrevented(*read, served);
  Reply(Remove(read).get(), &served, std::move(by), *read->demand.bounds);
}

void PendingRywReads::Refused(uint64_t number, const NodeId& leader, const ReadRefused& refused) {
  OpenRead* const read = waiting_.Find(number);
  if (read == nullptr) return;
  limit_->Forget(number, PortFor(*read).kind());
  Refuse(Remove(read).get(), refused.verdict, leader, refused.committed);
}

bool PendingRywReads::Confirmed(uint64_t read_id, Index committed) {
  OpenRead* const read = by_read_id_.Find(read_id);
  if (read == nullptr) return false;
  by_read_id_.Erase(read);
  if (read->need > committed) {
    const protocol::Verdict verdict = VerdictBeyond(committed, node_.cluster(), Judged(*read));
    Refuse(Remove(read).get(), verdict, node_.self(), committed);
  } else if (read->need <= node_.applied()) {
    DecideAgain(read);
  }
  // Otherwise the entry is committed, and Advanced decides again when it is applied.
  return true;
}

// The read is decided again when there is a leader.
bool PendingRywReads::Lost(uint64_t read_id) {
  const OpenRead* const read = by_read_id_.Find(read_id);
  by_read_id_.Erase(read);
  return read != nullptr;
}

}  // namespace tidemark::server
