#include "node/server/reads/verdict.h"

#include <algorithm>

namespace tidemark::server {

protocol::Verdict VerdictOn(const StoreView& node, const Token& token) {
  if (!token || token->index > node.applied().value()) return protocol::Verdict::kHolds;
  return node.keyspace().history().Judge(*token, node.applied().value());
}

bool HasApplied(const StoreView& node, const Token& token) {
  return token && token->index <= node.applied().value() &&
         VerdictOn(node, token) == protocol::Verdict::kHolds;
}

const Token& Deciding(const StoreView& node, const Token& token, const protocol::Watch* watch) {
  if (watch == nullptr || !watch->since || VerdictOn(node, token) != protocol::Verdict::kHolds)
    return token;
  const Token& since = watch->since;
  const bool is_later = !token || since->index > token->index;
  return is_later || VerdictOn(node, since) != protocol::Verdict::kHolds ? since : token;
}

protocol::Verdict VerdictBeyond(Index committed, ClusterId cluster, const Token& token) {
  const bool of_token = token && token->index > committed.value();
  if (of_token && token->cluster != cluster.value()) return protocol::Verdict::kOtherCluster;
  return protocol::Verdict::kFromFuture;
}

std::optional<Index> NeedIn(const StoreView& store, const protocol::ClientRequest& request,
                            const Read& read) {
  const kv::History& history = store.keyspace().history();
  const Index seen = request.seen_index.value_or(Index());
  if (history.Skipped(read.demand.last_write_index.value()) || history.Skipped(seen.value()))
    return std::nullopt;
  Index need = std::max(read.demand.last_write_index, seen);
  // Check the tokens against the history. Comparing indexes is not enough, because a restore from a
  // backup reuses indexes.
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

Index SeenBy(const protocol::ClientRequest& request) {
  return std::max({ReadIn(request.body).value_or(Read()).demand.last_write_index,
                   request.seen_index.value_or(Index()),
                   Index(request.session ? request.session->index : 0)});
}

}  // namespace tidemark::server
