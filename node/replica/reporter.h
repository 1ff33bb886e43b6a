// Tells the upstream about a read replica and those below it, once a second.
#ifndef TIDEMARK_NODE_REPLICA_REPORTER_H_
#define TIDEMARK_NODE_REPLICA_REPORTER_H_

#include <cstdint>
#include <deque>
#include <vector>

#include "node/replica/io.h"
#include "node/replica/upstream.h"
#include "node/server/feeds/reports.h"

namespace tidemark::replica {

class Reporter {
 public:
  // Both must outlive this object.
  Reporter(server::Reports* reports, OutputPort* port) : reports_(*reports), port_(*port) {}

  bool IsDue();
  // Completes `own` by the rates that follow from these totals, and adds it to the reports.
  void Record(protocol::ReplicaReport own, uint64_t reads, uint64_t forwarded);
  // Sends the reports that fit into a line of `max_line_bytes`.
  void Send(Upstream* upstream, uint64_t max_line_bytes);
  // Keeps the sign-offs among the reports of a subscriber, to pass each on once.
  void TakeSignOffs(const std::vector<protocol::ReplicaReport>& reports);
  // The next report is due at once, and is the last one.
  void SignOff();
  // Whether that has been answered, or cannot be.
  bool has_signed_off() const { return next_ == Time::Never() && request_ == 0; }
  // Returns false if the reply is not for this object.
  bool Handle(const UpstreamReply& input);

  // From the last answer, which does not wait for the pages of the feed.
  protocol::LogIndex upstream_index() const { return upstream_index_; }
  void UpstreamChanged();

 private:
  server::Reports& reports_;
  OutputPort& port_;
  protocol::ReplicaReport own_;
  std::deque<protocol::ReplicaReport> sign_offs_;
  bool signs_off_ = false;
  Time next_;
  uint64_t reads_ = 0;  // the totals at the last report
  uint64_t forwarded_ = 0;
  int64_t request_ = 0;  // while it is open
  protocol::LogIndex upstream_index_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_REPORTER_H_
