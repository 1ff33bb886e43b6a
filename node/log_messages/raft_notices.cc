#include "node/log_messages/raft_notices.h"

#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/process/names.h"
#include "node/logging/notice.h"

namespace tidemark::log_messages {
namespace {

using logging::Notice;

template <typename... Parts>
Notice Info(const Parts&... parts) {
  return {logging::Level::kInfo, Concat(parts...)};
}
template <typename... Parts>
Notice Warning(const Parts&... parts) {
  return {logging::Level::kWarning, Concat(parts...)};
}
template <typename... Parts>
Notice Error(const Parts&... parts) {
  return {logging::Level::kError, Concat(parts...)};
}

std::string LogText(const std::vector<NodeId>& nodes) { return absl::StrJoin(nodes, ", "); }
std::string LogText(ClusterId cluster) {
  return absl::StrCat(absl::Hex(cluster.value(), absl::kZeroPad8));
}
std::string LogText(Incarnation incarnation) {
  return absl::StrCat(absl::Hex(incarnation.value(), absl::kZeroPad16));
}
std::string LogText(const raft::LogPosition& position) {
  return Concat("entry ", position.index.value(), " of term ", position.term.value());
}

const char* LogText(raft::SteppedDown::Reason reason) {
  using Reason = raft::SteppedDown::Reason;
  switch (reason) {
    case Reason::kNewerTerm:
      return "a newer term has begun";
    case Reason::kNoMajority:
      return "no majority has answered for an election timeout";
    case Reason::kDiskHangs:
      return "its disk hangs";
    case Reason::kRolledBack:
      return "its disk was rolled back";
    case Reason::kStateDiffers:
      return "a majority has another state";
    case Reason::kNoLongerVoter:
      return "it has no vote any more";
    case Reason::kContradictsCommit:
      break;
  }
  return "its log contradicts what is committed";
}

const char* LogText(raft::RefusedTerm::Reason reason) {
  using Reason = raft::RefusedTerm::Reason;
  switch (reason) {
    case Reason::kTooHigh:
      return "no cluster reaches such a term";
    case Reason::kTooFarAhead:
      break;
  }
  return "no cluster gets that far at once";
}

constexpr char kOlderCopyHint[] = "Its directory or volume was replaced by an older copy";
constexpr char kUntilAdmittedHint[] =
    "counts in no majority until the leader makes it a member. With --readmit=ask, remove it and "
    "add it again (recover.md, An empty node)";

// A visitor that returns the log message for each Raft event. `self` is the node where it happened.
struct RaftEventFormatter {
  const NodeId& self;

  Notice operator()(const raft::BecameLeader& e) const {
    return Info(self, " leads in term ", e.term.value(), " from index ", e.index.value());
  }
  Notice operator()(const raft::SteppedDown& e) const {
    return Info(self, " no longer leads in term ", e.term.value(), ": ", LogText(e.reason));
  }
  Notice operator()(const raft::StartedFollowing& e) const {
    return Info(self, " follows ", e.leader, " in term ", e.term.value());
  }
  Notice operator()(const raft::LeaderReelected& e) const {
    return Info(self, " still follows ", e.leader, ", which was elected again, in term ",
                e.term.value());
  }
  Notice operator()(const raft::LostLeader& e) const {
    if (!e.newer_term) {
      return Info(self, " follows nobody: its leader was ", e.leader,
                  ", and it was not heard for an election timeout");
    }
    return Info(self, " follows nobody: its leader was ", e.leader, ", and term ",
                e.newer_term->value(), " has begun");
  }

  Notice operator()(const raft::TransferStarted& e) const {
    return Info(self, " hands its leadership of term ", e.term.value(), " over to ", e.to);
  }
  Notice operator()(const raft::TransferFailed& e) const {
    return Warning(self, " goes on leading in term ", e.term.value(), ": ", e.to,
                   " has not taken over within an election timeout");
  }

  Notice operator()(const raft::BootstrappingCluster& e) const {
    return Info(self, " bootstraps cluster ", LogText(e.cluster), " of [", LogText(e.node_ids),
                "]");
  }
  Notice operator()(const raft::WaitingForBootstrap& e) const {
    std::string text = Concat("the cluster of [", LogText(e.node_ids),
                              "] is not bootstrapped yet, which needs an answer from each node");
    if (!e.silent_nodes.empty()) {
      ConcatTo(&text, ": ", self, " has no answer from ", LogText(e.silent_nodes),
               "; check that they run and that messages reach them");
    }
    if (!e.refusing_nodes.empty()) {
      ConcatTo(&text, ": ", LogText(e.refusing_nodes), " refused; the log there says why");
    }
    if (e.silent_nodes.empty() && e.refusing_nodes.empty()) {
      ConcatTo(&text, ": ", self, " has agreed, and ", e.founder,
               " waits for another node, which its log and its status name");
    }
    return Warning(text);
  }
  Notice operator()(const raft::BootstrapRequestRefused& e) const {
    return Warning(e.from, " asked ", self, " to bootstrap a cluster, but ", self,
                   " has a log already: ", e.from,
                   " was started without its data. As soon as there is a leader, it brings ",
                   e.from, " up to date");
  }
  Notice operator()(const raft::NodeIdsDiffer& e) const {
    return Error(e.from, " wants to bootstrap a cluster of [", LogText(e.their_ids), "], but ",
                 self, " was started for [", LogText(e.our_ids),
                 "]: start all nodes with the same node_ids");
  }

  Notice operator()(const raft::RefusedOtherCluster& e) const {
    return Error("refused a message from ", e.from, ": it belongs to cluster ",
                 LogText(e.their_cluster), ", and ", self, " to ", LogText(e.our_cluster),
                 "; check which nodes are meant to talk to it");
  }
  Notice operator()(const raft::RefusedByOtherCluster& e) const {
    return Error(e.from, " refuses the messages of ", self,
                 ": the two belong to different clusters; check which nodes are meant to talk to "
                 "each other");
  }
  Notice operator()(const raft::RefusedTerm& e) const {
    return Error("refused a message from ", e.from, " of term ", e.their_term.value(), ": ", self,
                 " is in term ", e.our_term.value(), ", and ", LogText(e.reason),
                 ". If this goes on, stop ", e.from,
                 ", empty its data directory and let it join again");
  }
  Notice operator()(const raft::RefusedSecondLeader& e) const {
    return Error("ignored a message from ", e.from, ": it claims to lead in term ", e.term.value(),
                 ", in which ", self,
                 " was elected. One of the two has forgotten a vote; look for a directory that was "
                 "replaced by an older copy");
  }
  Notice operator()(const raft::RefusedConflictingEntry& e) const {
    return Error("refused ", LogText(e.position), " from ", e.from, ": ", self,
                 " has another one there. One of the two has lost or forged history; stop both, "
                 "keep copies of their directories and compare them (",
                 NameOf(Program::kNode), " dump)");
  }
  Notice operator()(const raft::RefusedSnapshot& e) const {
    return Error("refused a snapshot that ends in term ", e.last_included_term.value(),
                 ": it was sent in term ", e.message_term.value(),
                 ", which is older. The node that sent it is broken: replace it");
  }

  Notice operator()(const raft::SelfIsUnlisted& e) const {
    return Warning(self, " is no member of cluster ", LogText(e.cluster),
                   " yet, which knows another incarnation of it, or none. As incarnation ",
                   LogText(e.incarnation), " it is brought up to date and serves reads, and ",
                   kUntilAdmittedHint);
  }
  Notice operator()(const raft::PeerIsUnlisted& e) const {
    return Warning(e.peer,
                   " has no data, or is no member yet: it is brought up to date and serves reads, "
                   "and ",
                   kUntilAdmittedHint);
  }
  Notice operator()(const raft::IncarnationReset& e) const {
    return Info(self, " has no log, and its cluster does not take it as it was, in term ",
                e.former_term.value(), ": it begins anew, as incarnation ", LogText(e.incarnation));
  }

  Notice operator()(const raft::SnapshotSent& e) const {
    return Info(e.peer, " has everything up to the snapshot of ", self, " at index ",
                e.index.value(), ": ", e.sent_bytes, " bytes were sent, of a file of ",
                e.file_bytes);
  }

  Notice operator()(const raft::TimeoutsLengthened& e) const {
    const std::string failed_elections_text =
        e.failed_elections < 2
            ? ""
            : Concat(", and ", e.failed_elections, " elections in a row have failed");
    return Warning(self, " lengthens its election timeouts to ", e.min_timeout.ToMillis(), " to ",
                   e.max_timeout.ToMillis(), " ms, and further if need be: round trips take up to ",
                   e.round_trip.ToMillis(), " ms, syncs of disks up to ", e.sync_latency.ToMillis(),
                   " ms", failed_elections_text,
                   ". --election-timeout-ms is the lower bound, to which they return");
  }
  Notice operator()(const raft::TimeoutsRestored&) const {
    return Info("the election timeouts of ", self, " are those of --election-timeout-ms again");
  }
  Notice operator()(const raft::RefusedVoteForOtherHistory& e) const {
    return Warning(self, " does not vote for ", e.candidate, ", whose log lacks entry ",
                   e.index.value(),
                   " as it is committed here. If this goes on, a disk was rolled back, and the two "
                   "have different histories");
  }
  Notice operator()(const raft::DiskHangDetected& e) const {
    return Warning("the disk of ", self, " hangs: it has not acknowledged entry ",
                   e.awaited_index.value(), ", which a majority without ", self,
                   " has had on disk for several election timeouts. Another node must lead, and ",
                   self,
                   " does not stand for election until its disk answers; find out what blocks "
                   "it");
  }
  Notice operator()(const raft::DiskRolledBack& e) const {
    return Error("the disk of ", self, " was rolled back: ", self, " had acknowledged ",
                 LogText(e.lost_entry), " to ", e.leader, ", which leads in term ",
                 e.leader_term.value(), ", and its log ends with ", LogText(e.last_entry), ". ",
                 kOlderCopyHint);
  }
  Notice operator()(const raft::PeerRolledBack& e) const {
    return Error("the disk of ", e.peer, " was rolled back: it had acknowledged ",
                 LogText(e.lost_entry), ", and now lacks entry ", e.first_missing_index.value(),
                 ". While it leads in this term, ", self, " counts nothing that ", e.peer,
                 " says. ", e.peer, " is told, and stops; its own log says what to do");
  }
  Notice operator()(const raft::RollbackRefuted& e) const {
    return Warning(e.leader, " says that the disk of ", self, " was rolled back and lacks ",
                   LogText(e.lost_entry), ". ", self, " has that entry: the right disk is back. ",
                   e.leader, " counts ", self, " again in its next term");
  }
  Notice operator()(const raft::CommittedEntryContradicted& e) const {
    return Error(e.leader, " leads, and has another entry at index ", e.index.value(), " than ",
                 self, ", where that of ", self, " is committed: ", self,
                 " serves nothing from now on and does not stand for election. If ", e.leader,
                 " is right, stop ", self,
                 ", keep a copy of its directory to find out why, and start it with an empty one. "
                 "If not, stop ",
                 e.leader, " first: it has lost what was committed");
  }
  Notice operator()(const raft::SnapshotContradictsLog& e) const {
    return Error(self, " leads, and was sent a snapshot of committed entries up to index ",
                 e.index.value(),
                 " that its log does not have: one of the two was forged or lost; compare the "
                 "nodes' logs (",
                 NameOf(Program::kNode), " dump) before you go on");
  }
  Notice operator()(const raft::RaisingFeatureLevel& e) const {
    return Info("all members run a release that knows level ", e.level.value(), ": ", self,
                " raises the cluster to it. From now on no older release can take part");
  }
  Notice operator()(const raft::ChangingMembers& e) const {
    return Info(self, " changes the members with entry ", e.index.value(),
                e.joining.empty() ? "" : Concat("; new: ", LogText(e.joining)),
                e.leaving.empty() ? "" : Concat("; leaving: ", LogText(e.leaving)),
                "; voters from then on: ", LogText(e.voters));
  }
  Notice operator()(const raft::RemovedFromCluster& e) const {
    return Warning(self, " is no member of cluster ", LogText(e.cluster),
                   " any more: with this data it refuses all requests. If it is not to join again, "
                   "stop it. Otherwise it needs an empty directory, which a start with --join=",
                   LogText(e.cluster), " gives it. With --dev, start a new cluster instead");
  }
  Notice operator()(const raft::TermsExhausted& e) const {
    return Error(self, " is in term ", e.term.value(),
                 ", the last that there is: it stands for no election, and no other node believes "
                 "it. Empty its data directory and let it join again");
  }
};

}  // namespace

Notice RaftNoticeFor(const NodeId& node, const raft::Event& event) {
  return std::visit(RaftEventFormatter{node}, event);
}

}  // namespace tidemark::log_messages
