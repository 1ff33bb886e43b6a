// Tests the binary form of a state: round trips, and bytes that were cut or changed.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/described.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "node/wire/disk/state_codec.h"
#include "protocol/command.h"

namespace tidemark::wire {
namespace {

using namespace std::string_literals;

std::string Encoded(const kv::StatePart& part) {
  std::string bytes;
  AppendStatePart(part, &bytes);
  return bytes;
}

// Decodes `bytes` in chunks of `cut`, and encodes the result again.
absl::StatusOr<std::string> Recoded(std::string_view bytes, size_t cut) {
  std::string again;
  StateReader reader([&](const kv::StatePart& part) {
    AppendStatePart(part, &again);
    return absl::OkStatus();
  });
  for (size_t at = 0; at < bytes.size(); at += cut) {
    absl::Status status = reader.Feed(bytes.substr(at, cut));
    if (!status.ok()) return status;
  }
  absl::Status status = reader.Finish();
  if (!status.ok()) return status;
  return again;
}

std::string StateErrorOf(std::string_view bytes) {
  const absl::StatusOr<std::string> again = Recoded(bytes, 7);
  if (again.ok()) return "taken";
  EXPECT_EQ(again.status().code(), absl::StatusCode::kDataLoss);
  return std::string(again.status().message());
}

std::vector<protocol::CommandResult> AllResults() {
  using Op = protocol::TxnOp;
  using Fate = protocol::WriteFate::Kind;
  std::vector<protocol::CommandResult> results = {
      protocol::Done{},
      protocol::TxnDone{},
      protocol::TxnDone{{{Op::Kind::kRead, "a", "null"}, {Op::Kind::kWrite, "b", "1"}}},
      protocol::TxnDone{{{Op::Kind::kAppend, "c", "2"}}},
      protocol::KeyMissing{},
      protocol::CasMismatch{"\"x\""},
      protocol::NotAList{"d"},
      protocol::Registered{},
      protocol::RegistrationOutdated{},
      protocol::WriterClosed{},
      protocol::OutcomeForgotten{},
      protocol::ReadsForgotten{},
      protocol::SeqReused{},
      protocol::IndexMismatch{kMaxCount, UINT32_MAX},
      protocol::DataFull{kMaxCount},
      protocol::Cancelled{},
      protocol::TooLarge{Limit::kLine, 1},
      protocol::TooLarge{Limit::kKey, 2},
      protocol::TooLarge{Limit::kValue, 3},
      protocol::TooLarge{Limit::kAnswer, kMaxLimits.answer_bytes},
  };
  for (int verdict = 1; verdict < 4; ++verdict) {
    results.emplace_back(protocol::SessionRefused{static_cast<protocol::Verdict>(verdict)});
  }
  results.emplace_back(protocol::WriteFate{Fate::kCommitted, kMaxCount});
  results.emplace_back(protocol::WriteFate{Fate::kCancelled});
  results.emplace_back(protocol::WriteFate{Fate::kUnknown});
  for (int refusal = 1; refusal < 11; ++refusal) {
    results.emplace_back(
        protocol::WriteFate{Fate::kRefused, 0, static_cast<protocol::WriteFate::Refusal>(refusal)});
  }
  return results;
}

Membership SomeMembership() {
  return {7,
          {{"n1", MemberRole::kVoter, "one:1", "one:2", ""},
           {"n2", MemberRole::kLearner, "", "", "n3"}}};
}

std::vector<kv::StatePart> AllParts() {
  std::vector<kv::StatePart> parts = {
      kv::StateHeader{9,
                      8,
                      {500, 600, 700, 800},
                      SomeMembership(),
                      {{1, 2, 3}, {4, 5, 6}},
                      1,
                      2,
                      3,
                      UINT64_MAX},
      kv::WriterPart{},
      kv::WriterPart{true, 5, {.secret = 6}, false, 0},
      kv::WriterPart{false, 6, {"n1", 7, 8, UINT64_MAX}, true, UINT64_MAX},
      kv::KeyPart{"", ""},
      kv::KeyPart{"1", "2", {3, 0, 0}},
      kv::KeyPart{"1", "2", {3, 4, 0}},
      kv::KeyPart{"1", "2", {3, 0, 5}},
      kv::StateHeader{.last_applied = 9, .versioning = kv::VersioningState{3, 77}},
      kv::StateHeader{
          .last_applied = 9, .versioning = kv::VersioningState{3, 77, 500}, .parents = {{1, 2}}},
      kv::KeyPart{"\"k\"", "[1,2]"},
  };
  for (const protocol::CommandResult& result : AllResults()) {
    parts.emplace_back(kv::OutcomePart{1, 2, {3, result}});
    parts.emplace_back(kv::OutcomePart{UINT64_MAX, std::nullopt, {UINT64_MAX, result}});
  }
  return parts;
}

TEST(State, LiesOnTheDiskLittleEndianWithItsLengthInFront) {
  EXPECT_EQ(Encoded(kv::KeyPart{"1", "22"}), "\4\x0b\0\0\0\1\0\0\0001\2\0\0\00022"s);
  EXPECT_EQ(Encoded(kv::WriterPart{true, 5, {.secret = 6}, false, 9}),
            Concat("\2\x2f\0\0\0\1\5\0\0\0\0\0\0\0"s, std::string(20, '\0'),
                   "\6\0\0\0\0\0\0\0\0\1\x9"s, std::string(7, '\0')));
  EXPECT_EQ(Encoded(kv::OutcomePart{4, std::nullopt, {5, protocol::NotAList{"1"}}}),
            "\3\x17\0\0\0\4\0\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\5\1\0\0\0001"s);
  EXPECT_EQ(Encoded(kv::StateHeader{1, 2, {256, 257, 258, 259}, {}, {{3, 4, 5}}, 6, 7, 8, 9}),
            "\1\x70\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0"
            "\0\1\0\0\0\0\0\0\1\1\0\0\0\0\0\0\2\1\0\0\0\0\0\0\3\1\0\0\0\0\0\0"
            "\0\0\0\0\0\0\0\0\0\0\0\0"  // the membership
            "\1\0\0\0\4\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\5\0\0\0"
            "\6\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\x8\0\0\0\0\0\0\0\x9\0\0\0\0\0\0\0"s);
}

TEST(State, EachPartComesBackAsItWas) {
  const std::vector<kv::StatePart> parts = AllParts();
  std::string bytes;
  for (const kv::StatePart& part : parts) AppendStatePart(part, &bytes);
  size_t next = 0;
  StateReader reader([&](const kv::StatePart& part) {
    EXPECT_EQ(part, parts[next]) << next;
    ++next;
    return absl::OkStatus();
  });
  EXPECT_EQ(reader.Feed(bytes), absl::OkStatus());
  EXPECT_EQ(reader.Finish(), absl::OkStatus());
  EXPECT_EQ(next, parts.size());
}

TEST(State, IsTakenInPiecesOfAnySize) {
  std::string bytes;
  for (const kv::StatePart& part : AllParts()) AppendStatePart(part, &bytes);
  for (size_t cut = 1; cut < 200; ++cut) {
    const absl::StatusOr<std::string> again = Recoded(bytes, cut);
    ASSERT_TRUE(again.ok()) << again.status();
    ASSERT_EQ(*again, bytes) << cut;
  }
}

TEST(State, ThatIsCutInTheMiddleOfAPartIsRefused) {
  const std::string first = Encoded(kv::KeyPart{"1", "2"});
  const std::string second = Encoded(kv::KeyPart{"3", "4"});
  for (size_t size = 1; size < second.size(); ++size) {
    EXPECT_EQ(StateErrorOf(first + second.substr(0, size)),
              Concat("the part of the state at byte ", first.size(), " is cut off: ", size,
                     " bytes of it are there"));
  }
}

TEST(State, IsRefusedWithFieldAndOffset) {
  struct Case {
    std::string bytes;
    std::string error;
  };
  const std::string kFirst = Encoded(kv::KeyPart{"", ""});
  const std::string kLimits =
      "\0\1\0\0\0\0\0\0\x10\0\0\0\0\0\0\0\x10\0\0\0\0\0\0\0\x40\0\0\0\0\0\0\0"s;
  for (const auto& [bytes, error] : std::vector<Case>{
           {"\x9\0\0\0\0"s,
            "part at byte 14: expected 1 (head) or 2 (writer) or 3 (outcome) or 4 (key), got 9"},
           {"\4\0\0\0\0"s, "key at byte 18: it takes 4 bytes, 0 are left"},
           {"\4\4\0\0\0\1\0\0\0"s, "key at byte 22: it takes 1 bytes, 0 are left"},
           {"\4\x9\0\0\0\0\0\0\0\0\0\0\0\0"s, "the end at byte 26: 1 bytes too many"},
           {Concat("\1\x3c\0\0\0"s, std::string(12, '\0'), kLimits, std::string(12, '\0'),
                   "\377\377\377\377"),
            "terms at byte 78: there is no room for 4294967295"},
           {Concat("\2\1\0\0\0"s, "\2"), "client at byte 19: expected 0 or 1, got 2"},
           {Concat("\1\x2c\0\0\0"s, std::string(44, '\0')),
            "limits.max_line_bytes at byte 38: expected an integer from 256 to 16777216, got 0"},
           {Concat("\3\x13\0\0\0"s, std::string(17, '\0'), "\xc\5"),
            "verdict at byte 37: expected 2 (token_other_cluster) or 3 (token_lost_history) or "
            "4 (token_from_future), got 5"},
       }) {
    EXPECT_EQ(StateErrorOf(kFirst + bytes), Concat("the part of the state at byte 13: ", error));
  }
}

TEST(State, OfAnEndlessLengthTakesNoMemoryBeforeItComes) {
  StateReader reader([](const kv::StatePart&) { return absl::OkStatus(); });
  EXPECT_EQ(reader.Feed("\4\377\377\377\377\1\2\3"), absl::OkStatus());
  EXPECT_EQ(reader.Finish().message(),
            "the part of the state at byte 0 is cut off: 8 bytes of it are there");
}

TEST(State, OnceRefusedStaysRefused) {
  int parts = 0;
  StateReader reader([&](const kv::StatePart&) {
    ++parts;
    return absl::InvalidArgumentError("not that one");
  });
  const std::string bytes = Encoded(kv::KeyPart{"1", "2"});
  const absl::Status refused = reader.Feed(bytes + bytes);
  EXPECT_EQ(refused, absl::DataLossError("the part of the state at byte 0: not that one"));
  EXPECT_EQ(reader.Feed(bytes), refused);
  EXPECT_EQ(reader.Finish(), refused);
  EXPECT_EQ(parts, 1);
}

// --- Whole states -------------------------------------------------------------------------------

// Returns the bytes of a state machine with all kinds of parts.
std::string StateBytes() {
  kv::StateMachine machine;
  machine.Apply(1, protocol::Command{{}, protocol::RegisterWriter{"n1", 7, 1, 0xab}});
  machine.Configure(1, 9, Limits());
  machine.ConfigureMembers(1, SomeMembership().members, true);
  machine.BeginTerm(1, 1, 11);
  const auto id = [](uint64_t seq) { return protocol::WriteId{1, seq, 2, 0xab}; };
  const std::vector<protocol::Operation> operations = {
      protocol::Write{"a", "1"},
      protocol::Write{"b", "[]"},
      protocol::RegisterClient{0xad},
      protocol::Delete{"nothing"},
      protocol::Cas{"a", "2", "3"},
      protocol::Fate{id(99).WithTag()},
      protocol::Fate{id(2).WithTag()},
      protocol::Txn{{{protocol::TxnOp::Kind::kAppend, "b", "5"}}},
      protocol::Txn{{{protocol::TxnOp::Kind::kAppend, "a", "5"}}}};
  for (uint64_t i = 0; i < operations.size(); ++i) {
    machine.Apply(i + 2, protocol::Command{id(i + 1), operations[i]});
  }
  machine.Apply(20, protocol::Command{{}, protocol::RegisterWriter{"n1", 7, 2, 0xac}});
  std::string bytes;
  std::vector<kv::StatePart> parts;
  machine.BeginSnapshot();
  while (machine.NextSnapshotParts(100, &parts)) {
    for (const kv::StatePart& part : parts) AppendStatePart(part, &bytes);
  }
  for (const kv::StatePart& part : parts) AppendStatePart(part, &bytes);
  return bytes;
}

absl::StatusOr<std::shared_ptr<kv::StateMachine>> Built(std::string_view bytes) {
  kv::StateBuilder builder;
  StateReader reader([&](const kv::StatePart& part) { return builder.Add(part); });
  absl::Status status = reader.Feed(bytes);
  if (status.ok()) status = reader.Finish();
  if (!status.ok()) return status;
  return builder.Finish();
}

TEST(WholeState, IsBuiltAgain) {
  const auto built = Built(StateBytes());
  ASSERT_TRUE(built.ok()) << built.status();
  EXPECT_EQ((*built)->Get("b"), "[5]");
  EXPECT_EQ((*built)->last_applied(), 20u);
}

TEST(WholeState, ThatIsCutAnywhereIsNone) {
  const std::string bytes = StateBytes();
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(Built(std::string_view(bytes).substr(0, size)).ok()) << size;
  }
}

// The hash does not contain the last index of the state, which its users know and compare.
TEST(WholeState, WithAnyBitChangedIsNoneOrTheSame) {
  const std::string bytes = StateBytes();
  const uint64_t hash = (*Built(bytes))->Hash();
  int taken = 0;
  for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string changed = bytes;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
    const auto built = Built(changed);
    if (!built.ok()) continue;
    ++taken;
    EXPECT_EQ((*built)->Hash(), hash) << bit;
    EXPECT_NE((*built)->last_applied(), 20u) << bit;
  }
  EXPECT_LE(taken, 64);
}

TEST(WholeState, MadeOfNoiseIsNone) {
  Random random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes(static_cast<size_t>(random.Between(0, 120)), '\0');
    for (char& c : bytes) c = static_cast<char>(random.Between(0, 5));
    EXPECT_FALSE(Built(bytes).ok());
  }
}

}  // namespace
}  // namespace tidemark::wire
