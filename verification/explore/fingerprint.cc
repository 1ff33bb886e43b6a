#include "verification/explore/fingerprint.h"

#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "node/kv/membership.h"
#include "verification/explore/digest.h"

namespace tidemark {
namespace {

uint64_t Distance(Time now, Time moment) {
  return static_cast<uint64_t>(moment == Time::Never() ? moment.us : (moment - now).us);
}

// Hashes a time that matters only until it has passed.
uint64_t DistanceAhead(Time now, Time moment) { return Distance(now, std::max(now, moment)); }

}  // namespace

// Has access to the private members of the core's classes. It reads each class through a structured
// binding. So after a new field is added, this does not compile until the field is added here too,
// or left out on purpose.
struct raft::StateView {
  const Time now;
  const bool members_change;
  explore::Digest* const digest;
  uint64_t persisted = 0;  // the last step that is on disk

  static Raft Copy(const Raft& raft, Random* random) {
    Raft copy(raft);
    copy.random_ = random;
    return copy;
  }

  // A leader's next deadline also counts the round trips that the leader has only noted so far.
  static Duration LeaderTimeout(const Raft& raft, Time now) {
    Timeouts timeouts = raft.timeouts_;
    for (const Progress& peer : raft.peers()) {
      timeouts.RoundTripTook(now, peer.pings().round_trip_before);
    }
    return timeouts.ForSilence(now).max;
  }

  void Add(const Raft& raft);

 private:
  void Add(const Log& log) const;
  void Add(const FreeSpace& free_space) const;
  void Add(Duration duration) const { digest->Add(static_cast<uint64_t>(duration.us)); }
  void Add(const Timeouts& timeouts) const;
  void Add(const DecayingMax& measured) const;
  void Add(const OwnElection& election) const;
  void Add(const IncomingSnapshot& incoming) const;
  void Add(const Follower& role) const;
  void Add(const Candidate& role) const;
  void Add(const Leader& role) const;
  void AddChanges(const Leader& role) const;
  void Add(const Rounds& rounds) const;
  void Add(const DiskWatch& disk) const;
  void Add(const Progress& progress) const;
  void Add(const Pings& pings) const;
  void Add(const SnapshotTransfer& transfer) const;
  void Add(const ReceiverWatch& receiver_watch) const;
};

// The omitted fields follow from the others, are empty after CollectReady, or are only for the
// operator.
void raft::StateView::Add(const Raft& raft) {
  const auto& [identity, options, random, hard_state, hard_state_changed, incarnation_changed, log,
               commit_index, adopted_cluster, role, incarnations, peer_infos, durable_index,
               unpersisted, persisted_sequence, written_sequence, log_changed, snapshot, retention,
               readable_base, log_unreadable, kept_snapshots, incoming, installing, free_space,
               loading, backpressure, command_filter, quarantined, contradicted, lost, removed_at,
               was_up_to_date, reported_unlisted, reported_leader, bootstrap_answers, refused_terms,
               refused_entry, refuted_term, timeouts, own_election, yielded_in, blocks_election,
               leader_boot_id, next_read_id, catch_up_requests, ready, last_checked] = raft;
  TM_ASSERT(ready.empty() && catch_up_requests.empty() && peer_infos.empty());
  TM_ASSERT(members_change || !removed_at);
  TM_ASSERT(retention.resident_bytes == 0 && !options.log_on_disk);
  TM_ASSERT(!hard_state_changed && !log_changed && !incarnation_changed);
  persisted = persisted_sequence;
  digest->Add(identity.self).Add(identity.node_ids).Add(identity.boot_id).Add(hard_state);
  Add(log);
  digest->Add(commit_index)
      .Add(removed_at)
      .Add(durable_index)
      .Add(adopted_cluster)
      .Add(next_read_id);
  if (leader_boot_id) digest->Add(leader_boot_id);
  digest->Add(uint64_t{incarnations.size()});
  for (const auto& [id, incarnation] : incarnations) {
    digest->Add(std::string_view(id)).Add(incarnation);
  }
  digest->Add(uint64_t{unpersisted.size()});
  for (const auto& [sequence, last_index] : unpersisted) {
    digest->Add(sequence - persisted).Add(last_index);
  }
  digest->Add(std::max(written_sequence, persisted) - persisted);
  digest->Add(uint64_t{snapshot.has_value()}).Add(uint64_t{incoming.has_value()});
  if (snapshot) digest->Add(*snapshot);
  digest->Add(kept_snapshots);
  if (incoming) Add(*incoming);
  digest->Add(uint64_t{installing.has_value()});
  if (installing) digest->Add(*installing);
  Add(free_space);
  Add(timeouts);
  Add(own_election);
  digest->Add(yielded_in);
  // Only a Server sets these fields. The explorer runs Raft without a Server, so it does not hash
  // them.
  TM_ASSERT(command_filter == nullptr && !loading && !backpressure);
  digest->Add(uint64_t{quarantined}).Add(uint64_t{contradicted}).Add(uint64_t{blocks_election});
  digest->Add(lost.value_or(LogPosition())).Add(uint64_t{role.index()});
  std::visit([this](const auto& one) { Add(one); }, role);
}

// The configurations of the log are among its entries, and the one at its base is in the snapshot.
void raft::StateView::Add(const Log& log) const {
  const auto& [base, last, base_end_bytes, base_configuration, entries, configurations,
               latest_configuration, hashes] = log;
  digest->Add(base).Add(log.last_index());
  for (const auto& [entry, term, end_bytes] : entries) digest->Add(entry);
}

void raft::StateView::Add(const FreeSpace& free_space) const {
  const auto& [known, full, sequence, bytes, in_flight, used, steps] = free_space;
  digest->Add(uint64_t{known}).Add(uint64_t{full});
  if (!known) return;
  digest->Add(sequence - persisted).Add(bytes).Add(uint64_t{steps.size()});
  for (const auto& [step, used_by_step] : steps) digest->Add(step - persisted).Add(used_by_step);
}

void raft::StateView::Add(const Timeouts& timeouts) const {
  const auto& [min, round_trip, sync, peers_sync, failed_elections, reported] = timeouts;
  Add(round_trip);
  Add(sync);
  Add(peers_sync);
  digest->Add(uint64_t{failed_elections});
}

void raft::StateView::Add(const DecayingMax& measured) const {
  const auto& [peak, at] = measured;
  Add(peak);
  if (peak > Duration()) digest->Add(Distance(now, at));
}

void raft::StateView::Add(const OwnElection& election) const {
  const auto& [term, began, asked] = election;
  digest->Add(term);
  if (term) digest->Add(Distance(now, began)).Add(Distance(now, asked));
}

void raft::StateView::Add(const IncomingSnapshot& incoming) const {
  const auto& [snapshot, last_message, received, written, unwritten_chunks, failed] = incoming;
  const auto& [leader, echo] = last_message;
  digest->Add(snapshot).Add(leader).Add(echo).Add(received).Add(written).Add(unwritten_chunks);
  digest->Add(uint64_t{failed});
}

void raft::StateView::Add(const Follower& role) const {
  const auto& [leader, sticky_until, election_deadline] = role;
  digest->Add(std::string_view(leader))
      .Add(DistanceAhead(now, sticky_until))
      .Add(DistanceAhead(now, election_deadline));
}

void raft::StateView::Add(const Candidate& role) const {
  const auto& [election_kind, deadline, own_vote_sequence, votes] = role;
  digest->Add(static_cast<uint64_t>(election_kind))
      .Add(DistanceAhead(now, deadline))
      .Add(std::max(own_vote_sequence, persisted) - persisted)
      .Add(votes);
}

// No disk is ever full here, so it does not matter when the leader may leave a full one. Only a
// server asks whether it took over.
void raft::StateView::Add(const Leader& role) const {
  const auto& [no_op_index, rounds, heartbeat_deadline, timeout, quorum_deadline, peers, reads,
               own_disk, former, transfer, did_not_take_over, may_ask_again_at,
               may_leave_full_disk_at, wanted, last_at_heartbeats, readmitted, may_overlap_at,
               took_over] = role;
  if (may_overlap_at > now) digest->Add(Distance(now, may_overlap_at));
  if (members_change) AddChanges(role);
  digest->Add(no_op_index).Add(DistanceAhead(now, heartbeat_deadline));
  Add(timeout);
  Add(rounds);
  for (const Progress& peer : peers) Add(peer);
  digest->Add(uint64_t{reads.size()});
  for (const auto& [id, read_index, round] : reads) digest->Add(id).Add(read_index).Add(round);
  Add(own_disk);
  digest->Add(uint64_t{former.size()});
  for (const auto& [member, known] : former) {
    digest->Add(member)
        .Add(known.acknowledged)
        .Add(known.acknowledged_round)
        .Add(known.lost_entry.value_or(LogPosition()));
  }
  digest->Add(did_not_take_over)
      .Add(DistanceAhead(now, may_ask_again_at))
      .Add(uint64_t{transfer.has_value()});
  if (!transfer) return;
  const auto& [to, deadline, asked] = *transfer;
  digest->Add(to).Add(DistanceAhead(now, deadline)).Add(uint64_t{asked});
}

// As long as it is not told a membership, a leader never changes the members, and what it notes for
// that purpose has no effect.
void raft::StateView::AddChanges(const Leader& role) const {
  digest->Add(uint64_t{role.wanted.has_value()});
  if (role.wanted) digest->Add(kv::HashMembership(*role.wanted));
  digest->Add(uint64_t{role.last_at_heartbeats.size()});
  for (const Index last : role.last_at_heartbeats) digest->Add(last);
  // One heartbeat is enough for the explored nodes.
  for (const Progress& peer : role.peers) digest->Add(uint64_t{peer.heartbeats_near_ > 0});
}

void raft::StateView::Add(const Rounds& rounds) const {
  const auto& [keep, grain, last, begun] = rounds;
  digest->Add(last);
  for (const auto& [first, at] : begun) digest->Add(first).Add(Distance(now, at));
}

void raft::StateView::Add(const DiskWatch& disk) const {
  const auto& [watched, since, others_have] = disk;
  digest->Add(watched);
  if (watched) digest->Add(Distance(now, since)).Add(Distance(now, others_have));
}

// An open probe matters only for long entries, and the cursor only for a log that has left memory.
void raft::StateView::Add(const Progress& progress) const {
  const auto& [peer, state, probe_unanswered, round_due, notice_due, entries_sent, probed,
               match_index, acknowledged, acknowledged_round, lost, is_sent_rollback,
               rollback_round, next_index, sent_commit, inflight, transfer, receiver_watch,
               acked_round, acked_at, last_followed, last_answered, heartbeats_near, probe_is_open,
               pings, cursor] = progress;
  digest->Add(peer)
      .Add(static_cast<uint64_t>(state))
      .Add(uint64_t{probe_unanswered})
      .Add(uint64_t{round_due})
      .Add(uint64_t{notice_due})
      .Add(uint64_t{entries_sent})
      .Add(probed)
      .Add(match_index)
      .Add(acknowledged)
      .Add(acknowledged_round)
      .Add(lost.value_or(LogPosition()))
      .Add(uint64_t{is_sent_rollback})
      .Add(rollback_round)
      .Add(next_index)
      .Add(sent_commit)
      .Add(acked_round)
      .Add(Distance(now, acked_at))
      .Add(Distance(now, last_followed))
      .Add(Distance(now, last_answered))
      .Add(uint64_t{inflight.size()});
  for (const auto& [last, bytes] : inflight) digest->Add(last);  // the log determines the bytes
  Add(pings);
  if (transfer) Add(*transfer);
  digest->Add(uint64_t{receiver_watch.has_value()});
  if (receiver_watch) Add(*receiver_watch);
}

void raft::StateView::Add(const Pings& pings) const {
  const auto& [awaited_round, answered_round, due, round_trip, round_trip_before, ack_timeout] =
      pings;
  TM_ASSERT(!due);
  digest->Add(awaited_round).Add(answered_round);
  Add(round_trip);
  Add(round_trip_before);
  Add(ack_timeout);
}

void raft::StateView::Add(const SnapshotTransfer& transfer) const {
  const auto& [snapshot, probe_due, position_known, one_at_a_time, next, written, reads, probed,
               last_probe, sent_bytes] = transfer;
  digest->Add(snapshot)
      .Add(uint64_t{probe_due})
      .Add(uint64_t{position_known})
      .Add(uint64_t{one_at_a_time})
      .Add(next)
      .Add(written);
  digest->Add(reads).Add(last_probe).Add(uint64_t{probed.size()});
  for (const auto& [probe, sent] : probed) digest->Add(probe).Add(sent);
}

void raft::StateView::Add(const ReceiverWatch& receiver_watch) const {
  const auto& [advanced_at, written, min_lacking] = receiver_watch;
  digest->Add(Distance(now, advanced_at)).Add(written).Add(min_lacking);
}

}  // namespace tidemark

namespace tidemark::explore {

raft::Raft CopyOf(const raft::Raft& raft, Random* random) {
  return raft::StateView::Copy(raft, random);
}

Duration LeaderTimeoutOf(const raft::Raft& raft, Time now) {
  return raft::StateView::LeaderTimeout(raft, now);
}

uint64_t FingerprintOf(const raft::Raft& raft, Time now, bool members_change) {
  Digest digest;
  raft::StateView{now, members_change, &digest}.Add(raft);
  return digest.value();
}

}  // namespace tidemark::explore
