// Stores the polls that found no changes and wait for one. A woken poll is decided and answered
// elsewhere, like a newly arrived request.
#ifndef TIDEMARK_NODE_SERVER_WATCHES_WATCHERS_H_
#define TIDEMARK_NODE_SERVER_WATCHES_WATCHERS_H_

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/server/reads/waiting_table.h"
#include "node/server/watches/poll.h"

namespace tidemark::server {

struct Watcher {
  protocol::ClientRequest request;  // a long poll for changes, with `since` set
  std::unique_ptr<Poll> poll;
  uint64_t number = 0;

  protocol::Watch& watch() { return std::get<protocol::ChangesRequest>(request.body).watch; }
};

class Watchers {
 public:
  explicit Watchers(const StoreView* store);
  ~Watchers();

  // Adds a watcher, which is woken by a change of a watched key, or at `wake_at`. `wake_at` must be
  // in the future.
  void Add(Watcher&& new_watcher, Time wake_at);
  // Wakes the watchers of `key`, which the entry at the applied index has changed.
  void OnKeyChanged(std::string_view key);
  void WakeAll();
  void ProcessTimeouts();
  // Ends the waits of this client's long polls, including those added later. If `can_read_replies`,
  // its polls instead keep waiting until their slots are needed.
  void OnClientLeft(const std::string& client, bool can_read_replies);
  // Ends the waits of watchers whose clients have left: at least one, and enough to free
  // `bytes_to_free`. Returns false if there are too few.
  bool EvictAbandoned(size_t bytes_to_free);

  bool HasWoken() const { return !woken_.empty(); }
  // REQUIRES: HasWoken().
  std::unique_ptr<Watcher> TakeWoken();

  bool HasWaiting() const { return !by_wake_time_.empty(); }
  Time deadline() const { return by_wake_time_.deadline(); }
  size_t size() const { return table_.size(); }
  size_t memory_bytes() const { return table_.bytes(); }
  void CheckInvariants() const;

 private:
  // Wakes the watcher. None of its keys has changed up to index `unchanged_through`.
  void Wake(Watcher* watcher, Index unchanged_through);
  void Abandon(Watcher* watcher, bool can_read_replies);

  const StoreView& store_;
  uint64_t next_number_ = 0;
  WaitingTable<Watcher> table_;
  WaitingTable<Watcher>::Queue<Time> by_wake_time_;
  WaitingTable<Watcher>::Queue<std::string> by_client_;
  WaitingTable<Watcher>::Queue<uint64_t> evictable_;  // watchers whose clients left, oldest first
  WaitingTable<Watcher>::Queue<uint64_t> woken_;      // in the order of waking
  // The clients that have left most recently, and whether each can still read replies.
  std::map<std::string, bool> departed_clients_;
  std::deque<std::string> departure_order_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_WATCHERS_H_
