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

void Put(const std::string& bytes, storage::SimulatedFileSystem* disk) {
  TM_ASSERT(disk->MakeDirectories("media").ok());
  disk->SetContents(kBackupPath, bytes);
}

}  // namespace

absl::StatusOr<backup::Backup> Open(const std::string& bytes) {
  storage::SimulatedFileSystem disk;
  Put(bytes, &disk);
  return backup::ReadBackup(&disk, kBackupPath);
}

class TestCluster::Machine final : public host::FrontEnd {
 public:
  explicit Machine(TestCluster* site) : site_(site) {}

  void Emit(const server::Event& /*event*/) override {}
  void Log(logging::Level /*level*/, std::string text) override { site_->log_ += text + '\n'; }
  void Send(server::PeerMessage message) override { site_->Post(std::move(message)); }
  void SendReply(protocol::Reply&& reply) override { replies.push_back(std::move(reply)); }
  void AdoptLimits(const Limits& /*limits*/) override {}

  void Crash(Random* random) {
    disk.Crash(random);
    node.reset();
    open_requests.clear();
    replies.clear();
  }

  storage::SimulatedFileSystem disk;
  std::unique_ptr<host::LocalNode> node;
  std::map<int64_t, OnReply> open_requests;
  std::vector<protocol::Reply> replies;

 private:
  TestCluster* const site_;
};

TestCluster::TestCluster(std::vector<NodeId> names, uint64_t seed)
    : names_(std::move(names)), random_(seed) {
  options_.bootstrap_after = Duration();
  options_.request_timeout = Duration::Millis(2'000);
  options_.raft.limits = kLimits;
  start_options_ = {.directory = kDataDir, .storage = {4 * kLimits.line}, .compares_backups = true};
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
  if (!disk(name)->Exists(kBackupPath) || disk(name)->Contents(kBackupPath) != backup)
    Put(backup, disk(name));
  return backup::Restore(disk(name), kBackupPath, kDataDir, name).status();
}

absl::Status TestCluster::Start(const NodeId& name) {
  Machine* const machine = machines_.at(name).get();
  TM_ASSERT(machine->node == nullptr);
  host::StartOptions options = start_options_;
  options.seed = random_.Next();
  auto start = std::make_unique<host::NodeStart>(&machine->disk, options,
                                                 storage::Owner{name, names_}, nullptr);
  absl::StatusOr<storage::NodeStorage> opened = start->Open();
  absl::Status status = opened.status();
  if (status.ok()) {
    machine->node = std::make_unique<host::LocalNode>(
        options_, std::move(start), *std::move(opened), disk_workers::Runs::kInCall, now_, machine);
    machine->node->Begin(now_);
    status = machine->node->status();
  }
  if (!status.ok()) machine->Crash(&random_);
  return status;
}

void TestCluster::Crash(const NodeId& name) { machines_.at(name)->Crash(&random_); }

void TestCluster::Wipe(const NodeId& name) { machines_.at(name) = std::make_unique<Machine>(this); }

void TestCluster::set_filter(std::function<bool(const server::PeerMessage&)> drops) {
  drops_ = std::move(drops);
}

void TestCluster::Isolate(const NodeId& name) {
  set_filter([name](const server::PeerMessage& message) {
    return message.header.from.id == name || message.header.to.id == name;
  });
}

void TestCluster::Post(server::PeerMessage message) {
  const auto happens = [this] { return random_.Between(0, 999) < loss_permille_; };
  const auto delay = [&] { return Duration{random_.Between(100, happens() ? 300'000 : 3'000)}; };
  if ((drops_ && drops_(message)) || happens()) return;
  if (happens()) messages_.emplace(now_ + delay(), message);
  messages_.emplace(now_ + delay(), std::move(message));
}

void TestCluster::Send(const NodeId& name, protocol::ClientRequest request, OnReply then) {
  Machine* const machine = machines_.at(name).get();
  if (machine->node == nullptr) return;
  request.from.client = "c1";
  request.from.request = ++requests_;
  machine->open_requests[requests_] = std::move(then);
  Step(machine, std::move(request));
}

void TestCluster::Step(Machine* machine, server::Input input) {
  if (machine->node == nullptr) return;
  machine->node->Step(now_, absl::MakeSpan(&input, 1));
  while (machine->node->status().ok() && machine->node->disk_ready()) {
    machine->node->TakeFromDisk(now_);
  }
  std::vector<std::pair<OnReply, protocol::Reply>> answered;
  for (protocol::Reply& reply : std::exchange(machine->replies, {})) {
    auto request = machine->open_requests.extract(reply.to.request);
    TM_ASSERT(!request.empty());
    answered.emplace_back(std::move(request.mapped()), std::move(reply));
  }
  if (!machine->node->status().ok()) machine->Crash(&random_);
  for (const auto& [then, reply] : answered) then(reply);
}

bool TestCluster::Advance(Time end) {
  Machine* due = nullptr;
  Time next = messages_.empty() ? Time::Never() : messages_.begin()->first;
  for (const auto& [name, machine] : machines_) {
    if (machine->node == nullptr || machine->node->deadline() >= next) continue;
    next = machine->node->deadline();
    due = machine.get();
  }
  now_ = std::max(now_, std::min(next, end));
  if (next > end) return false;
  if (due != nullptr) {
    Step(due, server::DeadlinePassed{});
  } else {
    server::PeerMessage message = std::move(messages_.extract(messages_.begin()).mapped());
    Machine* const to = machines_.at(message.header.to.id).get();
    Step(to, std::move(message));
  }
  return true;
}

bool TestCluster::RunUntil(const std::function<bool()>& done, Duration at_most) {
  const Time end = now_ + at_most;
  while (!done()) {
    if (!Advance(end)) return false;
  }
  return true;
}

void TestCluster::Run(Duration span) {
  RunUntil([] { return false; }, span);
}

std::optional<protocol::Reply> TestCluster::Ask(const NodeId& name,
                                                protocol::ClientRequest request) {
  const auto answer = std::make_shared<std::optional<protocol::Reply>>();
  Send(name, std::move(request), [answer](const protocol::Reply& reply) { *answer = reply; });
  RunUntil([&] { return answer->has_value() || node(name) == nullptr; });
  return *answer;
}

absl::StatusOr<std::string> TestCluster::Backup(const NodeId& name) {
  protocol::BackupPieces chunks;
  std::string file;
  while (!chunks.complete()) {
    const std::optional<protocol::Reply> reply = Ask(name, {.body = chunks.request()});
    if (!reply) return absl::UnavailableError("no answer");
    if (const auto* error = std::get_if<protocol::Error>(&reply->body)) {
      return absl::UnavailableError(error->text);
    }
    const absl::StatusOr<std::string> bytes =
        chunks.Take(std::get<protocol::BackupOk>(reply->body));
    if (!bytes.ok()) return bytes.status();
    file += *bytes;
  }
  return file;
}

bool TestCluster::Settle() {
  return RunUntil([this] {
    std::optional<Index> applied;
    return std::ranges::all_of(names_, [&](const NodeId& name) {
      if (node(name) == nullptr) return true;
      const server::Server& server = node(name)->server();
      applied = applied.value_or(server.applied());
      return server.ready() && !server.raft().leader().empty() && server.applied() == *applied;
    });
  });
}

}  // namespace tidemark::restore
