// Tests the limits, in bytes, for pending requests and for replies that were not written yet.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/sizes.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::EchoRequest;
using protocol::ErrorCode;
using protocol::ReadRequest;
using protocol::Reason;
using protocol::Reply;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::RywReadRequest;
using protocol::StatusRequest;
using protocol::TransferRequest;
using protocol::TxnOk;
using protocol::WriteRequest;

namespace {

constexpr size_t kLong = 1'000;

std::string Long(char c) { return '"' + std::string(kLong - 2, c) + '"'; }

RequestBody PutLong() { return WriteRequest{protocol::Write{"x", Long('v')}, {}}; }

void Isolate(Cluster* cluster) { cluster->Partition({{"n1"}, {"n2"}, {"n3"}}); }

class OpenRequests : public ::testing::Test {
 protected:
  explicit OpenRequests(const Options& options = {.max_open_bytes = 10'000})
      : cluster_({.options = options}) {
    cluster_.Write("n1", "x", "0");
    cluster_.AdvanceTime(200);
    Isolate(&cluster_);
  }

  // Sends `count` such requests and returns how many n2 accepts. The others are refused with a time
  // to try again.
  int Taken(const RequestBody& body, int count) {
    int taken = 0;
    for (int i = 0; i < count; ++i) {
      const ReplyBody* answer = cluster_.FindReplyBody(cluster_.Send("n2", body));
      if (answer == nullptr) {
        ++taken;
        continue;
      }
      EXPECT_EQ(AsError(*answer).reason, Reason::kOverloaded);
      EXPECT_EQ(AsError(*answer).code, ErrorCode::kUnavailable);
      EXPECT_TRUE(AsError(*answer).retry_after_ms);
    }
    return taken;
  }

  Cluster cluster_;
};

class OpenRequestsOfServe : public OpenRequests {
 protected:
  OpenRequestsOfServe() : OpenRequests({.mode = Mode::kServe, .max_open_bytes = 10'000}) {
    cluster_.Heal();
    cluster_.Write("n1", "x", std::string(6'000, '1'));
    cluster_.AdvanceTime(200);
    Isolate(&cluster_);
  }

  const WriteRequest reading_{protocol::Txn{{{protocol::TxnOp::Kind::kRead, "x", ""}}}};
};

TEST_F(OpenRequestsOfServe, IncludeWhatTransactionsWillRead) { EXPECT_EQ(Taken(reading_, 20), 2); }

TEST_F(OpenRequestsOfServe, DoNotKeepTheMemoryGuardsLimitsOut) {
  EXPECT_LT(Taken(reading_, 20), 20);
  EXPECT_EQ(Taken(WriteRequest{protocol::SetLimit{1}}, 1), 1);
  EXPECT_EQ(Taken(WriteRequest{protocol::LimitKeptReads{1}}, 1), 1);
}

TEST_F(OpenRequestsOfServe, LeaveAShareForReadsWhenWritesFillTheLimit) {
  EXPECT_EQ(Taken(reading_, 20), 2);
  EXPECT_EQ(Taken(PutLong(), 1), 0);
  const auto answer = [this](const RequestBody& body) {
    return cluster_.FindReplyBody(cluster_.Send("n2", body));
  };
  const ReplyBody* const read = answer(RywReadRequest{"x", Index(), true, {}});
  EXPECT_TRUE(read != nullptr && std::holds_alternative<protocol::RywReadOk>(*read));
  EXPECT_EQ(Taken(ReadRequest{Long('k')}, 20), 1);
  EXPECT_LT(Taken(ReadRequest{"k"}, 20), 20);
  EXPECT_TRUE(std::holds_alternative<protocol::StatusOk>(*answer(StatusRequest())));
}

TEST_F(OpenRequests, WritesAreBoundedInBytes) {
  const int taken = Taken(PutLong(), 20);
  EXPECT_GE(taken, 5);
  EXPECT_LE(taken, 9);
}

TEST_F(OpenRequests, ReadsAreBoundedInBytes) {
  const int taken = Taken(ReadRequest{Long('k')}, 20);
  EXPECT_GE(taken, 5);
  EXPECT_LE(taken, 9);
}

TEST_F(OpenRequests, RywReadsAreBoundedInBytes) {
  const int taken = Taken(RywReadRequest{Long('k'), Index(100), true, {}}, 20);
  EXPECT_GE(taken, 4);
  EXPECT_LE(taken, 9);
}

class FewOpenRequests : public OpenRequests {
 protected:
  FewOpenRequests() : OpenRequests({.max_open_requests = 3}) {}
};

TEST_F(FewOpenRequests, AreLimitedInNumber) { EXPECT_EQ(Taken(ReadRequest{"x"}, 10), 3); }

TEST_F(OpenRequests, KindsAreCountedTogether) {
  const int writes = Taken(PutLong(), 3);
  const int reads = Taken(ReadRequest{Long('k')}, 3);
  const int ryw_reads = Taken(RywReadRequest{Long('k'), Index(100), true, {}}, 20);
  EXPECT_EQ(writes, 3);
  EXPECT_EQ(reads, 3);
  EXPECT_LE(ryw_reads, 3);
}

// A txn with many small operations needs far more memory than its text.
TEST_F(OpenRequests, SmallOperationsCountWithTheirOverhead) {
  protocol::Txn txn;
  for (int i = 0; i < 100; ++i) txn.ops.push_back({protocol::TxnOp::Kind::kRead, "1", ""});
  EXPECT_LE(Taken(WriteRequest{txn, {}}, 20), 2);
}

TEST_F(OpenRequests, SingleOversizedRequestIsAccepted) {
  const RequestBody huge = WriteRequest{protocol::Write{"x", std::string(50'000, '1')}, {}};
  EXPECT_EQ(Taken(huge, 2), 1);
}

TEST_F(OpenRequests, AnsweredRequestsFreeTheirBudget) {
  EXPECT_GE(Taken(PutLong(), 20), 5);
  cluster_.AdvanceTime(11'000);
  EXPECT_GE(Taken(ReadRequest{Long('k')}, 20), 5);
  cluster_.AdvanceTime(11'000);
  EXPECT_GE(Taken(RywReadRequest{Long('k'), Index(100), true, {}}, 20), 4);
  cluster_.Heal();
  cluster_.AdvanceTime(11'000);
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n2", PutLong())) > 0, true);
  EXPECT_EQ(cluster_.node("n2").pending_requests().total(), 0u);
}

// The value of x has kLong bytes. A step may contain two of them at most.
class RepliesInPieces : public ::testing::Test {
 protected:
  static constexpr size_t kPerStep = 1'500;
  static constexpr int kMany = 40;

  explicit RepliesInPieces(Mode mode = Mode::kStdio)
      : cluster_(
            {.options = {
                 .mode = mode, .reply_bytes_per_step = kPerStep, .applied_bytes_per_step = 1}}) {
    cluster_.Ask("n1", PutLong());
    cluster_.AdvanceTime(200);
    cluster_.on_output = [this](const Output& out) { Look(out); };
  }

  void Look(const Output& out) {
    size_t output = 0;
    for (const Reply& reply : out.replies) output += ReplyBytes(reply.body);
    for (const PeerMessage& message : out.immediate_messages) {
      const auto* answer = std::get_if<PeerReply>(&message.body);
      if (answer == nullptr) continue;
      output += std::visit([](const auto& result) { return ReplyBytes(result); }, answer->result);
    }
    longest_ = std::max(longest_, output);
    unfinished_ += out.has_more_work ? 1 : 0;
  }

  void ExpectAllAnswered(const std::vector<int64_t>& asked) {
    for (const int64_t one : asked) {
      ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(one) != nullptr; }));
      EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(one)), Long('v'));
    }
    EXPECT_LE(longest_, kPerStep + 2 * kLong) << "what is said last may go beyond";
    EXPECT_GE(unfinished_, kMany / 4);
  }

  // Keeps all such messages to `node` until DeliverKept.
  template <typename Kind>
  void Keep(const NodeId& node) {
    cluster_.should_drop = [this, node](const PeerMessage& message) {
      const bool kept = message.header.to.id == node && std::holds_alternative<Kind>(message.body);
      if (kept) kept_.emplace_back(message);
      return kept;
    };
  }

  void DeliverKept(const NodeId& node) {
    cluster_.should_drop = nullptr;
    ASSERT_GE(kept_.size(), size_t{kMany});
    cluster_.DeliverTogether(node, std::move(kept_));
  }

  std::vector<int64_t> AskMany(const NodeId& node, const RequestBody& body) {
    std::vector<int64_t> asked;
    for (int i = 0; i < kMany; ++i) asked.push_back(cluster_.Send(node, body));
    return asked;
  }

  Cluster cluster_;
  size_t longest_ = 0;
  int unfinished_ = 0;
  int64_t next_id_ = 1'000;
  std::vector<Input> kept_;
};

TEST_F(RepliesInPieces, ReadsThatOneEntryReleasesAreAnsweredInPieces) {
  cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
  const uint64_t index = CommitIndexOf(cluster_.Ask("n1", PutLong()));
  const auto asked =
      AskMany("n3", RywReadRequest{"x", Index(index), true, Duration::Millis(10'000)});
  cluster_.should_drop = nullptr;
  ExpectAllAnswered(asked);
}

TEST_F(RepliesInPieces, ReadsThatOneRoundConfirmsAreAnsweredInPieces) {
  ASSERT_TRUE(cluster_.node("n1").raft().is_leader());
  ExpectAllAnswered(AskMany("n1", ReadRequest{"x"}));
}

TEST_F(RepliesInPieces, ReadsThatAFollowerConfirmsAreAnsweredInPieces) {
  Keep<server::PeerReply>("n2");
  const auto asked = AskMany("n2", ReadRequest{"x"});
  cluster_.AdvanceTime(20);
  DeliverKept("n2");
  for (const int64_t one : asked) EXPECT_NE(cluster_.FindReplyBody(one), nullptr) << "at once";
  ExpectAllAnswered(asked);
}

TEST_F(RepliesInPieces, ALeaderAnswersForwardedReadsInPieces) {
  const uint64_t index = cluster_.node("n1").applied_index().value();
  Keep<PeerRequest>("n1");
  const auto asked = AskMany("n3", RywReadRequest{"x", Index(index), false, {}});
  DeliverKept("n1");
  ExpectAllAnswered(asked);
}

TEST_F(RepliesInPieces, TransactionsThatAreCommittedTogetherAreAppliedInPieces) {
  const protocol::Txn reads{
      {{protocol::TxnOp::Kind::kRead, "\"x\"", ""}, {protocol::TxnOp::Kind::kRead, "x", ""}}};
  std::vector<int64_t> asked;
  std::vector<Input> together;
  for (int64_t id = 1'000; id < 1'000 + kMany; ++id) {
    asked.push_back(id);
    together.emplace_back(ClientRequest{{"c1", id}, WriteRequest{reads, {}}, {}});
  }
  cluster_.DeliverTogether("n1", std::move(together));
  for (const int64_t one : asked) {
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(one) != nullptr; }));
    const auto* ok = std::get_if<TxnOk>(cluster_.FindReplyBody(one));
    ASSERT_NE(ok, nullptr);
    EXPECT_EQ(ok->ops[1].value, Long('v'));
  }
  EXPECT_LE(longest_, kPerStep + 2 * kLong);
  EXPECT_GE(unfinished_, kMany / 4);
}

// n2 has not applied the transactions yet, and asks for their outcomes again and again.
TEST_F(RepliesInPieces, RepeatedOutcomeQueriesAreAnsweredInPieces) {
  std::vector<Input> again;
  cluster_.on_send = [&](const PeerMessage& message) {
    if (std::holds_alternative<PeerRequest>(message.body)) again.emplace_back(message);
  };
  const auto asked =
      AskMany("n2", WriteRequest{protocol::Txn{{{protocol::TxnOp::Kind::kRead, "x", ""}}}, {}});
  ASSERT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked.back()) != nullptr; }));
  ASSERT_GE(again.size(), size_t{kMany});
  cluster_.on_send = nullptr;
  const std::vector<Input> twice = again;
  again.append_range(twice);
  longest_ = 0;
  cluster_.DeliverTogether("n1", std::move(again));
  EXPECT_GT(longest_, 0u) << "an answer may have been lost";
  EXPECT_LE(longest_, kPerStep + kLong);
}

// A client sends the same transaction, under the same id, 40 times at once.
TEST_F(RepliesInPieces, ATransactionThatIsRepeatedIsAnsweredInPieces) {
  const protocol::Txn reads{{{protocol::TxnOp::Kind::kRead, "x", ""}}};
  for (const char* node : {"n1", "n2", "n3"}) {
    SCOPED_TRACE(node);
    const RegisteredClient client = RegisterClientAt(&cluster_, "n1");
    // n3 lacks the entries when the leader applies them, so the leader tells it the outcome.
    cluster_.SlowDownLink("n1", "n3", Duration::Millis(20));
    longest_ = 0;
    std::vector<int64_t> asked;
    std::vector<Input> together;
    for (int i = 0; i < kMany; ++i) {
      asked.push_back(++next_id_);
      together.emplace_back(
          ClientRequest{{"c1", next_id_}, WriteRequest{reads, client.Id(1, 1)}, {}});
    }
    cluster_.DeliverTogether(node, std::move(together));
    for (const int64_t one : asked) {
      ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(one) != nullptr; }));
      EXPECT_TRUE(std::holds_alternative<TxnOk>(*cluster_.FindReplyBody(one)));
    }
    EXPECT_LE(longest_, kPerStep + 2 * kLong);
  }
}

// The reads are suspended between two steps: the rest is refused, and none is lost.
TEST_F(RepliesInPieces, RemainingReadsAreAnsweredAfterStepDown) {
  const auto asked = AskMany("n1", ReadRequest{"x"});
  cluster_.AdvanceTime(1);
  Isolate(&cluster_);
  for (const int64_t one : asked) {
    EXPECT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(one) != nullptr; }));
  }
}

// n2 forwards 40 writes of 100 kB to n1, which may have 1 MB uncommitted. The requests are lost.
class Forwarded : public ::testing::Test {
 protected:
  static constexpr size_t kBytes = 100'000;
  static constexpr size_t kMax = 1'000'000;
  static constexpr int kMany = 40;

  Forwarded() : cluster_(WithLittleUncommitted()) {
    cluster_.Write("n2", "x", "0");
    cluster_.AdvanceTime(200);
    cluster_.should_drop = [this](const PeerMessage& message) {
      const auto* peer_request = std::get_if<PeerRequest>(&message.body);
      const auto* write = peer_request ? std::get_if<ForwardWrite>(&peer_request->body) : nullptr;
      if (write == nullptr) return false;
      forwarded_ += write->command.size();
      return loses_;
    };
    const std::string value = '"' + std::string(kBytes, 'v') + '"';
    for (int i = 0; i < kMany; ++i) {
      asked_.push_back(cluster_.Send("n2", WriteRequest{protocol::Write{"x", value}, {}}));
    }
  }
  static Cluster::Setup WithLittleUncommitted() {
    Cluster::Setup setup;
    setup.options.raft.max_uncommitted_bytes = kMax;
    return setup;
  }

  void ExpectAllDone() {
    for (const int64_t one : asked_) {
      ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(one) != nullptr; }));
      EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(one)), 0u)
          << AsError(*cluster_.FindReplyBody(one)).text;
    }
  }

  Cluster cluster_;
  std::vector<int64_t> asked_;
  size_t forwarded_ = 0;
  bool loses_ = true;
};

TEST_F(Forwarded, WritesStayWithinTheLeadersLimit) {
  EXPECT_GE(forwarded_, kMax);
  EXPECT_LE(forwarded_, kMax + 2 * kBytes);
  loses_ = false;
  ExpectAllDone();
  EXPECT_LE(forwarded_, kMax + (kMany + 2) * (kBytes + 100)) << "once each, but for the lost ones";
}

// n2 has accepted them all, and may itself have only 1 MB uncommitted.
TEST_F(Forwarded, WritesThatHaveWaitedAreNotRefusedByTheirNodeWhenItLeads) {
  cluster_.Ask("n1", TransferRequest{"n2"});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.leader() == "n2"; }));
  ExpectAllDone();
}

TEST_F(Forwarded, LargeWritesAreRepeatedRarely) {
  cluster_.AdvanceTime(2'000);
  EXPECT_LE(forwarded_, 2 * kMax);
  cluster_.AdvanceTime(1'000);
  EXPECT_GE(forwarded_, 2 * kMax) << "they may have been lost";
}

TEST_F(Forwarded, ShortWritesDoNotWaitForLargeOnes) {
  const size_t before = forwarded_;
  cluster_.Send("n2", WriteRequest{protocol::Write{"y", "1"}, {}});
  EXPECT_GT(forwarded_, before);
  cluster_.AdvanceTime(600);
  EXPECT_GE(forwarded_, before + 3 * 20) << "nor are they repeated later";
  EXPECT_LE(forwarded_, before + 3 * kBytes);
}

// With a limit for what a step applies, a node also takes other inputs between two chunks.
class RepliesWithPauses : public RepliesInPieces {
 protected:
  RepliesWithPauses() : RepliesInPieces(Mode::kServe) {}
  bool Answered(int64_t one) { return cluster_.FindReplyBody(one) != nullptr; }
};

TEST_F(RepliesWithPauses, AnswersLeaveRoomForMessages) {
  const auto asked = AskMany("n1", ReadRequest{"x"});
  // The first one has a round of its own.
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return Answered(asked[1]); }));
  EXPECT_TRUE(Answered(cluster_.Send("n1", EchoRequest{"1"})));
  EXPECT_FALSE(Answered(asked.back()));
  EXPECT_TRUE(cluster_.AdvanceUntil([&] { return Answered(asked.back()); }));
}

// Otherwise a node whose clients always ask for more than a step may say would apply nothing.
TEST_F(RepliesWithPauses, AnswersLeaveRoomForEntries) {
  constexpr int64_t kWrite = 1'000;
  constexpr int64_t kLast = kWrite + kMany;
  std::vector<Input> together;
  together.emplace_back(ClientRequest{{"c1", kWrite}, PutLong(), {}});
  for (int64_t id = kWrite + 1; id <= kLast; ++id) {
    together.emplace_back(ClientRequest{{"c1", id}, RywReadRequest{"x", Index(), true, {}}, {}});
  }
  Cluster::Setup setup;
  setup.node_ids = {"n1"};
  setup.options.reply_bytes_per_step = kPerStep;
  setup.options.mode = Mode::kServe;
  setup.options.applied_bytes_per_step = 1;
  Cluster alone(setup);
  alone.Ask("n1", PutLong());
  alone.DeliverTogether("n1", std::move(together));
  EXPECT_NE(alone.FindReplyBody(kWrite), nullptr);
  EXPECT_EQ(alone.FindReplyBody(kLast), nullptr);
  EXPECT_TRUE(alone.AdvanceUntil([&] { return alone.FindReplyBody(kLast) != nullptr; }));
}

// n3 has missed 40 entries, and applies one of them in each step.
class AppliedInPieces : public ::testing::Test {
 protected:
  AppliedInPieces() : cluster_(OneInEachStep()) {
    cluster_.Write("n1", "x", "0");
    cluster_.AdvanceTime(200);
    cluster_.should_drop = [](const PeerMessage& message) {
      const auto* append = RaftMessageIn<raft::AppendEntries>(message);
      return append != nullptr && message.header.to.id == "n3" && !append->entries.empty();
    };
    for (int i = 0; i < 40; ++i) cluster_.Ask("n1", PutLong());
    cluster_.should_drop = nullptr;
  }
  static Cluster::Setup OneInEachStep() {
    Cluster::Setup setup;
    setup.options.mode = Mode::kServe;
    setup.options.applied_bytes_per_step = 1;
    setup.options.snapshot_log_bytes = 10 * kLong;
    setup.options.raft.keep_log_bytes = 0;
    return setup;
  }

  // Lets time pass until n3 has more than this to apply, between two steps.
  bool AwaitUnapplied(uint64_t entries) {
    return cluster_.AdvanceUntil([this, entries] {
      return n3().raft().commit_index().value() > n3().applied_index().value() + entries;
    });
  }
  const Server& n3() const { return cluster_.node("n3"); }

  Cluster cluster_;
};

TEST_F(AppliedInPieces, EntriesLeaveRoomForMessages) {
  ASSERT_TRUE(AwaitUnapplied(20));
  const Index applied = n3().applied_index();
  cluster_.Send("n3", StatusRequest{});
  EXPECT_EQ(n3().applied_index(), applied.Next());
  cluster_.AdvanceTime(1);
  EXPECT_EQ(n3().applied_index(), cluster_.node("n1").applied_index());
  EXPECT_EQ(n3().machine().Hash(), cluster_.node("n1").machine().Hash());
}

TEST_F(AppliedInPieces, ReadWaitsUntilCommittedEntriesAreApplied) {
  Cluster::Setup setup = OneInEachStep();
  setup.node_ids = {"n1"};
  Cluster alone(setup);
  const uint64_t first = CommitIndexOf(alone.Write("n1", "x", "0"));
  std::vector<Input> together;
  for (int64_t id = 1'000; id < 1'010; ++id) {
    together.emplace_back(ClientRequest{{"c1", id}, PutLong(), {}});
  }
  alone.DeliverTogether("n1", std::move(together));
  ASSERT_LT(alone.node("n1").applied_index(), alone.node("n1").raft().commit_index());
  const ReplyBody read = alone.RywRead("n1", "x", first + 10);
  EXPECT_EQ(ValueOf(read), Long('v'));
}

// The log could otherwise be truncated beyond what is applied.
TEST_F(AppliedInPieces, NewerSnapshotReplacesUnappliedEntries) {
  const RecoveredState recovered = cluster_.disk("n1").Recover();
  ASSERT_TRUE(recovered.snapshot);
  ASSERT_TRUE(AwaitUnapplied(30));
  ASSERT_LT(n3().applied_index(), recovered.snapshot->last_included.index);
  ASSERT_LE(recovered.snapshot->last_included.index, n3().raft().commit_index());
  cluster_.DeliverTogether("n3", {SnapshotReceived{*recovered.snapshot, recovered.machine, ""}});
  EXPECT_GE(n3().applied_index(), recovered.snapshot->last_included.index);
  cluster_.AdvanceTime(200);
  EXPECT_EQ(n3().machine().Hash(), cluster_.node("n1").machine().Hash());
}

// n3 has missed 40 short commands that read a long value.
TEST(AppliedWithOutcomes, ShortCommandsWithLongOutcomesAreAppliedInPieces) {
  Cluster::Setup setup;
  setup.options.mode = Mode::kServe;
  setup.options.applied_bytes_per_step = 400;
  Cluster cluster(setup);
  cluster.Ask("n1", PutLong());
  const protocol::Cas cas{"x", "1", "2"};
  const protocol::Txn txn{{{protocol::TxnOp::Kind::kRead, "x", ""}}};
  for (const protocol::Operation& operation :
       {protocol::Operation(cas), protocol::Operation(txn)}) {
    cluster.AdvanceTime(200);
    cluster.should_drop = [](const PeerMessage& message) {
      const auto* append = RaftMessageIn<raft::AppendEntries>(message);
      return append != nullptr && message.header.to.id == "n3" && !append->entries.empty();
    };
    for (int i = 0; i < 40; ++i) cluster.Ask("n1", WriteRequest{operation, {}});
    cluster.should_drop = nullptr;
    uint64_t applied = cluster.node("n3").applied_index().value();
    uint64_t max = 0;
    cluster.on_output = [&](const Output&) {
      const uint64_t before = std::exchange(applied, cluster.node("n3").applied_index().value());
      max = std::max(max, applied - before);
    };
    EXPECT_TRUE(cluster.AdvanceUntil(
        [&] { return cluster.node("n3").applied_index() == cluster.node("n1").applied_index(); }));
    EXPECT_GE(max, 1u);
    EXPECT_LE(max, 2u);
    cluster.on_output = nullptr;
  }
}

}  // namespace
}  // namespace tidemark::server::testing
