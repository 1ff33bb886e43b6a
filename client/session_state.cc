#include "client/session_state.h"

#include <algorithm>
#include <utility>

#include "client/reply.h"

namespace tidemark::client {
namespace {

// Returns whether the tokens may come from the same cluster, or from a cluster and a copy restored
// from its backup. A restore skips 2^32 indexes, so such tokens differ in the upper 32 index bits.
// Unlike MaySupersede, this also accepts a token that was issued after the backup.
bool MayBeRelated(const Token& a, const Token& b) {
  return a.cluster == b.cluster || a.index >> 32 != b.index >> 32;
}

}  // namespace

uint64_t SessionState::TokenSet::index() const {
  return std::max(last_write_index, tokens.empty() ? 0 : tokens.back().index);
}

void SessionState::TokenSet::Add(std::span<const Token> new_tokens) {
  for (const Token& token : new_tokens) AddToken(token, &tokens);
}

void SessionState::TokenSet::Add(const SessionPosition& position) {
  Add(position.tokens);
  if (position.index > index()) last_write_index = position.index;
}

// Removes `old_token` from the session's tokens if the token `new_token` may replace it, which
// requires that `new_token` has a larger index. Without that requirement, two processes that share
// a session could each remove the other's token, and Merge would lose both.
void SessionState::TokenSet::DropIfSuperseded(const Token& old_token, const Token& new_token,
                                              bool accepts_restored) {
  if (MaySupersede(new_token, old_token) &&
      (accepts_restored || new_token.cluster == old_token.cluster)) {
    tokens.Remove(old_token);
  }
}

uint64_t SessionState::last_write_index() const {
  const MutexLock lock(mutex_);
  return active_tokens_.last_write_index;
}

uint64_t SessionState::min_index() const {
  const MutexLock lock(mutex_);
  return active_tokens_.index();
}

std::optional<SessionPosition> SessionState::position() const {
  const MutexLock lock(mutex_);
  if (active_tokens_.tokens.empty()) return std::nullopt;
  return SessionPosition(active_tokens_.tokens, active_tokens_.last_write_index);
}

bool SessionState::is_caught_up() const {
  const MutexLock lock(mutex_);
  return is_caught_up_;
}

void SessionState::SetCaughtUp() {
  const MutexLock lock(mutex_);
  is_caught_up_ = true;
}

void SessionState::UpdateFromReply(const protocol::Reply& reply,
                                   const std::optional<Token>& sent_token, bool accepts_restored) {
  if (!WasEvaluated(reply)) return;
  const std::optional<Token>& token = reply.session;
  const MutexLock lock(mutex_);
  active_tokens_.last_write_index = std::max(active_tokens_.last_write_index, CommitIndexOf(reply));
  if (!token) return;
  if (sent_token) active_tokens_.DropIfSuperseded(*sent_token, *token, accepts_restored);
  AddToken(*token, &active_tokens_.tokens);
}

void SessionState::MergeValidated(std::span<const Token> tokens, bool accepts_restored) {
  const MutexLock lock(mutex_);
  active_tokens_.Add(tokens);
  for (const Token& token : tokens) {
    active_tokens_.DropIfSuperseded(token, tokens.back(), accepts_restored);
  }
}

// Keeps only the tokens of clusters that may be related to the tokens in `other`. The rest move to
// `inactive_by_cluster_`, and related tokens that were set aside earlier come back.
void SessionState::SwitchToClustersOf(const SessionPosition& other) {
  if (active_tokens_.tokens.empty()) return;
  inactive_by_cluster_[active_tokens_.tokens.back().cluster].last_write_index =
      active_tokens_.last_write_index;
  for (const Token& token : std::exchange(active_tokens_, {}).tokens) {
    inactive_by_cluster_[token.cluster].tokens.push_back(token);
  }
  for (auto entry = inactive_by_cluster_.begin(); entry != inactive_by_cluster_.end();) {
    const TokenSet& inactive = entry->second;
    if (std::ranges::find_first_of(inactive.tokens, other.tokens, MayBeRelated) ==
        inactive.tokens.end()) {
      ++entry;
      continue;
    }
    active_tokens_.Add(inactive.tokens);
    active_tokens_.last_write_index =
        std::max(active_tokens_.last_write_index, inactive.last_write_index);
    entry = inactive_by_cluster_.erase(entry);
  }
}

bool SessionState::ContinueFrom(const SessionPosition& other) {
  const MutexLock lock(mutex_);
  is_caught_up_ = true;
  SwitchToClustersOf(other);
  const TokenSet before = active_tokens_;
  active_tokens_.Add(other);
  return active_tokens_.tokens != before.tokens || active_tokens_.index() != before.index();
}

void SessionState::Merge(const SessionPosition& other,
                         const std::optional<SessionPosition>& common) {
  const MutexLock lock(mutex_);
  const Tokens our_tokens = active_tokens_.tokens;
  active_tokens_.Add(other);
  if (!common) return;
  for (const Token& token : common->tokens) {
    if (std::ranges::contains(our_tokens, token) && std::ranges::contains(other.tokens, token))
      continue;
    active_tokens_.tokens.Remove(token);
  }
}

void SessionState::ResetToIndex(uint64_t index) {
  const MutexLock lock(mutex_);
  active_tokens_ = {{}, index};
  is_caught_up_ = index > 0;
  inactive_by_cluster_.clear();
}

}  // namespace tidemark::client
