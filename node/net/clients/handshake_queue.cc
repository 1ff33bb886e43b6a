#include "node/net/clients/handshake_queue.h"

#include <memory>
#include <utility>

namespace tidemark::net {
namespace {

// A handshake queue longer than this is served newest first. Its oldest clients are about to time
// out, so their handshakes would be wasted, and their retries would keep the queue long.
constexpr size_t kMaxInOrder = 16;

}  // namespace

void HandshakeQueue::Add(ServedConnection* connection) {
  waiting_[static_cast<size_t>(connection->port())].push_back(connection);
  PostNext();
}

void HandshakeQueue::Remove(ServedConnection* connection) {
  if (!connection->started())
    std::erase(waiting_[static_cast<size_t>(connection->port())], connection);
}

void HandshakeQueue::PostNext() {
  if (!std::exchange(is_posted_, true)) loop_->Post([this] { StartNext(); });
}

void HandshakeQueue::StartNext() {
  is_posted_ = false;
  for (size_t i = 0; i < waiting_.size(); ++i) {
    last_port_ = (last_port_ + 1) % waiting_.size();
    std::deque<ServedConnection*>& queue = waiting_[last_port_];
    if (queue.empty()) continue;
    const auto next = queue.size() > kMaxInOrder ? queue.end() - 1 : queue.begin();
    const std::shared_ptr<Connection> connection = (*next)->shared_from_this();
    queue.erase(next);
    connection->Start();
    return PostNext();
  }
}

}  // namespace tidemark::net
