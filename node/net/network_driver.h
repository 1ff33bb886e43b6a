// Runs a node that clients and peers reach over a network.
#ifndef TIDEMARK_NODE_NET_NETWORK_DRIVER_H_
#define TIDEMARK_NODE_NET_NETWORK_DRIVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "node/host/local_node.h"
#include "node/host/node_start.h"
#include "node/log_messages/link_notices.h"
#include "node/logging/log.h"
#include "node/monitoring/monitor.h"
#include "node/monitoring/observer.h"
#include "node/net/bootstrap_deadline.h"
#include "node/net/driver.h"
#include "node/net/memory_guard.h"
#include "node/net/peers/peer_context.h"
#include "node/net/peers/peer_port.h"
#include "node/server/events.h"
#include "node/server/options.h"

namespace tidemark::net {

struct NetworkOptions : ClientSide {
  // The address for peers of nodes of the cluster: of all that bootstrap it, otherwise of some.
  // This node is among them.
  std::map<NodeId, Address> cluster;
  Address peer_listen;
  PeerOptions peers;
  server::Options server;
  host::StartOptions start;
  std::optional<absl::Time> bootstrap_until;
  bool has_other_data = false;  // another node's data keeps this one from bootstrapping
  // For the MemoryGuard; null turns that off.
  std::function<uint64_t(uint64_t extra_message_bytes)> data_capacity;
  // Whether the change history may grow beyond change_history_bytes. The MemoryGuard decides how
  // far.
  bool history_grows = false;
};

class NetworkDriver final : public Driver, private host::FrontEnd {
 public:
  // `signals` and `log` must outlive this object. REQUIRES: options.cluster contains options.id.
  NetworkDriver(NetworkOptions options, Signals* signals, logging::Log* log);
  ~NetworkDriver() override;

 private:
  // Driver
  absl::Status StartCore() override;
  void Step() override;
  Time CoreDeadline() const override;
  absl::Status CoreStatus() const override { return node_->status(); }
  bool CoreHasWork() const override { return node_->disk_ready(); }
  // The log's thread makes steps too, and cannot wait for its own end.
  bool NeedsCoreThread() const override { return node_->may_begin_again(); }
  bool MustHandOver() const override;
  bool HasHandedOver() const override;
  void ResumeReading() override { peers_->ResumeReading(); }
  void PeerCertificatesChanged() override { peer_certificates_changed_ = true; }
  void BeforeLastAnswers() override { node_->SaveRecording(); }

  void Serve(const Ports& ports);
  void AnnounceDiskEvents(bool idle);
  // Returns the peers' messages and some of the clients' requests.
  std::vector<server::Input> TakeInputs();
  void Flush();
  void UpdateLinks();
  // Puts a request for a limit before the `inputs`, if the MemoryGuard wants one.
  void GuardMemory(Time now, std::vector<server::Input>* inputs);
  // On a leader, prepends to `inputs` requests that drop about `bytes` of the clients' stored write
  // outcomes. The number of outcomes per call is limited, so fewer bytes may be freed.
  void DropOutcomes(Time now, uint64_t bytes, std::vector<server::Input>* inputs);
  void LimitAnswered(const protocol::Reply& reply);
  // Tells the operator which nodes a bootstrap still lacks.
  void ReportMissingPeers(Time now);
  // Whether this node is to found the cluster, but does not try any more, because a node of an
  // existing cluster has sent it a message. That cluster may have no leader to bring it up to date.
  bool HasGivenUpBootstrap() const;
  // Before each step of a node without data: finds out whether it may still bootstrap, and whether
  // it has to be added.
  void UpdateEmptyNode(std::vector<server::Input>* inputs);

  // FrontEnd
  void Emit(const server::Event& event) override;
  void Log(logging::Level level, std::string text) override { Driver::Log(level, std::move(text)); }
  void Send(server::PeerMessage message) override {
    if (!bootstrap_deadline_.Blocks(message)) peers_->Send(std::move(message));
  }
  void SendReply(protocol::Reply&& reply) override;
  void AdoptLimits(const Limits& limits) override {
    if (SetLimits(limits) && memory_guard_) memory_guard_->UpdateCapacity();
  }

  const NetworkOptions options_;
  Mailbox urgent_mailbox_;  // for the peers' urgent messages, which the last thread reads
  std::unique_ptr<PeerPort> peers_;
  std::unique_ptr<host::LocalNode> node_;
  monitoring::Observer observer_;
  log_messages::LinkNotices link_notices_{"the leader"};
  std::unique_ptr<monitoring::Monitor> monitor_;
  std::atomic<bool> peer_certificates_changed_ = false;  // and peers_ does not know it yet
  std::atomic<bool> knows_leader_ = false;               // after the last step
  Time started_at_;
  Time missing_report_at_ = Time::Never();  // Never if this node does not wait for a bootstrap
  bool bootstraps_ = false;
  BootstrapDeadline bootstrap_deadline_{options_.bootstrap_until};
  bool not_added_ = false;  // as long as it has no data: its peers have a cluster without it
  NodeId heard_member_;     // as long as it has no data: the last sender that belongs to a cluster
  std::optional<MemoryGuard> memory_guard_;
  Time guard_again_at_;  // of a leader: it has asked for a limit
  Time warn_again_at_;   // of a follower
  Time drop_again_at_;   // when a leader may next ask to drop outcomes
  Time report_drops_at_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_NETWORK_DRIVER_H_
