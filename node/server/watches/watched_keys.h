// Finds the waiting requests for changes that select a key. It is a radix tree of their keys and
// prefixes, so a write costs O(length of its key), however many requests wait for other keys.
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
  void Add(const protocol::Watch& watch, uint64_t number);
  // REQUIRES: it was added with the same key or prefix.
  void Remove(const protocol::Watch& watch, uint64_t number);
  // Returns the numbers of those that select `key`.
  std::vector<uint64_t> Find(std::string_view key) const;

 private:
  // Except for the root, a node has numbers or several children.
  struct Node {
    std::string edge;                                // the text from its parent to it
    std::map<char, std::unique_ptr<Node>> children;  // by the first byte of their edge
    std::set<uint64_t> of_prefix;
    std::set<uint64_t> of_key;

    std::set<uint64_t>& NumbersLike(const protocol::Watch& watch) {
      return watch.key.empty() ? of_prefix : of_key;
    }
    bool has_numbers() const { return !of_prefix.empty() || !of_key.empty(); }
  };

  Node root_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_WATCHED_KEYS_H_
