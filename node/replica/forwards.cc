#include "node/replica/forwards.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/replica/coverage.h"
#include "node/server/reads/listing.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"

namespace tidemark::replica {

using protocol::ErrorCode;
using protocol::ReplyBody;

namespace {

// Replicas that feed each other would otherwise pass a request around until its time ends.
constexpr uint64_t kMaxHops = 16;
constexpr uint32_t kMaxRepeats = 4;
constexpr Duration kFirstRepeatAfter = Duration::Millis(50);
// The upstream does not learn that a client has left, so its places must become free by themselves.
constexpr Duration kLongestForwardedWait = Duration::Millis(5'000);
constexpr size_t kLargeWriteBytes = size_t{16} << 10;
// Beside two round trips, for the upstream's refusal of a write to arrive.
constexpr Duration kReplyMargin = Duration::Millis(200);
// What a line has beside keys and values, at most.
constexpr size_t kBytesAroundWrite = 1'024;

bool IsWrite(const protocol::ClientRequest& request) {
  return std::holds_alternative<protocol::WriteRequest>(request.body);
}

bool IsWatch(const protocol::ClientRequest& request) {
  return std::holds_alternative<protocol::ChangesRequest>(request.body);
}

bool IsLarge(const protocol::WriteRequest& write) {
  const auto* const txn = std::get_if<protocol::Txn>(&write.operation);
  return server::HeldBytes(write.operation) > kLargeWriteBytes ||
         (txn != nullptr &&
          std::ranges::count(txn->ops, protocol::TxnOp::Kind::kRead, &protocol::TxnOp::kind) > 0);
}

// Whether the read was refused only because something above is failing over or shutting down.
bool IsWorthRepeating(const OpenRequest& open, const ReplyBody& reply) {
  using protocol::Reason;
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (error == nullptr || error->code != ErrorCode::kUnavailable) return false;
  if (IsWrite(open.request) || open.request.hops > 0 || open.repeats >= kMaxRepeats) return false;
  if (error->reason == Reason::kStale) {
    const std::optional<Demand> demand = DemandWithin("", open.request.body);
    return open.repeats == 0 && demand && !demand->max_wait && !demand->bounds->if_behind;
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
            return scanned != nullptr && server::Answers(*scanned, scan.scan);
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
                   const server::ReplyPort& clients, const Upstreams* upstreams)
    : options_(*options), store_(*store), clients_(clients), upstreams_(*upstreams) {}

void Forwards::Add(OpenRequest&& open) {
  if (open.request.hops >= kMaxHops) {
    return Fail({std::move(open)},
                Concat("the request has passed ", kMaxHops, " replicas without reaching a node"));
  }
  const Time expires = open.expires;
  Forward forward{std::move(open), expires, upstreams_.route()};
  const int64_t number = forward.upstream != nullptr ? Send(&forward) : next_unsent_++;
  Enter(number, std::move(forward));
}

int64_t Forwards::Send(Forward* forward) {
  Upstream& upstream = *forward->upstream;
  protocol::ClientRequest onward = forward->request;
  ++onward.hops;
  onward.time_left = Duration();
  // It gets its position first. Otherwise "now" would be later at the next upstream.
  if (forward->PollWithoutPosition() != nullptr)
    std::get<protocol::ChangesRequest>(onward.body).max_wait = Duration();
  if (auto* const poll = std::get_if<protocol::ChangesRequest>(&onward.body)) {
    poll->max_wait = std::min(poll->max_wait, kLongestForwardedWait);
  }
  Lane lane = IsProbe(onward.body) ? Lane::kControl : upstream.Usable(Lane::kReads);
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
  const int64_t number = upstream.Send(lane, std::move(onward));
  forward->connection = upstream.connection(lane);
  return number;
}

void Forwards::Enter(int64_t number, Forward&& forward) {
  bytes_ += server::HeldBytes(forward.request);
  if (IsWatch(forward.request)) watches_.emplace(forward.request.from.client, number);
  by_time_.emplace(forward.wake_at, number);
  open_.emplace(number, std::move(forward));
}

Forwards::Forward Forwards::Remove(Table::iterator at) {
  by_time_.erase({at->second.wake_at, at->first});
  watches_.erase({at->second.request.from.client, at->first});
  Forward forward = std::move(open_.extract(at).mapped());
  bytes_ -= server::HeldBytes(forward.request);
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
  for (auto at = open_.begin(); at != open_.end();) {
    const auto here = at++;
    const Forward& forward = here->second;
    if (forward.connection == 0) {
      returned_.push_back(Remove(here));
    } else if (!IsWrite(forward.request) && forward.repeats < kMaxRepeats &&
               upstreams_.can_forward() && forward.upstream != upstreams_.route() &&
               forward.upstream->suspect()) {
      RepeatOrFail(Remove(here), "the upstream was left before it had answered");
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
  for (auto at = open_.begin(); at != open_.end();) {
    const auto here = at++;
    if (selects(here->second)) taken.push_back(Remove(here));
  }
  return taken;
}

void Forwards::EndWatchesOf(const std::string& client) {
  auto at = watches_.lower_bound({client, INT64_MIN});
  while (at != watches_.end() && at->first == client)
    Fail(Remove(open_.find(at++->second)), "the client has left while it waited");
}

// The reply never changes the copy or its history, because a proof by token may be forged.
void Forwards::Handle(UpstreamReply&& input) {
  protocol::Reply& reply = input.reply;
  const auto found = open_.find(reply.to.request);
  if (found == open_.end() || found->second.connection != input.connection) return;
  Forward forward = Remove(found);
  if (!Answers(reply.body, forward.request.body)) {
    return Fail(std::move(forward), "the upstream has sent a reply that does not fit the request");
  }
  if (TakePosition(&forward, &reply.body)) return returned_.push_back(std::move(forward));
  if (IsWorthRepeating(forward, reply.body)) {
    const Time at = store_.now() + kFirstRepeatAfter * (int64_t{1} << forward.repeats++);
    OpenRequest& open = forward;
    if (at < open.expires) return Enter(next_unsent_++, {std::move(open), at});
  }
  // A verdict that is given at once has no explanation.
  if (!reply.explanation) forward.explanation.reset();
  clients_.Reply(std::move(forward.request.from), std::move(reply.body), reply.session,
                 forward.explanation);
}

// Returns whether the request is a long poll that has yet to wait, from the position that it has
// now.
bool Forwards::TakePosition(Forward* forward, ReplyBody* reply) const {
  protocol::ChangesRequest* const poll = forward->PollWithoutPosition();
  auto* const ok = std::get_if<protocol::ChangesOk>(reply);
  if (ok == nullptr) return false;
  if (poll == nullptr) {
    auto& sliced = std::get<protocol::ChangesRequest>(forward->request.body);
    const size_t seen = std::erase_if(ok->page.changes, [&](const protocol::Change& one) {
      return one.index <= forward->seen_to;
    });
    const bool goes_on = seen > 0 || (sliced.max_wait > kLongestForwardedWait && ok->page.complete);
    if (!goes_on || !ok->page.changes.empty()) return false;
    sliced.watch.since = ok->page.since;
    sliced.watch.from_start = false;
    return true;
  }
  if (forward->TakePositionIfOverdue(store_.now())) return true;
  poll->watch.since = ok->page.since;
  return ok->page.changes.empty();
}

void Forwards::Handle(const ConnectionLost& lost) {
  for (auto at = open_.upper_bound(0); at != open_.end();) {
    const auto here = at++;
    if (here->second.connection != lost.connection) continue;
    RepeatOrFail(Remove(here), Concat("the connection to the upstream was lost (", lost.why, ")"));
  }
}

void Forwards::Expire(Time until, const std::string& problem) {
  while (!by_time_.empty() && by_time_.begin()->first <= until) {
    Forward forward = Remove(open_.find(by_time_.begin()->second));
    if (forward.expires > until) {
      returned_.push_back(std::move(forward));
      continue;
    }
    const bool is_late = forward.expires <= store_.now();
    const std::string why = !is_late          ? "it is shutting down"
                            : problem.empty() ? "the upstream did not answer in time"
                                              : problem;
    Fail(std::move(forward), why);
  }
}

void Forwards::RefuseWaiting(const std::string& problem) {
  while (!open_.empty() && open_.begin()->second.connection == 0)
    Fail(Remove(open_.begin()), problem);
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
            ? "; this write may have happened, or may still happen: send it again, or ask for its "
              "fate"
            : "; this request may have taken effect, or may still do so: read the key to find out";
  } else {
    error.text += "; nothing was done: try again, or ask another node";
    error.applied_index = store_.applied();
    if (const Index need = NeedOf(forward.request); need && write == nullptr) error.need = need;
    error = server::OfThisTry(std::move(error), write != nullptr && write->once);
  }
  clients_.Reply(std::move(forward.request.from), std::move(error), std::nullopt,
                 forward.explanation);
}

}  // namespace tidemark::replica
