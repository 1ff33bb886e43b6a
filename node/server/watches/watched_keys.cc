#include "node/server/watches/watched_keys.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

// Returns the watched key. For a prefix watch, returns the text with which each matching key's
// canonical form begins (protocol::HasKeyPrefix).
std::string_view WatchedText(const protocol::Watch& watch) {
  if (watch.prefix.empty()) return watch.key;
  return {watch.prefix.data(), watch.prefix.size() - 1};
}

}  // namespace

void WatchedKeys::Add(const protocol::Watch& watch, uint64_t watcher_number) {
  Node* node = &root_;
  for (std::string_view rest = WatchedText(watch); !rest.empty();) {
    std::unique_ptr<Node>& child = node->children[rest.front()];
    if (child == nullptr) child = std::make_unique<Node>(Node{std::string(rest)});
    const std::string& edge = child->edge;
    const auto common_length =
        static_cast<size_t>(std::ranges::mismatch(edge, rest).in1 - edge.begin());
    if (common_length < edge.size()) {
      auto branch = std::make_unique<Node>(Node{edge.substr(0, common_length)});
      child->edge = edge.substr(common_length);
      branch->children[edge.front()] = std::move(child);
      child = std::move(branch);
    }
    node = child.get();
    rest.remove_prefix(common_length);
  }
  node->WatchersFor(watch).insert(watcher_number);
}

void WatchedKeys::Remove(const protocol::Watch& watch, uint64_t watcher_number) {
  Node* parent = nullptr;
  Node* node = &root_;
  for (std::string_view rest = WatchedText(watch); !rest.empty();) {
    parent = std::exchange(node, node->children.at(rest.front()).get());
    rest.remove_prefix(node->edge.size());
  }
  node->WatchersFor(watch).erase(watcher_number);
  if (parent != nullptr && !node->has_watchers() && node->children.empty()) {
    parent->children.erase(parent->children.find(node->edge.front()));
    node = parent;
  }
  if (node == &root_ || node->has_watchers() || node->children.size() != 1) return;
  const std::unique_ptr<Node> only_child = std::move(node->children.begin()->second);
  only_child->edge.insert(0, node->edge);
  *node = std::move(*only_child);
}

std::vector<uint64_t> WatchedKeys::Find(std::string_view key) const {
  std::vector<uint64_t> numbers;
  for (const Node* node = &root_; node != nullptr && key.starts_with(node->edge);) {
    key.remove_prefix(node->edge.size());
    numbers.append_range(node->prefix_watchers);
    if (key.empty()) {
      numbers.append_range(node->key_watchers);
    }
    const auto child = key.empty() ? node->children.end() : node->children.find(key.front());
    node = child == node->children.end() ? nullptr : child->second.get();
  }
  return numbers;
}

}  // namespace tidemark::server
