// Tests where a command's session is checked, and which session its result contains.
#include "protocol/session.h"

#include <optional>

#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::ApplyResult;
using protocol::Command;
using protocol::Done;
using protocol::LogIndex;
using protocol::Registered;
using protocol::RegisterWriter;
using protocol::Session;
using protocol::SessionRefused;
using protocol::Verdict;
using protocol::Write;

namespace {

class SessionTest : public testing::Test {
 protected:
  static constexpr uint32_t kCluster = 9;

  SessionTest() {
    machine_.BeginTerm(1, 1, 11);
    machine_.Configure(1, kCluster, Limits());
    machine_.Apply(2, Command{{}, RegisterWriter{"n1", 7, 1}});
  }

  static Command AWrite(uint64_t seq, std::optional<Session> session) {
    return Command{{2, seq, 0}, Write{"1", "2"}, false, session};
  }
  static Session Here(LogIndex index) { return Session{kCluster, index, 1, 11}; }

  StateMachine machine_;
};

TEST_F(SessionTest, ResultCarriesTheTokenOfItsIndex) {
  EXPECT_EQ(machine_.Apply(3, AWrite(0, std::nullopt)), (ApplyResult{{3, Done{}}, Here(3)}));
  EXPECT_EQ(machine_.Apply(4, AWrite(1, Here(3))), (ApplyResult{{4, Done{}}, Here(4)}));
  machine_.BeginTerm(5, 4, 44);
  EXPECT_EQ(machine_.Apply(6, AWrite(2, Here(3))),
            (ApplyResult{{6, Done{}}, Session{kCluster, 6, 4, 44}}));
}

TEST_F(SessionTest, TokenOfTheWritesOwnIndexIsFromTheFuture) {
  EXPECT_EQ(machine_.Apply(3, AWrite(0, Here(3))),
            (ApplyResult{{3, SessionRefused{Verdict::kFromFuture}}, std::nullopt}));
  EXPECT_EQ(machine_.Apply(4, AWrite(1, Here(3))), (ApplyResult{{4, Done{}}, Here(4)}));
}

TEST_F(SessionTest, RejectedWriteHasNoEffectAndNoToken) {
  const ApplyResult refused{{3, SessionRefused{Verdict::kLostHistory}}, std::nullopt};
  EXPECT_EQ(machine_.Apply(3, AWrite(0, Session{kCluster, 2, 1, 12})), refused);
  EXPECT_EQ(machine_.size(), 0u);
  EXPECT_EQ(machine_.Apply(4, AWrite(1, Session{kCluster + 1, 2, 1, 11})),
            (ApplyResult{{4, SessionRefused{Verdict::kOtherCluster}}, std::nullopt}));
}

TEST_F(SessionTest, RefusalIsRememberedAndRetryGetsTheTokenOfItsOwnIndex) {
  const SessionRefused future{Verdict::kFromFuture};
  EXPECT_EQ(machine_.Apply(3, AWrite(0, Here(5))), (ApplyResult{{3, future}, std::nullopt}));
  EXPECT_EQ(machine_.Apply(4, AWrite(0, std::nullopt)), (ApplyResult{{3, future}, Here(4)}));
  machine_.Apply(5, AWrite(1, std::nullopt));
  EXPECT_EQ(machine_.Apply(6, AWrite(0, Here(5))), (ApplyResult{{3, future}, Here(6)}));
}

TEST_F(SessionTest, RetryGetsItsOutcomeEvenIfItsTokenIsNowInvalid) {
  machine_.Apply(3, AWrite(0, Here(2)));
  machine_.Configure(4, kCluster + 1, Limits());
  EXPECT_EQ(machine_.Apply(5, AWrite(0, Here(2))), (ApplyResult{{3, Done{}}, std::nullopt}));
  EXPECT_EQ(machine_.Apply(6, AWrite(1, Here(2))),
            (ApplyResult{{6, SessionRefused{Verdict::kOtherCluster}}, std::nullopt}));
}

TEST_F(SessionTest, ARetryThatHasSeenMoreThanTheStateIsNotAnsweredFromIt) {
  machine_.Apply(3, AWrite(0, Here(2)));
  EXPECT_EQ(machine_.FindStoredResult(AWrite(0, Here(4))), std::nullopt);
  machine_.Apply(4, AWrite(1, Here(3)));
  EXPECT_EQ(machine_.FindStoredResult(AWrite(0, Here(4))), (ApplyResult{{3, Done{}}, Here(4)}));
}

TEST_F(SessionTest, ARefusalIsKnownWhateverTheRetryHasSeen) {
  const SessionRefused future{Verdict::kFromFuture};
  machine_.Apply(3, AWrite(0, Here(9)));
  EXPECT_EQ(machine_.FindStoredResult(AWrite(0, Here(9))),
            (ApplyResult{{3, future}, std::nullopt}));
}

// Otherwise the client's later reads would miss what its session stands for.
TEST_F(SessionTest, RetryWithAnInvalidTokenGetsItsOutcomeButNoToken) {
  machine_.Apply(3, AWrite(0, Here(2)));
  const ApplyResult done{{3, Done{}}, std::nullopt};
  EXPECT_EQ(machine_.FindStoredResult(AWrite(0, Session{kCluster + 1, 2, 1, 11})), done);
  EXPECT_EQ(machine_.FindStoredResult(AWrite(0, Session{kCluster, 2, 1, 12})), done);
}

// After a rollback, the number may belong to another writer, whose writes have other outcomes.
TEST_F(SessionTest, NothingIsKnownOfAWriteWithAnotherKey) {
  machine_.Apply(3, AWrite(0, std::nullopt));
  Command other = AWrite(0, std::nullopt);
  EXPECT_NE(machine_.FindStoredResult(other), std::nullopt);
  other.id.secret = 1;
  EXPECT_EQ(machine_.FindStoredResult(other), std::nullopt);
}

TEST_F(SessionTest, NoTokenIsIssuedBeforeTheFirstTerm) {
  StateMachine machine;
  EXPECT_EQ(machine.Apply(1, Command{{}, RegisterWriter{"n1", 7, 1}}),
            (ApplyResult{{1, Registered{}}, std::nullopt}));
}

TEST_F(SessionTest, HashCoversClusterAndTerms) {
  StateMachine other(&machine_);
  EXPECT_EQ(machine_.Hash(), other.Hash());
  other.Configure(3, 1, Limits());
  EXPECT_NE(machine_.Hash(), other.Hash());
  StateMachine third(&machine_);
  third.BeginTerm(3, 4, 44);
  EXPECT_NE(machine_.Hash(), third.Hash());
}

}  // namespace
}  // namespace tidemark::kv
