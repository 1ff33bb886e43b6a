#include "node/server/reads/watched_keys.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// The key, or what the canonical texts of the selected keys begin with (protocol::HasKeyPrefix).
std::string_view TextOf(const protocol::Watch& watch) {
  if (watch.prefix.empty()) return watch.key;
  return {watch.prefix.data(), watch.prefix.size() - 1};
}

}  // namespace

WatchedKeys::WatchedKeys() = default;
WatchedKeys::~WatchedKeys() = default;

void WatchedKeys::Add(const protocol::Watch& watch, uint64_t number) {
  Node* node = &root_;
  for (std::string_view rest = TextOf(watch); !rest.empty();) {
    const size_t at = std::min(node->firsts.find(rest.front()), node->firsts.size());
    if (at == node->firsts.size()) {
      node->firsts.push_back(rest.front());
      node->children.push_back(std::make_unique<Node>(Node{std::string(rest)}));
    }
    std::unique_ptr<Node>& child = node->children[at];
    const std::string& edge = child->edge;
    const auto common = static_cast<size_t>(
        std::mismatch(edge.begin(), edge.end(), rest.begin(), rest.end()).first - edge.begin());
    if (common < edge.size()) {
      auto fork = std::make_unique<Node>(Node{edge.substr(0, common), edge.substr(common, 1)});
      child->edge = edge.substr(common);
      fork->children.push_back(std::move(child));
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
  size_t at = 0;
  for (std::string_view rest = TextOf(watch); !rest.empty();) {
    at = node->firsts.find(rest.front());
    TM_ASSERT(at < node->children.size());
    parent = std::exchange(node, node->children[at].get());
    rest.remove_prefix(node->edge.size());
  }
  node->NumbersLike(watch).erase(number);
  if (parent != nullptr && !node->has_numbers() && node->children.empty()) {
    parent->firsts.erase(at, 1);
    parent->children.erase(parent->children.begin() + static_cast<ptrdiff_t>(at));
    node = parent;
  }
  if (node == &root_ || node->has_numbers() || node->children.size() != 1) return;
  const std::unique_ptr<Node> only = std::move(node->children.front());
  only->edge.insert(0, node->edge);
  *node = std::move(*only);
}

void WatchedKeys::Find(std::string_view key, std::vector<uint64_t>* numbers) const {
  const auto add = [numbers](const std::set<uint64_t>& found) {
    if (!found.empty()) numbers->insert(numbers->end(), found.begin(), found.end());
  };
  for (const Node* node = &root_; key.starts_with(node->edge);) {
    key.remove_prefix(node->edge.size());
    add(node->of_prefix);
    if (key.empty()) return add(node->of_key);
    const size_t at = std::string_view(node->firsts).find(key.front());
    if (at == std::string_view::npos) return;
    node = node->children[at].get();
  }
}

}  // namespace tidemark::server
