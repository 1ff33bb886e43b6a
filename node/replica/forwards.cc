#include "node/replica/forwards.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"

namespace tidemark::replica {

using protocol::ErrorCode;
using protocol::ReplyBody;

namespace {

// Replicas that feed each other would otherwise pass a request around until its time ends.
constexpr uint64_t kMaxHops = 16;

bool IsWrite(const protocol::ClientRequest& request) {
  return std::holds_alternative<protocol::WriteRequest>(request.body);
}

bool IsWatch(const protocol::ClientRequest& request) {
  return std::holds_alternative<protocol::ChangesRequest>(request.body);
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
            return scanned != nullptr && scanned->is_batch == scan.scan.is_batch() &&
                   (!scanned->is_batch || scanned->page.items.size() == scan.scan.keys.size());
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
                   const server::ReplyPort& clients, OutputPort* port)
    : options_(*options), store_(*store), clients_(clients), port_(*port) {}

void Forwards::Add(OpenRequest&& open) {
  if (open.request.hops >= kMaxHops) {
    return Fail({std::move(open)},
                Concat("the request has passed ", kMaxHops, " replicas without reaching a node"));
  }
  int64_t number = next_unsent_++;
  if (connection_ != 0) {
    protocol::ClientRequest onward = open.request;
    ++onward.hops;
    number = port_.Send(connection_, std::move(onward));
    ++(IsWrite(open.request) ? writes_ : reads_);
    ++open_on_[connection_];
  }
  bytes_ += server::HeldBytes(open.request);
  watches_ += IsWatch(open.request) ? 1 : 0;
  by_time_.emplace(open.expires, number);
  open_.emplace(number, Forward{std::move(open), connection_});
}

Forwards::Forward Forwards::Remove(Table::iterator at) {
  by_time_.erase({at->second.expires, at->first});
  Forward forward = std::move(open_.extract(at).mapped());
  bytes_ -= server::HeldBytes(forward.request);
  watches_ -= IsWatch(forward.request) ? 1 : 0;
  if (forward.connection != 0) {
    --open_on_[forward.connection];
    CloseIfDone(forward.connection);
  }
  return forward;
}

void Forwards::CloseIfDone(ConnectionId connection) {
  if (connection == connection_ || open_on_[connection] > 0) return;
  open_on_.erase(connection);
  port_.Close(&connection);
}

// A write is never sent twice, not even with `once`. A refusal of the second copy would look like a
// refusal of the only one.
std::vector<OpenRequest> Forwards::Use(ConnectionId connection) {
  if (const ConnectionId former = std::exchange(connection_, connection); former != 0)
    CloseIfDone(former);
  std::vector<OpenRequest> again;
  for (auto at = open_.begin(); at != open_.end();) {
    const auto here = at++;
    const bool was_sent = here->second.connection != 0;
    if (was_sent && IsWrite(here->second.request)) continue;
    // Only the first replica repeats a read. In a cycle, each copy would be repeated in turn.
    if (was_sent && here->second.request.hops > 0) {
      Fail(Remove(here), "the upstream was left before it had answered");
    } else {
      again.push_back(Remove(here));
    }
  }
  return again;
}

std::vector<OpenRequest> Forwards::TakeWatches() {
  std::vector<OpenRequest> watches;
  for (auto at = open_.begin(); at != open_.end();) {
    const auto here = at++;
    if (IsWatch(here->second.request)) watches.push_back(Remove(here));
  }
  return watches;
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
  if (auto& why = reply.explanation) why->entry_in_log = why->last_index >= why->need;
  clients_.Reply(std::move(forward.request.from), std::move(reply.body), reply.session,
                 reply.explanation);
}

void Forwards::Handle(const ConnectionLost& lost) {
  if (!open_on_.contains(lost.connection)) return;
  for (auto at = open_.begin(); at != open_.end();) {
    const auto here = at++;
    if (here->second.connection != lost.connection || !IsWrite(here->second.request)) continue;
    Fail(Remove(here), Concat("the connection to the upstream was lost (", lost.why, ")"));
  }
}

void Forwards::Expire(Time until, const std::string& problem) {
  while (!by_time_.empty() && by_time_.begin()->first <= until) {
    const bool is_late = by_time_.begin()->first <= store_.now();
    const std::string why = !is_late          ? "it is shutting down"
                            : problem.empty() ? "the upstream did not answer in time"
                                              : problem;
    Fail(Remove(open_.find(by_time_.begin()->second)), why);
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
    error = server::OfThisTry(std::move(error), write != nullptr && write->once);
  }
  clients_.Reply(std::move(forward.request.from), std::move(error));
}

}  // namespace tidemark::replica
