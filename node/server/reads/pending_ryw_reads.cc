#include "node/server/reads/pending_ryw_reads.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/in_place.h"
#include "node/server/refusals.h"
#include "node/server/replies.h"
#include "node/server/sizes.h"

namespace tidemark::server {

using protocol::ClientRef;
using protocol::Error;
using protocol::Explanation;
using protocol::ReadBounds;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RywReadOk;
using protocol::RywReadRequest;
using protocol::ServedByFollower;
using protocol::ServedByLeader;

PendingRywReads::PendingRywReads(const NodeView* node, ReplyPort* clients, PeerPort* peers,
                                 ReadIndexPort* read_index, Freshness* freshness,
                                 const ChangeHistory* history)
    : node_(*node),
      clients_(*clients),
      peers_(*peers),
      read_index_(*read_index),
      freshness_(*freshness),
      history_(*history),
      catch_up_requests_(node, peers),
      proved_(node),
      watchers_(node) {}

void PendingRywReads::Add(ClientRef&& from, RywReadRequest&& request, const Token& token,
                          std::unique_ptr<Listing> listing) {
  const uint64_t number = peers_.NewNumber();
  const Duration may_wait = request.max_wait.value_or(node_.options().follower_wait);
  Read read{.from = from,
            .request = request,
            .token = token,
            .need = NeedOf(request.last_write_index, token, from.in_session),
            .arrived = node_.now(),
            .wait_until = node_.now() + may_wait,
            .listing = std::move(listing)};
  if (read.NeedsLevel2()) {
    const Token& since = read.watches() ? read.listing->watch->since : Token();
    read.need = NeedOf(read.need, since, read.NeedsCluster());
    Bound(&read);
  }
  const RywDecision decision = Decide(read);
  if (AnsweredAtOnce(decision) && !PortFor(read).output_full()) {
    Explain(decision, &read);
    return Answer(decision, &read);
  }
  if (read.watches() && !MayWatch(read)) return Reply(&read, TooManyWatchers(node_));
  if (!read.watches() && Full() && !AnsweredAtOnce(decision)) {
    return clients_.Reply(std::move(read.from),
                          TooManyWaiting(node_, read.need, PredictionOf(read).wait));
  }
  if (!AnsweredAtOnce(decision) && !read.listing) read.mod_index_before = ModIndexOf(read);
  DecideAgain(Enter(number, &read));
}

const Token& PendingRywReads::Judged(const Read& read) const {
  return read.listing ? Deciding(node_, read.token, read.listing->watch) : read.token;
}

PendingRywReads::Pending::Pending(Read* read)
    : Kept{std::move(read->from), std::move(read->request), read->token},
      Read{kept_from,
           kept_request,
           kept_token,
           read->need,
           read->arrived,
           read->wait_until,
           read->explanation,
           std::move(read->listing),
           read->fresh_as_of,
           read->fresh_deadline,
           read->mod_index_before} {}

PendingRywReads::Pending* PendingRywReads::Enter(uint64_t number, Read* incoming) {
  Pending* const read =
      pending_.Add(number, node_.NewExpiry(), std::make_unique<Pending>(incoming));
  if (read->need > node_.applied()) by_need_.emplace(read->need, number);
  if (read->token && read->token->index > node_.applied().value()) {
    by_token_.emplace(Index(read->token->index), number);
  }
  // A woken watcher arrives after the step has passed its deadlines.
  if (read->wait_until > node_.now()) by_wait_.emplace(read->wait_until, number);
  if (read->fresh_deadline != Time::Never()) by_wait_.emplace(read->fresh_deadline, number);
  (read->watches() ? watch_bytes_ : bytes_) += read->SizeBytes();
  if (read->watches()) ++watches_;
  if (read->NeedsCluster()) ++need_cluster_;
  return read;
}

std::unique_ptr<PendingRywReads::Pending> PendingRywReads::Remove(Pending* read) {
  const uint64_t number = read->number;
  by_need_.erase({read->need, number});
  if (read->token) by_token_.erase({Index(read->token->index), number});
  awaiting_entries_.erase({read->need, number});
  postponed_[PortFor(*read).kind()].erase(number);
  windows_[PortFor(*read).kind()].Remove(number);
  by_wait_.erase({read->wait_until, number});
  by_wait_.erase({read->fresh_deadline, number});
  by_freshness_.erase({read->fresh_as_of, number});
  if (by_read_id_.erase(read->read_id) > 0) read_index_.Abandon(read->read_id);
  size_t& bytes = read->watches() ? watch_bytes_ : bytes_;
  TM_ASSERT(bytes >= read->SizeBytes());
  bytes -= read->SizeBytes();
  if (read->watches()) --watches_;
  TM_ASSERT(!read->NeedsCluster() || need_cluster_ > 0);
  if (read->NeedsCluster()) --need_cluster_;
  return pending_.Remove(read);
}

size_t PendingRywReads::Pending::SizeBytes() const {
  constexpr size_t kNodes = 256;  // of the maps that contain the read
  const size_t texts = from.client.size() + (listing ? listing->TextBytes() : request.key.size());
  if (watches()) return texts;  // the rest is bounded by their number
  return sizeof(Pending) + (listing ? sizeof(Listing) : 0) + texts + kNodes;
}

bool PendingRywReads::Full() const {
  return size() >= node_.options().max_waiting_reads || bytes_ >= node_.options().max_waiting_bytes;
}

Prediction PendingRywReads::PredictionOf(const Read& read) const {
  if (read.need <= node_.applied()) return Prediction();
  return forecast_.Predict(node_.applied(), read.need);
}

RywSituation PendingRywReads::SituationOf(const Read& read) const {
  RywSituation situation{.refused = VerdictOn(node_, Judged(read)) != protocol::Verdict::kHolds,
                         .leads = node_.leads(),
                         .applied = node_.applied(),
                         .need = read.need,
                         .prefer_follower = read.request.prefer_follower,
                         .wait_over = node_.now() >= read.wait_until,
                         .leader_known = !node_.leader().empty()};
  // An index alone proves nothing, because the entry there may be uncommitted.
  const bool token_says_all = read.token && read.token->index == read.need.value();
  situation.proved = token_says_all && read.need > node_.applied() &&
                     node_.options().proved_reads && Proves(node_, *read.token);
  situation.waiting_helps = PredictionOf(read).waiting_helps();
  if (!read.NeedsLevel2()) return situation;
  // The log says what may be sent to the leader, and the state what can be answered here.
  const bool allowed = node_.raft().Allows(read.level());
  const bool would_serve = node_.applied() && node_.applied() >= read.need;
  situation.level_too_low =
      (!allowed && !node_.log().empty()) || (would_serve && !node_.has_versions());
  situation.leader_known = situation.leader_known && allowed;
  situation.proved = situation.proved && !read.listing && node_.has_versions();
  situation.if_behind = read.request.bounds.if_behind;
  situation.max_wait_over = read.request.max_wait && situation.wait_over;
  situation.fresh = IsFreshFor(read);
  // During an outage no leader would serve it.
  if (BoundsIfStale(read)) situation.prefer_follower = true;
  situation.wait_expired = node_.now() >= read.fresh_deadline;
  return situation;
}

// For a proved read this also executes the proved entries ahead. If they are more than this step
// may execute, the read is decided as if it had no proof. If the step has said enough, nothing is
// executed, and the caller must postpone the read.
RywDecision PendingRywReads::Decide(const Read& read) {
  RywSituation situation = SituationOf(read);
  const RywDecision decision = DecideRyw(situation);
  if (decision != RywDecision::kServeProved || clients_.output_full()) return decision;
  situation.proved = proved_.Reach(*read.token);
  return DecideRyw(situation);
}

void PendingRywReads::DecideAgain(Pending* read) {
  TM_ASSERT(read != nullptr);
  const RywDecision decision = Decide(*read);
  Explain(decision, read);
  if (decision != RywDecision::kWaitForEntries) awaiting_entries_.erase({read->need, read->number});
  const ReplyPort port = PortFor(*read);
  postponed_[port.kind()].erase(read->number);
  if (!AnsweredAtOnce(decision)) {
    AwaitWhatIsMissing(decision, read);
    return AwaitFreshness(read);
  }
  if (port.output_full()) {
    postponed_[port.kind()].insert(read->number);
    return;
  }
  Answer(decision, Remove(read).get());
}

void PendingRywReads::AnswerPostponed(RequestClass kind) {
  while (HasPostponed(kind) && !clients_.For(kind).output_full()) {
    DecideAgain(pending_.Find(*postponed_[kind].begin()));
  }
}

void PendingRywReads::Answer(RywDecision decision, Read* read) {
  switch (decision) {
    case RywDecision::kRefuse:
      return Refuse(read, VerdictOn(node_, Judged(*read)), node_.leader(), node_.applied());
    case RywDecision::kRefuseLevel:
      return Reply(read, LevelTooLow(node_, read->level()));
    case RywDecision::kRefuseStale:
      CountRefused(*read, &counters_.stale);
      return Reply(read, Stale(node_, *read->request.bounds.max_staleness));
    case RywDecision::kRefuseBehind:
      CountRefused(*read, &counters_.behind);
      return Reply(read, Behind(node_, read->need));
    case RywDecision::kServeAsFollower:
      CountServed(*read, read->arrived == node_.now() ? &counters_.at_once : &counters_.waited);
      return Serve(read, ServedHere(*read));
    case RywDecision::kServeProved:
      return ServeProved(read);
    case RywDecision::kServeAsLeader:
      CountServed(*read, &counters_.as_leader);
      return Serve(read, MakeVariant<protocol::Served>([this] {
                     return ServedByLeader{node_.self(), Reason::kServedByLeader};
                   }));
    case RywDecision::kConfirm:
    case RywDecision::kWaitForEntries:
    case RywDecision::kForwardBehind:
    case RywDecision::kForwardPreferred:
    case RywDecision::kWaitForLeader:
    case RywDecision::kWaitForFreshness:
      break;
  }
  TM_ASSERT(false && "something is missing yet");
}

void PendingRywReads::AwaitWhatIsMissing(RywDecision decision, Pending* read) {
  switch (decision) {
    case RywDecision::kConfirm:
      return Confirm(read);
    case RywDecision::kWaitForEntries:
      return AwaitEntries(read);
    case RywDecision::kForwardBehind:
      return Forward(read, Reason::kFollowerBehind);
    case RywDecision::kForwardPreferred:
      return Forward(read, Reason::kLeaderPreferred);
    case RywDecision::kWaitForLeader:
    case RywDecision::kWaitForFreshness:
      return;
    case RywDecision::kRefuseLevel:
    case RywDecision::kRefuseStale:
    case RywDecision::kRefuseBehind:
    case RywDecision::kRefuse:
    case RywDecision::kServeAsFollower:
    case RywDecision::kServeProved:
    case RywDecision::kServeAsLeader:
      break;
  }
  TM_ASSERT(false && "nothing is missing");
}

void PendingRywReads::Explain(RywDecision decision, Read* read) const {
  if (!read->request.explain || !Explained(decision)) return;
  // If the read has waited, the reason for that is the explanation, not that it is served now.
  const bool serves = AnsweredAtOnce(decision);
  if (serves && read->explanation) return;
  const Prediction prediction = PredictionOf(*read);
  const Index last = node_.log().last_index();
  read->explanation = Explanation{.decision = *Explained(decision),
                                  .applied_index = node_.applied(),
                                  .need = read->need,
                                  .last_index = last,
                                  .entry_in_log = last >= read->need,
                                  .round_trip = forecast_.round_trip(),
                                  .entries_per_second = forecast_.entries_per_second(),
                                  .expected_wait = prediction.wait,
                                  .expected_redirect = prediction.redirect};
}

ServedByFollower PendingRywReads::ServedHere(const Read& read) const {
  TM_ASSERT(read.arrived <= node_.now());
  return {node_.self(), node_.applied(), (node_.now() - read.arrived).ToMillis(), {}};
}

// Value, check and reported index belong together, because nothing is applied in between.
void PendingRywReads::Serve(Read* read, protocol::Served&& served) {
  TM_ASSERT(node_.applied() >= read->need);
  MarkIfStale(read);
  if (read->listing) return ServeListing(read, std::move(served));
  if (read->mod_index_before && *read->mod_index_before != ModIndexOf(*read)) {
    ++counters_.stale_reads_prevented;
  }
  const std::string& key = read->request.key;
  ReplyValue(read, node_.state().Get(key), std::move(served), node_.SessionFor(read->from),
             read->request.meta ? node_.state().MetaOf(key) : std::nullopt);
}

void PendingRywReads::ServeProved(Read* read) {
  TM_ASSERT(read->token);
  MarkIfStale(read);
  ServedByFollower served = ServedHere(*read);
  served.proved_index = Index(read->token->index);
  const std::string& key = read->request.key;
  const std::optional<std::string_view> value = proved_.Get(*read->token, key);
  CountServed(*read, &counters_.proved);
  CountIfPrevented(*read, value);
  ReplyValue(read, value, std::move(served), read->token,
             read->request.meta ? proved_.MetaOf(key) : std::nullopt);
}

void PendingRywReads::Refuse(Read* read, protocol::Verdict verdict, const NodeId& leader,
                             Index committed) {
  const Token& judged = Judged(*read);
  Error error = RefusedRead(verdict, judged, read->need, leader, committed);
  if (&judged != &read->token) error.text.insert(0, "body.since is judged as a session is: ");
  CountRefused(*read, &counters_.verdicts);
  Reply(read, std::move(error));
}

// Flattened, because most reads end here.
[[gnu::flatten]] void PendingRywReads::ReplyValue(Read* read, std::optional<std::string_view> value,
                                                  protocol::Served&& served,
                                                  const std::optional<protocol::Session>& session,
                                                  const std::optional<protocol::KeyMeta>& meta) {
  const ReadBounds& bounds = read->request.bounds;
  if (!value) {
    Error error = KeyMissing(read->request.key);
    error.served = std::move(served);
    error.bounds = bounds;
    if (read->request.meta) error.mod_index = 0;
    return Reply(read, std::move(error), session);
  }
  const auto ok = [&] { return RywReadOk{std::string(*value), std::move(served), meta, bounds}; };
  const auto body = [&] { return MakeVariant<ReplyBody>(ok); };
  clients_.ReplyWith(std::move(read->from), body, session, read->explanation);
}

void PendingRywReads::Reply(Read* read, ReplyBody&& body,
                            const std::optional<protocol::Session>& session) {
  PortFor(*read).Reply(std::move(read->from), std::move(body), session, read->explanation);
}

void PendingRywReads::Confirm(Pending* read) {
  TM_ASSERT(node_.leads());
  if (by_read_id_.contains(read->read_id)) return;  // under way
  read->read_id = read_index_.Start();
  by_read_id_[read->read_id] = read->number;
}

// The same question is repeated only when it is due. Another question is asked at once.
bool PendingRywReads::MayAsk(const Pending& read, Pending::Asked what) const {
  if (node_.leader().empty()) return false;
  return read.asked != what || read.retry_at == Time::Never();
}

void PendingRywReads::SetAsked(Pending* read, Pending::Asked what) {
  read->asked = what;
  pending_.ScheduleRetry(read, node_.NextRetry());
}

void PendingRywReads::AwaitEntries(Pending* read) {
  TM_ASSERT(!node_.leads());
  awaiting_entries_.emplace(read->need, read->number);
  LimitWait(read);
  if (!MayAsk(*read, Pending::Asked::kCatchUpRequest)) return;
  SetAsked(read, Pending::Asked::kCatchUpRequest);
  catch_up_requests_.Want(read->need, forecast_.round_trip());
}

// The entries were expected within half a round trip. If they have not arrived after four, they are
// no longer expected.
void PendingRywReads::LimitWait(Pending* read) {
  const std::optional<Duration> round_trip = forecast_.round_trip();
  if (read->wait_deadline_set || !round_trip || read->request.bounds != ReadBounds()) return;
  read->wait_deadline_set = true;
  const Time limit = node_.now() + *round_trip * 4 + Duration::Millis(1);
  if (limit >= read->wait_until) return;
  by_wait_.erase({read->wait_until, read->number});
  read->wait_until = limit;
  by_wait_.emplace(limit, read->number);
}

void PendingRywReads::Forward(Pending* read, Reason reason) {
  TM_ASSERT(!node_.leads());
  if (!MayAsk(*read, Pending::Asked::kServe)) return;
  if (!EnterWindow(read)) return;
  read->reason = reason;
  read->first_forwarded = std::min(read->first_forwarded, node_.now());
  ForwardRead ask{read->request.key, read->need, read->token, read->request.meta,
                  read->request.bounds.max_staleness};
  if (read->listing) {
    ask.scan = read->listing->scan;
    ask.watch = read->listing->watch;
  }
  // The bound of changes counts back from the reply. The other half is for the way there and back.
  if (ask.watch && ask.max_staleness) ask.max_staleness->us /= 2;
  peers_.Ask(node_.leader(), read->number, std::move(ask));
}

bool PendingRywReads::Confirmed(uint64_t read_id, Index committed) {
  auto known = by_read_id_.find(read_id);
  if (known == by_read_id_.end()) return false;
  Pending* const read = pending_.Find(known->second);
  TM_ASSERT(read != nullptr && read->read_id == read_id);
  by_read_id_.erase(known);
  if (read->need > committed) {
    const std::unique_ptr<Pending> refused = Remove(read);
    const protocol::Verdict verdict = VerdictBeyond(committed, node_.cluster(), Judged(*refused));
    Refuse(refused.get(), verdict, node_.self(), committed);
  } else if (read->need <= node_.applied()) {
    DecideAgain(read);
  }
  // Otherwise the entry is committed, and Advanced decides again when it is applied.
  return true;
}

// The read is decided again when there is a leader.
bool PendingRywReads::Lost(uint64_t read_id) { return by_read_id_.erase(read_id) > 0; }

void PendingRywReads::Served(uint64_t number, const NodeId& leader, ReadServed&& served) {
  Pending* const pending = pending_.Find(number);
  if (pending == nullptr || (pending->listing && !Answers(served, *pending->listing))) return;
  // The error for a batch that is too large names the limit, which this node must know first. The
  // question is repeated.
  const bool is_too_large = pending->listing && pending->listing->scan &&
                            IsTooLarge(*pending->listing->scan, *served.page);
  if (is_too_large && node_.state().history().empty()) return;
  windows_[PortFor(*pending).kind()].Answered(AnswerBytes(served));
  const std::unique_ptr<Pending> read = Remove(pending);
  ServedByLeader by{leader, read->reason};
  CountServed(*read, &counters_.redirected);
  if (read->listing) {
    const Duration half{read->request.bounds.max_staleness.value_or(Duration()).us / 2};
    const bool in_time =
        half == Duration() || node_.now() - read->first_forwarded <= OnOwnClock(half);
    return ReplyListing(read.get(), std::move(served), std::move(by), in_time);
  }
  if (read->reason == Reason::kFollowerBehind) CountIfPrevented(*read, served.value);
  ReplyValue(read.get(), served.value, std::move(by), served.session, served.meta);
}

void PendingRywReads::Refused(uint64_t number, const NodeId& leader, const ReadRefused& refused) {
  Pending* const read = pending_.Find(number);
  if (read != nullptr) Refuse(Remove(read).get(), refused.verdict, leader, refused.committed);
}

// A confirmed reply covers everything that was committed when the leader was asked. So it decides
// only about reads that had arrived by then.
void PendingRywReads::CatchUpAnswered(uint64_t number, const NodeId& leader,
                                      const CatchUpReply& reply) {
  const std::optional<Time> asked_at = catch_up_requests_.Answered(number);
  if (!asked_at) return;
  const Duration took = node_.now() - *asked_at;
  // The leader has used another round trip to confirm its leadership.
  forecast_.RoundTrip(reply.confirmed ? Duration{took.us / 2} : took);
  forecast_.NoteLeaderCommit(reply.committed);
  std::vector<uint64_t> asked_for;
  for (const auto& [need, read] : awaiting_entries_) {
    if (read < number) asked_for.push_back(read);
  }
  for (const uint64_t one : asked_for) {
    Pending* const read = pending_.Find(one);
    if (reply.confirmed && read->need > reply.committed) {
      const protocol::Verdict verdict =
          VerdictBeyond(reply.committed, reply.cluster, Judged(*read));
      Refuse(Remove(read).get(), verdict, leader, reply.committed);
    } else {
      DecideAgain(read);
    }
  }
}

void PendingRywReads::LeaderChanged() {
  catch_up_requests_.LeaderChanged();
  forecast_.LeaderChanged();
  pending_.ForEach([this](Pending* read) {
    windows_[PortFor(*read).kind()].Remove(read->number);
    read->asked = Pending::Asked::kNothing;
    DecideAgain(read);
  });
}

void PendingRywReads::LogChanged() {
  const raft::Log& log = node_.log();
  if (log.last() == log_seen_) return;
  // Replaced entries may now be those that a session names.
  const Index from = log.Matches(log_seen_) ? log_seen_.index : Index();
  const bool was_empty = !log_seen_.index;
  log_seen_ = log.last();
  // Only now does the node know the level, and so whether these reads may go to the leader.
  if (was_empty) {
    pending_.ForEach([this](Pending* read) {
      if (read->NeedsLevel2()) DecideAgain(read);
    });
  }
  constexpr uint64_t kLastNumber = std::numeric_limits<uint64_t>::max();
  auto at = by_token_.upper_bound({from, kLastNumber});
  while (at != by_token_.end() && at->first <= log_seen_.index) {
    const uint64_t number = at->second;
    ++at;
    DecideAgain(pending_.Find(number));
  }
}

void PendingRywReads::Advanced() {
  forecast_.Advanced(node_.now(), node_.applied());
  DecideReached(&by_need_);
  DecideReached(&by_token_);
  DecideAwaitingEntries();
  BecameFresh();
  if (watchers_.HasWoken()) DecideWoken();
}

// Decides once about each read whose index is applied. If it is not served then, its client prefers
// the leader, and the read waits for an answer of that, or for a leader (LeaderChanged).
void PendingRywReads::DecideReached(ByIndex* reads) {
  while (!reads->empty() && reads->begin()->first <= node_.applied()) {
    const uint64_t number = reads->begin()->second;
    reads->erase(reads->begin());
    DecideAgain(pending_.Find(number));
  }
}

// The higher its index, the longer a read has to wait here. So if the leader would answer some of
// them sooner, it is those with the highest indexes: this begins there, and ends at the first one
// that goes on waiting.
void PendingRywReads::DecideAwaitingEntries() {
  while (!awaiting_entries_.empty()) {
    const auto last = *awaiting_entries_.rbegin();
    DecideAgain(pending_.Find(last.second));
    if (!awaiting_entries_.empty() && *awaiting_entries_.rbegin() == last) return;
  }
}

void PendingRywReads::Suspend() {
  pending_.ForEach([this](Pending* read) { Reply(Remove(read).get(), Untrusted(node_)); });
  watchers_.WakeAll();
  while (watchers_.HasWoken()) clients_.Reply(watchers_.TakeWoken().from, Untrusted(node_));
}

void PendingRywReads::Expire(Time until) {
  while (Pending* const read = pending_.NextExpired(until)) {
    const std::unique_ptr<Pending> expired = Remove(read);
    Reply(expired.get(), Overdue(*expired));
  }
}

void PendingRywReads::PassDeadlines() {
  Expire(node_.now());
  while (!by_wait_.empty() && by_wait_.begin()->first <= node_.now()) {
    const uint64_t number = by_wait_.begin()->second;
    by_wait_.erase(by_wait_.begin());
    DecideAgain(pending_.Find(number));
  }
  catch_up_requests_.PassDeadlines();
  watchers_.PassDeadlines();
  while (Pending* const read = pending_.TakeDue(node_.now())) DecideAgain(read);
}

Time PendingRywReads::deadline() const {
  const Time first =
      std::min({pending_.deadline(), catch_up_requests_.deadline(), watchers_.deadline()});
  return by_wait_.empty() ? first : std::min(first, by_wait_.begin()->first);
}

}  // namespace tidemark::server
