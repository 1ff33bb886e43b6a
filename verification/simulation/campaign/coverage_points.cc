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

// A coverage point at the arrival of a message with this body. `holds` also gets the body.
template <typename Body, typename Holds>
constexpr CoveragePoint Arrives(const char* name, Holds /*holds*/) {
  return {name, When::kArrives,
          [](const Observation& s) { return Holds()(s, BodyIn<Body>(*s.message)); },
          kNumberOfBody<Body>};
}

bool LeadsHere(const Observation& s) { return s.raft().leads(); }
bool LedBefore(const Observation& s) { return s.machine.seen.leads; }

bool Has(const std::vector<Term>& terms, Term term) {
  return std::find(terms.begin(), terms.end(), term) != terms.end();
}

// Returns whether another node leads in a newer term.
bool IsSucceeded(const Observation& s) {
  return std::any_of(s.around.machines.begin(), s.around.machines.end(), [&](const Machine& other) {
    return other.up() && other.number != s.machine.number && other.server->raft().leads() &&
           other.server->raft().term() > s.raft().term();
  });
}

// Returns whether another node still believes that it leads in an older term.
bool HasPredecessor(const Observation& s) {
  return std::any_of(s.around.machines.begin(), s.around.machines.end(), [&](const Machine& other) {
    return other.up() && other.number != s.machine.number && other.server->raft().leads() &&
           other.server->raft().term() < s.raft().term();
  });
}

// Returns whether answers to messages that this node sent as the leader of an older term are under
// way.
bool LateAnswersInFlight(const Observation& s) {
  return s.around.AnyInFlight([&](const server::PeerMessage& message) {
    const auto* reply = RaftBody<raft::AppendReply>(message);
    return reply != nullptr && message.header.to.id == s.machine.id &&
           reply->term < s.raft().term();
  });
}

// Returns whether messages that this node sent as the leader of an older term are under way.
bool LateAppendsInFlight(const Observation& s) {
  return s.around.AnyInFlight([&](const server::PeerMessage& message) {
    const auto* append = RaftBody<raft::AppendEntries>(message);
    return append != nullptr && message.header.from.id == s.machine.id &&
           append->term < s.raft().term();
  });
}

// Returns whether a client waits at this node for a request of this kind.
template <typename Holds>
bool WaitsFor(const Observation& s, const Holds& holds) {
  const std::deque<Attempt>& attempts = s.around.clients.attempts();
  for (auto it = attempts.rbegin(); it != attempts.rend(); ++it) {
    if (it->asked_us + kMaxRequestUs < s.around.now_us) return false;
    const bool open =
        it->node == s.machine.number && it->boot_id == s.machine.boot_id && !it->answered;
    if (open && holds(*it->call)) return true;
  }
  return false;
}

bool IsRead(const Call& call) { return !call.opens && !Writes(call.function); }
bool IsWrite(const Call& call) { return Writes(call.function); }

bool CutOffFrom(const Observation& s, const NodeId& other) {
  return !other.empty() && s.around.network.IsCut(other[1] - '1', s.machine.number);
}

bool CutOffFromAll(const Observation& s) {
  return std::all_of(s.around.machines.begin(), s.around.machines.end(), [&](const Machine& other) {
    return other.number == s.machine.number || CutOffFrom(s, other.id);
  });
}

Index HighestCommit(const Observation& s) {
  Index highest;
  for (const Machine& machine : s.around.machines) {
    if (machine.up()) highest = std::max(highest, machine.server->raft().commit_index());
  }
  return highest;
}

const raft::Progress* Peer(const Observation& s, const Member& member) {
  for (const raft::Progress& peer : s.raft().peers()) {
    if (peer.peer() == member) return &peer;
  }
  return nullptr;
}

// --- What clients get -----------------------------------------------------------------------

bool Replied(const Observation& s, protocol::Reason reason) {
  const auto* error = std::get_if<protocol::Error>(&s.reply->body);
  return error != nullptr && error->reason == reason;
}

const protocol::ServedByFollower* FollowerServed(const Observation& s) {
  const auto* ok = std::get_if<protocol::RywReadOk>(&s.reply->body);
  return ok == nullptr ? nullptr : std::get_if<protocol::ServedByFollower>(&ok->served);
}

const Call& Asked(const Observation& s) {
  return *s.around.clients.attempt(static_cast<uint32_t>(s.reply->to.request)).call;
}

bool Proved(const Observation& s) {
  const protocol::ServedByFollower* served = FollowerServed(s);
  return served != nullptr && served->proved_index;
}

bool TellsFate(const Observation& s, protocol::Fated::Kind kind) {
  const auto* ok = std::get_if<protocol::FateOk>(&s.reply->body);
  return ok != nullptr && ok->fate.kind == kind;
}

// --- Elections and terms -------------------------------------------------------------------------

constexpr CoveragePoint kOfTerms[] = {
    {"a node led twice without a restart", When::kElected,
     [](const Observation& s) { return !s.notes.led.empty(); }},
    {"a leader was re-elected while answers to its earlier term were on their way", When::kElected,
     [](const Observation& s) { return !s.notes.led.empty() && LateAnswersInFlight(s); }},
    {"a leader was re-elected while entries from its earlier term were on their way",
     When::kElected,
     [](const Observation& s) { return !s.notes.led.empty() && LateAppendsInFlight(s); }},
    {"a node led again after a restart, while answers to its earlier boot were on their way",
     When::kElected,
     [](const Observation& s) { return !s.notes.led_before.empty() && LateAnswersInFlight(s); }},
    Arrives<raft::AppendEntries>(
        "entries from a leader's earlier term arrived at a follower in its new term",
        [](const Observation& s, const raft::AppendEntries& append) {
          return append.term < s.raft().term() && s.raft().leader() == s.message->header.from.id;
        }),
    Arrives<raft::AppendReply>(
        "an answer of an older term arrived at a leader that had led in that term",
        [](const Observation& s, const raft::AppendReply& reply) {
          return LeadsHere(s) && reply.term < s.raft().term() && Has(s.notes.led, reply.term);
        }),
    Arrives<raft::AppendEntries>("entries of an older term arrived at the leader of a newer one",
                                 [](const Observation& s, const raft::AppendEntries& append) {
                                   return LeadsHere(s) && append.term < s.raft().term();
                                 }),
    Arrives<raft::Vote>("a vote of an older term arrived at a candidate",
                        [](const Observation& s, const raft::Vote& vote) {
                          return vote.granted && s.role_before == Role::kCandidate &&
                                 vote.asked_term < s.raft().term();
                        }),
    Arrives<raft::Vote>("a vote arrived at a node that had already been elected",
                        [](const Observation& s, const raft::Vote& vote) {
                          return vote.granted && LeadsHere(s) && vote.asked_term == s.raft().term();
                        }),
    {"two nodes led at the same time in different terms", When::kElected, HasPredecessor},
    {"a leader stepped down because it did not hear from a majority", When::kDeposed,
     [](const Observation& s) { return s.raft().term() == s.machine.seen.term; }},
    {"a leader led for less than 100 ms", When::kDeposed,
     [](const Observation& s) { return s.around.now_us - s.notes.elected_us < 100 * kMs; }},
    {"a node led again after five terms or more", When::kElected,
     [](const Observation& s) {
       return !s.notes.led.empty() && s.notes.led.back().value() + 5 <= s.raft().term().value();
     }},
    {"a leader was deposed while reads waited at it", When::kDeposed,
     [](const Observation& s) { return WaitsFor(s, IsRead); }},
    {"a leader was deposed while writes waited at it", When::kDeposed,
     [](const Observation& s) { return WaitsFor(s, IsWrite); }},
    {"a leader that had been asleep woke up after another was elected", When::kSteps,
     [](const Observation& s) { return s.inputs > 1 && LedBefore(s) && IsSucceeded(s); }},
    {"a node handled a hundred messages in one step", When::kSteps,
     [](const Observation& s) { return s.inputs >= kManyInputs; }},
};

// --- The log -------------------------------------------------------------------------------------

constexpr CoveragePoint kOfTheLog[] = {
    {"a leader was deposed with uncommitted entries of its own", When::kDeposed,
     [](const Observation& s) {
       const Machine::Seen& seen = s.machine.seen;
       return seen.last() > seen.commit_index && seen.TermAt(seen.last()) == seen.term;
     }},
    {"the entries of a former leader were replaced by its successor's", When::kCut,
     [](const Observation& s) {
       return Has(s.notes.led, s.machine.seen.TermAt(s.machine.seen.last()));
     }},
    {"entries of two terms were replaced at once", When::kCut,
     [](const Observation& s) {
       const Machine::Seen& seen = s.machine.seen;
       return seen.TermAt(s.cut_from) != seen.TermAt(seen.last());
     }},
    {"ten entries were replaced at once", When::kCut,
     [](const Observation& s) { return s.machine.seen.last().value() >= s.cut_from.value() + 9; }},
    {"a leader was elected with uncommitted entries of two older terms (figure 8)", When::kElected,
     [](const Observation& s) {
       const Machine::Seen& seen = s.machine.seen;
       return seen.last() > seen.commit_index.Next() &&
              seen.TermAt(seen.commit_index.Next()) != seen.TermAt(seen.last());
     }},
    {"a leader committed an entry of an older term behind one of its own", When::kSteps,
     [](const Observation& s) {
       const Machine::Seen& seen = s.machine.seen;
       return LeadsHere(s) && s.raft().commit_index() > seen.commit_index &&
              seen.commit_index < seen.last() && seen.TermAt(seen.commit_index.Next()) < seen.term;
     }},
    Arrives<raft::AppendEntries>("entries arrived that were all committed already",
                                 [](const Observation& s, const raft::AppendEntries& append) {
                                   return append.term == s.raft().term() &&
                                          !append.entries.empty() &&
                                          append.entries.back()->at.index <=
                                              s.raft().commit_index();
                                 }),
    Arrives<raft::AppendReply>("a follower refused entries that it was known to have",
                               [](const Observation& s, const raft::AppendReply& reply) {
                                 const auto* conflict = std::get_if<raft::Conflict>(&reply.result);
                                 if (conflict == nullptr || !LeadsHere(s)) return false;
                                 const raft::Progress* peer = Peer(s, s.message->header.from);
                                 return peer != nullptr &&
                                        conflict->prev_index <= peer->match_index();
                               }),
    {"a node lost unsynced entries in a restart", When::kStarts,
     [](const Observation& s) {
       return s.notes.last_when_stopped > s.machine.server->raft().log().last_index();
     }},
    {"a leader crashed with unsynced entries", When::kStops,
     [](const Observation& s) { return LeadsHere(s) && !s.machine.disk.idle(); }},
    {"a node crashed with promises that waited for its disk", When::kStops,
     [](const Observation& s) { return s.machine.host->holds(); }},
    {"a node started in a term that it had led", When::kStarts,
     [](const Observation& s) { return Has(s.notes.led_before, s.machine.server->raft().term()); }},
};

// --- Bootstrap, incarnations ---------------------------------------------------------------------

constexpr CoveragePoint kOfBootstrap[] = {
    {"a node crashed before there was a cluster", When::kStops,
     [](const Observation& s) { return s.raft().log().empty(); }},
    {"a founder crashed after it had appended the first entry and before that was committed",
     When::kStops,
     [](const Observation& s) {
       return !s.raft().log().empty() && !s.raft().commit_index() && s.machine.number == 0;
     }},
    {"a node came back empty and was sent a snapshot", When::kInstalled,
     [](const Observation& s) { return s.notes.came_back_empty; }},
    {"a founder came back empty after the cluster had been bootstrapped", When::kStarts,
     [](const Observation& s) {
       return s.notes.came_back_empty && s.machine.number == 0 && HighestCommit(s).value() > 0;
     }},
    Arrives<raft::RequestBootstrap>("a node with a log was asked for a bootstrap",
                                    [](const Observation& s, const raft::RequestBootstrap&) {
                                      return !s.raft().log().empty();
                                    }),
    Arrives<raft::Vote>("a vote came from an incarnation that the configuration does not name",
                        [](const Observation& s, const raft::Vote&) {
                          const raft::Configuration* configuration = s.raft().log().configuration();
                          return configuration != nullptr &&
                                 !configuration->Names(s.message->header.from);
                        }),
};

// --- Snapshots -----------------------------------------------------------------------------------

constexpr CoveragePoint kOfSnapshots[] = {
    {"a snapshot replaced uncommitted entries", When::kInstalled,
     [](const Observation& s) { return s.machine.seen.last() > s.machine.seen.commit_index; }},
    {"a node installed a snapshot while it was taking one itself", When::kInstalled,
     [](const Observation& s) { return s.notes.takes_snapshot_at.has_value(); }},
    {"a leader took a snapshot while it was sending an older one", When::kSteps,
     [](const Observation& s) {
       return s.out->slice && s.out->slice->first && LeadsHere(s) &&
              s.notes.sends_snapshot_in == s.raft().term();
     }},
    Arrives<raft::InstallSnapshot>("a new leader continued to send a snapshot",
                                   [](const Observation& s, const raft::InstallSnapshot& install) {
                                     return s.notes.is_sent ==
                                                install.chunk.snapshot.last_included.index &&
                                            s.notes.is_sent_in < install.term &&
                                            s.notes.is_sent_by != s.message->header.from.id;
                                   }),
    Arrives<raft::InstallSnapshot>(
        "a piece of a snapshot arrived that was older than the node's state",
        [](const Observation& s, const raft::InstallSnapshot& install) {
          return !install.chunk.bytes.empty() &&
                 install.chunk.snapshot.last_included.index <= s.machine.server->applied();
        }),
    Arrives<raft::InstallSnapshot>("a piece of a snapshot arrived from an older term",
                                   [](const Observation& s, const raft::InstallSnapshot& install) {
                                     return install.term < s.raft().term();
                                   }),
    Arrives<raft::InstallReply>("an answer about a snapshot arrived from an older term",
                                [](const Observation& s, const raft::InstallReply& reply) {
                                  return LeadsHere(s) && reply.term < s.raft().term();
                                }),
    {"a leader took a snapshot for a peer that lacked entries which had left memory", When::kSteps,
     [](const Observation& s) {
       return s.out->slice && s.out->slice->first && s.raft().wanted_snapshot();
     }},
    {"a start applied entries while it read the log", When::kStarts,
     [](const Observation& s) { return s.machine.seen.base > s.raft().snapshot_index(); }},
    {"a node crashed while it was being sent a snapshot", When::kStops,
     [](const Observation& s) { return s.notes.is_sent.has_value(); }},
    {"a leader was deposed while it was sending a snapshot", When::kDeposed,
     [](const Observation& s) { return s.notes.sends_snapshot_in == s.machine.seen.term; }},
    {"a node crashed while it was taking a snapshot", When::kStops,
     [](const Observation& s) { return s.notes.takes_snapshot_at.has_value(); }},
};

// --- Reads ---------------------------------------------------------------------------------------

constexpr CoveragePoint kOfReads[] = {
    {"a read was proved that no node knew to be committed", When::kReplies,
     [](const Observation& s) {
       return Proved(s) && *FollowerServed(s)->proved_index > HighestCommit(s);
     }},
    {"a proved read was served by a follower that was cut off from its leader", When::kReplies,
     [](const Observation& s) { return Proved(s) && CutOffFrom(s, s.raft().leader()); }},
    {"a proved read was served by a follower that was cut off from all nodes", When::kReplies,
     [](const Observation& s) { return Proved(s) && CutOffFromAll(s); }},
    {"a follower that had served a proved read was elected before it had applied the entry",
     When::kElected, [](const Observation& s) { return s.notes.proved > s.machine.seen.applied; }},
    {"a follower that had served a read with a made-up proof lost the entry", When::kCut,
     [](const Observation& s) { return s.cut_from <= s.notes.proved; }},
    {"a read was served by a follower after it had waited", When::kReplies,
     [](const Observation& s) {
       const protocol::ServedByFollower* served = FollowerServed(s);
       return served != nullptr && served->waited_ms > 0;
     }},
    {"a leader answered a client while another node led in a newer term", When::kSteps,
     [](const Observation& s) {
       return s.inputs == 1 && LeadsHere(s) && !s.out->replies.empty() && IsSucceeded(s);
     }},
    Arrives<server::PeerRequest>("a question arrived at a node that no longer led",
                                 [](const Observation& s, const server::PeerRequest&) {
                                   return !LeadsHere(s) && !s.notes.led.empty();
                                 }),
    Arrives<server::PeerReply>(
        "an answer arrived to a question that the node had asked before a restart",
        [](const Observation& s, const server::PeerReply& answer) {
          return answer.boot_id != s.notes.boot_id;
        }),
    {"a client got the error token_from_future", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kTokenFromFuture); }},
    {"a client got the error token_lost_history", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kTokenLostHistory); }},
    {"a client got the error token_other_cluster", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kTokenOtherCluster); }},
};

// --- States and histories ------------------------------------------------------------------------

constexpr CoveragePoint kOfStates[] = {
    {"a node found out that its state differed from the majority's", When::kSteps,
     [](const Observation& s) { return s.raft().quarantined(); }},
    {"a leader found out that its state differed from the majority's", When::kDeposed,
     [](const Observation& s) { return s.raft().quarantined(); }},
    {"a node restarted under quarantine", When::kStarts,
     [](const Observation& s) { return s.raft().quarantined(); }},
    {"a node whose state was in doubt served again", When::kReplies,
     [](const Observation& s) {
       return s.notes.was_in_doubt && !Replied(s, protocol::Reason::kStateDiverged) &&
              !std::holds_alternative<protocol::StatusOk>(s.reply->body) &&
              !std::holds_alternative<protocol::Error>(s.reply->body);
     }},
    {"a client got the error state_diverged", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kStateDiverged); }},
    {"a session of a lost history was refused after a restore", When::kReplies,
     [](const Observation& s) {
       return Asked(s).of_lost_history && Replied(s, protocol::Reason::kTokenLostHistory);
     }},
    {"a session was refused because a new cluster had been forced", When::kReplies,
     [](const Observation& s) {
       return Asked(s).of_lost_history && Replied(s, protocol::Reason::kTokenOtherCluster);
     }},
    {"a writer of a lost history was refused as unknown", When::kReplies,
     [](const Observation& s) {
       return Asked(s).once && !s.around.clients.IsNameHere(Asked(s)) &&
              Replied(s, protocol::Reason::kOutcomeForgotten);
     }},
};

// --- Writes --------------------------------------------------------------------------------------

constexpr CoveragePoint kOfWrites[] = {
    {"a write that was sent more than once was acknowledged", When::kReplies,
     [](const Observation& s) {
       return CommitIndexIn(s.reply->body) && Asked(s).maybe_handed_in > 1;
     }},
    {"a fate request cancelled a write", When::kReplies,
     [](const Observation& s) { return TellsFate(s, protocol::Fated::Kind::kCancelled); }},
    {"a cancelled write was sent again and refused", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kCancelled); }},
    {"a fate request was answered with a committed write", When::kReplies,
     [](const Observation& s) { return TellsFate(s, protocol::Fated::Kind::kCommitted); }},
    {"a fate request was answered with unknown", When::kReplies,
     [](const Observation& s) { return TellsFate(s, protocol::Fated::Kind::kUnknown); }},
    {"an outcome was forgotten", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kOutcomeForgotten); }},
    {"a client was refused by an overloaded node", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kOverloaded); }},
    {"a client was refused by a leader with too many uncommitted entries", When::kReplies,
     [](const Observation& s) {
       return Replied(s, protocol::Reason::kOverloaded) && LeadsHere(s) &&
              !s.raft().TailHasSpaceFor(64);
     }},
    {"a client was refused by a leader whose disk was full", When::kReplies,
     [](const Observation& s) { return Replied(s, protocol::Reason::kNoRoom) && LeadsHere(s); }},
    {"a fate request with a made-up name was answered with unknown", When::kReplies,
     [](const Observation& s) {
       return Asked(s).guess && TellsFate(s, protocol::Fated::Kind::kUnknown);
     }},
    {"a write was acknowledged by a node that was cut off from its leader", When::kReplies,
     [](const Observation& s) {
       return CommitIndexIn(s.reply->body) && CutOffFrom(s, s.raft().leader());
     }},
};

// --- Disks that were rolled back -----------------------------------------------------------------

bool Lacks(const Observation& s, const raft::Rollback& word) {
  return word.lost.index > s.raft().log().base().index && !s.raft().log().Matches(word.lost);
}

// Returns the sender's progress if the message is a conflict that proves to this leader that the
// sender's disk was rolled back; otherwise null.
const raft::Progress* FoundOut(const Observation& s, const raft::AppendReply& reply) {
  const auto* conflict = std::get_if<raft::Conflict>(&reply.result);
  if (conflict == nullptr || !LeadsHere(s) || reply.term != s.raft().term()) return nullptr;
  const raft::Progress* peer = Peer(s, s.message->header.from);
  const bool ours = reply.echo.term == s.raft().term() && s.notes.boot_id != 0;
  if (peer == nullptr || !ours || peer->is_sent_rollback()) return nullptr;
  return peer->ProvesRollback(*conflict, reply.echo.round) ? peer : nullptr;
}

constexpr CoveragePoint kOfRollbacks[] = {
    {"a disk was rolled back", When::kStarts,
     [](const Observation& s) { return s.machine.rolled_back; }},
    Arrives<raft::AppendReply>("a leader found out that a peer's disk had been rolled back",
                               [](const Observation& s, const raft::AppendReply& reply) {
                                 const raft::Progress* peer = FoundOut(s, reply);
                                 return peer != nullptr && s.raft().Counts(*peer);
                               }),
    Arrives<raft::AppendReply>(
        "a leader found out that a peer's disk had been rolled back while reads waited at it",
        [](const Observation& s, const raft::AppendReply& reply) {
          const raft::Progress* peer = FoundOut(s, reply);
          return peer != nullptr && s.raft().Counts(*peer) && WaitsFor(s, IsRead);
        }),
    Arrives<raft::AppendReply>("an unlisted node lost entries that it had acknowledged",
                               [](const Observation& s, const raft::AppendReply& reply) {
                                 const raft::Progress* peer = FoundOut(s, reply);
                                 return peer != nullptr && !s.raft().Counts(*peer) &&
                                        !peer->lost_entry();
                               }),
    Arrives<raft::Rollback>("a node was told that its disk had been rolled back",
                            [](const Observation& s, const raft::Rollback& word) {
                              return word.term >= s.raft().term() && Lacks(s, word);
                            }),
    Arrives<raft::Rollback>("a node with its right disk was told late that it had been rolled back",
                            [](const Observation& s, const raft::Rollback& word) {
                              return word.term == s.raft().term() && !Lacks(s, word);
                            }),
    {"a node found an opening of its own that its disk did not remember", When::kSteps,
     [](const Observation& s) {
       return s.out->rolled_back && s.raft().lost_entry()->index == s.machine.server->applied();
     }},
};

// --- Leaders that hand over ----------------------------------------------------------------------

constexpr CoveragePoint kOfTransfers[] = {
    Arrives<raft::TimeoutNow>("a node was told to take the leadership over",
                              [](const Observation& s, const raft::TimeoutNow& timeout) {
                                return timeout.term == s.raft().term() &&
                                       timeout.last == s.raft().log().last();
                              }),
    Arrives<raft::TimeoutNow>("a node was told to take over from a leader that led no more",
                              [](const Observation& s, const raft::TimeoutNow& timeout) {
                                return timeout.term < s.raft().term();
                              }),
    {"a leader handed over while writes waited there", When::kDeposed,
     [](const Observation& s) { return s.notes.transfers && WaitsFor(s, IsWrite); }},
    {"a leader led on because nobody had taken over", When::kSteps,
     [](const Observation& s) {
       return s.notes.transfers && LeadsHere(s) && !s.raft().transfers();
     }},
};

// --- Changes of the members ----------------------------------------------------------------------

const raft::Configuration* ConfigurationAt(const Observation& s) {
  return s.raft().log().configuration();
}

bool HasVote(const Observation& s) {
  const std::vector<raft::ConfiguredMember>& members = ConfigurationAt(s)->members;
  return std::any_of(members.begin(), members.end(), [&](const raft::ConfiguredMember& member) {
    return member.votes() && member.node == s.raft().self();
  });
}

// Returns whether this leader changes the members such that `holds`.
template <typename Holds>
bool Changes(const Observation& s, const Holds& holds) {
  return std::any_of(s.out->events.begin(), s.out->events.end(), [&](const server::Event& event) {
    const auto* of_raft = std::get_if<raft::Event>(&event);
    const auto* change = of_raft == nullptr ? nullptr : std::get_if<raft::ChangesMembers>(of_raft);
    return change != nullptr && holds(*change);
  });
}

constexpr CoveragePoint kOfMembers[] = {
    {"a new leader found a change of the voters that another one had begun", When::kElected,
     [](const Observation& s) { return ConfigurationAt(s)->former.has_value(); }},
    {"a leader led without a vote", When::kSteps,
     [](const Observation& s) {
       return LedBefore(s) && LeadsHere(s) && !ConfigurationAt(s)->former && !HasVote(s);
     }},
    Arrives<raft::RequestVote>(
        "a node was asked for its vote by one that was no member as far as it knew",
        [](const Observation& s, const raft::RequestVote&) {
          return ConfigurationAt(s) != nullptr &&
                 ConfigurationAt(s)->Find(s.message->header.from.id) == nullptr;
        }),
    Arrives<raft::Removed>("a node was told that it had been removed",
                           [](const Observation& s, const raft::Removed&) {
                             return !s.raft().removed_at() &&
                                    s.message->header.to == s.raft().self();
                           }),
    {"a node found in its own log that it had been removed", When::kSteps,
     [](const Observation& s) {
       return s.raft().removed_at() && s.raft().removed_at() == s.raft().commit_index() &&
              std::any_of(s.out->records.begin(), s.out->records.end(), [](const auto& record) {
                return std::holds_alternative<server::Removal>(record);
              });
     }},
    {"a member that had lost its data took its own place again", When::kSteps,
     [](const Observation& s) {
       return Changes(s, [](const raft::ChangesMembers& change) {
         return std::any_of(change.joins.begin(), change.joins.end(), [&](const NodeId& id) {
           return std::find(change.leaves.begin(), change.leaves.end(), id) != change.leaves.end();
         });
       });
     }},
    {"a leader removed all members that had founded the cluster", When::kSteps,
     [](const Observation& s) {
       return Changes(s, [&](const raft::ChangesMembers&) {
         return ConfigurationAt(s)->Find("n1") == nullptr &&
                ConfigurationAt(s)->Find("n2") == nullptr &&
                ConfigurationAt(s)->Find("n3") == nullptr;
       });
     }},
    {"a change of the members was replaced by another leader's entries", When::kCut,
     [](const Observation& s) {
       return s.machine.seen.last_configuration >= s.cut_from && s.cut_from > Index(1);
     }},
};

std::vector<CoveragePoint> AllOf() {
  std::vector<CoveragePoint> all;
  const auto add = [&](absl::Span<const CoveragePoint> some) {
    all.insert(all.end(), some.begin(), some.end());
  };
  add(kOfTerms);
  add(kOfTheLog);
  add(kOfBootstrap);
  add(kOfSnapshots);
  add(kOfReads);
  add(kOfStates);
  add(kOfWrites);
  add(kOfRollbacks);
  add(kOfTransfers);
  add(kOfMembers);
  add(StoreCoveragePoints());
  add(ServeCoveragePoints());
  return all;
}

}  // namespace

absl::Span<const CoveragePoint> CoveragePoints() {
  static const std::vector<CoveragePoint>* const kAll = new std::vector<CoveragePoint>(AllOf());
  return *kAll;
}

}  // namespace tidemark::simulation
