#include "node/wire/peer/frame.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/byte_fields.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/raft/messages.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/consensus_fields.h"
#include "node/wire/peer/messages.h"
#include "node/wire/peer/peer_request_fields.h"
#include "node/wire/testing/random_messages.h"
#include "node/wire/testing/sealed_frame.h"
#include "protocol/command_fields.h"

namespace tidemark::wire {
namespace {

constexpr size_t kMax = size_t{1} << 30;

std::string FrameOf(const server::PeerMessage& message) {
  std::string frame;
  AppendFrame(message, kNewestPeerVersion, &frame);
  return frame;
}

std::string ErrorOf(const absl::StatusOr<server::PeerMessage>& message) {
  return message.ok() ? "taken" : std::string(message.status().message());
}

// Returns frames of each kind, in each shape that random messages of this kind have.
std::vector<std::string> FramesOfEveryKind(uint64_t seed) {
  Random random(seed);
  std::set<std::pair<uint8_t, size_t>> seen;
  std::vector<std::string> frames;
  for (int i = 0; i < 5000; ++i) {
    std::string frame = FrameOf(RandomPeerMessage(&random));
    if (frame.size() > 600 || !seen.emplace(frame[4], frame.size() / 32).second) continue;
    frames.push_back(std::move(frame));
  }
  return frames;
}

TEST(Frame, ComesBackAsItWasSent) {
  Random random(1);
  std::set<uint8_t> kinds;
  std::string stream;
  for (int i = 0; i < 20000; ++i) {
    const server::PeerMessage message = RandomPeerMessage(&random);
    stream.clear();
    AppendFrame(message, kNewestPeerVersion, &stream);
    const std::string frame = stream;
    AppendFrame(message, kNewestPeerVersion, &stream);
    ASSERT_EQ(stream, frame + frame);
    ASSERT_EQ(FrameLength(stream, kMax).value_or(0), frame.size());
    ASSERT_EQ(WithValidChecksum(frame), frame);
    const absl::StatusOr<server::PeerMessage> decoded = DecodeFrame(frame);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    ASSERT_TRUE(AreMessagesEqual(message, *decoded)) << LabelOfBody(message.body).name;
    ASSERT_EQ(FrameOf(*decoded), frame);
    kinds.insert(static_cast<uint8_t>(frame[4]));
  }
  EXPECT_EQ(kinds.size(), PeerMessageKinds().size());
}

TEST(Frame, TellsItsLengthFromFourBytes) {
  Random random(2);
  const std::string frame = FrameOf(RandomPeerMessage(&random));
  for (size_t size = 0; size < frame.size(); ++size) {
    const absl::StatusOr<size_t> length = FrameLength(frame.substr(0, size), kMax);
    EXPECT_EQ(length.value_or(1), size < 4 ? 0 : frame.size());
  }
  EXPECT_EQ(FrameLength(frame, frame.size()).value_or(0), frame.size());
  EXPECT_EQ(FrameLength(frame, frame.size() - 1).status(),
            absl::InvalidArgumentError(
                Concat("length: expected 14 to ", frame.size() - 1, " bytes, got ", frame.size())));
  EXPECT_EQ(FrameLength(std::string(4, '\0'), 100).status(),
            absl::InvalidArgumentError("length: expected 14 to 100 bytes, got 0"));
}

TEST(Frame, WithAnyBitChangedIsRefused) {
  for (const std::string& frame : FramesOfEveryKind(3)) {
    for (size_t bit = 0; bit < 8 * frame.size(); ++bit) {
      std::string changed = frame;
      changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
      ASSERT_FALSE(DecodeFrame(changed).ok()) << bit;
    }
  }
}

TEST(Frame, CutAnywhereIsRefused) {
  for (const std::string& frame : FramesOfEveryKind(4)) {
    ASSERT_TRUE(DecodeFrame(frame).ok());
    for (size_t size = 0; size < frame.size(); ++size) {
      ASSERT_FALSE(DecodeFrame(frame.substr(0, size)).ok());
      // This is also true if the sender has computed the right checksum, unless it has left out
      // fields that take no room when they are absent.
      if (frame.compare(size, sizeof kPresenceMark, std::string(sizeof kPresenceMark, '\xff')) ==
          0) {
        continue;
      }
      ASSERT_FALSE(size >= kFrameHeaderBytes &&
                   DecodeFrame(WithValidChecksum(frame.substr(0, size))).ok());
    }
  }
}

// For 10,000,000 frames: --test_env=CHANGED_FRAMES=10000000.
int64_t FramesToChange() {
  const char* const frames = std::getenv("CHANGED_FRAMES");
  return frames == nullptr ? 100000 : std::strtoll(frames, nullptr, 10);
}

void Change(Random* random, std::string* frame) {
  constexpr std::string_view kOdd("\0\1\2\x7f\x80\xff", 6);
  const auto at = static_cast<size_t>(
      random->Between(kFrameHeaderBytes, static_cast<int64_t>(frame->size()) - 1));
  const char odd = kOdd[random->Next() % kOdd.size()];
  switch (random->Between(0, 4)) {
    case 0:
      (*frame)[at] = odd;
      break;
    case 1:
      (*frame)[at] = static_cast<char>((*frame)[at] ^ (1 << random->Between(0, 7)));
      break;
    case 2:
      frame->insert(at, 1, odd);
      break;
    case 3:
      frame->erase(at, 1 + random->Next() % 4);
      break;
    default:
      (*frame)[4] = static_cast<char>(
          PeerMessageKinds()[random->Next() % PeerMessageKinds().size()].label.number);
  }
}

// If a changed frame is valid, encoding the message gives the same bytes, because each message has
// only one form.
TEST(Frame, ChangedAndSealedAgainIsRefusedOrMeansWhatItSays) {
  const std::vector<std::string> frames = FramesOfEveryKind(5);
  Random random(5);
  const int64_t to_change = FramesToChange();
  int64_t taken = 0;
  for (int64_t i = 0; i < to_change && !::testing::Test::HasFailure(); ++i) {
    std::string frame = frames[random.Next() % frames.size()];
    do {
      Change(&random, &frame);
    } while (frame.size() > kFrameHeaderBytes && random.Next() % 4 == 0);
    frame = WithValidChecksum(std::move(frame));
    const absl::StatusOr<server::PeerMessage> decoded = DecodeFrame(frame);
    if (!decoded.ok()) continue;
    ++taken;
    EXPECT_EQ(FrameOf(*decoded), frame) << LabelOfBody(decoded->body).name;
  }
  // There were enough valid and invalid frames.
  EXPECT_GT(taken, to_change / 10);
  EXPECT_LT(taken, to_change / 10 * 9);
}

// --- Words --------------------------------------------------------------------------------------

template <typename Cases>
std::string NumbersOf(const Cases& cases) {
  const CaseLabels words = cases.words();
  std::string text;
  for (size_t i = 0; i < words.names.size(); ++i) {
    ConcatTo(&text, i == 0 ? "" : ", ", words.numbers[i], " ", words.names[i]);
  }
  return text;
}

// Nodes of two releases understand each other, and logs can be read by later ones. If this fails,
// add new words at the end, with new numbers, and change nothing else.
TEST(Frame, HasTheseNumbersForGood) {
  EXPECT_EQ(NumbersOf(raft::kElectionKinds), "1 pre_vote, 2 election, 3 bootstrap, 4 transfer");
  EXPECT_EQ(NumbersOf(raft::kEntryBodies), "1 no_op, 2 configuration, 3 command");
  EXPECT_EQ(NumbersOf(server::kRefusalReasons),
            "1 no_room, 2 overloaded, 3 older_member, 4 no_quorum");
  EXPECT_EQ(NumbersOf(kMemberRoles), "1 voter, 2 learner");
  EXPECT_EQ(NumbersOf(kLimits),
            "1 max_line_bytes, 2 max_key_bytes, 3 max_value_bytes, 4 max_answer_bytes");
  EXPECT_EQ(NumbersOf(protocol::kVerdicts),
            "2 token_other_cluster, 3 token_lost_history, 4 token_from_future");
  EXPECT_EQ(NumbersOf(protocol::kTxnOpKinds),
            "1 r, 2 w, 3 append, 4 if_index, 5 add, 6 delete, 7 set_ttl, 8 set_ttl_if_none, 9 "
            "w_keep_ttl");
  EXPECT_EQ(NumbersOf(protocol::kMemberChangeKinds),
            "1 add, 2 remove, 3 replace, 4 promote, 5 demote");
  EXPECT_EQ(NumbersOf(protocol::kFateKinds), "1 committed, 2 refused, 3 cancelled, 4 unknown");
  EXPECT_EQ(NumbersOf(protocol::kWriteRefusals),
            "2 key_missing, 3 cas_mismatch, 4 not_a_list, 5 token_other_cluster, "
            "6 token_lost_history, 7 token_from_future, 8 too_large, 9 membership_refused, "
            "10 index_mismatch, 11 data_full, 12 not_an_integer, 13 overflow");
  EXPECT_EQ(NumbersOf(protocol::kMemberRefusals),
            "1 is_member, 2 no_member, 3 last_voter, 4 changed_since, 5 too_many");
  EXPECT_EQ(NumbersOf(protocol::kResults),
            "1 done, 2 txn_done, 3 key_missing, 4 cas_mismatch, 5 not_a_list, 6 opened, "
            "7 opening_void, 8 writer_closed, 9 outcome_forgotten, 10 seq_reused, 11 cancelled, "
            "12 session_refused, 13 fated, 14 too_large, 15 member_refused, 16 reads_forgotten, "
            "17 index_mismatch, 18 data_full, 19 add_refused");
}

// --- Errors -------------------------------------------------------------------------------------

const raft::Header kHeader{{"n1", Incarnation(1)}, {"n2", Incarnation(2)}, {}};

std::string RefusalOf(const raft::Body& body) {
  return ErrorOf(DecodeFrame(FrameOf({kHeader, body})));
}

raft::EntryRef NoOpAt(uint64_t term, uint64_t index) {
  return std::make_shared<const raft::Entry>(raft::Entry{{Term(term), Index(index)}, raft::NoOp{}});
}

TEST(Frame, IsRefusedForTheFieldThatIsWrong) {
  const raft::LogPosition seventh{Term(3), Index(7)};
  const auto vote = [](uint64_t term, raft::LogPosition last) {
    return RefusalOf(raft::RequestVote{raft::ElectionKind::kElection, Term(term), last});
  };
  EXPECT_EQ(vote(3, seventh), "taken");
  EXPECT_EQ(vote(2, seventh),
            "request_vote: last_term at byte 71: expected at most the message's term 2, got 3");
  EXPECT_EQ(vote(3, {Term(3), Index(0)}),
            "request_vote: last_term at byte 71: expected 0 for index 0, got 3");
  // With `number` in place of the last entry's term (at byte 127) or index.
  const auto append = [&](size_t at, uint8_t number) {
    std::string frame =
        FrameOf({kHeader, raft::Body(raft::AppendEntries{
                              Term(4), seventh, {NoOpAt(3, 8), NoOpAt(4, 9)}, {}, 1, {}})});
    frame[at] = static_cast<char>(number);
    return ErrorOf(DecodeFrame(WithValidChecksum(std::move(frame))));
  };
  EXPECT_EQ(append(127, 3), "taken");
  EXPECT_EQ(append(135, 10), "append_entries: entries.index at byte 143: expected 9, got 10");
  EXPECT_EQ(append(127, 2),
            "append_entries: entries.term at byte 143: expected a term from 3 to 4, got 2");
  EXPECT_EQ(RefusalOf(raft::BootstrapWanted{{"n2", "n1"}}),
            "bootstrap_wanted: node_ids at byte 62: expected names in order, each once");
}

TEST(Frame, OfAnUnknownVersionOrKindIsRefusedByItsNumber) {
  std::string frame = FrameOf({kHeader, raft::Body(raft::NewerTerm{Term(4)})});
  frame[5] = 9;
  EXPECT_EQ(ErrorOf(DecodeFrame(WithValidChecksum(frame))), "version: expected 4 to 4, got 9");
  frame[5] = 3;
  EXPECT_EQ(ErrorOf(DecodeFrame(WithValidChecksum(frame))), "version: expected 4 to 4, got 3");
  frame[5] = 4;
  frame[4] = 0;
  EXPECT_EQ(ErrorOf(DecodeFrame(WithValidChecksum(frame))),
            "kind: expected one of version 4, got 0");
}

}  // namespace
}  // namespace tidemark::wire
