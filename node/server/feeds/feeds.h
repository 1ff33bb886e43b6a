// Sends keys and changes to the read replicas that subscribe to this node or replica, and tells
// them on request how fresh its data is (docs/internals/replicas.md). Pages are built from the
// ChangeHistory on demand, so even a slow subscriber costs only a position and its open requests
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
  virtual void WantFreshAsOf(Time time) = 0;
  // Returns the StepTime to record for a request that arrives now.
  virtual StepTime Arrival() const = 0;
  // Returns whether the data is confirmed as fresh by an upstream request that was sent after
  // `arrival`. Sends such a request if none is in flight.
  virtual Confirmation Confirm(StepTime arrival) = 0;
  // Fills in the `level`, `leader` and `chain` fields of `answer`, as far as they apply.
  virtual void DescribeSource(protocol::FreshnessOk* answer) const = 0;
};

class Feeds {
 public:
  // The pointers must outlive this object. `name` appears in error texts. See Options for
  // `max_feed_bytes`.
  Feeds(NodeId name, const StoreView* store, ChangeHistory* history, const ReplyPort& clients,
        FreshnessSource* freshness, std::optional<uint64_t> max_feed_bytes = {});
  ~Feeds();

  void Add(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  // Sends the pages and replies that are due. Call it in each step, after the state has changed.
  // Returns whether it has requested anything from the FreshnessSource.
  bool Advance();
  // Fails all open requests, with an error whose text is this node's name followed by `why`. The
  // subscribers first retry this upstream, and then switch to another.
  void EndAll(const std::string& why);
  void EndAllWith(const protocol::Error& error);

  Time deadline() const { return deadline_; }
  size_t subscribers() const { return subscribers_.size(); }
  size_t open_requests() const { return credits_ + queries_.size(); }
  Reports& reports() { return reports_; }
  const Reports& reports() const { return reports_; }

 private:
  struct Subscriber {
    // The subscription. Once a page was sent, `since` is the subscriber's position, and `after` is
    // the last key sent in the initial load.
    protocol::FeedRequest wants;
    Time heard_at;
    Time next_push;
    std::deque<protocol::ClientRef> credits;
    uint64_t sent = 0;                  // the number of pages sent
    std::deque<size_t> unacknowledged;  // the size of each unacknowledged page
    size_t unacknowledged_bytes = 0;
    // The history hash and the limits in the last header sent.
    uint64_t history_hash = 0;
    Limits limits;
  };
  struct FreshnessQuery {
    protocol::ClientRef from;
    Time arrived;
    Time needs;
    std::optional<StepTime> to_confirm;
  };
  using Subscribers = std::map<std::string, Subscriber>;  // keyed by the client's name

  void Subscribe(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  void AddCredit(protocol::ClientRef&& from, const protocol::FeedRequest& request);
  void AddQuery(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  void ListReplicas(protocol::ClientRef&& from, const protocol::FeedRequest& request);
  protocol::FreshnessOk AnswerTo(Time arrived) const;
  bool HasCapacity(const Subscriber& subscriber) const;
  bool AnswerQueries();
  // Sends at most one page. Returns an error if the subscription has to end.
  std::optional<protocol::Error> Push(Subscriber* subscriber);
  std::optional<protocol::Error> SendPage(Subscriber* subscriber);
  void AddKeys(protocol::FeedRequest* wants, protocol::FeedOk* page) const;
  void AddHeader(Subscriber* subscriber, protocol::FeedOk* page) const;
  Subscribers::iterator End(Subscribers::iterator subscriber, const protocol::Error& error);
  protocol::Error Unavailable(protocol::Reason reason, const std::string& why) const;
  void WakeAt(Time time);

  const NodeId name_;
  const StoreView& store_;
  ChangeHistory& history_;
  ReplyPort clients_;
  FreshnessSource& freshness_;
  const uint64_t budget_bytes_;

  Subscribers subscribers_;
  std::string first_;  // the subscriber to serve first in the next step
  size_t credits_ = 0;
  size_t unacknowledged_bytes_ = 0;  // the sum over all subscribers
  Reports reports_;
  std::deque<FreshnessQuery> queries_;
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FEEDS_FEEDS_H_
