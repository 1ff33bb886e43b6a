// Collects the reports of read replicas from all members, by notes on the links between nodes.
// Each member knows only the replicas below itself.
#ifndef TIDEMARK_NODE_MONITORING_REPLICA_COLLECTOR_H_
#define TIDEMARK_NODE_MONITORING_REPLICA_COLLECTOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "protocol/feed.h"

namespace tidemark::monitoring {

struct CollectedReports {
  std::vector<protocol::ReplicaReport> reports;
  std::vector<NodeId> unanswered;
};
using OnReports = std::function<void(const std::shared_ptr<const CollectedReports>&)>;

// Release 0.4 takes each note that is not empty for metrics. So a member is first asked for its
// metrics, and for its reports only if the metrics end with this comment.
inline constexpr std::string_view kOffersReports = "# replicas\n";

// For the core.
class ReplicaCollector {
 public:
  struct Node {
    std::function<std::vector<NodeId>()> other_members;
    std::function<std::vector<protocol::ReplicaReport>()> own_reports;
    std::function<void(const NodeId&, std::string)> send_note;
    std::function<void(Duration, std::function<void()>)> run_after;
  };
  explicit ReplicaCollector(Node node);

  // Callers share a round of notes, so their number does not matter to the members.
  void Collect(OnReports done);
  // Must see all notes. Returns false if the note asks for metrics, or has some.
  bool HandleNote(const NodeId& peer, std::string_view note);

 private:
  enum class Awaits : uint8_t { kMetrics, kReports };

  void FinishRound();

  const Node node_;
  std::shared_ptr<CollectedReports> collected_;  // constant once its round has finished
  Time begun_at_;                                // of that round
  std::map<NodeId, Awaits> pending_;
  std::vector<OnReports> waiting_;  // empty if no round is open
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_REPLICA_COLLECTOR_H_
