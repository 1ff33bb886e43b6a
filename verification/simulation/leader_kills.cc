#include "verification/simulation/leader_kills.h"

#include <optional>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/numbers.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/server/testing/cluster.h"
#include "verification/safety/reference_executor.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using server::testing::Cluster;

constexpr int kNodeCount = 5;
constexpr int kClientCount = 20;
constexpr int64_t kKillIntervalMs = 2'000;

struct SentWrite {
  int64_t request_id = 0;
  std::optional<protocol::WriteId> write_id;
  std::optional<protocol::TaggedWriteName> name;
  std::optional<protocol::ReplyBody> reply;
  std::optional<protocol::WriteFate> fate;
};

Cluster::Setup SetupOf(const LeaderKillSettings& settings) {
  Cluster::Setup setup;
  setup.seed = settings.seed;
  setup.node_ids = {"n1", "n2", "n3", "n4", "n5"};
  // Shorter than some elections, so that some writes are indeterminate.
  setup.options.request_timeout = Duration::Millis(300);
  setup.random_delays = [](Random* random) {
    return std::vector<Duration>{Duration{random->Between(0, 8'000)}};
  };
  return setup;
}

class LeaderKillRun {
 public:
  explicit LeaderKillRun(const LeaderKillSettings& settings)
      : settings_(settings), cluster_(SetupOf(settings)), random_(settings.seed) {}

  LeaderKillResult Execute() {
    RegisterClients();
    cluster_.on_reply = [this](int64_t request_id, const protocol::ReplyBody& body) {
      auto it = positions_by_request_.find(request_id);
      if (it != positions_by_request_.end()) writes_[it->second].reply = body;
    };
    SendAllWrites();
    RestartAndWait();
    for (SentWrite& write : writes_) CountReply(&write);
    for (SentWrite& write : writes_) QueryFate(&write);
    CheckAgainstLog();
    return std::move(result_);
  }

 private:
  void RegisterClients() {
    for (int i = 0; i < kClientCount; ++i) {
      const auto body = cluster_.Ask("n1", protocol::WriteRequest{protocol::RegisterClient{}, {}});
      clients_.push_back(std::get<protocol::OpenOk>(body));
    }
  }

  NodeId RandomLiveNode() {
    for (;;) {
      NodeId node = Concat("n", random_.Between(1, kNodeCount));
      if (cluster_.is_alive(node)) return node;
    }
  }

  void SendAllWrites() {
    next_kill_ms_ = cluster_.now_ms() + kKillIntervalMs;
    const int64_t gap_us = 1'000'000 / settings_.writes_per_second;
    int64_t due_us = cluster_.now_ms() * 1'000;
    for (int i = 0; i < settings_.write_count; ++i) {
      due_us += random_.Between(0, 2 * gap_us);
      if (due_us / 1'000 > cluster_.now_ms()) {
        cluster_.AdvanceTime(due_us / 1'000 - cluster_.now_ms());
      }
      KillOrRestartIfDue();
      SendWrite(i);
    }
  }

  void KillOrRestartIfDue() {
    if (!killed_node_.empty() && cluster_.now_ms() >= restart_at_ms_) {
      cluster_.Restart(killed_node_);
      killed_node_.clear();
    }
    if (cluster_.now_ms() < next_kill_ms_) return;
    const NodeId leader = cluster_.leader();
    if (leader.empty()) return;
    next_kill_ms_ += kKillIntervalMs;
    cluster_.Kill(leader);
    killed_node_ = leader;
    restart_at_ms_ = cluster_.now_ms() + random_.Between(100, 1'500);
    ++result_.kill_count;
  }

  void SendWrite(int write_number) {
    SentWrite& write = writes_.emplace_back();
    if (write_number % 2 == 0) {
      const size_t client = static_cast<size_t>(random_.Between(0, kClientCount - 1));
      // Many writes are pending at the same time, and the fate of any of them may be asked for
      // until the end.
      write.write_id =
          protocol::WriteId{clients_[client].client, static_cast<uint64_t>(write_number) + 1, 0,
                            clients_[client].secret};
      write.name = write.write_id->WithTag();
    }
    const std::string key = Concat(random_.Between(1, 100));
    protocol::Operation operation = protocol::Write{key, Concat(write_number)};
    if (write_number % 3 == 0) {
      const auto append = protocol::TxnOp::Kind::kAppend;
      operation = protocol::Txn{{{append, Concat("1000", key), Concat(write_number)}}};
    }
    // The answer may come before Send returns.
    const size_t position = writes_.size() - 1;
    positions_by_request_[next_request_id_] = position;
    write.request_id = cluster_.Send(RandomLiveNode(),
                                     protocol::WriteRequest{std::move(operation), write.write_id});
    TM_ASSERT(write.request_id == next_request_id_);
    ++next_request_id_;
  }

  void RestartAndWait() {
    if (!killed_node_.empty()) cluster_.Restart(killed_node_);
    cluster_.AdvanceTime(5'000);
  }

  void ReportProblem(const SentWrite& write, const std::string& problem) {
    const size_t number = static_cast<size_t>(&write - writes_.data());
    result_.problems.push_back(Concat("write ", number, ": ", problem));
  }

  void CountReply(SentWrite* write) {
    if (!write->reply) {
      ++result_.unanswered_writes;
      if (!write->name) ++result_.unanswered_without_id;
      return;
    }
    const auto* error = std::get_if<protocol::Error>(&*write->reply);
    if (error == nullptr) {
      ++result_.acknowledged_writes;
    } else if (error->code == protocol::ErrorCode::kUnavailable) {
      ++result_.refused_writes;
    } else if (error->code == protocol::ErrorCode::kIndefinite && error->write_id) {
      ++result_.indeterminate_writes;
      if (write->name && *write->name != *error->write_id) {
        ReportProblem(*write, "was left open under a name that is not its own");
      }
      write->name = error->write_id;
    } else {
      ReportProblem(*write, Concat("got the unexpected error ", static_cast<int>(error->code)));
    }
  }

  bool IsIndeterminate(const SentWrite& write) const {
    if (!write.reply) return true;
    const auto* error = std::get_if<protocol::Error>(&*write.reply);
    return error != nullptr && error->code == protocol::ErrorCode::kIndefinite;
  }

  void QueryFate(SentWrite* write) {
    if (!IsIndeterminate(*write) || !write->name) return;
    while (!write->fate) {
      const auto body =
          cluster_.Ask(RandomLiveNode(), protocol::WriteRequest{protocol::Fate{*write->name}, {}});
      if (const auto* ok = std::get_if<protocol::FateOk>(&body)) write->fate = ok->fate;
    }
    using Kind = protocol::WriteFate::Kind;
    if (write->fate->kind == Kind::kCommitted) ++result_.committed_fates;
    if (write->fate->kind == Kind::kCancelled) ++result_.cancelled_fates;
    if (write->fate->kind == Kind::kUnknown) ReportProblem(*write, "has an unknown fate");
    if (write->fate->kind == Kind::kRefused) ReportProblem(*write, "was refused");
  }

  // Finds out where each write took effect, from the log of the leader, which has all of them.
  void CheckAgainstLog() {
    cluster_.AdvanceTime(5'000);
    const auto& server = cluster_.node(cluster_.leader());
    safety::ReferenceExecutor reference;
    for (uint64_t i = 1; i <= server.raft().commit_index().value(); ++i) {
      const safety::ReferenceExecutor::EntryResult& entry =
          reference.Commit(server.raft().log().At(Index(i)));
      if (entry.took_effect) RecordEffect(i, entry.command->operation);
    }
    for (size_t i = 0; i < writes_.size(); ++i) CheckWrite(writes_[i], effect_indexes_[i]);
  }

  void RecordEffect(uint64_t index, const protocol::Operation& operation) {
    const std::string* const value = ValueWrittenBy(operation);
    size_t number = 0;
    if (value != nullptr && absl::SimpleAtoi(*value, &number)) {
      effect_indexes_[number].push_back(index);
    }
  }

  void CheckWrite(const SentWrite& write, const std::vector<uint64_t>& effect_indexes) {
    if (effect_indexes.size() > 1) ReportProblem(write, "took effect twice");
    std::optional<uint64_t> reported_index;
    if (write.reply) reported_index = CommitIndexIn(*write.reply);
    if (write.fate && write.fate->kind == protocol::WriteFate::Kind::kCommitted) {
      reported_index = write.fate->commit_index;
    }
    const bool took_effect = !effect_indexes.empty();
    if (reported_index && (!took_effect || effect_indexes[0] != *reported_index)) {
      ReportProblem(write, Concat("was reported at index ", *reported_index, " but is not there"));
    }
    const bool is_indeterminate = IsIndeterminate(write) && !write.fate;
    if (!reported_index && !is_indeterminate && took_effect) {
      ReportProblem(write, Concat("was reported as not done but is at index ", effect_indexes[0]));
    }
  }

  const LeaderKillSettings settings_;
  Cluster cluster_;
  Random random_;
  std::vector<protocol::OpenOk> clients_;
  std::vector<SentWrite> writes_;
  int64_t next_request_id_ = kClientCount + 1;
  absl::flat_hash_map<int64_t, size_t> positions_by_request_;
  absl::flat_hash_map<size_t, std::vector<uint64_t>> effect_indexes_;
  int64_t next_kill_ms_ = 0;
  int64_t restart_at_ms_ = 0;
  NodeId killed_node_;
  LeaderKillResult result_;
};

}  // namespace

LeaderKillResult RunLeaderKills(const LeaderKillSettings& settings) {
  return LeaderKillRun(settings).Execute();
}

}  // namespace tidemark::simulation
