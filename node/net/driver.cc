#include "node/net/driver.h"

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
#include "node/monitoring/service_manager.h"
#include "node/net/http/http_connection.h"
#include "node/net/http/problem.h"
#include "node/net/memory/memory_reserve.h"

namespace tidemark::net {
namespace {

// The shutdown phases' timeouts. Together they must stay below the five seconds allowed for
// stopping.
constexpr Duration kHandOverTimeout = Duration::Millis(1'000);
constexpr Duration kFinishTimeout = Duration::Millis(3'000);
constexpr Duration kGiveUpTimeout = Duration::Millis(500);
constexpr std::chrono::seconds kExitTimeout(5);
constexpr int kShutdownPollMs = 10;
// The memory for client buffers when the memory guard is off: about the kernel buffers of 250
// sockets.
constexpr uint64_t kUnguardedClientBytes = uint64_t{1} << 30;

// Returns the probe and metrics routes for --monitor-listen. They need no access token, because
// that port has no TLS to protect one.
http::Site MonitorSite(http::Site site) {
  std::erase_if(site.routes, [](const http::Route& route) {
    return route.path != "/livez" && route.path != "/readyz" && route.path != "/metrics";
  });
  for (http::Route& route : site.routes) route.access = Access::kNone;
  site.checks_host = false;
  return site;
}

}  // namespace

Driver::Driver(ClientSide side, const Limits& limits, Signals* signals, logging::Log* log)
    : side_(std::move(side)),
      signals_(signals),
      log_(log),
      scheduler_([this] { return StepInIoThread(); }),
      mailbox_(side_.mailbox_bytes, [this] { scheduler_.Announce(); }),
      limits_(limits),
      site_(side_.http),
      client_mailbox_(side_.mailbox_bytes, [this] { scheduler_.Announce(); }) {
  TM_ASSERT(side_.io_threads > 0);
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
    const bool signalled = Wait();
    status = CoreStatus();  // an I/O thread may have run a step
    if (!status.ok()) break;
    if (signalled) HandleSignals();
    longest_step_.Measure([this] { Step(); });
    clients_->AwaitEncoding();
    status = CoreStatus();
  }
  if (status.ok()) {
    Log(logging::Level::kInfo, Concat(side_.id, " has stopped: ", step_times_.ToString()));
  } else {
    Log(logging::Level::kError, std::string(status.message()));
    DeliverLastAnswers();
  }
  log_->Finish(Now());
  return status.ok() ? host::kExitOk : host::ExitStatusOf(status);
}

absl::Status Driver::Start() {
  while (threads_.size() <= side_.io_threads) threads_.push_back(std::make_unique<IoThread>());
  threads_[0]->loop()->Post([this] { ExitIfStoppedWhileStarting(); });
  absl::StatusOr<std::unique_ptr<Security>> security = Security::Load(side_.id, side_.security);
  if (!security.ok()) return host::EndsWith(host::kExitUsage, security.status());
  security_ = *std::move(security);
  if (side_.memory) purger_.emplace(side_.memory);
  if (!side_.memory) limits_.set_free_memory(kUnguardedClientBytes);
  WarnOfLittleMemory(LeastSafeMemory(0));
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
  const uint64_t least = LeastSafeMemory(limits_.extra_bytes());
  if (least > LeastSafeMemory(0)) WarnOfLittleMemory(least);
  return true;
}

// Rounds `bytes` down to whole MiB, so that the limit rarely changes between steps.
void Driver::SetMemoryForClients(uint64_t bytes) {
  const uint64_t before = limits_.free_memory();
  const uint64_t now = bytes >> 20 << 20;
  if (now == before) return;
  limits_.set_free_memory(now);
  if (now < before) clients_->FitIntoMemory();
}

void Driver::WarnOfLittleMemory(uint64_t least) {
  if (!side_.memory) return;
  const uint64_t memory = side_.memory();
  if (memory >= least) return;
  Log(logging::Level::kWarning,
      Concat(side_.id, " has only ", memory >> 20, " MiB of memory (--memory-guard), and may run ",
             "out of it under load. Give it at least ", least >> 20, " MiB",
             least > LeastSafeMemory(0) ? ", because the cluster's size limits allow long messages"
                                        : ""));
}

std::function<void(std::string)> Driver::Warner() {
  return [this](std::string text) {
    mailbox_.Put(LogMessage{{logging::Level::kWarning, std::move(text)}, ""});
  };
}

std::vector<IoThread*> Driver::AdmitThreads() {
  std::vector<IoThread*> threads;
  for (size_t i = 0; i < side_.io_threads; ++i) threads.push_back(threads_[i].get());
  for (IoThread* thread : threads) scheduler_.Admit(thread->loop());
  return threads;
}

void Driver::ServeClients(const Ports& ports) {
  std::vector<IoThread*> threads;
  for (size_t i = 0; i < side_.io_threads; ++i) threads.push_back(threads_[i].get());
  ClientOptions options = side_.clients;
  security_->Configure(&options);
  clients_ = std::make_unique<ClientPort>(threads, ports.clients.front().fd, options, &limits_,
                                          security_->client_transport(), &client_mailbox_);
  threads_[0]->RunEverySecond([this] { ReloadSecurity(/*always=*/false); });
  const std::string peers =
      ports.peers.empty() ? ""
                          : Concat(" and for nodes on ", ports.peers.front().endpoint.ToString());
  Log(logging::Level::kInfo, Concat(side_.id, " listens for clients on ",
                                    ports.clients.front().endpoint.ToString(), peers));
  for (size_t i = 1; i < ports.clients.size(); ++i) {
    clients_->ListenOn(ports.clients[i].fd);
    Log(logging::Level::kInfo,
        Concat(side_.id, " also accepts clients on ", ports.clients[i].endpoint.ToString()));
  }
}

void Driver::ServeHttp(const Ports& ports) {
  needs_https_ = http::LastResponse(
      http::Unsupported(400, Concat(side_.id, " accepts connections with TLS only: use https")));
  for (const ListeningSocket& socket : ports.http) {
    clients_->ListenOn(socket.fd, security_->client_transport(&needs_https_),
                       http::ProtocolOf(&site_));
    Log(logging::Level::kInfo, Concat(side_.id, " serves HTTP on ", socket.endpoint.ToString()));
  }
  monitor_site_ = MonitorSite(site_);
  for (const ListeningSocket& socket : ports.monitor) {
    clients_->ListenOn(socket.fd, NewPlainTransport,
                       http::ProtocolOf(&monitor_site_, ClientPortKind::kMonitor));
    Log(logging::Level::kInfo,
        Concat(side_.id, " serves probes and metrics on ", socket.endpoint.ToString()));
  }
}

Time Driver::NextDeadline() const {
  return std::min({CoreDeadline(), log_->deadline(), phase_deadline_});
}

bool Driver::HasWork() const {
  return CoreHasWork() || !requests_.empty() || !client_mailbox_.empty();
}

bool Driver::Wait() {
  if (HasWork()) return true;
  const bool runs = phase_ == Phase::kRunning;
  // During shutdown, poll: nothing wakes this thread when the last client has been answered.
  const Time deadline = runs ? NextDeadline() : Now() + Duration::Millis(kShutdownPollMs);
  return scheduler_.Sleep(deadline, signals_->fd(), /*lends=*/runs);
}

// Runs a step in an I/O thread. Returns the next deadline, or nullopt if the core thread must take
// over. Skips the step if too many replies await encoding: only the core thread can wait for the
// I/O threads to encode them.
std::optional<Time> Driver::StepInIoThread() {
  if (clients_->encoding_lags() || NeedsCoreThread()) return std::nullopt;
  longest_step_.Measure([this] { Step(); });
  if (!CoreStatus().ok() || HasWork()) return std::nullopt;
  return NextDeadline();
}

void Driver::HandleSignals() {
  while (const std::optional<Signals::Command> command = signals_->Next()) {
    if (*command == Signals::Command::kReload) {
      threads_[0]->loop()->Post([this] { ReloadSecurity(/*always=*/true); });
      continue;
    }
    if (phase_ != Phase::kRunning) continue;
    Log(logging::Level::kInfo, Concat(side_.id, " is told to stop"));
    NotifySystemd("STOPPING=1");
    // Force the exit after a timeout, because a hung disk could block a thread for longer.
    Signals::ExitAfter(kExitTimeout);
    clients_->StopListening();
    if (!MustHandOver()) {
      BeginFinishing();
      continue;
    }
    Enter(Phase::kHandingOver, kHandOverTimeout);
  }
}

void Driver::RefillRequests() {
  if (requests_.empty()) requests_.Fill(Unpack(client_mailbox_.TakeAll()));
}

std::vector<server::Input> Driver::Unpack(MailboxContents contents) {
  if (contents.was_full && clients_ != nullptr) {
    clients_->ResumeReading();
    ResumeReading();
  }
  for (LogMessage& message : contents.log_messages) {
    log_->Emit(Now(), std::move(message.notice), message.kind);
  }
  if (contents.log_messages_dropped > 0) {
    Log(logging::Level::kWarning,
        Concat(contents.log_messages_dropped, " messages about connections were dropped"));
  }
  return std::move(contents.inputs);
}

void Driver::SendToClient(protocol::Reply&& reply) {
  if (auto* status = std::get_if<protocol::StatusOk>(&reply.body)) {
    status->rejected_messages += clients_->counts().refused_lines;
    status->certificates = security_->CertificatesAt(std::time(nullptr));
  }
  clients_->Send(std::move(reply));
}

void Driver::EndStep(Duration took) {
  step_times_.Add(took);
  requests_.StepTook(took);
  CheckShutdown(Now());
}

void Driver::Log(logging::Level level, std::string text) {
  log_->Emit(Now(), {level, std::move(text)});
}

void Driver::ReloadSecurity(bool always) {
  constexpr char kSubject[] = "certificates and tokens";
  const Security::Reloaded reloaded = security_->Reload(always);
  if (reloaded.for_clients) clients_->RecheckAccess();
  // Report the new peer certificates before queuing the log messages below, because those messages
  // trigger the step that handles the change.
  if (reloaded.for_peers) PeerCertificatesChanged();
  for (const std::string_view files : reloaded.succeeded) {
    mailbox_.Put(
        LogMessage{{logging::Level::kInfo, Concat(files, " were reloaded"), kSubject}, ""});
  }
  if (!reloaded.problems.empty()) {  // log one line, which supersedes earlier reload messages
    std::string text = Concat("a reload has failed: ", absl::StrJoin(reloaded.problems, ". "));
    mailbox_.Put(
        LogMessage{{logging::Level::kError, std::move(text), kSubject, /*recurs=*/true}, ""});
  }
  for (const std::string& pipe : always ? KeptPipePaths() : std::vector<std::string>()) {
    Warner()(Concat(pipe, " was not read again, because it is a pipe: restart ", side_.id,
                    " to use new contents"));
  }
  for (std::string& warning : security_->NewWarnings(std::time(nullptr))) {
    mailbox_.Put(LogMessage{{logging::Level::kWarning, std::move(warning)}, ""});
  }
}

void Driver::NotifySystemd(std::string_view state) {
  const absl::Status status = monitoring::NotifyServiceManager(state);
  if (!status.ok()) Log(logging::Level::kWarning, std::string(status.message()));
}

void Driver::Enter(Phase phase, Duration timeout) {
  phase_ = phase;
  phase_deadline_ = Now() + timeout;
}

void Driver::BeginFinishing() {
  Enter(Phase::kFinishing, kFinishTimeout);
  clients_->Finish();
}

void Driver::CheckShutdown(Time now) {
  const bool late = now >= phase_deadline_;
  switch (phase_) {
    case Phase::kRunning:
    case Phase::kStopped:
      return;
    case Phase::kHandingOver:
      if (HasHandedOver() || late) BeginFinishing();
      return;
    case Phase::kFinishing:
    case Phase::kGivingUp:
      if (clients_->counts().all_closed() || (late && phase_ == Phase::kGivingUp)) {
        phase_ = Phase::kStopped;
      } else if (late) {
        Enter(Phase::kGivingUp, kGiveUpTimeout);
      }
  }
}

void Driver::DeliverLastAnswers() {
  if (clients_ == nullptr) return;
  clients_->StopListening();
  BeforeLastAnswers();
  clients_->Flush();
  clients_->Abandon();
  const Time deadline = Now() + kGiveUpTimeout;
  while (!clients_->counts().all_closed() && Now() < deadline) poll(nullptr, 0, kShutdownPollMs);
}

}  // namespace tidemark::net
