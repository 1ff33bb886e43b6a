// Tests the limits of a node and of its cluster: everything beyond them is refused with an error
// that says so.
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/server.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::SetLimitOk;
using protocol::StatusOk;
using protocol::StatusRequest;
using protocol::WriteRequest;

namespace {

constexpr Limits kSmall{
    .line_bytes = 1000, .key_bytes = 20, .value_bytes = 100, .answer_bytes = 300};

std::string Of(size_t bytes) { return std::string(bytes, '1'); }
protocol::TxnOp R(std::string key) { return {protocol::TxnOp::Kind::kRead, std::move(key), ""}; }
protocol::TxnOp A(std::string key, std::string value) {
  return {protocol::TxnOp::Kind::kAppend, std::move(key), std::move(value)};
}
RequestBody TxnOf(std::vector<protocol::TxnOp> ops) {
  return WriteRequest{protocol::Txn{std::move(ops)}, {}};
}

void ExpectTooLarge(const ReplyBody& body, ErrorCode code, Limit limit) {
  const Error& error = AsError(body);
  EXPECT_EQ(error.code, code) << error.text;
  EXPECT_EQ(error.reason, Reason::kTooLarge);
  EXPECT_EQ(error.limit, (protocol::TooLarge{limit, kSmall.BytesFor(limit)}));
}

// --- The cluster's ------------------------------------------------------------------------------

Cluster::Setup SmallLimits() {
  Cluster::Setup setup;
  setup.options.raft.limits = kSmall;
  return setup;
}

class ClusterLimits : public Sessions {
 protected:
  ClusterLimits() : Sessions(SmallLimits()) {}
};

TEST_F(ClusterLimits, AreStoredInTheBootstrapEntry) {
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(cluster_.node(node).machine().limits(), kSmall) << node;
    EXPECT_EQ(Log(node).configuration()->limits, kSmall) << node;
  }
}

TEST_F(ClusterLimits, OversizedRequestsAreRejectedBeforeTheLog) {
  const Index before = Log("n1").last_index();
  for (const char* node : {"n1", "n2", "n3"}) {
    ExpectTooLarge(cluster_.Write(node, "x", Of(101)), ErrorCode::kMalformed, Limit::kValue);
    ExpectTooLarge(cluster_.Write(node, Of(21), "1"), ErrorCode::kMalformed, Limit::kKey);
    ExpectTooLarge(cluster_.Ask(node, TxnOf({A("l", Of(99))})), ErrorCode::kMalformed,
                   Limit::kValue);
    const std::vector<protocol::TxnOp> many(20, R("x"));  // each has at least 17 bytes
    ExpectTooLarge(cluster_.Ask(node, TxnOf(many)), ErrorCode::kMalformed, Limit::kAnswer);
  }
  EXPECT_EQ(Log("n1").last_index(), before);
}

TEST_F(ClusterLimits, StateDependentLimitsAreCheckedAtApply) {
  cluster_.Ask("n1", TxnOf({A("l", Of(90))}));
  for (const char* node : {"n1", "n2", "n3"}) {
    ExpectTooLarge(cluster_.Ask(node, TxnOf({A("l", Of(10))})), ErrorCode::kPreconditionFailed,
                   Limit::kValue);
    ExpectTooLarge(cluster_.Ask(node, TxnOf({A("m", "1"), R("l"), R("l"), R("l")})),
                   ErrorCode::kPreconditionFailed, Limit::kAnswer);
    EXPECT_EQ(AsError(cluster_.Read(node, "m")).code, ErrorCode::kKeyMissing) << "it is undone";
  }
  cluster_.AdvanceTime(200);
  for (const char* node : {"n2", "n3"}) {
    EXPECT_EQ(cluster_.node(node).machine().Hash(), cluster_.node("n1").machine().Hash()) << node;
  }
}

TEST_F(ClusterLimits, DataLimitIsSetAtAnyNodeAndItsRefusalsAreFinal) {
  const auto set_limit = [this](const char* node, uint64_t bytes) {
    const ReplyBody reply = cluster_.Ask(node, WriteRequest{protocol::SetLimit{bytes}, {}});
    EXPECT_TRUE(std::holds_alternative<SetLimitOk>(reply)) << AsError(reply).text;
  };
  const RegisteredClient client = RegisterClient("n2");
  set_limit("n2", 1);
  EXPECT_EQ(AsError(cluster_.Ask("n2", PutWithId("10", client.Id(1)))).reason, Reason::kDataFull);
  cluster_.Kill("n1");
  AwaitSuccessor();
  EXPECT_EQ(AsError(cluster_.Ask("n3", Put("11"))).reason, Reason::kDataFull);
  const auto status = std::get<StatusOk>(cluster_.Ask("n3", StatusRequest{}));
  EXPECT_EQ(status.data_bytes, kKeyOverheadBytes + 2);
  EXPECT_EQ(status.max_data_bytes, 1u);

  set_limit("n3", 0);
  EXPECT_EQ(AsError(cluster_.Ask("n3", PutWithId("10", client.Id(1)))).reason, Reason::kDataFull);
  EXPECT_EQ(FateIn(cluster_.Ask("n3", FateRequestFor(client.Name(1)))).refusal,
            protocol::WriteFate::Refusal::kDataFull);
  EXPECT_EQ(ValueOf(cluster_.Read("n2", "x")), "0");
  EXPECT_GT(CommitIndexOf(cluster_.Ask("n2", Put("12"))), 0u);
}

TEST_F(ClusterLimits, FateReportsARefusalAtApply) {
  const RegisteredClient client = RegisterClient("n2");
  cluster_.Ask("n1", TxnOf({A("l", Of(90))}));
  const protocol::Txn append{{A("l", Of(10))}};
  for (int i = 0; i < 2; ++i) {
    ExpectTooLarge(cluster_.Ask("n2", WriteRequest{append, client.Id(1)}),
                   ErrorCode::kPreconditionFailed, Limit::kValue);
  }
  const protocol::WriteFate fated = FateIn(cluster_.Ask("n3", FateRequestFor(client.Name(1))));
  EXPECT_EQ(fated, (protocol::WriteFate{protocol::WriteFate::Kind::kRefused, 0,
                                        protocol::WriteFate::Refusal::kTooLarge}));
}

TEST_F(ClusterLimits, SurviveARestart) {
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Kill(node);
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  ASSERT_GT(CommitIndexOf(cluster_.Write("n2", "x", "1")), 0u);
  ExpectTooLarge(cluster_.Write("n2", "x", Of(101)), ErrorCode::kMalformed, Limit::kValue);
}

RecoveredState WithLimits(const Limits& limits) {
  const Member self{"n1", Incarnation(1)};
  const raft::ConfigurationEntry entry{{ClusterId(9), {self}, limits}, raft::TermStamp(7)};
  RecoveredState recovered;
  recovered.hard_state = {Term(1), self};
  recovered.log.push_back(std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(1)}, entry}));
  return recovered;
}

// --- Registrations ------------------------------------------------------------------------------

int OpeningsOf(const raft::Log& log, const NodeId& node) {
  int count = 0;
  for (Index at = log.first_index(); at <= log.last_index(); at = at.Next()) {
    const auto* body = std::get_if<raft::Payload>(&log.At(at)->body);
    if (body == nullptr) continue;
    const protocol::Command command = kv::DecodeTrusted(*body);
    const auto* opening = std::get_if<protocol::RegisterWriter>(&command.operation);
    count += opening != nullptr && opening->node == node ? 1 : 0;
  }
  return count;
}

class Openings : public Sessions {};

// n1's messages to n3 take 3 s, and n3 repeats its request every 250 ms.
TEST_F(Openings, AreAppendedOnceHoweverOftenTheyAreAskedFor) {
  cluster_.delays_for_message = [&](const PeerMessage& message) -> std::vector<Duration> {
    const bool slow = message.header.from.id == "n1" && message.header.to.id == "n3";
    return {slow ? Duration::Millis(cluster_.now_ms() / 2) : Duration()};
  };
  cluster_.AdvanceTime(4'000);
  ASSERT_EQ(cluster_.node("n3").raft().leader(), "n1");
  const int64_t asked = cluster_.Send("n3", Put("1"));
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
  EXPECT_GT(CommitIndexOf(*cluster_.FindReplyBody(asked)), 0u);
  EXPECT_EQ(OpeningsOf(Log("n1"), "n3"), 1);
}

// n3 gets its registration in a snapshot, and not as an entry.
TEST(OpeningsInASnapshot, AreUsed) {
  Cluster::Setup setup;
  setup.options.snapshot_log_bytes = 2'000;
  setup.options.raft.keep_log_bytes = 500;
  setup.options.raft.max_log_bytes = 1'000;
  setup.options.request_timeout = Duration::Millis(60'000);
  Cluster cluster(setup);
  cluster.Write("n1", "x", "0");
  cluster.AdvanceTime(200);
  cluster.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
  const int64_t asked = cluster.Send("n3", Put("1"));
  cluster.AdvanceTime(50);
  for (int i = 0; i < 200; ++i) cluster.Write("n1", "\"k\"", Of(20));
  ASSERT_EQ(OpeningsOf(cluster.node("n1").raft().log(), "n3"), 0) << "it is in the snapshot";
  EXPECT_EQ(cluster.FindReplyBody(asked), nullptr);
  cluster.should_drop = nullptr;
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(asked) != nullptr; }));
  EXPECT_GT(CommitIndexOf(*cluster.FindReplyBody(asked)), 0u);
  EXPECT_EQ(OpeningsOf(cluster.node("n1").raft().log(), "n3"), 0) << "none was needed again";
}

// The snapshot has a registration whose number is not on the disk, so an older copy has replaced
// the disk.
TEST(OpeningsInASnapshot, RevealARolledBackDisk) {
  RecoveredState recovered = WithLimits(Limits());
  const raft::ConfigurationEntry& bootstrap = *ConfigurationIn(*recovered.log[0]);
  recovered.machine = std::make_shared<kv::StateMachine>();
  recovered.machine->Configure(1, 9, Limits());
  recovered.machine->BeginTerm(1, 1, 7);
  recovered.machine->Apply(2, protocol::Command{{}, protocol::RegisterWriter{"n1", 1, 5, 0xb5}});
  recovered.log_base = {Term(1), Index(2)};
  recovered.snapshot = raft::Snapshot{recovered.log_base, bootstrap.configuration, 1, 1};
  recovered.log.clear();
  Server server({}, {{{"n1", Incarnation(1)}, {"n1"}, raft::BootId(1)}, 1, 1}, std::move(recovered),
                Time{});
  std::vector<Input> inputs;
  const Output& out = server.Step(Time{1}, inputs);
  inputs.emplace_back(BatchPersisted{out.batch_number});
  inputs.emplace_back(ClientRequest{{"c1", 1}, Put("1"), {}});
  server.Step(Time{1}, inputs);
  ASSERT_FALSE(out.is_rolled_back) << "it has not looked yet";
  inputs.clear();
  inputs.emplace_back(BatchPersisted{out.batch_number});
  server.Step(Time{2}, inputs);
  EXPECT_TRUE(out.is_rolled_back);
  EXPECT_EQ(server.machine().writers().nodes().size(), 1u) << "it opens no other";
}

}  // namespace
}  // namespace tidemark::server::testing
