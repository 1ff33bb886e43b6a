// Handles the client requests that a read replica may be able to answer from its copy. It answers
// those for which the copy is provably good enough, and forwards the rest.
#ifndef TIDEMARK_NODE_REPLICA_READ_HANDLER_H_
#define TIDEMARK_NODE_REPLICA_READ_HANDLER_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/replica/forwarder.h"
#include "node/replica/lazy_copy.h"
#include "node/replica/read_decision.h"
#include "node/server/reads/read_counters.h"

namespace tidemark::replica {

class Reads {
 public:
  // The arguments must outlive this object. `lazy` may be null.
  Reads(const Options* options, const server::StoreView* store,
        const server::ChangeHistory* changes, const server::ReplyPort& clients,
        const Upstreams* upstreams, Freshness* freshness, Subscription* subscription, Polls* polls,
        Forwards* forwards, server::LinkShare* share, LazyCopy* lazy);

  // Answers, queues or forwards the request.
  void Add(PendingRequest&& open);
  // Wakes the watchers of the keys in `page`, which was just applied to the replica's copy.
  void CopyAdvanced(const protocol::FeedOk& page);
  void DecideAll();
  // Re-evaluates the reads that wait for freshness, after the upstream for forwarding has changed.
  void RouteChanged();
  // Re-evaluates the waiting reads whose condition is met or whose timer has expired.
  void Advance();
  void EndWatchesOf(const std::string& client);
  // Ends all long polls, and keeps new ones from waiting for changes.
  void Drain();
  // Ends all long polls, and fails the reads that are still waiting.
  void Stop();

  // The earliest time at which Advance has work, if nothing else happens.
  Time deadline() const;
  size_t size() const { return waiting_.size(); }
  size_t bytes() const { return waiting_.bytes(); }
  size_t watches() const { return waiting_.polls().count; }
  void CheckInvariants() const;
  // Read counters for metrics. They exclude health checks and other test reads, and `read` and
  // `changes` requests. `redirected` counts forwarded reads.
  const server::ReadCounters& counters() const { return counters_; }
  // total() counts all reads except test reads, and forward_reasons() counts the forwarded ones by
  // reason. Unlike counters(), both include `read` and `changes` requests.
  uint64_t total() const { return total_; }
  const ForwardCounts& forward_reasons() const { return forward_reasons_; }

 private:
  using Read = server::Read;
  template <typename Key>
  using Queue = server::WaitingTable<PendingRequest>::Queue<Key>;

  // These answer, forward or queue `open`, which must not be in `waiting_`. `read` points into
  // `open`.
  void Decide(PendingRequest* open);
  void Serve(PendingRequest* open, const Read& read, Index need,
             const protocol::ReadBounds& bounds);
  void ServePoll(PendingRequest* open, Index need);
  void AwaitLaterWrites(PendingRequest* open);
  void Await(ReadDecision::Action what, PendingRequest* open, const Read& read, Index need);
  void Forward(PendingRequest* open, const Read& read, ForwardReason reason);
  // Returns whether the bandwidth limiter (LinkShare) allows forwarding the read now. If not, the
  // caller must call Hold.
  bool Admit(PendingRequest* open, const Read& read, ForwardReason reason);
  void Hold(PendingRequest* open, const Read& read, ForwardReason reason);
  bool UpstreamLimitsReads() const;
  void Refuse(PendingRequest* open, protocol::Reason reason, const std::string& why,
              std::optional<Index> need = {});
  // Moves `open` into `waiting_`, to be re-evaluated at `until` at the latest. Returns its new
  // address.
  PendingRequest* Enter(PendingRequest* open, Time until);

  bool HasCopyFor(const PendingRequest& open, const Read& read) const;
  server::Waits<Time> EndsOfWaits(const PendingRequest& open, const server::Demand& demand) const;
  ReadSituation SituationOf(const PendingRequest& open, const server::Demand& demand, Index need);
  bool IsLazy(const Read& read) const;
  // Returns the state from which the read is served: the current one, or an older one at a lazy
  // replica.
  const server::StoreView& StateFor(const PendingRequest& open, const Read& read, Index need);
  void Reply(PendingRequest* open, const server::Query& query, server::ReadServed* found,
             const protocol::ReadBounds& bounds);
  void Explain(protocol::Explanation::Decision decision, Index need, PendingRequest* open) const;
  std::unique_ptr<PendingRequest> Remove(PendingRequest* open);
  void DecideAgain(PendingRequest* open) { Decide(Remove(open).get()); }
  void RecallForwarded();
  void ReleaseHeld();

  const Options& options_;
  const server::StoreView& store_;
  const server::ChangeHistory& changes_;
  server::ReplyPort clients_;
  const Upstreams& upstreams_;
  Freshness& freshness_;
  Subscription& subscription_;
  Polls& polls_;
  Forwards& forwards_;
  server::LinkShare& share_;
  LazyCopy* const lazy_;

  int64_t next_number_ = 0;
  server::WaitingTable<PendingRequest> waiting_;
  Queue<Time> by_time_{&waiting_};
  Queue<Index> by_index_{&waiting_};
  Queue<Time> by_freshness_{&waiting_};
  Queue<server::StepTime> by_confirmation_{&waiting_};
  Queue<uint64_t> by_write_{&waiting_};  // polls that wait for a write's result
  // Reads that wait because this step has used up its budget of reply bytes.
  Queue<server::RequestClass> postponed_{&waiting_};
  Queue<std::string> polls_by_client_{&waiting_};
  // The log entry up to which all waiting long polls have been checked for changes.
  server::Token watched_to_;
  Time next_recall_;
  bool expects_reload_ = false;
  // The result of UpstreamLimitsReads() when ReleaseHeld last ran.
  bool upstream_limited_reads_ = false;
  server::ReadCounters counters_;
  uint64_t total_ = 0;
  ForwardCounts forward_reasons_{};
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_READ_HANDLER_H_
