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
constexpr uint32_t kMaxRetries = 4;
constexpr Duration kInitialRetryDelay = Duration::Millis(50);
constexpr Duration kMaxRetryDelay = Duration::Millis(400);
constexpr size_t kLargeWriteBytes = size_t{16} << 10;
// The upstream gets a shorter timeout for a forwarded write, so that its error arrives before this
// replica times out. The difference is at most this margin plus two round trips.
constexpr Duration kReplyMargin = Duration::Millis(200);
// An upper bound on the size of a write request besides its keys and values.
constexpr size_t kWriteOverheadBytes = 1'024;

bool IsWrite(const protocol::ClientRequest& request) {
  return std::holds_alternative<protocol::WriteRequest>(request.body);
}

bool IsLargeWrite(const protocol::WriteRequest& write) {
  const auto* const txn = std::get_if<protocol::Txn>(&write.operation);
  return server::MemoryBytes(write.operation) > kLargeWriteBytes ||
         (txn != nullptr &&
          std::ranges::count(txn->ops, protocol::TxnOp::Kind::kRead, &protocol::TxnOp::kind) > 0);
}

// Whether the answer to `pending` may be large. A poll that waits for changes at the upstream
// counts as large, because its answer's size is neither estimated nor limited.
bool MayHaveLargeReply(const PendingRequest& pending) {
  return pending.link_cost ? pending.link_cost->estimate.may_be_large
                           : pending.poll && !pending.LacksStartPosition();
}

// Whether to retry a forwarded read. The error in `reply` must look temporary, as during a failover
// or shutdown, and the read must have retries left.
bool ShouldRetry(const PendingRequest& pending, const ReplyBody& reply) {
  using protocol::Reason;
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (error == nullptr || error->code != ErrorCode::kUnavailable) return false;
  if (IsWrite(pending.request) || pending.request.replica_hops > 0 ||
      pending.retry_count >= kMaxRetries) {
    return false;
  }
  if (error->reason == Reason::kStale) {
    const std::optional<server::Read> read = server::ReadIn(pending.request.body);
    return pending.retry_count == 0 && read && !read->requirements.max_wait &&
           !read->requirements.bounds->if_behind;
  }
  return error->reason == Reason::kTimedOut || error->reason == Reason::kNoLeader ||
         (error->reason == Reason::kOverloaded && error->retry_after_ms == 0);
}

bool IsValidWriteReply(const ReplyBody& reply, const protocol::Operation& operation) {
  using std::holds_alternative;
  const auto* const fate = std::get_if<protocol::FateOk>(&reply);
  return std::visit(
      Overloaded{
          [&](const protocol::Write&) { return holds_alternative<protocol::WriteOk>(reply); },
          [&](const protocol::Cas&) { return holds_alternative<protocol::CasOk>(reply); },
          [&](const protocol::Delete&) { return holds_alternative<protocol::DeleteOk>(reply); },
          [&](const protocol::Txn&) { return holds_alternative<protocol::TxnOk>(reply); },
          [&](const protocol::RegisterClient&) {
            return holds_alternative<protocol::OpenOk>(reply);
          },
          [&](const protocol::Fate&) {
            using WriteFate = protocol::WriteFate;
            return fate != nullptr &&
                   (fate->fate.kind == WriteFate::Kind::kRefused) ==
                       (fate->fate.refusal != WriteFate::Refusal::kNone) &&
                   (fate->fate.kind == WriteFate::Kind::kCommitted) ==
                       (fate->fate.commit_index != 0);
          },
          [](const protocol::RegisterWriter&) { return false; },
          [](const protocol::ChangeMember&) { return false; },
          [](const protocol::Tick&) { return false; },
          [](const protocol::LimitKeptReads&) { return false; },
          [](const protocol::SetLimit&) { return false; }},
      operation);
}

// Whether `reply` is a valid kind of answer to `request`. The upstream is not trusted, and the code
// that encodes the reply for the client assumes a valid kind.
bool IsValidReply(const ReplyBody& reply, const protocol::RequestBody& request) {
  using std::holds_alternative;
  if (const auto* const error = std::get_if<protocol::Error>(&reply)) {
    return (!error->limit || error->reason == protocol::Reason::kTooLarge) &&
           (error->awaited_nodes.empty() || error->reason == protocol::Reason::kNotBootstrapped);
  }
  const auto* const scan_ok = std::get_if<protocol::ScanOk>(&reply);
  const auto* const changes_ok = std::get_if<protocol::ChangesOk>(&reply);
  return std::visit(
      Overloaded{
          [&](const protocol::WriteRequest& write) {
            return IsValidWriteReply(reply, write.operation);
          },
          [&](const protocol::ReadRequest&) { return holds_alternative<protocol::ReadOk>(reply); },
          [&](const protocol::RywReadRequest&) {
            return holds_alternative<protocol::RywReadOk>(reply);
          },
          [&](const protocol::MembersRequest&) {
            return holds_alternative<protocol::MembersOk>(reply);
          },
          [&](const protocol::ScanRequest& scan) {
            return scan_ok != nullptr &&
                   server::IsValidAnswer(*scan_ok, server::QueryIn(scan.selection));
          },
          [&](const protocol::ChangesRequest& changes) {
            const auto has_since = [](const protocol::Change& change) {
              return change.since.has_value();
            };
            return changes_ok != nullptr &&
                   (!changes.watch.meta ||
                    std::ranges::all_of(changes_ok->page.changes, has_since));
          },
          [](const protocol::StatusRequest&) { return false; },
          [](const protocol::EchoRequest&) { return false; },
          [](const protocol::TransferRequest&) { return false; },
          [](const protocol::BackupRequest&) { return false; },
          [](const protocol::FeedRequest&) { return false; }},
      request);
}

}  // namespace

Forwarder::Forwarder(const Options* options, const server::StoreView* store,
                     const server::ReplyPort& reply_port, const Upstreams* upstreams,
                     PollTracker* poll_tracker, server::LinkThrottle* link_throttle)
    : options_(*options),
      store_(*store),
      reply_port_(reply_port),
      upstreams_(*upstreams),
      poll_tracker_(*poll_tracker),
      link_throttle_(*link_throttle) {}

void Forwarder::Forward(PendingRequest&& pending) {
  if (pending.request.replica_hops >= kMaxHops) {
    return Fail({std::move(pending)},
                Concat("the request has passed ", kMaxHops, " replicas without reaching a node"));
  }
  const Time expires_at = pending.expires_at;
  ForwardedRequest forwarded{std::move(pending), upstreams_.forwarding_upstream()};
  if (forwarded.upstream != nullptr) Send(&forwarded);
  Enqueue(std::move(forwarded), expires_at);
}

void Forwarder::Send(ForwardedRequest* forwarded) {
  Upstream& upstream = *forwarded->upstream;
  protocol::ClientRequest upstream_request = forwarded->request;
  ++upstream_request.replica_hops;
  upstream_request.replica_timeout = Duration();
  // Ask for this write's session token, to learn its log index. An earlier watch request that has
  // no start index yet must start before this write.
  if (forwarded->later_write_id != 0) upstream_request.from.has_session = true;
  // Set how long a forwarded long poll may wait for changes at the upstream. It may not wait if:
  // - It has no log index to start from. It needs one at once, or a retry at another upstream could
  //   miss changes.
  // - The link throttle counts it (it has a `link_cost`). It would block other reads meanwhile.
  if (auto* const poll = std::get_if<protocol::ChangesRequest>(&upstream_request.body)) {
    const bool may_wait = !forwarded->LacksStartPosition() && !forwarded->link_cost;
    poll->max_wait = may_wait ? std::min(poll->max_wait, kMaxForwardedPollWait) : Duration();
    if (forwarded->link_cost) {
      poll->watch.limit = std::min(poll->watch.limit, forwarded->link_cost->max_changes);
    }
  }
  const std::optional<server::Read> read = server::ReadIn(upstream_request.body);
  Channel channel = upstream.UsableChannel(MayHaveLargeReply(*forwarded) ? Channel::kLargeReads
                                                                         : Channel::kReads);
  if (read && IsProbeRead(read->query)) channel = Channel::kControl;
  if (const auto* const write = std::get_if<protocol::WriteRequest>(&upstream_request.body)) {
    // A client's outstanding writes share one connection, so that they keep their order at an
    // upstream.
    InFlightWrites& writes = writes_by_client_[upstream_request.from.client];
    if (writes.count++ == 0) {
      writes.channel =
          IsLargeWrite(*write) ? upstream.UsableChannel(Channel::kLargeWrites) : Channel::kControl;
    }
    channel = writes.channel;
    const int64_t remaining_ms = (forwarded->expires_at - store_.now()).ToMillis();
    const int64_t margin_ms = kReplyMargin.ToMillis() + 2 * upstream.round_trip().ToMillis();
    if (server::MemoryBytes(upstream_request) + kWriteOverheadBytes <=
        store_.keyspace().limits().line_bytes) {
      upstream_request.replica_timeout =
          Duration::Millis(std::max({remaining_ms - margin_ms, remaining_ms * 3 / 4, int64_t{1}}));
    }
  }
  ++(IsWrite(upstream_request) ? write_count_ : read_count_);
  ++upstream.pending_forwards;
  forwarded->number = upstream.Send(channel, std::move(upstream_request));
  forwarded->connection = upstream.connection(channel);
  forwarded->sent_at = store_.now();
  if (!forwarded->link_cost) return;
  read_connections_.insert(forwarded->connection);
  link_throttle_.OnRequestSent(static_cast<uint64_t>(forwarded->number), *forwarded->link_cost);
}

// Tells the link throttle that the outstanding reads are lost, if one of their connections is no
// longer used. Does nothing while there is no upstream, because the replica often returns to the
// same upstream and still gets the replies.
void Forwarder::CheckReadConnections() {
  const Upstream* const route = upstreams_.forwarding_upstream();
  const auto belongs_to_route = [route](ConnectionId id) {
    return route->ChannelOf(id).has_value();
  };
  if (route != nullptr && !std::ranges::all_of(read_connections_, belongs_to_route)) {
    MarkAllReadsLost();
  }
}

void Forwarder::MarkAllReadsLost() {
  read_connections_.clear();
  link_throttle_.MarkAllLost();
}

// Keeps large answers from delaying small reads, which normally have their own connection.
// `large_read` got a large answer there, so similar outstanding reads probably will too. If those
// outnumber the reads on the connection for large answers, the two connections swap roles, and the
// small reads are resent.
void Forwarder::IsolateLargeReads(const ForwardedRequest& large_read) {
  Upstream& upstream = *large_read.upstream;
  if (upstream.UsableChannel(Channel::kLargeReads) != Channel::kLargeReads) return;
  std::vector<const ForwardedRequest*> small_reads;
  size_t similar_count = 0;
  size_t large_count = 0;
  for (const ForwardedRequest* const pending : pending_.All()) {
    if (!pending->link_cost || pending->connection == 0) continue;
    if (pending->connection == upstream.connection(Channel::kLargeReads)) ++large_count;
    if (pending->connection != large_read.connection) continue;
    const server::Query query = server::ReadIn(pending->request.body)->query;
    if (link_throttle_.CostOf(query, pending->link_cost->flow_id.cause).estimate.may_be_large) {
      ++similar_count;
    } else {
      small_reads.push_back(pending);
    }
  }
  if (similar_count <= large_count) return;
  upstream.SwapReadChannels();
  for (const ForwardedRequest* const pending : small_reads) {
    link_throttle_.MarkLost(static_cast<uint64_t>(pending->number));
    requests_to_retry_.push_back(Remove(pending));
  }
}

void Forwarder::Handle(const BytesArrived& bytes) {
  if (read_connections_.contains(bytes.connection)) link_throttle_.OnPartialAnswer();
}

void Forwarder::Enqueue(ForwardedRequest&& forwarded, Time wake_at) {
  if (forwarded.connection == 0) forwarded.number = next_unsent_id_++;
  const size_t bytes = server::MemoryBytes(forwarded.request);
  ForwardedRequest* const pending = pending_.Add(std::move(forwarded), bytes);
  by_wake_time_.InsertOrUpdate(pending, wake_at);
  if (pending->poll) polls_by_client_.InsertOrUpdate(pending, pending->request.from.client);
}

Forwarder::ForwardedRequest Forwarder::Remove(const ForwardedRequest* pending) {
  ForwardedRequest forwarded = std::move(*pending_.Remove(pending));
  if (forwarded.connection == 0) return forwarded;
  --forwarded.upstream->pending_forwards;
  if (IsWrite(forwarded.request)) {
    const auto writes = writes_by_client_.find(forwarded.request.from.client);
    if (--writes->second.count == 0) writes_by_client_.erase(writes);
  }
  return forwarded;
}

// Dispatches unsent requests again after the upstream has changed. Also retries the reads sent to
// an old upstream that may have lost its leader, provided that the new upstream reaches a leader.
void Forwarder::OnRouteChanged() {
  for (const ForwardedRequest* const pending : pending_.All()) {
    if (pending->connection == 0) {
      requests_to_retry_.push_back(Remove(pending));
    } else if (!IsWrite(pending->request) && pending->retry_count < kMaxRetries &&
               upstreams_.can_forward() && pending->upstream != upstreams_.forwarding_upstream() &&
               pending->upstream->is_suspect()) {
      RetryOrFail(Remove(pending), "the upstream was left before it had answered");
    }
  }
}

void Forwarder::RetryOrFail(ForwardedRequest&& forwarded, const std::string& reason) {
  // Never resend a write, not even a deduplicated one (with a `client_write_id`). If the second
  // attempt were refused, the client would wrongly conclude that the first had no effect.
  if (IsWrite(forwarded.request)) return Fail(std::move(forwarded), reason);
  // Only the replica that the client contacted retries a read. Otherwise retries would multiply in
  // a cycle of replicas.
  if (forwarded.request.replica_hops > 0) return Fail(std::move(forwarded), reason);
  ++forwarded.retry_count;
  requests_to_retry_.push_back(std::move(forwarded));
}

std::vector<PendingRequest> Forwarder::TakeIf(
    const std::function<bool(const PendingRequest&)>& predicate) {
  std::vector<PendingRequest> taken;
  for (const ForwardedRequest* const pending : pending_.All()) {
    if (predicate(*pending)) taken.push_back(Remove(pending));
  }
  return taken;
}

void Forwarder::EndWatchesOf(const std::string& client) {
  while (const ForwardedRequest* const pending = polls_by_client_.Find(client)) {
    Fail(Remove(pending), "the client has left while it waited");
  }
}

// Handles the reply to a forwarded request. Never stores its data in the local copy, because a
// forged session token can make a follower return uncommitted data.
void Forwarder::Handle(UpstreamReply&& input) {
  protocol::Reply& reply = input.reply;
  const server::AnswerSize size = server::SizeOnLink(reply.body);
  link_throttle_.OnAnswerReceived(static_cast<uint64_t>(reply.to.msg_id), size);
  const ForwardedRequest* const found = pending_.Find(reply.to.msg_id);
  if (found == nullptr || found->connection != input.connection) return;
  ForwardedRequest forwarded = Remove(found);
  if (size.bytes > server::kMaxSmallAnswerBytes && !MayHaveLargeReply(forwarded) &&
      forwarded.connection == forwarded.upstream->connection(Channel::kReads)) {
    IsolateLargeReads(forwarded);
  }
  if (!IsValidReply(reply.body, forwarded.request.body)) {
    return Fail(std::move(forwarded),
                "the upstream has sent a reply that does not fit the request");
  }
  if (forwarded.poll && poll_tracker_.ContinueAfterReply(&forwarded, &reply)) {
    return requests_to_retry_.push_back(std::move(forwarded));
  }
  if (ShouldRetry(forwarded, reply.body)) {
    const Time retry_at = store_.now() + ExponentialBackoff(kInitialRetryDelay, kMaxRetryDelay,
                                                            forwarded.retry_count++);
    PendingRequest& pending = forwarded;
    if (retry_at < pending.expires_at) return Enqueue({std::move(pending)}, retry_at);
  }
  // Omit the `explain` details if the upstream gave none, as when it rejects a session token at
  // once.
  if (!reply.explanation) forwarded.explanation.reset();
  ReplyToClient(&forwarded, std::move(reply));
}

void Forwarder::ReplyToClient(PendingRequest* pending, protocol::Reply&& reply) {
  poll_tracker_.FinalizeReply(pending, &reply);
  reply_port_.Reply(std::move(pending->request.from), std::move(reply.body), reply.session,
                    pending->explanation);
}

void Forwarder::Handle(const ConnectionLost& lost) {
  if (read_connections_.contains(lost.connection)) MarkAllReadsLost();
  for (const ForwardedRequest* const pending : pending_.All()) {
    if (pending->connection == 0 || pending->connection != lost.connection) continue;
    RetryOrFail(Remove(pending),
                Concat("the connection to the upstream was lost (", lost.reason, ")"));
  }
}

void Forwarder::ProcessTimeouts(Time until) {
  while (const ForwardedRequest* const pending = by_wake_time_.TakeUpTo(until)) {
    ForwardedRequest forwarded = Remove(pending);
    if (forwarded.expires_at > until) {
      requests_to_retry_.push_back(std::move(forwarded));
    } else {
      const std::string reason = TimeoutReason(forwarded);
      Fail(std::move(forwarded), reason);
    }
  }
}

std::string Forwarder::TimeoutReason(const ForwardedRequest& forwarded) const {
  if (forwarded.expires_at > store_.now()) return "it is shutting down";
  const std::string& problem = upstreams_.last_error();
  if (forwarded.connection == 0) {
    return problem.empty() ? "no connection to an upstream was ready in time" : problem;
  }
  if (upstreams_.LastErrorIsAbout(*forwarded.upstream)) return problem;
  // If the request spent most of its time waiting here, report that instead of blaming the
  // upstream.
  const Duration time_queued = forwarded.sent_at - forwarded.arrived_at;
  const Duration time_for_upstream = std::max(forwarded.expires_at - forwarded.sent_at, Duration());
  if (time_queued <= time_for_upstream) return "the upstream did not answer in time";
  return Concat("the request waited here for ", time_queued.ToMillis(),
                " ms before it could be forwarded, which left only ", time_for_upstream.ToMillis(),
                " ms for the reply");
}

void Forwarder::FailUnsent(const std::string& problem) {
  while (size() > 0 && pending_.first()->connection == 0) Fail(Remove(pending_.first()), problem);
}

void Forwarder::Fail(ForwardedRequest&& forwarded, const std::string& reason) {
  protocol::Error error{.code = ErrorCode::kUnavailable,
                        .text = Concat(options_.name, ": ", reason),
                        .reason = forwarded.connection == 0 ? protocol::Reason::kNoLeader
                                                            : protocol::Reason::kTimedOut};
  const auto* const write = std::get_if<protocol::WriteRequest>(&forwarded.request.body);
  if (write != nullptr && forwarded.connection != 0) {
    error.code = ErrorCode::kIndefinite;
    error.text +=
        write->client_write_id
            ? Concat("; this write may have happened, or ", protocol::phrases::kMayStillHappen,
                     " send it again, or ask for its fate")
            : "; this request may have taken effect, or may still do so: read the key to find out";
  } else {
    error.text += Concat("; ", protocol::phrases::kNothingDone, " try again, or ask another node");
    error.applied_index = store_.applied_index();
    if (const Index min_index = server::HighestSeenIndex(forwarded.request);
        min_index && write == nullptr) {
      error.min_index = min_index;
    }
    error = server::WithRetryCaveat(std::move(error), write != nullptr && write->client_write_id);
  }
  ReplyToClient(&forwarded, {.body = std::move(error)});
}

void Forwarder::CheckInvariants() const {
  pending_.CheckInvariants();
  size_t sent_writes = 0;
  for (const ForwardedRequest* const pending : pending_.All()) {
    TM_ASSERT(by_wake_time_.Contains(pending) &&
              by_wake_time_.KeyOf(pending) <= pending->expires_at);
    TM_ASSERT((pending->connection == 0) == (pending->number < 0));
    sent_writes += pending->connection != 0 && IsWrite(pending->request) ? 1 : 0;
  }
  for (const auto& [client, writes] : writes_by_client_) sent_writes -= writes.count;
  TM_ASSERT(sent_writes == 0 && requests_to_retry_.empty());
}

}  // namespace tidemark::replica
