#include "node/serve/driver.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/tls/piped_files.h"
#include "node/memory/memory_reserve.h"
#include "node/monitoring/service_manager.h"
#include "node/net/clients/http_connection.h"
#include "node/net/http/problem.h"

namespace tidemark::net {
namespace {

// The shutdown phases' timeouts. Together they must stay below the five seconds allowed for
// stopping.
constexpr Duration kHandOverTimeout = Duration::Millis(1'000);
constexpr Duration kDrainTimeout = Duration::Millis(3'000);
constexpr Duration kAbortTimeout = Duration::Millis(500);
constexpr std::chrono::seconds kExitTimeout(5);
constexpr int kShutdownPollMs = 10;
// The memory for client buffers when the memory guard is off: about the kernel buffers of 250
// sockets.
constexpr uint64_t kUnguardedClientBytes = uint64_t{1} << 30;

// Returns the probe and metrics routes for --monitor-listen. They need no access token, because
// that port has no TLS to protect one.
http::HttpConfig MakeMonitorConfig(http::HttpConfig http_config) {
  std::erase_if(http_config.routes, [](const http::Route& route) {
    return route.path != "/livez" && route.path != "/readyz" && route.path != "/metrics";
  });
  for (http::Route& route : http_config.routes) route.access = Access::kNone;
  http_config.should_check_host = false;
  return http_config;
}

}  // namespace

Driver::Driver(ClientServingOptions serving_options, const Limits& limits, Signals* signals,
               logging::Log* log)
    : serving_options_(std::move(serving_options)),
      signals_(signals),
      logger_(log),
      scheduler_([this] { return StepInIoThread(); }),
      mailbox_(serving_options_.mailbox_bytes, [this] { scheduler_.NotifyInputReady(); }),
      limits_(limits),
      http_config_(serving_options_.http),
      client_mailbox_(serving_options_.mailbox_bytes, [this] { scheduler_.NotifyInputReady(); }) {
  TM_ASSERT(serving_options_.io_threads > 0);
}

Driver::~Driver() = default;

void Driver::StopThreads() {
  for (const auto& thread : threads_) thread->Stop();
}

host::ExitStatus Driver::Run() {
  absl::Status status = Start();
  is_starting_ = false;
  // Notify systemd without waiting for a leader. Otherwise the first node would wait for the
  // others, which are started only after it is ready.
  if (status.ok()) NotifySystemd("READY=1");
  while (status.ok() && phase_ != Phase::kStopped) {
    const bool may_have_signal = WaitForWork();
    status = CoreStatus();  // an I/O thread may have run a step
    if (!status.ok()) break;
    if (may_have_signal) HandleSignals();
    longest_step_.Measure([this] { Step(); });
    client_port_->AwaitEncoding();
    status = CoreStatus();
  }
  if (status.ok()) {
    Log(logging::Level::kInfo,
        Concat(serving_options_.id, " has stopped: ", step_times_.ToString()));
  } else {
    Log(logging::Level::kError, std::string(status.message()));
    DeliverLastReplies();
  }
  logger_->Finish(Now());
  return status.ok() ? host::kExitOk : host::ExitStatusOf(status);
}

absl::Status Driver::Start() {
  while (threads_.size() <= serving_options_.io_threads) {
    threads_.push_back(std::make_unique<IoThread>());
  }
  threads_[0]->loop()->Post([this] { ExitIfStoppedWhileStarting(); });
  absl::StatusOr<std::unique_ptr<Security>> security =
      Security::Load(serving_options_.id, serving_options_.security);
  if (!security.ok()) return host::WithExitStatus(host::kExitUsage, security.status());
  security_ = *std::move(security);
  if (serving_options_.memory_limit) page_purger_.emplace(serving_options_.memory_limit);
  if (!serving_options_.memory_limit) limits_.set_free_memory(kUnguardedClientBytes);
  WarnIfMemoryIsLow(MinSafeMemory(0));
  return StartCore();
}

void Driver::ExitIfStoppedWhileStarting() {
  if (!is_starting_) return;
  if (Signals::StopIsPending()) _exit(host::kExitOk);
  threads_[0]->loop()->RunAfter(Duration::Millis(kShutdownPollMs),
                                [this] { ExitIfStoppedWhileStarting(); });
}

bool Driver::SetLimits(const Limits& limits) {
  if (std::exchange(cluster_limits_, limits) == limits) return false;
  limits_.Set(limits);
  const uint64_t min_bytes = MinSafeMemory(limits_.extra_message_bytes());
  if (min_bytes > MinSafeMemory(0)) WarnIfMemoryIsLow(min_bytes);
  return true;
}

// Rounds `bytes` down to whole MiB, so that the limit rarely changes between steps.
void Driver::SetMemoryForClients(uint64_t bytes) {
  const uint64_t old_bytes = limits_.free_memory();
  const uint64_t new_bytes = bytes >> 20 << 20;
  if (new_bytes == old_bytes) return;
  limits_.set_free_memory(new_bytes);
  if (new_bytes < old_bytes) client_port_->EnforceMemoryLimit();
}

void Driver::WarnIfMemoryIsLow(uint64_t min_bytes) {
  if (!serving_options_.memory_limit) return;
  const uint64_t memory = serving_options_.memory_limit();
  if (memory >= min_bytes) return;
  Log(logging::Level::kWarning,
      Concat(serving_options_.id, " has only ", memory >> 20,
             " MiB of memory (--memory-guard), and may run ",
             "out of it under load. Give it at least ", min_bytes >> 20, " MiB",
             min_bytes > MinSafeMemory(0)
                 ? ", because the cluster's size limits allow long messages"
                 : ""));
}

std::function<void(std::string)> Driver::MakeWarningCallback() {
  return [this](std::string text) {
    mailbox_.Put(LogMessage{{logging::Level::kWarning, std::move(text)}, ""});
  };
}

std::vector<IoThread*> Driver::EnableSteppingInIoThreads() {
  std::vector<IoThread*> threads;
  for (size_t i = 0; i < serving_options_.io_threads; ++i) threads.push_back(threads_[i].get());
  for (IoThread* thread : threads) scheduler_.AllowStepsIn(thread->loop());
  return threads;
}

void Driver::ServeClients(const Ports& ports) {
  std::vector<IoThread*> threads;
  for (size_t i = 0; i < serving_options_.io_threads; ++i) threads.push_back(threads_[i].get());
  ClientOptions options = serving_options_.clients;
  security_->Configure(&options);
  client_port_ = std::make_unique<ClientPort>(threads, ports.clients.front().fd, options, &limits_,
                                              security_->client_transport(), &client_mailbox_);
  threads_[0]->RunEverySecond([this] { ReloadSecurity(/*force=*/false); });
  const std::string peer_port_text =
      ports.peers.empty() ? ""
                          : Concat(" and for nodes on ", ports.peers.front().endpoint.ToString());
  Log(logging::Level::kInfo, Concat(serving_options_.id, " listens for clients on ",
                                    ports.clients.front().endpoint.ToString(), peer_port_text));
  for (size_t i = 1; i < ports.clients.size(); ++i) {
    client_port_->ListenOn(ports.clients[i].fd);
    Log(logging::Level::kInfo, Concat(serving_options_.id, " also accepts clients on ",
                                      ports.clients[i].endpoint.ToString()));
  }
}

void Driver::ServeHttp(const Ports& ports) {
  https_required_response_ = http::ClosingResponse(http::Unsupported(
      400, Concat(serving_options_.id, " accepts connections with TLS only: use https")));
  for (const ListeningSocket& socket : ports.http) {
    client_port_->ListenOn(socket.fd, security_->client_transport(&https_required_response_),
                           http::MakeProtocol(&http_config_));
    Log(logging::Level::kInfo,
        Concat(serving_options_.id, " serves HTTP on ", socket.endpoint.ToString()));
  }
  monitor_http_config_ = MakeMonitorConfig(http_config_);
  for (const ListeningSocket& socket : ports.monitor) {
    client_port_->ListenOn(socket.fd, NewPlainTransport,
                           http::MakeProtocol(&monitor_http_config_, ClientPortKind::kMonitor));
    Log(logging::Level::kInfo,
        Concat(serving_options_.id, " serves probes and metrics on ", socket.endpoint.ToString()));
  }
}

Time Driver::NextDeadline() const {
  return std::min({CoreDeadline(), logger_->deadline(), phase_deadline_});
}

bool Driver::HasWork() const {
  return CoreHasWork() || !request_queue_.empty() || !client_mailbox_.empty();
}

bool Driver::WaitForWork() {
  if (HasWork()) return true;
  const bool is_running = phase_ == Phase::kRunning;
  // During shutdown, poll: nothing wakes this thread when the last client has been answered.
  const Time deadline = is_running ? NextDeadline() : Now() + Duration::Millis(kShutdownPollMs);
  return scheduler_.Sleep(deadline, signals_->fd(), /*let_io_threads_step=*/is_running);
}

// Runs a step in an I/O thread. Returns the next deadline, or nullopt if the core thread must take
// over. Skips the step if too many replies await encoding: only the core thread can wait for the
// I/O threads to encode them.
std::optional<Time> Driver::StepInIoThread() {
  if (client_port_->has_encoding_backlog() || NeedsCoreThread()) return std::nullopt;
  longest_step_.Measure([this] { Step(); });
  if (!CoreStatus().ok() || HasWork()) return std::nullopt;
  return NextDeadline();
}

void Driver::HandleSignals() {
  while (const std::optional<Signals::Command> command = signals_->NextCommand()) {
    if (*command == Signals::Command::kReload) {
      threads_[0]->loop()->Post([this] { ReloadSecurity(/*force=*/true); });
      continue;
    }
    if (phase_ != Phase::kRunning) continue;
    Log(logging::Level::kInfo, Concat(serving_options_.id, " is told to stop"));
    NotifySystemd("STOPPING=1");
    // Force the exit after a timeout, because a hung disk could block a thread for longer.
    Signals::ExitAfter(kExitTimeout);
    client_port_->StopListening();
    if (!MustHandOver()) {
      BeginDraining();
      continue;
    }
    EnterPhase(Phase::kHandingOver, kHandOverTimeout);
  }
}

void Driver::RefillRequests() {
  if (request_queue_.empty()) request_queue_.Fill(UnpackMailbox(client_mailbox_.TakeAll()));
}

std::vector<server::Input> Driver::UnpackMailbox(MailboxContents contents) {
  if (contents.was_full && client_port_ != nullptr) {
    client_port_->ResumeReading();
    ResumeReading();
  }
  for (LogMessage& message : contents.log_messages) {
    logger_->Emit(Now(), std::move(message.notice), message.kind);
  }
  if (contents.log_messages_dropped > 0) {
    Log(logging::Level::kWarning,
        Concat(contents.log_messages_dropped, " messages about connections were dropped"));
  }
  return std::move(contents.inputs);
}

void Driver::SendToClient(protocol::Reply&& reply) {
  if (auto* status = std::get_if<protocol::StatusOk>(&reply.body)) {
    status->rejected_messages += client_port_->counters().refused_requests;
    status->certificates = security_->CertificatesAt(std::time(nullptr));
  }
  client_port_->Send(std::move(reply));
}

void Driver::EndStep(Duration duration) {
  step_times_.Add(duration);
  request_queue_.AdaptBatchSize(duration);
  AdvanceShutdown(Now());
}

void Driver::Log(logging::Level level, std::string text) {
  logger_->Emit(Now(), {level, std::move(text)});
}

void Driver::ReloadSecurity(bool force) {
  constexpr char kSubject[] = "certificates and tokens";
  const Security::ReloadSummary summary = security_->Reload(force);
  if (summary.client_access_changed) client_port_->RecheckAccess();
  // Report the new peer certificates before queuing the log messages below, because those messages
  // trigger the step that handles the change.
  if (summary.peer_certificates_changed) OnPeerCertificatesChanged();
  for (const std::string_view files : summary.reloaded_files) {
    mailbox_.Put(
        LogMessage{{logging::Level::kInfo, Concat(files, " were reloaded"), kSubject}, ""});
  }
  if (!summary.problems.empty()) {  // log one line, which supersedes earlier reload messages
    std::string text = Concat("a reload has failed: ", absl::StrJoin(summary.problems, ". "));
    mailbox_.Put(
        LogMessage{{logging::Level::kError, std::move(text), kSubject, /*is_recurring=*/true}, ""});
  }
  for (const std::string& pipe : force ? KeptPipePaths() : std::vector<std::string>()) {
    MakeWarningCallback()(Concat(pipe, " was not read again, because it is a pipe: restart ",
                                 serving_options_.id, " to use new contents"));
  }
  for (std::string& warning : security_->TakeNewWarnings(std::time(nullptr))) {
    mailbox_.Put(LogMessage{{logging::Level::kWarning, std::move(warning)}, ""});
  }
}

void Driver::NotifySystemd(std::string_view state) {
  const absl::Status status = monitoring::NotifyServiceManager(state);
  if (!status.ok()) Log(logging::Level::kWarning, std::string(status.message()));
}

void Driver::EnterPhase(Phase phase, Duration timeout) {
  phase_ = phase;
  phase_deadline_ = Now() + timeout;
}

void Driver::BeginDraining() {
  EnterPhase(Phase::kDraining, kDrainTimeout);
  client_port_->BeginShutdown();
}

void Driver::AdvanceShutdown(Time now) {
  const bool is_overdue = now >= phase_deadline_;
  switch (phase_) {
    case Phase::kRunning:
    case Phase::kStopped:
      return;
    case Phase::kHandingOver:
      if (HasHandedOver() || is_overdue) BeginDraining();
      return;
    case Phase::kDraining:
    case Phase::kAborting:
      if (client_port_->counters().all_closed() || (is_overdue && phase_ == Phase::kAborting)) {
        phase_ = Phase::kStopped;
      } else if (is_overdue) {
        EnterPhase(Phase::kAborting, kAbortTimeout);
      }
  }
}

void Driver::DeliverLastReplies() {
  if (client_port_ == nullptr) return;
  client_port_->StopListening();
  OnFatalError();
  client_port_->Flush();
  client_port_->AbandonRequests();
  const Time deadline = Now() + kAbortTimeout;
  while (!client_port_->counters().all_closed() && Now() < deadline) {
    poll(nullptr, 0, kShutdownPollMs);
  }
}

}  // namespace tidemark::net
