#include "client/session_state.h"

#include <algorithm>
#include <utility>

#include "client/reply.h"

namespace tidemark::client {
namespace {

bool Contains(const std::vector<Token>& tokens, const Token& token) {
  return std::find(tokens.begin(), tokens.end(), token) != tokens.end();
}

// Returns whether the tokens may come from the same cluster, or from a cluster and a copy restored
// from its backup. A restore skips 2^32 indexes, so such tokens differ in the upper 32 index bits.
// Unlike MaySucceed, this also accepts a token that was issued after the backup.
bool MayBeRelated(const Token& a, const Token& b) {
  return a.cluster == b.cluster || a.index >> 32 != b.index >> 32;
}

}  // namespace

uint64_t SessionState::Known::index() const {
  return std::max(last_write_index, tokens.empty() ? 0 : tokens.back().index);
}

void SessionState::Known::Add(const std::vector<Token>& more) {
  if (more.empty()) return;
  tokens.insert(tokens.end(), more.begin(), more.end());
  tokens = Seen(std::move(tokens)).tokens;
}

void SessionState::Known::Add(const Seen& seen) {
  Add(seen.tokens);
  if (seen.index > index()) last_write_index = seen.index;
}

// Removes `proved` from the session's tokens if the token `by` may replace it, which requires that
// `by` has a larger index. Without that requirement, two processes that share a session could each
// remove the other's token, and Merge would lose both.
void SessionState::Known::GiveUp(const Token& proved, const Token& by, bool accepts_restored) {
  if (MaySucceed(by, proved) && (accepts_restored || by.cluster == proved.cluster)) {
    std::erase(tokens, proved);
  }
}

uint64_t SessionState::last_write_index() const {
  const MutexLock lock(mutex_);
  return known_.last_write_index;
}

uint64_t SessionState::index() const {
  const MutexLock lock(mutex_);
  return known_.index();
}

std::optional<Seen> SessionState::seen() const {
  const MutexLock lock(mutex_);
  if (known_.tokens.empty()) return std::nullopt;
  return Seen(known_.tokens, known_.last_write_index);
}

bool SessionState::is_caught_up() const {
  const MutexLock lock(mutex_);
  return is_caught_up_;
}

void SessionState::SetCaughtUp() {
  const MutexLock lock(mutex_);
  is_caught_up_ = true;
}

void SessionState::Observe(const protocol::Reply& reply, const std::optional<Token>& sent,
                           bool accepts_restored) {
  if (!HasSeenTheState(reply)) return;
  const std::optional<Token>& token = reply.session;
  const MutexLock lock(mutex_);
  known_.last_write_index = std::max(known_.last_write_index, CommitIndexIn(reply));
  if (!token) return;
  if (sent) known_.GiveUp(*sent, *token, accepts_restored);
  known_.Add(std::vector{*token});
}

void SessionState::MergeValidated(const std::vector<Token>& tokens, bool accepts_restored) {
  const MutexLock lock(mutex_);
  known_.Add(tokens);
  for (const Token& token : tokens) known_.GiveUp(token, tokens.back(), accepts_restored);
}

// Keeps only the tokens of clusters that may be related to the tokens in `other`. The rest move to
// `aside_`, and related tokens that were set aside earlier come back.
void SessionState::TurnTo(const Seen& other) {
  if (known_.tokens.empty()) return;
  aside_[known_.tokens.back().cluster].last_write_index = known_.last_write_index;
  for (const Token& token : std::exchange(known_, {}).tokens) {
    aside_[token.cluster].tokens.push_back(token);
  }
  for (auto one = aside_.begin(); one != aside_.end();) {
    const Known& back = one->second;
    if (std::ranges::find_first_of(back.tokens, other.tokens, MayBeRelated) == back.tokens.end()) {
      ++one;
      continue;
    }
    known_.Add(back.tokens);
    known_.last_write_index = std::max(known_.last_write_index, back.last_write_index);
    one = aside_.erase(one);
  }
}

bool SessionState::TakeOver(const Seen& other) {
  const MutexLock lock(mutex_);
  is_caught_up_ = true;
  TurnTo(other);
  const Known before = known_;
  known_.Add(other);
  return known_.tokens != before.tokens || known_.index() != before.index();
}

void SessionState::Merge(const Seen& other, const std::optional<Seen>& common) {
  const MutexLock lock(mutex_);
  const std::vector<Token> own = known_.tokens;
  known_.Add(other);
  if (!common) return;
  for (const Token& token : common->tokens) {
    if (Contains(own, token) && Contains(other.tokens, token)) continue;
    std::erase(known_.tokens, token);
  }
}

void SessionState::SetIndex(uint64_t index) {
  const MutexLock lock(mutex_);
  known_ = {{}, index};
  is_caught_up_ = index > 0;
  aside_.clear();
}

}  // namespace tidemark::client
