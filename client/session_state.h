// What a session has seen. A later read must come from a state that is at least as new.
#ifndef TIDEMARK_CLIENT_SESSION_STATE_H_
#define TIDEMARK_CLIENT_SESSION_STATE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "client/token.h"
#include "common/base/mutex.h"
#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::client {

// Holds a session's tokens. Each token identifies a committed log entry, and stands for the log up
// to that entry. There may be several, because a token is dropped only once a newer one is known to
// include it. Within one cluster, only Reset and ResetToIndex move the session back. Thread-safe.
class SessionState {
 public:
  // The largest commit_index of all replies so far, or a larger index from ResetToIndex or from
  // another session. A ryw_read sends this index by default.
  uint64_t last_write_index() const;
  // The index that a node must have applied to serve a read of this session.
  uint64_t min_index() const;
  // Returns the tokens and index from which another session can continue; nullopt if there is no
  // token yet.
  std::optional<SessionPosition> position() const;
  // Whether the session includes all writes that were acknowledged before it began, or continues
  // from a position that the user gave. Until then, its position says nothing about what is new.
  bool is_caught_up() const;
  void SetCaughtUp();

  // Updates the session from a reply; replies may come in any order. If the reply's token is newer,
  // it replaces `sent_token`, the token in the request. If the two tokens are from different
  // clusters, as after a restore from a backup, that also requires `accepts_restored`.
  //
  // A refusal changes nothing, so that the session does not adopt the history of a cluster that
  // refused it.
  void UpdateFromReply(const protocol::Reply& reply, const std::optional<Token>& sent_token,
                       bool accepts_restored = false);
  // Adds the last of `tokens` to the session, in place of the earlier ones. Replaces another
  // cluster's tokens only with `accepts_restored`. REQUIRES: `tokens` is ordered by index, and
  // nodes have confirmed that all belong to one history.
  void MergeValidated(std::span<const Token> tokens, bool accepts_restored = false);

  // Adds what another session has seen, and returns false if that is nothing new. Tokens of
  // clusters unrelated to `other` are stored separately, until a later ContinueFrom brings a token
  // of their cluster.
  bool ContinueFrom(const SessionPosition& other);
  // Merges in `other`, the state of another process that shares this session. `common` is the state
  // from which both processes started. A token of `common` that either process has replaced stays
  // dropped.
  // REQUIRES: neither process has reset the session since `common`.
  void Merge(const SessionPosition& other, const std::optional<SessionPosition>& common);
  // Resets the session to an index without a token. That is enough for reading one's own writes,
  // but does not prove to a node that the entry is committed.
  void ResetToIndex(uint64_t index);
  void Reset() { ResetToIndex(0); }

 private:
  struct TokenSet {
    Tokens tokens;  // ordered by index, as in SessionPosition
    uint64_t last_write_index = 0;

    uint64_t index() const;
    void Add(std::span<const Token> new_tokens);
    void Add(const SessionPosition& position);
    void DropIfSuperseded(const Token& old_token, const Token& new_token, bool accepts_restored);
  };

  void SwitchToClustersOf(const SessionPosition& other) TM_REQUIRES(mutex_);

  mutable Mutex mutex_;
  TokenSet active_tokens_ TM_GUARDED_BY(mutex_);
  bool is_caught_up_ TM_GUARDED_BY(mutex_) = false;
  // The tokens of other clusters that ContinueFrom has set aside, by cluster id.
  std::map<uint32_t, TokenSet> inactive_by_cluster_ TM_GUARDED_BY(mutex_);
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_SESSION_STATE_H_
