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
#include "verification/network/recorded_clients.h"

namespace tidemark::network {
namespace {

constexpr int kNodes = 3;
constexpr uint32_t kClients = 9;
// Nothing that this run does to the cluster may keep it from accepting writes for this long.
constexpr Duration kTimeout = Duration::Millis(30'000);

std::string HostOf(int node) { return Concat("10.7.0.", node); }

// A shell command in the namespace of a node.
void Run(int node, const std::string& command) {
  const int status = std::system(Concat("ip netns exec n", node, " ", command).c_str());
  TM_ASSERT(status == 0);
}

class Cluster {
 public:
  Cluster(std::string program, std::string dir) : program_(std::move(program)), dir_(dir) {
    for (int node = 1; node <= kNodes; ++node) Start(node);
  }

  void Start(int node) {
    std::string names;
    for (int i = 1; i <= kNodes; ++i) ConcatTo(&names, i > 1 ? "," : "", "n", i, "=", HostOf(i));
    auto process = cluster::Process::Spawn(
        {{"ip", "netns", "exec", Concat("n", node), program_, "serve", "--id", Concat("n", node),
          "--cluster", names, "--client-listen", HostOf(node), "--peer-listen", HostOf(node),
          "--data-dir", dir_ + "/data", "--bootstrap", "--insecure-network"},
         LogOf(node)});
    TM_ASSERT(process.ok());
    processes_[node - 1] = *std::move(process);
  }
  void Kill(int node) { processes_[node - 1]->Kill(); }
  std::string LogOf(int node) const { return Concat(dir_, "/n", node, ".stderr"); }

 private:
  const std::string program_;
  const std::string dir_;
  std::unique_ptr<cluster::Process> processes_[kNodes];
};

// --- Faults: each returns what it is called ---

void Drop(int at, const std::string& from) {
  Run(at, Concat("nft add rule ip faults input ", from, "drop"));
}
std::string From(int node) { return Concat("ip saddr ", HostOf(node), " "); }

std::string Isolate(int node) {
  for (int other = 1; other <= kNodes; ++other) {
    if (other == node) continue;
    Drop(node, From(other));
    Drop(other, From(node));
  }
  return Concat("n", node, " is cut off from the other nodes, but not from clients");
}

std::string CutPair(int a, int b) {
  Drop(a, From(b));
  Drop(b, From(a));
  return Concat("n", a, " and n", b, " do not reach each other");
}

std::string Inject(Random* random, Cluster* cluster, std::vector<int>* killed) {
  const int node = static_cast<int>(random->Between(1, kNodes));
  const int other = node % kNodes + 1;
  switch (random->Between(0, 6)) {
    case 0:
    case 1:
      return Isolate(node);
    case 2:
      Drop(node, "");
      return Concat("n", node, " receives nothing");
    case 3:
      Drop(node, From(other));
      return Concat("n", node, " receives nothing from n", other);
    case 4:
      return CutPair(node, other);
    case 5:
      for (int i = 1; i <= kNodes; ++i) killed->push_back(i);
      break;
    default:
      killed->push_back(node);
  }
  for (const int one : *killed) cluster->Kill(one);
  return killed->size() == 1 ? Concat("n", node, " is killed") : "all nodes are killed";
}

void Heal(Cluster* cluster, const std::vector<int>& killed) {
  for (int node = 1; node <= kNodes; ++node) Run(node, "nft flush chain ip faults input");
  for (const int node : killed) cluster->Start(node);
}

// --- The run ---

struct Options {
  std::string node_program;
  int64_t seconds = 5;
  uint64_t seed = 1;
};

// Returns the number of faults. Errors: Unavailable if the clients cannot go on.
absl::StatusOr<int> InjectFaults(const Options& options, Cluster* cluster, Recorder* recorder) {
  Random random(options.seed);
  const Time end = net::Now() + Duration::Millis(options.seconds * 1'000);
  int faults = 0;
  std::string fault = "the start";
  while (recorder->AwaitWrites(static_cast<uint64_t>(random.Between(20, 400)), kTimeout)) {
    if (net::Now() >= end) return faults;
    std::vector<int> killed;
    fault = Inject(&random, cluster, &killed);
    recorder->SetFault(fault);
    ++faults;
    const bool majority = killed.size() <= 1;
    const auto writes = static_cast<uint64_t>(random.Between(20, 400));
    if (majority && !recorder->AwaitWrites(writes, kTimeout)) break;
    Heal(cluster, killed);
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
  RecordedClients clients({HostOf(1), HostOf(2), HostOf(3)}, kClients);
  const absl::StatusOr<int> faults = InjectFaults(options, &cluster, &clients.recorder());
  std::printf("%d faults\n", faults.value_or(0));
  std::vector<std::string> problems = clients.Finish();
  if (!faults.ok()) problems.emplace_back(faults.status().message());
  if (problems.empty()) return 0;
  for (const std::string& problem : problems) std::printf("%s\n", problem.c_str());
  for (int node = 1; node <= kNodes; ++node) {
    std::ifstream log(cluster.LogOf(node));
    std::printf("%s", std::string(std::istreambuf_iterator<char>(log), {}).c_str());
  }
  return 1;
}

}  // namespace
}  // namespace tidemark::network

int main(int argc, char** argv) { return tidemark::network::Main(argc, argv); }
