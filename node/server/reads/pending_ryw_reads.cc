#include "node/server/reads/pending_ryw_reads.h"

#include <algorithm>
#include <utility>

#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::Error;
using protocol::IfBehind;
using protocol::Reason;

PendingRywReads::PendingRywReads(const NodeView* node, ReplyPort* clients, PeerPort* peers,
                                 ReadIndexPort* read_index, Freshness* freshness,
                                 const ChangeHistory* history, LaterWrites* writes)
    : node_(*node),
      clients_(*clients),
      peers_(*peers),
      read_index_(*read_index),
      freshness_(*freshness),
      history_(*history),
      later_writes_(*writes),
      by_need_(&waiting_),
      by_token_(&waiting_),
      awaiting_entries_(&waiting_),
      by_freshness_(&waiting_),
      by_deadline_(&waiting_),
      by_retry_(&waiting_),
      by_read_id_(&waiting_),
      by_write_(&waiting_),
      postponed_(&waiting_) {}

PendingRywReads::~PendingRywReads() = default;

void PendingRywReads::Add(protocol::ClientRequest* request, const Read& what,
                          std::unique_ptr<Poll> poll) {
  OpenRead read;  // no braces, which would zero the whole struct first
  static_cast<Read&>(read) = what;
  read.request = request;
  read.poll.swap(poll);
  read.number = peers_.NewNumber();
  read.arrived = node_.now();
  const Demand& demand = read.demand;
  read.need = NeedOf(demand.last_write_index, read.token(), request->from.in_session);
  if (read.NeedsLevel2()) {
    read.need =
        NeedOf(read.need, read.poll ? read.changes().watch.since : Token(), read.NeedsCluster());
  }
  read.need = std::max(read.need, node_.least_need());
  const Time wait_ends = node_.now() + demand.max_wait.value_or(node_.options().follower_wait);
  read.ends = {wait_ends, demand.max_wait ? wait_ends : Time::Never(), Time::Never()};
  if (read.bound()) NoteBound(&read);

  const RywDecision decision = Decide(read);
  const bool waits = !AnsweredAtOnce(decision);
  if (!waits && !PortFor(read).output_full()) {
    if (demand.explain) Explain(decision, &read);
    Count(decision, read);
    return CarryOut(decision, &read);
  }
  if (read.poll && !MayWatch(read)) return Fail(&read, TooManyWatchers(node_));
  if (!read.poll && waits && Full()) {
    return clients_.Reply(std::move(request->from),
                          TooManyWaiting(node_, read.need, PredictionOf(read).wait));
  }
  if (waits) read.mod_index_before = ModIndexOf(read);
  DecideAgain(Enter(std::move(read)));
}

void PendingRywReads::NoteBound(OpenRead* read) {
  const Duration bound = *read->bound();
  const Demand& demand = read->demand;
  read->fresh_as_of = freshness_.RequiredFreshness(bound);
  const bool may_be_stale = demand.bounds->stale_if_error && bound > Duration();
  if (demand.prefer_follower || node_.leads() || may_be_stale) freshness_.Expect(bound);
  // Request a read index even if this read will not wait. Otherwise the node would never notice
  // that an outage has begun or ended.
  if (may_be_stale && !freshness_.IsFreshAsOf(read->fresh_as_of)) {
    freshness_.Want(read->fresh_as_of);
    freshness_.DetectOutage();
  }
  // A linearizable read waits for the full request timeout, like a plain `read`, unless the client
  // asked for less. Other reads wait long enough for the request to the leader to be retried once.
  if (bound == Duration() && !demand.max_wait && demand.bounds->if_behind != IfBehind::kFail)
    return;
  const Time end = node_.now() + demand.max_wait.value_or(Duration()) + node_.retry_interval() * 2;
  read->ends.for_freshness = may_be_stale ? std::max(end, freshness_.outage_at()) : end;
}

// The answer to a forwarded read would use the same connection as the leader's pending reply, so it
// could not arrive sooner. It would only delay the entries that other reads are waiting for.
bool PendingRywReads::AwaitsReply(const OpenRead& read) const {
  const bool is_forwarded = read.asked == Asked::kServe && by_retry_.Has(&read);
  return node_.options().wait_from_reply && !lag_.lags() && !read.demand.max_wait &&
         !is_forwarded && !node_.leader().empty();
}

// While the leader is responding, a read should wait for the leader's answer instead of failing as
// stale, because the answer is only delayed on the link. Sometimes only the leader's pings arrive.
// The answer may then be queued behind a large message, or the connection may have stalled. In that
// case the read waits for only half of the request timeout, so that the client can try another
// node.
bool PendingRywReads::AwaitsLeadersAnswer(const OpenRead& read) const {
  const std::optional<IfBehind>& if_behind = read.demand.bounds->if_behind;
  const bool was_forwarded = node_.options().wait_from_reply && read.asked == Asked::kServe &&
                             read.reason == Reason::kFollowerBehind;
  const bool hears_leader = node_.options().wait_from_reply && !node_.leads() &&
                            node_.raft().Sticky(node_.now()) &&
                            (node_.now() - read.arrived) * 2 < node_.options().request_timeout;
  return node_.Follows(raft::Behavior::kRelease08) &&
         (lag_.lags() || was_forwarded || hears_leader) && !read.demand.max_wait &&
         (!if_behind || if_behind == IfBehind::kRedirect);
}

[[gnu::always_inline]] inline Waits<bool> PendingRywReads::EndedWaits(const OpenRead& read) const {
  Waits<bool> ended = EndedBy(node_.now(), read.ends);
  ended.before_redirect = ended.before_redirect && !AwaitsReply(read);
  ended.for_freshness = ended.for_freshness && !AwaitsLeadersAnswer(read);
  return ended;
}

bool PendingRywReads::WaitingHelps(const OpenRead& read) const {
  return PredictionOf(read).waiting_helps() || (AwaitsReply(read) && !lag_.Includes(read.need));
}

[[gnu::always_inline]] inline RywSituation PendingRywReads::SituationOf(
    const OpenRead& read) const {
  // An index alone proves nothing, because the entry there may be uncommitted.
  const bool token_says_all = read.token() && read.token()->index == read.need.value();
  const bool is_behind = read.need > node_.applied();
  const bool any_level = !read.NeedsLevel2();
  return {.refused = VerdictOn(node_, read.poll ? Judged(read) : read.token()) !=
                     protocol::Verdict::kHolds,
          .leads = node_.leads(),
          .applied = node_.applied(),
          .need = read.need,
          .prefer_follower = read.demand.prefer_follower,
          .proved = is_behind && node_.options().proved_reads && token_says_all &&
                    Proves(node_, *read.token()),
          .waiting_helps = !is_behind || WaitingHelps(read),
          .ended = EndedWaits(read),
          .leader_known = node_.leads() || !node_.leader().empty(),
          .reads_one_key = read.get() != nullptr,
          .if_behind = read.demand.bounds->if_behind,
          .fresh = !read.bound() || freshness_.IsFreshAsOf(read.fresh_as_of),
          .stale_will_do = read.bound() && BoundsIfStale(read),
          .log_has_level = any_level || node_.raft().Allows(LevelFor(read.query)),
          .state_has_level = any_level || node_.has_versions(),
          .log_is_empty = node_.log().empty()};
}

const Token& PendingRywReads::Judged(const OpenRead& read) const {
  return Deciding(node_, read.token(), WatchIn(read.query));
}

Prediction PendingRywReads::PredictionOf(const OpenRead& read) const {
  return read.need > node_.applied() ? forecast_.Predict(node_.applied(), read.need) : Prediction();
}

std::optional<protocol::ReadBounds> PendingRywReads::BoundsIfStale(const OpenRead& read) const {
  if (!read.demand.bounds->stale_if_error || !freshness_.in_outage()) return std::nullopt;
  return StaleBounds(*read.demand.bounds, freshness_.FreshAsOf(), node_.now());
}

bool PendingRywReads::MayBeTooOld(const OpenRead& read) const {
  return read.bound() && !freshness_.IsFreshAsOf(read.fresh_as_of) && !BoundsIfStale(read);
}

// Serving a proved read means executing unapplied entries (proof.h). Whether they fit the step's
// budget is known only by trying, so the decision is made again afterwards. If the step has no room
// for the answer, nothing is executed, and the caller must postpone the read.
[[gnu::always_inline]] inline RywDecision PendingRywReads::Decide(const OpenRead& read) {
  RywSituation situation = SituationOf(read);
  const RywDecision decision = DecideRyw(situation);
  if (decision != RywDecision::kServeProved || clients_.output_full()) return decision;
  situation.proof_too_costly = !proved_.Reach(*read.token());
  return DecideRyw(situation);
}

void PendingRywReads::DecideAgain(OpenRead* read) {
  const RywDecision decision = Decide(*read);
  if (read->demand.explain) Explain(decision, read);
  awaiting_entries_.Erase(read);
  postponed_.Erase(read);
  if (!AnsweredAtOnce(decision)) {
    CarryOut(decision, read);
    return AwaitFreshness(read);
  }
  const ReplyPort port = PortFor(*read);
  if (port.output_full()) return postponed_.Set(read, port.kind());
  Count(decision, *read);
  CarryOut(decision, Remove(read).get());
}

[[gnu::always_inline]] inline void PendingRywReads::CarryOut(RywDecision decision, OpenRead* read) {
  switch (decision) {
    case RywDecision::kServeAsFollower:
      return Serve(read, node_, MakeVariant<protocol::Served>([&] { return ServedHere(*read); }));
    case RywDecision::kServeAsLeader:
      return Serve(read, node_, MakeVariant<protocol::Served>([&] {
                     return protocol::ServedByLeader{node_.self()};
                   }));
    case RywDecision::kServeProved:
      return ServeProved(read);
    case RywDecision::kWaitForEntries:
      return AwaitEntries(read);
    case RywDecision::kForwardBehind:
      return Forward(read, Reason::kFollowerBehind);
    case RywDecision::kForwardPreferred:
      return Forward(read, Reason::kLeaderPreferred);
    case RywDecision::kConfirm:
      if (!by_read_id_.Has(read)) by_read_id_.Set(read, read_index_.Start());
      return;
    case RywDecision::kWaitForLeader:
    case RywDecision::kWaitForFreshness:
      return;
    case RywDecision::kRefuse:
      return Refuse(read, VerdictOn(node_, Judged(*read)), node_.leader(), node_.applied());
    case RywDecision::kRefuseLevel:
      return Fail(read, LevelTooLow(node_, LevelFor(read->query)));
    case RywDecision::kRefuseStale:
      return GiveUp(read, Stale(node_, *read->bound()));
    case RywDecision::kRefuseBehind:
      return GiveUp(read, Behind(node_, read->need));
  }
}

protocol::ServedByFollower PendingRywReads::ServedHere(const OpenRead& read) const {
  return {node_.self(), node_.applied(), (node_.now() - read.arrived).ToMillis(), {}};
}

[[gnu::always_inline]] inline void PendingRywReads::Serve(OpenRead* read, const StoreView& state,
                                                          protocol::Served&& served) {
  TM_ASSERT(state.applied() >= read->need);
  if (read->poll) return ServePoll(read, std::move(served));
  size_t work = 0;
  ReadServed found = Evaluate(read->query, state, {}, &work);
  if (work > 0) PortFor(*read).Spend(work);
  const bool is_proved = &state != &node_;
  if (is_proved) found.session = read->token();
  if (is_proved || read->mod_index_before) CountIfPrevented(*read, found);
  if (!read->bound() || freshness_.IsFreshAsOf(read->fresh_as_of))
    return Reply(read, &found, std::move(served), *read->demand.bounds);
  counters_.served_stale += IsCounted(read->query) ? 1 : 0;
  Reply(read, &found, std::move(served), BoundsIfStale(*read).value_or(*read->demand.bounds));
}

void PendingRywReads::ServeProved(OpenRead* read) {
  protocol::ServedByFollower served = ServedHere(*read);
  served.proved_index = read->need;
  Serve(read, proved_.state(), std::move(served));
}

[[gnu::flatten]] void PendingRywReads::Reply(OpenRead* read, ReadServed* found,
                                             protocol::Served&& served,
                                             const protocol::ReadBounds& bounds) {
  const auto body = [&] {
    return ReplyTo(read->query, found, std::move(served), bounds, node_.state().limits());
  };
  if (found->compacted) found->session.reset();
  PortFor(*read).ReplyWith(std::move(read->request->from), body, found->session, read->explanation);
}

void PendingRywReads::Refuse(OpenRead* read, protocol::Verdict verdict, const NodeId& leader,
                             Index committed) {
  const Token& judged = Judged(*read);
  Error error = RefusedRead(verdict, judged, read->need, leader, committed);
  if (&judged != &read->token()) error.text.insert(0, "body.since is judged as a session is: ");
  Fail(read, std::move(error));
}

void PendingRywReads::Fail(OpenRead* read, Error&& error) {
  if (IsCounted(read->query)) counters_.AddRefusal(error);
  PortFor(*read).Reply(std::move(read->request->from), std::move(error), {}, read->explanation);
}

bool PendingRywReads::Full() const {
  return size() >= node_.options().max_waiting_reads ||
         bytes() >= node_.options().max_waiting_bytes;
}

PendingRywReads::OpenRead* PendingRywReads::Enter(OpenRead&& incoming) {
  // The fixed memory cost of a read, in addition to its strings. Changing these numbers would
  // change how recorded runs replay. Polls have no fixed cost, because their number is limited
  // instead.
  const size_t fixed = incoming.poll ? 0 : incoming.get() != nullptr ? 744 : 1'056;
  const size_t bytes = fixed + HeldBytes(*incoming.request);
  OpenRead* const read = waiting_.Add(std::move(incoming), bytes);
  read->kept = std::make_unique<protocol::ClientRequest>(std::move(*read->request));
  read->request = read->kept.get();
  static_cast<Read&>(*read) = *ReadIn(read->request->body);
  if (read->need > node_.applied()) by_need_.Set(read, read->need);
  if (const Token& token = read->token(); token && token->index > node_.applied().value())
    by_token_.Set(read, Index(token->index));
  AwaitDeadline(read, node_.now());
  need_cluster_ += read->NeedsCluster() ? 1 : 0;
  return read;
}

std::unique_ptr<PendingRywReads::OpenRead> PendingRywReads::Remove(OpenRead* read) {
  std::optional<Time> retry_at;
  if (node_.now() < ExpiryOf(*read))
    retry_at = by_retry_.Has(read) ? by_retry_.KeyOf(read) : node_.now();
  limit_->Ended(read->number, PortFor(*read).kind(), retry_at);
  if (by_read_id_.Has(read)) read_index_.Abandon(by_read_id_.KeyOf(read));
  need_cluster_ -= read->NeedsCluster() ? 1 : 0;
  return waiting_.Remove(read);
}

void PendingRywReads::AwaitDeadline(OpenRead* read, Time after) {
  by_deadline_.Set(read, FirstAfter(after, {read->ends.before_redirect, read->ends.for_freshness}));
}

void PendingRywReads::AnswerPostponed(RequestClass kind) {
  while (HasPostponed(kind) && !clients_.For(kind).output_full())
    DecideAgain(postponed_.Find(kind));
}

void PendingRywReads::LeaderChanged() {
  catch_up_requests_.LeaderChanged();
  forecast_.LeaderChanged();
  lag_.LeaderChanged();
  limit_->LeaderChanged();
  for (OpenRead* const read : waiting_.All()) {
    limit_->Forget(read->number, PortFor(*read).kind());
    read->asked = Asked::kNothing;
    read->is_held_back = read->was_sent_to_leader = false;
    DecideAgain(read);
  }
}

void PendingRywReads::KeysDropped() {
  for (OpenRead* const read : waiting_.All()) {
    read->need = std::max(read->need, node_.least_need());
    by_need_.Set(read, read->need);
    DecideAgain(read);
  }
}

void PendingRywReads::LogChanged() {
  const raft::Log& log = node_.log();
  if (log.last() == log_seen_) return;
  // If entries were replaced, check all tokens again, because a new entry may match one of them.
  const Index from = log.Matches(log_seen_) ? log_seen_.index : Index();
  limit_->EntriesArrived(std::max(from, log.base().index));
  const bool was_empty = !log_seen_.index;
  log_seen_ = log.last();
  // The first log entries tell the node the cluster's level, and so whether reads that need level 2
  // may be forwarded to the leader.
  if (was_empty) {
    for (OpenRead* const read : waiting_.All()) {
      if (read->NeedsLevel2()) DecideAgain(read);
    }
  }
  for (OpenRead* const proved : by_token_.Between(from.Next(), log_seen_.index))
    DecideAgain(proved);
}

void PendingRywReads::UpdateLag() {
  if (!lag_.Update(node_.now(), node_.applied())) return;
  for (OpenRead* const read : waiting_.All()) DecideAgain(read);
}

void PendingRywReads::Advanced() {
  forecast_.Advanced(node_.now(), node_.applied());
  UpdateLag();
  while (OpenRead* const read = by_need_.TakeUpTo(node_.applied())) DecideAgain(read);
  while (OpenRead* const read = by_token_.TakeUpTo(node_.applied())) DecideAgain(read);
  // A redirect may now be faster for some reads. Those are the reads with the highest indexes, so
  // start there and stop at the first read that keeps waiting.
  for (uint64_t decided = 0; OpenRead* const read = awaiting_entries_.last();) {
    if (std::exchange(decided, read->number) == read->number) break;
    DecideAgain(read);
  }
  BecameFresh();
  if (watchers_.HasWoken()) DecideWoken();
}

void PendingRywReads::BecameFresh() {
  const auto is_fresh = [this](Moment moment) { return freshness_.IsFreshAsOf(moment); };
  while (OpenRead* const read = by_freshness_.TakeIf(is_fresh)) DecideAgain(read);
}

void PendingRywReads::Suspend() {
  for (OpenRead* const read : waiting_.All()) Fail(Remove(read).get(), Untrusted(node_));
  watchers_.WakeAll();
  while (HasWoken())
    clients_.Reply(std::move(watchers_.TakeWoken()->request.from), Untrusted(node_));
}

Awaited PendingRywReads::AwaitedBy(const OpenRead& read) const {
  if (read.is_held_back && !node_.leads()) {
    return read.was_sent_to_leader ? Awaited::kLeader : Awaited::kLink;
  }
  const bool lacks_read_index =
      by_freshness_.Has(&read) && MayBeTooOld(read) && freshness_.AwaitsLeaderFor(read.fresh_as_of);
  const bool has_asked = node_.leads() ? by_read_id_.Has(&read)
                                       : read.asked == Asked::kServe && read.was_sent_to_leader;
  return lacks_read_index || has_asked ? Awaited::kLeader : Awaited::kEntries;
}

void PendingRywReads::Expire(Time until) {
  while (waiting_.size() > 0 && ExpiryOf(*waiting_.first()) <= until) {
    const Awaited awaited = AwaitedBy(*waiting_.first());
    const std::unique_ptr<OpenRead> read = Remove(waiting_.first());
    const bool stayed_here =
        !node_.log().empty() && read->demand.bounds->if_behind == IfBehind::kWait;
    if (stayed_here && node_.applied() < read->need) {
      GiveUp(read.get(), Behind(node_, read->need));
    } else {
      const bool is_stale = read->bound() > Duration() && MayBeTooOld(*read);
      GiveUp(read.get(),
             is_stale ? Stale(node_, *read->bound()) : Expired(node_, awaited, read->need));
    }
  }
}

void PendingRywReads::PassDeadlines() {
  Expire(node_.now());
  UpdateLag();
  for (Time due = by_deadline_.deadline(); due <= node_.now(); due = by_deadline_.deadline()) {
    OpenRead* const read = by_deadline_.Find(due);
    AwaitDeadline(read, due);
    DecideAgain(read);
  }
  catch_up_requests_.PassDeadlines();
  watchers_.PassDeadlines();
  while (OpenRead* const read = by_retry_.TakeUpTo(node_.now())) DecideAgain(read);
}

Time PendingRywReads::deadline() const {
  const Time others =
      std::min({catch_up_requests_.deadline(), watchers_.deadline(), lag_.deadline()});
  if (waiting_.size() == 0) return others;
  return std::min({others, ExpiryOf(*waiting_.first()), by_deadline_.deadline(),
                   by_retry_.deadline(), limit_->deadline()});
}

void PendingRywReads::CheckInvariants() const {
  waiting_.CheckInvariants();
  watchers_.CheckInvariants();
  const std::vector<OpenRead*> all = waiting_.All();
  TM_ASSERT(std::cmp_equal(std::ranges::count_if(all, &OpenRead::NeedsCluster), need_cluster_));
  for (const OpenRead* const read : all)
    TM_ASSERT(by_need_.Has(read) == (read->need > node_.applied()));
}

}  // namespace tidemark::server
