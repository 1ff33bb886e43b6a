// The steps that a campaign should reach, by kind of message, and those that no run can reach (see
// "What is not reached" in docs/internals/simulation.md).
#include <string_view>

#include "common/base/assert.h"
#include "verification/simulation/campaign/coverage_report.h"

namespace tidemark::simulation {
namespace {

using Kind = MessageKind;
using Role = raft::Raft::Role;

// The outcomes that a message of this kind and term can have at a follower, a candidate and a
// leader, with a letter for each in the order of StepOutcome.
constexpr std::string_view kOutcomeLetters = "LDTCWAN";
static_assert(kOutcomeLetters.size() == kStepOutcomeCount);

struct ExpectedOutcomes {
  Kind kind;
  TermRelation relation;
  std::string_view follower;
  std::string_view candidate;
  std::string_view leader;
};

constexpr TermRelation kOlder = TermRelation::kOlder;
constexpr TermRelation kSame = TermRelation::kSame;
constexpr TermRelation kNewer = TermRelation::kNewer;
constexpr TermRelation kNone = TermRelation::kNone;

constexpr ExpectedOutcomes kExpectedOutcomes[] = {
    // A pre-vote changes nothing at the node that is asked for it (dissertation §9.6).
    {Kind::kPreVote, kOlder, "A", "A", "A"},
    {Kind::kPreVote, kSame, "A", "A", "A"},
    {Kind::kPreVote, kNewer, "A", "A", "A"},
    // A node that hears a leader, or is one, does not even take the term (dissertation §4.2.3).
    {Kind::kRequestVote, kOlder, "A", "A", "A"},
    {Kind::kRequestVote, kSame, "WA", "WA", "A"},
    {Kind::kRequestVote, kNewer, "TA", "D", "A"},
    // A node with a log neither agrees to a bootstrap nor takes its term.
    {Kind::kRequestBootstrap, kOlder, "A", "A", "A"},
    {Kind::kRequestBootstrap, kSame, "A", "A", "A"},
    {Kind::kRequestBootstrap, kNewer, "TA", "A", "A"},
    // A vote is granted in the candidate's term, or, before an election, in an older one.
    {Kind::kVoteGranted, kOlder, "N", "TN", "N"},
    {Kind::kVoteGranted, kSame, "N", "LTN", "N"},
    {Kind::kVoteGranted, kNewer, "", "", ""},
    {Kind::kVoteRefused, kOlder, "N", "DN", "N"},
    {Kind::kVoteRefused, kSame, "N", "DN", "N"},
    {Kind::kVoteRefused, kNewer, "T", "D", "D"},
    // A term has one leader (Election Safety), so no leader hears of another one in its own term.
    {Kind::kHeartbeat, kOlder, "A", "A", "A"},
    {Kind::kHeartbeat, kSame, "CA", "D", ""},
    {Kind::kHeartbeat, kNewer, "T", "D", "D"},
    {Kind::kAppendEntries, kOlder, "A", "A", "A"},
    {Kind::kAppendEntries, kSame, "CWA", "D", ""},
    {Kind::kAppendEntries, kNewer, "T", "D", "D"},
    // Only a heartbeat makes a candidate a follower again in the same term.
    {Kind::kSnapshotProbe, kOlder, "A", "", "A"},
    {Kind::kSnapshotProbe, kSame, "AN", "N", ""},
    {Kind::kSnapshotProbe, kNewer, "T", "D", "D"},
    {Kind::kSnapshotChunk, kOlder, "A", "", "A"},
    {Kind::kSnapshotChunk, kSame, "WA", "N", ""},
    {Kind::kSnapshotChunk, kNewer, "T", "", ""},
    // A node that has appended entries is in the term in which it was asked to.
    {Kind::kAppended, kOlder, "N", "N", "N"},
    {Kind::kAppended, kSame, "N", "N", "CAN"},
    {Kind::kAppended, kNewer, "", "", ""},
    {Kind::kConflict, kOlder, "N", "N", "N"},
    {Kind::kConflict, kSame, "N", "N", "AN"},
    {Kind::kConflict, kNewer, "T", "D", "D"},
    // A commit notice is only answered to a leader of an older term.
    {Kind::kCommitNotice, kOlder, "A", "A", "A"},
    {Kind::kCommitNotice, kSame, "CN", "", ""},
    {Kind::kCommitNotice, kNewer, "T", "D", "D"},
    // A node that takes over is in a newer term at once.
    {Kind::kTimeoutNow, kOlder, "A", "A", "A"},
    {Kind::kTimeoutNow, kSame, "TN", "", ""},
    {Kind::kTimeoutNow, kNewer, "", "", ""},
    {Kind::kInstallReply, kOlder, "N", "N", "N"},
    {Kind::kInstallReply, kSame, "N", "N", "AN"},
    {Kind::kInstallReply, kNewer, "", "", "D"},
    // A leader of an older term gets its answer to the heartbeat.
    {Kind::kPing, kOlder, "N", "N", "N"},
    {Kind::kPing, kSame, "A", "D", ""},
    {Kind::kPing, kNewer, "T", "D", "D"},
    {Kind::kPong, kOlder, "N", "N", "N"},
    {Kind::kPong, kSame, "N", "N", "N"},
    // These have no term.
    {Kind::kBootstrapWanted, kNone, "TN", "A", "N"},
    {Kind::kWrongIncarnation, kNone, "N", "N", "N"},
    {Kind::kWrongCluster, kNone, "", "", ""},
    // A leader finds out by itself that it is no member any more.
    {Kind::kRemoved, kNone, "W", "D", ""},
    {Kind::kForwardWrite, kNone, "A", "A", "WAN"},
    {Kind::kForwardRead, kNone, "A", "A", "AN"},
    {Kind::kReadIndexRequest, kNone, "A", "A", "AN"},
    {Kind::kCatchUpRequest, kNone, "A", "A", "A"},
    {Kind::kForwardTransfer, kNone, "A", "A", "AN"},
    {Kind::kApplied, kNone, "AN", "AN", "AN"},
    {Kind::kReadServed, kNone, "AN", "AN", "N"},
    {Kind::kReadRefused, kNone, "AN", "", ""},
    {Kind::kReadIndexReply, kNone, "AN", "AN", "AN"},
    {Kind::kCatchUpReply, kNone, "AN", "N", "N"},
    {Kind::kNotLeader, kNone, "AN", "N", "N"},
    {Kind::kNoRoom, kNone, "", "", ""},
    {Kind::kTransferRefused, kNone, "AN", "", ""},
    {Kind::kStateHash, kNone, "AN", "N", "AN"},
};

std::string_view OutcomeLettersFor(const ExpectedOutcomes& row, Role role) {
  switch (role) {
    case Role::kFollower:
      return row.follower;
    case Role::kCandidate:
      return row.candidate;
    case Role::kLeader:
      return row.leader;
  }
  TM_ASSERT(false && "every role is one of these");
  return "";
}

}  // namespace

bool IsExpectedStep(const StepKind& step) {
  const char letter = kOutcomeLetters[static_cast<size_t>(step.outcome)];
  for (const ExpectedOutcomes& row : kExpectedOutcomes) {
    if (row.kind != step.message_kind || row.relation != step.term_relation) continue;
    return OutcomeLettersFor(row, step.role).contains(letter);
  }
  return false;
}

bool IsSentByFrontEnd(size_t reply_kind) {
  return reply_kind == CoverageIndexOf(protocol::ErrorCode::kNotSupported) ||
         reply_kind == CoverageIndexOf(protocol::ErrorCode::kMalformed) ||
         reply_kind == CoverageIndexOf(protocol::Reason::kAccessDenied) ||
         reply_kind == CoverageIndexOf(protocol::Reason::kNotInitialized) ||
         reply_kind == CoverageIndexOf(protocol::Reason::kAlreadyInitialized);
}

}  // namespace tidemark::simulation
