// A read replica (docs/internals/replicas.md): a client of the cluster that keeps a copy of the
// keys, and answers its own clients from that copy. Like server::Server, it turns inputs into an
// Output, does no I/O, and gets time and randomness from its caller.
#ifndef TIDEMARK_NODE_REPLICA_REPLICA_H_
#define TIDEMARK_NODE_REPLICA_REPLICA_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "node/replica/data_limit_poller.h"
#include "node/replica/failback.h"
#include "node/replica/forwarder.h"
#include "node/replica/freshness.h"
#include "node/replica/io.h"
#include "node/replica/local_copy.h"
#include "node/replica/options.h"
#include "node/replica/read_handler.h"
#include "node/replica/reporter.h"
#include "node/replica/subscription.h"
#include "node/replica/upstreams.h"
#include "node/server/feeds/feeds.h"
#include "node/server/reply_budget.h"
#include "node/server/reply_port.h"
#include "node/server/store_view.h"
#include "node/server/watches/change_history.h"

namespace tidemark::replica {

struct Statistics {
  server::ReadCounters reads;
  uint64_t forwarded_reads = 0;  // all forwarded requests except writes
  uint64_t forwarded_writes = 0;
  uint64_t completed_loads = 0;  // completed loads of a whole copy, including the first
  uint64_t upstream_changes = 0;
  bool is_loading = false;
  std::string upstream;         // the name of the upstream that sends changes, or empty
  std::optional<Duration> age;  // an upper bound on the copy's age; nullopt if unknown
  uint64_t lag_entries = 0;     // how many entries the copy is behind the upstream
  size_t subscriber_count = 0;
  // Unanswered requests, excluding the subscriptions and freshness queries of downstream replicas.
  size_t pending_requests = 0;
  ForwardCounts forwards_by_reason{};
};

class Replica final : private Subscription::Listener {
 public:
  // `seed` must differ from the seeds of all other replicas, and from those of this replica's
  // earlier runs.
  Replica(Options options, uint64_t seed, Time now);
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;
  ~Replica() override;

  // Handles `inputs` in order, then everything that is due at `now`, which must never decrease.
  // The Output is valid until the next call, and its parts may be moved out of it.
  Output& Step(Time now, std::span<Input> inputs);
  // For tests and the simulator: asserts what must be true after a step (invariants.cc).
  void CheckInvariants() const;

  // Sets the size limit of the change history, overriding Options::change_history_bytes. Call this
  // only between calls of Step().
  void ResizeChangeHistory(size_t bytes) {
    change_history_.SetMaxBytes(bytes);
    change_history_.Trim();
  }
  size_t max_change_history_bytes() const { return change_history_.max_bytes(); }
  // Limits the total memory of the copy being served and a new copy being loaded. By default there
  // is no limit.
  void set_memory_for_copies(uint64_t bytes) { subscription_.set_memory_for_copies(bytes); }

  // The copy of the data that serves reads, or null.
  const LocalCopy* copy() const { return subscription_.copy(); }
  // The new copy of the data that is being loaded, or null.
  const LocalCopy* loading_copy() const { return subscription_.loading_copy(); }
  // The cluster's size limits, or null if the replica has no page of data.
  const Limits* cluster_limits() const { return subscription_.limits(); }
  // Returns why the replica is not ready for reads with the staleness `bounds`, or nullopt if it is
  // ready. A max_staleness of zero only requires that there is no outage. Unless stale_if_error is
  // set, a forwarding connection that reaches no leader also makes the replica unready.
  std::optional<std::string> NotReadyReason(const protocol::ReadBounds& bounds, Time now) const;
  Statistics statistics(Time now) const;
  server::LinkStatus link_status() const { return link_throttle_.status(); }
  // The cluster's leader as the upstream last reported it, or empty during an outage.
  NodeId leader() const { return freshness_.leader(); }
  // Returns the status reports of this replica and of all replicas downstream of it.
  std::vector<protocol::ReplicaReport> replica_reports(Time now) const {
    return feeds_.replica_reports().List(now);
  }
  // Whether the final status report before shutdown has been answered, or can no longer be.
  bool has_signed_off() const { return reporter_.has_signed_off(); }
  // Returns the summary of outdated reads, or null unless Options::is_lazy is set.
  LazyReport* lazy_report() { return lazy_copy_ == nullptr ? nullptr : &lazy_copy_->report(); }
  // The number of unanswered requests, including those of downstream replicas.
  size_t pending_requests() const {
    return read_handler_.size() + forwarder_.size() + feeds_.pending_request_count();
  }

 private:
  void Handle(protocol::ClientRequest& request);
  void Handle(UpstreamReply& reply);
  void Handle(ConnectionLost& lost);
  void Handle(BytesArrived& bytes);
  void Handle(HostResolved& resolved);
  void Handle(SigningOff& signing_off);
  void Handle(Draining& draining);
  void Handle(Stopping& stopping);
  void Handle(server::ClientLeft& left);
  void EndWatchesOf(const std::string& client);
  bool HasSpaceFor(const protocol::ClientRequest& request) const;
  void AcceptRequest(protocol::ClientRequest& request);
  void RefuseAsUnavailable(protocol::ClientRequest& request, protocol::Reason reason,
                           const char* detail);
  void HandleFeedRequest(protocol::ClientRef&& from, protocol::FeedRequest&& feed);
  void RefuseAdminRequest(protocol::ClientRef&& from);
  protocol::StatusOk MakeStatus(bool meta) const;
  // Notifies the other components of changes in the upstreams and their connections.
  void PropagateUpstreamChanges();
  void DropDivergedCopy();
  void RunDueWork();
  void ReportStatus();
  protocol::LogIndex UpstreamIndex() const;

  // Subscription::Listener overrides:
  void OnCopyAdvanced(const protocol::FeedOk& page) override;
  void OnCopyReplaced() override;

  const Options options_;
  const Time started_at_;
  Random random_;
  const Member self_;
  Output out_;
  OutputPort port_{&out_};
  const kv::Keyspace empty_keyspace_{};
  server::StoreView store_;
  server::ChangeHistory change_history_;
  server::ReplyBudget reply_budget_;
  server::ReplyPort reply_port_{&reply_budget_, server::RequestClass::kRead, &out_.replies};

  const std::unique_ptr<LazyCopy> lazy_copy_ =
      options_.is_lazy ? std::make_unique<LazyCopy>(options_.change_history_bytes) : nullptr;
  Upstreams upstreams_{&options_, &store_, self_, &random_, &port_};
  server::LinkThrottle link_throttle_{&store_};
  Freshness freshness_{&options_, &store_, self_.incarnation, &link_throttle_};
  Subscription subscription_{&options_,   &store_,         &change_history_, &upstreams_,
                             &freshness_, &link_throttle_, &port_,           this};
  PollTracker poll_tracker_{&options_, &store_, &change_history_, &freshness_, &subscription_};
  Forwarder forwarder_{&options_,   &store_,        reply_port_,
                       &upstreams_, &poll_tracker_, &link_throttle_};
  ReadHandler read_handler_{&options_,   &store_,         &change_history_, reply_port_,
                            &upstreams_, &freshness_,     &subscription_,   &poll_tracker_,
                            &forwarder_, &link_throttle_, lazy_copy_.get()};
  server::Feeds feeds_{options_.name, &store_,     &change_history_,
                       reply_port_,   &freshness_, options_.max_feed_bytes};
  Failback failback_{&options_, &upstreams_, &subscription_, &freshness_, &random_, &port_};
  Reporter reporter_{&feeds_.replica_reports(), &port_};
  DataLimitPoller data_limit_poller_{&port_};

  // Clients that have half-closed their connections. Their long polls continue until other requests
  // need the capacity.
  std::set<std::string> half_closed_clients_;
  uint64_t requests_received_ = 0;
  uint64_t replies_sent_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_REPLICA_H_
