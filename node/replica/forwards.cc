#include "node/replica/forwards.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/server/reads/demand.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"
#include "protocol/error_phrases.h"

namespace tidemark::replica {

using protocol::ErrorCode;
using protocol::ReplyBody;

namespace {

// Replicas that feed each other would otherwise pass a request around until its time ends.
constexpr uint64_t kMaxHops = 16;
constexpr uint32_t kMaxRepeats = 4;
constexpr Duration kFirstRepeatAfter = Duration::Millis(50);
constexpr Duration kLongestRepeatAfter = Duration::Millis(400);
constexpr size_t kLargeWriteBytes = size_t{16} << 10;
// Beside two round trips, for the upstream's refusal of a write to arrive.
constexpr Duration kReplyMargin = Duration::Millis(200);
// What a line has beside keys and values, at most.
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

// Whether the answer to `open` may be large. A poll that waits for changes at the upstream has no
// size estimate (`cost`), and LinkShare does not limit its answer. So such a poll counts as large.
bool MayBeLarge(const OpenRequest& open) {
  return open.cost ? open.cost->guess.may_be_large : open.poll && !open.LacksPosition();
}

// Whether the read was refused only because something above is failing over or shutting down.
bool IsWorthRepeating(const OpenRequest& open, const ReplyBody& reply) {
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

// The front ends rely on this, and the reply comes from outside.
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

void Forwards::Add(OpenRequest&& open) {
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
  // A poll may have to begin just before this write, which takes the write's token.
  if (forward->later_write != 0) onward.from.in_session = true;
  // A forwarded poll normally waits at the upstream until there are changes, with two exceptions. A
  // poll without a start position must get a position at once. Otherwise a retry at another
  // upstream would start later and miss changes. A poll that LinkShare tracks (one with a `cost`)
  // must not wait either, because it would use up the limit on bytes in flight.
  if (auto* const poll = std::get_if<protocol::ChangesRequest>(&onward.body)) {
    const bool waits = !forward->LacksPosition() && !forward->cost;
    poll->max_wait = waits ? std::min(poll->max_wait, kLongestForwardedWait) : Duration();
    if (forward->cost) poll->watch.limit = std::min(poll->watch.limit, forward->cost->max_changes);
  }
  const std::optional<server::Read> read = server::ReadIn(onward.body);
  Lane lane = upstream.Usable(MayBeLarge(*forward) ? Lane::kLargeReads : Lane::kReads);
  if (read && IsProbe(read->query)) lane = Lane::kControl;
  if (const auto* const write = std::get_if<protocol::WriteRequest>(&onward.body)) {
    // At one upstream, the writes of a client keep their order.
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

// If the replica has no upstream at the moment, LinkShare keeps waiting for the outstanding
// answers. The replica often returns to the same upstream, and the answers then arrive on the old
// connection.
void Forwards::CheckConnection() {
  const Upstream* const route = upstreams_.route();
  const auto is_of_route = [route](ConnectionId id) { return route->LaneOf(id).has_value(); };
  if (route != nullptr && !std::ranges::all_of(reads_connections_, is_of_route)) LoseAllReads();
}

void Forwards::LoseAllReads() {
  reads_connections_.clear();
  share_.LoseAll();
}

// The read `surprise` got a large answer on the connection for small reads. Similar reads that are
// outstanding on that connection may be just as large, and would delay the small reads. So the
// connections for small and for large reads swap roles, and the small reads are sent again. The
// swap happens only if these similar reads outnumber the reads on the connection for large reads.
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

// What was sent stays where it is, unless it is a read and only the new route reaches a leader.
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
  // A write is never sent twice, not even with `once`. A refusal of the second copy would look like
  // a refusal of the only one.
  if (IsWrite(forward.request)) return Fail(std::move(forward), why);
  // Only the first replica repeats a read. In a cycle, each copy would be repeated in turn.
  if (forward.request.hops > 0) return Fail(std::move(forward), why);
  ++forward.repeats;
  returned_.push_back(std::move(forward));
}

std::vector<OpenRequest> Forwards::TakeIf(const std::function<bool(const OpenRequest&)>& selects) {
  std::vector<OpenRequest> taken;
  for (const Forward* const open : open_.All()) {
    if (selects(*open)) taken.push_back(Remove(open));
  }
  return taken;
}

void Forwards::EndWatchesOf(const std::string& client) {
  while (const Forward* const open = polls_by_client_.Find(client))
    Fail(Remove(open), "the client has left while it waited");
}

// The reply never changes the copy or its history, because a proof by token may be forged.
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
    OpenRequest& open = forward;
    if (at < open.expires) return Enter({std::move(open)}, at);
  }
  // A verdict that is given at once has no explanation.
  if (!reply.explanation) forward.explanation.reset();
  Reply(&forward, std::move(reply));
}

void Forwards::Reply(OpenRequest* open, protocol::Reply&& reply) {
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
  // A healthy upstream cannot answer a request that was held back until its time was nearly over.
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
