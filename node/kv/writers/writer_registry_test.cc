#include "node/kv/writers/writer_registry.h"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::NotAList;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::RegisterClient;
using protocol::Registered;
using protocol::RegisterWriter;
using protocol::RegistrationOutdated;
using protocol::SeqReused;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Verdict;
using protocol::WriteFate;
using protocol::WriterClosed;

namespace {

// The hash of the only operation that these tests use.
constexpr uint64_t kHash = 77;

Command Named(LogIndex writer, uint64_t seq, uint64_t first_unanswered = 0) {
  return Command{{writer, seq, first_unanswered}, Delete{"1"}};
}

class WritersTest : public testing::Test {
 protected:
  static constexpr WriterLimits kSmall{
      .max_node_writers = 3, .max_client_writers = 2, .max_outcomes_per_writer = 4};

  CommandResult Open(LogIndex index, uint64_t number, uint64_t incarnation = 7,
                     const char* node = "n1") {
    return writers_.RegisterNodeWriter(index, RegisterWriter{node, incarnation, number});
  }
  std::optional<Outcome> Lookup(LogIndex index, LogIndex writer, uint64_t seq,
                                uint64_t first_unanswered = 0) {
    return writers_.Deduplicate(index, Named(writer, seq, first_unanswered), kHash);
  }
  // Executes a write at `index`, which must be allowed, and remembers the outcome Done.
  void Execute(LogIndex index, LogIndex writer, uint64_t seq, uint64_t first_unanswered = 0) {
    const Command command = Named(writer, seq, first_unanswered);
    ASSERT_EQ(writers_.Deduplicate(index, command, kHash), std::nullopt);
    writers_.StoreOutcome(command, kHash, Outcome{index, Done{}});
  }

  static std::optional<Outcome> Did(LogIndex index) { return Outcome{index, Done{}}; }
  static std::optional<Outcome> Closed(LogIndex index) { return Outcome{index, WriterClosed{}}; }
  static std::optional<Outcome> Forgotten(LogIndex index) {
    return Outcome{index, OutcomeForgotten{}};
  }

  WriterRegistry writers_{kSmall};
};

// They are part of the protocol. If two nodes had different ones, their states would differ.
TEST(WriterLimitsTest, MatchTheProtocol) {
  const WriterLimits limits;
  EXPECT_EQ(limits.max_node_writers, 1'024u);
  EXPECT_EQ(limits.max_client_writers, 65'536u);
  EXPECT_EQ(limits.max_outcomes_per_writer, 65'536u);
  EXPECT_EQ(limits.max_outcome_bytes, 128u << 20);
}

TEST_F(WritersTest, OpenWriterExecutesANewSeq) {
  EXPECT_EQ(Open(1, 1), CommandResult(Registered{}));
  EXPECT_EQ(Lookup(2, 1, 5), std::nullopt);
}

TEST_F(WritersTest, AWriterThatNobodyOpenedIsForgotten) {
  EXPECT_EQ(Lookup(2, 1, 5), Forgotten(2));
  EXPECT_EQ(Lookup(3, 0, 0), Forgotten(3));
}

TEST_F(WritersTest, ARepeatedIdGivesTheFirstOutcomeAtTheFirstIndex) {
  Open(1, 1);
  Execute(2, 1, 5);
  EXPECT_EQ(Lookup(9, 1, 5), Did(2));
}

TEST_F(WritersTest, AnOpeningClosesLowerNumbersOfItsIncarnation) {
  Open(1, 1);
  Execute(2, 1, 5);
  EXPECT_EQ(Open(3, 2), CommandResult(Registered{}));
  EXPECT_EQ(Lookup(4, 1, 6), Closed(4));
  EXPECT_EQ(Lookup(5, 1, 5), Did(2)) << "a closed writer keeps its outcomes";
  EXPECT_EQ(Lookup(6, 3, 5), std::nullopt);
}

TEST_F(WritersTest, AnOpeningClosesNobodyElse) {
  Open(1, 1, 7, "n1");
  Open(2, 2, 8, "n1");
  Open(3, 2, 7, "n2");
  EXPECT_EQ(Lookup(4, 1, 0), std::nullopt);
  EXPECT_EQ(Lookup(5, 2, 0), std::nullopt);
  EXPECT_EQ(Lookup(6, 3, 0), std::nullopt);
}

TEST_F(WritersTest, AnOpeningIsVoidAfterAHigherNumber) {
  Open(1, 2);
  EXPECT_EQ(Open(2, 1), CommandResult(RegistrationOutdated{}));
  EXPECT_EQ(writers_.nodes().size(), 1u);
  EXPECT_EQ(Lookup(3, 1, 0), std::nullopt) << "the higher one stays open";
  EXPECT_EQ(Lookup(4, 2, 0), Forgotten(4));
}

TEST_F(WritersTest, DuplicateOpeningOpensOneWriter) {
  Open(1, 1);
  EXPECT_EQ(Open(2, 1), CommandResult(RegistrationOutdated{}));
  EXPECT_EQ(writers_.nodes().size(), 1u);
  EXPECT_EQ(Lookup(3, 1, 0), std::nullopt);
}

TEST_F(WritersTest, AcknowledgedSeqsAreDroppedAndNeverExecuted) {
  Open(1, 1);
  Execute(2, 1, 5);
  Execute(3, 1, 6);
  Execute(4, 1, 7, 6);
  EXPECT_EQ(writers_.nodes().outcome_count(), 2u);
  EXPECT_EQ(Lookup(5, 1, 5), Forgotten(5));
  EXPECT_EQ(Lookup(6, 1, 4), Forgotten(6)) << "though it never was executed";
  EXPECT_EQ(Lookup(7, 1, 6), Did(3));
}

TEST_F(WritersTest, RetriesAndClosedWritersAlsoDropAcknowledgedSeqs) {
  Open(1, 1);
  Execute(2, 1, 5);
  Execute(3, 1, 6);
  Open(4, 2);
  EXPECT_EQ(Lookup(5, 1, 6, 6), Did(3));
  EXPECT_EQ(writers_.nodes().outcome_count(), 1u);
  EXPECT_EQ(Lookup(6, 1, 5), Forgotten(6));
  EXPECT_EQ(Lookup(7, 1, 9, 9), Closed(7));
  EXPECT_EQ(writers_.nodes().outcome_count(), 0u);
}

TEST_F(WritersTest, IdBelowItsOwnFirstUnansweredIsForgotten) {
  Open(1, 1);
  EXPECT_EQ(Lookup(2, 1, 5, 6), Forgotten(2));
}

TEST_F(WritersTest, FirstUnansweredNeverFalls) {
  Open(1, 1);
  Execute(2, 1, 9, 9);
  EXPECT_EQ(Lookup(3, 1, 8, 2), Forgotten(3));
}

TEST_F(WritersTest, TooManyOutcomesDropTheLowestSeq) {
  Open(1, 1);
  for (uint64_t seq = 10; seq < 15; ++seq) Execute(seq, 1, seq);
  EXPECT_EQ(writers_.nodes().outcome_count(), 4u);
  EXPECT_EQ(Lookup(20, 1, 10), Forgotten(20));
  EXPECT_EQ(Lookup(21, 1, 3), Forgotten(21)) << "below what was dropped";
  EXPECT_EQ(Lookup(22, 1, 11), Did(11));
}

TEST_F(WritersTest, ALateLowSeqIsExecutedOnceAndIsTheFirstToGo) {
  Open(1, 1);
  for (uint64_t seq = 10; seq < 14; ++seq) Execute(seq, 1, seq);
  Execute(20, 1, 3);
  EXPECT_EQ(Lookup(21, 1, 3), Forgotten(21));
  EXPECT_EQ(Lookup(22, 1, 10), Did(10));
  EXPECT_EQ(Lookup(23, 1, 4), std::nullopt);
}

TEST_F(WritersTest, TheHighestSeqIsLikeAnyOther) {
  Open(1, 1);
  Execute(2, 1, UINT64_MAX);
  for (uint64_t seq = 10; seq < 15; ++seq) Execute(seq, 1, seq);
  EXPECT_EQ(Lookup(20, 1, UINT64_MAX, UINT64_MAX), Did(2));
  EXPECT_EQ(writers_.nodes().outcome_count(), 1u);
}

TEST_F(WritersTest, TooManyWritersDropTheOldestByLogPosition) {
  Open(1, 1, 7);
  Open(2, 1, 8);
  Execute(3, 1, 0);
  Open(4, 2, 7);
  Open(5, 1, 9);
  EXPECT_EQ(writers_.nodes().size(), 3u);
  EXPECT_EQ(Lookup(6, 1, 0), Forgotten(6));
  EXPECT_EQ(Lookup(7, 2, 0), std::nullopt);
  EXPECT_EQ(Open(8, 1, 7), CommandResult(RegistrationOutdated{}))
      << "a later number is still remembered";
}

TEST_F(WritersTest, AnIncarnationThatIsForgottenMayOpenAnyNumber) {
  Open(1, 5, 7);
  for (LogIndex index = 2; index < 5; ++index) Open(index, 1, index + 100);
  EXPECT_EQ(Open(5, 5, 7), CommandResult(Registered{}));
  EXPECT_EQ(Lookup(6, 1, 0), Forgotten(6));
  EXPECT_EQ(Lookup(7, 5, 0), std::nullopt);
}

TEST_F(WritersTest, IdCannotBeReusedForAnotherOperation) {
  Open(1, 1);
  Execute(2, 1, 5);
  Execute(3, 1, 6);
  const uint64_t hash = writers_.Hash(0);
  EXPECT_EQ(writers_.Deduplicate(4, Named(1, 6, 6), kHash + 1), (Outcome{4, SeqReused{}}));
  EXPECT_EQ(writers_.Hash(0), hash) << "whoever mixes up its ids may be wrong about answers, too";
  EXPECT_EQ(Lookup(5, 1, 6), Did(3));
}

TEST_F(WritersTest, IdWithAWrongKeyIsUnknownAndReleasesNothing) {
  writers_.RegisterNodeWriter(1, RegisterWriter{"n1", 7, 1, 0xab});
  writers_.RegisterClientWriter(2, RegisterClient{0xcd});
  for (const bool of_client : {false, true}) {
    Command own = Named(of_client ? 2 : 1, 5);
    own.has_client_write_id = of_client;
    own.id.secret = of_client ? 0xcd : 0xab;
    ASSERT_EQ(writers_.Deduplicate(3, own, kHash), std::nullopt);
    writers_.StoreOutcome(own, kHash, Outcome{3, Done{}});
    const uint64_t hash = writers_.Hash(0);
    for (const uint64_t key :
         {uint64_t{0}, own.id.secret ^ 1, uint64_t{of_client ? 0xabu : 0xcdu}}) {
      Command other = own;
      other.id.secret = key;
      EXPECT_EQ(writers_.Deduplicate(4, other, kHash), Forgotten(4))
          << "nor is it told what happened";
      EXPECT_EQ(writers_.Deduplicate(5, other, kHash + 1), Forgotten(5));
      other.id.seq = other.id.first_unanswered = 9;
      EXPECT_EQ(writers_.Deduplicate(6, other, kHash), Forgotten(6));
    }
    EXPECT_EQ(writers_.Hash(0), hash);
    EXPECT_EQ(writers_.Deduplicate(7, own, kHash), Did(3));
  }
}

TEST_F(WritersTest, HashCoversWriterSecrets) {
  const auto after = [](uint64_t node, uint64_t client) {
    WriterRegistry writers(WriterLimits{});
    writers.RegisterNodeWriter(1, RegisterWriter{"n1", 7, 1, node});
    writers.RegisterClientWriter(2, RegisterClient{client});
    return writers.Hash(0);
  };
  EXPECT_NE(after(1, 1), after(2, 1));
  EXPECT_NE(after(1, 1), after(1, 2));
}

TEST_F(WritersTest, ClientsAndNodesDoNotWriteUnderEachOthersNames) {
  Open(1, 1);
  writers_.RegisterClientWriter(2, RegisterClient{});
  Command command = Named(2, 5);
  EXPECT_EQ(writers_.Deduplicate(3, command, kHash), Forgotten(3));
  command.has_client_write_id = true;
  EXPECT_EQ(writers_.Deduplicate(4, command, kHash), std::nullopt);
  writers_.StoreOutcome(command, kHash, Outcome{4, Done{}});
  EXPECT_EQ(writers_.Deduplicate(5, command, kHash), Did(4));
  command.id.writer = 1;
  EXPECT_EQ(writers_.Deduplicate(6, command, kHash), Forgotten(6));
}

TEST_F(WritersTest, TooManyClientsDropTheOldestClientAndNoNode) {
  Open(1, 1);
  for (LogIndex index = 2; index < 5; ++index) {
    writers_.RegisterClientWriter(index, RegisterClient{});
  }
  EXPECT_EQ(writers_.clients().size(), 2u);
  EXPECT_EQ(writers_.clients().Find(2), nullptr);
  EXPECT_NE(writers_.clients().Find(3), nullptr);
  EXPECT_EQ(writers_.nodes().size(), 1u);
}

TEST_F(WritersTest, ANodesOpeningClosesNoClient) {
  writers_.RegisterClientWriter(1, RegisterClient{});
  writers_.RegisterNodeWriter(2, RegisterWriter{"", 0, 0});
  Command command = Named(1, 5);
  command.has_client_write_id = true;
  EXPECT_EQ(writers_.Deduplicate(3, command, kHash), std::nullopt);
}

// There is room for three outcomes of 160 bytes.
class WritersBytesTest : public WritersTest {
 protected:
  WritersBytesTest() { writers_ = WriterRegistry({.max_outcome_bytes = 500}); }
};

TEST_F(WritersBytesTest, TooManyBytesDropTheOldestWriterWhole) {
  Open(1, 1, 7);
  Open(2, 1, 8);
  Execute(3, 1, 0);
  Execute(4, 1, 1);
  Execute(5, 2, 0);
  EXPECT_EQ(writers_.nodes().bytes(), 480u);
  Execute(6, 2, 1);
  EXPECT_EQ(writers_.nodes().bytes(), 320u);
  EXPECT_EQ(Lookup(7, 1, 1), Forgotten(7));
  EXPECT_EQ(Lookup(8, 2, 0), Did(5));
}

TEST_F(WritersBytesTest, AnOldestWriterThatHasJustWrittenDropsItsLowest) {
  Open(1, 1, 7);
  Open(2, 1, 8);
  Execute(3, 2, 0);
  Execute(4, 1, 0);
  Execute(5, 1, 1);
  Execute(6, 1, 2);
  EXPECT_EQ(Lookup(7, 1, 0), Forgotten(7));
  EXPECT_EQ(Lookup(8, 1, 1), Did(5));
  EXPECT_EQ(Lookup(9, 2, 0), Did(3));
}

TEST_F(WritersBytesTest, WritersWithoutOutcomesAreEvictedInLogOrder) {
  for (LogIndex index = 1; index <= 3; ++index) Open(index, 1, index);
  Execute(4, 2, 0);
  Execute(5, 2, 1);
  Execute(6, 3, 0);
  Execute(7, 3, 1);
  EXPECT_EQ(writers_.nodes().size(), 1u) << "1 went for nothing, 2 made room";
  EXPECT_EQ(Lookup(8, 3, 0), Did(6));
}

TEST_F(WritersBytesTest, OversizedOutcomeIsDroppedImmediately) {
  Open(1, 1);
  Execute(2, 1, 5);
  writers_.StoreOutcome(Named(1, 6), kHash, Outcome{3, CasMismatch{std::string(400, '1')}});
  EXPECT_EQ(writers_.nodes().bytes(), 0u);
  EXPECT_EQ(Lookup(4, 1, 6), Forgotten(4));
  EXPECT_EQ(Lookup(5, 1, 7), std::nullopt);
}

TEST_F(WritersBytesTest, ClientsHaveASeparateByteLimit) {
  Open(1, 1);
  writers_.RegisterClientWriter(2, RegisterClient{});
  for (uint64_t seq = 0; seq < 3; ++seq) {
    Execute(3 + seq, 1, seq);
    Command command = Named(2, seq);
    command.has_client_write_id = true;
    writers_.StoreOutcome(command, kHash, Outcome{3 + seq, Done{}});
  }
  EXPECT_EQ(writers_.nodes().outcome_count(), 3u);
  EXPECT_EQ(writers_.clients().outcome_count(), 3u);
}

TEST_F(WritersTest, TheHashCoversEverythingThatIsRemembered) {
  const uint64_t empty = writers_.Hash(0);
  EXPECT_NE(writers_.Hash(1), empty);
  Open(1, 1);
  const uint64_t opened = writers_.Hash(0);
  EXPECT_NE(opened, empty);
  Execute(2, 1, 5);
  const uint64_t executed = writers_.Hash(0);
  EXPECT_NE(executed, opened);
  Lookup(3, 1, 5, 6);
  const uint64_t dropped = writers_.Hash(0);
  EXPECT_NE(dropped, opened) << "seq 5 was executable then and is not now";
  Open(4, 2);
  EXPECT_NE(writers_.Hash(0), dropped);
}

TEST_F(WritersTest, TheHashTellsOutcomesApart) {
  const auto after = [](const Outcome& outcome) {
    WriterRegistry writers(WriterLimits{});
    writers.RegisterNodeWriter(1, RegisterWriter{"n1", 7, 1});
    writers.StoreOutcome(Named(1, 5), kHash, outcome);
    return writers.Hash(0);
  };
  const TxnOp read{TxnOp::Kind::kRead, "1", "2"};
  const Outcome all[] = {
      {2, Done{}},
      {3, Done{}},
      {2, KeyMissing{}},
      {2, CasMismatch{"1"}},
      {2, CasMismatch{"2"}},
      {2, NotAList{"1"}},
      {2, TooLarge{Limit::kValue, 7}},
      {2, TooLarge{Limit::kValue, 8}},
      {2, TooLarge{Limit::kKey, 8}},
      {2, TxnDone{}},
      {2, TxnDone{{read}}},
      {2, TxnDone{{read, read}}},
      {2, TxnDone{{{TxnOp::Kind::kRead, "1", "3"}}}},
      {2, TxnDone{{{TxnOp::Kind::kWrite, "1", "2"}, read}}},
      {2, Registered{}},
      {2, Cancelled{}},
      {2, SessionRefused{Verdict::kLostHistory}},
      {2, SessionRefused{Verdict::kFromFuture}},
      {2, WriteFate{}},
      {2, WriteFate{WriteFate::Kind::kCommitted, 1}},
      {2, WriteFate{WriteFate::Kind::kCommitted, 2}},
      {2, WriteFate{WriteFate::Kind::kRefused, 0, WriteFate::Refusal::kNotAList}},
      {2, WriteFate{WriteFate::Kind::kRefused, 0, WriteFate::Refusal::kKeyMissing}}};
  for (const Outcome& a : all) {
    for (const Outcome& b : all) EXPECT_EQ(after(a) == after(b), a == b);
  }
}

TEST_F(WritersTest, HashCoversOperationsAndTheirWriters) {
  const auto after = [](bool of_client, uint64_t operation_hash) {
    WriterRegistry writers(WriterLimits{});
    writers.RegisterNodeWriter(1, RegisterWriter{"", 0, 0});
    writers.RegisterClientWriter(2, RegisterClient{});
    Command command = Named(of_client ? 2 : 1, 5);
    command.has_client_write_id = of_client;
    writers.StoreOutcome(command, operation_hash, Outcome{3, Done{}});
    return writers.Hash(0);
  };
  EXPECT_NE(after(false, 1), after(false, 2));
  EXPECT_NE(after(true, 1), after(true, 2));
  EXPECT_NE(after(false, 1), after(true, 1));
}

// The sums are updated step by step. They must equal those of a new set that contains the same.
TEST_F(WritersTest, IncrementalHashEqualsAFreshOne) {
  Open(1, 1);
  for (uint64_t seq = 0; seq < 50; ++seq) Execute(2 + seq, 1, seq, seq / 2);
  Lookup(90, 1, 49, 48);

  WriterRegistry fresh(kSmall);
  fresh.RegisterNodeWriter(1, RegisterWriter{"n1", 7, 1});
  fresh.Deduplicate(90, Named(1, 49, 48), kHash);
  fresh.StoreOutcome(Named(1, 49), kHash, Outcome{51, Done{}});
  fresh.StoreOutcome(Named(1, 48), kHash, Outcome{50, Done{}});
  EXPECT_EQ(writers_.Hash(3), fresh.Hash(3));
}

}  // namespace
}  // namespace tidemark::kv
