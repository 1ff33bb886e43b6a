// Switches for server behavior that differs between releases, or between `node serve` and a node on
// stdin.
#ifndef TIDEMARK_NODE_SERVER_RULES_H_
#define TIDEMARK_NODE_SERVER_RULES_H_

#include "node/server/options.h"

namespace tidemark::server {

// A rule is off while a node reruns the recording of a release that lacked the rule. The rules are
// derived from Options, and are not recorded. Each member is const, so the constructor must set it.
//
// The rules for overload and slow links are only for `node serve`. A node on stdin finishes the
// work of one input before it takes the next, does not limit its memory, and has no network link to
// share. Users' test transcripts also depend on that node's timing.
struct Rules {
  explicit Rules(const Options& options);

  // Reads.

  // Only for `serve`: LinkShare limits the bandwidth of the reads that a follower forwards to the
  // leader. Without this rule, the limiter in link/released is used.
  const bool shares_link;
  // Only for `serve`: the older limiter (link/released) caps the forwarded reads in flight.
  const bool limits_reads_in_flight;
  // Only for `serve`: in the older limiter (link/released), the wait before a forwarded read is
  // retried grows with the time since the read was first forwarded.
  const bool backs_off_forwarded_reads;
  // In the older limiter (link/released), a forwarded read that has ended at the follower still
  // counts as in flight until the leader answers or the answer is overdue.
  const bool in_flight_until_answered;
  // While the leader is reachable, a read with a staleness bound may keep waiting instead of
  // failing as stale.
  const bool defers_stale_error;
  // While a node times the leader's silence, it keeps a request for a read index open, and any read
  // index ends the silence. A read that prefers the leader also has that silence timed.
  const bool probes_for_outage;

  // Membership.

  // A client that waits for a membership change is told that the change is complete only if the
  // nodes have the roles that this client asked for.
  const bool awaits_requested_roles;

  // Long polls for changes.

  // A long poll without `since` reports all writes that arrive at this node after the poll.
  const bool polls_see_later_writes;
  // A follower answers a long poll from its own change history if the leader no longer has the
  // changes.
  const bool polls_use_local_history;
  // Instead of failing, a long poll may tell the client up to which index nothing has changed.
  const bool polls_report_progress;

  // Overload and memory.

  // Only for `serve`: new inputs may arrive while replies wait for a later step, so each class of
  // requests has its own budget for replies (answer_budget.h).
  const bool interleaves_replies;
  // Only for `serve`: requests other than writes have a reserved share of the limits on open
  // requests, so that waiting writes cannot shut them out.
  const bool reserves_share_beside_writes;
  // Only for `serve`: writes that set a memory limit for the data are accepted even if too many
  // requests are open.
  const bool admits_memory_limits;
  // Only for `serve`: a transaction's expected result size counts against the memory limit for open
  // requests, if that limit is below its default.
  const bool counts_expected_results;
  // Only for `serve`: the memory that a value takes depends only on its contents
  // (kv::Sizing::kExact), as the node's memory limit requires. This is a rule because it changes
  // which appends copy their lists, and so the timing.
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

  // A leader appends extra Tick entries, which expire keys: early in its term if it has inherited
  // expiring keys, and before it transfers its leadership.
  const bool ticks_around_term;
  // When a peer connects, the leader compares state hashes with it, even if nothing is written.
  const bool checks_state_on_connect;
  // The error for a timeout says what the request was waiting for.
  const bool timeout_names_cause;
  // Only on stdin: a node that is the only voter appends writes in the order of their arrival.
  // Without this rule, a short write overtakes a long one that waits for log space, and a write
  // with a client's id overtakes one that waits for this node's registration as a writer.
  const bool appends_in_order;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_RULES_H_
