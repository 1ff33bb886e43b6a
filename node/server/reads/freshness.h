// Knows how old this node's state is at most (docs/internals/sessions.md, bounded staleness). The
// node is fresh as of a moment if it asked for a read index then, got a confirmed one, and has
// applied it.
#ifndef TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_
#define TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/feeds/feeds.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/reads/staleness.h"

namespace tidemark::server {

class Freshness final : public FreshnessSource {
 public:
  Freshness(const NodeView* node, PeerPort* peers, ReadIndexPort* read_index);
  ~Freshness() override;

  void BeginStep() { ++step_; }

  // Returns as of when the node must be fresh for a read with this bound that arrives now.
  Moment RequiredFreshness(Duration bound) const;
  bool IsFreshAsOf(Moment moment) const;
  // Whether IsFreshAsOf(moment) waits for the answer of the present leader, who has been asked.
  bool AwaitsLeaderFor(Moment moment) const;
  // The read index by which it is fresh, which is applied.
  Index read_index() const { return read_index_applied_; }

  // A read waits until IsFreshAsOf(moment). Asks, unless a recent question will do.
  void Want(Moment moment);
  // A read with this bound has come. For some seconds the node asks so often that further ones
  // need not wait.
  void Expect(Duration bound);

  // A read with stale_if_error_ms waits. The node asks until it gets an answer, so it always knows
  // whether there is an outage.
  void DetectOutage();
  // The time from which there is an outage if no question is answered, counted from now at the
  // latest.
  Time outage_at() const;
  bool in_outage() const { return node_.now() >= outage_at(); }

  // FreshnessSource
  std::optional<Time> FreshAsOf() const override;
  void WantFreshAsOf(Time time) override { Want({time, 0}); }
  Moment Arrival() const override { return RequiredFreshness(Duration()); }
  Confirmation Confirm(Moment arrival) override;
  void DescribeSource(protocol::FreshnessOk* answer) const override;

  // As in PendingReads.
  bool Confirmed(uint64_t read_id, Index read_index);
  bool Lost(uint64_t read_id);
  void ReadIndexKnown(uint64_t number, Index read_index, raft::HistoryHash hash);
  // How long the question took that was answered last, if that was not taken yet.
  std::optional<Duration> TakeRoundTrip() { return std::exchange(round_trip_, std::nullopt); }
  void LeaderChanged();
  // applied() has risen.
  void Advanced() {
    if (!known_.empty()) TakeApplied();
  }
  void PassDeadlines() { Renew(); }
  // Asks nothing more, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const { return renew_at_; }

 private:
  struct Asked {
    Moment moment;
    uint64_t read_id = 0;             // raft's, if this node led; otherwise zero
    std::optional<Index> read_index;  // once confirmed
    raft::HistoryHash read_hash;
    ClusterId cluster;
  };

  // Whether no write can be acknowledged that this node has not applied.
  bool DecidesAlone() const;
  void Ask();
  void Renew();
  void TakeApplied();
  void ForgetOldest();

  const NodeView& node_;
  PeerPort& peers_;
  ReadIndexPort& reads_;

  uint64_t step_ = 0;
  std::optional<Moment> fresh_as_of_;
  Index read_index_applied_;

  std::map<uint64_t, Asked> asked_;  // by number; all are later than fresh_as_of_
  std::map<uint64_t, uint64_t> by_read_id_;
  std::set<std::pair<Index, uint64_t>> known_;  // read indexes that are not applied yet
  std::optional<Moment> last_asked_;            // of the present leader

  Duration expected_;  // the smallest bound of recent reads
  Time expected_until_;
  std::optional<Duration> round_trip_;
  Time renew_at_ = Time::Never();
  Time unanswered_since_ = Time::Never();  // kept only where an outage matters
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_
