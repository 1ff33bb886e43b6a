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

// Only Reset and SetIndex ever lower what a session has seen. A token is given up only for one that
// certainly proves it, too; so there may be several. Several threads may use a session at once.
class SessionState {
 public:
  // The largest commit_index of all replies so far, or the index that was set. It goes with each
  // ryw_read.
  uint64_t last_write_index() const;
  // The index that a node must have applied to serve a read of this session.
  uint64_t index() const;
  // All tokens and the index, from which another session can continue; nullopt if there is no token
  // yet.
  std::optional<Seen> seen() const;

  // Takes in a reply. Replies may come in any order: what was seen never becomes less. A refusal
  // changes nothing, since a session that is refused must not adopt the history that refused it.
  // `sent` is the token that the request contained, for which the reply's token now stands.
  // If the request has accepted a restored cluster, that may be a token of another cluster.
  void Observe(const protocol::Reply& reply, const std::optional<Token>& sent,
               bool accepts_restored = false);
  // Nodes have judged that these tokens, ordered by index, belong to one history.
  void MergeValidated(const std::vector<Token>& tokens, bool accepts_restored = false);

  // Continues the session with what another one has seen, too. What this one has seen of other
  // clusters is put aside until a token of theirs is taken over. Returns false if that adds
  // nothing.
  bool TakeOver(const Seen& other);
  // Another process has gone on with the same session since both had seen `common`, and has seen
  // `other`. A token of `common` that one of the two has given up is proved by a newer one.
  // REQUIRES: neither has begun anew since.
  void Merge(const Seen& other, const std::optional<Seen>& common);
  // Starts anew with a bare index. That is enough for reading one's own writes, but proves nothing
  // to a node.
  void SetIndex(uint64_t index);
  void Reset() { SetIndex(0); }

 private:
  struct Known {
    std::vector<Token> tokens;  // as those of Seen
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
