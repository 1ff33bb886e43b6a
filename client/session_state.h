// What a session has seen. A later read must come from a state that is at least as new.
#ifndef TIDEMARK_CLIENT_SESSION_STATE_H_
#define TIDEMARK_CLIENT_SESSION_STATE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "client/token.h"
#include "common/base/mutex.h"
#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::client {

// A session token identifies a committed log entry, and covers all earlier entries of the same
// history. A token is dropped only when a newer token is known to cover it, so a session may hold
// several tokens. Only Reset and SetIndex ever lower what a session has seen. Thread-safe.
class SessionState {
 public:
  // The largest commit_index of all replies so far, or a larger index from SetIndex or from another
  // session. Each ryw_read sends this index.
  uint64_t last_write_index() const;
  // The index that a node must have applied to serve a read of this session.
  uint64_t index() const;
  // All tokens and the index, from which another session can continue; nullopt if there is no token
  // yet.
  std::optional<Seen> seen() const;

  // Updates the session from a reply. Replies may come in any order, because the session never
  // moves back. A refusal changes nothing, so that the session does not adopt the history of a
  // cluster that refused it. `sent` is the token that the request carried; the reply's token
  // replaces `sent`. A token of another cluster replaces `sent` only if `accepts_restored` is set,
  // which means that the request accepted a cluster restored from a backup.
  void Observe(const protocol::Reply& reply, const std::optional<Token>& sent,
               bool accepts_restored = false);
  // Adds `tokens`, which are ordered by index and which nodes have confirmed to belong to one
  // history. The last token replaces the others.
  void MergeValidated(const std::vector<Token>& tokens, bool accepts_restored = false);

  // Adds what another session has seen. This session's tokens from clusters unrelated to `other`
  // are set aside, and come back when a later TakeOver brings a token of their cluster. Returns
  // false if `other` adds nothing.
  bool TakeOver(const Seen& other);
  // Merges the progress of another process that shares this session. Both started from `common`,
  // and the other process has now seen `other`. A token of `common` that either process has dropped
  // is covered by a newer token, and stays dropped.
  // REQUIRES: neither process has reset the session since `common`.
  void Merge(const Seen& other, const std::optional<Seen>& common);
  // Resets the session to an index without a token. That is enough for reading one's own writes,
  // but does not prove to a node that the entry is committed.
  void SetIndex(uint64_t index);
  void Reset() { SetIndex(0); }

 private:
  struct Known {
    std::vector<Token> tokens;  // ordered by index, as in Seen
    uint64_t last_write_index = 0;

    uint64_t index() const;
    void Add(const std::vector<Token>& more);
    void Add(const Seen& seen);
    void GiveUp(const Token& proved, const Token& by, bool accepts_restored);
  };

  void TurnTo(const Seen& other) TM_REQUIRES(mutex_);

  mutable Mutex mutex_;
  Known known_ TM_GUARDED_BY(mutex_);
  std::map<uint32_t, Known> aside_ TM_GUARDED_BY(mutex_);  // by cluster
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_SESSION_STATE_H_
