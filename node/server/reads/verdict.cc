#include "node/server/reads/verdict.h"

#include <algorithm>

namespace tidemark::server {

protocol::Verdict ValidateToken(const StoreView& store, const Token& token) {
  if (!token || token->index > store.applied_index().value()) return protocol::Verdict::kValid;
  return store.keyspace().history().ValidateToken(*token, store.applied_index().value());
}

bool IsTokenApplied(const StoreView& store, const Token& token) {
  return token && token->index <= store.applied_index().value() &&
         ValidateToken(store, token) == protocol::Verdict::kValid;
}

const Token& TokenToValidate(const StoreView& store, const Token& token,
                             const protocol::Watch* watch) {
  if (watch == nullptr || !watch->since ||
      ValidateToken(store, token) != protocol::Verdict::kValid) {
    return token;
  }
  const Token& since = watch->since;
  const bool is_since_later = !token || since->index > token->index;
  return is_since_later || ValidateToken(store, since) != protocol::Verdict::kValid ? since : token;
}

protocol::Verdict VerdictForUncommitted(Index commit_index, ClusterId cluster, const Token& token) {
  const bool is_token_ahead = token && token->index > commit_index.value();
  if (is_token_ahead && token->cluster != cluster.value()) return protocol::Verdict::kOtherCluster;
  return protocol::Verdict::kFromFuture;
}

std::optional<Index> MinIndexAtReplica(const StoreView& store,
                                       const protocol::ClientRequest& request, const Read& read) {
  const kv::TermHistory& history = store.keyspace().history();
  const Index seen_index = request.seen_index.value_or(Index());
  if (history.WasSkipped(read.requirements.last_write_index.value()) ||
      history.WasSkipped(seen_index.value())) {
    return std::nullopt;
  }
  Index min_index = std::max(read.requirements.last_write_index, seen_index);
  // Check the tokens against the history. Comparing indexes is not enough, because a restore from a
  // backup reuses indexes.
  const auto may_be_valid = [&](const std::optional<protocol::Session>& token) {
    if (!token) return true;
    const protocol::Session session =
        request.accept_restored ? history.TranslateParentToken(*token) : *token;
    min_index = std::max(min_index, Index(session.index));
    const protocol::Verdict verdict = history.ValidateToken(session, store.applied_index().value());
    return verdict == protocol::Verdict::kValid || verdict == protocol::Verdict::kFromFuture;
  };
  const protocol::Watch* const watch = WatchIn(read.query);
  if (!may_be_valid(request.session) || (watch != nullptr && !may_be_valid(watch->since))) {
    return {};
  }
  return min_index;
}

Index HighestSeenIndex(const protocol::ClientRequest& request) {
  return std::max({ReadIn(request.body).value_or(Read()).requirements.last_write_index,
                   request.seen_index.value_or(Index()),
                   Index(request.session ? request.session->index : 0)});
}

}  // namespace tidemark::server
