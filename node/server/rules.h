// The rules of the server that are not the same in all releases, or in both modes.
#ifndef TIDEMARK_NODE_SERVER_RULES_H_
#define TIDEMARK_NODE_SERVER_RULES_H_

#include "node/server/options.h"

namespace tidemark::server {

// A rule is off while a node reruns the recording of a release that lacked the rule. The rules are
// derived from Options, and are not recorded. Each member is const, so the constructor must set it.
//
// The rules for overload and slow links are only for `node serve`. A node on stdin finishes the
// work of one input before it takes the next, and has no memory guard and no network link to share.
// Users' transcripts also depend on that node's timing.
struct Rules {
  explicit Rules(const Options& options);

  // Reads.

  // Only for `serve`: LinkShare limits the bandwidth of the reads that a follower forwards to the
  // leader. Without this rule, the limiter in link/released is used.
  const bool shares_link;
  // Only for `serve`, in link/released: a follower limits how many forwarded reads are in flight.
  const bool limits_reads_in_flight;
  // Only for `serve`, in link/released: the wait before a forwarded read is repeated grows with the
  // time since the read was first forwarded.
  const bool backs_off_forwarded_reads;
  // In link/released: a forwarded read is in flight until the leader has answered, even if the read
  // has ended at the follower.
  const bool in_flight_until_answered;
  // A read with a staleness bound does not fail as stale while the leader is reachable and the
  // entries are merely late.
  const bool defers_stale_error;

  // Long polls for changes.

  // A poll without a position sees all writes that arrive at this node after the poll.
  const bool polls_see_later_writes;
  // A follower answers a poll from its own history if the leader no longer has the changes.
  const bool polls_use_local_history;
  // Instead of failing, a poll may tell the client up to which index nothing has changed.
  const bool polls_report_progress;

  // Overload and memory.

  // Only for `serve`: new inputs may arrive while replies wait for a later step, so each class of
  // requests has its own budget for replies (answer_budget.h).
  const bool interleaves_replies;
  // Only for `serve`: other requests keep a share of the limits on open requests, so that waiting
  // writes cannot shut them out.
  const bool reserves_share_beside_writes;
  // Only for `serve`: the writes with which the memory guard limits the data are accepted even if
  // too many requests are open.
  const bool admits_memory_limits;
  // Only for `serve`: the expected size of a transaction's result counts as memory in advance.
  const bool counts_expected_results;
  // Only for `serve`: the memory of a value depends only on its contents (kv::Sizing::kExact), as
  // the memory guard requires. The sizing changes which appends copy their lists, and so the
  // timing.
  const bool sizes_values_exactly;

  // Snapshots and the log.

  // A node takes a snapshot sooner if its log has short entries that are costly to replay.
  const bool snapshots_by_replay_cost;
  // After the disk has been full, freed space stays reserved until a snapshot is written, and is
  // not used to keep the log for peers.
  const bool reserves_space_for_snapshot;
  // Installing another node's snapshot clears the failure of this node's last snapshot.
  const bool install_clears_snapshot_failure;
  // If the log can be read back from disk, a leader keeps only a bounded part of it in memory for
  // an absent peer.
  const bool bounds_log_for_absent_peer;

  // Other rules.

  // A leader appends extra Tick entries, which expire keys, at the start and the end of its term.
  const bool ticks_around_term;
  // When a peer connects, the hash of the peer's state is checked.
  const bool checks_state_on_connect;
  // The error for a timeout says what the request was waiting for.
  const bool timeout_names_cause;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_RULES_H_
