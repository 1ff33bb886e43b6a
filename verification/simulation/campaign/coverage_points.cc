#include "verification/simulation/campaign/coverage_points.h"

#include <algorithm>
#include <string>
#include <variant>

#include "verification/simulation/message_kind.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

using Role = raft::Raft::Role;

constexpr int64_t kMaxRequestUs = 10 * kSecondUs;
constexpr size_t kManyInputs = 100;

// --- The observables -----------------------------------------------------------------------------

// A coverage point at the arrival of a message with this body. The predicate also gets the body.
template <typename Body, typename Predicate>
constexpr CoveragePoint ArrivalPoint(const char* name, Predicate /*predicate*/) {
  return {name, CheckMoment::kMessageArrives,
          [](const Observation& obs) { return Predicate()(obs, GetBody<Body>(*obs.message)); },
          kBodyTypeIndex<Body>};
}

bool IsLeaderNow(const Observation& obs) { return obs.raft().is_leader(); }
bool WasLeaderBeforeStep(const Observation& obs) { return obs.machine.last_observed.is_leader; }

bool ContainsTerm(const std::vector<Term>& terms, Term term) {
  return std::ranges::contains(terms, term);
}

// Returns whether another node leads in a newer term.
bool HasNewerLeader(const Observation& obs) {
  return std::ranges::any_of(obs.view.machines, [&](const Machine& other) {
    return other.is_up() && other.number != obs.machine.number &&
           other.server->raft().is_leader() && other.server->raft().term() > obs.raft().term();
  });
}

// Returns whether another node still believes that it leads in an older term.
bool HasOlderLeader(const Observation& obs) {
  return std::ranges::any_of(obs.view.machines, [&](const Machine& other) {
    return other.is_up() && other.number != obs.machine.number &&
           other.server->raft().is_leader() && other.server->raft().term() < obs.raft().term();
  });
}

// Returns whether answers to messages that this node sent as the leader of an older term are under
// way.
bool HasOldRepliesInFlight(const Observation& obs) {
  return obs.view.AnyInFlight([&](const server::PeerMessage& message) {
    const auto* reply = RaftBodyOrNull<raft::AppendReply>(message);
    return reply != nullptr && message.header.to.id == obs.machine.id &&
           reply->term < obs.raft().term();
  });
}

// Returns whether messages that this node sent as the leader of an older term are under way.
bool HasOldAppendsInFlight(const Observation& obs) {
  return obs.view.AnyInFlight([&](const server::PeerMessage& message) {
    const auto* append = RaftBodyOrNull<raft::AppendEntries>(message);
    return append != nullptr && message.header.from.id == obs.machine.id &&
           append->term < obs.raft().term();
  });
}

// Returns whether a client waits at this node for a request of this kind.
template <typename Predicate>
bool HasPendingCall(const Observation& obs, const Predicate& predicate) {
  const std::deque<Attempt>& attempts = obs.view.clients.attempts();
  for (auto it = attempts.rbegin(); it != attempts.rend(); ++it) {
    if (it->sent_us + kMaxRequestUs < obs.view.now_us) return false;
    const bool is_pending =
        it->node == obs.machine.number && it->boot_id == obs.machine.boot_id && !it->is_answered;
    if (is_pending && predicate(*it->call)) return true;
  }
  return false;
}

bool IsRead(const Call& call) { return !call.is_registration && !IsUpdate(call.function); }
bool IsWrite(const Call& call) { return IsUpdate(call.function); }

bool IsCutOffFrom(const Observation& obs, const NodeId& other) {
  return !other.empty() && obs.view.network.IsCut(other[1] - '1', obs.machine.number);
}

bool IsCutOffFromAll(const Observation& obs) {
  return std::ranges::all_of(obs.view.machines, [&](const Machine& other) {
    return other.number == obs.machine.number || IsCutOffFrom(obs, other.id);
  });
}

Index HighestCommitIndex(const Observation& obs) {
  Index highest;
  for (const Machine& machine : obs.view.machines) {
    if (machine.is_up()) highest = std::max(highest, machine.server->raft().commit_index());
  }
  return highest;
}

const raft::Progress* FindPeerProgress(const Observation& obs, const Member& member) {
  for (const raft::Progress& peer : obs.raft().peers()) {
    if (peer.member() == member) return &peer;
  }
  return nullptr;
}

// --- What clients get -----------------------------------------------------------------------

bool RepliedWithReason(const Observation& obs, protocol::Reason reason) {
  const auto* error = std::get_if<protocol::Error>(&obs.reply->body);
  return error != nullptr && error->reason == reason;
}

const protocol::ServedByFollower* ServedByFollowerOf(const Observation& obs) {
  const auto* ok = std::get_if<protocol::RywReadOk>(&obs.reply->body);
  return ok == nullptr ? nullptr : std::get_if<protocol::ServedByFollower>(&ok->served);
}

const Call& CallOfReply(const Observation& obs) {
  return *obs.view.clients.attempt(static_cast<uint32_t>(obs.reply->to.msg_id)).call;
}

bool IsProvedRead(const Observation& obs) {
  const protocol::ServedByFollower* served = ServedByFollowerOf(obs);
  return served != nullptr && served->proved_index;
}

bool ReportsFate(const Observation& obs, protocol::WriteFate::Kind kind) {
  const auto* ok = std::get_if<protocol::FateOk>(&obs.reply->body);
  return ok != nullptr && ok->fate.kind == kind;
}

// --- Elections and terms -------------------------------------------------------------------------

constexpr CoveragePoint kElectionPoints[] = {
    {"a node led twice without a restart", CheckMoment::kElected,
     [](const Observation& obs) { return !obs.notes.terms_led.empty(); }},
    {"a leader was re-elected while answers to its earlier term were on their way",
     CheckMoment::kElected,
     [](const Observation& obs) {
       return !obs.notes.terms_led.empty() && HasOldRepliesInFlight(obs);
     }},
    {"a leader was re-elected while entries from its earlier term were on their way",
     CheckMoment::kElected,
     [](const Observation& obs) {
       return !obs.notes.terms_led.empty() && HasOldAppendsInFlight(obs);
     }},
    {"a node led again after a restart, while answers to its earlier boot were on their way",
     CheckMoment::kElected,
     [](const Observation& obs) {
       return !obs.notes.terms_led_in_earlier_boots.empty() && HasOldRepliesInFlight(obs);
     }},
    ArrivalPoint<raft::AppendEntries>(
        "entries from a leader's earlier term arrived at a follower in its new term",
        [](const Observation& obs, const raft::AppendEntries& append) {
          return append.term < obs.raft().term() &&
                 obs.raft().leader() == obs.message->header.from.id;
        }),
    ArrivalPoint<raft::AppendReply>(
        "an answer of an older term arrived at a leader that had led in that term",
        [](const Observation& obs, const raft::AppendReply& reply) {
          return IsLeaderNow(obs) && reply.term < obs.raft().term() &&
                 ContainsTerm(obs.notes.terms_led, reply.term);
        }),
    ArrivalPoint<raft::AppendEntries>(
        "entries of an older term arrived at the leader of a newer one",
        [](const Observation& obs, const raft::AppendEntries& append) {
          return IsLeaderNow(obs) && append.term < obs.raft().term();
        }),
    ArrivalPoint<raft::Vote>("a vote of an older term arrived at a candidate",
                             [](const Observation& obs, const raft::Vote& vote) {
                               return vote.granted && obs.role_before == Role::kCandidate &&
                                      vote.request_term < obs.raft().term();
                             }),
    ArrivalPoint<raft::Vote>("a vote arrived at a node that had already been elected",
                             [](const Observation& obs, const raft::Vote& vote) {
                               return vote.granted && IsLeaderNow(obs) &&
                                      vote.request_term == obs.raft().term();
                             }),
    {"two nodes led at the same time in different terms", CheckMoment::kElected, HasOlderLeader},
    {"a leader stepped down because it did not hear from a majority", CheckMoment::kDeposed,
     [](const Observation& obs) { return obs.raft().term() == obs.machine.last_observed.term; }},
    {"a leader led for less than 100 ms", CheckMoment::kDeposed,
     [](const Observation& obs) {
       return obs.view.now_us - obs.notes.elected_at_us < 100 * kMillisecondUs;
     }},
    {"a node led again after five terms or more", CheckMoment::kElected,
     [](const Observation& obs) {
       return !obs.notes.terms_led.empty() &&
              obs.notes.terms_led.back().value() + 5 <= obs.raft().term().value();
     }},
    {"a leader was deposed while reads waited at it", CheckMoment::kDeposed,
     [](const Observation& obs) { return HasPendingCall(obs, IsRead); }},
    {"a leader was deposed while writes waited at it", CheckMoment::kDeposed,
     [](const Observation& obs) { return HasPendingCall(obs, IsWrite); }},
    {"a leader that had been asleep woke up after another was elected", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.input_count > 1 && WasLeaderBeforeStep(obs) && HasNewerLeader(obs);
     }},
    {"a node handled a hundred messages in one step", CheckMoment::kAfterStep,
     [](const Observation& obs) { return obs.input_count >= kManyInputs; }},
};

// --- The log -------------------------------------------------------------------------------------

constexpr CoveragePoint kLogPoints[] = {
    {"a leader was deposed with uncommitted entries of its own", CheckMoment::kDeposed,
     [](const Observation& obs) {
       const Machine::ObservedState& observed = obs.machine.last_observed;
       return observed.last_index() > observed.commit_index &&
              observed.TermAt(observed.last_index()) == observed.term;
     }},
    {"the entries of a former leader were replaced by its successor's", CheckMoment::kLogTruncated,
     [](const Observation& obs) {
       return ContainsTerm(obs.notes.terms_led, obs.machine.last_observed.TermAt(
                                                    obs.machine.last_observed.last_index()));
     }},
    {"entries of two terms were replaced at once", CheckMoment::kLogTruncated,
     [](const Observation& obs) {
       const Machine::ObservedState& observed = obs.machine.last_observed;
       return observed.TermAt(obs.truncated_from) != observed.TermAt(observed.last_index());
     }},
    {"ten entries were replaced at once", CheckMoment::kLogTruncated,
     [](const Observation& obs) {
       return obs.machine.last_observed.last_index().value() >= obs.truncated_from.value() + 9;
     }},
    {"a leader was elected with uncommitted entries of two older terms (figure 8)",
     CheckMoment::kElected,
     [](const Observation& obs) {
       const Machine::ObservedState& observed = obs.machine.last_observed;
       return observed.last_index() > observed.commit_index.Next() &&
              observed.TermAt(observed.commit_index.Next()) !=
                  observed.TermAt(observed.last_index());
     }},
    {"a leader committed an entry of an older term behind one of its own", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       const Machine::ObservedState& observed = obs.machine.last_observed;
       return IsLeaderNow(obs) && obs.raft().commit_index() > observed.commit_index &&
              observed.commit_index < observed.last_index() &&
              observed.TermAt(observed.commit_index.Next()) < observed.term;
     }},
    ArrivalPoint<raft::AppendEntries>(
        "entries arrived that were all committed already",
        [](const Observation& obs, const raft::AppendEntries& append) {
          return append.term == obs.raft().term() && !append.entries.empty() &&
                 append.entries.back()->position.index <= obs.raft().commit_index();
        }),
    ArrivalPoint<raft::AppendReply>(
        "a follower refused entries that it was known to have",
        [](const Observation& obs, const raft::AppendReply& reply) {
          const auto* conflict = std::get_if<raft::AppendConflict>(&reply.result);
          if (conflict == nullptr || !IsLeaderNow(obs)) return false;
          const raft::Progress* peer = FindPeerProgress(obs, obs.message->header.from);
          return peer != nullptr && conflict->prev_index <= peer->match_index();
        }),
    {"a node lost unsynced entries in a restart", CheckMoment::kNodeStarted,
     [](const Observation& obs) {
       return obs.notes.last_index_at_stop > obs.machine.server->raft().log().last_index();
     }},
    {"a leader crashed with unsynced entries", CheckMoment::kNodeStopping,
     [](const Observation& obs) { return IsLeaderNow(obs) && !obs.machine.disk.is_idle(); }},
    {"a node crashed with promises that waited for its disk", CheckMoment::kNodeStopping,
     [](const Observation& obs) { return obs.machine.node_host->has_unsent_durable_messages(); }},
    {"a node started in a term that it had led", CheckMoment::kNodeStarted,
     [](const Observation& obs) {
       return ContainsTerm(obs.notes.terms_led_in_earlier_boots, obs.machine.server->raft().term());
     }},
};

// --- Bootstrap, incarnations ---------------------------------------------------------------------

constexpr CoveragePoint kBootstrapPoints[] = {
    {"a node crashed before there was a cluster", CheckMoment::kNodeStopping,
     [](const Observation& obs) { return obs.raft().log().empty(); }},
    {"a founder crashed after it had appended the first entry and before that was committed",
     CheckMoment::kNodeStopping,
     [](const Observation& obs) {
       return !obs.raft().log().empty() && !obs.raft().commit_index() && obs.machine.number == 0;
     }},
    {"a node came back empty and was sent a snapshot", CheckMoment::kSnapshotInstalled,
     [](const Observation& obs) { return obs.notes.has_lost_disk; }},
    {"a founder came back empty after the cluster had been bootstrapped", CheckMoment::kNodeStarted,
     [](const Observation& obs) {
       return obs.notes.has_lost_disk && obs.machine.number == 0 &&
              HighestCommitIndex(obs).value() > 0;
     }},
    ArrivalPoint<raft::RequestBootstrap>("a node with a log was asked for a bootstrap",
                                         [](const Observation& obs, const raft::RequestBootstrap&) {
                                           return !obs.raft().log().empty();
                                         }),
    ArrivalPoint<raft::Vote>(
        "a vote came from an incarnation that the configuration does not name",
        [](const Observation& obs, const raft::Vote&) {
          const raft::Configuration* configuration = obs.raft().log().configuration();
          return configuration != nullptr && !configuration->Contains(obs.message->header.from);
        }),
};

// --- Snapshots -----------------------------------------------------------------------------------

constexpr CoveragePoint kSnapshotPoints[] = {
    {"a snapshot replaced uncommitted entries", CheckMoment::kSnapshotInstalled,
     [](const Observation& obs) {
       return obs.machine.last_observed.last_index() > obs.machine.last_observed.commit_index;
     }},
    {"a node installed a snapshot while it was taking one itself", CheckMoment::kSnapshotInstalled,
     [](const Observation& obs) { return obs.notes.snapshot_in_progress_index.has_value(); }},
    {"a leader took a snapshot while it was sending an older one", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.out->snapshot_slice && obs.out->snapshot_slice->is_first && IsLeaderNow(obs) &&
              obs.notes.outgoing_snapshot_term == obs.raft().term();
     }},
    ArrivalPoint<raft::InstallSnapshot>(
        "a new leader continued to send a snapshot",
        [](const Observation& obs, const raft::InstallSnapshot& install) {
          return obs.notes.incoming_snapshot_index == install.chunk.snapshot.last_included.index &&
                 obs.notes.incoming_snapshot_term < install.term &&
                 obs.notes.incoming_snapshot_sender != obs.message->header.from.id;
        }),
    ArrivalPoint<raft::InstallSnapshot>(
        "a piece of a snapshot arrived that was older than the node's state",
        [](const Observation& obs, const raft::InstallSnapshot& install) {
          return !install.chunk.bytes.empty() &&
                 install.chunk.snapshot.last_included.index <= obs.machine.server->applied_index();
        }),
    ArrivalPoint<raft::InstallSnapshot>(
        "a piece of a snapshot arrived from an older term",
        [](const Observation& obs, const raft::InstallSnapshot& install) {
          return install.term < obs.raft().term();
        }),
    ArrivalPoint<raft::InstallReply>("an answer about a snapshot arrived from an older term",
                                     [](const Observation& obs, const raft::InstallReply& reply) {
                                       return IsLeaderNow(obs) && reply.term < obs.raft().term();
                                     }),
    {"a leader took a snapshot for a peer that lacked entries which had left memory",
     CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.out->snapshot_slice && obs.out->snapshot_slice->is_first &&
              obs.raft().required_snapshot_index();
     }},
    {"a start applied entries while it read the log", CheckMoment::kNodeStarted,
     [](const Observation& obs) {
       return obs.machine.last_observed.base_index > obs.raft().snapshot_index();
     }},
    {"a node crashed while it was being sent a snapshot", CheckMoment::kNodeStopping,
     [](const Observation& obs) { return obs.notes.incoming_snapshot_index.has_value(); }},
    {"a leader was deposed while it was sending a snapshot", CheckMoment::kDeposed,
     [](const Observation& obs) {
       return obs.notes.outgoing_snapshot_term == obs.machine.last_observed.term;
     }},
    {"a node crashed while it was taking a snapshot", CheckMoment::kNodeStopping,
     [](const Observation& obs) { return obs.notes.snapshot_in_progress_index.has_value(); }},
};

// --- Reads ---------------------------------------------------------------------------------------

constexpr CoveragePoint kReadPoints[] = {
    {"a read was proved that no node knew to be committed", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return IsProvedRead(obs) && *ServedByFollowerOf(obs)->proved_index > HighestCommitIndex(obs);
     }},
    {"a proved read was served by a follower that was cut off from its leader",
     CheckMoment::kReplySent,
     [](const Observation& obs) {
       return IsProvedRead(obs) && IsCutOffFrom(obs, obs.raft().leader());
     }},
    {"a proved read was served by a follower that was cut off from all nodes",
     CheckMoment::kReplySent,
     [](const Observation& obs) { return IsProvedRead(obs) && IsCutOffFromAll(obs); }},
    {"a follower that had served a proved read was elected before it had applied the entry",
     CheckMoment::kElected,
     [](const Observation& obs) {
       return obs.notes.highest_token_proved_index > obs.machine.last_observed.applied_index;
     }},
    {"a follower that had served a read with a made-up proof lost the entry",
     CheckMoment::kLogTruncated,
     [](const Observation& obs) {
       return obs.truncated_from <= obs.notes.highest_token_proved_index;
     }},
    {"a read was served by a follower after it had waited", CheckMoment::kReplySent,
     [](const Observation& obs) {
       const protocol::ServedByFollower* served = ServedByFollowerOf(obs);
       return served != nullptr && served->waited_ms > 0;
     }},
    {"a leader answered a client while another node led in a newer term", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.input_count == 1 && IsLeaderNow(obs) && !obs.out->replies.empty() &&
              HasNewerLeader(obs);
     }},
    ArrivalPoint<server::PeerRequest>("a question arrived at a node that no longer led",
                                      [](const Observation& obs, const server::PeerRequest&) {
                                        return !IsLeaderNow(obs) && !obs.notes.terms_led.empty();
                                      }),
    ArrivalPoint<server::PeerReply>(
        "an answer arrived to a question that the node had asked before a restart",
        [](const Observation& obs, const server::PeerReply& answer) {
          return answer.boot_id != obs.notes.raft_boot_id;
        }),
    {"a client got the error token_from_future", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kTokenFromFuture);
     }},
    {"a client got the error token_lost_history", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kTokenLostHistory);
     }},
    {"a client got the error token_other_cluster", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kTokenOtherCluster);
     }},
};

// --- States and histories ------------------------------------------------------------------------

constexpr CoveragePoint kStatePoints[] = {
    {"a node found out that its state differed from the majority's", CheckMoment::kAfterStep,
     [](const Observation& obs) { return obs.raft().is_quarantined(); }},
    {"a leader found out that its state differed from the majority's", CheckMoment::kDeposed,
     [](const Observation& obs) { return obs.raft().is_quarantined(); }},
    {"a node restarted under quarantine", CheckMoment::kNodeStarted,
     [](const Observation& obs) { return obs.raft().is_quarantined(); }},
    {"a node whose state was in doubt served again", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return obs.notes.has_reported_suspected_divergence &&
              !RepliedWithReason(obs, protocol::Reason::kStateDiverged) &&
              !std::holds_alternative<protocol::StatusOk>(obs.reply->body) &&
              !std::holds_alternative<protocol::Error>(obs.reply->body);
     }},
    {"a client got the error state_diverged", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kStateDiverged);
     }},
    {"a session of a lost history was refused after a restore", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return CallOfReply(obs).has_lost_token &&
              RepliedWithReason(obs, protocol::Reason::kTokenLostHistory);
     }},
    {"a session was refused because a new cluster had been forced", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return CallOfReply(obs).has_lost_token &&
              RepliedWithReason(obs, protocol::Reason::kTokenOtherCluster);
     }},
    {"a writer of a lost history was refused as unknown", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return CallOfReply(obs).write_id && !obs.view.clients.HasWriterOf(CallOfReply(obs)) &&
              RepliedWithReason(obs, protocol::Reason::kOutcomeForgotten);
     }},
};

// --- Writes --------------------------------------------------------------------------------------

constexpr CoveragePoint kWritePoints[] = {
    {"a write that was sent more than once was acknowledged", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return CommitIndexIn(obs.reply->body) && CallOfReply(obs).attempts_in_doubt > 1;
     }},
    {"a fate request cancelled a write", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return ReportsFate(obs, protocol::WriteFate::Kind::kCancelled);
     }},
    {"a cancelled write was sent again and refused", CheckMoment::kReplySent,
     [](const Observation& obs) { return RepliedWithReason(obs, protocol::Reason::kCancelled); }},
    {"a fate request was answered with a committed write", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return ReportsFate(obs, protocol::WriteFate::Kind::kCommitted);
     }},
    {"a fate request was answered with unknown", CheckMoment::kReplySent,
     [](const Observation& obs) { return ReportsFate(obs, protocol::WriteFate::Kind::kUnknown); }},
    {"an outcome was forgotten", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kOutcomeForgotten);
     }},
    {"a client was refused by an overloaded node", CheckMoment::kReplySent,
     [](const Observation& obs) { return RepliedWithReason(obs, protocol::Reason::kOverloaded); }},
    {"a client was refused by a leader with too many uncommitted entries", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kOverloaded) && IsLeaderNow(obs) &&
              !obs.raft().UncommittedTailHasSpaceFor(64);
     }},
    {"a client was refused by a leader whose disk was full", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return RepliedWithReason(obs, protocol::Reason::kNoRoom) && IsLeaderNow(obs);
     }},
    {"a fate request with a made-up name was answered with unknown", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return CallOfReply(obs).guessed_name &&
              ReportsFate(obs, protocol::WriteFate::Kind::kUnknown);
     }},
    {"a write was acknowledged by a node that was cut off from its leader", CheckMoment::kReplySent,
     [](const Observation& obs) {
       return CommitIndexIn(obs.reply->body) && IsCutOffFrom(obs, obs.raft().leader());
     }},
};

// --- Disks that were rolled back -----------------------------------------------------------------

bool LacksLostEntry(const Observation& obs, const raft::RollbackNotice& rollback) {
  return rollback.lost_entry.index > obs.raft().log().base().index &&
         !obs.raft().log().Matches(rollback.lost_entry);
}

// Returns the sender's progress if the message is a conflict that proves to this leader that the
// sender's disk was rolled back; otherwise null.
const raft::Progress* FindRolledBackPeer(const Observation& obs, const raft::AppendReply& reply) {
  const auto* conflict = std::get_if<raft::AppendConflict>(&reply.result);
  if (conflict == nullptr || !IsLeaderNow(obs) || reply.term != obs.raft().term()) return nullptr;
  const raft::Progress* peer = FindPeerProgress(obs, obs.message->header.from);
  const bool echoes_own_term = reply.echo.term == obs.raft().term() && obs.notes.raft_boot_id != 0;
  if (peer == nullptr || !echoes_own_term || peer->needs_rollback_notice()) return nullptr;
  return peer->ProvesRollback(*conflict, reply.echo.round) ? peer : nullptr;
}

constexpr CoveragePoint kRollbackPoints[] = {
    {"a disk was rolled back", CheckMoment::kNodeStarted,
     [](const Observation& obs) { return obs.machine.is_disk_rolled_back; }},
    ArrivalPoint<raft::AppendReply>("a leader found out that a peer's disk had been rolled back",
                                    [](const Observation& obs, const raft::AppendReply& reply) {
                                      const raft::Progress* peer = FindRolledBackPeer(obs, reply);
                                      return peer != nullptr &&
                                             obs.raft().CountsTowardQuorum(*peer);
                                    }),
    ArrivalPoint<raft::AppendReply>(
        "a leader found out that a peer's disk had been rolled back while reads waited at it",
        [](const Observation& obs, const raft::AppendReply& reply) {
          const raft::Progress* peer = FindRolledBackPeer(obs, reply);
          return peer != nullptr && obs.raft().CountsTowardQuorum(*peer) &&
                 HasPendingCall(obs, IsRead);
        }),
    ArrivalPoint<raft::AppendReply>("an unlisted node lost entries that it had acknowledged",
                                    [](const Observation& obs, const raft::AppendReply& reply) {
                                      const raft::Progress* peer = FindRolledBackPeer(obs, reply);
                                      return peer != nullptr &&
                                             !obs.raft().CountsTowardQuorum(*peer) &&
                                             !peer->lost_entry();
                                    }),
    ArrivalPoint<raft::RollbackNotice>(
        "a node was told that its disk had been rolled back",
        [](const Observation& obs, const raft::RollbackNotice& rollback) {
          return rollback.term >= obs.raft().term() && LacksLostEntry(obs, rollback);
        }),
    ArrivalPoint<raft::RollbackNotice>(
        "a node with its right disk was told late that it had been rolled back",
        [](const Observation& obs, const raft::RollbackNotice& rollback) {
          return rollback.term == obs.raft().term() && !LacksLostEntry(obs, rollback);
        }),
    {"a node found an opening of its own that its disk did not remember", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.out->is_rolled_back &&
              obs.raft().lost_entry()->index == obs.machine.server->applied_index();
     }},
};

// --- Leaders that hand over ----------------------------------------------------------------------

constexpr CoveragePoint kTransferPoints[] = {
    ArrivalPoint<raft::TimeoutNow>("a node was told to take the leadership over",
                                   [](const Observation& obs, const raft::TimeoutNow& timeout) {
                                     return timeout.term == obs.raft().term() &&
                                            timeout.last_entry == obs.raft().log().last_position();
                                   }),
    ArrivalPoint<raft::TimeoutNow>("a node was told to take over from a leader that led no more",
                                   [](const Observation& obs, const raft::TimeoutNow& timeout) {
                                     return timeout.term < obs.raft().term();
                                   }),
    {"a leader handed over while writes waited there", CheckMoment::kDeposed,
     [](const Observation& obs) {
       return obs.notes.was_transferring_leadership && HasPendingCall(obs, IsWrite);
     }},
    {"a leader led on because nobody had taken over", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.notes.was_transferring_leadership && IsLeaderNow(obs) &&
              !obs.raft().is_transferring();
     }},
};

// --- Changes of the members ----------------------------------------------------------------------

const raft::Configuration* LatestConfiguration(const Observation& obs) {
  return obs.raft().log().configuration();
}

bool IsVoter(const Observation& obs) {
  const std::vector<raft::ConfiguredMember>& members = LatestConfiguration(obs)->members;
  return std::ranges::any_of(members, [&](const raft::ConfiguredMember& member) {
    return member.is_voter() && member.node == obs.raft().self();
  });
}

// Returns whether this leader changes the members such that `predicate` holds.
template <typename Predicate>
bool ChangesMembersSuchThat(const Observation& obs, const Predicate& predicate) {
  return std::any_of(
      obs.out->events.begin(), obs.out->events.end(), [&](const server::Event& event) {
        const auto* raft_event = std::get_if<raft::Event>(&event);
        const auto* change =
            raft_event == nullptr ? nullptr : std::get_if<raft::ChangingMembers>(raft_event);
        return change != nullptr && predicate(*change);
      });
}

constexpr CoveragePoint kMembershipPoints[] = {
    {"a new leader found a change of the voters that another one had begun", CheckMoment::kElected,
     [](const Observation& obs) { return LatestConfiguration(obs)->former.has_value(); }},
    {"a leader led without a vote", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return WasLeaderBeforeStep(obs) && IsLeaderNow(obs) && !LatestConfiguration(obs)->former &&
              !IsVoter(obs);
     }},
    ArrivalPoint<raft::RequestVote>(
        "a node was asked for its vote by one that was no member as far as it knew",
        [](const Observation& obs, const raft::RequestVote&) {
          return LatestConfiguration(obs) != nullptr &&
                 LatestConfiguration(obs)->Find(obs.message->header.from.id) == nullptr;
        }),
    ArrivalPoint<raft::RemovalNotice>("a node was told that it had been removed",
                                      [](const Observation& obs, const raft::RemovalNotice&) {
                                        return !obs.raft().removal_index() &&
                                               obs.message->header.to == obs.raft().self();
                                      }),
    {"a node found in its own log that it had been removed", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.raft().removal_index() &&
              obs.raft().removal_index() == obs.raft().commit_index() &&
              std::ranges::any_of(obs.out->records, [](const auto& record) {
                return std::holds_alternative<server::RemovalRecord>(record);
              });
     }},
    {"a member that had lost its data took its own place again", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return ChangesMembersSuchThat(obs, [](const raft::ChangingMembers& change) {
         return std::ranges::any_of(change.joining, [&](const NodeId& id) {
           return std::ranges::contains(change.leaving, id);
         });
       });
     }},
    {"a leader removed all members that had founded the cluster", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return ChangesMembersSuchThat(obs, [&](const raft::ChangingMembers&) {
         return LatestConfiguration(obs)->Find("n1") == nullptr &&
                LatestConfiguration(obs)->Find("n2") == nullptr &&
                LatestConfiguration(obs)->Find("n3") == nullptr;
       });
     }},
    {"a change of the members was replaced by another leader's entries", CheckMoment::kLogTruncated,
     [](const Observation& obs) {
       return obs.machine.last_observed.last_config_index >= obs.truncated_from &&
              obs.truncated_from > Index(1);
     }},
};

std::vector<CoveragePoint> CollectCoveragePoints() {
  std::vector<CoveragePoint> points;
  const auto add = [&](std::span<const CoveragePoint> group) { points.append_range(group); };
  add(kElectionPoints);
  add(kLogPoints);
  add(kBootstrapPoints);
  add(kSnapshotPoints);
  add(kReadPoints);
  add(kStatePoints);
  add(kWritePoints);
  add(kRollbackPoints);
  add(kTransferPoints);
  add(kMembershipPoints);
  add(StoreCoveragePoints());
  add(ServeCoveragePoints());
  return points;
}

}  // namespace

std::span<const CoveragePoint> CoveragePoints() {
  static const std::vector<CoveragePoint>* const kAllPoints =
      new std::vector<CoveragePoint>(CollectCoveragePoints());
  return *kAllPoints;
}

}  // namespace tidemark::simulation
