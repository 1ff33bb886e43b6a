// Runs a node that clients and peers reach over a network.
#ifndef TIDEMARK_NODE_SERVE_NETWORK_DRIVER_H_
#define TIDEMARK_NODE_SERVE_NETWORK_DRIVER_H_

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "node/host/local_node.h"
#include "node/host/node_starter.h"
#include "node/log_messages/link_notices.h"
#include "node/logging/log.h"
#include "node/monitoring/metrics_observer.h"
#include "node/monitoring/monitor.h"
#include "node/net/peers/peer_port.h"
#include "node/serve/driver.h"
#include "node/serve/empty_node.h"
#include "node/serve/memory_control.h"
#include "node/serve/network_options.h"
#include "node/server/events.h"
#include "node/server/options.h"

namespace tidemark::net {

class NetworkDriver final : public Driver, private host::FrontEnd {
 public:
  // `signals` and `log` must outlive this object. REQUIRES: options.cluster contains options.id.
  NetworkDriver(NetworkOptions options, Signals* signals, logging::Log* log);
  ~NetworkDriver() override;

 private:
  // Overrides of Driver.
  absl::Status StartCore() override;
  void Step() override;
  Time CoreDeadline() const override;
  absl::Status CoreStatus() const override { return node_->status(); }
  bool CoreHasWork() const override { return node_->has_disk_results(); }
  // A step that may restart the node must run in the core thread. Otherwise it could run in the
  // disk's log thread, which the restart joins, and a thread cannot join itself.
  bool NeedsCoreThread() const override { return node_->may_restart(); }
  bool MustHandOver() const override;
  bool HasHandedOver() const override;
  void ResumeReading() override { peer_port_->ResumeReading(); }
  void OnPeerCertificatesChanged() override { peer_certificates_changed_ = true; }
  void OnFatalError() override { node_->SaveRecording(); }

  void StartServing(const Ports& ports);
  void OnDiskEventsReady(bool idle);
  // Returns the peers' messages and some of the clients' requests.
  std::vector<server::Input> TakeInputs();
  void Flush();
  void UpdateLinks();
  // Valid until the next step, which may restart the server.
  const raft::Raft& raft() const { return node_->server().raft(); }

  // Overrides of FrontEnd.
  void Emit(const server::Event& event) override;
  void Log(logging::Level level, std::string text) override { Driver::Log(level, std::move(text)); }
  void Send(server::PeerMessage message) override;
  void SendReply(protocol::Reply&& reply) override;
  void AdoptLimits(const Limits& limits) override {
    if (SetLimits(limits)) memory_control_.OnLimitsChanged();
  }

  const NetworkOptions options_;
  Mailbox urgent_mailbox_;  // urgent peer messages, from their dedicated I/O thread
  // The clusters that were replaced by a force at this node.
  std::vector<ClusterId> replaced_clusters_;
  std::unique_ptr<PeerPort> peer_port_;
  std::unique_ptr<host::LocalNode> node_;
  monitoring::MetricsObserver observer_;
  log_messages::LinkNotices link_notices_{"the leader"};
  std::unique_ptr<monitoring::Monitor> monitor_;
  // `peer_port_` must recheck its connections.
  std::atomic<bool> peer_certificates_changed_ = false;
  std::atomic<bool> knows_leader_ = false;  // whether the node knew a leader after the last step
  EmptyNode empty_node_{&options_, logger_};
  MemoryControl memory_control_{&options_, &limits_, &observer_, logger_};
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_NETWORK_DRIVER_H_
