// The feeds to the read replicas that subscribe to this node or replica, and their questions about
// its freshness (docs/internals/replicas.md). A subscriber costs a position and its credits,
// however slow it is, because pages are made from the ChangeHistory when there is a credit.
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
#include "node/server/feeds/reports.h"
#include "node/server/reads/staleness.h"
#include "node/server/reply_port.h"
#include "node/server/store_view.h"
#include "node/server/watches/change_history.h"
#include "protocol/requests.h"

namespace tidemark::server {

// What a node and a replica do differently.
class FreshnessSource {
 public:
  virtual ~FreshnessSource() = default;

  // The state includes all writes that were acknowledged before this time, if one is known.
  virtual std::optional<Time> FreshAsOf() const = 0;
  // A question waits for that. It may be called again and again.
  virtual void WantFreshAsOf(Time time) = 0;
  // The moment of a request that arrives now.
  virtual Moment Arrival() const = 0;
  // Only a question that was sent after `arrival` confirms it. Sends one if none is under way.
  virtual Confirmation Confirm(Moment arrival) = 0;
  // Sets `level`, `leader` and `chain`.
  virtual void DescribeSource(protocol::FreshnessOk* answer) const = 0;
};

class Feeds {
 public:
  // All must outlive this object. `name` is for errors. See Options for `max_feed_bytes`.
  Feeds(NodeId name, const StoreView* store, ChangeHistory* history, const ReplyPort& clients,
        FreshnessSource* freshness, std::optional<uint64_t> max_feed_bytes = {});
  ~Feeds();

  void Add(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  // Sends what is due. Call it in each step, after the state has changed. Returns whether it has
  // asked the FreshnessSource for something.
  bool Advance();
  // Answers all open requests with an error, so that the subscribers go elsewhere. `why` continues
  // a sentence that begins with the name.
  void EndAll(const std::string& why);
  void EndAllWith(const protocol::Error& error);

  Time deadline() const { return deadline_; }
  size_t subscribers() const { return subscribers_.size(); }
  size_t open_requests() const { return credits_ + questions_.size(); }
  Reports& reports() { return reports_; }
  const Reports& reports() const { return reports_; }

 private:
  struct Subscriber {
    // `since` is the position once a page was sent, and `after` the last key that was loaded.
    protocol::FeedRequest wants;
    Time heard_at;
    Time next_push;
    std::deque<protocol::ClientRef> credits;
    uint64_t sent = 0;                  // pages
    std::deque<size_t> unacknowledged;  // the bytes of the last ones
    size_t unacknowledged_bytes = 0;
    // What the last header had.
    uint64_t history_hash = 0;
    Limits limits;
  };
  struct Question {
    protocol::ClientRef from;
    Time arrived;
    Time needs;
    std::optional<Moment> to_confirm;
  };
  using Subscribers = std::map<std::string, Subscriber>;  // by client

  void Subscribe(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  void AddCredit(protocol::ClientRef&& from, const protocol::FeedRequest& request);
  void AddQuestion(protocol::ClientRef&& from, protocol::FeedRequest&& request);
  void ListReplicas(protocol::ClientRef&& from, const protocol::FeedRequest& request);
  protocol::FreshnessOk AnswerTo(Time arrived) const;
  bool HasRoom(const Subscriber& subscriber) const;
  bool AnswerQuestions();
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
  std::string first_;  // the subscriber that comes first in the next step
  size_t credits_ = 0;
  size_t unacknowledged_bytes_ = 0;  // of all subscribers
  Reports reports_;
  std::deque<Question> questions_;
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FEEDS_FEEDS_H_
