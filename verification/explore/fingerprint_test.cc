// What a search relies on: copies that go on by themselves, and fingerprints that are equal for
// nodes that behave alike, and for no others.
#include "verification/explore/fingerprint.h"

#include <cstdint>
#include <set>
#include <utility>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/raft/raft.h"
#include "node/raft/testing/node_under_test.h"
#include "verification/explore/digest.h"

namespace tidemark::explore {

using raft::AppendAccepted;
using raft::AppendReply;
using raft::Body;
using raft::BootstrapEntry;
using raft::ElectionKind;
using raft::HardState;
using raft::Header;
using raft::kBootId;
using raft::kCluster;
using raft::kN1;
using raft::kN2;
using raft::MessageAdmission;
using raft::Options;
using raft::Payload;
using raft::Ping;
using raft::Pong;
using raft::Raft;
using raft::Ready;
using raft::RequestVote;
using raft::RestoredState;
using raft::Vote;

namespace {

// Timeouts that are always the same.
Options WithoutChance() {
  Options options;
  options.election_timeout_max = options.election_timeout_min;
  return options;
}

// n1, with its own chance and its own clock.
class Subject {
 public:
  explicit Subject(int64_t now_ms)
      : now_(Time{now_ms * 1000}),
        raft_({kN1, {"n1", "n2", "n3"}, kBootId}, WithoutChance(),
              RestoredState{HardState{Term(1), {}}, {}, {}, {BootstrapEntry()}}, &random_, now_) {
    Take();
  }
  Subject(const Subject& other)
      : random_(other.random_),
        now_(other.now_),
        sequence_(other.sequence_),
        raft_(CopyOf(other.raft_, &random_)) {}

  void TimeOut() {
    now_ = raft_.deadline();
    ProcessTimeouts();
  }
  void ProcessTimeouts() {
    raft_.ProcessTimeouts(now_);
    Take();
  }
  void Hear(const Member& from, Body body) {
    const Header header{from, kN1, kCluster};
    EXPECT_EQ(raft_.AdmitMessage(now_, header, &body), MessageAdmission::kAdmitted);
    raft_.HandleMessage(now_, header, std::move(body));
    Take();
  }
  void Persist() {
    raft_.OnPersisted(now_, sequence_);
    Take();
  }
  void Propose() {
    raft_.Propose(Payload("x"));
    Take();
  }
  void HearOfTerm(uint64_t term) {
    Hear(kN2, RequestVote{ElectionKind::kElection, Term(term), {Term(1), Index(1)}});
  }
  void Lead() {
    TimeOut();
    Hear(kN2, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
    Persist();
    Hear(kN2, Vote{Term(2), ElectionKind::kElection, Term(2), true});
    Persist();
  }
  void SyncTook(Duration took) {
    raft_.RecordSyncLatency(now_, took);
    Take();
  }
  void Wait(Duration time) { now_ = now_ + time; }
  Time now() const { return now_; }
  uint64_t Fingerprint() const { return FingerprintOf(raft_, now_, false); }

 private:
  void Take() {
    const Ready ready = std::exchange(*raft_.CollectReady(sequence_ + 1), Ready());
    if (!ready.records.empty()) ++sequence_;
  }

  Random random_{1};
  Time now_;
  uint64_t sequence_ = 0;
  Raft raft_;
};

TEST(Fingerprint, IsAnotherAfterEachStepOfAnElection) {
  Subject node(0);
  std::set<uint64_t> seen = {node.Fingerprint()};
  const auto is_new = [&] { return seen.insert(node.Fingerprint()).second; };
  node.TimeOut();
  EXPECT_TRUE(is_new());
  node.Hear(kN2, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
  EXPECT_TRUE(is_new());
  node.Persist();
  EXPECT_TRUE(is_new());
  node.Hear(kN2, Vote{Term(2), ElectionKind::kElection, Term(2), true});
  EXPECT_TRUE(is_new());
  node.Propose();
  EXPECT_TRUE(is_new());
  node.Hear(kN2, AppendReply{Term(2), {kBootId, Term(2), 1}, AppendAccepted{Index(2)}});
  EXPECT_TRUE(is_new());
  node.Persist();
  EXPECT_TRUE(is_new());
}

TEST(Fingerprint, DoesNotDependOnWhatTheClockShows) {
  Subject early(0);
  Subject late(5'000);
  EXPECT_EQ(early.Fingerprint(), late.Fingerprint());
  early.HearOfTerm(2);
  late.HearOfTerm(2);
  EXPECT_EQ(early.Fingerprint(), late.Fingerprint());
}

TEST(Fingerprint, CountsStepsFromTheLastOneOnDisk) {
  Subject few(0);
  few.HearOfTerm(3);
  few.Persist();
  Subject more(0);
  more.HearOfTerm(2);
  more.Persist();
  EXPECT_NE(few.Fingerprint(), more.Fingerprint());
  more.HearOfTerm(3);
  more.Persist();
  EXPECT_EQ(few.Fingerprint(), more.Fingerprint());
}

// Returns whether two copies of `node` differ after `measure` has given them different durations.
// The durations are too short to change a deadline.
template <typename Measure>
bool DependsOn(const Subject& node, Measure measure) {
  Subject quick(node);
  Subject slow(node);
  measure(quick, Duration::Millis(1));
  measure(slow, Duration::Millis(2));
  return quick.Fingerprint() != slow.Fingerprint();
}

TEST(Fingerprint, DependsOnWhatAFollowerHasMeasured) {
  const Subject follower(0);
  EXPECT_TRUE(DependsOn(follower, [](Subject& node, Duration took) { node.SyncTook(took); }));
  EXPECT_TRUE(DependsOn(follower, [](Subject& node, Duration took) {
    node.Hear(kN2, Ping{Term(1), kBootId, Time(), took});
  }));
  EXPECT_TRUE(DependsOn(follower, [](Subject& node, Duration age) {
    node.Wait(Duration::Millis(10) - age);
    node.SyncTook(Duration::Millis(1));
    node.Wait(age);
  }));
}

TEST(Fingerprint, DependsOnWhatALeaderHasMeasured) {
  Subject leader(0);
  leader.Lead();
  EXPECT_TRUE(DependsOn(leader, [](Subject& node, Duration took) {
    node.Hear(kN2, Pong{Term(2), kBootId, node.now(), took});
  }));
  EXPECT_TRUE(DependsOn(leader, [](Subject& node, Duration took) {
    node.Hear(kN2, Pong{Term(2), kBootId, node.now() - took, Duration()});
  }));
}

// The measured round trip decays, so a timeout that is computed later is shorter.
TEST(Fingerprint, DependsOnWhenALeaderLastAdaptedTheTimeout) {
  Subject leader(5'000);
  leader.Lead();
  leader.Hear(kN2, Pong{Term(2), kBootId, leader.now() - Duration::Millis(1'000), Duration()});
  // A round trip counts from the second deadline on.
  leader.ProcessTimeouts();
  leader.ProcessTimeouts();
  EXPECT_TRUE(DependsOn(leader, [](Subject& node, Duration ago) {
    node.Wait(Duration::Millis(10) - ago);
    node.ProcessTimeouts();
    node.Wait(ago);
  }));
}

TEST(Fingerprint, DependsOnWhenTheNodeLastAskedForVotes) {
  EXPECT_TRUE(DependsOn(Subject(0), [](Subject& node, Duration ago) {
    node.TimeOut();
    node.Hear(kN2, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
    node.Persist();
    node.Wait(ago);
    node.HearOfTerm(3);
  }));
}

TEST(Fingerprint, DependsOnTheTermInWhichTheNodeYieldedToACandidate) {
  const auto after_yielding_in = [](Term term) {
    Subject node(0);
    node.SyncTook(Duration::Millis(1'000));
    node.Hear(kN2, RequestVote{ElectionKind::kPreVote, term, {Term(1), Index(1)}});
    return node.Fingerprint();
  };
  EXPECT_NE(after_yielding_in(Term(2)), after_yielding_in(Term(3)));
}

TEST(Fingerprint, DependsOnHowManyElectionsHaveFailed) {
  Subject failed(0);
  failed.TimeOut();
  failed.Hear(kN2, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
  failed.Persist();
  Subject interrupted(failed);
  failed.TimeOut();
  interrupted.Wait(failed.now() - interrupted.now());
  failed.HearOfTerm(3);
  interrupted.HearOfTerm(3);
  EXPECT_NE(failed.Fingerprint(), interrupted.Fingerprint());
}

TEST(Copy, GoesOnByItself) {
  Subject original(0);
  const Subject copy(original);
  original.TimeOut();
  EXPECT_NE(original.Fingerprint(), copy.Fingerprint());
  Subject second(copy);
  second.TimeOut();
  EXPECT_EQ(original.Fingerprint(), second.Fingerprint());
}

}  // namespace
}  // namespace tidemark::explore
