#include "node/log_messages/raft_notices.h"

#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/process/names.h"
#include "node/logging/notice.h"

namespace tidemark::log_messages {
namespace {

using logging::Notice;

template <typename... Parts>
Notice Info(const Parts&... parts) {
  return {logging::Level::kInfo, absl::StrCat(parts...)};
}
template <typename... Parts>
Notice Warning(const Parts&... parts) {
  return {logging::Level::kWarning, absl::StrCat(parts...)};
}
template <typename... Parts>
Notice Error(const Parts&... parts) {
  return {logging::Level::kError, absl::StrCat(parts...)};
}

std::string Text(const std::vector<NodeId>& nodes) { return absl::StrJoin(nodes, ", "); }
std::string Text(ClusterId cluster) {
  return absl::StrCat(absl::Hex(cluster.value(), absl::kZeroPad8));
}
std::string Text(Incarnation incarnation) {
  return absl::StrCat(absl::Hex(incarnation.value(), absl::kZeroPad16));
}
std::string Text(const raft::LogPosition& at) {
  return absl::StrCat("entry ", at.index.value(), " of term ", at.term.value());
}

const char* Text(raft::SteppedDown::Why why) {
  using Why = raft::SteppedDown::Why;
  switch (why) {
    case Why::kNewerTerm:
      return "a newer term has begun";
    case Why::kNoMajority:
      return "no majority has answered for an election timeout";
    case Why::kDiskHangs:
      return "its disk hangs";
    case Why::kRolledBack:
      return "its disk was rolled back";
    case Why::kStateDiffers:
      return "a majority has another state";
    case Why::kNoVoter:
      return "it has no vote any more";
    case Why::kContradictsCommit:
      break;
  }
  return "its log contradicts what is committed";
}

const char* Text(raft::RefusedTerm::Why why) {
  using Why = raft::RefusedTerm::Why;
  switch (why) {
    case Why::kTooHigh:
      return "no cluster reaches such a term";
    case Why::kTooFar:
      break;
  }
  return "no cluster gets that far at once";
}

constexpr char kOlderCopy[] = "Its directory or volume was replaced by an older copy";
constexpr char kUntilAdmitted[] =
    "counts in no majority until the leader makes it a member. With --readmit=ask, remove it and "
    "add it again (recover.md, An empty node)";

// A visitor that returns the log message for each Raft event. `me` is the node where it happened.
struct RaftNotices {
  const NodeId& me;

  Notice operator()(const raft::BecameLeader& e) const {
    return Info(me, " leads in term ", e.term.value(), " from index ", e.index.value());
  }
  Notice operator()(const raft::SteppedDown& e) const {
    return Info(me, " no longer leads in term ", e.term.value(), ": ", Text(e.why));
  }
  Notice operator()(const raft::FollowsLeader& e) const {
    return Info(me, " follows ", e.leader, " in term ", e.term.value());
  }
  Notice operator()(const raft::LeaderReelected& e) const {
    return Info(me, " still follows ", e.leader, ", which was elected again, in term ",
                e.term.value());
  }
  Notice operator()(const raft::LostLeader& e) const {
    if (!e.newer_term) {
      return Info(me, " follows nobody: its leader was ", e.leader,
                  ", and it was not heard for an election timeout");
    }
    return Info(me, " follows nobody: its leader was ", e.leader, ", and term ",
                e.newer_term->value(), " has begun");
  }

  Notice operator()(const raft::TransfersLeadership& e) const {
    return Info(me, " hands its leadership of term ", e.term.value(), " over to ", e.to);
  }
  Notice operator()(const raft::TransferFailed& e) const {
    return Warning(me, " goes on leading in term ", e.term.value(), ": ", e.to,
                   " has not taken over within an election timeout");
  }

  Notice operator()(const raft::BootstrapsCluster& e) const {
    return Info(me, " bootstraps cluster ", Text(e.cluster), " of [", Text(e.node_ids), "]");
  }
  Notice operator()(const raft::AwaitsBootstrap& e) const {
    std::string text =
        absl::StrCat("the cluster of [", Text(e.node_ids),
                     "] is not bootstrapped yet, which needs an answer from each node");
    if (!e.silent.empty()) {
      absl::StrAppend(&text, ": ", me, " has no answer from ", Text(e.silent),
                      "; check that they run and that messages reach them");
    }
    if (!e.refusing.empty()) {
      absl::StrAppend(&text, ": ", Text(e.refusing), " refused; the log there says why");
    }
    if (e.silent.empty() && e.refusing.empty()) {
      absl::StrAppend(&text, ": ", me, " has agreed, and ", e.founder,
                      " waits for another node, which its log and its status name");
    }
    return Warning(text);
  }
  Notice operator()(const raft::EmptiedFounder& e) const {
    return Warning(e.from, " asked ", me, " to bootstrap a cluster, but ", me,
                   " has a log already: ", e.from,
                   " was started without its data. As soon as there is a leader, it brings ",
                   e.from, " up to date");
  }
  Notice operator()(const raft::NodeIdsDiffer& e) const {
    return Error(e.from, " wants to bootstrap a cluster of [", Text(e.theirs), "], but ", me,
                 " was started for [", Text(e.ours), "]: start all nodes with the same node_ids");
  }

  Notice operator()(const raft::RefusedOtherCluster& e) const {
    return Error("refused a message from ", e.from, ": it belongs to cluster ", Text(e.theirs),
                 ", and ", me, " to ", Text(e.ours), "; check which nodes are meant to talk to it");
  }
  Notice operator()(const raft::RefusedByOtherCluster& e) const {
    return Error(e.from, " refuses the messages of ", me,
                 ": the two belong to different clusters; check which nodes are meant to talk to "
                 "each other");
  }
  Notice operator()(const raft::RefusedTerm& e) const {
    return Error("refused a message from ", e.from, " of term ", e.theirs.value(), ": ", me,
                 " is in term ", e.ours.value(), ", and ", Text(e.why), ". If this goes on, stop ",
                 e.from, ", empty its data directory and let it join again");
  }
  Notice operator()(const raft::RefusedSecondLeader& e) const {
    return Error("ignored a message from ", e.from, ": it claims to lead in term ", e.term.value(),
                 ", in which ", me,
                 " was elected. One of the two has forgotten a vote; look for a directory that was "
                 "replaced by an older copy");
  }
  Notice operator()(const raft::RefusedOtherEntry& e) const {
    return Error("refused ", Text(e.at), " from ", e.from, ": ", me,
                 " has another one there. One of the two has lost or forged history; stop both, "
                 "keep copies of their directories and compare them (",
                 NameOf(Program::kNode), " dump)");
  }
  Notice operator()(const raft::RefusedSnapshot& e) const {
    return Error("refused a snapshot that ends in term ", e.last_included.value(),
                 ": it was sent in term ", e.sent_in.value(),
                 ", which is older. The node that sent it is broken: replace it");
  }

  Notice operator()(const raft::IsUnlisted& e) const {
    return Warning(me, " is no member of cluster ", Text(e.cluster),
                   " yet, which knows another incarnation of it, or none. As incarnation ",
                   Text(e.incarnation), " it is brought up to date and serves reads, and ",
                   kUntilAdmitted);
  }
  Notice operator()(const raft::PeerIsUnlisted& e) const {
    return Warning(e.peer,
                   " has no data, or is no member yet: it is brought up to date and serves reads, "
                   "and ",
                   kUntilAdmitted);
  }
  Notice operator()(const raft::IncarnationReset& e) const {
    return Info(me, " has no log, and its cluster does not take it as it was, in term ",
                e.former_term.value(), ": it begins anew, as incarnation ", Text(e.incarnation));
  }

  Notice operator()(const raft::SnapshotSent& e) const {
    return Info(e.peer, " has everything up to the snapshot of ", me, " at index ", e.index.value(),
                ": ", e.sent_bytes, " bytes were sent, of a file of ", e.file_bytes);
  }

  Notice operator()(const raft::TimeoutsLengthened& e) const {
    const std::string failed =
        e.failed_elections < 2
            ? ""
            : absl::StrCat(", and ", e.failed_elections, " elections in a row have failed");
    return Warning(me, " lengthens its election timeouts to ", e.min.ToMillis(), " to ",
                   e.max.ToMillis(), " ms, and further if need be: round trips take up to ",
                   e.round_trip.ToMillis(), " ms, syncs of disks up to ", e.sync.ToMillis(), " ms",
                   failed, ". --election-timeout-ms is the lower bound, to which they return");
  }
  Notice operator()(const raft::TimeoutsRestored&) const {
    return Info("the election timeouts of ", me, " are those of --election-timeout-ms again");
  }
  Notice operator()(const raft::RefusedOtherHistory& e) const {
    return Warning(me, " does not vote for ", e.candidate, ", whose log lacks entry ",
                   e.index.value(),
                   " as it is committed here. If this goes on, a disk was rolled back, and the two "
                   "have different histories");
  }
  Notice operator()(const raft::DiskHangs& e) const {
    return Warning("the disk of ", me, " hangs: it has not acknowledged entry ",
                   e.waits_for.value(), ", which a majority without ", me,
                   " has had on disk for several election timeouts. Another node must lead, and ",
                   me,
                   " does not stand for election until its disk answers; find out what blocks "
                   "it");
  }
  Notice operator()(const raft::DiskRolledBack& e) const {
    return Error("the disk of ", me, " was rolled back: ", me, " had acknowledged ", Text(e.lost),
                 " to ", e.leader, ", which leads in term ", e.leader_term.value(),
                 ", and its log ends with ", Text(e.last), ". ", kOlderCopy);
  }
  Notice operator()(const raft::PeerRolledBack& e) const {
    return Error("the disk of ", e.peer, " was rolled back: it had acknowledged ", Text(e.lost),
                 ", and now lacks entry ", e.lacks.value(), ". While it leads in this term, ", me,
                 " counts nothing that ", e.peer, " says. ", e.peer,
                 " is told, and stops; its own log says what to do");
  }
  Notice operator()(const raft::RollbackRefuted& e) const {
    return Warning(e.leader, " says that the disk of ", me, " was rolled back and lacks ",
                   Text(e.lost), ". ", me, " has that entry: the right disk is back. ", e.leader,
                   " counts ", me, " again in its next term");
  }
  Notice operator()(const raft::CommittedEntryContradicted& e) const {
    return Error(e.leader, " leads, and has another entry at index ", e.index.value(), " than ", me,
                 ", where that of ", me, " is committed: ", me,
                 " serves nothing from now on and does not stand for election. If ", e.leader,
                 " is right, stop ", me,
                 ", keep a copy of its directory to find out why, and start it with an empty one. "
                 "If not, stop ",
                 e.leader, " first: it has lost what was committed");
  }
  Notice operator()(const raft::SnapshotContradictsLog& e) const {
    return Error(me, " leads, and was sent a snapshot of committed entries up to index ",
                 e.index.value(),
                 " that its log does not have: one of the two was forged or lost; compare the "
                 "nodes' logs (",
                 NameOf(Program::kNode), " dump) before you go on");
  }
  Notice operator()(const raft::RaisesLevel& e) const {
    return Info("all members run a release that knows level ", e.level.value(), ": ", me,
                " raises the cluster to it. From now on no older release can take part");
  }
  Notice operator()(const raft::ChangesMembers& e) const {
    return Info(me, " changes the members with entry ", e.index.value(),
                e.joins.empty() ? "" : absl::StrCat("; new: ", Text(e.joins)),
                e.leaves.empty() ? "" : absl::StrCat("; leaving: ", Text(e.leaves)),
                "; voters from then on: ", Text(e.votes));
  }
  Notice operator()(const raft::WasRemoved& e) const {
    return Warning(me, " is no member of cluster ", Text(e.cluster),
                   " any more: with this data it refuses all requests. If it is not to join again, "
                   "stop it. Otherwise it needs an empty directory, which a start with --join=",
                   Text(e.cluster), " gives it. With --dev, start a new cluster instead");
  }
  Notice operator()(const raft::TermsExhausted& e) const {
    return Error(me, " is in term ", e.term.value(),
                 ", the last that there is: it stands for no election, and no other node believes "
                 "it. Empty its data directory and let it join again");
  }
};

}  // namespace

Notice RaftNoticeFor(const NodeId& node, const raft::Event& event) {
  return std::visit(RaftNotices{node}, event);
}

}  // namespace tidemark::log_messages
