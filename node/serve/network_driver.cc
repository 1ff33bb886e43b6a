// The life of a node under `serve`, in six steps. Driver::Run (driver.cc) has the loop around them.
#include "node/serve/network_driver.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "node/log_messages/server_notices.h"
#include "node/net/peers/old_cluster.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/wall_clock.h"
#include "node/storage/wal/identity.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {
namespace {

// How often to check the memory while a snapshot loads. The loading thread could fill the memory
// between two heartbeats.
constexpr Duration kLoadCheckInterval = Duration::Millis(10);

std::vector<NodeId> NodeIdsIn(const std::map<NodeId, Address>& nodes) {
  std::vector<NodeId> names;
  for (const auto& [name, address] : nodes) names.push_back(name);
  return names;
}

LinkOptions MakeLinkOptions(const NetworkOptions& options, const host::LocalNode& node,
                            const std::vector<ClusterId>& replaced_clusters) {
  Hello hello;
  if (node.restored_backup()) hello.backup_checksum = node.restored_backup()->checksum;
  hello.versions = {wire::kOldestPeerVersion, wire::kNewestPeerVersion};
  hello.node_ids = NodeIdsIn(options.cluster);
  hello.peer_address = options.server.raft.peer_address;
  hello.client_address = options.server.raft.client_address;
  hello.loads_in_place = options.loads_in_place();
  hello.replaced_cluster = options.start.force_new_cluster.value_or(ClusterId());
  hello.may_bootstrap = options.server.raft.may_bootstrap;
  if (hello.may_bootstrap) hello.learners = options.server.raft.learners;
  return {.hello = std::move(hello),
          .cluster = options.cluster,
          .join_cluster = options.start.cluster_to_join,
          .replaced_clusters = replaced_clusters,
          .wall_clock = storage::SystemWallClock};
}

}  // namespace

NetworkDriver::NetworkDriver(NetworkOptions options, Signals* signals, logging::Log* log)
    : Driver(options, options.server.raft.limits, signals, log),
      options_(std::move(options)),
      urgent_mailbox_(options_.mailbox_bytes, [this] { scheduler_.NotifyInputReady(); }) {
  TM_ASSERT(options_.cluster.contains(options_.id));
}

NetworkDriver::~NetworkDriver() { StopThreads(); }

// 1. The node opens its ports, recovers its data, and begins to accept connections.
absl::Status NetworkDriver::StartCore() {
  const absl::StatusOr<Ports> ports =
      OpenPorts(options_, &options_, *security_, threads_[0]->loop(), MakeWarningCallback());
  if (!ports.ok()) return ports.status();
  const storage::DirectoryOwner owner{options_.id, NodeIdsIn(options_.cluster),
                                      /*node_ids_may_differ=*/true};
  host::StartOptions start_options = options_.start;
  std::vector<int> listening_fds;
  for (const auto& port : ports->peers) listening_fds.push_back(port.fd);
  start_options.check_force_allowed =
      [this, listening_fds](const raft::Configuration& old_configuration) {
        PeerContext context;
        context.options = options_.peers;
        security_->Configure(&context);
        return CheckOldClusterIsDown(options_.id, old_configuration, options_.cluster,
                                     listening_fds, std::move(context));
      };
  auto starter = std::make_unique<host::NodeStarter>(storage::PosixFileSystem(), start_options,
                                                     owner, host::SystemEntropy);
  absl::StatusOr<storage::NodeStorage> storage = starter->Open();
  if (!storage.ok()) return storage.status();
  replaced_clusters_ = starter->replaced_clusters();
  logger_->set_node(options_.id);
  UnpackMailbox(mailbox_.TakeAll());  // log the port warnings before the startup messages
  const bool is_empty = storage->recovered.log.empty() && !storage->recovered.snapshot;
  const server::Options server_options =
      empty_node_.OnStorageOpened(is_empty, starter->had_former_data());
  const disk_workers::RunMode run_mode = options_.start.directory.empty()
                                             ? disk_workers::RunMode::kInline
                                             : disk_workers::RunMode::kOwnThread;
  host::FrontEnd* const front_end = this;
  const auto on_disk_events = [this, run_mode](bool idle) {
    if (run_mode == disk_workers::RunMode::kOwnThread) OnDiskEventsReady(idle);
  };
  node_ = std::make_unique<host::LocalNode>(server_options, std::move(starter), *std::move(storage),
                                            run_mode, Now(), front_end, on_disk_events,
                                            options_.peers.snapshot_bytes_per_s);
  empty_node_.OnServerStarted(Now());
  StartServing(*ports);
  node_->Start(Now());
  if (node_->status().ok()) UpdateLinks();
  Flush();
  return node_->status();
}

void NetworkDriver::StartServing(const Ports& ports) {
  const std::vector<IoThread*> threads = EnableSteppingInIoThreads();
  PeerContext context;
  context.options = options_.peers;
  context.limits = &limits_;
  context.core_mailbox = &mailbox_;
  context.urgent_mailbox = &urgent_mailbox_;
  context.on_note = [this](const NodeId& from, const std::string& text) {
    monitor_->HandleNote(from, text);
  };
  context.on_catch_up = [this](Index last_index, size_t uncompressed_bytes, size_t sent_bytes) {
    if (node_->status().ok()) {
      node_->log_read_throttle().OnEntriesSent(last_index, uncompressed_bytes, sent_bytes);
    }
  };
  security_->Configure(&context);
  peer_port_ = std::make_unique<PeerPort>(PeerThreads{threads, threads_.back().get()},
                                          ports.peers.front().fd, std::move(context),
                                          MakeLinkOptions(options_, *node_, replaced_clusters_));
  ServeClients(ports);
  for (size_t i = 1; i < ports.peers.size(); ++i) {
    peer_port_->ListenOn(ports.peers[i].fd);
    Log(logging::Level::kInfo,
        Concat(options_.id, " also accepts nodes on ", ports.peers[i].endpoint.ToString()));
  }
  std::string directory = options_.start.directory;
  if (!directory.empty()) ConcatTo(&directory, "/", storage::DirectoryName(options_.id));
  monitor_ = std::make_unique<monitoring::Monitor>(monitoring::NodeComponents{
      node_.get(), &observer_, client_port_.get(), peer_port_.get(), security_.get(), &mailbox_,
      std::move(directory), &longest_step_.cpu_time()});
  monitor_->AddRoutes(&http_config_.routes);
  ServeHttp(ports);
}

// 2. I/O threads have decoded requests and messages, and left them in the mailboxes.
std::vector<server::Input> NetworkDriver::TakeInputs() {
  MailboxContents peer_mail = mailbox_.TakeAll();
  peer_port_->ProcessMailbox(&peer_mail);
  std::vector<server::Input> inputs = UnpackMailbox(std::move(peer_mail));
  // A peer's handshake may have changed whether this node is fenced (its cluster was replaced).
  // Tell the server before it handles any request.
  if (const std::string& reason = peer_port_->links().FenceReason();
      reason != node_->server().fence_reason()) {
    inputs.insert(inputs.begin(), server::Fenced{reason});
  }
  RefillRequests();
  // Drain the urgent mailbox last, so that the step sees every ping that has arrived before it
  // checks its timeouts.
  for (server::Input& input : UnpackMailbox(urgent_mailbox_.TakeAll())) {
    inputs.push_back(std::move(input));
  }
  TakeRequests(&inputs);
  return inputs;
}

// 3. The server handles the disk's results, and then those inputs. Its records go to the log's
// thread (disk_workers/log_worker.cc).
void NetworkDriver::Step() {
  std::vector<server::Input> inputs = TakeInputs();
  const Time started_at = Now();
  logger_->ProcessTimeouts(started_at);
  if (raft().log().empty()) empty_node_.BeforeStep(raft(), peer_port_->links(), &inputs);
  if (node_->deadline() <= started_at) inputs.emplace_back(server::DeadlinePassed{});
  if (phase() == Phase::kHandingOver) inputs.emplace_back(server::TransferLeadership{});
  if (phase() == Phase::kDraining) {
    const server::PendingRequestCounts pending = node_->server().pending_requests();
    if (pending.watches + pending.feeds > 0) inputs.emplace_back(server::NodeDraining{});
  }
  if (phase() == Phase::kAborting) inputs.emplace_back(server::NodeStopping{});
  monitor_->self_check().TakeQueuedRequests(&inputs);
  if (node_->has_disk_results()) node_->ProcessDiskResults(started_at);
  if (node_->status().ok()) {
    if (const auto client_bytes =
            memory_control_.BeforeStep(started_at, node_.get(), peer_port_->links(), &inputs)) {
      SetMemoryForClients(*client_bytes);
    }
  }
  if (!inputs.empty()) node_->Step(started_at, inputs);
  if (!node_->status().ok()) return;
  knows_leader_ = !raft().leader().empty();
  UpdateLinks();
  if (peer_certificates_changed_.exchange(false)) peer_port_->RecheckCertificates();
  if (empty_node_.next_report_at() <= started_at) {
    empty_node_.ReportWaiting(started_at, raft(), peer_port_->links());
  }
  Flush();
  const Duration step_duration = Now() - started_at;
  observer_.OnStepFinished(raft(), started_at, started_at + step_duration);
  for (auto& notice :
       link_notices_.Update(options_.id, started_at, node_->server().link_status())) {
    logger_->Emit(Now(), std::move(notice));
  }
  if (step_duration * 10 > options_.server.raft.election_timeout_min) {
    logger_->Emit(
        Now(),
        {logging::Level::kWarning, Concat(options_.id, " was busy for ", step_duration.ToMillis(),
                                          " ms: its heartbeats may come too late")},
        "slow step");
  }
  EndStep(step_duration);
}

// 4. During the step, the server hands over its messages, replies and events. Flush passes the
// messages and replies to the I/O threads.
void NetworkDriver::Send(server::PeerMessage message) {
  if (!empty_node_.bootstrap_deadline().ShouldDrop(message)) peer_port_->Send(std::move(message));
}

void NetworkDriver::SendReply(protocol::Reply&& reply) {
  const kv::StateMachine& state = node_->server().machine();
  if (memory_control_.HandleReply(reply, state)) return;
  if (auto* const error = std::get_if<protocol::Error>(&reply.body)) {
    empty_node_.AddAdvice(raft(), node_->had_former_data(), error);
    memory_control_.AddAdvice(state, error);
  }
  if (!monitor_->self_check().HandleReply(reply)) SendToClient(std::move(reply));
}

void NetworkDriver::Emit(const server::Event& event) {
  observer_.OnEvent(event);
  if (empty_node_.ShouldSuppress(event)) return;
  logger_->Emit(Now(), log_messages::NoticeFor(options_.id, event),
                log_messages::RateLimitKindOf(event));
}

void NetworkDriver::UpdateLinks() {
  ServerView view = ServerViewOf(node_->server());
  // Both disable --bootstrap.
  view.had_data = node_->had_former_data() || empty_node_.bootstrap_deadline().has_passed();
  peer_port_->Update(view);
}

void NetworkDriver::Flush() {
  node_->SaveRecording();
  peer_port_->Flush();
  client_port_->HandOverReplies();
}

// 5. The log's thread has synced the records, so another step is due, which may commit a write and
// answer it. The first I/O thread should run that step, because it sends the replies anyway. If
// that thread sleeps, the log's thread takes its place. The core thread runs the step if no leader
// is known, or if the I/O thread is one of several and is busy: waiting would delay a vote or
// clients.
void NetworkDriver::OnDiskEventsReady(bool idle) {
  EventLoop* const loop = threads_[0]->loop();
  if (idle && knows_leader_ && scheduler_.StepInPlaceOf(loop)) return;
  if (!knows_leader_ || (options_.io_threads > 1 && !loop->sleeps())) {
    return scheduler_.NotifyInputReady();
  }
  loop->Post([this] { scheduler_.NotifyInputReady(); });
}

Time NetworkDriver::CoreDeadline() const {
  const bool is_loading = limits_.free_memory() > 0 && raft().is_receiving_snapshot();
  return std::min({node_->deadline(), peer_port_->deadline(), empty_node_.next_report_at(),
                   is_loading ? Now() + kLoadCheckInterval : Time::Never()});
}

// 6. Before a leader stops, it transfers its leadership. It keeps running until the next leader is
// elected, because the election may need its vote.
bool NetworkDriver::MustHandOver() const { return raft().is_leader() && !raft().is_sole_voter(); }

bool NetworkDriver::HasHandedOver() const {
  return !raft().is_leader() && !raft().leader().empty();
}

}  // namespace tidemark::net
