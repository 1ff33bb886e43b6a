#include "node/net/clients/handshake_queue.h"

#include <memory>
#include <utility>

namespace tidemark::net {
namespace {

// A handshake queue longer than this is served newest first. Its oldest clients are about to time
// out, so their handshakes would be wasted, and their retries would keep the queue long.
constexpr size_t kMaxFifoLength = 16;

}  // namespace

void HandshakeQueue::Add(ServedConnection* connection) {
  queues_by_port_[static_cast<size_t>(connection->port_kind())].push_back(connection);
  ScheduleNextHandshake();
}

void HandshakeQueue::Remove(ServedConnection* connection) {
  if (!connection->started()) {
    std::erase(queues_by_port_[static_cast<size_t>(connection->port_kind())], connection);
  }
}

void HandshakeQueue::ScheduleNextHandshake() {
  if (!std::exchange(is_scheduled_, true)) loop_->Post([this] { StartNextHandshake(); });
}

void HandshakeQueue::StartNextHandshake() {
  is_scheduled_ = false;
  for (size_t i = 0; i < queues_by_port_.size(); ++i) {
    last_port_index_ = (last_port_index_ + 1) % queues_by_port_.size();
    std::deque<ServedConnection*>& queue = queues_by_port_[last_port_index_];
    if (queue.empty()) continue;
    const auto next = queue.size() > kMaxFifoLength ? queue.end() - 1 : queue.begin();
    const std::shared_ptr<Connection> connection = (*next)->shared_from_this();
    queue.erase(next);
    connection->Start();
    return ScheduleNextHandshake();
  }
}

}  // namespace tidemark::net
