// The upstreams of a read replica, in the order of preference. One of them feeds the replica: they
// are tried in turn, until the `status` of one shows that it knows feeds and is of the same cluster
// as the others. Requests are forwarded there too, unless only another one reaches a leader.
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

// What Failback knows of an upstream that may be better than the present one.
struct Probation {
  int64_t question = 0;  // these requests, while they are open
  int64_t trial = 0;
  Time next_question;
  Time renewed_until;  // without a further answer, the probation begins again then
  Time ends;
  uint32_t doublings = 0;  // of its length
  std::optional<Time> tried_at;
  // How many freshness checks in a row the candidate upstream has failed.
  uint32_t bad_answers = 0;
  protocol::LogIndex first_index = 0;  // the log index in the candidate's first answer
  // Whether the candidate upstream has advanced beyond `first_index`, and is at least as up to date
  // as this replica.
  bool is_ahead = false;
  // Whether the candidate's latest answer shows that it gets its data from this replica.
  bool is_downstream = false;
  // Whether the test subscription to this upstream was started because Failback::Outruns was true.
  bool outruns = false;
};

struct Candidate : Upstream {
  using Upstream::Upstream;

  uint64_t rank = 0;   // among the addresses of its name
  bool gone = false;   // its name no longer has this address
  bool tried = false;  // in vain, in this round
  // Its cluster, if that was alive when it last answered.
  ClusterId cluster;
  bool is_node = false;
  bool suitable = false;  // by its last status
  Time needed_until;      // its connections stay open
  Time redial_at;
  Probation probation;

  // Its link has not carried the writes, or may be the same as one that has not. It comes last
  // until a feed from it has kept up, and is avoided until its backoff ends.
  bool slow = false;
  Time backoff_ends;
  uint32_t backoff_doublings = 0;
};

class Upstreams {
 public:
  // What follows when an upstream is left.
  enum class Then {
    kNext,
    kNextAfterPause,  // many replicas may leave at once
    kSameAfterPause,
    kRetry,  // try the same upstream once more, if it has worked until now
  };

  // All must outlive this object.
  Upstreams(const Options* options, const server::StoreView* store, Member self, Random* random,
            OutputPort* port);

  // Returns false if the reply is for another part of the replica.
  bool Handle(const UpstreamReply& input);
  void Handle(const BytesArrived& bytes);
  void Handle(const ConnectionLost& lost);
  void Handle(const Resolved& resolved);
  void ForgiveSilence();
  // `renews`: the feed renews the freshness in time, which is within `late_after`.
  void Advance(bool renews, Duration late_after);

  // The upstream for the feed; null while there is none.
  Candidate* feeder() const { return phase_ == Phase::kChosen ? at_ : nullptr; }
  // Its entry of Options::upstreams. REQUIRES: there is a feeder.
  const std::string& entry() const { return options_.upstreams[at_->entry()]; }
  // The same with its address, if the name has several.
  std::string name() const { return NameOf(*at_); }
  // The upstream for forwarded requests; null while there is none.
  Upstream* route() const { return route_; }
  // Whether that is known to reach a leader.
  bool can_forward() const { return can_forward_; }
  bool ReachesLeader(const Candidate& one) const { return one.ReachesLeaderOf(cluster_); }
  // Whether a connection of the route has failed, and its replacement has not reached a leader yet.
  bool IsRouteBroken() const;
  // Whether a write of this client could overtake one that is open on a replaced connection.
  bool CouldOvertake(const std::string& client) const;

  // Ends the feed. `why` continues a sentence that begins with the name of the upstream.
  void Leave(Event::Kind kind, const std::string& why, Then then = Then::kNext);
  // The feeder does all that it should, as a server of `cluster`.
  void Succeeded(ClusterId cluster);
  // It has answered that its data is too old, and that this replica does not feed it.
  void AnsweredStale() { answered_stale_in_ = attempts_; }
  // It has refused the access token, or has accepted it for the feed.
  void Denied(const std::string& why);
  void Admitted() { denied_at_.reset(); }
  void MarkFeederAsSlow();
  // Whether all other upstreams are marked as slow, while the current upstream is not. Returns
  // false if there are no other upstreams.
  bool OnlyOthersAreSlow() const;

  // For Failback. The best one is first.
  std::list<Candidate>& all() { return all_; }
  // Connects to it from time to time. Returns whether it has shown a suitable status.
  bool Reach(Candidate* candidate, Duration between_dials);
  bool Avoids(const Candidate& one) const;
  void MoveTo(Candidate* better);
  // Closes its connections unless they are in use. New ones may lead to another server.
  void Disconnect(Candidate* candidate);

  // These return once what has happened since the last call.
  bool TakeFeederChange() { return std::exchange(feeder_changed_, false); }
  bool TakeControlChange() { return std::exchange(control_changed_, false); }  // of the feeder
  bool TakeRouteChange() { return std::exchange(route_changed_, false); }
  std::vector<ConnectionLost> TakeLost() { return std::exchange(lost_, {}); }
  std::optional<std::string> TakeReasonToDrop() { return std::exchange(reason_to_drop_, {}); }

  size_t size() const { return all_.size(); }
  // A factor for timeouts. It grows while all upstreams fail, because they may only be slow.
  int64_t patience() const;
  // How often an upstream was left.
  uint64_t attempts() const { return attempts_; }
  // Why the last one was, or empty if one has succeeded since.
  const std::string& problem() const { return problem_; }
  bool ProblemIsAbout(const Upstream& upstream) const;
  // Whether all were tried in vain, and one of them is of no use until the operator acts.
  bool misconfigured() const { return misconfigured_ && failures_ >= all_.size(); }

  // `forwarded`: how many forwarded requests are open.
  void CheckInvariants(size_t forwarded) const;

 private:
  enum class Phase { kPausing, kAsking, kChosen };

  // upstreams.cc: the choice of the feeder
  void Begin();
  void TakeStatus(Candidate* from);
  void Choose();
  // Returns why the upstream with this status is of no use, or an empty text.
  std::string Unsuitable(const protocol::StatusOk& status) const;
  // Returns a sentence about two upstreams of different clusters, or an empty text.
  std::string Conflict() const;
  void DropCopy(std::string why);
  std::string NameOf(const Candidate& candidate) const;

  // upstreams_routing.cc: addresses, connections and the route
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
  Candidate* at_ = nullptr;  // whose turn it is; null in a pause
  Time phase_ends_;
  ClusterId cluster_;  // of the last feeder; no request goes to another one
  bool renews_ = false;
  Candidate* route_ = nullptr;
  bool can_forward_ = false;
  bool awaits_repair_ = false;  // the last event is about a replaced connection

  uint64_t attempts_ = 0;
  uint64_t failures_ = 0;              // since the last success
  bool has_worked_ = false;            // the present feeder
  std::optional<uint64_t> denied_at_;  // `attempts_` when the access token was first refused
  std::optional<uint64_t> answered_stale_in_;  // `attempts_` when a feeder last did
  bool in_conflict_ = false;
  bool misconfigured_ = false;  // one of the upstreams was, in the last round
  uint64_t failures_at_misconfigured_ = 0;
  std::string problem_;
  std::pair<size_t, std::string> problem_at_;  // that upstream's entry() and address()

  bool feeder_changed_ = false;
  bool control_changed_ = false;
  bool route_changed_ = false;
  std::vector<ConnectionLost> lost_;
  std::optional<std::string> reason_to_drop_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_UPSTREAMS_H_
