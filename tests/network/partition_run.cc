// Partitions three nodes that run in three network namespaces, kills and restarts them, and checks
// what clients saw meanwhile. partition_test.sh creates the namespaces and says how to run this.
#include <sys/wait.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/node_program.h"
#include "cluster/process.h"
#include "cluster/temp_dir.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/net/clock.h"
#include "common/process/flags.h"
#include "tests/network/recorded_clients.h"

namespace tidemark::network {
namespace {

constexpr int kNodeCount = 3;
constexpr uint32_t kClientCount = 9;
// Nothing that this run does to the cluster may keep it from accepting writes for this long.
constexpr Duration kTimeout = Duration::Millis(30'000);

std::string HostOf(int node) { return Concat("10.7.0.", node); }

// A shell command in the namespace of a node.
void RunInNamespace(int node, const std::string& command) {
  const int status = std::system(Concat("ip netns exec n", node, " ", command).c_str());
  TM_ASSERT(status == 0);
}

class Cluster {
 public:
  Cluster(std::string program, std::string dir) : program_(std::move(program)), dir_(dir) {
    for (int node = 1; node <= kNodeCount; ++node) Start(node);
  }

  void Start(int node) {
    std::string cluster_flag;
    for (int i = 1; i <= kNodeCount; ++i) {
      ConcatTo(&cluster_flag, i > 1 ? "," : "", "n", i, "=", HostOf(i));
    }
    auto process = cluster::Process::Spawn(
        {{"ip", "netns", "exec", Concat("n", node), program_, "serve", "--id", Concat("n", node),
          "--cluster", cluster_flag, "--client-listen", HostOf(node), "--peer-listen", HostOf(node),
          "--data-dir", dir_ + "/data", "--bootstrap", "--insecure-network"},
         LogPathOf(node)});
    TM_ASSERT(process.ok());
    processes_[node - 1] = *std::move(process);
  }
  void Kill(int node) { processes_[node - 1]->Kill(); }
  std::string LogPathOf(int node) const { return Concat(dir_, "/n", node, ".stderr"); }

 private:
  const std::string program_;
  const std::string dir_;
  std::unique_ptr<cluster::Process> processes_[kNodeCount];
};

// --- Faults: each returns what it is called ---

void DropIncoming(int node, const std::string& source_filter) {
  RunInNamespace(node, Concat("nft add rule ip faults input ", source_filter, "drop"));
}
std::string SourceFilter(int node) { return Concat("ip saddr ", HostOf(node), " "); }

std::string Isolate(int node) {
  for (int other = 1; other <= kNodeCount; ++other) {
    if (other == node) continue;
    DropIncoming(node, SourceFilter(other));
    DropIncoming(other, SourceFilter(node));
  }
  return Concat("n", node, " is cut off from the other nodes, but not from clients");
}

std::string CutPair(int a, int b) {
  DropIncoming(a, SourceFilter(b));
  DropIncoming(b, SourceFilter(a));
  return Concat("n", a, " and n", b, " do not reach each other");
}

std::string InjectRandomFault(Random* random, Cluster* cluster, std::vector<int>* killed_nodes) {
  const int node = static_cast<int>(random->Between(1, kNodeCount));
  const int other = node % kNodeCount + 1;
  switch (random->Between(0, 6)) {
    case 0:
    case 1:
      return Isolate(node);
    case 2:
      DropIncoming(node, "");
      return Concat("n", node, " receives nothing");
    case 3:
      DropIncoming(node, SourceFilter(other));
      return Concat("n", node, " receives nothing from n", other);
    case 4:
      return CutPair(node, other);
    case 5:
      for (int i = 1; i <= kNodeCount; ++i) killed_nodes->push_back(i);
      break;
    default:
      killed_nodes->push_back(node);
  }
  for (const int victim : *killed_nodes) cluster->Kill(victim);
  return killed_nodes->size() == 1 ? Concat("n", node, " is killed") : "all nodes are killed";
}

void Heal(Cluster* cluster, const std::vector<int>& killed_nodes) {
  for (int node = 1; node <= kNodeCount; ++node) {
    RunInNamespace(node, "nft flush chain ip faults input");
  }
  for (const int node : killed_nodes) cluster->Start(node);
}

// --- The run ---

struct Options {
  std::string node_program;
  int64_t seconds = 5;
  uint64_t seed = 1;
};

// Returns the number of faults. Errors: Unavailable if the clients cannot go on.
absl::StatusOr<int> InjectFaults(const Options& options, Cluster* cluster,
                                 HistoryRecorder* recorder) {
  Random random(options.seed);
  const Time deadline = net::Now() + Duration::Millis(options.seconds * 1'000);
  int fault_count = 0;
  std::string fault = "the start";
  while (recorder->AwaitWrites(static_cast<uint64_t>(random.Between(20, 400)), kTimeout)) {
    if (net::Now() >= deadline) return fault_count;
    std::vector<int> killed_nodes;
    fault = InjectRandomFault(&random, cluster, &killed_nodes);
    recorder->SetFault(fault);
    ++fault_count;
    const bool has_majority = killed_nodes.size() <= 1;
    const auto write_count = static_cast<uint64_t>(random.Between(20, 400));
    if (has_majority && !recorder->AwaitWrites(write_count, kTimeout)) break;
    Heal(cluster, killed_nodes);
    recorder->SetFault(Concat("after this fault: ", fault));
  }
  return absl::UnavailableError(
      Concat("no write has been acknowledged for too long. The last fault: ", fault));
}

int Main(int argc, char** argv) {
  Options options;
  ReadPlainFlags("Partitions and kills nodes in network namespaces (see partition_test.sh)",
                 {{"--seconds", &options.seconds, "How long to inject faults"},
                  {"--seed", &options.seed, "The seed that determines the faults"},
                  {"--node", &options.node_program, "The node's program"}},
                 argc, argv);
  const auto dir = cluster::TempDir::Create();
  const auto program = FindNodeProgram(options.node_program);
  if (!dir.ok() || !program.ok()) return 2;
  Cluster cluster(*program, dir->path());
  RecordedClients clients({HostOf(1), HostOf(2), HostOf(3)}, kClientCount);
  const absl::StatusOr<int> fault_count = InjectFaults(options, &cluster, &clients.recorder());
  std::printf("%d faults\n", fault_count.value_or(0));
  std::vector<std::string> problems = clients.Finish();
  if (!fault_count.ok()) problems.emplace_back(fault_count.status().message());
  if (problems.empty()) return 0;
  for (const std::string& problem : problems) std::printf("%s\n", problem.c_str());
  for (int node = 1; node <= kNodeCount; ++node) {
    std::ifstream log(cluster.LogPathOf(node));
    std::printf("%s", std::string(std::istreambuf_iterator<char>(log), {}).c_str());
  }
  return 1;
}

}  // namespace
}  // namespace tidemark::network

int main(int argc, char** argv) { return tidemark::network::Main(argc, argv); }
