// Runs the core (the single-threaded logic) of a node (serve/network_driver.h) or of a read replica
// (replica/replica_driver.h), and connects it to the network.
//
// I/O threads read, decode, encode and write. The core processes the requests and messages that
// have arrived in one step, and hands out the results. It does not wait for a client, a peer or a
// log write. One thread at a time runs it (step_scheduler.h).
#ifndef TIDEMARK_NODE_SERVE_DRIVER_H_
#define TIDEMARK_NODE_SERVE_DRIVER_H_

#include <atomic>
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
#include "node/memory/page_purger.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/client_port.h"
#include "node/net/clients/request_queue.h"
#include "node/net/http/routes.h"
#include "node/net/mailbox.h"
#include "node/net/security.h"
#include "node/serve/longest_step.h"
#include "node/serve/ports.h"
#include "node/serve/signals.h"
#include "node/serve/step_scheduler.h"
#include "node/serve/step_times.h"

namespace tidemark::net {

// The options for serving clients, shared by nodes and read replicas.
struct ClientServingOptions {
  bool serves_http() const { return http_listen || monitor_listen; }

  NodeId id;
  Address client_listen;
  std::optional<Address> http_listen;
  std::optional<Address> monitor_listen;
  http::HttpConfig http;
  size_t io_threads = 1;
  // The capacity of each input queue. The step loop drains a whole queue at once, so this also
  // bounds the memory of the drained inputs.
  size_t mailbox_bytes = size_t{32} << 20;
  // Returns the memory that the process may use. Null with --memory-guard=off.
  std::function<uint64_t()> memory_limit;
  ClientOptions clients;
  SecurityOptions security;
};

class Driver {
 public:
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  // A subclass must call StopThreads() in its destructor, because the threads use its members.
  virtual ~Driver();

  // Runs the step loop until a stop signal or a fatal error. Logs why it ended.
  host::ExitStatus Run();

 protected:
  enum class Phase {
    kRunning,
    kHandingOver,  // transferring the leadership before stopping
    kDraining,     // answering the pending requests
    kAborting,     // failing the requests that are still pending
    kStopped,
  };

  // `signals` and `log` must outlive this object.
  Driver(ClientServingOptions serving_options, const Limits& limits, Signals* signals,
         logging::Log* log);

  // Opens the ports and starts the node or replica.
  virtual absl::Status StartCore() = 0;
  // Runs one step on the queued inputs, and calls EndStep().
  virtual void Step() = 0;
  virtual Time CoreDeadline() const = 0;
  virtual absl::Status CoreStatus() const { return absl::OkStatus(); }
  virtual bool CoreHasWork() const { return false; }
  virtual bool NeedsCoreThread() const { return false; }
  // Whether the node must transfer its leadership before it stops, and whether that transfer is
  // complete.
  virtual bool MustHandOver() const { return false; }
  virtual bool HasHandedOver() const { return true; }
  // Called after a full input queue was drained, so that the sockets are read again.
  virtual void ResumeReading() {}
  // Called from an I/O thread.
  virtual void OnPeerCertificatesChanged() {}
  // Called after a fatal error, just before the last replies are sent.
  virtual void OnFatalError() {}

  // Allows the I/O threads that serve connections to run steps of the core, and returns those
  // threads. One extra thread, threads_.back(), is reserved for the subclass.
  std::vector<IoThread*> EnableSteppingInIoThreads();
  // Returns a thread-safe callback that logs a warning, for OpenPorts().
  std::function<void(std::string)> MakeWarningCallback();
  void ServeClients(const Ports& ports);
  // REQUIRES: http_config_ has all its routes.
  void ServeHttp(const Ports& ports);
  // RefillRequests() refills the request queue if it is empty. TakeRequests() then moves a batch of
  // requests to `inputs`.
  void RefillRequests();
  void TakeRequests(std::vector<server::Input>* inputs) { request_queue_.TakeBatch(inputs); }
  // Writes the log messages in `contents` to the log, resumes reading if the mailbox was full, and
  // returns the inputs.
  std::vector<server::Input> UnpackMailbox(MailboxContents contents);
  void SendToClient(protocol::Reply&& reply);
  // Records the step's duration, and advances the shutdown if one is in progress.
  void EndStep(Duration duration);
  // Replaces the size limits from the flags by the cluster's `limits`. Returns whether `limits` has
  // changed since the previous call.
  bool SetLimits(const Limits& limits);
  // Sets how much memory client connections may use (SharedLimits::free_memory). REQUIRES:
  // ServeClients was called.
  void SetMemoryForClients(uint64_t bytes);
  void Log(logging::Level level, std::string text);
  void StopThreads();
  Phase phase() const { return phase_; }

  const ClientServingOptions serving_options_;
  Signals* const signals_;
  logging::Log* const logger_;
  StepScheduler scheduler_;
  Mailbox mailbox_;  // for peer messages, tasks and log messages
  SharedLimits limits_;
  std::unique_ptr<Security> security_;
  http::HttpConfig http_config_;
  LongestStep longest_step_;

 private:
  absl::Status Start();
  // Runs repeatedly in an I/O thread, because a start can block for long on a pipe, a name lookup
  // or the data. Exiting is safe, because no request has been handled yet.
  void ExitIfStoppedWhileStarting();
  void WarnIfMemoryIsLow(uint64_t min_bytes);
  // Blocks until there is work. Returns whether a signal may have arrived.
  bool WaitForWork();
  bool HasWork() const;
  std::optional<Time> StepInIoThread();
  Time NextDeadline() const;
  void HandleSignals();
  void BeginDraining();
  void EnterPhase(Phase phase, Duration timeout);
  void AdvanceShutdown(Time now);
  // After a fatal error, waits briefly for the replies produced so far to reach their clients.
  void DeliverLastReplies();
  void NotifySystemd(std::string_view state);
  // Runs in the first I/O thread rather than in the step loop, because it reads files.
  void ReloadSecurity(bool force);

  Mailbox client_mailbox_;  // drained when `request_queue_` is empty
  RequestQueue request_queue_;
  std::string https_required_response_;  // the response to plain HTTP on a TLS port
  http::HttpConfig monitor_http_config_;
  std::optional<PagePurger> page_purger_;
  std::optional<Limits> cluster_limits_;
  StepTimes step_times_;
  std::atomic<bool> is_starting_ = true;
  Phase phase_ = Phase::kRunning;
  Time phase_deadline_ = Time::Never();

 protected:
  // Declared last, so that they are destroyed before the members that they use.
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::unique_ptr<ClientPort> client_port_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_DRIVER_H_
