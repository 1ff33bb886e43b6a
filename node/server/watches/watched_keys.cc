#include "node/server/watches/watched_keys.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

// Returns the watched key. For a prefix watch, returns the text with which each matching key's
// canonical form begins (protocol::HasKeyPrefix).
std::string_view TextOf(const protocol::Watch& watch) {
  if (watch.prefix.empty()) return watch.key;
  return {watch.prefix.data(), watch.prefix.size() - 1};
}

}  // namespace

void WatchedKeys::Add(const protocol::Watch& watch, uint64_t number) {
  Node* node = &root_;
  for (std::string_view rest = TextOf(watch); !rest.empty();) {
    std::unique_ptr<Node>& child = node->children[rest.front()];
    if (child == nullptr) child = std::make_unique<Node>(Node{std::string(rest)});
    const std::string& edge = child->edge;
    const auto common = static_cast<size_t>(std::ranges::mismatch(edge, rest).in1 - edge.begin());
    if (common < edge.size()) {
      auto fork = std::make_unique<Node>(Node{edge.substr(0, common)});
      child->edge = edge.substr(common);
      fork->children[edge.front()] = std::move(child);
      child = std::move(fork);
    }
    node = child.get();
    rest.remove_prefix(common);
  }
  node->NumbersLike(watch).insert(number);
}

void WatchedKeys::Remove(const protocol::Watch& watch, uint64_t number) {
  Node* parent = nullptr;
  Node* node = &root_;
  for (std::string_view rest = TextOf(watch); !rest.empty();) {
    parent = std::exchange(node, node->children.at(rest.front()).get());
    rest.remove_prefix(node->edge.size());
  }
  node->NumbersLike(watch).erase(number);
  if (parent != nullptr && !node->has_numbers() && node->children.empty()) {
    parent->children.erase(parent->children.find(node->edge.front()));
    node = parent;
  }
  if (node == &root_ || node->has_numbers() || node->children.size() != 1) return;
  const std::unique_ptr<Node> only = std::move(node->children.begin()->second);
  only->edge.insert(0, node->edge);
  *node = std::move(*only);
}

std::vector<uint64_t> WatchedKeys::Find(std::string_view key) const {
  std::vector<uint64_t> numbers;
  for (const Node* node = &root_; node != nullptr && key.starts_with(node->edge);) {
    key.remove_prefix(node->edge.size());
    numbers.insert(numbers.end(), node->of_prefix.begin(), node->of_prefix.end());
    if (key.empty()) numbers.insert(numbers.end(), node->of_key.begin(), node->of_key.end());
    const auto child = key.empty() ? node->children.end() : node->children.find(key.front());
    node = child == node->children.end() ? nullptr : child->second.get();
  }
  return numbers;
}

}  // namespace tidemark::server
