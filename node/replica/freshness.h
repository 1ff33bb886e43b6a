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
#include "node/replica/upstream.h"
#include "node/server/feeds/feeds.h"
#include "node/server/link/link_share.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

// Within this time of its first unanswered question, a replica has found another upstream if there
// is one, and so have the replicas above it.
inline constexpr Duration kFailoverTime = Duration::Millis(3'000);

class Freshness final : public server::FreshnessSource {
 public:
  // All must outlive this object.
  Freshness(const Options* options, const server::StoreView* store, Incarnation self,
            server::LinkShare* share);

  // Asks on the feed of this upstream from now on. Null: there is none.
  void Use(Upstream* upstream);
  bool Asked(int64_t request) const { return asked_.contains(request); }
  enum class Finding { kRenewed, kTooOld, kCycle };
  // REQUIRES: Asked(request).
  Finding Answered(int64_t request, protocol::FreshnessOk&& answer);
  // Whether the upstream that has given this answer is fed by this replica.
  bool IsCycle(const protocol::FreshnessOk& answer) const;
  // Bytes have come on the feed, ahead of the answers to the open questions.
  void FeedArrived();
  // Takes the answers whose positions `copy` covers.
  void TakeCovered(const Copy& copy);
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
  bool renews() const { return has_renewed_ && store_.now() < late_at(); }
  bool awaits_answer() const { return unrenewed_since_ != Time::Never(); }
  Time late_at() const { return unrenewed_since() + late_after_; }
  Duration late_after() const { return late_after_; }
  // What the questions demand unless reads have shorter bounds.
  Duration UsualMaxAge() const;
  Time outage_at() const { return unrenewed_since() + options_.outage_after; }
  Duration round_trip() const { return round_trip_.value_or(Duration()); }
  // Without the time that answers have waited for pages.
  Duration shortest_round_trip() const { return shortest_round_trip_; }
  // What the upstream has last reported. The leader is empty unless freshness is renewed.
  uint32_t level() const { return level_; }
  NodeId leader() const { return store_.now() < outage_at() ? leader_ : NodeId(); }
  protocol::LogIndex upstream_index() const { return upstream_index_; }
  Time deadline() const { return deadline_; }
  void CheckInvariants() const;

  // FreshnessSource
  std::optional<Time> FreshAsOf() const override { return fresh_as_of_; }
  void WantFreshAsOf(Time time) override;
  server::Moment Arrival() const override { return {store_.now(), questions_ + 1}; }
  server::Confirmation Confirm(server::Moment arrival) override;
  void DescribeSource(protocol::FreshnessOk* answer) const override;

 private:
  struct Question {
    Time asked_at;
    Duration max_age;
    uint64_t confirms = 0;  // its number, if it asks for a confirmation
  };
  struct Claim {
    protocol::Session position;
    Time as_of;
    uint64_t confirms = 0;
  };

  Duration Interval() const;
  Time NextQuestionAt() const;
  void Ask();
  void Measure(Time asked_at, const protocol::FreshnessOk& answer);

  const Options& options_;
  const server::StoreView& store_;
  server::LinkShare& share_;
  std::string self_;

  Upstream* upstream_ = nullptr;
  bool has_renewed_ = false;  // that upstream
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

  // Linearizable reads go by the numbers of questions, because two events can have the same time.
  uint64_t questions_ = 0;
  uint64_t confirmation_wanted_ = 0;
  uint64_t confirmation_asked_ = 0;  // of this upstream
  uint64_t confirmed_ = 0;
  bool confirms_ = true;  // the upstream has not failed to, the last time

  std::optional<Duration> round_trip_;
  Duration shortest_round_trip_;
  Duration last_waited_;  // at the upstream
  Duration last_answer_time_;
  raft::DecayingMax answer_time_;
  Duration late_after_;
  uint32_t level_ = 0;
  NodeId leader_;
  std::vector<std::string> chain_;
  protocol::LogIndex upstream_index_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FRESHNESS_H_
