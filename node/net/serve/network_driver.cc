// The life of a node under `serve`, in six steps. Driver::Run (driver.cc) has the loop around them.
#include "node/net/serve/network_driver.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "node/log_messages/server_notices.h"
#include "node/net/peers/old_cluster.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/identity.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {
namespace {

// How often to check the memory while a snapshot loads. The loading thread could fill the memory
// between two heartbeats.
constexpr Duration kLoadCheckInterval = Duration::Millis(10);

std::vector<NodeId> NamesIn(const std::map<NodeId, Address>& nodes) {
  std::vector<NodeId> names;
  for (const auto& [name, address] : nodes) names.push_back(name);
  return names;
}

LinkOptions LinkOptionsOf(const NetworkOptions& options, const host::LocalNode& node,
                          const std::vector<ClusterId>& replaced) {
  Hello hello;
  if (node.restored()) hello.backup = node.restored()->checksum;
  hello.versions = {wire::kOldestPeerVersion, wire::kNewestPeerVersion};
  hello.node_ids = NamesIn(options.cluster);
  hello.peer_address = options.server.raft.peer_address;
  hello.client_address = options.server.raft.client_address;
  hello.loads_in_place = options.loads_in_place();
  hello.replaces = options.start.force_new_cluster.value_or(ClusterId());
  hello.bootstraps = options.server.raft.may_bootstrap;
  if (hello.bootstraps) hello.learners = options.server.raft.learners;
  return {.hello = std::move(hello),
          .cluster = options.cluster,
          .join = options.start.join,
          .replaced = replaced};
}

}  // namespace

NetworkDriver::NetworkDriver(NetworkOptions options, Signals* signals, logging::Log* log)
    : Driver(options, options.server.raft.limits, signals, log),
      options_(std::move(options)),
      urgent_mailbox_(options_.mailbox_bytes, [this] { scheduler_.Announce(); }) {
  TM_ASSERT(options_.cluster.contains(options_.id));
}

NetworkDriver::~NetworkDriver() { StopThreads(); }

// 1. The node opens its ports, recovers its data, and begins to accept connections.
absl::Status NetworkDriver::StartCore() {
  const absl::StatusOr<Ports> ports =
      OpenPorts(options_, &options_, *security_, threads_[0]->loop(), Warner());
  if (!ports.ok()) return ports.status();
  const storage::Owner owner{options_.id, NamesIn(options_.cluster), /*may_differ=*/true};
  host::StartOptions start_options = options_.start;
  start_options.may_force = [this](const raft::Configuration& old) {
    PeerContext context;
    context.options = options_.peers;
    security_->Configure(&context);
    return CheckNobodyAnswers(options_.id, old, options_.cluster, std::move(context));
  };
  auto start = std::make_unique<host::NodeStart>(storage::PosixFileSystem(), start_options, owner,
                                                 host::SystemEntropy);
  absl::StatusOr<storage::NodeStorage> storage = start->Open();
  if (!storage.ok()) return storage.status();
  replaced_ = start->replaced();
  log_->set_node(options_.id);
  Unpack(mailbox_.TakeAll());  // log the port warnings before the startup messages
  const bool is_empty = storage->recovered.log.empty() && !storage->recovered.snapshot;
  const server::Options server = empty_.Opened(is_empty, start->had_data());
  const disk_workers::Runs runs = options_.start.directory.empty() ? disk_workers::Runs::kInCall
                                                                   : disk_workers::Runs::kInThread;
  host::FrontEnd* const front_end = this;
  const auto announce = [this, runs](bool idle) {
    if (runs == disk_workers::Runs::kInThread) AnnounceDiskEvents(idle);
  };
  node_ =
      std::make_unique<host::LocalNode>(server, std::move(start), *std::move(storage), runs, Now(),
                                        front_end, announce, options_.peers.snapshot_bytes_per_s);
  empty_.Started(Now());
  Serve(*ports);
  node_->Begin(Now());
  if (node_->status().ok()) UpdateLinks();
  Flush();
  return node_->status();
}

void NetworkDriver::Serve(const Ports& ports) {
  const std::vector<IoThread*> threads = AdmitThreads();
  PeerContext context;
  context.options = options_.peers;
  context.limits = &limits_;
  context.core = &mailbox_;
  context.urgent = &urgent_mailbox_;
  context.on_note = [this](const NodeId& from, const std::string& text) {
    monitor_->HandleNote(from, text);
  };
  context.on_catch_up = [this](Index last, size_t plain, size_t sent) {
    if (node_->status().ok()) node_->log_read_pace().Sent(last, plain, sent);
  };
  security_->Configure(&context);
  peers_ = std::make_unique<PeerPort>(PeerThreads{threads, threads_.back().get()},
                                      ports.peers.front().fd, std::move(context),
                                      LinkOptionsOf(options_, *node_, replaced_));
  ServeClients(ports);
  for (size_t i = 1; i < ports.peers.size(); ++i) {
    peers_->ListenOn(ports.peers[i].fd);
    Log(logging::Level::kInfo,
        Concat(options_.id, " also accepts nodes on ", ports.peers[i].endpoint.ToString()));
  }
  std::string directory = options_.start.directory;
  if (!directory.empty()) ConcatTo(&directory, "/", storage::DirectoryName(options_.id));
  monitor_ = std::make_unique<monitoring::Monitor>(
      monitoring::Parts{node_.get(), &observer_, clients_.get(), peers_.get(), security_.get(),
                        &mailbox_, std::move(directory), &longest_step_.cpu_time()});
  monitor_->AddRoutes(&site_.routes);
  ServeHttp(ports);
}

// 2. I/O threads have decoded requests and messages, and left them in the mailboxes.
std::vector<server::Input> NetworkDriver::TakeInputs() {
  MailboxContents of_peers = mailbox_.TakeAll();
  peers_->Handle(&of_peers);
  std::vector<server::Input> inputs = Unpack(std::move(of_peers));
  // A peer's handshake may have changed whether this node is fenced (its cluster was replaced).
  // Tell the server before it handles any request.
  if (const std::string& why = peers_->links().WhyFenced(); why != node_->server().fence_reason()) {
    inputs.insert(inputs.begin(), server::Fenced{why});
  }
  RefillRequests();
  // Drain the urgent mailbox last, so that the step sees every ping that has arrived before it
  // checks its timeouts.
  for (server::Input& input : Unpack(urgent_mailbox_.TakeAll())) inputs.push_back(std::move(input));
  TakeRequests(&inputs);
  return inputs;
}

// 3. The server handles the disk's results, and then those inputs. Its records go to the log's
// thread (disk_workers/log_worker.cc).
void NetworkDriver::Step() {
  std::vector<server::Input> inputs = TakeInputs();
  const Time begun_at = Now();
  log_->PassDeadline(begun_at);
  if (raft().log().empty()) empty_.BeforeStep(raft(), peers_->links(), &inputs);
  if (node_->deadline() <= begun_at) inputs.emplace_back(server::DeadlinePassed{});
  if (phase() == Phase::kHandingOver) inputs.emplace_back(server::TransferLeadership{});
  if (phase() == Phase::kFinishing) {
    const server::OpenRequests open = node_->server().open_requests();
    if (open.watches + open.feeds > 0) inputs.emplace_back(server::Draining{});
  }
  if (phase() == Phase::kGivingUp) inputs.emplace_back(server::Stopping{});
  monitor_->self_check().AddRequests(&inputs);
  if (node_->disk_ready()) node_->TakeFromDisk(begun_at);
  if (node_->status().ok()) {
    if (const auto for_clients =
            memory_.BeforeStep(begun_at, node_.get(), peers_->links(), &inputs))
      SetMemoryForClients(*for_clients);
  }
  if (!inputs.empty()) node_->Step(begun_at, absl::MakeSpan(inputs));
  if (!node_->status().ok()) return;
  knows_leader_ = !raft().leader().empty();
  UpdateLinks();
  if (peer_certificates_changed_.exchange(false)) peers_->RecheckCertificates();
  if (empty_.report_at() <= begun_at) empty_.Report(begun_at, raft(), peers_->links());
  Flush();
  const Duration step = Now() - begun_at;
  observer_.Stepped(raft(), begun_at, begun_at + step);
  for (auto& notice : link_notices_.Update(options_.id, begun_at, node_->server().link_status()))
    log_->Emit(Now(), std::move(notice));
  if (step * 10 > options_.server.raft.election_timeout_min) {
    log_->Emit(Now(),
               {logging::Level::kWarning, Concat(options_.id, " was busy for ", step.ToMillis(),
                                                 " ms: its heartbeats may come too late")},
               "slow step");
  }
  EndStep(step);
}

// 4. During the step, the server hands over its messages, replies and events. Flush passes the
// messages and replies to the I/O threads.
void NetworkDriver::Send(server::PeerMessage message) {
  if (!empty_.deadline().Blocks(message)) peers_->Send(std::move(message));
}

void NetworkDriver::SendReply(protocol::Reply&& reply) {
  const kv::StateMachine& state = node_->server().machine();
  if (memory_.TakeReply(reply, state)) return;
  if (auto* const error = std::get_if<protocol::Error>(&reply.body)) {
    empty_.Advise(raft(), node_->had_data(), error);
    memory_.Advise(state, error);
  }
  if (!monitor_->self_check().TakeReply(reply)) SendToClient(std::move(reply));
}

void NetworkDriver::Emit(const server::Event& event) {
  observer_.Emit(event);
  if (empty_.Hides(event)) return;
  log_->Emit(Now(), log_messages::NoticeFor(options_.id, event), log_messages::KindOf(event));
}

void NetworkDriver::UpdateLinks() {
  View view = ViewOf(node_->server());
  view.had_data = node_->had_data() || empty_.deadline().passed();  // both disable --bootstrap
  peers_->Update(view);
}

void NetworkDriver::Flush() {
  node_->SaveRecording();
  peers_->Flush();
  clients_->HandOver();
}

// 5. The log's thread has synced the records, so another step is due, which may commit a write and
// answer it. The first I/O thread should run that step, because it sends the replies anyway. If
// that thread sleeps, the log's thread takes its place. The core thread runs the step if no leader
// is known, or if the I/O thread is one of several and is busy: waiting would delay a vote or
// clients.
void NetworkDriver::AnnounceDiskEvents(bool idle) {
  EventLoop* const loop = threads_[0]->loop();
  if (idle && knows_leader_ && scheduler_.StepInPlaceOf(loop)) return;
  if (!knows_leader_ || (options_.io_threads > 1 && !loop->sleeps())) return scheduler_.Announce();
  loop->Post([this] { scheduler_.Announce(); });
}

Time NetworkDriver::CoreDeadline() const {
  const bool loads = limits_.free_memory() > 0 && raft().receives_snapshot();
  return std::min({node_->deadline(), peers_->deadline(), empty_.report_at(),
                   loads ? Now() + kLoadCheckInterval : Time::Never()});
}

// 6. Before a leader stops, it transfers its leadership. It keeps running until the next leader is
// elected, because the election may need its vote.
bool NetworkDriver::MustHandOver() const { return raft().leads() && !raft().alone(); }

bool NetworkDriver::HasHandedOver() const { return !raft().leads() && !raft().leader().empty(); }

}  // namespace tidemark::net
