// The requests for changes that have found none, and wait for one. They are only kept here. One
// that is woken is decided and answered like a request that arrives then.
#ifndef TIDEMARK_NODE_SERVER_WATCHES_WATCHERS_H_
#define TIDEMARK_NODE_SERVER_WATCHES_WATCHERS_H_

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/server/reads/waiting_reads.h"
#include "node/server/watches/poll.h"

namespace tidemark::server {

struct Watcher {
  protocol::ClientRequest request;  // has a `since`
  std::unique_ptr<Poll> poll;
  uint64_t number = 0;

  protocol::Watch& watch() { return std::get<protocol::ChangesRequest>(request.body).watch; }
};

class Watchers {
 public:
  explicit Watchers(const StoreView* node);
  ~Watchers();

  // It is woken by a change that it selects, or at `wake_at`, which is in the future.
  void Add(Watcher&& incoming, Time wake_at);
  // The entry at applied() has changed `key`.
  void Changed(std::string_view key);
  void WakeAll();
  void PassDeadlines();
  // Ends the waits of this client, also those that are added later. If the client `may_read`, they
  // go on until their places are needed.
  void ClientLeft(const std::string& client, bool may_read);
  // Ends such waits, at least one, and as many as have `text_bytes`. Returns false if there are too
  // few.
  bool Evict(size_t text_bytes);

  bool HasWoken() const { return !woken_.empty(); }
  // REQUIRES: HasWoken().
  std::unique_ptr<Watcher> TakeWoken();

  bool HasWaiting() const { return !by_time_.empty(); }
  Time deadline() const { return by_time_.deadline(); }
  size_t size() const { return all_.size(); }
  size_t text_bytes() const { return all_.bytes(); }
  void CheckInvariants() const;

 private:
  // Nothing that it selects has changed up to `quiet`.
  void Wake(Watcher* watcher, Index quiet);
  void Abandon(Watcher* watcher, bool may_read);

  const StoreView& node_;
  uint64_t next_number_ = 0;
  WaitingReads<Watcher> all_;
  WaitingReads<Watcher>::Queue<Time> by_time_;
  WaitingReads<Watcher>::Queue<std::string> by_client_;
  WaitingReads<Watcher>::Queue<uint64_t> evictable_;  // the oldest first
  WaitingReads<Watcher>::Queue<uint64_t> woken_;      // in the order of waking
  // The last clients that have left, and whether they may read.
  std::map<std::string, bool> left_;
  std::deque<std::string> left_in_order_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_WATCHERS_H_
