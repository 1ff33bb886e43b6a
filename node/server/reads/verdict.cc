#include "node/server/reads/verdict.h"

#include <algorithm>

#include "common/base/assert.h"
#include "node/server/reads/demand.h"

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

Index NeedOf(Index last_write_index, const Token& token, bool in_session) {
  TM_ASSERT(!token || in_session);
  const Index seen(token ? token->index : (in_session ? 1 : 0));
  return std::max(last_write_index, seen);
}

Index SeenBy(const protocol::ClientRequest& request) {
  return std::max({ReadIn(request.body).value_or(Read()).demand.last_write_index,
                   request.seen_index.value_or(Index()),
                   Index(request.session ? request.session->index : 0)});
}

}  // namespace tidemark::server
