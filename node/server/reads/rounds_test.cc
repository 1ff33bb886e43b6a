// One node leads twice, and messages of its first term arrive late (docs/internals/consensus.md,
// rounds). They must not confirm a read, judge a token or keep the leader from stepping down.
#include <cstdint>
#include <map>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {

using protocol::Reason;
using protocol::ReplyBody;

namespace {

using raft::AppendEntries;
using raft::AppendReply;

bool Goes(const PeerMessage& message, const char* from, const char* to) {
  return message.header.from.id == from && message.header.to.id == to;
}

using Arrivals = std::vector<Duration>;
const Arrivals kArrives = {Duration{}};
const Arrivals kKept = {};

class LeadsTwice : public Sessions {
 protected:
  LeadsTwice() : first_(Term("n1")) { EXPECT_EQ(cluster_.leader(), "n1"); }

  tidemark::Term Term(const char* node) const { return cluster_.node(node).raft().term(); }

  // Holds n1's messages to n2 for 40 rounds of its first term. n2 does not start an election
  // meanwhile.
  void HoldHeartbeats() {
    cluster_.delays_for_message = [this](const PeerMessage& message) {
      if (RaftMessageIn<raft::RequestVote>(message) != nullptr && message.header.from.id != "n1") {
        return kKept;
      }
      if (RaftMessageIn<AppendEntries>(message) == nullptr || !Goes(message, "n1", "n2")) {
        return kArrives;
      }
      held_.push_back(message);
      return kKept;
    };
    cluster_.AdvanceTime(2'000);
  }
  // The same for n2's answers.
  void HoldAnswers() {
    cluster_.delays_for_message = [this](const PeerMessage& message) {
      if (RaftMessageIn<AppendReply>(message) == nullptr || !Goes(message, "n2", "n1")) {
        return kArrives;
      }
      held_.push_back(message);
      return kKept;
    };
    cluster_.AdvanceTime(2'000);
  }
  void LeadAgain() {
    cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
    AwaitN1SteppedDown();
    cluster_.delays_for_message = [](const PeerMessage& message) {
      const bool rival =
          RaftMessageIn<raft::RequestVote>(message) != nullptr && message.header.from.id != "n1";
      return rival ? kKept : kArrives;
    };
    cluster_.Heal();
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n1").raft().is_leader(); }));
    cluster_.AdvanceTime(20);
    ASSERT_EQ(cluster_.node("n2").raft().leader(), "n1");
    ASSERT_GT(Term("n1"), first_);
  }
  // Delivers the held messages to n2, and holds its answers instead.
  void LetN2Answer() {
    std::vector<PeerMessage> answers;
    cluster_.delays_for_message = [&](const PeerMessage& message) {
      if (!Goes(message, "n2", "n1")) return kArrives;
      answers.push_back(message);
      return kKept;
    };
    for (const PeerMessage& late : held_) cluster_.Deliver("n2", late);
    ASSERT_GE(answers.size(), held_.size());
    held_ = answers;
    cluster_.delays_for_message = {};
  }
  // Cuts off n1, and lets another leader commit x = 1. Returns the index of this write.
  uint64_t Depose() {
    EXPECT_GT(held_.size(), 30u);
    cluster_.delays_for_message = {};
    CutOffLeader();
    const uint64_t index = CommitIndexOf(cluster_.Write(AwaitSuccessor(), "x", "1"));
    EXPECT_TRUE(cluster_.node("n1").raft().is_leader()) << "it does not know yet";
    return index;
  }
  // Delivers the held messages to n1 every 10 ms, and nothing else.
  void DeliverWhatWasHeld() {
    for (int i = 0; i < 12; ++i) {
      for (const PeerMessage& late : held_) cluster_.Deliver("n1", late);
      cluster_.AdvanceTime(10);
    }
  }
  void ExpectNoOldValue() {
    Depose();
    const int64_t read = cluster_.Send("n1", Get());
    DeliverWhatWasHeld();
    const ReplyBody* answer = cluster_.FindReplyBody(read);
    EXPECT_NE(answer == nullptr ? "" : ValueOf(*answer), "0");
  }
  void ExpectNoVerdict() {
    const uint64_t index = Depose();
    const int64_t read = cluster_.Send("n1", RywGet(index));
    DeliverWhatWasHeld();
    const ReplyBody* answer = cluster_.FindReplyBody(read);
    if (answer == nullptr) return;
    EXPECT_NE(AsError(*answer).reason, Reason::kTokenFromFuture) << "the token is true";
  }
  void ExpectThatItStepsDown() {
    Depose();
    for (int i = 0; i < 6; ++i) DeliverWhatWasHeld();
    EXPECT_FALSE(cluster_.node("n1").raft().is_leader()) << "nobody has followed it for 720 ms";
  }

  const tidemark::Term first_;
  std::vector<PeerMessage> held_;
};

class LateHeartbeats : public LeadsTwice {
 protected:
  LateHeartbeats() {
    HoldHeartbeats();
    LeadAgain();
    LetN2Answer();
  }
};

TEST_F(LateHeartbeats, ConfirmNoRead) { ExpectNoOldValue(); }
TEST_F(LateHeartbeats, JudgeNoToken) { ExpectNoVerdict(); }
TEST_F(LateHeartbeats, DoNotPreventStepDown) { ExpectThatItStepsDown(); }

class LateAnswers : public LeadsTwice {
 protected:
  LateAnswers() {
    HoldAnswers();
    LeadAgain();
  }
};

TEST_F(LateAnswers, ConfirmNoRead) { ExpectNoOldValue(); }
TEST_F(LateAnswers, JudgeNoToken) { ExpectNoVerdict(); }
TEST_F(LateAnswers, DoNotPreventStepDown) { ExpectThatItStepsDown(); }

// The same with another boot id: n1 is restarted in between.
class LateAnswersOfAnotherBoot : public LeadsTwice {
 protected:
  LateAnswersOfAnotherBoot() {
    HoldAnswers();
    cluster_.Restart("n1");
    cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
    cluster_.delays_for_message = [](const PeerMessage& message) {
      const bool rival =
          RaftMessageIn<raft::RequestVote>(message) != nullptr && message.header.from.id != "n1";
      return rival ? kKept : kArrives;
    };
    cluster_.AdvanceTime(1'000);
    cluster_.Heal();
    EXPECT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n1").raft().is_leader(); }));
    cluster_.AdvanceTime(20);
  }
};

TEST_F(LateAnswersOfAnotherBoot, ConfirmNoRead) { ExpectNoOldValue(); }
TEST_F(LateAnswersOfAnotherBoot, JudgeNoToken) { ExpectNoVerdict(); }
TEST_F(LateAnswersOfAnotherBoot, DoNotPreventStepDown) { ExpectThatItStepsDown(); }

// n2 asks n1 to confirm its leadership, and repeats the request when n1 leads again. The result of
// the first round must not answer the second request.
TEST_F(LeadsTwice, AQuestionAskedAgainIsNotConfirmedByAnswersToTheFirst) {
  HoldAnswers();
  LeadAgain();
  Depose();
  PeerRequest asked{7, 1, ReadIndexRequest{}};
  bool confirmed = false;
  cluster_.on_send = [&](const PeerMessage& message) {
    const auto* answer = std::get_if<PeerReply>(&message.body);
    confirmed = confirmed || (answer != nullptr && answer->boot_id == asked.boot_id &&
                              std::holds_alternative<ReadIndexReply>(answer->result));
  };
  const raft::Header header = cluster_.node("n2").raft().HeaderFor("n1");
  for (int i = 0; i < 3; ++i) {
    cluster_.Deliver("n1", {header, asked});
    DeliverWhatWasHeld();
  }
  EXPECT_FALSE(confirmed) << "n1 has been deposed, and says that it leads";
}

}  // namespace
}  // namespace tidemark::server::testing
