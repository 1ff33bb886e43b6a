#include "tests/crash/kill_run.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "cluster/process.h"
#include "common/base/concat.h"
#include "common/json/json.h"

namespace tidemark::crash {
namespace {

// The sizes are small enough for segments to fill up and snapshots to be taken every few cycles,
// and elections are short enough for a cycle not to wait long for one.
std::vector<std::string> NodeCommandLine(const std::string& program) {
  return {program,
          "--segment-bytes=65536",
          "--max-line-bytes=16384",
          "--min-snapshot-log-bytes=65536",
          "--heartbeat-ms=10",
          "--election-timeout-ms",
          "40",
          "80",
          "--bootstrap-delay-ms=1",
          "--log-level=warning"};
}

std::vector<std::string> NodeNames(int count) {
  std::vector<std::string> names;
  for (int i = 1; i <= count; ++i) names.push_back(Concat("n", i));
  return names;
}

std::string DataDir(const KillOptions& options) { return options.dir + "/data"; }

cluster::WorldOptions MakeWorldOptions(const KillOptions& options) {
  cluster::WorldOptions world;
  world.node_names = NodeNames(options.node_count);
  world.command = NodeCommandLine(options.node_program);
  world.message_delay = Duration::Millis(0);
  world.data_dir = DataDir(options);
  world.stderr_dir = options.dir;
  world.timeout = options.timeout;
  return world;
}

}  // namespace

KillRun::KillRun(const KillOptions& options)
    : options_(options),
      random_(options.seed),
      node_names_(NodeNames(options.node_count)),
      world_(MakeWorldOptions(options)) {
  for (int i = 1; i <= options.client_count; ++i) clients_.emplace_back(i, random_.Next());
  world_.set_shows_peer_messages(true);
}

absl::Status KillRun::Run() {
  absl::Status status = world_.StartAndInit(node_names_);
  while (status.ok() && report_.completed_cycles < options_.cycle_count) {
    status = RunCycle();
    if (status.ok()) ++report_.completed_cycles;
  }
  if (status.ok()) status = ReadAllLists();
  if (status.ok()) status = CheckDisks();
  for (const SessionClient& client : clients_) report_.acked_writes += client.acked_writes();
  report_.duration = world_.Now() - Time{};
  if (status.ok()) return status;
  return absl::Status(status.code(), Concat("in cycle ", report_.completed_cycles + 1, " of seed ",
                                            options_.seed, ": ", std::string(status.message())));
}

absl::Status KillRun::RunCycle() {
  // With 0, nodes are often killed during an election, or while restarted ones are still catching
  // up.
  const int64_t replies_before_kill = random_.Between(0, 3) == 0 ? 0 : random_.Between(1, 150);
  if (absl::Status serve_status = ServeUntil(reply_count_ + replies_before_kill);
      !serve_status.ok()) {
    return serve_status;
  }
  return KillAndRestartSome();
}

absl::Status KillRun::ServeUntil(int64_t target_reply_count) {
  Time deadline = world_.Now() + options_.timeout;
  while (reply_count_ < target_reply_count) {
    const int64_t previous_reply_count = reply_count_;
    SendIdleClientRequests();
    if (absl::Status poll_status = world_.AwaitOutput(deadline - world_.Now()); !poll_status.ok()) {
      return poll_status;
    }
    if (absl::Status take_status = HandleOutput(); !take_status.ok()) return take_status;
    if (reply_count_ > previous_reply_count) deadline = world_.Now() + options_.timeout;
    if (world_.Now() >= deadline) {
      return absl::UnavailableError("the nodes no longer answer");
    }
  }
  return absl::OkStatus();
}

void KillRun::SendIdleClientRequests() {
  for (SessionClient& client : clients_) {
    if (client.is_waiting()) continue;
    const std::string& node = RandomRunningNode();
    (void)world_.Send(node, client.NextRequest(node));
  }
}

absl::Status KillRun::ReadAllLists() {
  for (SessionClient& client : clients_) {
    while (true) {
      const Time deadline = world_.Now() + options_.timeout;
      while (client.is_waiting() && world_.Now() < deadline) {
        if (absl::Status poll_status = world_.AwaitOutput(deadline - world_.Now());
            !poll_status.ok()) {
          return poll_status;
        }
        if (absl::Status take_status = HandleOutput(); !take_status.ok()) return take_status;
      }
      if (client.is_waiting()) {
        return absl::UnavailableError("a node does not answer a read at the end of the run");
      }
      const std::string& node = RandomRunningNode();
      const std::string read = client.NextFinalRead(node);
      if (read.empty()) break;
      if (absl::Status send_status = world_.Send(node, read); !send_status.ok()) return send_status;
    }
  }
  return absl::OkStatus();
}

absl::Status KillRun::CheckDisks() {
  for (const std::string& name : node_names_) {
    if (absl::Status kill_status = world_.Kill(name); !kill_status.ok()) return kill_status;
  }
  auto check_process =
      cluster::Process::Spawn({{options_.node_program, "check", DataDir(options_)}, ""});
  if (!check_process.ok()) return check_process.status();
  std::string output;
  while (!(*check_process)->output_ended() && (*check_process)->AwaitOutput(options_.timeout)) {
    while (const auto line = (*check_process)->NextLine()) output.append(*line).push_back('\n');
  }
  const cluster::ExitStatus exit_status = (*check_process)->Reap(options_.timeout);
  if (exit_status == cluster::ExitStatus{}) return absl::OkStatus();
  return absl::DataLossError(Concat("node check ", exit_status.ToString(), ": ", output));
}

absl::Status KillRun::HandleOutput() {
  for (const cluster::NodeOutput& output : world_.TakeOutputs()) {
    if (const auto* exit = std::get_if<cluster::NodeExit>(&output)) {
      return absl::DataLossError(Concat(exit->node, " ", exit->status.ToString()));
    }
    absl::Status take_status = HandleLine(std::get<cluster::OutputLine>(output));
    if (!take_status.ok()) return take_status;
  }
  return absl::OkStatus();
}

absl::Status KillRun::HandleLine(const cluster::OutputLine& line) {
  if (world_.HasStarted(line.to)) return durable_terms_.CheckMessage(line);
  const auto client =
      std::ranges::find_if(clients_, [&](const SessionClient& c) { return c.name() == line.to; });
  const absl::StatusOr<json::Json> message = json::ParseJson(line.text);
  const json::Json* body = message.ok() ? message->Find("body") : nullptr;
  if (client == clients_.end() || body == nullptr) {
    return absl::DataLossError(
        Concat(line.node, " sent a message that is for no client: ", line.text));
  }
  ++reply_count_;
  return client->HandleReply(*body);
}

absl::Status KillRun::KillAndRestartSome() {
  std::vector<std::string> victims = node_names_;
  for (size_t i = victims.size() - 1; i > 0; --i) {
    std::swap(victims[i],
              victims[static_cast<size_t>(random_.Between(0, static_cast<int64_t>(i)))]);
  }
  const int64_t draw = random_.Between(1, 10);
  victims.resize(draw <= 7 ? 1 : draw <= 8 ? std::min<size_t>(2, victims.size()) : victims.size());
  for (const std::string& name : victims) {
    if (absl::Status kill_status = world_.Kill(name); !kill_status.ok()) return kill_status;
    ++report_.kill_count;
    for (SessionClient& client : clients_) {
      if (client.pending_node() == name) client.OnNodeDied();
    }
  }
  // Some stay down until the entries that they lack have left the leader's memory.
  if (2 * victims.size() < node_names_.size() && random_.Between(1, 5) == 1) {
    if (absl::Status serve_status = ServeUntil(reply_count_ + 600); !serve_status.ok()) {
      return serve_status;
    }
  }
  for (const std::string& name : victims) {
    absl::Status restart_status = world_.Restart(name, cluster::World::RestartData::kKeep);
    if (!restart_status.ok()) return restart_status;
  }
  for (const std::string& name : victims) {
    if (absl::Status ready_status = world_.Init(name); !ready_status.ok()) return ready_status;
  }
  return absl::OkStatus();
}

const std::string& KillRun::RandomRunningNode() {
  size_t index = random_.Next() % node_names_.size();
  for (size_t tries_left = node_names_.size();
       tries_left > 0 && !world_.IsRunning(node_names_[index]); --tries_left) {
    index = (index + 1) % node_names_.size();
  }
  return node_names_[index];
}

}  // namespace tidemark::crash
