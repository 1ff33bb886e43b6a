// Once a second, reports the status of a read replica and its downstream replicas to the upstream.
#ifndef TIDEMARK_NODE_REPLICA_REPORTER_H_
#define TIDEMARK_NODE_REPLICA_REPORTER_H_

#include <cstdint>
#include <deque>
#include <vector>

#include "node/replica/io.h"
#include "node/replica/upstream.h"
#include "node/server/feeds/replica_reports.h"

namespace tidemark::replica {

class Reporter {
 public:
  // The arguments must outlive this object.
  Reporter(server::ReplicaReports* reports, OutputPort* port) : reports_(*reports), port_(*port) {}

  bool IsReportDue();
  // Stores this replica's `report`, with per-second rates computed from the running totals
  // `read_count` and `forward_count`.
  void RecordOwnReport(protocol::ReplicaReport report, uint64_t read_count, uint64_t forward_count);
  // Sends `upstream` as many status reports as fit into a request of `max_line_bytes`, unless the
  // previous request on the same connection is unanswered.
  void SendReports(Upstream* upstream, uint64_t max_line_bytes);
  // Saves the shutdown notices among a downstream replica's `reports`, to forward each once.
  void QueueSignOffs(const std::vector<protocol::ReplicaReport>& reports);
  // Makes the next status report due at once, and marks it as the last before shutdown.
  void SignOff();
  // Whether the final status report has been answered, or can no longer be.
  bool has_signed_off() const {
    return next_report_at_ == Time::Never() && pending_request_id_ == 0;
  }
  // Handles the reply to a report. Returns false for any other reply.
  bool TryHandleReply(const UpstreamReply& input);

  // The upstream's log index, from its last reply to a status report. It stays current on a busy
  // link, because those replies do not queue behind pages of data.
  protocol::LogIndex upstream_index() const { return upstream_index_; }
  void OnUpstreamChanged();

 private:
  server::ReplicaReports& reports_;
  OutputPort& port_;
  protocol::ReplicaReport own_report_;
  std::deque<protocol::ReplicaReport> queued_sign_offs_;
  bool is_signing_off_ = false;
  Time next_report_at_;
  uint64_t last_read_count_ = 0;  // the running totals of reads at the last status report
  uint64_t last_forward_count_ = 0;
  int64_t pending_request_id_ = 0;  // id of the outstanding report request, or 0
  ConnectionId pending_connection_ = 0;
  protocol::LogIndex upstream_index_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_REPORTER_H_
