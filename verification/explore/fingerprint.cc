#include "verification/explore/fingerprint.h"

#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "node/kv/membership.h"
#include "verification/explore/digest.h"

namespace tidemark {
namespace {

uint64_t MicrosFromNow(Time now, Time moment) {
  return static_cast<uint64_t>(moment == Time::Never() ? moment.us : (moment - now).us);
}

// Hashes a time that matters only until it has passed.
uint64_t MicrosRemaining(Time now, Time moment) {
  return MicrosFromNow(now, std::max(now, moment));
}

}  // namespace

// Has access to the private members of the core's classes. It reads each class through a structured
// binding. So after a new field is added, this does not compile until the field is added here too,
// or left out on purpose.
struct raft::StateView {
  const Time now;
  const bool has_member_changes;
  explore::Digest* const digest;
  uint64_t persisted_batch = 0;  // the number of the last batch that is on disk

  static Raft Copy(const Raft& raft, Random* random) {
    Raft copy(raft);
    copy.random_ = random;
    return copy;
  }

  // A leader's next deadline also counts the round trips that the leader has only noted so far.
  static Duration LeaderTimeout(const Raft& raft, Time now) {
    Timeouts timeouts = raft.timeouts_;
    for (const Progress& peer : raft.peers()) {
      timeouts.RecordRoundTrip(now, peer.ping_state().previous_round_trip);
    }
    return timeouts.ContactTimeout(now).max;
  }

  void Add(const Raft& raft);

 private:
  void Add(const Log& log) const;
  void Add(const FreeSpaceTracker& free_space) const;
  void Add(Duration duration) const { digest->Add(static_cast<uint64_t>(duration.us)); }
  void Add(const Timeouts& timeouts) const;
  void Add(const DecayingMax& decaying_max) const;
  void Add(const OwnElection& election) const;
  void Add(const IncomingSnapshot& incoming) const;
  void Add(const Follower& role) const;
  void Add(const Candidate& role) const;
  void Add(const Leader& role) const;
  void AddMemberChangeState(const Leader& role) const;
  void Add(const HeartbeatRounds& rounds) const;
  void Add(const DiskHangDetector& disk) const;
  void Add(const Progress& progress) const;
  void Add(const PingState& pings) const;
  void Add(const SnapshotTransfer& transfer) const;
  void Add(const CatchUpTracker& tracker) const;
};

// The omitted fields follow from the others, are empty after CollectReady, or are only for the
// operator.
void raft::StateView::Add(const Raft& raft) {
  const auto& [identity, options, random, hard_state, hard_state_changed, incarnation_changed, log,
               commit_index, adopted_cluster, role, incarnations, peer_infos, durable_index,
               unpersisted_batches, persisted_batch_number, last_batch_number, log_changed,
               snapshot, retention, readable_base, is_log_unreadable, retained_snapshots,
               incoming_snapshot, installing_snapshot, free_space, loading, backpressure,
               command_filter, is_quarantined, was_contradicted, lost_entry, removed_at,
               was_up_to_date, has_reported_unlisted, reported_leader, bootstrap_votes,
               refused_terms, last_refused_entry, rollback_refuted_term, timeouts, own_election,
               last_yielded_term, is_blocking_election, leader_boot_id, next_read_id,
               catch_up_requests, ready, last_checked] = raft;
  TM_ASSERT(ready.empty() && catch_up_requests.empty() && peer_infos.empty());
  TM_ASSERT(has_member_changes || !removed_at);
  TM_ASSERT(retention.resident_bytes == 0 && !options.log_on_disk);
  TM_ASSERT(!hard_state_changed && !log_changed && !incarnation_changed);
  persisted_batch = persisted_batch_number;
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
  digest->Add(uint64_t{unpersisted_batches.size()});
  for (const auto& [batch_number, last_index] : unpersisted_batches) {
    digest->Add(batch_number - persisted_batch).Add(last_index);
  }
  digest->Add(std::max(last_batch_number, persisted_batch) - persisted_batch);
  digest->Add(uint64_t{snapshot.has_value()}).Add(uint64_t{incoming_snapshot.has_value()});
  if (snapshot) digest->Add(*snapshot);
  digest->Add(retained_snapshots);
  if (incoming_snapshot) Add(*incoming_snapshot);
  digest->Add(uint64_t{installing_snapshot.has_value()});
  if (installing_snapshot) digest->Add(*installing_snapshot);
  Add(free_space);
  Add(timeouts);
  Add(own_election);
  digest->Add(last_yielded_term);
  // Only a Server sets these fields. The explorer runs Raft without a Server, so it does not hash
  // them.
  TM_ASSERT(command_filter == nullptr && !loading && !backpressure);
  digest->Add(uint64_t{is_quarantined})
      .Add(uint64_t{was_contradicted})
      .Add(uint64_t{is_blocking_election});
  digest->Add(lost_entry.value_or(LogPosition())).Add(uint64_t{role.index()});
  std::visit([this](const auto& role_state) { Add(role_state); }, role);
}

// The configurations of the log are among its entries, and the one at its base is in the snapshot.
void raft::StateView::Add(const Log& log) const {
  const auto& [base, last_position, base_cumulative_bytes, base_configuration, entries,
               configuration_indexes, latest_configuration, hashes] = log;
  digest->Add(base).Add(log.last_index());
  for (const auto& [entry, term, cumulative_bytes] : entries) digest->Add(entry);
}

void raft::StateView::Add(const FreeSpaceTracker& free_space) const {
  const auto& [has_report, is_disk_full, reported_batch_number, reported_free_bytes,
               current_batch_bytes, bytes_since_report, batches] = free_space;
  digest->Add(uint64_t{has_report}).Add(uint64_t{is_disk_full});
  if (!has_report) return;
  digest->Add(reported_batch_number - persisted_batch)
      .Add(reported_free_bytes)
      .Add(uint64_t{batches.size()});
  for (const auto& [batch_number, bytes] : batches) {
    digest->Add(batch_number - persisted_batch).Add(bytes);
  }
}

void raft::StateView::Add(const Timeouts& timeouts) const {
  const auto& [configured, round_trip, own_sync, peer_sync, failed_elections, reported] = timeouts;
  Add(round_trip);
  Add(own_sync);
  Add(peer_sync);
  digest->Add(uint64_t{failed_elections});
}

void raft::StateView::Add(const DecayingMax& decaying_max) const {
  const auto& [peak, peak_time] = decaying_max;
  Add(peak);
  if (peak > Duration()) digest->Add(MicrosFromNow(now, peak_time));
}

void raft::StateView::Add(const OwnElection& election) const {
  const auto& [term, started_at, requests_sent_at] = election;
  digest->Add(term);
  if (term) digest->Add(MicrosFromNow(now, started_at)).Add(MicrosFromNow(now, requests_sent_at));
}

void raft::StateView::Add(const IncomingSnapshot& incoming) const {
  const auto& [snapshot, last_message, received_bytes, written_bytes, unwritten_chunks,
               has_write_failed] = incoming;
  const auto& [leader, echo] = last_message;
  digest->Add(snapshot)
      .Add(leader)
      .Add(echo)
      .Add(received_bytes)
      .Add(written_bytes)
      .Add(unwritten_chunks);
  digest->Add(uint64_t{has_write_failed});
}

void raft::StateView::Add(const Follower& role) const {
  const auto& [leader, refuse_votes_until, election_deadline] = role;
  digest->Add(std::string_view(leader))
      .Add(MicrosRemaining(now, refuse_votes_until))
      .Add(MicrosRemaining(now, election_deadline));
}

void raft::StateView::Add(const Candidate& role) const {
  const auto& [election_kind, deadline, own_vote_batch_number, votes] = role;
  digest->Add(static_cast<uint64_t>(election_kind))
      .Add(MicrosRemaining(now, deadline))
      .Add(std::max(own_vote_batch_number, persisted_batch) - persisted_batch)
      .Add(votes);
}

// No disk is ever full here, so it does not matter when the leader may leave a full one. Only a
// server asks whether it took over.
void raft::StateView::Add(const Leader& role) const {
  const auto& [no_op_index, rounds, heartbeat_deadline, quorum_timeout, quorum_deadline, peers,
               pending_reads, disk_hang_detector, saved_progress, transfer, failed_transfer_target,
               transfer_retry_at, next_full_disk_transfer_at, target_membership,
               heartbeat_last_indexes, readmitted_at, next_read_round_at, won_by_transfer] = role;
  if (next_read_round_at > now) digest->Add(MicrosFromNow(now, next_read_round_at));
  if (has_member_changes) AddMemberChangeState(role);
  digest->Add(no_op_index).Add(MicrosRemaining(now, heartbeat_deadline));
  Add(quorum_timeout);
  Add(rounds);
  for (const Progress& peer : peers) Add(peer);
  digest->Add(uint64_t{pending_reads.size()});
  for (const auto& [id, read_index, round] : pending_reads) {
    digest->Add(id).Add(read_index).Add(round);
  }
  Add(disk_hang_detector);
  digest->Add(uint64_t{saved_progress.size()});
  for (const auto& [member, saved] : saved_progress) {
    digest->Add(member)
        .Add(saved.last_acked_entry)
        .Add(saved.round_at_last_ack)
        .Add(saved.lost_entry.value_or(LogPosition()));
  }
  digest->Add(failed_transfer_target)
      .Add(MicrosRemaining(now, transfer_retry_at))
      .Add(uint64_t{transfer.has_value()});
  if (!transfer) return;
  const auto& [target, deadline, sent_timeout_now] = *transfer;
  digest->Add(target).Add(MicrosRemaining(now, deadline)).Add(uint64_t{sent_timeout_now});
}

// As long as it is not told a membership, a leader never changes the members, and what it notes for
// that purpose has no effect.
void raft::StateView::AddMemberChangeState(const Leader& role) const {
  digest->Add(uint64_t{role.target_membership.has_value()});
  if (role.target_membership) digest->Add(kv::HashMembership(*role.target_membership));
  digest->Add(uint64_t{role.last_index_per_heartbeat.size()});
  for (const Index last : role.last_index_per_heartbeat) digest->Add(last);
  // One heartbeat is enough for the explored nodes.
  for (const Progress& peer : role.peers) digest->Add(uint64_t{peer.caught_up_heartbeats_ > 0});
}

void raft::StateView::Add(const HeartbeatRounds& rounds) const {
  const auto& [retention, granularity, last_round, starts] = rounds;
  digest->Add(last_round);
  for (const auto& [first_round, time] : starts) {
    digest->Add(first_round).Add(MicrosFromNow(now, time));
  }
}

void raft::StateView::Add(const DiskHangDetector& disk) const {
  const auto& [watched_index, watched_since, majority_stored_at] = disk;
  digest->Add(watched_index);
  if (watched_index) {
    digest->Add(MicrosFromNow(now, watched_since)).Add(MicrosFromNow(now, majority_stored_at));
  }
}

// A probe in flight matters only for long entries, and the cursor only for a log that has left
// memory.
void raft::StateView::Add(const Progress& progress) const {
  const auto& [member, state, is_probe_paused, is_round_due, is_commit_notice_due,
               sent_since_heartbeat, probe_target_index, match_index, last_acked_entry,
               round_at_last_ack, lost_entry, needs_rollback_notice, round_at_rollback, next_index,
               sent_commit_index, inflight, snapshot_transfer, catch_up_tracker, acked_round,
               round_acked_at, last_confirmed_at, last_reply_at, caught_up_heartbeats,
               is_probe_in_flight, ping_state, log_cursor] = progress;
  digest->Add(member)
      .Add(static_cast<uint64_t>(state))
      .Add(uint64_t{is_probe_paused})
      .Add(uint64_t{is_round_due})
      .Add(uint64_t{is_commit_notice_due})
      .Add(uint64_t{sent_since_heartbeat})
      .Add(probe_target_index)
      .Add(match_index)
      .Add(last_acked_entry)
      .Add(round_at_last_ack)
      .Add(lost_entry.value_or(LogPosition()))
      .Add(uint64_t{needs_rollback_notice})
      .Add(round_at_rollback)
      .Add(next_index)
      .Add(sent_commit_index)
      .Add(acked_round)
      .Add(MicrosFromNow(now, round_acked_at))
      .Add(MicrosFromNow(now, last_confirmed_at))
      .Add(MicrosFromNow(now, last_reply_at))
      .Add(uint64_t{inflight.size()});
  for (const auto& [last_index, bytes] : inflight) {
    digest->Add(last_index);  // the log determines the bytes
  }
  Add(ping_state);
  if (snapshot_transfer) Add(*snapshot_transfer);
  digest->Add(uint64_t{catch_up_tracker.has_value()});
  if (catch_up_tracker) Add(*catch_up_tracker);
}

void raft::StateView::Add(const PingState& pings) const {
  const auto& [last_sent_round, last_replied_round, due, round_trip, previous_round_trip,
               ack_timeout] = pings;
  TM_ASSERT(!due);
  digest->Add(last_sent_round).Add(last_replied_round);
  Add(round_trip);
  Add(previous_round_trip);
  Add(ack_timeout);
}

void raft::StateView::Add(const SnapshotTransfer& transfer) const {
  const auto& [snapshot, is_probe_due, is_peer_offset_known, is_window_reduced, next_read_offset,
               written_bytes, pending_read_offsets, bytes_before_probes, last_probe_number,
               sent_bytes] = transfer;
  digest->Add(snapshot)
      .Add(uint64_t{is_probe_due})
      .Add(uint64_t{is_peer_offset_known})
      .Add(uint64_t{is_window_reduced})
      .Add(next_read_offset)
      .Add(written_bytes);
  digest->Add(pending_read_offsets)
      .Add(last_probe_number)
      .Add(uint64_t{bytes_before_probes.size()});
  for (const auto& [probe, sent] : bytes_before_probes) digest->Add(probe).Add(sent);
}

void raft::StateView::Add(const CatchUpTracker& tracker) const {
  const auto& [last_progress_at, written_bytes, min_missing_bytes] = tracker;
  digest->Add(MicrosFromNow(now, last_progress_at)).Add(written_bytes).Add(min_missing_bytes);
}

}  // namespace tidemark

namespace tidemark::explore {

raft::Raft CopyOf(const raft::Raft& raft, Random* random) {
  return raft::StateView::Copy(raft, random);
}

Duration LeaderTimeoutOf(const raft::Raft& raft, Time now) {
  return raft::StateView::LeaderTimeout(raft, now);
}

uint64_t FingerprintOf(const raft::Raft& raft, Time now, bool has_member_changes) {
  Digest digest;
  raft::StateView{now, has_member_changes, &digest}.Add(raft);
  return digest.value();
}

}  // namespace tidemark::explore
