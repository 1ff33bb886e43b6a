// Finds the waiting polls that watch a given key. It is a radix tree of their keys and prefixes, so
// a write costs O(length of its key), however many polls watch other keys.
#ifndef TIDEMARK_NODE_SERVER_WATCHES_WATCHED_KEYS_H_
#define TIDEMARK_NODE_SERVER_WATCHES_WATCHED_KEYS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/query.h"

namespace tidemark::server {

class WatchedKeys {
 public:
  void Add(const protocol::Watch& watch, uint64_t watcher_number);
  // REQUIRES: `watcher_number` was added with the same key or prefix.
  void Remove(const protocol::Watch& watch, uint64_t watcher_number);
  // Returns the numbers of the polls that watch `key`.
  std::vector<uint64_t> Find(std::string_view key) const;

 private:
  // A node of the radix tree. Except for the root, each has poll numbers or several children.
  struct Node {
    std::string edge;                                // the label of the edge from the parent
    std::map<char, std::unique_ptr<Node>> children;  // by the first byte of their edge
    std::set<uint64_t> prefix_watchers;
    std::set<uint64_t> key_watchers;

    std::set<uint64_t>& WatchersFor(const protocol::Watch& watch) {
      return watch.key.empty() ? prefix_watchers : key_watchers;
    }
    bool has_watchers() const { return !prefix_watchers.empty() || !key_watchers.empty(); }
  };

  Node root_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_WATCHED_KEYS_H_
