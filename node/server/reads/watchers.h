// The requests for changes that have found none, and wait for one. They are only kept here. One
// that is woken is decided and answered like a request that arrives then.
#ifndef TIDEMARK_NODE_SERVER_READS_WATCHERS_H_
#define TIDEMARK_NODE_SERVER_READS_WATCHERS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "node/server/reads/listing.h"
#include "node/server/reads/verdict.h"
#include "node/server/reads/watched_keys.h"
#include "node/server/store_view.h"
#include "protocol/requests.h"

namespace tidemark::server {

// The arguments of PendingRywReads::Add. Its watch has a `since`.
struct Watcher {
  protocol::ClientRef from;
  protocol::RywReadRequest request;
  Token token;
  std::unique_ptr<Listing> listing;

  size_t TextBytes() const { return from.client.size() + listing->TextBytes(); }
};

class Watchers {
 public:
  explicit Watchers(const StoreView* node);
  ~Watchers();

  // It is woken by a change that it selects, or at `wake_at`, which is in the future.
  void Add(Watcher&& watcher, Time wake_at);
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
  Watcher TakeWoken();

  bool HasWaiting() const { return !waiting_.empty(); }
  Time deadline() const { return by_time_.empty() ? Time::Never() : by_time_.begin()->first; }
  size_t size() const { return waiting_.size() + woken_.size(); }
  size_t text_bytes() const { return text_bytes_; }

 private:
  struct Waiting {
    Watcher watcher;
    Time wake_at;
  };

  // Nothing that it selects has changed up to `quiet`.
  void Wake(uint64_t number, Index quiet);
  // Wakes it as if its time had passed.
  void End(uint64_t number);
  void Abandon(uint64_t number, bool may_read);

  const StoreView& node_;
  uint64_t next_number_ = 0;
  std::map<uint64_t, Waiting> waiting_;
  WatchedKeys by_key_;
  std::set<std::pair<Time, uint64_t>> by_time_;
  std::set<std::pair<std::string, uint64_t>> by_client_;
  std::set<uint64_t> evictable_;
  // The last clients that have left, and whether they may read.
  std::map<std::string, bool> left_;
  std::deque<std::string> left_in_order_;
  std::deque<Watcher> woken_;
  size_t text_bytes_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_WATCHERS_H_
