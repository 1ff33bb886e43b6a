// Knows how old a read replica's copy is at most. It asks the upstream at its own time t, and is
// told a position and an age. Once the copy covers that position, it is fresh as of t minus the
// age.
#ifndef TIDEMARK_NODE_REPLICA_FRESHNESS_H_
#define TIDEMARK_NODE_REPLICA_FRESHNESS_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/replica/copy.h"
#include "node/replica/io.h"
#include "node/replica/options.h"
#include "node/server/feeds/feeds.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

class Freshness final : public server::FreshnessSource {
 public:
  // All must outlive this object.
  Freshness(const Options* options, const server::StoreView* store, Incarnation self,
            OutputPort* port);

  // Asks on this connection from now on. Zero: there is none.
  void Use(ConnectionId connection);
  bool Asked(int64_t request) const { return asked_.contains(request); }
  enum class Finding { kRenewed, kTooOld, kCycle };
  // REQUIRES: Asked(request).
  Finding Answered(int64_t request, protocol::FreshnessOk&& answer);
  // Takes the answers whose positions `copy` covers.
  void Confirm(const Copy& copy);
  // The copy was dropped.
  void Forget();
  // Sends the question that is due, if any.
  void Advance();

  // A read with this bound has come. For some seconds the replica asks so often that further ones
  // need not wait.
  void Expect(Duration bound);
  bool IsFreshAsOf(Time time) const { return fresh_as_of_ >= time; }
  // The index by which it is fresh.
  protocol::LogIndex index() const { return index_; }

  // Since when a question has been without an answer that is as fresh as it asked for.
  Time unrenewed_since() const { return std::min(unrenewed_since_, store_.now()); }
  // Whether that is so short that the upstream can be expected to serve a read with a bound.
  bool renews() const;
  Time outage_at() const { return unrenewed_since() + options_.outage_after; }
  Duration round_trip() const { return round_trip_.value_or(Duration()); }
  // What the upstream has last reported. The leader is empty unless freshness is renewed.
  uint32_t level() const { return level_; }
  NodeId leader() const { return store_.now() < outage_at() ? leader_ : NodeId(); }
  protocol::LogIndex upstream_index() const { return upstream_index_; }
  Time deadline() const { return deadline_; }

  // FreshnessSource
  std::optional<Time> FreshAsOf() const override { return fresh_as_of_; }
  void WantFreshAsOf(Time time) override;
  server::Moment Arrival() const override { return {store_.now()}; }
  server::Confirmation Confirm(server::Moment /*arrival*/) override {
    return server::Confirmation::kUnavailable;
  }
  void DescribeSource(protocol::FreshnessOk* answer) const override;

 private:
  struct Question {
    Time asked_at;
    Duration max_age;
  };
  struct Claim {
    protocol::Session position;
    Time as_of;
  };

  Duration Interval() const;

  const Options& options_;
  const server::StoreView& store_;
  OutputPort& port_;
  std::string self_;

  ConnectionId connection_ = 0;
  std::map<int64_t, Question> asked_;
  std::optional<Time> last_asked_;  // on this connection
  std::optional<Time> asked_for_;   // the latest time that one of those questions has demanded
  std::optional<Time> wanted_;      // a later one, for which something waits
  std::deque<Claim> claims_;        // that the copy does not cover yet
  std::optional<Time> fresh_as_of_;
  protocol::LogIndex index_ = 0;
  Time unrenewed_since_;
  Duration expected_;  // the smallest bound of recent reads
  Time expected_until_;
  Time deadline_ = Time::Never();

  std::optional<Duration> round_trip_;
  uint32_t level_ = 0;
  NodeId leader_;
  std::vector<std::string> chain_;
  protocol::LogIndex upstream_index_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FRESHNESS_H_
