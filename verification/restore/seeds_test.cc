// Simulates clusters that are restored from each other's backups, under faults, while their
// sessions go on. Each write creates a key of its own, so a session that misses a key which it has
// seen has read something stale. Which tokens a backup covers is worked out here, not by the node.
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "verification/restore/test_cluster.h"

namespace tidemark::restore {
namespace {

using protocol::Reason;

// How far each ancestor's history has been kept, by the id of its cluster.
using Ancestors = std::map<uint32_t, protocol::LogIndex>;

struct Taken {
  std::string file;
  Ancestors ancestors;  // of a cluster that is restored from it
};

struct User {
  bool accepts_restored = true;
  std::optional<protocol::Session> token;
  std::vector<std::string> seen;  // keys
  std::weak_ptr<int> waits;       // lives as long as its request is pending
};

struct Reached {
  int honoured = 0;
  int lost = 0;
  int foreign = 0;
  int grandparents = 0;
  int failed_founders = 0;
};

class Generations {
 public:
  Generations(uint64_t seed, Reached* reached) : random_(seed), reached_(*reached), users_(24) {
    for (size_t i = 0; i < 3; ++i) users_[i].accepts_restored = false;
  }

  void Run() {
    for (generation_ = 0; generation_ < 4 && !testing::Test::HasFailure(); ++generation_) {
      Begin();
      Work(150, /*faults=*/true);
      Heal();
      Work(30, /*faults=*/false);
      TakeBackup(/*must=*/true);
      Work(Draw(0, 30), /*faults=*/false);
      ExpectEqualToBackup();
    }
  }

 private:
  int64_t Draw(int64_t low, int64_t high) { return random_.Between(low, high); }
  template <typename T>
  const T& OneOf(const std::vector<T>& all) {
    return all[random_.Next() % all.size()];
  }

  // Mostly from the last backup, but also from any earlier one.
  void Begin() {
    std::vector<NodeId> names;
    for (int64_t i = Draw(1, 5); i > 0; --i) {
      names.insert(names.begin(), Concat("g", generation_, "n", i));
    }
    site_ = std::make_unique<TestCluster>(names, random_.Next());
    site_->options()->snapshot_log_bytes = static_cast<uint64_t>(Draw(0, 1) * Draw(500, 5'000));
    site_->options()->raft.keep_log_bytes = static_cast<uint64_t>(Draw(0, 2'000));
    site_->options()->raft.snapshot_chunk_bytes = static_cast<uint64_t>(Draw(200, 2'000));
    site_->set_loss_permille(Draw(0, 150));
    cluster_ = 0;
    acknowledged_.clear();
    if (generation_ > 0) origin_ = Draw(0, 2) > 0 ? backups_.back() : OneOf(backups_);
    for (const NodeId& name : names) {
      if (origin_) {
        ASSERT_EQ(site_->Restore(name, origin_->file), absl::OkStatus());
      }
      ASSERT_EQ(site_->Start(name), absl::OkStatus());
    }
    founder_is_to_fail_ = origin_ && Draw(0, 1) == 0;
    if (founder_is_to_fail_) site_->disk(names.front())->FailAt(static_cast<uint64_t>(Draw(1, 25)));
  }

  void Work(int64_t rounds, bool faults) {
    for (; rounds > 0 && !testing::Test::HasFailure(); --rounds) {
      // Some users come back only generations later.
      User& user = users_[static_cast<size_t>(Draw(0, Draw(0, 30) == 0 ? 23 : 11))];
      if (user.waits.expired()) Request(&user);
      if (faults && Draw(0, 24) == 0) Fault();
      if (faults && Draw(0, 49) == 0) TakeBackup(/*must=*/false);
      site_->RunFor(Duration::Millis(Draw(0, 40)));
      if (Draw(0, 5) == 0) StartAll();
    }
  }

  void Fault() {
    const NodeId& name = OneOf(site_->names());
    if (Draw(0, 1) == 0) return site_->Crash(name);
    if (Draw(0, 1) == 0) return site_->Isolate(name);
    site_->set_drop_filter(nullptr);
  }

  // Only the failure that was planted may prevent a start, and only once.
  void StartAll() {
    for (const NodeId& name : site_->names()) {
      if (site_->node(name) != nullptr) continue;
      const bool may_fail = founder_is_to_fail_ && name == site_->names().front();
      if (may_fail && site_->disk(name)->Exists(Concat("data/", name, "/restored"))) {
        ++reached_.failed_founders;
      }
      absl::Status started = site_->Start(name);
      if (!started.ok() && may_fail) started = site_->Start(name);
      ASSERT_EQ(started, absl::OkStatus());
    }
  }

  void Heal() {
    site_->set_drop_filter(nullptr);
    site_->set_loss_permille(0);
    site_->disk(site_->names().front())->FailAt(uint64_t{1} << 40);
    StartAll();
    ASSERT_TRUE(site_->AwaitConvergence()) << site_->log();
    cluster_ = site_->node(site_->names().front())->server().machine().history().cluster();
  }

  void Request(User* user) {
    protocol::ClientRequest request{.from = {.has_session = true},
                                    .session = user->token,
                                    .accept_restored = user->accepts_restored};
    const User& other = Draw(0, 3) == 0 ? OneOf(users_) : *user;
    const bool writes = other.seen.empty() || Draw(0, 3) == 0;
    const bool must_exist = !writes && &other == user;
    const std::string key =
        writes ? Concat(++keys_) : (Draw(0, 1) == 0 ? other.seen.back() : OneOf(other.seen));
    if (writes) {
      request.body = protocol::WriteRequest{protocol::Write{key, "1"}};
    } else if (Draw(0, 3) == 0) {
      request.body = protocol::ReadRequest{key};
    } else {
      request.body = protocol::RywReadRequest{key, {}, /*prefer_follower=*/Draw(0, 3) > 0};
    }
    const auto alive = std::make_shared<int>();
    user->waits = alive;
    site_->Send(OneOf(site_->names()), request, [=, this](const protocol::Reply& reply) {
      *alive = 0;
      Check(user, key, must_exist, reply);
    });
  }

  // Returns nullopt if the token is to be honoured.
  std::optional<Reason> Expected(const User& user) const {
    if (!user.token || generation_of_.at(user.token->cluster) == generation_) return std::nullopt;
    const auto ancestor = origin_->ancestors.find(user.token->cluster);
    if (!user.accepts_restored || ancestor == origin_->ancestors.end()) {
      return Reason::kTokenOtherCluster;
    }
    if (user.token->index > ancestor->second) return Reason::kTokenLostHistory;
    return std::nullopt;
  }

  void Check(User* user, const std::string& key, bool must_exist, const protocol::Reply& reply) {
    const auto* const error = std::get_if<protocol::Error>(&reply.body);
    const bool missing = error != nullptr && error->code == protocol::ErrorCode::kKeyMissing;
    if (error != nullptr && !missing) return CheckRefusal(user, *error);
    ASSERT_EQ(Expected(*user), std::nullopt) << "a token is honoured that must be refused";
    ASSERT_FALSE(missing && must_exist) << "stale read of " << key;
    ASSERT_TRUE(reply.session);
    ASSERT_EQ(generation_of_.try_emplace(reply.session->cluster, generation_).first->second,
              generation_);
    if (user->token) {
      ASSERT_GE(reply.session->index, user->token->index);
      const int age = generation_ - generation_of_.at(user->token->cluster);
      reached_.honoured += age > 0;
      reached_.grandparents += age > 0 && origin_->ancestors.size() > 1 &&
                               user->token->index < kv::kIndexesSkippedByRestore;
    }
    user->token = reply.session;
    if (!missing) user->seen.push_back(key);
    if (std::holds_alternative<protocol::WriteOk>(reply.body)) acknowledged_.push_back(key);
  }

  void CheckRefusal(User* user, const protocol::Error& error) {
    if (error.code == protocol::ErrorCode::kUnavailable) return;
    if (error.code == protocol::ErrorCode::kIndefinite) return;
    ASSERT_EQ(error.code, protocol::ErrorCode::kPreconditionFailed) << error.text;
    ASSERT_EQ(error.reason, Expected(*user)) << error.text;
    ++(error.reason == Reason::kTokenLostHistory ? reached_.lost : reached_.foreign);
    *user = {.accepts_restored = user->accepts_restored};
  }

  void TakeBackup(bool must) {
    const std::vector<std::string> before = acknowledged_;
    const absl::StatusOr<std::string> file = site_->TakeBackup(OneOf(site_->names()));
    if (!file.ok() && !must) return;
    ASSERT_EQ(file.status(), absl::OkStatus());
    const absl::StatusOr<backup::Backup> backup = ParseBackup(*file);
    ASSERT_EQ(backup.status(), absl::OkStatus());
    for (const std::string& key : before) {
      ASSERT_TRUE(backup->state->Get(key)) << "the backup lacks the acknowledged key " << key;
    }
    Taken taken{*file, origin_ ? origin_->ancestors : Ancestors()};
    taken.ancestors[backup->last_position().cluster] = backup->last_index();
    for (const User& user : users_) {
      if (!user.token) continue;
      const auto ancestor = taken.ancestors.find(user.token->cluster);
      const bool covered =
          ancestor != taken.ancestors.end() && user.token->index <= ancestor->second;
      ASSERT_EQ(backup->ValidateToken(*user.token) == protocol::Verdict::kValid, covered);
    }
    backups_.push_back(std::move(taken));
  }

  void ExpectEqualToBackup() {
    if (!origin_ || testing::Test::HasFailure()) return;
    const absl::StatusOr<backup::Backup> backup = ParseBackup(origin_->file);
    for (const NodeId& name : site_->names()) {
      const kv::StateMachine& state = site_->node(name)->server().machine();
      ASSERT_EQ(state.history().cluster(), cluster_);
      ASSERT_FALSE(site_->disk(name)->Exists(Concat("data/", name, "/restored")));
      for (int number = 1; number <= keys_; ++number) {
        const std::optional<protocol::KeyMeta> meta = state.MetaOf(Concat(number));
        const bool is_new =
            meta && meta->mod_index > backup->last_index() + kv::kIndexesSkippedByRestore;
        ASSERT_EQ(is_new ? std::nullopt : meta, backup->state->MetaOf(Concat(number)));
      }
    }
  }

  Random random_;
  Reached& reached_;
  std::vector<User> users_;
  int keys_ = 0;
  std::vector<Taken> backups_;
  std::map<uint32_t, int> generation_of_;  // by cluster

  int generation_ = 0;
  std::unique_ptr<TestCluster> site_;
  std::optional<Taken> origin_;
  uint32_t cluster_ = 0;
  bool founder_is_to_fail_ = false;
  std::vector<std::string> acknowledged_;  // by this cluster
};

// --gtest_random_seed=N takes other seeds.
TEST(RestoreSeeds, SessionsHoldOverGenerations) {
  constexpr uint64_t kSeeds = 100;
  const uint64_t first = kSeeds * static_cast<uint64_t>(GTEST_FLAG_GET(random_seed));
  Reached reached;
  for (uint64_t seed = first; seed < first + kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(Concat("seed ", seed));
    Generations(seed, &reached).Run();
  }
  EXPECT_GT(reached.honoured, 100);
  EXPECT_GT(reached.lost, 100);
  EXPECT_GT(reached.foreign, 100);
  EXPECT_GT(reached.grandparents, 10);
  EXPECT_GT(reached.failed_founders, 10);
}

}  // namespace
}  // namespace tidemark::restore
