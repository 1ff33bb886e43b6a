// The upstreams of a read replica, in order of preference. One of them, the feeder, sends the
// replica its data. The replica tries them in turn until it finds one that supports replicas and is
// in the same cluster as the others. Requests are forwarded to the feeder too, or to another
// upstream if the feeder reaches no leader.
#ifndef TIDEMARK_NODE_REPLICA_UPSTREAMS_H_
#define TIDEMARK_NODE_REPLICA_UPSTREAMS_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "node/replica/io.h"
#include "node/replica/options.h"
#include "node/replica/upstream.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

// What the class Failback has observed about an upstream that may be better than the current one.
struct Probation {
  int64_t query = 0;  // id of the outstanding freshness query, or 0
  int64_t trial = 0;
  Time next_query;
  // The candidate upstream counts as healthy until this time. Each reply with fresh data extends
  // it. If it passes, the observation period starts over.
  Time renewed_until;
  Time ends;
  uint32_t doublings = 0;  // how many times the observation period was doubled
  std::optional<Time> tried_at;
  // How many freshness checks in a row the candidate upstream has failed.
  uint32_t bad_answers = 0;
  protocol::LogIndex first_index = 0;  // the log index in the candidate's first answer
  // Whether the candidate upstream has advanced beyond `first_index`, and is at least as up to date
  // as this replica.
  bool is_ahead = false;
  // Whether the candidate's latest answer shows that it gets its data from this replica.
  bool is_downstream = false;
  // Whether the test of this upstream was started by Failback::Outruns: the current link is too
  // slow, and this upstream keeps pace with the replica.
  bool outruns = false;
};

struct Candidate : Upstream {
  using Upstream::Upstream;

  uint64_t rank = 0;   // orders the addresses of one host name
  bool gone = false;   // the host name no longer resolves to this address
  bool tried = false;  // has failed in the current pass over all upstreams
  // The upstream's cluster id if it has reported a leader, otherwise zero.
  ClusterId cluster;
  bool is_node = false;
  bool has_fed = false;   // the replica's copy may hold values from this upstream
  bool suitable = false;  // whether its last status shows that it can serve replicas
  Time needed_until;      // keep the connections open until then
  Time redial_at;
  Probation probation;

  // Whether this upstream's link was too slow for the cluster's write rate, or may be shared with
  // one that was. A slow upstream is avoided until `backoff_ends`. After that it is tried last,
  // until it keeps up again.
  bool slow = false;
  Time backoff_ends;
  uint32_t backoff_doublings = 0;
};

class Upstreams {
 public:
  // Which upstream to try after leaving one, and when.
  enum class NextUpstream {
    kNext,
    kNextAfterPause,  // a random pause spreads out replicas that leave together
    kSameAfterPause,
    kRetry,  // try the same upstream once more, if it has worked until now
  };

  // The arguments must outlive this object.
  Upstreams(const Options* options, const server::StoreView* store, Member self, Random* random,
            OutputPort* port);

  // Handles a reply to a ping, status request or leader check, and ignores replies on closed
  // connections. Returns false if another component must handle the reply.
  bool Handle(const UpstreamReply& input);
  void Handle(const BytesArrived& bytes);
  void Handle(const ConnectionLost& lost);
  void Handle(const Resolved& resolved);
  void ForgiveSilence();
  // Does the periodic work. `renews` says whether the current upstream answers freshness queries on
  // time, that is, within `late_after`.
  void Advance(bool renews, Duration late_after);

  // The upstream that sends this replica its data, or null.
  Candidate* current_upstream() const { return phase_ == Phase::kChosen ? at_ : nullptr; }
  // The current upstream's name in Options::upstreams. REQUIRES: current_upstream() is not null.
  const std::string& entry() const { return options_.upstreams[at_->entry()]; }
  // The current upstream's name, plus its address if the name resolves to several.
  std::string name() const { return NameOf(*at_); }
  // The upstream for forwarded requests; null while there is none.
  Upstream* route() const { return route_; }
  // Whether the upstream for forwarded requests is known to reach a leader.
  bool can_forward() const { return can_forward_; }
  bool ReachesLeader(const Candidate& one) const { return one.ReachesLeaderOf(cluster_); }
  // Whether a forwarding connection has failed, and its replacement has not reached a leader yet.
  bool IsRouteBroken() const;
  // Whether a new write of `client` could overtake one that is still outstanding on a replaced
  // connection.
  bool CouldOvertake(const std::string& client) const;

  // Unsubscribes from the current upstream, and reports "the upstream NAME " followed by `why`.
  void Leave(Event::Kind kind, const std::string& why,
             NextUpstream next_upstream = NextUpstream::kNext);
  // Records that the current upstream sends data, is fresh, and belongs to `cluster`.
  void Succeeded(ClusterId cluster);
  // Records that the current upstream's data is stale. Its reply also showed that it is not
  // downstream of this replica, so requests may be forwarded to it.
  void AnsweredStale() { answered_stale_in_ = attempts_; }
  // Denied handles the current upstream's refusal of this replica's access token. Admitted records
  // that the token was accepted.
  void Denied(const std::string& why);
  void Admitted() { denied_at_.reset(); }
  void MarkCurrentUpstreamAsSlow();
  // Returns true, once, if `input` shows that an upstream that has fed this replica holds wrong
  // data.
  bool TakeQuarantine(const UpstreamReply& input);
  // Whether all other upstreams are marked as slow, while the current upstream is not. Returns
  // false if there are no other upstreams.
  bool OnlyOthersAreSlow() const;

  // All upstreams, the most preferred first.
  std::list<Candidate>& all() { return all_; }
  // Keeps a connection to `candidate` for a few seconds, redialing at most every `between_dials`.
  // Returns whether its status shows it to be usable.
  bool Reach(Candidate* candidate, Duration between_dials);
  bool Avoids(const Candidate& one) const;
  void MoveTo(Candidate* better);
  // Closes the candidate's connections unless they are in use, so that new ones may reach another
  // server behind a load balancer.
  void Disconnect(Candidate* candidate);

  // Returns whether current_upstream() has changed since the last call. The other Take functions
  // also report each event only once.
  bool TakeUpstreamChange() { return std::exchange(upstream_changed_, false); }
  // Returns whether the control connection to the current upstream was replaced since the last
  // call.
  bool TakeControlChange() { return std::exchange(control_changed_, false); }
  bool TakeRouteChange() { return std::exchange(route_changed_, false); }
  std::vector<ConnectionLost> TakeLost() { return std::exchange(lost_, {}); }
  std::optional<std::string> TakeReasonToDrop() { return std::exchange(reason_to_drop_, {}); }

  size_t size() const { return all_.size(); }
  // Returns a multiplier for timeouts. It grows while all upstreams keep failing, because they may
  // only be slow.
  int64_t timeout_multiplier() const;
  // How many times the replica has left or switched its upstream.
  uint64_t attempts() const { return attempts_; }
  // Why an upstream was last left, or empty if one has worked since. A recent configuration error
  // takes precedence.
  const std::string& problem() const { return problem_; }
  bool ProblemIsAbout(const Upstream& upstream) const;
  // Whether all upstreams have failed, and at least one is unusable until the operator acts.
  bool misconfigured() const { return misconfigured_ && failures_ >= all_.size(); }

  // `forwarded` is the number of unanswered requests to forward, sent or not.
  void CheckInvariants(size_t forwarded) const;

 private:
  enum class Phase { kPausing, kAsking, kChosen };

  // Defined in upstreams.cc: choosing the upstream that sends the data.
  void Begin();
  void TakeStatus(Candidate* from);
  void Choose();
  // Returns why an upstream with this status is unusable, or an empty string.
  std::string Unsuitable(const protocol::StatusOk& status) const;
  // Returns an error message if two upstreams belong to different clusters, or else an empty
  // string.
  std::string Conflict() const;
  void DropCopy(std::string why);
  std::string NameOf(const Candidate& candidate) const;

  // Defined in upstreams_routing.cc: addresses, connections, and where to forward requests.
  std::pair<Candidate*, Lane> Find(ConnectionId connection);
  void Watch(Candidate* candidate);
  void Close(Candidate* candidate, Lane lane, const std::string& why);
  void CloseAll(Candidate* candidate, const std::string& why);
  void CloseRetired(Candidate* candidate, const ConnectionLost& lost = {});
  bool MayRetire(const Candidate& candidate, Lane lane) const;
  void CheckConnections(Candidate* candidate);
  void ReportRepair();
  void CheckLeaders(Duration allowance);
  void UpdateRoute();
  bool IsUnused(const Candidate& candidate) const;

  const Options& options_;
  const server::StoreView& store_;
  const Member self_;
  Random& random_;
  OutputPort& port_;

  std::list<Candidate> all_;
  Phase phase_ = Phase::kPausing;
  Candidate* at_ = nullptr;  // the upstream being tried or used; null during a pause
  Time phase_ends_;
  ClusterId cluster_;  // the current or last upstream's cluster; requests are forwarded only to it
  bool renews_ = false;
  Candidate* route_ = nullptr;
  bool can_forward_ = false;
  // Whether a connection failure has been logged and its recovery is still to be logged.
  bool awaits_repair_ = false;

  uint64_t attempts_ = 0;
  uint64_t failures_ = 0;    // the upstream failures since the last success
  bool has_worked_ = false;  // whether the current upstream has sent fresh data
  // `attempts_` at the first refusal of the access token since it was last accepted.
  std::optional<uint64_t> denied_at_;
  // The value of `attempts_` when an upstream last reported stale data.
  std::optional<uint64_t> answered_stale_in_;
  bool in_conflict_ = false;
  bool misconfigured_ = false;  // a recently tried upstream is unusable until the operator acts
  uint64_t failures_at_misconfigured_ = 0;
  std::string problem_;
  // The list index and address of the upstream that `problem_` is about.
  std::pair<size_t, std::string> problem_at_;

  bool upstream_changed_ = false;
  bool control_changed_ = false;
  bool route_changed_ = false;
  std::vector<ConnectionLost> lost_;
  std::optional<std::string> reason_to_drop_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_UPSTREAMS_H_
