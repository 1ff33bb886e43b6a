// Pings, and timeouts that adapt (docs/internals/consensus.md, slow is not dead).
#include "node/raft/timeouts.h"

#include <cstdint>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "node/raft/raft.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

Time Second(int64_t seconds) { return Time() + Duration::Millis(seconds * 1'000); }
TimeoutRange Between(int64_t min, int64_t max) {
  return {Duration::Millis(min), Duration::Millis(max)};
}

TEST(Timeouts, AdaptToMeasuredLatencyAndRecover) {
  Timeouts timeouts(Between(250, 500));
  timeouts.RecordRoundTrip(Second(0), Duration::Millis(100));
  EXPECT_EQ(timeouts.DurableReplyTimeout(Second(0)), Between(250, 500));
  EXPECT_FALSE(timeouts.TakeEvent(Second(0)));
  timeouts.RecordOwnSync(Second(0), Duration::Millis(400));
  EXPECT_EQ(timeouts.ContactTimeout(Second(0)), Between(250, 500));
  EXPECT_EQ(timeouts.DurableReplyTimeout(Second(0)), Between(1'150, 2'300));
  EXPECT_TRUE(std::holds_alternative<TimeoutsLengthened>(timeouts.TakeEvent(Second(0)).value()));
  timeouts.RecordRoundTrip(Second(1), Duration::Millis(60'000));
  EXPECT_EQ(timeouts.ContactTimeout(Second(1)), Between(2'250, 4'500));
  EXPECT_EQ(timeouts.ContactTimeout(Second(6)), Between(1'125, 2'250));
  EXPECT_FALSE(timeouts.TakeEvent(Second(6)));
  EXPECT_EQ(timeouts.DurableReplyTimeout(Second(30)), Between(250, 500));
  EXPECT_EQ(timeouts.TakeEvent(Second(30)), Event(TimeoutsRestored{}));
  EXPECT_FALSE(timeouts.TakeEvent(Second(31)));
}

TEST(Timeouts, BackOffUntilThereIsALeader) {
  Timeouts timeouts(Between(250, 500));
  for (const int64_t min : {250, 500, 1'000, 2'000, 4'000, 5'000, 5'000}) {
    timeouts.OnElectionFailed();
    EXPECT_EQ(timeouts.DurableReplyTimeout(Time()), Between(min, 2 * min));
    EXPECT_EQ(timeouts.ContactTimeout(Time()), Between(250, 500));
  }
  timeouts.OnLeaderFound();
  EXPECT_EQ(timeouts.DurableReplyTimeout(Time()), Between(250, 500));
}

TEST(Timeouts, GrowWithEachFailedElection) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  for (int failed = 0; failed < 4; ++failed) {
    n1.Campaign();
    n1.Persist();
    if (failed < 3) n1.AdvanceTime(2'000);
  }
  n1.AdvanceTime(999);
  n1.Receive(kN2, Vote{n1.raft().term(), ElectionKind::kElection, n1.raft().term(), true});
  EXPECT_TRUE(n1.raft().is_leader());
}

TEST(Timeouts, SlowCandidateYieldsToARivalOnlyOnce) {
  const RequestVote request{ElectionKind::kPreVote, Term(2), At(1, 1)};
  NodeUnderTest n2(HardState{Term(1), {}}, {BootstrapEntry()}, kN2);
  n2.Perform([](Raft* raft, Time now) { raft->RecordSyncLatency(now, Duration::Millis(1'000)); });
  n2.AdvanceTime(500);
  n2.Receive(kN3, request);
  EXPECT_EQ(n2.raft().role(), Raft::Role::kCandidate);
  n2.Receive(kN1, request);
  EXPECT_TRUE(n2.LastMessage<Vote>()->granted);
  EXPECT_EQ(n2.raft().role(), Raft::Role::kFollower);
  EXPECT_GT(n2.raft().deadline(), Second(2));
  n2.AdvanceTime(5'000);
  n2.Receive(kN1, request);
  EXPECT_EQ(n2.raft().role(), Raft::Role::kCandidate);
}

Pong PongFor(const Ping& ping) { return {ping.term, ping.boot_id, ping.sent_at, {}}; }

TEST(Pings, AreAnsweredWithoutTheDiskAndPostponeTheElection) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, MakeAppendEntries(2, At(1, 1), {NoOpEntry(2, 2)}));
  for (int i = 0; i < 20; ++i) {
    n1.AdvanceTime(100);
    const Ping ping{Term(2), BootId(7), Second(i), {}};
    n1.Receive(kN2, ping);
    ASSERT_NE(n1.LastSent<Pong>(), nullptr);
    EXPECT_EQ(*n1.LastSent<Pong>(), PongFor(ping));
    EXPECT_EQ(n1.raft().leader(), "n2");
  }
  EXPECT_EQ(n1.LastSent<AppendReply>(), nullptr);
}

TEST(Pings, DelayStepDownButConfirmNoRead) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  n1.Persist();
  n1.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(2)}));
  const uint64_t read = n1.StartRead();
  int64_t led_ms = 0;
  for (; n1.raft().is_leader() && led_ms < 60'000; led_ms += 50) {
    n1.AdvanceTime(50);
    if (n1.LastSent<Ping>() != nullptr) n1.Receive(kN2, PongFor(*n1.LastSent<Ping>()));
  }
  EXPECT_GE(led_ms, 20'000);
  EXPECT_LE(led_ms, 21'000);
  EXPECT_FALSE(n1.IsReadConfirmed(read));
}

TEST(Pings, RepliesToAnotherBootDoNotPreventStepDown) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  for (int i = 0; i < 11; ++i) {
    n1.AdvanceTime(50);
    n1.Perform([&](Raft*, Time now) { n1.Receive(kN2, Pong{Term(2), BootId(7), now, {}}); });
  }
  EXPECT_FALSE(n1.raft().is_leader());
}

TEST(Pings, OneDelayedReplyDoesNotLengthenTimeouts) {
  for (const int64_t next_ms : {2, 1'000}) {
    NodeUnderTest n1(1, {BootstrapEntry()});
    n1.Elect();
    for (const int64_t took_ms : {int64_t{1'000}, next_ms}) {
      n1.Perform([&](Raft*, Time now) {
        n1.Receive(kN2, Pong{Term(2), kBootId, now - Duration::Millis(took_ms), {}});
      });
      n1.AdvanceTime(50);
    }
    EXPECT_EQ(n1.LastSent<Ping>()->round_trip, Duration::Millis(next_ms == 2 ? 0 : 1'000));
  }
}

TEST(Pings, FollowALongEntryAtOnce) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  for (const Member& peer : {kN2, kN3}) {
    n1.Receive(peer, MakeAppendReply(Term(2), 1, AppendAccepted{Index(2)}));
  }
  n1.Perform([](Raft* raft, Time) { raft->Propose(Payload(std::string(100'000, 'x'))); });
  n1.AdvanceTime(50);
  EXPECT_EQ(n1.CountMessages<Ping>(), 2u);
}

TEST(SlowLinks, AreNotFilledWithCopiesOfAProbe) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  n1.Perform([](Raft* raft, Time) { raft->Propose(Payload(std::string(100'000, 'x'))); });
  n1.Receive(kN3, MakeAppendReply(Term(2), 1, AppendConflict{Index(3), Term(), Index(3)}));
  ASSERT_EQ(n1.LastSent<AppendEntries>()->entries.size(), 1u);
  n1.AdvanceTime(50);
  EXPECT_EQ(n1.LastSent<AppendEntries>()->prev, At(2, 2));
  EXPECT_TRUE(n1.LastSent<AppendEntries>()->entries.empty());
}

// n3 lacks entry 3. Before n3's answer arrives, the probe is repeated three times with more
// entries.
bool EndsProbing(const Options& options, const std::vector<uint64_t>& answers,
                 bool after_empty_probe = false) {
  NodeUnderTest n1(RestoredState{HardState{Term(1), {}}, {}, {}, {BootstrapEntry()}}, options);
  n1.Elect();
  n1.Propose();
  n1.Receive(kN3, MakeAppendReply(Term(2), 1, AppendConflict{Index(3), Term(), Index(3)}));
  if (after_empty_probe) n1.Perform([](Raft* raft, Time) { raft->SendCatchUp("n3"); });
  for (const uint64_t match : answers) {
    for (int heartbeat = 0; heartbeat < 3; ++heartbeat) {
      n1.Propose();
      n1.AdvanceTime(50);
    }
    n1.Receive(kN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(match)}));
  }
  bool replicating = false;
  n1.Perform([&](Raft* raft, Time) { replicating = raft->peers().back().is_replicating(); });
  return replicating;
}

TEST(Probing, EndsWithTheAnswerToAnyProbeButNotWithAnAnswerFromBeforeTheConflict) {
  EXPECT_TRUE(EndsProbing({.accept_any_probe_reply = true}, {3}));
  EXPECT_FALSE(EndsProbing({.accept_any_probe_reply = true}, {2}));
  EXPECT_TRUE(EndsProbing({.accept_any_probe_reply = true}, {2, 3}));
  EXPECT_FALSE(EndsProbing({.accept_any_probe_reply = true}, {2}, /*after_empty_probe=*/true));
  EXPECT_TRUE(EndsProbing({.accept_any_probe_reply = true}, {3}, /*after_empty_probe=*/true));
}

TEST(Probing, OnStdinEndsOnlyWithTheAnswerToTheLatestProbe) {
  EXPECT_FALSE(EndsProbing({}, {3}));
  EXPECT_TRUE(EndsProbing({}, {6}));
}

TEST(Probing, StartsAnewWithEachConflictAndDemandsTheWholeFirstProbe) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  for (int i = 0; i < 8; ++i) n1.Propose();
  const Log& log = n1.raft().log();
  Progress peer(kN3, Index(9), Time(), Time());
  peer.OnAppendRejected({Index(9), Term(), Index(8)}, log);
  peer.OnAppendSent(/*entry_count=*/1, /*bytes=*/0, Index(), /*accept_any_probe_reply=*/true);
  peer.OnAppendRejected({Index(7), Term(), Index(3)}, log);
  peer.OnAppendSent(/*entry_count=*/7, /*bytes=*/0, Index(), /*accept_any_probe_reply=*/true);
  for (const uint64_t match : {8, 9}) {
    peer.OnAppendAccepted(Index(match), log, Index(), /*last_round=*/1);
    EXPECT_EQ(peer.is_replicating(), match == 9);
  }
}

}  // namespace
}  // namespace tidemark::raft
