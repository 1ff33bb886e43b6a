// The requests of a read replica's clients that its copy may be able to answer. One rule decides:
// answer what you can prove, and forward everything else.
#ifndef TIDEMARK_NODE_REPLICA_READS_H_
#define TIDEMARK_NODE_REPLICA_READS_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/replica/forwards.h"
#include "node/replica/lazy_copy.h"
#include "node/replica/read_decision.h"
#include "node/server/reads/read_counters.h"

namespace tidemark::replica {

class Reads {
 public:
  // All must outlive this object. `lazy` may be null.
  Reads(const Options* options, const server::StoreView* store,
        const server::ChangeHistory* changes, const server::ReplyPort& clients,
        const Upstreams* upstreams, Freshness* freshness, Subscription* subscription, Polls* polls,
        Forwards* forwards, server::LinkShare* share, LazyCopy* lazy);

  // Answers the request, lets it wait, or forwards it.
  void Add(OpenRequest&& open);
  // `page` was applied to the copy.
  void CopyAdvanced(const protocol::FeedOk& page);
  // Decides about all reads again.
  void DecideAll();
  // The same for those that wait for the upstream.
  void RouteChanged();
  // Decides about those for which something has changed.
  void Advance();
  // Ends the waits for changes of this client.
  void EndWatchesOf(const std::string& client);
  // Lets no request wait for a change from now on.
  void Drain();
  // Answers those that wait with an error.
  void Stop();

  // The earliest time at which Advance has work, if nothing else happens.
  Time deadline() const;
  size_t size() const { return waiting_.size(); }
  size_t bytes() const { return waiting_.bytes(); }
  size_t watches() const { return waiting_.polls().count; }
  void CheckInvariants() const;
  // `redirected` counts the reads that were forwarded, of the kinds that a copy can answer.
  const server::ReadCounters& counters() const { return counters_; }
  // These also count `read` and `changes`.
  uint64_t total() const { return total_; }
  const ForwardCounts& forward_reasons() const { return forward_reasons_; }

 private:
  using Read = server::Read;
  template <typename Key>
  using Queue = server::WaitingReads<OpenRequest>::Queue<Key>;

  // These take a request that is not in the table, and answer it, forward it or let it wait. `read`
  // points into it.
  void Decide(OpenRequest* open);
  void Serve(OpenRequest* open, const Read& read, Index need, const protocol::ReadBounds& bounds);
  void ServePoll(OpenRequest* open, Index need);
  void AwaitLaterWrites(OpenRequest* open);
  void Await(ReadDecision::Action what, OpenRequest* open, const Read& read, Index need);
  void Forward(OpenRequest* open, const Read& read, ForwardReason reason);
  // Returns false if LinkShare does not allow forwarding the read yet. The caller then calls Hold.
  bool Admit(OpenRequest* open, const Read& read, ForwardReason reason);
  void Hold(OpenRequest* open, const Read& read, ForwardReason reason);
  bool UpstreamLimitsReads() const;
  void Refuse(OpenRequest* open, protocol::Reason reason, const std::string& why,
              std::optional<Index> need = {});
  // Moves it into the table. It is decided again at `until`, if not before.
  OpenRequest* Enter(OpenRequest* open, Time until);

  bool HasCopyFor(const OpenRequest& open, const Read& read) const;
  server::Waits<Time> EndsOfWaits(const OpenRequest& open, const server::Demand& demand) const;
  ReadSituation SituationOf(const OpenRequest& open, const server::Demand& demand, Index need);
  bool IsLazy(const Read& read) const;
  // The state from which the read is served.
  const server::StoreView& StateFor(const OpenRequest& open, const Read& read, Index need);
  void Reply(OpenRequest* open, const server::Query& query, server::ReadServed* found,
             const protocol::ReadBounds& bounds);
  void Explain(protocol::Explanation::Decision decision, Index need, OpenRequest* open) const;
  std::unique_ptr<OpenRequest> Remove(OpenRequest* open);
  void DecideAgain(OpenRequest* open) { Decide(Remove(open).get()); }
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
  server::WaitingReads<OpenRequest> waiting_;
  Queue<Time> by_time_{&waiting_};
  Queue<Index> by_index_{&waiting_};
  Queue<Time> by_freshness_{&waiting_};
  Queue<server::Moment> by_confirmation_{&waiting_};
  Queue<uint64_t> by_write_{&waiting_};               // PollStart::AwaitedWrite
  Queue<server::RequestClass> postponed_{&waiting_};  // until a step has room for their answer
  Queue<std::string> polls_by_client_{&waiting_};
  // The position up to which all that wait for a change have been told of the changes.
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

#endif  // TIDEMARK_NODE_REPLICA_READS_H_
