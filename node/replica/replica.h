// A read replica (docs/internals/replicas.md): a client of the cluster that keeps a copy of the
// keys, and answers its own clients from that. Like server::Server, it turns inputs into an Output,
// does no I/O, and has no clock and no random numbers of its own.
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
#include "node/replica/copy.h"
#include "node/replica/data_limit.h"
#include "node/replica/failback.h"
#include "node/replica/forwards.h"
#include "node/replica/freshness.h"
#include "node/replica/io.h"
#include "node/replica/options.h"
#include "node/replica/reads.h"
#include "node/replica/reporter.h"
#include "node/replica/subscription.h"
#include "node/replica/upstreams.h"
#include "node/server/answer_budget.h"
#include "node/server/feeds/feeds.h"
#include "node/server/reply_port.h"
#include "node/server/store_view.h"
#include "node/server/watches/change_history.h"

namespace tidemark::replica {

// For metrics.
struct Statistics {
  server::ReadCounters reads;
  uint64_t forwarded_reads = 0;  // all requests that are no writes
  uint64_t forwarded_writes = 0;
  uint64_t loads = 0;  // of a whole copy; all but the first are reloads
  uint64_t upstream_changes = 0;
  bool loading = false;
  std::string upstream;         // that feeds this replica; empty if none does
  std::optional<Duration> age;  // of the copy, at most; nullopt if it is not known
  uint64_t lag = 0;             // the entries that the upstream last had beyond the copy
  size_t subscribers = 0;
  size_t open_requests = 0;  // of clients, without those of subscribers
  ForwardCounts forward_reasons{};
};

class Replica final : private Subscription::Listener {
 public:
  // `seed` must differ from that of any other replica, and of this one's earlier starts.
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
  void ResizeHistory(size_t bytes) {
    changes_.Resize(bytes);
    changes_.Trim();
  }
  size_t max_history_bytes() const { return changes_.max_bytes(); }
  // Limits the total memory of the copy being served and a new copy being loaded. By default there
  // is no limit.
  void set_memory_for_copies(uint64_t bytes) { subscription_.set_memory_for_copies(bytes); }

  // The copy that it serves, or null.
  const Copy* copy() const { return subscription_.copy(); }
  // The copy that is being loaded, or null.
  const Copy* loading() const { return subscription_.loading(); }
  // Returns why a read with these bounds could not be answered from the copy at `now`, or nullopt
  // if it could. A max_staleness of zero asks whether an upstream renews the freshness. Without
  // stale_if_error, a connection for requests that is known to reach no leader is a reason too.
  std::optional<std::string> WhyNotReady(const protocol::ReadBounds& bounds, Time now) const;
  Statistics statistics(Time now) const;
  server::LinkStatus link_status() const { return share_.status(); }
  NodeId leader() const { return freshness_.leader(); }  // empty during an outage
  // This replica and those that it feeds, directly or through others.
  std::vector<protocol::ReplicaReport> replicas(Time now) const {
    return feeds_.reports().List(now);
  }
  // After SigningOff: whether there is no answer to wait for any more.
  bool has_signed_off() const { return reporter_.has_signed_off(); }
  // Null unless the replica is lazy.
  LazyReport* lazy_report() { return lazy_ == nullptr ? nullptr : &lazy_->report(); }
  // Those of subscribers included.
  size_t open_requests() const { return reads_.size() + forwards_.size() + feeds_.open_requests(); }

 private:
  void Handle(protocol::ClientRequest& request);
  void Handle(UpstreamReply& reply);
  void Handle(ConnectionLost& lost);
  void Handle(BytesArrived& bytes);
  void Handle(Resolved& resolved);
  void Handle(SigningOff& signing_off);
  void Handle(Draining& draining);
  void Handle(Stopping& stopping);
  void Handle(server::ClientLeft& left);
  void EndWatchesOf(const std::string& client);
  bool HasRoomFor(const protocol::ClientRequest& request) const;
  void Pass(protocol::ClientRequest& request);
  void RefuseForNow(protocol::ClientRequest& request, protocol::Reason reason, const char* why);
  void Subscribe(protocol::ClientRef&& from, protocol::FeedRequest&& feed);
  void RefuseAdministration(protocol::ClientRef&& from);
  protocol::StatusOk Status(bool meta) const;
  // Tells the parts what has become of the upstreams.
  void UpdateUpstream();
  void Advance();
  void Report();
  protocol::LogIndex UpstreamIndex() const;

  // Subscription::Listener
  void CopyAdvanced(const protocol::FeedOk& page) override;
  void CopyReplaced() override;

  const Options options_;
  const Time started_;
  Random random_;
  const Member self_;
  Output out_;
  OutputPort port_{&out_};
  const kv::Keyspace nothing_{};
  server::StoreView store_;
  server::ChangeHistory changes_;
  server::AnswerBudget budget_;
  server::ReplyPort clients_{&budget_, server::RequestClass::kRead, &out_.replies};

  const std::unique_ptr<LazyCopy> lazy_ =
      options_.lazy ? std::make_unique<LazyCopy>(options_.change_history_bytes) : nullptr;
  Upstreams upstreams_{&options_, &store_, self_, &random_, &port_};
  server::LinkShare share_{&store_};
  Freshness freshness_{&options_, &store_, self_.incarnation, &share_};
  Subscription subscription_{&options_,   &store_, &changes_, &upstreams_,
                             &freshness_, &share_, &port_,    this};
  Polls polls_{&options_, &store_, &changes_, &freshness_, &subscription_};
  Forwards forwards_{&options_, &store_, clients_, &upstreams_, &polls_, &share_};
  Reads reads_{&options_,      &store_, &changes_,  clients_, &upstreams_, &freshness_,
               &subscription_, &polls_, &forwards_, &share_,  lazy_.get()};
  server::Feeds feeds_{options_.name, &store_,     &changes_,
                       clients_,      &freshness_, options_.max_feed_bytes};
  Failback failback_{&options_, &upstreams_, &subscription_, &freshness_, &random_, &port_};
  Reporter reporter_{&feeds_.reports(), &port_};
  DataLimit data_limit_{&port_};

  // These clients send no more. Their waits for changes go on until the room is needed.
  std::set<std::string> half_closed_;
  uint64_t taken_ = 0;  // requests of clients
  uint64_t answered_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_REPLICA_H_
