// Keeps a read replica's copy up to date. At each new upstream it has its position judged, and then
// resumes the feed or loads another copy (docs/internals/replicas.md).
#ifndef TIDEMARK_NODE_REPLICA_SUBSCRIPTION_H_
#define TIDEMARK_NODE_REPLICA_SUBSCRIPTION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "node/replica/copy.h"
#include "node/replica/credits.h"
#include "node/replica/freshness.h"
#include "node/replica/io.h"
#include "node/replica/lag.h"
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
    // `page` was applied to the copy.
    virtual void CopyAdvanced(const protocol::FeedOk& page) = 0;
    // There is another copy now, or none.
    virtual void CopyReplaced() = 0;
  };

  // All must outlive this object. It keeps `store` and `changes` those of the copy.
  Subscription(const Options* options, server::StoreView* store, server::ChangeHistory* changes,
               Upstreams* upstreams, Freshness* freshness, server::LinkShare* share,
               OutputPort* port, Listener* listener);

  // Upstreams::feeder() is another one.
  void UpstreamChanged();
  // Returns false if the input is not for this object.
  bool Handle(UpstreamReply& input);
  void Handle(const BytesArrived& bytes);
  // This process was paused, so the silence until now does not count.
  void ForgiveSilence() { progress_at_ = store_.now(); }
  void Advance();
  // Somebody waits for a change, or soon will. For some seconds each one is pushed at once.
  void Hurry() { urgent_until_ = store_.now() + server::kRenewsFor; }
  void Drop(const std::string& why);
  // The copy being served is dropped if it and the copy being loaded together exceed `bytes`.
  void set_memory_for_copies(uint64_t bytes) { memory_for_copies_ = bytes; }
  // Call it once a second, with the highest index that the upstream is known to have.
  void SampleLag(protocol::LogIndex upstream_index);
  const Lag& lag() const { return lag_; }
  // The next feeder lacks the changes since the position, and is to send a new copy.
  void LoadAtNextUpstream() { must_load_ = true; }

  // The copy that may be served, or null.
  const Copy* copy() const { return copy_.get(); }
  // The copy that is being loaded, or null.
  const Copy* loading() const { return loading_.get(); }
  bool loads() const { return loading_ != nullptr; }
  // The same, or an upstream lacks the changes since the copy's position.
  bool may_reload() const { return loads() || compacted_at_; }
  // Whether pages come from the present upstream.
  bool receives() const { return credits_.received() > 0; }
  // Whether the replica is subscribed to changes for the copy that it serves, and is not loading.
  bool follows() const { return feed_ != 0 && !loads(); }
  // Whether the local copy has advanced recently, meaning in the last quarter of the subscription's
  // lifetime so far. If not, a large page may be on its way, and the copy's position makes the
  // upstream look slower than it is.
  bool HasJustAdvanced() const;
  // Those of the cluster. REQUIRES: receives().
  const Limits& limits() const { return Target()->limits(); }
  // The position of the copy that the feed updates. REQUIRES: receives() or follows().
  const protocol::Session& position() const { return *Target()->position(); }
  uint64_t loads_completed() const { return loads_completed_; }
  Time deadline() const;
  void CheckInvariants() const;

 private:
  // The copy that the feed is for, or null.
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
  const kv::Keyspace& nothing_;  // what `store` shows without a copy

  std::shared_ptr<Copy> copy_;
  std::shared_ptr<Copy> loading_;  // has a position, unless its subscription is open
  // A history was lost, and no copy has been loaded since.
  bool after_verdict_ = false;
  // Upstreams::attempts() when an upstream first lacked the changes since the position.
  std::optional<uint64_t> compacted_at_;
  bool must_load_ = false;
  uint64_t memory_for_copies_ = UINT64_MAX;
  uint64_t loads_completed_ = 0;
  Time urgent_until_;

  // Of the present upstream.
  int64_t probe_ = 0;  // the request, while it is open
  ConnectionId feed_ = 0;
  Credits credits_;
  bool too_old_ = false;  // its last answer about freshness was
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
