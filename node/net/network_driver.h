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
  // The nodes' peer addresses by id, including this node's. For a bootstrap the map must list all
  // nodes; otherwise a subset is enough.
  std::map<NodeId, Address> cluster;
  Address peer_listen;
  PeerOptions peers;
  server::Options server;
  host::StartOptions start;
  std::optional<absl::Time> bootstrap_until;
  bool has_other_data = false;  // another node's data keeps this one from bootstrapping
  // Returns the data capacity for the MemoryGuard. Null disables the guard.
  std::function<uint64_t(uint64_t extra_message_bytes)> data_capacity;
  // Whether the history of recent changes (kept for watchers) may grow beyond change_history_bytes.
  // The MemoryGuard decides how far.
  bool history_grows = false;
};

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
  bool CoreHasWork() const override { return node_->disk_ready(); }
  // A step that may restart the node must run in the core thread. Otherwise it could run in the
  // disk's log thread, which the restart joins, and a thread cannot join itself.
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
  // Runs the MemoryGuard, and adds the requests and inputs that it needs to `inputs`.
  void GuardMemory(Time now, std::vector<server::Input>* inputs);
  // On a leader, prepends to `inputs` requests that drop about `bytes` of the clients' stored write
  // outcomes. Drops are limited in size and rate, so fewer bytes may be freed, or none.
  void DropOutcomes(Time now, uint64_t bytes, std::vector<server::Input>* inputs);
  void LimitAnswered(const protocol::Reply& reply);
  // Logs why a node without data is still waiting, such as which nodes its bootstrap lacks.
  void ReportMissingPeers(Time now);
  // Returns whether this node has given up bootstrapping, because a node of an existing cluster
  // contacted it. If that cluster has no leader, this node gets no data.
  bool HasGivenUpBootstrap() const;
  // Called before each step of a node without data. Checks whether it may still bootstrap, and
  // whether an operator must add it as a member.
  void UpdateEmptyNode(std::vector<server::Input>* inputs);

  // Overrides of FrontEnd.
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
  Mailbox urgent_mailbox_;  // urgent peer messages, from their dedicated I/O thread
  std::unique_ptr<PeerPort> peers_;
  std::unique_ptr<host::LocalNode> node_;
  monitoring::Observer observer_;
  log_messages::LinkNotices link_notices_{"the leader"};
  std::unique_ptr<monitoring::Monitor> monitor_;
  std::atomic<bool> peer_certificates_changed_ = false;  // `peers_` must recheck its connections
  std::atomic<bool> knows_leader_ = false;  // whether the node knew a leader after the last step
  Time started_at_;
  Time missing_report_at_ = Time::Never();  // when to call ReportMissingPeers() next
  bool bootstraps_ = false;
  BootstrapDeadline bootstrap_deadline_{options_.bootstrap_until};
  bool not_added_ = false;  // no data yet, and the peers' cluster does not list this node
  // The last cluster member that contacted this node while it had no data. Named in a warning.
  NodeId heard_member_;
  std::optional<MemoryGuard> memory_guard_;
  Time guard_again_at_;  // when the memory guard may next propose a limit
  Time warn_again_at_;   // when the next memory warning may be logged
  Time drop_again_at_;   // when a leader may next drop stored write outcomes
  Time report_drops_at_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_NETWORK_DRIVER_H_
