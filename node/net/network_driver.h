// Runs a node that clients and peers reach over a network.
//
// I/O threads read, decode, encode and write. The core takes all requests and messages that have
// arrived, lets the node make one step with them, and hands out the results. It never waits for a
// client, a peer or a disk. One thread at a time runs it (step_scheduler.h).
#ifndef TIDEMARK_NODE_NET_NETWORK_DRIVER_H_
#define TIDEMARK_NODE_NET_NETWORK_DRIVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "common/net/io_thread.h"
#include "node/host/exit_status.h"
#include "node/host/local_node.h"
#include "node/host/node_start.h"
#include "node/logging/log.h"
#include "node/monitoring/monitor.h"
#include "node/monitoring/observer.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/client_port.h"
#include "node/net/clients/request_queue.h"
#include "node/net/http/routes.h"
#include "node/net/mailbox.h"
#include "node/net/peers/peer_context.h"
#include "node/net/peers/peer_port.h"
#include "node/net/ports.h"
#include "node/net/security.h"
#include "node/net/signals.h"
#include "node/net/step_scheduler.h"
#include "node/net/step_times.h"
#include "node/server/events.h"
#include "node/server/options.h"

namespace tidemark::net {

struct NetworkOptions {
  NodeId id;
  // The address for peers of nodes of the cluster: of all that bootstrap it, otherwise of some.
  // This node is among them.
  std::map<NodeId, Address> cluster;
  Address client_listen;
  Address peer_listen;
  std::optional<Address> http_listen;
  http::Site http;
  size_t io_threads = 1;
  // The core takes everything at once, so this limits the memory of what it has taken.
  size_t mailbox_bytes = size_t{32} << 20;
  ClientOptions clients;
  PeerOptions peers;
  SecurityOptions security;
  server::Options server;
  host::StartOptions start;
};

class NetworkDriver final : private host::FrontEnd {
 public:
  // `signals` and `log` must outlive this object. REQUIRES: options.cluster contains options.id.
  NetworkDriver(NetworkOptions options, Signals* signals, logging::Log* log);
  ~NetworkDriver() override;

  // Runs the node until it is told to stop or cannot continue. The log says why it has ended.
  host::ExitStatus Run();

 private:
  enum class Phase {
    kRunning,
    kHandingOver,  // this node led, and another one is to lead
    kFinishing,    // the open requests are answered
    kGivingUp,     // so are those that have no answer yet: with an error
    kStopped,
  };

  // Opens the ports and the data directory and starts the threads.
  absl::Status Start();
  void Serve(const Ports& ports);
  void ServeHttp(const std::vector<ListeningSocket>& sockets);
  // Waits until there is something to do. Returns whether a signal may have come.
  bool Wait();
  bool HasWork() const;
  void AnnounceDiskEvents();
  std::optional<Time> StepInIoThread();
  Time NextDeadline() const;
  void HandleSignals();
  // Returns the peers' messages and some of the clients' requests.
  std::vector<server::Input> TakeInputs();
  // Logs what is to be logged, and returns the inputs.
  std::vector<server::Input> Unpack(MailboxContents contents);
  void Step(std::vector<server::Input> inputs);
  void Flush();
  void UpdateLinks();
  void BeginFinishing();
  void Enter(Phase phase, Duration timeout);
  void CheckShutdown(Time now);
  // Lets the answers that a node has given before it failed reach their clients.
  void DeliverLastAnswers();
  // Tells the operator which nodes a bootstrap still lacks.
  void ReportMissingPeers(Time now);
  void NotifySystemd(std::string_view state);
  // Runs in the first I/O thread, because it reads files.
  void ReloadSecurity(bool always);

  // FrontEnd
  void Emit(const server::Event& event) override;
  void Log(logging::Level level, std::string text) override;
  void Send(server::PeerMessage message) override { peers_->Send(std::move(message)); }
  void SendReply(protocol::Reply&& reply) override;
  void AdoptLimits(const Limits& limits) override { limits_.Set(limits); }

  const NetworkOptions options_;
  Signals* const signals_;
  logging::Log* const log_;
  StepScheduler scheduler_;
  Mailbox urgent_mailbox_;  // for the peers' urgent messages
  Mailbox mailbox_;         // for everything else but the clients
  Mailbox client_mailbox_;  // is emptied when `requests_` is empty
  RequestQueue requests_;
  SharedLimits limits_;
  std::unique_ptr<Security> security_;
  http::Site site_;
  std::string needs_https_;  // the response to HTTP without TLS, if the node has a certificate
  std::vector<std::unique_ptr<IoThread>> threads_;  // the last one is for urgent messages
  std::unique_ptr<ClientPort> clients_;
  std::unique_ptr<PeerPort> peers_;
  std::unique_ptr<host::LocalNode> node_;
  StepTimes step_times_;
  monitoring::Observer observer_;
  std::unique_ptr<monitoring::Monitor> monitor_;
  std::atomic<bool> peer_certificates_changed_ = false;  // and peers_ does not know it yet
  std::atomic<bool> knows_leader_ = false;               // after the last step
  Time started_at_;
  Time missing_report_at_ = Time::Never();  // Never if this node does not wait for a bootstrap
  bool bootstraps_ = false;
  Phase phase_ = Phase::kRunning;
  Time phase_deadline_ = Time::Never();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_NETWORK_DRIVER_H_
