#include "node/server/reads/verdict.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::server {

kv::Verdict VerdictOn(const NodeView& node, const Token& token) {
  if (!token || token->index > node.applied().value()) return kv::Verdict::kHolds;
  return node.state().history().Judge(*token, node.applied().value());
}

const Token& Deciding(const NodeView& node, const Token& token,
                      const std::optional<kv::Watch>& watch) {
  if (!watch || !watch->since || VerdictOn(node, token) != kv::Verdict::kHolds) return token;
  const Token& since = watch->since;
  const bool is_later = !token || since->index > token->index;
  return is_later || VerdictOn(node, since) != kv::Verdict::kHolds ? since : token;
}

kv::Verdict VerdictBeyond(raft::Index committed, raft::ClusterId cluster, const Token& token) {
  const bool of_token = token && token->index > committed.value();
  if (of_token && token->cluster != cluster.value()) return kv::Verdict::kOtherCluster;
  return kv::Verdict::kFromFuture;
}

raft::Index NeedOf(raft::Index last_write_index, const Token& token, bool in_session) {
  TM_ASSERT(!token || in_session);
  const raft::Index seen(token ? token->index : (in_session ? 1 : 0));
  return std::max(last_write_index, seen);
}

}  // namespace tidemark::server
