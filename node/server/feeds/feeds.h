// Sends keys and changes to the read replicas that subscribe to this node or replica, and tells
// them on request how fresh its data is (docs/internals/replicas.md). Pages are built from the
// ChangeHistory on demand, so even a slow subscriber costs only a position and its pending requests
// for pages (credits).
#ifndef TIDEMARK_NODE_SERVER_FEEDS_FEEDS_H_
#define TIDEMARK_NODE_SERVER_FEEDS_FEEDS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/server/feeds/replica_reports.h"
#include "node/server/reads/staleness.h"
#include "node/server/reply_port.h"
#include "node/server/store_view.h"
#include "node/server/watches/change_history.h"
#include "protocol/requests.h"

namespace tidemark::server {

// Tells Feeds how fresh the local data is. Nodes and read replicas implement it differently.
class FreshnessSource {
 public:
  virtual ~FreshnessSource() = default;

  // Returns a time such that the state includes all writes acknowledged before it; nullopt if none
  // is known.
  virtual std::optional<Time> FreshAsOf() const = 0;
  // Signals that a request waits for the data to be fresh as of `time`. May be called repeatedly.
  virtual void RequestFreshAsOf(Time time) = 0;
  // Returns the StepTime to record for a request that arrives now.
  virtual StepTime CurrentStepTime() const = 0;
  // Returns whether the data is confirmed as fresh by an upstream request that was sent after
  // `arrival`. Sends such a request if none is in flight.
  virtual ConfirmationStatus ConfirmFreshAsOf(StepTime arrival) = 0;
  // Fills in the `level`, `leader` and `replica_chain` fields of `reply`, as far as they apply.
  virtual void DescribeSource(protocol::FreshnessOk* reply) const = 0;
};

class Feeds {
 public:
  // The pointers must outlive this object. `name` appears in error texts. See Options for
  // `max_feed_bytes`.
  Feeds(NodeId name, const StoreView* store, ChangeHistory* change_history,
        const ReplyPort& reply_port, FreshnessSource* freshness,
        std::optional<uint64_t> max_feed_bytes = {});
  ~Feeds();

  void Add(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  // Sends the pages and replies that are due. Call it in each step, after the state has changed.
  // Returns whether it has requested anything from the FreshnessSource.
  bool SendDueReplies();
  // Fails all pending requests, with an error whose text is this node's name followed by `detail`.
  // The subscribers first retry this upstream, and then switch to another.
  void CancelAll(const std::string& detail);
  void FailAll(const protocol::Error& error);

  Time deadline() const { return deadline_; }
  size_t subscriber_count() const { return subscribers_.size(); }
  size_t pending_request_count() const { return credit_count_ + freshness_queries_.size(); }
  ReplicaReports& replica_reports() { return replica_reports_; }
  const ReplicaReports& replica_reports() const { return replica_reports_; }

 private:
  struct Subscriber {
    // The subscription. Once a page was sent, `since` is the subscriber's position, and `after_key`
    // is the last key sent in the initial load.
    protocol::FeedRequest subscription;
    Time last_contact;
    Time next_page_at;
    std::deque<protocol::ClientRef> credits;
    uint64_t pages_sent = 0;
    std::deque<size_t> unacked_page_sizes;
    size_t unacked_bytes = 0;
    // The history hash and the limits in the last header sent.
    uint64_t history_hash = 0;
    Limits limits;
  };
  struct FreshnessQuery {
    protocol::ClientRef from;
    Time arrived_at;
    Time min_fresh_as_of;
    std::optional<StepTime> confirm_as_of;
  };
  using Subscribers = std::map<std::string, Subscriber>;  // keyed by the client's name

  void Subscribe(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  void AddCredit(protocol::ClientRef&& from, const protocol::FeedRequest& request);
  void AddFreshnessQuery(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  void ListReplicas(protocol::ClientRef&& from, const protocol::FeedRequest& request);
  protocol::FreshnessOk MakeFreshnessReply(Time arrived_at) const;
  bool HasWindowSpace(const Subscriber& subscriber) const;
  bool AnswerFreshnessQueries();
  // Sends at most one page. Returns an error if the subscription has to end.
  std::optional<protocol::Error> MaybeSendPage(Subscriber* subscriber);
  std::optional<protocol::Error> SendPage(Subscriber* subscriber);
  void AddKeys(protocol::FeedRequest* subscription, protocol::FeedOk* page) const;
  void AddHeader(Subscriber* subscriber, protocol::FeedOk* page) const;
  Subscribers::iterator EndSubscription(Subscribers::iterator subscriber,
                                        const protocol::Error& error);
  protocol::Error UnavailableError(protocol::Reason reason, const std::string& detail) const;
  void WakeAt(Time time);

  const NodeId name_;
  const StoreView& store_;
  ChangeHistory& change_history_;
  ReplyPort reply_port_;
  FreshnessSource& freshness_;
  const uint64_t budget_bytes_;

  Subscribers subscribers_;
  std::string next_subscriber_;  // the subscriber to serve first in the next step
  size_t credit_count_ = 0;
  size_t unacked_bytes_ = 0;  // the sum over all subscribers
  ReplicaReports replica_reports_;
  std::deque<FreshnessQuery> freshness_queries_;
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FEEDS_FEEDS_H_
