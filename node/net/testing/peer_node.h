// A node's connections with others, and a thread that plays its core: it keeps what arrives.
#ifndef TIDEMARK_NODE_NET_TESTING_PEER_NODE_H_
#define TIDEMARK_NODE_NET_TESTING_PEER_NODE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <variant>
#include <vector>

#include "common/net/doorbell.h"
#include "common/net/endpoint.h"
#include "common/testing/await.h"
#include "node/net/peers/peer_port.h"

namespace tidemark::net {

class PeerNode {
 public:
  static constexpr Incarnation kIncarnation{5};

  explicit PeerNode(const NodeId& id);
  ~PeerNode();

  // These may be changed before Start.
  PeerContext context;
  LinkOptions link_options;

  const Member& node() const { return node_; }
  Address address() const { return {"127.0.0.1", listening_.endpoint.port()}; }
  // The thread for all connections but those of urgent messages.
  IoThread* shared_thread() { return &shared_thread_; }

  void Start();
  // Gives them to the I/O threads at once.
  void Send(const std::vector<server::PeerMessage>& messages);
  void RecheckCertificates();
  void BecomeAnotherIncarnation();

  // All inputs of this type that have arrived at the core.
  template <typename T>
  std::vector<T> Received() {
    const std::lock_guard lock(mutex_);
    std::vector<T> matching;
    for (const server::Input& input : inputs_) {
      if (const auto* typed_input = std::get_if<T>(&input)) matching.push_back(*typed_input);
    }
    return matching;
  }
  template <typename T>
  bool AwaitInput(size_t count = 1) {
    return Await([&] { return Received<T>().size() >= count; });
  }
  // Waits until `text` is logged, and forgets the log up to there.
  bool AwaitLog(std::string_view text);

 private:
  void Run();

  Member node_;
  const ListeningSocket listening_;
  Doorbell doorbell_;
  Mailbox core_mailbox_{size_t{32} << 20, [this] { doorbell_.Ring(); }};
  Mailbox urgent_mailbox_{size_t{32} << 20, [this] { doorbell_.Ring(); }};
  SharedLimits limits_{Limits()};
  IoThread shared_thread_;
  IoThread urgent_thread_;
  std::atomic<bool> should_stop_ = false;
  std::thread thread_;
  std::mutex mutex_;  // for the rest
  std::unique_ptr<PeerPort> port_;
  std::vector<server::Input> inputs_;
  std::string log_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_TESTING_PEER_NODE_H_
