// Runs a core that clients reach over a network: a node (network_driver.h) or a read replica
// (replica/replica_driver.h).
//
// I/O threads read, decode, encode and write. The core takes all requests and messages that have
// arrived, makes one step with them, and hands out the results. It never waits for a client, a peer
// or a disk. One thread at a time runs it (step_scheduler.h).
#ifndef TIDEMARK_NODE_NET_DRIVER_H_
#define TIDEMARK_NODE_NET_DRIVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "common/net/io_thread.h"
#include "node/host/exit_status.h"
#include "node/logging/log.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/client_port.h"
#include "node/net/clients/request_queue.h"
#include "node/net/http/routes.h"
#include "node/net/longest_step.h"
#include "node/net/mailbox.h"
#include "node/net/page_purger.h"
#include "node/net/ports.h"
#include "node/net/security.h"
#include "node/net/signals.h"
#include "node/net/step_scheduler.h"
#include "node/net/step_times.h"

namespace tidemark::net {

// How a process serves its clients.
struct ClientSide {
  bool serves_http() const { return http_listen || monitor_listen; }

  NodeId id;
  Address client_listen;
  std::optional<Address> http_listen;
  std::optional<Address> monitor_listen;
  http::Site http;
  size_t io_threads = 1;
  // The core takes everything at once, so this limits the memory of what it has taken.
  size_t mailbox_bytes = size_t{32} << 20;
  // Returns the memory that the process may use. Null with --memory-guard=off.
  std::function<uint64_t()> memory;
  ClientOptions clients;
  SecurityOptions security;
};

class Driver {
 public:
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  // A subclass must call StopThreads in its own, because the threads use its members.
  virtual ~Driver();

  // Runs the core until it is told to stop or cannot continue. The log says why it has ended.
  host::ExitStatus Run();

 protected:
  enum class Phase {
    kRunning,
    kHandingOver,  // this node led, and another one is to lead
    kFinishing,    // the open requests are answered
    kGivingUp,     // so are those that have no answer yet: with an error
    kStopped,
  };

  // `signals` and `log` must outlive this object.
  Driver(ClientSide side, const Limits& limits, Signals* signals, logging::Log* log);

  // Opens the ports and starts the core. Returns Cancelled if it is told to stop meanwhile.
  virtual absl::Status StartCore() = 0;
  // Makes one step with what has arrived, and calls EndStep.
  virtual void Step() = 0;
  virtual Time CoreDeadline() const = 0;
  virtual absl::Status CoreStatus() const { return absl::OkStatus(); }
  virtual bool CoreHasWork() const { return false; }
  virtual bool NeedsCoreThread() const { return false; }
  // Whether the core has to hand its leadership over before it stops, and whether it has done so.
  virtual bool MustHandOver() const { return false; }
  virtual bool HasHandedOver() const { return true; }
  // A full mailbox has been emptied.
  virtual void ResumeReading() {}
  // Is called in an I/O thread.
  virtual void PeerCertificatesChanged() {}
  // The core has failed, and its last replies are about to be sent.
  virtual void BeforeLastAnswers() {}

  // The threads for connections. There is one more, for the subclass: threads_.back().
  std::vector<IoThread*> AdmitThreads();
  // For OpenPorts.
  std::function<void(std::string)> Warner();
  void ServeClients(const Ports& ports);
  // REQUIRES: site_ has all its routes.
  void ServeHttp(const Ports& ports);
  // Appends some of the clients' requests to `inputs`. RefillRequests must come first.
  void RefillRequests();
  void TakeRequests(std::vector<server::Input>* inputs) { requests_.TakeNext(inputs); }
  // Logs what is to be logged, and returns the inputs.
  std::vector<server::Input> Unpack(MailboxContents contents);
  void SendToClient(protocol::Reply&& reply);
  // The step has taken this long.
  void EndStep(Duration took);
  // Takes the cluster's size limits in place of those of the flags. Returns whether they are new.
  bool SetLimits(const Limits& limits);
  // See SharedLimits::free_memory. REQUIRES: ServeClients was called.
  void SetMemoryForClients(uint64_t bytes);
  void Log(logging::Level level, std::string text);
  void StopThreads();
  Phase phase() const { return phase_; }

  const ClientSide side_;
  Signals* const signals_;
  logging::Log* const log_;
  StepScheduler scheduler_;
  Mailbox mailbox_;  // for everything but the clients' requests
  SharedLimits limits_;
  std::unique_ptr<Security> security_;
  http::Site site_;
  LongestStep longest_step_;

 private:
  absl::Status Start();
  void WarnOfLittleMemory(uint64_t least);
  // Waits until there is something to do. Returns whether a signal may have come.
  bool Wait();
  bool HasWork() const;
  std::optional<Time> StepInIoThread();
  Time NextDeadline() const;
  void HandleSignals();
  void BeginFinishing();
  void Enter(Phase phase, Duration timeout);
  void CheckShutdown(Time now);
  // Lets the answers that a core has given before it failed reach their clients.
  void DeliverLastAnswers();
  void NotifySystemd(std::string_view state);
  // Runs in the first I/O thread, because it reads files.
  void ReloadSecurity(bool always);

  Mailbox client_mailbox_;  // is emptied when `requests_` is empty
  RequestQueue requests_;
  std::string needs_https_;  // the response to HTTP without TLS, if there is a certificate
  http::Site monitor_site_;
  std::optional<PagePurger> purger_;
  std::optional<Limits> cluster_limits_;
  StepTimes step_times_;
  Phase phase_ = Phase::kRunning;
  Time phase_deadline_ = Time::Never();

 protected:
  // Last, because they use the members above.
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::unique_ptr<ClientPort> clients_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_DRIVER_H_
