#include "node/replica/coverage.h"

#include <algorithm>
#include <string>
#include <variant>

#include "common/base/overloaded.h"
#include "protocol/key_order.h"

namespace tidemark::replica {

bool IsWithin(std::string_view prefix, const server::Query& query) {
  if (prefix.empty()) return true;
  const auto has = [prefix](std::string_view key) { return protocol::HasKeyPrefix(key, prefix); };
  return std::visit(
      Overloaded{
          [&](const server::KeyRead& get) { return has(*get.key); },
          [&](const protocol::BatchRead* batch) { return std::ranges::all_of(batch->keys, has); },
          // The keys with a prefix are adjacent, so the two ends of a range decide.
          [&](const protocol::Scan* scan) {
            return scan->prefix.empty() ? has(scan->start) && has(scan->end) : has(scan->prefix);
          },
          [&](const protocol::Watch* watch) {
            return has(watch->key.empty() ? watch->prefix : watch->key);
          }},
      query);
}

std::optional<Index> NeedIn(const server::StoreView& store, const protocol::ClientRequest& request,
                            const server::Read& read) {
  const kv::History& history = store.keyspace().history();
  const Index seen = request.seen_index.value_or(Index());
  if (history.Skipped(read.demand.last_write_index.value()) || history.Skipped(seen.value()))
    return std::nullopt;
  Index need = std::max(read.demand.last_write_index, seen);
  // A larger index alone proves nothing, because a restore gives out indexes again.
  const auto may_hold = [&](const std::optional<protocol::Session>& token) {
    if (!token) return true;
    const protocol::Session session = request.accept_restored ? history.Inherit(*token) : *token;
    need = std::max(need, Index(session.index));
    const protocol::Verdict verdict = history.Judge(session, store.applied().value());
    return verdict == protocol::Verdict::kHolds || verdict == protocol::Verdict::kFromFuture;
  };
  const protocol::Watch* const watch = WatchIn(read.query);
  if (!may_hold(request.session) || (watch != nullptr && !may_hold(watch->since))) return {};
  return need;
}

}  // namespace tidemark::replica
