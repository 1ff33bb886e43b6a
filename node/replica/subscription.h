// Keeps a read replica's copy up to date. It asks each new upstream to validate the copy's log
// position, and then resumes the stream of changes or loads a new copy
// (docs/internals/replicas.md).
#ifndef TIDEMARK_NODE_REPLICA_SUBSCRIPTION_H_
#define TIDEMARK_NODE_REPLICA_SUBSCRIPTION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "node/replica/feed_credits.h"
#include "node/replica/freshness.h"
#include "node/replica/io.h"
#include "node/replica/lag_tracker.h"
#include "node/replica/local_copy.h"
#include "node/replica/options.h"
#include "node/replica/upstreams.h"
#include "node/server/store_view.h"
#include "node/server/watches/change_history.h"

namespace tidemark::replica {

class Subscription {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // Called after `page` was applied to the replica's copy.
    virtual void OnCopyAdvanced(const protocol::FeedOk& page) = 0;
    // Called after the replica's data was replaced or dropped.
    virtual void OnCopyReplaced() = 0;
  };

  // The arguments must outlive this object, which keeps `store` and `change_history` in sync with
  // the replica's copy.
  Subscription(const Options* options, server::StoreView* store,
               server::ChangeHistory* change_history, Upstreams* upstreams, Freshness* freshness,
               server::LinkThrottle* link_throttle, OutputPort* port, Listener* listener);

  // Call this when Upstreams::current_upstream() has changed.
  void OnUpstreamChanged();
  // Handles `input` if it answers the check of the replica's last log entry, or arrived on the
  // connection that streams changes. Returns false otherwise.
  bool Handle(UpstreamReply& input);
  void Handle(const BytesArrived& bytes);
  // Restarts the upstream's timeout after this process was paused, so that the pause does not count
  // as an upstream failure.
  void RestartTimeouts() { last_progress_at_ = store_.now(); }
  void RunDueWork();
  // For the next few seconds, asks the upstream to push each change without batching, because a
  // client is or may soon be waiting.
  void RequestImmediatePush() { urgent_until_ = store_.now() + server::kRenewalPeriod; }
  void DropAllCopies(const std::string& reason);
  // The copy being served is dropped if it and the copy being loaded together exceed `bytes`.
  void set_memory_for_copies(uint64_t bytes) { memory_for_copies_ = bytes; }
  // Samples how far the replica lags. Call this once a second, with the highest index that the
  // upstream is known to have.
  void SampleLag(protocol::LogIndex upstream_index);
  const LagTracker& lag_tracker() const { return lag_tracker_; }
  // Makes the next subscription reload all data. Call this if the next upstream has compacted
  // changes that this replica needs.
  void ReloadAtNextUpstream() { must_reload_ = true; }

  // The copy of the data that serves reads, or null.
  const LocalCopy* copy() const { return copy_.get(); }
  // The new copy of the data that is being loaded, or null.
  const LocalCopy* loading_copy() const { return loading_copy_.get(); }
  bool is_loading() const { return loading_copy_ != nullptr; }
  // Whether the replica is loading all data, or probably will soon because an upstream has
  // compacted changes that it needs.
  bool may_reload() const { return is_loading() || compacted_at_attempt_; }
  // Whether the current upstream has sent at least one page of data.
  bool has_received_page() const { return credits_.pages_received() > 0; }
  // Whether the replica is subscribed to changes for the copy that it serves, and is not loading.
  bool is_following() const { return feed_connection_ != 0 && !is_loading(); }
  // Whether the replica has applied changes recently: within the last quarter of the time since it
  // subscribed. If not, a large page may be in transit, so the upstream may look slower than it is.
  bool HasJustAdvanced() const;
  // The cluster's size limits, which come with the first page of a load. Null if there is no page.
  const Limits* limits() const;
  // The log position of the copy to which incoming changes are applied. REQUIRES:
  // has_received_page() or is_following().
  const protocol::Session& position() const { return *TargetCopy()->position(); }
  uint64_t loads_completed() const { return loads_completed_; }
  Time deadline() const;
  void CheckInvariants() const;

 private:
  // The copy to which incoming pages are applied, or null.
  LocalCopy* TargetCopy() const {
    return loading_copy_ != nullptr ? loading_copy_.get() : copy_.get();
  }
  void SendPositionCheck();
  void HandlePositionCheckReply(const protocol::Reply& reply);
  void Subscribe(const std::optional<protocol::Session>& min_position);
  void MeasurePage(const protocol::FeedOk& page, size_t bytes, size_t compressed_bytes);
  void HandleFeedReply(const protocol::FeedOk& page);
  void HandleFeedReply(int64_t request_id, protocol::FreshnessOk&& reply);
  void HandleFeedReply(const protocol::Error& error);
  void FinishLoad();
  void MakeRoomForLoad();
  // Drops the copy that serves reads. A new copy that is being loaded is not affected.
  void DropServedCopy(const std::string& reason);
  bool IsFirstPageOverdue() const;
  void SendDueCredits();
  void PublishToStore();
  Time UpstreamDeadline() const;

  const Options& options_;
  server::StoreView& store_;
  server::ChangeHistory& change_history_;
  Upstreams& upstreams_;
  Freshness& freshness_;
  server::LinkThrottle& link_throttle_;
  OutputPort& port_;
  Listener& listener_;
  const kv::Keyspace& empty_keyspace_;  // the empty keyspace that reads see while no data is loaded

  std::shared_ptr<LocalCopy> copy_;
  std::shared_ptr<LocalCopy> loading_copy_;
  // Whether DropAllCopies has discarded the replica's data, for example after the cluster was
  // restored from a backup, and no reload has completed since.
  bool was_copy_invalidated_ = false;
  // Set when an upstream first reports that it has compacted changes that this replica needs. Holds
  // Upstreams::attempt_count() at that time, to tell when all upstreams have been tried.
  std::optional<uint64_t> compacted_at_attempt_;
  bool must_reload_ = false;
  bool was_refused_ = false;  // an upstream has refused a subscription since the last page
  uint64_t memory_for_copies_ = UINT64_MAX;
  uint64_t loads_completed_ = 0;
  Time urgent_until_;

  // The state of the subscription at the current upstream:
  int64_t position_check_id_ = 0;  // id of the outstanding position check, or 0
  ConnectionId feed_connection_ = 0;
  FeedCredits credits_;
  bool is_upstream_stale_ = false;  // the upstream's last freshness reply was too old
  Time reached_leader_at_;
  Time subscribed_at_;
  // How many seconds of waiting for the upstream's first page have not been reported to
  // `lag_tracker_` yet.
  size_t seconds_without_page_ = 0;
  Time last_progress_at_;
  // When a page from the upstream last advanced the position of the local copy.
  Time last_advanced_at_;
  // Whether a full load has received keys since the last call of SampleLag.
  bool has_loaded_new_keys_ = false;
  // The bytes recently received from the upstream. The sum decays once a second.
  int64_t recent_bytes_ = 0;
  LagTracker lag_tracker_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_SUBSCRIPTION_H_
