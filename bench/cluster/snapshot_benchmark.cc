// Sends a large snapshot to a node that was away, and measures how long writes at the leader take
// before that and meanwhile. Three nodes, TCP on the loopback interface, data on a real disk:
//
//   bazel run --config=opt //bench/cluster:snapshot_benchmark -- --bytes 100000000
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/flags.h"
#include "common/testing/await.h"
#include "verification/network/fill.h"
#include "verification/network/latency_distribution.h"

namespace tidemark::bench {

using cluster::ServedCluster;
using cluster::StringMember;
using network::FillWithKeys;
using network::LatencyDistribution;

namespace {

constexpr size_t kValueBytes = 500'000;
constexpr Duration kBetweenLooks = Duration::Millis(1'000);
constexpr Duration kMaxTransfer = Duration::Millis(3'600'000);

struct Flags {
  uint64_t bytes = 1'000'000'000;
  std::string disk = std::filesystem::temp_directory_path();
  std::vector<std::string> node_flags;
  int writers = 4;
  int seconds_before = 10;
};

// Clients that write small values to one node, each as soon as its last write is acknowledged.
class Writers {
 public:
  Writers(uint16_t port, int count) {
    for (int i = 0; i < count; ++i) threads_.emplace_back([this, port, i] { Write(port, i); });
  }
  ~Writers() {
    stop_ = true;
    for (std::thread& thread : threads_) thread.join();
  }

  // Returns what each write took since the last call.
  LatencyDistribution Take() {
    std::vector<int64_t> took;
    {
      const std::lock_guard lock(mutex_);
      took.swap(took_);
    }
    return LatencyDistribution(std::move(took));
  }

 private:
  void Write(uint16_t port, int writer) {
    net::Client client(port);
    while (!stop_) {
      const Time begun_at = net::Now();
      const auto reply = client.SendAndReadLine(
          Concat(R"({"body": {"msg_id": 1, "type": "write", "value": 1, "key": "writer )", writer,
                 "\"}}"));
      TM_ASSERT(reply && reply->find("write_ok") != std::string::npos);
      const int64_t took = (net::Now() - begun_at).us;
      const std::lock_guard lock(mutex_);
      took_.push_back(took);
    }
  }

  std::atomic<bool> stop_ = false;
  std::mutex mutex_;
  std::vector<int64_t> took_;
  std::vector<std::thread> threads_;
};

uint64_t NumberIn(const json::Json& status, const char* member) {
  const json::Json* const found = status.Find(member);
  return found == nullptr ? 0 : found->AsUint64().value_or(0);
}

// Waits until `leader` has sent its snapshot to n3, and returns what it says about that. Errors:
// Aborted if it no longer leads, because another node sends the snapshot then.
absl::StatusOr<std::string> AwaitSent(ServedCluster* cluster, const std::string& leader) {
  absl::StatusOr<std::string> sent;
  const auto is_over = [&] {
    sent = cluster->AwaitInLog(leader, "n3 has everything up to the snapshot of", kBetweenLooks);
    if (sent.ok()) return true;
    const absl::StatusOr<json::Json> status = cluster->Ask(leader, R"("type": "status")");
    if (status.ok() && StringMember(*status, "role") == "leader") return false;
    sent = absl::AbortedError(
        Concat(leader, " no longer leads, so nothing was measured. Run it again"));
    return true;
  };
  net::Await(is_over, kMaxTransfer);
  return sent;
}

// Errors: Aborted if another node became the leader.
absl::Status Run(const Flags& flags) {
  // The node takes one snapshot, when it has four fifths of the values. It is compressed to the six
  // bits of each character.
  const uint64_t values = flags.bytes / 3 * 5 / kValueBytes + 1;
  std::vector<std::string> args = {"--bootstrap", "--snapshot-log-bytes",
                                   Concat(values * kValueBytes / 5 * 4)};
  args.insert(args.end(), flags.node_flags.begin(), flags.node_flags.end());
  ServedCluster cluster({"n1", "n2", "n3"}, flags.disk);
  cluster.StartAll(args);
  TM_ASSERT(cluster.Ask("n3", R"("type": "write", "key": "x", "value": 1)").ok());
  cluster.process("n3").Kill();
  const std::string leader = *cluster.AwaitLeader({"n1", "n2"});
  const Time fills_at = net::Now();
  FillWithKeys(cluster.client_port(leader), values, kValueBytes);
  const absl::Status taken =
      cluster.AwaitReply(leader, R"("type": "status")", [](const json::Json& status) {
        return NumberIn(status, "snapshot_index") * 4 >= NumberIn(status, "last_index") * 3;
      });
  TM_ASSERT(taken.ok());
  std::printf("%llu values of %zu bytes were written in %.1f s\n",
              static_cast<unsigned long long>(values), kValueBytes,
              static_cast<double>((net::Now() - fills_at).us) / 1e6);
  Writers writers(cluster.client_port(leader), flags.writers);
  sleep(static_cast<unsigned>(flags.seconds_before));
  const LatencyDistribution before = writers.Take();
  const Time begun_at = net::Now();
  cluster.Start("n3", args);
  const absl::StatusOr<std::string> sent = AwaitSent(&cluster, leader);
  if (!sent.ok()) return sent.status();
  const double took = static_cast<double>((net::Now() - begun_at).us) / 1e6;
  const LatencyDistribution meanwhile = writers.Take();
  std::printf(
      "%s\nThat took %.1f s from the start of n3.\nWrites before: %s\nMeanwhile: %s\nThe p99 was "
      "%.2f times as long\n",
      sent->c_str(), took, before.ToString().c_str(), meanwhile.ToString().c_str(),
      meanwhile.PercentileMs(99) / before.PercentileMs(99));
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  Flags flags;
  ReadPlainFlags(
      "Measures writes while a snapshot is sent.",
      {{"--bytes", &flags.bytes, "The size of the snapshot file"},
       {"--dir", &flags.disk, "Where the nodes keep their data during the run"},
       {"--writers", &flags.writers, "How many clients write"},
       {"--seconds-before", &flags.seconds_before, "How long to measure before the snapshot"},
       {"node_flags", &flags.node_flags, "Flags for `node serve`, after --"}},
      argc, argv);
  const absl::Status ended = Run(flags);
  if (ended.ok()) return 0;
  std::printf("%s\n", std::string(ended.message()).c_str());
  return 1;
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) { return tidemark::bench::Main(argc, argv); }
