#include "node/log_messages/server_notices.h"

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::log_messages {
namespace {

using logging::Level;

constexpr ClusterId kOurs(0xabc);
constexpr ClusterId kTheirs(0xdef);

struct Case {
  server::Event event;
  Level level;
  std::string_view text;  // the beginning of the text, or all of it if that names a node to replace
};

// Not an initializer list: for a list of this many variants, g++ needs gigabytes of memory.
std::vector<Case> MakeCases() {
  std::vector<Case> cases;
  const auto add = [&cases](server::Event event, Level level, std::string_view text) {
    cases.push_back({std::move(event), level, text});
  };
  add(raft::BecameLeader{Term(2), Index(7)}, Level::kInfo, "n1 leads in term 2 from index 7");
  add(raft::SteppedDown{Term(2), raft::SteppedDown::Reason::kNoMajority}, Level::kInfo,
      "n1 no longer leads in term 2: no majority has answered for an election timeout");
  using Why = raft::SteppedDown::Reason;
  for (const auto& [reason, text] : std::vector<std::pair<Why, std::string_view>>{
           {Why::kNewerTerm, "n1 no longer leads in term 2: a newer term has begun"},
           {Why::kDiskHangs, "n1 no longer leads in term 2: its disk hangs"},
           {Why::kRolledBack, "n1 no longer leads in term 2: its disk was rolled back"},
           {Why::kStateDiffers, "n1 no longer leads in term 2: a majority has another state"},
           {Why::kNoLongerVoter, "n1 no longer leads in term 2: it has no vote any more"},
           {Why::kContradictsCommit,
            "n1 no longer leads in term 2: its log contradicts what is committed"}}) {
    add(raft::SteppedDown{Term(2), reason}, Level::kInfo, text);
  }
  add(raft::StartedFollowing{"n2", Term(3)}, Level::kInfo, "n1 follows n2 in term 3");
  add(raft::LeaderReelected{"n2", Term(5)}, Level::kInfo,
      "n1 still follows n2, which was elected again, in term 5");
  add(raft::LostLeader{"n2", std::nullopt}, Level::kInfo,
      "n1 follows nobody: its leader was n2, and it was not heard for an election timeout");
  add(raft::LostLeader{"n2", Term(6)}, Level::kInfo,
      "n1 follows nobody: its leader was n2, and term 6 has begun");
  add(raft::TransferStarted{"n2", Term(3)}, Level::kInfo,
      "n1 hands its leadership of term 3 over to n2");
  add(raft::TransferFailed{"n2", Term(3)}, Level::kWarning,
      "n1 goes on leading in term 3: n2 has not taken over within an election timeout");
  add(raft::BootstrappingCluster{kOurs, {"n1", "n2"}}, Level::kInfo,
      "n1 bootstraps cluster 00000abc of [n1, n2]");
  add(raft::WaitingForBootstrap{{"n1", "n2", "n3"}, {"n2"}, {"n3"}, "n1"}, Level::kWarning,
      "the cluster of [n1, n2, n3] is not bootstrapped yet, which needs an answer from each node: "
      "n1 has no answer from n2; check that they run and that messages reach them: n3 "
      "refused; the log there says why");
  add(raft::WaitingForBootstrap{{"n0", "n1", "n2"}, {}, {}, "n0"}, Level::kWarning,
      "the cluster of [n0, n1, n2] is not bootstrapped yet, which needs an answer from each node: "
      "n1 has agreed, and n0 waits for another node");
  add(raft::BootstrapRequestRefused{"n2"}, Level::kWarning,
      "n2 asked n1 to bootstrap a cluster, but n1 has a log already");
  add(raft::NodeIdsDiffer{"n2", {"n1", "n2"}, {"n1", "n2", "n3"}}, Level::kError,
      "n2 wants to bootstrap a cluster of [n1, n2], but n1 was started for [n1, n2, n3]");
  add(raft::RefusedOtherCluster{"n2", kTheirs, kOurs}, Level::kError,
      "refused a message from n2: it belongs to cluster 00000def, and n1 to 00000abc");
  add(raft::RefusedByOtherCluster{"n2"}, Level::kError, "n2 refuses the messages of n1");
  add(raft::RefusedTerm{"n2", Term(900), Term(3), raft::RefusedTerm::Reason::kTooFarAhead},
      Level::kError,
      "refused a message from n2 of term 900: n1 is in term 3, and no cluster gets that far at "
      "once. If this goes on, stop n2, empty its data directory and let it join again");
  add(raft::RefusedTerm{"n2", Term(900), Term(3), raft::RefusedTerm::Reason::kTooHigh},
      Level::kError,
      "refused a message from n2 of term 900: n1 is in term 3, and no cluster reaches such a term");
  add(raft::RefusedSecondLeader{"n2", Term(3)}, Level::kError,
      "ignored a message from n2: it claims to lead in term 3, in which n1 was elected");
  add(raft::RefusedConflictingEntry{"n2", {Term(3), Index(9)}}, Level::kError,
      "refused entry 9 of term 3 from n2: n1 has another one there");
  add(raft::RefusedSnapshot{Term(4), Term(3)}, Level::kError,
      "refused a snapshot that ends in term 4: it was sent in term 3");
  add(raft::SelfIsUnlisted{kOurs, Incarnation(11)}, Level::kWarning,
      "n1 is no member of cluster 00000abc yet, which knows another incarnation of it, or none. As "
      "incarnation 000000000000000b it is brought up to date");
  add(raft::PeerIsUnlisted{"n2"}, Level::kWarning, "n2 has no data, or is no member yet");
  add(raft::IncarnationReset{Term(4), Incarnation(12)}, Level::kInfo,
      "n1 has no log, and its cluster does not take it as it was, in term 4: it begins anew, as "
      "incarnation 000000000000000c");
  add(raft::SnapshotSent{"n2", Index(9), 1000, 1010}, Level::kInfo,
      "n2 has everything up to the snapshot of n1 at index 9: 1010 bytes were sent, of a file of "
      "1000");
  const auto ms = Duration::Millis;
  add(raft::TimeoutsLengthened{ms(330), ms(2), 0, ms(500), ms(1000)}, Level::kWarning,
      "n1 lengthens its election timeouts to 500 to 1000 ms, and further if need be: round trips "
      "take up to 330 ms, syncs of disks up to 2 ms. --election-timeout-ms is the lower bound");
  add(raft::TimeoutsLengthened{{}, {}, 2, ms(500), ms(1000)}, Level::kWarning,
      "n1 lengthens its election timeouts to 500 to 1000 ms, and further if need be: round trips "
      "take up to 0 ms, syncs of disks up to 0 ms, and 2 elections in a row have failed");
  add(raft::TimeoutsRestored{}, Level::kInfo,
      "the election timeouts of n1 are those of --election-timeout-ms again");
  add(raft::RefusedVoteForOtherHistory{"n2", Index(7)}, Level::kWarning,
      "n1 does not vote for n2, whose log lacks entry 7 as it is committed here");
  add(raft::DiskHangDetected{Index(8)}, Level::kWarning,
      "the disk of n1 hangs: it has not acknowledged entry 8");
  add(raft::DiskRolledBack{"n2", Term(4), {Term(3), Index(9)}, {Term(2), Index(5)}}, Level::kError,
      "the disk of n1 was rolled back: n1 had acknowledged entry 9 of term 3 to n2, which leads "
      "in "
      "term 4, and its log ends with entry 5 of term 2");
  add(raft::PeerRolledBack{"n2", {Term(3), Index(9)}, Index(6)}, Level::kError,
      "the disk of n2 was rolled back: it had acknowledged entry 9 of term 3, and now lacks entry "
      "6");
  add(raft::RollbackRefuted{"n2", {Term(3), Index(9)}}, Level::kWarning,
      "n2 says that the disk of n1 was rolled back and lacks entry 9 of term 3. n1 has that "
      "entry");
  add(raft::CommittedEntryContradicted{"n2", Index(9)}, Level::kError,
      "n2 leads, and has another entry at index 9 than n1, where that of n1 is committed: n1 "
      "serves nothing from now on and does not stand for election. If n2 is right, stop n1, keep a "
      "copy of its directory to find out why, and start it with an empty one. If not, stop n2 "
      "first: it has lost what was committed");
  add(raft::SnapshotContradictsLog{Index(9)}, Level::kError,
      "n1 leads, and was sent a snapshot of committed entries up to index 9");
  add(raft::TermsExhausted{Term(77)}, Level::kError, "n1 is in term 77, the last that there is");
  add(raft::RaisingFeatureLevel{raft::FeatureLevel(2)}, Level::kInfo,
      "all members run a release that knows level 2: n1 raises the cluster to it");
  add(raft::ChangingMembers{Index(9), {"n4"}, {"n3"}, {"n1", "n4"}}, Level::kInfo,
      "n1 changes the members with entry 9; new: n4; leaving: n3; voters from then on: n1, n4");
  add(raft::RemovedFromCluster{kOurs, Index(9)}, Level::kWarning,
      "n1 is no member of cluster 00000abc any more: with this data it refuses all requests. If it "
      "is not to join again, stop it. Otherwise it needs an empty directory, which a start with "
      "--join=00000abc gives it. With --dev, start a new cluster instead");
  add(server::DiskIsFull{}, Level::kWarning, "the disk of n1 is full");
  add(server::DiskHasSpace{}, Level::kWarning, "the disk of n1 has room again");
  add(server::SnapshotNotWritten{}, Level::kWarning, "n1 could not write a snapshot of its state");
  add(server::SnapshotDamaged{Index(9), "too short"}, Level::kError,
      "the snapshot at index 9 that n1 was sent is damaged (too short)");
  add(server::PreferredLeaderNotVoter{"n9"}, Level::kWarning,
      "--prefer-leader names n9, which is not a voter");
  add(server::KeysExpiredInOutage{Duration::Millis(7'200'500), 3}, Level::kWarning,
      "n1 has counted an outage of 7200 s, in which 3 keys have expired");
  add(server::KeysExpiredInOutage{Duration::Millis(400), 1}, Level::kInfo,
      "n1 has counted an outage of 400 ms, in which 1 key has expired");
  add(server::OwnLogUnreadable{Index(9), "it is damaged"}, Level::kError,
      "n1 cannot read its log from entry 9 on, and sends a new snapshot instead: it is damaged");
  add(server::LoadingSnapshotInPlace{Index(9)}, Level::kInfo,
      "n1 has no memory for two copies of the data, so it drops its own and loads the snapshot at "
      "index 9 in place");
  add(server::LoadInPlaceFailed{Index(9), "too short"}, Level::kError,
      "n1 could not load the snapshot at index 9 (too short). It loads its own data again");
  add(server::OwnSnapshotDamaged{Index(9)}, Level::kError,
      "the snapshot at index 9 on the disk of n1 is damaged");
  add(server::RegistrationNotOnDisk{4, 3}, Level::kError,
      "the disk of n1 was rolled back: the log has a writer that n1 opened as its number 4, and "
      "its disk remembers 3 as the last");
  add(server::RegistrationNotOnDisk{4, 4}, Level::kError,
      "the disk of n1 was rolled back: the log has a writer that n1 opened as its number 4, and "
      "its disk remembers 4 as another one");
  add(server::PeerStateDiffers{"n2", Index(9)}, Level::kWarning,
      "the state of n2 at index 9 is not the one that a majority has, n1 among it: from now on n1 "
      "ignores what n2 says about states. Replace n2");
  add(server::StateDiffers{Index(9)}, Level::kError,
      "a majority of the nodes has another state than n1 at index 9: n1 quarantines itself");
  add(server::NoStateMajority{Index(9)}, Level::kError, "the nodes' states differ at index 9");
  add(server::StateMajorityFound{Index(9)}, Level::kWarning,
      "a majority has the same state as n1 at index 9: n1 serves again");
  add(server::ImpossibleWriteOutcome{}, Level::kError,
      "n1 was told an outcome that its write cannot have");
  return cases;
}

const std::vector<Case>& Cases() {
  static const std::vector<Case> cases = MakeCases();
  return cases;
}

TEST(ServerNotices, SayWhatHappenedToWhat) {
  for (const Case& one : Cases()) {
    const logging::Notice notice = NoticeFor("n1", one.event);
    EXPECT_EQ(notice.text.substr(0, one.text.size()), one.text);
    EXPECT_EQ(notice.level, one.level) << one.text;
  }
}

TEST(ServerNotices, AreOneLineWithoutAFullStopAtItsEnd) {
  for (const Case& one : Cases()) {
    const std::string text = NoticeFor("n1", one.event).text;
    EXPECT_EQ(text.find('\n'), std::string::npos) << text;
    EXPECT_NE(text.back(), '.') << text;
    EXPECT_EQ(text.find("  "), std::string::npos) << text;
  }
}

TEST(Subject, IsSharedByEventsThatOutdateEachOther) {
  const auto of = [](const server::Event& event) { return NoticeFor("n1", event).subject; };
  const std::vector<std::vector<server::Event>> subjects = {
      {raft::StartedFollowing{}, raft::LostLeader{}, raft::LeaderReelected{}, raft::BecameLeader{},
       raft::SteppedDown{}, raft::TransferFailed{}, raft::WaitingForBootstrap{}},
      {server::DiskIsFull{}, server::DiskHasSpace{}, server::SnapshotNotWritten{}},
      {raft::TimeoutsLengthened{}, raft::TimeoutsRestored{}},
      {server::NoStateMajority{}, server::StateMajorityFound{}},
      {raft::RefusedTerm{}, raft::RefusedOtherCluster{}}};
  std::set<std::string> different;
  for (const std::vector<server::Event>& events : subjects) {
    for (const server::Event& event : events) EXPECT_EQ(of(event), of(events[0]));
    different.insert(of(events[0]));
  }
  EXPECT_EQ(different.size(), subjects.size());
  EXPECT_EQ(of(raft::RefusedTerm{}), "");
  EXPECT_TRUE(NoticeFor("n1", raft::WaitingForBootstrap{}).is_recurring);
  EXPECT_FALSE(NoticeFor("n1", server::DiskIsFull{}).is_recurring);
}

TEST(Kind, IsThatOfTheStruct) {
  EXPECT_EQ(RateLimitKindOf(raft::BecameLeader{Term(2), Index(7)}),
            RateLimitKindOf(raft::BecameLeader{Term(9), Index(8)}));
  std::set<std::string_view> kinds;
  for (const Case& one : Cases()) kinds.insert(RateLimitKindOf(one.event));
  EXPECT_EQ(kinds.size(), std::variant_size_v<server::Event> - 1 + std::variant_size_v<raft::Event>)
      << "and each event stands in the table above";
}

}  // namespace
}  // namespace tidemark::log_messages
