#include "node/replica/coverage.h"

#include <algorithm>
#include <string>
#include <variant>

#include "common/base/overloaded.h"
#include "protocol/key_order.h"

namespace tidemark::replica {

namespace {

constexpr protocol::ReadBounds kLinearizable{.max_staleness = Duration()};

bool IsWithin(std::string_view prefix, std::string_view key) {
  return prefix.empty() || protocol::HasKeyPrefix(key, prefix);
}

bool IsWithin(std::string_view prefix, const protocol::BatchRead& batch) {
  return std::ranges::all_of(batch.keys,
                             [prefix](const std::string& key) { return IsWithin(prefix, key); });
}

// The keys with a prefix are adjacent, so the two ends of a range decide.
bool IsWithin(std::string_view prefix, const protocol::Scan& scan) {
  if (!scan.prefix.empty()) return IsWithin(prefix, scan.prefix);
  return IsWithin(prefix, scan.start) && IsWithin(prefix, scan.end);
}

}  // namespace

std::optional<Demand> DemandWithin(std::string_view prefix, const protocol::RequestBody& request) {
  using Result = std::optional<Demand>;
  return std::visit(
      Overloaded{
          [&](const protocol::RywReadRequest& read) -> Result {
            if (!IsWithin(prefix, read.key)) return std::nullopt;
            return Demand{&read.bounds, read.last_write_index, read.prefer_follower, read.max_wait,
                          read.explain};
          },
          [&](const protocol::ScanRequest& read) -> Result {
            const auto is_within = [prefix](const auto& keys) { return IsWithin(prefix, keys); };
            if (!std::visit(is_within, read.scan)) return std::nullopt;
            return Demand{&read.bounds,  read.last_write_index, read.prefer_follower,
                          read.max_wait, read.explain,          nullptr,
                          &read.scan};
          },
          [&](const protocol::ChangesRequest& read) -> Result {
            const protocol::Watch& watch = read.watch;
            if (!IsWithin(prefix, watch.key.empty() ? watch.prefix : watch.key))
              return std::nullopt;
            Demand demand{
                .bounds = &read.bounds, .last_write_index = read.last_write_index, .watch = &watch};
            if (read.bounds.if_behind == protocol::IfBehind::kWait && read.max_wait > Duration()) {
              demand.max_wait = read.max_wait;
            }
            return demand;
          },
          [&](const protocol::ReadRequest& read) -> Result {
            if (!IsWithin(prefix, read.key)) return std::nullopt;
            return Demand{&kLinearizable};
          },
          [](const protocol::WriteRequest&) { return Result(); },
          [](const protocol::StatusRequest&) { return Result(); },
          [](const protocol::EchoRequest&) { return Result(); },
          [](const protocol::TransferRequest&) { return Result(); },
          [](const protocol::MembersRequest&) { return Result(); },
          [](const protocol::BackupRequest&) { return Result(); },
          [](const protocol::FeedRequest&) { return Result(); }},
      request);
}

Index NeedOf(const protocol::ClientRequest& request) {
  return std::max({DemandWithin("", request.body).value_or(Demand()).last_write_index,
                   request.seen_index.value_or(Index()),
                   Index(request.session ? request.session->index : 0)});
}

std::optional<Index> NeedIn(const server::StoreView& store, const protocol::ClientRequest& request,
                            const Demand& demand) {
  const kv::History& history = store.keyspace().history();
  const Index seen = request.seen_index.value_or(Index());
  if (history.Skipped(demand.last_write_index.value()) || history.Skipped(seen.value()))
    return std::nullopt;
  Index need = std::max(demand.last_write_index, seen);
  // A larger index alone proves nothing, because a restore gives out indexes again.
  const auto may_hold = [&](const std::optional<protocol::Session>& token) {
    if (!token) return true;
    const protocol::Session session = request.accept_restored ? history.Inherit(*token) : *token;
    need = std::max(need, Index(session.index));
    const protocol::Verdict verdict = history.Judge(session, store.applied().value());
    return verdict == protocol::Verdict::kHolds || verdict == protocol::Verdict::kFromFuture;
  };
  if (!may_hold(request.session) || (demand.watch != nullptr && !may_hold(demand.watch->since))) {
    return std::nullopt;
  }
  return need;
}

}  // namespace tidemark::replica
