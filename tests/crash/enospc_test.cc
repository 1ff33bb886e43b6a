// Runs three real nodes on disks of a few megabytes that fill up again and again. While the disks
// are full, writes are refused with the right reason, reads go on and votes are still cast; service
// resumes by itself once there is space.
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/node_program.h"
#include "cluster/real_world.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/process/flags.h"
#include "tests/crash/small_disk.h"
#include "tests/crash/test_client.h"

namespace tidemark::crash {
namespace {

// More than all logs of a run need. A snapshot that failed is only tried again some seconds later,
// and there is space for less time than that.
constexpr uint64_t kDiskBytes = uint64_t{8} << 20;
constexpr size_t kValueBytes = 2'000;
constexpr int kKeys = 50;
constexpr int64_t kUnavailable = 11;
constexpr Duration kTimeout = Duration::Millis(120'000);
constexpr Duration kRequestTimeout = Duration::Millis(1'000);
const std::vector<std::string> kNames = {"n1", "n2", "n3"};

cluster::WorldOptions HowToRun(const std::string& program, const std::string& dir) {
  cluster::WorldOptions options;
  options.node_names = kNames;
  options.command = {program,
                     "--segment-bytes=65536",
                     "--max-line-bytes=16384",
                     "--min-snapshot-log-bytes=65536",
                     "--bootstrap-delay-ms=1",
                     Concat("--request-timeout-ms=", kRequestTimeout.ToMillis()),
                     "--election-timeout-ms",
                     "500",
                     "1000"};
  options.message_delay = Duration::Millis(0);
  options.data_dir = dir;
  options.stderr_dir = dir;
  options.timeout = kTimeout;
  return options;
}

absl::Status Wrong(const std::string& what, const json::Json& body) {
  return absl::InternalError(Concat(what, ": ", body.ToMessageText()));
}

class FullDisks {
 public:
  FullDisks(const std::string& program, const std::string& dir)
      : dir_(dir), world_(HowToRun(program, dir)), dialogue_(&world_, kTimeout) {}

  absl::Status Run(int cycles) {
    for (const std::string& name : kNames) {
      auto disk = SmallDisk::Mount(Concat(dir_, "/", name), kDiskBytes);
      if (!disk.ok()) return disk.status();
      disks_.emplace(name, *std::move(disk));
    }
    if (absl::Status started = world_.StartAndInit(kNames); !started.ok()) return started;
    for (int cycle = 1; cycle <= cycles; ++cycle) {
      if (absl::Status status = Cycle(); !status.ok()) {
        return absl::InternalError(
            Concat("in cycle ", cycle, ": ", std::string(status.message()), WhatNodesSay()));
      }
    }
    return absl::OkStatus();
  }
  Duration slowest() const { return slowest_; }
  int acknowledged() const { return acknowledged_; }
  int reads_while_full() const { return reads_while_full_; }

 private:
  std::string WhatNodesSay() {
    std::string output;
    for (const std::string& name : kNames) {
      const absl::StatusOr<json::Json> body = dialogue_.Ask(name, StatusBody());
      ConcatTo(&output, "\n", name, ": ",
               body.ok() ? body->ToMessageText() : std::string(body.status().message()));
      std::ifstream errors(Concat(dir_, "/", name, ".stderr"));
      for (std::string line; std::getline(errors, line);) ConcatTo(&output, "\n  ", line);
    }
    return output;
  }

  absl::Status Cycle() {
    for (absl::Status (FullDisks::*step)() :
         {&FullDisks::WriteALittle, &FullDisks::FillAll, &FullDisks::WriteUntilRefused,
          &FullDisks::ReadEverywhere, &FullDisks::ElectSomebody, &FullDisks::MakeSpace,
          &FullDisks::WriteALittle, &FullDisks::ReadEverywhere}) {
      if (absl::Status done = (this->*step)(); !done.ok()) return done;
    }
    return absl::OkStatus();
  }

  absl::Status FillAll() {
    for (const auto& [name, disk] : disks_) {
      if (absl::Status filled = disk.Fill(); !filled.ok()) return filled;
    }
    const absl::StatusOr<int64_t> term = TermOf(AnyNode());
    if (!term.ok()) return term.status();
    full_at_term_ = *term;
    return absl::OkStatus();
  }

  // Returns true if the write was acknowledged, and false if it was refused for lack of room. An
  // unanswered write may still happen.
  absl::StatusOr<bool> WriteOnce() {
    const int number = ++last_write_;
    const std::string key = Concat("k", number % kKeys);
    const std::string value = Concat(number, ":", std::string(kValueBytes, 'v'));
    absl::StatusOr<json::Json> body = dialogue_.Ask(AnyNode(), WriteBody(key, value));
    if (!body.ok()) return body.status();
    open_[key].push_back(value);
    if (TypeOf(*body) == "write_ok") {
      ++acknowledged_;
      last_index_ = IntegerMember(*body, "commit_index");
      values_[key] = value;
      open_[key].clear();
      return true;
    }
    if (IntegerMember(*body, "code") == kUnavailable) {
      open_[key].pop_back();
      return false;
    }
    // Error 13: the write is not committed because a follower has no room for it.
    if (IntegerMember(*body, "code") == 13) return false;
    return Wrong("a write was answered with", *body);
  }

  absl::Status WriteALittle() {
    for (int i = 0; i < 20;) {
      absl::StatusOr<bool> written = WriteOnce();
      if (!written.ok()) return written.status();
      if (*written) ++i;
    }
    return absl::OkStatus();
  }

  absl::Status WriteUntilRefused() {
    for (uint64_t bytes = 0; bytes < 2 * kDiskBytes; bytes += kValueBytes) {
      absl::StatusOr<bool> written = WriteOnce();
      if (!written.ok()) return written.status();
      if (!*written) return absl::OkStatus();
    }
    return absl::InternalError("the disks are full, and writes are acknowledged");
  }

  absl::Status ReadEverywhere() {
    next_reader_.clear();
    for (const auto& [key, value] : values_) {
      const absl::StatusOr<json::Json> body = ReadSomewhere(key);
      if (!body.ok()) return body.status();
      if (IsRefusal(*body) && full_at_term_) return LedByAnother(*body);
      const std::string found = StringMember(*body, "value");
      const auto& open = open_[key];
      if (found != value && !std::ranges::contains(open, found)) {
        return Wrong(Concat("a read of ", key, ", which was ", value.substr(0, 10)), *body);
      }
      if (full_at_term_) ++reads_while_full_;
    }
    return absl::OkStatus();
  }

  static bool IsRefusal(const json::Json& body) {
    return IntegerMember(body, "code") == kUnavailable;
  }

  // Reads at any node. A node refuses if it has no room for the entries that it would have to apply
  // first; then the leader it names is asked, which is further ahead, and so on. When there is
  // space, every node serves in the end.
  absl::StatusOr<json::Json> ReadSomewhere(const std::string& key) {
    const Time limit = world_.Now() + kTimeout;
    while (true) {
      const std::string node = next_reader_.empty() ? AnyNode() : next_reader_;
      const Time asked_at = world_.Now();
      absl::StatusOr<json::Json> body = dialogue_.Ask(node, ReadBody(key));
      if (!body.ok() || !IsRefusal(*body) || world_.Now() >= limit) return body;
      next_reader_ = StringMember(*body, "leader");
      if (!full_at_term_ || (!next_reader_.empty() && next_reader_ != node)) continue;
      // On a busy machine, a read can time out at a leader that is able to serve the read.
      if (world_.Now() - asked_at < kRequestTimeout || LedByAnother(*body).ok()) return body;
    }
  }

  // If this machine was too busy for the heartbeats, another leader may have been elected
  // meanwhile. It can commit nothing while the others' disks are full, so it is right to have
  // `refused` a read.
  absl::Status LedByAnother(const json::Json& refused) {
    int64_t latest = 0;
    for (const std::string& name : kNames) {
      const absl::StatusOr<int64_t> term = TermOf(name);
      if (!term.ok()) return term.status();
      latest = std::max(latest, *term);
    }
    return latest > *full_at_term_ ? absl::OkStatus() : Wrong("refused by its leader", refused);
  }

  absl::StatusOr<int64_t> TermOf(const std::string& name) {
    absl::StatusOr<json::Json> body = dialogue_.Ask(name, StatusBody());
    if (!body.ok()) return body.status();
    return IntegerMember(*body, "term");
  }

  // Cuts off the leader and gives space to one of the others. The remaining node has a full disk,
  // but must vote.
  absl::Status ElectSomebody() {
    absl::StatusOr<json::Json> body = dialogue_.Ask(AnyNode(), StatusBody());
    const Time elected_by = world_.Now() + kTimeout;
    while (body.ok() && StringMember(*body, "leader").empty() && world_.Now() < elected_by) {
      body = dialogue_.Ask(AnyNode(), StatusBody());
    }
    if (!body.ok()) return body.status();
    const std::string leader = StringMember(*body, "leader");
    std::vector<std::string> others;
    for (const std::string& name : kNames) {
      if (name != leader) others.push_back(name);
    }
    if (others.size() != 2) return Wrong("nobody leads", *body);
    const absl::StatusOr<int64_t> before = TermOf(others[1]);
    if (!before.ok()) return before.status();
    if (absl::Status space = disks_.at(others[0]).RemoveFiller(); !space.ok()) return space;
    if (absl::Status cut = world_.Inject(cluster::Partition{{{leader}}}); !cut.ok()) return cut;
    const Time limit = world_.Now() + kTimeout;
    absl::StatusOr<int64_t> now = before;
    while (now.ok() && *now <= *before && world_.Now() < limit) now = TermOf(others[1]);
    if (absl::Status healed = world_.Inject(cluster::Heal{}); !healed.ok()) return healed;
    if (!now.ok() || *now > *before) return now.status();
    return absl::InternalError(Concat(others[1], " does not vote with a full disk"));
  }

  // Frees the disks, then waits until a write is acknowledged.
  absl::Status MakeSpace() {
    for (const auto& [name, disk] : disks_) {
      if (absl::Status space = disk.RemoveFiller(); !space.ok()) return space;
    }
    full_at_term_.reset();
    const Time begin = world_.Now();
    absl::StatusOr<bool> written = false;
    while (written.ok() && !*written) {
      written = WriteOnce();
      if (world_.Now() - begin > kTimeout) return absl::InternalError("service does not resume");
    }
    slowest_ = std::max(slowest_, world_.Now() - begin);
    return written.ok() ? CatchUp() : written.status();
  }

  // Waits until all nodes have applied what was acknowledged.
  absl::Status CatchUp() {
    const Time limit = world_.Now() + kTimeout;
    int64_t min = -1;
    while (min < last_index_ && world_.Now() < limit) {
      min = last_index_;
      for (const std::string& name : kNames) {
        absl::StatusOr<json::Json> body = dialogue_.Ask(name, StatusBody());
        if (!body.ok()) return body.status();
        min = std::min(min, IntegerMember(*body, "applied_index"));
      }
    }
    if (min >= last_index_) return absl::OkStatus();
    return absl::InternalError(
        Concat("there is space, and a node does not catch up to ", last_index_));
  }

  const std::string& AnyNode() { return kNames[next_node_++ % kNames.size()]; }

  const std::string dir_;
  std::map<std::string, SmallDisk> disks_;  // by node
  cluster::RealWorld world_;
  TestClient dialogue_;
  std::map<std::string, std::string> values_;             // the last acknowledged value, by key
  std::map<std::string, std::vector<std::string>> open_;  // later values that may have been written
  int last_write_ = 0;
  int acknowledged_ = 0;
  int64_t last_index_ = 0;  // of the last acknowledged write
  size_t next_node_ = 0;
  std::string next_reader_;              // empty: any node
  std::optional<int64_t> full_at_term_;  // the term in which the disks got full; empty otherwise
  int reads_while_full_ = 0;
  Duration slowest_;
};

absl::Status Run(const std::string& given, int cycles) {
  const absl::StatusOr<std::string> program = FindNodeProgram(given);
  if (!program.ok()) return program.status();
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  if (absl::Status entered = EnterPrivateMountNamespace(); !entered.ok()) return entered;
  FullDisks disks(*program, dir->path());
  absl::Status status = disks.Run(cycles);
  std::printf(
      "%d writes acknowledged, %d reads served while full; service came back within %lld ms\n",
      disks.acknowledged(), disks.reads_while_full(),
      static_cast<long long>(disks.slowest().ToMillis()));
  if (!status.ok() || disks.reads_while_full() > 0) return status;
  return absl::InternalError("no read was served while the disks were full");
}

int Main(int argc, char** argv) {
  int cycles = 20;
  std::string given;
  ReadPlainFlags("fills up the disks of real nodes",
                 {{"--cycles", &cycles, "how often"}, {"--node", &given, "the node's program"}},
                 argc, argv);
  const absl::Status status = Run(given, cycles);
  if (status.ok()) return 0;
  std::printf("%s\n", std::string(status.message()).c_str());
  return 1;
}

}  // namespace
}  // namespace tidemark::crash

int main(int argc, char** argv) { return tidemark::crash::Main(argc, argv); }
