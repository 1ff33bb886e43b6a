#include "node/replica/forwarder.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/server/reads/read_requirements.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"
#include "protocol/error_phrases.h"

namespace tidemark::replica {

using protocol::ErrorCode;
using protocol::ReplyBody;

namespace {

// The hop limit for forwarded requests. Without it, a cycle of replicas would pass a request around
// until it times out.
constexpr uint64_t kMaxHops = 16;
constexpr uint32_t kMaxRepeats = 4;
constexpr Duration kFirstRepeatAfter = Duration::Millis(50);
constexpr Duration kLongestRepeatAfter = Duration::Millis(400);
constexpr size_t kLargeWriteBytes = size_t{16} << 10;
// The upstream gets a shorter timeout for a forwarded write, so that its error arrives before this
// replica times out. The difference is at most this margin plus two round trips.
constexpr Duration kReplyMargin = Duration::Millis(200);
// An upper bound on the size of a write request besides its keys and values.
constexpr size_t kBytesAroundWrite = 1'024;

bool IsWrite(const protocol::ClientRequest& request) {
  return std::holds_alternative<protocol::WriteRequest>(request.body);
}

bool IsLarge(const protocol::WriteRequest& write) {
  const auto* const txn = std::get_if<protocol::Txn>(&write.operation);
  return server::HeldBytes(write.operation) > kLargeWriteBytes ||
         (txn != nullptr &&
          std::ranges::count(txn->ops, protocol::TxnOp::Kind::kRead, &protocol::TxnOp::kind) > 0);
}

// Whether the answer to `open` may be large. A poll that waits for changes at the upstream counts
// as large, because its answer's size is neither estimated nor limited.
bool MayBeLarge(const PendingRequest& open) {
  return open.cost ? open.cost->guess.may_be_large : open.poll && !open.LacksPosition();
}

// Whether to retry a forwarded read. The error in `reply` must look temporary, as during a failover
// or shutdown, and the read must have retries left.
bool IsWorthRepeating(const PendingRequest& open, const ReplyBody& reply) {
  using protocol::Reason;
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (error == nullptr || error->code != ErrorCode::kUnavailable) return false;
  if (IsWrite(open.request) || open.request.hops > 0 || open.repeats >= kMaxRepeats) return false;
  if (error->reason == Reason::kStale) {
    const std::optional<server::Read> read = server::ReadIn(open.request.body);
    return open.repeats == 0 && read && !read->demand.max_wait && !read->demand.bounds->if_behind;
  }
  return error->reason == Reason::kTimedOut || error->reason == Reason::kNoLeader ||
         (error->reason == Reason::kOverloaded && error->retry_after_ms == 0);
}

bool AnswersWrite(const ReplyBody& reply, const protocol::Operation& operation) {
  using std::holds_alternative;
  const auto* const fate = std::get_if<protocol::FateOk>(&reply);
  return std::visit(
      Overloaded{
          [&](const protocol::Write&) { return holds_alternative<protocol::WriteOk>(reply); },
          [&](const protocol::Cas&) { return holds_alternative<protocol::CasOk>(reply); },
          [&](const protocol::Delete&) { return holds_alternative<protocol::DeleteOk>(reply); },
          [&](const protocol::Txn&) { return holds_alternative<protocol::TxnOk>(reply); },
          [&](const protocol::OpenClient&) { return holds_alternative<protocol::OpenOk>(reply); },
          [&](const protocol::Fate&) {
            using Fated = protocol::Fated;
            return fate != nullptr &&
                   (fate->fate.kind == Fated::Kind::kRefused) ==
                       (fate->fate.refusal != Fated::Refusal::kNone) &&
                   (fate->fate.kind == Fated::Kind::kCommitted) == (fate->fate.commit_index != 0);
          },
          [](const protocol::OpenWriter&) { return false; },
          [](const protocol::ChangeMember&) { return false; },
          [](const protocol::Tick&) { return false; },
          [](const protocol::LimitKeptReads&) { return false; },
          [](const protocol::SetLimit&) { return false; }},
      operation);
}

// Whether `reply` is a valid kind of answer to `request`. The upstream is not trusted, and the code
// that encodes the reply for the client assumes a valid kind.
bool Answers(const ReplyBody& reply, const protocol::RequestBody& request) {
  using std::holds_alternative;
  if (const auto* const error = std::get_if<protocol::Error>(&reply)) {
    return (!error->limit || error->reason == protocol::Reason::kTooLarge) &&
           (error->awaits.empty() || error->reason == protocol::Reason::kNotBootstrapped);
  }
  const auto* const scanned = std::get_if<protocol::ScanOk>(&reply);
  const auto* const changed = std::get_if<protocol::ChangesOk>(&reply);
  return std::visit(
      Overloaded{
          [&](const protocol::WriteRequest& write) { return AnswersWrite(reply, write.operation); },
          [&](const protocol::ReadRequest&) { return holds_alternative<protocol::ReadOk>(reply); },
          [&](const protocol::RywReadRequest&) {
            return holds_alternative<protocol::RywReadOk>(reply);
          },
          [&](const protocol::MembersRequest&) {
            return holds_alternative<protocol::MembersOk>(reply);
          },
          [&](const protocol::ScanRequest& scan) {
            return scanned != nullptr && server::Answers(*scanned, server::QueryIn(scan.scan));
          },
          [&](const protocol::ChangesRequest& changes) {
            const auto has_since = [](const protocol::Change& change) {
              return change.since.has_value();
            };
            return changed != nullptr &&
                   (!changes.watch.meta || std::ranges::all_of(changed->page.changes, has_since));
          },
          [](const protocol::StatusRequest&) { return false; },
          [](const protocol::EchoRequest&) { return false; },
          [](const protocol::TransferRequest&) { return false; },
          [](const protocol::BackupRequest&) { return false; },
          [](const protocol::FeedRequest&) { return false; }},
      request);
}

}  // namespace

Forwards::Forwards(const Options* options, const server::StoreView* store,
                   const server::ReplyPort& clients, const Upstreams* upstreams, Polls* polls,
                   server::LinkShare* share)
    : options_(*options),
      store_(*store),
      clients_(clients),
      upstreams_(*upstreams),
      polls_(*polls),
      share_(*share) {}

void Forwards::Add(PendingRequest&& open) {
  if (open.request.hops >= kMaxHops) {
    return Fail({std::move(open)},
                Concat("the request has passed ", kMaxHops, " replicas without reaching a node"));
  }
  const Time expires = open.expires;
  Forward forward{std::move(open), upstreams_.route()};
  if (forward.upstream != nullptr) Send(&forward);
  Enter(std::move(forward), expires);
}

void Forwards::Send(Forward* forward) {
  Upstream& upstream = *forward->upstream;
  protocol::ClientRequest onward = forward->request;
  ++onward.hops;
  onward.time_left = Duration();
  // Ask for this write's session token, to learn its log index. An earlier watch request that has
  // no start index yet must start before this write.
  if (forward->later_write != 0) onward.from.in_session = true;
  // Set how long a forwarded long poll may wait for changes at the upstream. It may not wait if:
  // - It has no log index to start from. It needs one at once, or a retry at another upstream could
  //   miss changes.
  // - The bandwidth limiter counts it (it has a `cost`). While waiting, it would block other reads.
  if (auto* const poll = std::get_if<protocol::ChangesRequest>(&onward.body)) {
    const bool waits = !forward->LacksPosition() && !forward->cost;
    poll->max_wait = waits ? std::min(poll->max_wait, kLongestForwardedWait) : Duration();
    if (forward->cost) poll->watch.limit = std::min(poll->watch.limit, forward->cost->max_changes);
  }
  const std::optional<server::Read> read = server::ReadIn(onward.body);
  Lane lane = upstream.Usable(MayBeLarge(*forward) ? Lane::kLargeReads : Lane::kReads);
  if (read && IsProbe(read->query)) lane = Lane::kControl;
  if (const auto* const write = std::get_if<protocol::WriteRequest>(&onward.body)) {
    // A client's outstanding writes share one connection, so that they keep their order at an
    // upstream.
    OpenWrites& writes = writes_by_client_[onward.from.client];
    if (writes.count++ == 0)
      writes.lane = IsLarge(*write) ? upstream.Usable(Lane::kLargeWrites) : Lane::kControl;
    lane = writes.lane;
    const int64_t left_ms = (forward->expires - store_.now()).ToMillis();
    const int64_t margin_ms = kReplyMargin.ToMillis() + 2 * upstream.round_trip().ToMillis();
    if (server::HeldBytes(onward) + kBytesAroundWrite <= store_.keyspace().limits().line) {
      onward.time_left =
          Duration::Millis(std::max({left_ms - margin_ms, left_ms * 3 / 4, int64_t{1}}));
    }
  }
  ++(IsWrite(onward) ? writes_ : reads_);
  ++upstream.forwarded;
  forward->number = upstream.Send(lane, std::move(onward));
  forward->connection = upstream.connection(lane);
  forward->sent_at = store_.now();
  if (!forward->cost) return;
  reads_connections_.insert(forward->connection);
  share_.Sent(static_cast<uint64_t>(forward->number), *forward->cost);
}

// Tells the bandwidth limiter that the outstanding reads are lost, if one of their connections is
// no longer used. Does nothing while there is no upstream, because the replica often returns to the
// same upstream and still gets the replies.
void Forwards::CheckConnection() {
  const Upstream* const route = upstreams_.route();
  const auto is_of_route = [route](ConnectionId id) { return route->LaneOf(id).has_value(); };
  if (route != nullptr && !std::ranges::all_of(reads_connections_, is_of_route)) LoseAllReads();
}

void Forwards::LoseAllReads() {
  reads_connections_.clear();
  share_.LoseAll();
}

// Keeps large answers from delaying small reads, which normally have their own connection. The read
// `surprise` got a large answer there, so similar outstanding reads probably will too. If those
// outnumber the reads on the connection for large answers, the two connections swap roles, and the
// small reads are resent.
void Forwards::AvoidSimilarReads(const Forward& surprise) {
  Upstream& upstream = *surprise.upstream;
  if (upstream.Usable(Lane::kLargeReads) != Lane::kLargeReads) return;
  std::vector<const Forward*> small;
  size_t similar = 0;
  size_t large = 0;
  for (const Forward* const open : open_.All()) {
    if (!open->cost || open->connection == 0) continue;
    if (open->connection == upstream.connection(Lane::kLargeReads)) ++large;
    if (open->connection != surprise.connection) continue;
    const server::Query query = server::ReadIn(open->request.body)->query;
    if (share_.CostOf(query, open->cost->flow.cause).guess.may_be_large) {
      ++similar;
    } else {
      small.push_back(open);
    }
  }
  if (similar <= large) return;
  upstream.SwapLanesOfReads();
  for (const Forward* const open : small) {
    share_.Lost(static_cast<uint64_t>(open->number));
    returned_.push_back(Remove(open));
  }
}

void Forwards::Handle(const BytesArrived& bytes) {
  if (reads_connections_.contains(bytes.connection)) share_.AnswerIsArriving();
}

void Forwards::Enter(Forward&& forward, Time wake_at) {
  if (forward.connection == 0) forward.number = next_unsent_++;
  const size_t bytes = server::HeldBytes(forward.request);
  Forward* const open = open_.Add(std::move(forward), bytes);
  by_time_.Set(open, wake_at);
  if (open->poll) polls_by_client_.Set(open, open->request.from.client);
}

Forwards::Forward Forwards::Remove(const Forward* open) {
  Forward forward = std::move(*open_.Remove(open));
  if (forward.connection == 0) return forward;
  --forward.upstream->forwarded;
  if (IsWrite(forward.request)) {
    const auto writes = writes_by_client_.find(forward.request.from.client);
    if (--writes->second.count == 0) writes_by_client_.erase(writes);
  }
  return forward;
}

// Dispatches unsent requests again after the upstream has changed. Also retries the reads sent to
// an old upstream that may have lost its leader, provided that the new upstream reaches a leader.
void Forwards::RouteChanged() {
  for (const Forward* const open : open_.All()) {
    if (open->connection == 0) {
      returned_.push_back(Remove(open));
    } else if (!IsWrite(open->request) && open->repeats < kMaxRepeats && upstreams_.can_forward() &&
               open->upstream != upstreams_.route() && open->upstream->suspect()) {
      RepeatOrFail(Remove(open), "the upstream was left before it had answered");
    }
  }
}

void Forwards::RepeatOrFail(Forward&& forward, const std::string& why) {
  // Never resend a write, not even a deduplicated (`once`) one. If the second attempt were refused,
  // the client would wrongly conclude that the first had no effect.
  if (IsWrite(forward.request)) return Fail(std::move(forward), why);
  // Only the replica that the client contacted retries a read. Otherwise retries would multiply in
  // a cycle of replicas.
  if (forward.request.hops > 0) return Fail(std::move(forward), why);
  ++forward.repeats;
  returned_.push_back(std::move(forward));
}

std::vector<PendingRequest> Forwards::TakeIf(
    const std::function<bool(const PendingRequest&)>& selects) {
  std::vector<PendingRequest> taken;
  for (const Forward* const open : open_.All()) {
    if (selects(*open)) taken.push_back(Remove(open));
  }
  return taken;
}

void Forwards::EndWatchesOf(const std::string& client) {
  while (const Forward* const open = polls_by_client_.Find(client))
    Fail(Remove(open), "the client has left while it waited");
}

// Handles the reply to a forwarded request. Never stores its data in the local copy, because a
// forged session token can make a follower return uncommitted data.
void Forwards::Handle(UpstreamReply&& input) {
  protocol::Reply& reply = input.reply;
  const server::AnswerSize size = server::SizeOnLink(reply.body);
  share_.Answered(static_cast<uint64_t>(reply.to.request), size);
  const Forward* const found = open_.Find(reply.to.request);
  if (found == nullptr || found->connection != input.connection) return;
  Forward forward = Remove(found);
  if (size.bytes > server::kLargestSmallAnswer && !MayBeLarge(forward) &&
      forward.connection == forward.upstream->connection(Lane::kReads)) {
    AvoidSimilarReads(forward);
  }
  if (!Answers(reply.body, forward.request.body)) {
    return Fail(std::move(forward), "the upstream has sent a reply that does not fit the request");
  }
  if (forward.poll && polls_.GoesOn(&forward, &reply))
    return returned_.push_back(std::move(forward));
  if (IsWorthRepeating(forward, reply.body)) {
    const Time at = store_.now() +
                    ExponentialBackoff(kFirstRepeatAfter, kLongestRepeatAfter, forward.repeats++);
    PendingRequest& open = forward;
    if (at < open.expires) return Enter({std::move(open)}, at);
  }
  // Omit the `explain` details if the upstream gave none, as when it rejects a session token at
  // once.
  if (!reply.explanation) forward.explanation.reset();
  Reply(&forward, std::move(reply));
}

void Forwards::Reply(PendingRequest* open, protocol::Reply&& reply) {
  polls_.Finish(open, &reply);
  clients_.Reply(std::move(open->request.from), std::move(reply.body), reply.session,
                 open->explanation);
}

void Forwards::Handle(const ConnectionLost& lost) {
  if (reads_connections_.contains(lost.connection)) LoseAllReads();
  for (const Forward* const open : open_.All()) {
    if (open->connection == 0 || open->connection != lost.connection) continue;
    RepeatOrFail(Remove(open), Concat("the connection to the upstream was lost (", lost.why, ")"));
  }
}

void Forwards::Expire(Time until) {
  while (const Forward* const open = by_time_.TakeUpTo(until)) {
    Forward forward = Remove(open);
    if (forward.expires > until) {
      returned_.push_back(std::move(forward));
    } else {
      const std::string why = WhyExpired(forward);
      Fail(std::move(forward), why);
    }
  }
}

std::string Forwards::WhyExpired(const Forward& forward) const {
  if (forward.expires > store_.now()) return "it is shutting down";
  const std::string& problem = upstreams_.problem();
  if (forward.connection == 0)
    return problem.empty() ? "no connection to an upstream was ready in time" : problem;
  if (upstreams_.ProblemIsAbout(*forward.upstream)) return problem;
  // If the request spent most of its time waiting here, report that instead of blaming the
  // upstream.
  const Duration here = forward.sent_at - forward.arrived;
  const Duration upstream = std::max(forward.expires - forward.sent_at, Duration());
  if (here <= upstream) return "the upstream did not answer in time";
  return Concat("the request waited here for ", here.ToMillis(),
                " ms before it could be forwarded, which left only ", upstream.ToMillis(),
                " ms for the reply");
}

void Forwards::RefuseWaiting(const std::string& problem) {
  while (size() > 0 && open_.first()->connection == 0) Fail(Remove(open_.first()), problem);
}

void Forwards::Fail(Forward&& forward, const std::string& why) {
  protocol::Error error{.code = ErrorCode::kUnavailable,
                        .text = Concat(options_.name, ": ", why),
                        .reason = forward.connection == 0 ? protocol::Reason::kNoLeader
                                                          : protocol::Reason::kTimedOut};
  const auto* const write = std::get_if<protocol::WriteRequest>(&forward.request.body);
  if (write != nullptr && forward.connection != 0) {
    error.code = ErrorCode::kIndefinite;
    error.text +=
        write->once
            ? Concat("; this write may have happened, or ", protocol::phrases::kMayStillHappen,
                     " send it again, or ask for its fate")
            : "; this request may have taken effect, or may still do so: read the key to find out";
  } else {
    error.text += Concat("; ", protocol::phrases::kNothingDone, " try again, or ask another node");
    error.applied_index = store_.applied();
    if (const Index need = server::SeenBy(forward.request); need && write == nullptr)
      error.need = need;
    error = server::OfThisTry(std::move(error), write != nullptr && write->once);
  }
  Reply(&forward, {.body = std::move(error)});
}

void Forwards::CheckInvariants() const {
  open_.CheckInvariants();
  size_t sent_writes = 0;
  for (const Forward* const open : open_.All()) {
    TM_ASSERT(by_time_.Has(open) && by_time_.KeyOf(open) <= open->expires);
    TM_ASSERT((open->connection == 0) == (open->number < 0));
    sent_writes += open->connection != 0 && IsWrite(open->request) ? 1 : 0;
  }
  for (const auto& [client, writes] : writes_by_client_) sent_writes -= writes.count;
  TM_ASSERT(sent_writes == 0 && returned_.empty());
}

}  // namespace tidemark::replica
