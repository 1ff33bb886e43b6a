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
    virtual void CopyAdvanced(const protocol::FeedOk& page) = 0;
    // Called after the replica's data was replaced or dropped.
    virtual void CopyReplaced() = 0;
  };

  // The arguments must outlive this object, which keeps `store` and `changes` in sync with the
  // replica's copy.
  Subscription(const Options* options, server::StoreView* store, server::ChangeHistory* changes,
               Upstreams* upstreams, Freshness* freshness, server::LinkShare* share,
               OutputPort* port, Listener* listener);

  // Call this when Upstreams::current_upstream() has changed.
  void UpstreamChanged();
  // Handles `input` if it answers the check of the replica's last log entry, or arrived on the
  // connection that streams changes. Returns false otherwise.
  bool Handle(UpstreamReply& input);
  void Handle(const BytesArrived& bytes);
  // Restarts the upstream's timeout after this process was paused, so that the pause does not count
  // as an upstream failure.
  void ForgiveSilence() { progress_at_ = store_.now(); }
  void Advance();
  // For the next few seconds, asks the upstream to push each change without batching, because a
  // client is or may soon be waiting.
  void Hurry() { urgent_until_ = store_.now() + server::kRenewsFor; }
  void Drop(const std::string& why);
  // The copy being served is dropped if it and the copy being loaded together exceed `bytes`.
  void set_memory_for_copies(uint64_t bytes) { memory_for_copies_ = bytes; }
  // Samples how far the replica lags. Call this once a second, with the highest index that the
  // upstream is known to have.
  void SampleLag(protocol::LogIndex upstream_index);
  const Lag& lag() const { return lag_; }
  // Makes the next subscription reload all data. Call this if the next upstream has compacted
  // changes that this replica needs.
  void LoadAtNextUpstream() { must_load_ = true; }

  // The copy of the data that serves reads, or null.
  const Copy* copy() const { return copy_.get(); }
  // The new copy of the data that is being loaded, or null.
  const Copy* loading() const { return loading_.get(); }
  bool loads() const { return loading_ != nullptr; }
  // Whether the replica is loading all data, or probably will soon because an upstream has
  // compacted changes that it needs.
  bool may_reload() const { return loads() || compacted_at_; }
  // Whether the current upstream has sent at least one page of data.
  bool receives() const { return credits_.received() > 0; }
  // Whether the replica is subscribed to changes for the copy that it serves, and is not loading.
  bool follows() const { return feed_ != 0 && !loads(); }
  // Whether the replica has applied changes recently: within the last quarter of the time since it
  // subscribed. If not, a large page may be in transit, so the upstream may look slower than it is.
  bool HasJustAdvanced() const;
  // The cluster's size limits, which come with the first page of a load. Null if there is no page.
  const Limits* limits() const;
  // The log position of the copy to which incoming changes are applied. REQUIRES: receives() or
  // follows().
  const protocol::Session& position() const { return *Target()->position(); }
  uint64_t loads_completed() const { return loads_completed_; }
  Time deadline() const;
  void CheckInvariants() const;

 private:
  // The copy to which incoming pages are applied, or null.
  Copy* Target() const { return loading_ != nullptr ? loading_.get() : copy_.get(); }
  void Probe();
  void Probed(const protocol::Reply& reply);
  void Subscribe(const std::optional<protocol::Session>& at_least);
  void Measure(const protocol::FeedOk& page, size_t bytes, size_t compressed_bytes);
  void Take(const protocol::FeedOk& page);
  void Take(int64_t request, protocol::FreshnessOk&& answer);
  void Take(const protocol::Error& error);
  void FinishLoad();
  void MakeRoomForLoad();
  // Drops the copy that serves reads. A new copy that is being loaded is not affected.
  void DropServedCopy(const std::string& why);
  bool IsFirstPageOverdue() const;
  void SendCredits();
  void Publish();
  Time GiveUpAt() const;

  const Options& options_;
  server::StoreView& store_;
  server::ChangeHistory& changes_;
  Upstreams& upstreams_;
  Freshness& freshness_;
  server::LinkShare& share_;
  OutputPort& port_;
  Listener& listener_;
  const kv::Keyspace& nothing_;  // the empty keyspace that reads see while no data is loaded

  std::shared_ptr<Copy> copy_;
  std::shared_ptr<Copy> loading_;
  // Whether Drop has discarded the replica's data, for example after the cluster was restored from
  // a backup, and no reload has completed since.
  bool after_verdict_ = false;
  // Set when an upstream first reports that it has compacted changes that this replica needs. Holds
  // Upstreams::attempts() at that time, to tell when all upstreams have been tried.
  std::optional<uint64_t> compacted_at_;
  bool must_load_ = false;
  uint64_t memory_for_copies_ = UINT64_MAX;
  uint64_t loads_completed_ = 0;
  Time urgent_until_;

  // The state of the subscription at the current upstream:
  int64_t probe_ = 0;  // id of the outstanding position check, or 0
  ConnectionId feed_ = 0;
  Credits credits_;
  bool too_old_ = false;  // the upstream's last freshness reply was too old
  Time reached_leader_at_;
  Time subscribed_at_;
  // How many seconds of waiting for the upstream's first page have not been reported to `lag_` yet.
  size_t seconds_without_page_ = 0;
  Time progress_at_;
  // When a page from the upstream last advanced the position of the local copy.
  Time advanced_at_;
  // Whether a full load has received keys since the last call of SampleLag.
  bool gains_keys_ = false;
  // The bytes recently received from the upstream. The sum decays once a second.
  int64_t recent_bytes_ = 0;
  Lag lag_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_SUBSCRIPTION_H_
