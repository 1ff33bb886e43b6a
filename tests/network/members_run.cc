// Changes the members of a cluster of real processes while clients use it. Prints how long that
// takes and how long writes take meanwhile, and checks what the clients saw:
//
//   bazel run --config=opt //tests/network:members_run -- grow  # 3 nodes become 5, then 3
//   bazel run --config=opt //tests/network:members_run -- wipe  # each in turn loses data
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "tests/network/fill.h"
#include "tests/network/latency_distribution.h"
#include "tests/network/recorded_clients.h"

namespace tidemark::network {

using cluster::ServedCluster;
using cluster::StringMember;

namespace {

const std::vector<std::string> kAllNodes = {"n1", "n2", "n3", "n4", "n5"};

constexpr Duration kTimeToExit = Duration::Millis(10'000);

struct Flags {
  uint64_t key_count = 0;
  size_t value_bytes = 64;
  uint32_t client_count = 64;
  int rounds = 0;
  int64_t seconds_between_changes = 20;
  std::string data_parent_dir = std::filesystem::temp_directory_path();
  std::vector<std::string> node_flags;
};

double SecondsSince(Time begin) { return static_cast<double>((net::Now() - begin).us) / 1e6; }

// A cluster of three nodes with data, and clients that use it.
class MembersRun {
 public:
  explicit MembersRun(const Flags& flags);

  // Three nodes become five. Then two leave, which join again in the next round.
  void GrowAndShrink();
  // One node after the other is killed, loses its data, and is started again with the same flags.
  void WipeNextNode();
  // Returns whether the clients have seen only what they may see.
  bool Finish();

 private:
  // A part of the run whose writes are counted by themselves.
  struct Phase {
    std::string name;
    Time begin;
    Time end;
  };

  void Start(const std::string& name, std::vector<std::string> args);
  void RequestMemberChange(const std::string& type, const std::string& name);
  void Join(const std::string& name);
  void Leave(const std::string& name);
  // Does this and prints how long it took.
  void RunPhase(const std::string& name, absl::FunctionRef<void()> action);

  const Flags flags_;
  ServedCluster cluster_;
  std::vector<std::string> members_ = {"n1", "n2", "n3"};  // in ascending order
  std::vector<std::string> non_members_ = {"n4", "n5"};
  std::unique_ptr<RecordedClients> clients_;
  std::vector<Phase> phases_;
};

// Ends the run if something is not as it has to be. `status` says what.
void ExpectOk(const absl::Status& status) {
  if (status.ok()) return;
  std::printf("%s\n", std::string(status.message()).c_str());
  TM_ASSERT(status.ok());
}

MembersRun::MembersRun(const Flags& flags)
    : flags_(flags), cluster_(kAllNodes, flags.data_parent_dir) {
  for (const std::string& name : members_) {
    Start(name, {"--bootstrap", "--cluster", cluster_.ClusterFlagFor(members_)});
  }
  ExpectOk(cluster_.AwaitMembers(members_));
  const absl::StatusOr<std::string> leader = cluster_.AwaitLeader(members_);
  ExpectOk(leader.status());
  const Time started_at = net::Now();
  FillWithKeys(cluster_.client_port(*leader), flags_.key_count, flags_.value_bytes);
  std::printf("%llu keys were written in %.1f s\n",
              static_cast<unsigned long long>(flags_.key_count), SecondsSince(started_at));
  clients_ =
      std::make_unique<RecordedClients>(cluster_.EndpointsOf(kAllNodes), flags_.client_count);
}

void MembersRun::Start(const std::string& name, std::vector<std::string> args) {
  args.append_range(flags_.node_flags);
  cluster_.Start(name, args);
}

void MembersRun::RunPhase(const std::string& name, absl::FunctionRef<void()> action) {
  clients_->recorder().SetFault(name);
  Phase phase{name, net::Now(), {}};
  action();
  phase.end = net::Now();
  std::printf("%s: %.2f s\n", name.c_str(), SecondsSince(phase.begin));
  phases_.push_back(std::move(phase));
}

void MembersRun::RequestMemberChange(const std::string& type, const std::string& name) {
  ExpectOk(cluster_.AwaitReply(
      members_.back(), Concat(R"("type": ")", type, R"(", "node": ")", name, "\""),
      [&type](const json::Json& reply) { return StringMember(reply, "type") == type + "_ok"; }));
}

void MembersRun::Join(const std::string& name) {
  Start(name, {"--cluster", cluster_.ClusterFlagFor({name, members_.front()})});
  RequestMemberChange("add_member", name);
  members_.insert(std::ranges::lower_bound(members_, name), name);
  ExpectOk(cluster_.AwaitMembers(members_));
}

void MembersRun::Leave(const std::string& name) {
  std::erase(members_, name);
  RequestMemberChange("remove_member", name);
  ExpectOk(cluster_.AwaitMembers(members_));
  kill(cluster_.process(name).pid(), SIGTERM);  // it may still lead
  cluster_.process(name).Reap(kTimeToExit);
  cluster_.Wipe(name);
}

void MembersRun::GrowAndShrink() {
  RunPhase("nothing changes",
           [this] { sleep(static_cast<unsigned>(flags_.seconds_between_changes)); });
  const std::vector<std::string> leaving_nodes(members_.begin(), members_.begin() + 2);
  for (const std::string& name : non_members_) RunPhase("a node joins", [&] { Join(name); });
  for (const std::string& name : leaving_nodes) RunPhase("a node leaves", [&] { Leave(name); });
  non_members_ = leaving_nodes;
}

void MembersRun::WipeNextNode() {
  const std::vector<std::string> args = {"--bootstrap", "--cluster",
                                         cluster_.ClusterFlagFor(members_)};
  const Time next_change_at = net::Now() + Duration::Millis(flags_.seconds_between_changes * 1'000);
  const std::string name = members_.front();
  const bool was_leader = cluster_.AwaitLeader(members_).value_or("") == name;
  RunPhase(Concat("a node", was_leader ? " that led" : "", " loses its data"), [&] {
    cluster_.process(name).Kill();
    cluster_.Wipe(name);
    Start(name, args);
    ExpectOk(cluster_.AwaitReadmission(name));
  });
  std::ranges::rotate(members_, members_.begin() + 1);
  RunPhase("nothing changes", [&] {
    const int64_t left_us = (next_change_at - net::Now()).us;
    if (left_us > 0) usleep(static_cast<useconds_t>(left_us));
  });
}

bool MembersRun::Finish() {
  const std::vector<std::string> problems = clients_->Finish();
  std::map<std::string, std::vector<int64_t>> latencies_by_phase;
  for (const Phase& phase : phases_) {
    const std::vector<int64_t> latencies_us = clients_->WriteLatenciesUs(phase.begin, phase.end);
    if (latencies_us.empty()) continue;
    std::printf("%s: writes: %s\n", phase.name.c_str(),
                LatencyDistribution(latencies_us).ToString().c_str());
    std::vector<int64_t>& phase_latencies = latencies_by_phase[phase.name];
    phase_latencies.append_range(latencies_us);
  }
  const double baseline_p99_ms =
      LatencyDistribution(latencies_by_phase.at("nothing changes")).PercentileMs(99);
  for (const auto& [name, latencies_us] : latencies_by_phase) {
    const LatencyDistribution phase_latencies(latencies_us);
    std::printf("Whenever %s: writes: %s, p99 %.2f times the usual\n", name.c_str(),
                phase_latencies.ToString().c_str(),
                phase_latencies.PercentileMs(99) / baseline_p99_ms);
  }
  for (const std::string& problem : problems) std::printf("%s\n", problem.c_str());
  return problems.empty();
}

int Main(int argc, char** argv) {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  Flags flags;
  CLI::App app("Changes the members of a cluster while clients use it");
  app.require_subcommand(1)->fallthrough();
  const auto with_defaults = [&flags](uint64_t keys, int rounds) {
    return [&flags, keys, rounds] {
      if (flags.key_count == 0) flags.key_count = keys;
      if (flags.rounds == 0) flags.rounds = rounds;
    };
  };
  CLI::App* const grow =
      app.add_subcommand("grow", "Adds two nodes to three and removes two, with a million keys")
          ->callback(with_defaults(1'000'000, 5));
  app.add_subcommand("wipe", "Removes a node's data every 20 s for 10 minutes, with 100,000 keys")
      ->callback(with_defaults(100'000, 30));
  app.add_option("--keys", flags.key_count, "How many keys to write first");
  app.add_option("--value-bytes", flags.value_bytes, "The size of their values")
      ->capture_default_str();
  app.add_option("--clients", flags.client_count, "How many clients there are")
      ->capture_default_str();
  app.add_option("--rounds", flags.rounds, "How often to do it");
  app.add_option("--seconds", flags.seconds_between_changes, "The time between two changes")
      ->capture_default_str();
  app.add_option("--disk", flags.data_parent_dir, "Where the nodes keep their data")
      ->capture_default_str();
  app.add_option("--node-flag", flags.node_flags, "A flag for `node serve`; may be repeated");
  CLI11_PARSE(app, argc, argv);
  MembersRun run(flags);
  for (int i = 0; i < flags.rounds; ++i) grow->parsed() ? run.GrowAndShrink() : run.WipeNextNode();
  return run.Finish() ? 0 : 1;
}

}  // namespace
}  // namespace tidemark::network

int main(int argc, char** argv) { return tidemark::network::Main(argc, argv); }
