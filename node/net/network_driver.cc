#include "node/net/network_driver.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "node/log_messages/server_notices.h"
#include "node/monitoring/service_manager.h"
#include "node/net/http/http_connection.h"
#include "node/net/http/problem.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/identity.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {
namespace {

// A node must stop within five seconds.
constexpr Duration kHandOverTimeout = Duration::Millis(1'000);
constexpr Duration kFinishTimeout = Duration::Millis(3'000);
constexpr Duration kGiveUpTimeout = Duration::Millis(500);
constexpr std::chrono::seconds kExitTimeout(5);
constexpr int kShutdownPollMs = 10;
constexpr Duration kMissingReportInterval = Duration::Millis(10'000);
constexpr char kBootstrapAdvice[] =
    "If this is to be a new cluster, start each of its nodes once with --bootstrap";

std::vector<NodeId> NamesIn(const std::map<NodeId, Address>& nodes) {
  std::vector<NodeId> names;
  for (const auto& [name, address] : nodes) names.push_back(name);
  return names;
}

LinkOptions LinkOptionsOf(const NetworkOptions& options, const host::LocalNode& node) {
  Hello hello;
  if (node.restored()) hello.backup = node.restored()->checksum;
  hello.versions = {wire::kOldestPeerVersion, wire::kNewestPeerVersion};
  hello.node_ids = NamesIn(options.cluster);
  hello.peer_address = options.server.raft.peer_address;
  hello.client_address = options.server.raft.client_address;
  hello.bootstraps = options.server.raft.may_bootstrap;
  if (hello.bootstraps) hello.learners = options.server.raft.learners;
  return {std::move(hello), options.cluster, options.start.join};
}

// Says for whom a node without data waits, and why.
std::string AwaitedLeader(const NetworkOptions& options) {
  if (!options.start.join) {
    return Concat("does not bootstrap a cluster: it waits for the leader of an existing one. ",
                  kBootstrapAdvice);
  }
  std::string cluster;
  AppendHex(options.start.join->value(), 8, &cluster);
  return Concat("was started with --join: it waits for the leader of cluster ", cluster);
}

}  // namespace

NetworkDriver::NetworkDriver(NetworkOptions options, Signals* signals, logging::Log* log)
    : options_(std::move(options)),
      signals_(signals),
      log_(log),
      scheduler_([this] { return StepInIoThread(); }),
      urgent_mailbox_(options_.mailbox_bytes, [this] { scheduler_.Announce(); }),
      mailbox_(options_.mailbox_bytes, [this] { scheduler_.Announce(); }),
      client_mailbox_(options_.mailbox_bytes, [this] { scheduler_.Announce(); }),
      limits_(options_.server.raft.limits) {
  TM_ASSERT(options_.cluster.contains(options_.id) && options_.io_threads > 0);
}

// The threads use the other members.
NetworkDriver::~NetworkDriver() {
  for (const auto& thread : threads_) thread->Stop();
}

host::ExitStatus NetworkDriver::Run() {
  absl::Status status = Start();
  // Not later: a cluster's first node would wait for the others, which are started after it.
  if (status.ok() && phase_ == Phase::kRunning) NotifySystemd("READY=1");
  while (status.ok() && phase_ != Phase::kStopped) {
    const bool signalled = Wait();
    status = node_->status();  // after a step of an I/O thread
    if (!status.ok()) break;
    if (signalled) HandleSignals();
    Step(TakeInputs());
    clients_->AwaitEncoding();
    status = node_->status();
  }
  if (status.ok()) {
    Log(logging::Level::kInfo, Concat(options_.id, " has stopped: ", step_times_.ToString()));
  } else {
    Log(logging::Level::kError, std::string(status.message()));
    DeliverLastAnswers();
  }
  log_->Finish(Now());
  return status.ok() ? host::kExitOk : host::ExitStatusOf(status);
}

absl::Status NetworkDriver::Start() {
  absl::StatusOr<std::unique_ptr<Security>> security =
      Security::Load(options_.id, options_.security);
  if (!security.ok()) return host::EndsWith(host::kExitUsage, security.status());
  security_ = *std::move(security);
  while (threads_.size() <= options_.io_threads) threads_.push_back(std::make_unique<IoThread>());
  const absl::StatusOr<Ports> ports =
      OpenPorts(options_, *security_, threads_[0]->loop(), signals_, [this](std::string text) {
        mailbox_.Put(LogMessage{{logging::Level::kWarning, std::move(text)}, ""});
      });
  if (absl::IsCancelled(ports.status())) {
    phase_ = Phase::kStopped;
    return absl::OkStatus();
  }
  if (!ports.ok()) return ports.status();
  const storage::Owner owner{options_.id, NamesIn(options_.cluster), /*may_differ=*/true};
  auto start = std::make_unique<host::NodeStart>(storage::PosixFileSystem(), options_.start, owner,
                                                 host::SystemEntropy);
  absl::StatusOr<storage::NodeStorage> storage = start->Open();
  if (!storage.ok()) return storage.status();
  log_->set_node(options_.id);
  Unpack(mailbox_.TakeAll());  // the warnings, so that they stand before the news of the start
  const bool is_empty = storage->recovered.log.empty() && !storage->recovered.snapshot;
  const bool had_data = start->had_data();
  bootstraps_ = options_.server.raft.may_bootstrap && !had_data;
  if (is_empty && !bootstraps_) {
    Log(logging::Level::kInfo, Concat(options_.id, " has no data and ", AwaitedLeader(options_)));
  }
  const disk_workers::Runs runs = options_.start.directory.empty() ? disk_workers::Runs::kInCall
                                                                   : disk_workers::Runs::kInThread;
  host::FrontEnd* const front_end = this;
  const auto announce = [this, runs] {
    if (runs == disk_workers::Runs::kInThread) AnnounceDiskEvents();
  };
  node_ = std::make_unique<host::LocalNode>(options_.server, std::move(start), *std::move(storage),
                                            runs, Now(), front_end, announce);
  started_at_ = Now();
  if (is_empty && !options_.start.join && !had_data)
    missing_report_at_ = started_at_ + kMissingReportInterval;
  Serve(*ports);
  node_->Begin(Now());
  if (node_->status().ok()) UpdateLinks();
  Flush();
  return node_->status();
}

void NetworkDriver::Serve(const Ports& ports) {
  const ListeningSocket& clients = ports.clients.front();
  const ListeningSocket& peers = ports.peers.front();
  std::vector<IoThread*> threads;
  for (size_t i = 0; i < options_.io_threads; ++i) threads.push_back(threads_[i].get());
  for (IoThread* thread : threads) scheduler_.Admit(thread->loop());
  PeerContext context;
  context.options = options_.peers;
  context.limits = &limits_;
  context.core = &mailbox_;
  context.urgent = &urgent_mailbox_;
  context.on_note = [this](const NodeId& from, const std::string& text) {
    monitor_->HandleNote(from, text);
  };
  security_->Configure(&context);
  peers_ = std::make_unique<PeerPort>(PeerThreads{threads, threads_.back().get()}, peers.fd,
                                      std::move(context), LinkOptionsOf(options_, *node_));
  ClientOptions clients_options = options_.clients;
  security_->Configure(&clients_options);
  clients_ = std::make_unique<ClientPort>(threads, clients.fd, clients_options, &limits_,
                                          security_->client_transport(), &client_mailbox_);
  std::string directory = options_.start.directory;
  if (!directory.empty()) ConcatTo(&directory, "/", storage::DirectoryName(options_.id));
  monitor_ = std::make_unique<monitoring::Monitor>(
      monitoring::Parts{node_.get(), &observer_, clients_.get(), peers_.get(), security_.get(),
                        &mailbox_, std::move(directory)});
  threads_[0]->RunEverySecond([this] { ReloadSecurity(/*always=*/false); });
  const auto add_others = [this](const std::vector<ListeningSocket>& all, auto& port, auto whom) {
    for (size_t i = 1; i < all.size(); ++i) {
      port.ListenOn(all[i].fd);
      Log(logging::Level::kInfo,
          Concat(options_.id, " also accepts ", whom, " on ", all[i].endpoint.ToString()));
    }
  };
  Log(logging::Level::kInfo,
      Concat(options_.id, " listens for clients on ", clients.endpoint.ToString(),
             " and for nodes on ", peers.endpoint.ToString()));
  add_others(ports.clients, *clients_, "clients");
  add_others(ports.peers, *peers_, "nodes");
  ServeHttp(ports.http);
}

void NetworkDriver::ServeHttp(const std::vector<ListeningSocket>& sockets) {
  site_ = options_.http;
  monitor_->AddRoutes(&site_.routes);
  needs_https_ = http::LastResponse(
      http::Unsupported(400, Concat(options_.id, " accepts connections with TLS only: use https")));
  for (const ListeningSocket& socket : sockets) {
    clients_->ListenOn(socket.fd, security_->client_transport(&needs_https_),
                       http::ProtocolOf(&site_));
    Log(logging::Level::kInfo, Concat(options_.id, " serves HTTP on ", socket.endpoint.ToString()));
  }
}

Time NetworkDriver::NextDeadline() const {
  return std::min({node_->deadline(), peers_->deadline(), log_->deadline(), phase_deadline_,
                   missing_report_at_});
}

bool NetworkDriver::HasWork() const {
  return node_->disk_ready() || !requests_.empty() || !client_mailbox_.empty();
}

bool NetworkDriver::Wait() {
  if (HasWork()) return true;
  const bool runs = phase_ == Phase::kRunning;
  // Nothing wakes this thread when the last client has been answered.
  const Time deadline = runs ? NextDeadline() : Now() + Duration::Millis(kShutdownPollMs);
  return scheduler_.Sleep(deadline, signals_->fd(), /*lends=*/runs);
}

// They lead to acknowledgements and replies, which an I/O thread has to send anyway. One that is
// busy must not hold up the clients of the others, nor a vote that waits for its sync.
void NetworkDriver::AnnounceDiskEvents() {
  EventLoop* const loop = threads_[0]->loop();
  if (!knows_leader_ || (options_.io_threads > 1 && !loop->sleeps())) return scheduler_.Announce();
  loop->Post([this] { scheduler_.Announce(); });
}

// Only the core thread may wait until replies are encoded: this thread might wait for itself.
std::optional<Time> NetworkDriver::StepInIoThread() {
  if (clients_->encoding_lags()) return std::nullopt;
  Step(TakeInputs());
  if (!node_->status().ok() || HasWork()) return std::nullopt;
  return NextDeadline();
}

void NetworkDriver::HandleSignals() {
  while (const std::optional<Signals::Command> command = signals_->Next()) {
    if (*command == Signals::Command::kReload) {
      threads_[0]->loop()->Post([this] { ReloadSecurity(/*always=*/true); });
      continue;
    }
    if (phase_ != Phase::kRunning) continue;
    Log(logging::Level::kInfo, Concat(options_.id, " is told to stop"));
    NotifySystemd("STOPPING=1");
    // A disk that hangs could keep a thread for longer.
    Signals::ExitAfter(kExitTimeout);
    clients_->StopListening();
    const raft::Raft& raft = node_->server().raft();
    if (!raft.leads() || raft.alone()) {
      BeginFinishing();
      continue;
    }
    Enter(Phase::kHandingOver, kHandOverTimeout);
  }
}

std::vector<server::Input> NetworkDriver::TakeInputs() {
  MailboxContents of_peers = mailbox_.TakeAll();
  peers_->Handle(&of_peers);
  std::vector<server::Input> inputs = Unpack(std::move(of_peers));
  if (requests_.empty()) requests_.Fill(Unpack(client_mailbox_.TakeAll()));
  // Last, so that the step sees every sign of life that has arrived before it looks at the clock.
  for (server::Input& input : Unpack(urgent_mailbox_.TakeAll())) inputs.push_back(std::move(input));
  requests_.TakeNext(&inputs);
  return inputs;
}

std::vector<server::Input> NetworkDriver::Unpack(MailboxContents contents) {
  if (contents.was_full && clients_ != nullptr) {
    clients_->ResumeReading();
    peers_->ResumeReading();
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

void NetworkDriver::Step(std::vector<server::Input> inputs) {
  const Time begun_at = Now();
  log_->PassDeadline(begun_at);
  if (node_->deadline() <= begun_at) inputs.emplace_back(server::DeadlinePassed{});
  if (phase_ == Phase::kHandingOver) inputs.emplace_back(server::TransferLeadership{});
  if (phase_ == Phase::kFinishing) {
    const server::OpenRequests open = node_->server().open_requests();
    if (open.watches + open.feeds > 0) inputs.emplace_back(server::Draining{});
  }
  if (phase_ == Phase::kGivingUp) inputs.emplace_back(server::Stopping{});
  if (node_->disk_ready()) node_->TakeFromDisk(begun_at);
  if (!inputs.empty()) node_->Step(begun_at, absl::MakeSpan(inputs));
  if (!node_->status().ok()) return;
  knows_leader_ = !node_->server().raft().leader().empty();
  UpdateLinks();
  if (peer_certificates_changed_.exchange(false)) peers_->RecheckCertificates();
  if (missing_report_at_ <= begun_at) ReportMissingPeers(begun_at);
  Flush();
  const Duration step = Now() - begun_at;
  step_times_.Add(step);
  observer_.Stepped(node_->server().raft(), begun_at, begun_at + step);
  requests_.StepTook(step);
  if (step * 10 > options_.server.raft.election_timeout_min) {
    log_->Emit(Now(),
               {logging::Level::kWarning, Concat(options_.id, " was busy for ", step.ToMillis(),
                                                 " ms: its heartbeats may come too late")},
               "slow step");
  }
  CheckShutdown(Now());
}

void NetworkDriver::Flush() {
  node_->SaveRecording();
  peers_->Flush();
  clients_->HandOver();
}

void NetworkDriver::SendReply(protocol::Reply&& reply) {
  if (auto* status = std::get_if<protocol::StatusOk>(&reply.body)) {
    status->rejected_messages += clients_->counts().refused_lines;
  }
  // Only this front end has the flag.
  auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && error->code == protocol::ErrorCode::kUnavailable &&
      node_->server().raft().unbootstrapped() && !options_.start.join && !node_->had_data()) {
    ConcatTo(&error->text, ". ", kBootstrapAdvice);
  }
  clients_->Send(std::move(reply));
}

void NetworkDriver::Emit(const server::Event& event) {
  observer_.Emit(event);
  log_->Emit(Now(), log_messages::NoticeFor(options_.id, event), log_messages::KindOf(event));
}

void NetworkDriver::Log(logging::Level level, std::string text) {
  log_->Emit(Now(), {level, std::move(text)});
}

void NetworkDriver::UpdateLinks() {
  View view = ViewOf(node_->server());
  view.had_data = node_->had_data();
  peers_->Update(view);
}

void NetworkDriver::ReloadSecurity(bool always) {
  constexpr char kSubject[] = "certificates and tokens";
  const Security::Reloaded reloaded = security_->Reload(always);
  if (reloaded.for_clients) clients_->RecheckAccess();
  // Before the messages, of which there is at least one then, and which cause a step.
  if (reloaded.for_peers) peer_certificates_changed_ = true;
  for (const std::string_view files : reloaded.succeeded) {
    mailbox_.Put(
        LogMessage{{logging::Level::kInfo, Concat(files, " were reloaded"), kSubject}, ""});
  }
  if (!reloaded.problems.empty()) {  // in one line, which outdates all that were logged before
    std::string text = Concat("a reload has failed: ", absl::StrJoin(reloaded.problems, ". "));
    mailbox_.Put(
        LogMessage{{logging::Level::kError, std::move(text), kSubject, /*recurs=*/true}, ""});
  }
  for (std::string& warning : security_->NewWarnings(std::time(nullptr))) {
    mailbox_.Put(LogMessage{{logging::Level::kWarning, std::move(warning)}, ""});
  }
}

void NetworkDriver::ReportMissingPeers(Time now) {
  if (!node_->server().raft().log().empty()) {
    missing_report_at_ = Time::Never();
    return;
  }
  if (!bootstraps_) {
    missing_report_at_ = Time::Never();
    if (node_->server().raft().cluster()) return;
    return Log(logging::Level::kWarning,
               Concat(options_.id, " has no data, and no leader has called it. ", kBootstrapAdvice,
                      "; otherwise add it to the members"));
  }
  missing_report_at_ = now + kMissingReportInterval;
  const std::string missing = peers_->links().DescribeMissing(now);
  if (missing.empty()) return;
  Log(logging::Level::kWarning,
      Concat(options_.id, " has waited for ", (now - started_at_).ToMillis() / 1'000,
             " s to bootstrap the cluster, and lacks ", missing,
             ": start all nodes in --cluster with --bootstrap, and check their addresses"));
}

void NetworkDriver::NotifySystemd(std::string_view state) {
  const absl::Status status = monitoring::NotifyServiceManager(state);
  if (!status.ok()) Log(logging::Level::kWarning, std::string(status.message()));
}

void NetworkDriver::Enter(Phase phase, Duration timeout) {
  phase_ = phase;
  phase_deadline_ = Now() + timeout;
}

void NetworkDriver::BeginFinishing() {
  Enter(Phase::kFinishing, kFinishTimeout);
  clients_->Finish();
}

// A node that has handed over stays until the next leader is elected, because that may need its
// vote.
void NetworkDriver::CheckShutdown(Time now) {
  const raft::Raft& raft = node_->server().raft();
  const bool handed_over = !raft.leads() && !raft.leader().empty();
  const bool late = now >= phase_deadline_;
  switch (phase_) {
    case Phase::kRunning:
    case Phase::kStopped:
      return;
    case Phase::kHandingOver:
      if (handed_over || late) BeginFinishing();
      return;
    case Phase::kFinishing:
    case Phase::kGivingUp:
      if (clients_->counts().sockets() == 0 || (late && phase_ == Phase::kGivingUp)) {
        phase_ = Phase::kStopped;
      } else if (late) {
        Enter(Phase::kGivingUp, kGiveUpTimeout);
      }
  }
}

void NetworkDriver::DeliverLastAnswers() {
  if (clients_ == nullptr) return;
  clients_->StopListening();
  node_->SaveRecording();
  clients_->Flush();
  clients_->Abandon();
  const Time deadline = Now() + kGiveUpTimeout;
  while (clients_->counts().sockets() > 0 && Now() < deadline) poll(nullptr, 0, kShutdownPollMs);
}

}  // namespace tidemark::net
