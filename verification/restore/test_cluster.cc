#include "verification/restore/test_cluster.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/backup/restore.h"
#include "protocol/backup_download.h"

namespace tidemark::restore {
namespace {

constexpr char kDataDir[] = "data";
constexpr char kBackupPath[] = "media/backup";
// Small, so that a start has few zeros to write.
constexpr Limits kLimits{4096, 64, 1024, 4096};

void WriteBackupFile(const std::string& bytes, storage::SimulatedFileSystem* disk) {
  TM_ASSERT(disk->MakeDirectories("media").ok());
  disk->SetContents(kBackupPath, bytes);
}

}  // namespace

absl::StatusOr<backup::Backup> ParseBackup(const std::string& bytes) {
  storage::SimulatedFileSystem disk;
  WriteBackupFile(bytes, &disk);
  return backup::ReadBackup(&disk, kBackupPath);
}

class TestCluster::Machine final : public host::FrontEnd {
 public:
  explicit Machine(TestCluster* cluster) : cluster_(cluster) {}

  void Emit(const server::Event& /*event*/) override {}
  void Log(logging::Level /*level*/, std::string text) override { cluster_->log_ += text + '\n'; }
  void Send(server::PeerMessage message) override { cluster_->ScheduleMessage(std::move(message)); }
  void SendReply(protocol::Reply&& reply) override { replies.push_back(std::move(reply)); }
  void AdoptLimits(const Limits& /*limits*/) override {}

  void Crash(Random* random) {
    disk.Crash(random);
    node.reset();
    pending_requests.clear();
    replies.clear();
  }

  storage::SimulatedFileSystem disk;
  std::unique_ptr<host::LocalNode> node;
  std::map<int64_t, ReplyHandler> pending_requests;
  std::vector<protocol::Reply> replies;

 private:
  TestCluster* const cluster_;
};

TestCluster::TestCluster(std::vector<NodeId> names, uint64_t seed)
    : names_(std::move(names)), random_(seed) {
  options_.bootstrap_after = Duration();
  options_.request_timeout = Duration::Millis(2'000);
  options_.raft.limits = kLimits;
  start_options_ = {
      .directory = kDataDir, .storage = {4 * kLimits.line_bytes}, .compares_backups = true};
  for (const NodeId& name : names_) machines_[name] = std::make_unique<Machine>(this);
}

TestCluster::~TestCluster() = default;

storage::SimulatedFileSystem* TestCluster::disk(const NodeId& name) {
  return &machines_.at(name)->disk;
}

const host::LocalNode* TestCluster::node(const NodeId& name) {
  return machines_.at(name)->node.get();
}

absl::Status TestCluster::Restore(const NodeId& name, const std::string& backup) {
  if (!disk(name)->Exists(kBackupPath) || disk(name)->ReadContents(kBackupPath) != backup) {
    WriteBackupFile(backup, disk(name));
  }
  return backup::Restore(disk(name), kBackupPath, kDataDir, name).status();
}

absl::Status TestCluster::Start(const NodeId& name) {
  Machine* const machine = machines_.at(name).get();
  TM_ASSERT(machine->node == nullptr);
  host::StartOptions options = start_options_;
  options.seed = random_.Next();
  auto starter = std::make_unique<host::NodeStarter>(
      &machine->disk, options, storage::DirectoryOwner{name, names_}, nullptr);
  absl::StatusOr<storage::NodeStorage> opened_storage = starter->Open();
  absl::Status status = opened_storage.status();
  if (status.ok()) {
    machine->node =
        std::make_unique<host::LocalNode>(options_, std::move(starter), *std::move(opened_storage),
                                          disk_workers::RunMode::kInline, now_, machine);
    machine->node->Start(now_);
    status = machine->node->status();
  }
  if (!status.ok()) machine->Crash(&random_);
  return status;
}

void TestCluster::Crash(const NodeId& name) { machines_.at(name)->Crash(&random_); }

void TestCluster::Wipe(const NodeId& name) { machines_.at(name) = std::make_unique<Machine>(this); }

void TestCluster::set_drop_filter(std::function<bool(const server::PeerMessage&)> drop_filter) {
  drop_filter_ = std::move(drop_filter);
}

void TestCluster::Isolate(const NodeId& name) {
  set_drop_filter([name](const server::PeerMessage& message) {
    return message.header.from.id == name || message.header.to.id == name;
  });
}

void TestCluster::ScheduleMessage(server::PeerMessage message) {
  const auto draws_fault = [this] { return random_.Between(0, 999) < loss_permille_; };
  const auto draw_delay = [&] {
    return Duration{random_.Between(100, draws_fault() ? 300'000 : 3'000)};
  };
  if ((drop_filter_ && drop_filter_(message)) || draws_fault()) return;
  if (draws_fault()) in_flight_.emplace(now_ + draw_delay(), message);
  in_flight_.emplace(now_ + draw_delay(), std::move(message));
}

void TestCluster::Send(const NodeId& name, protocol::ClientRequest request, ReplyHandler on_reply) {
  Machine* const machine = machines_.at(name).get();
  if (machine->node == nullptr) return;
  request.from.client = "c1";
  request.from.msg_id = ++last_request_id_;
  machine->pending_requests[last_request_id_] = std::move(on_reply);
  Step(machine, std::move(request));
}

void TestCluster::Step(Machine* machine, server::Input input) {
  if (machine->node == nullptr) return;
  machine->node->Step(now_, std::span(&input, 1));
  while (machine->node->status().ok() && machine->node->has_disk_results()) {
    machine->node->ProcessDiskResults(now_);
  }
  std::vector<std::pair<ReplyHandler, protocol::Reply>> completed_requests;
  for (protocol::Reply& reply : std::exchange(machine->replies, {})) {
    auto request = machine->pending_requests.extract(reply.to.msg_id);
    TM_ASSERT(!request.empty());
    completed_requests.emplace_back(std::move(request.mapped()), std::move(reply));
  }
  if (!machine->node->status().ok()) machine->Crash(&random_);
  for (const auto& [on_reply, reply] : completed_requests) on_reply(reply);
}

bool TestCluster::RunNextEvent(Time deadline) {
  Machine* due_machine = nullptr;
  Time next_event_at = in_flight_.empty() ? Time::Never() : in_flight_.begin()->first;
  for (const auto& [name, machine] : machines_) {
    if (machine->node == nullptr || machine->node->deadline() >= next_event_at) continue;
    next_event_at = machine->node->deadline();
    due_machine = machine.get();
  }
  now_ = std::max(now_, std::min(next_event_at, deadline));
  if (next_event_at > deadline) return false;
  if (due_machine != nullptr) {
    Step(due_machine, server::DeadlinePassed{});
  } else {
    server::PeerMessage message = std::move(in_flight_.extract(in_flight_.begin()).mapped());
    Machine* const receiver = machines_.at(message.header.to.id).get();
    Step(receiver, std::move(message));
  }
  return true;
}

bool TestCluster::RunUntil(const std::function<bool()>& is_done, Duration timeout) {
  const Time deadline = now_ + timeout;
  while (!is_done()) {
    if (!RunNextEvent(deadline)) return false;
  }
  return true;
}

void TestCluster::RunFor(Duration duration) {
  RunUntil([] { return false; }, duration);
}

std::optional<protocol::Reply> TestCluster::Ask(const NodeId& name,
                                                protocol::ClientRequest request) {
  const auto received_reply = std::make_shared<std::optional<protocol::Reply>>();
  Send(name, std::move(request),
       [received_reply](const protocol::Reply& reply) { *received_reply = reply; });
  RunUntil([&] { return received_reply->has_value() || node(name) == nullptr; });
  return *received_reply;
}

absl::StatusOr<std::string> TestCluster::TakeBackup(const NodeId& name) {
  protocol::BackupDownload chunks;
  std::string file;
  while (!chunks.is_complete()) {
    const std::optional<protocol::Reply> reply = Ask(name, {.body = chunks.next_request()});
    if (!reply) return absl::UnavailableError("no answer");
    if (const auto* error = std::get_if<protocol::Error>(&reply->body)) {
      return absl::UnavailableError(error->text);
    }
    const absl::StatusOr<std::string> bytes =
        chunks.AcceptChunk(std::get<protocol::BackupOk>(reply->body));
    if (!bytes.ok()) return bytes.status();
    file += *bytes;
  }
  return file;
}

bool TestCluster::AwaitConvergence() {
  return RunUntil([this] {
    std::optional<Index> applied_index;
    return std::ranges::all_of(names_, [&](const NodeId& name) {
      if (node(name) == nullptr) return true;
      const server::Server& server = node(name)->server();
      applied_index = applied_index.value_or(server.applied_index());
      return server.is_ready() && !server.raft().leader().empty() &&
             server.applied_index() == *applied_index;
    });
  });
}

}  // namespace tidemark::restore
