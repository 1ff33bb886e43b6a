// Decides when a read replica leaves a feed that works: for a better upstream that has been fresh
// for some seconds, or because the feed does not keep up (docs/internals/replicas.md).
#ifndef TIDEMARK_NODE_REPLICA_FAILBACK_H_
#define TIDEMARK_NODE_REPLICA_FAILBACK_H_

#include "common/base/random.h"
#include "node/replica/freshness.h"
#include "node/replica/io.h"
#include "node/replica/options.h"
#include "node/replica/subscription.h"
#include "node/replica/upstreams.h"

namespace tidemark::replica {

class Failback {
 public:
  // All must outlive this object.
  Failback(const Options* options, Upstreams* upstreams, Subscription* subscription,
           const Freshness* freshness, Random* random, OutputPort* port);

  // Returns false if the reply is not for this object.
  bool Handle(const UpstreamReply& input);
  void Advance();

 private:
  bool lags() const { return subscription_.lag().lasting_seconds() > 0; }
  // The first upstream before the feeder that reaches a leader, if the feeder's link is too slow.
  Candidate* FindPreferred();
  void ReturnTo(Candidate* preferred);
  // `is_preferred` means that `better` is listed before the current upstream in the configured list
  // of upstreams.
  void Observe(Candidate* better, bool is_preferred);
  // `hub` is a preferred upstream that this replica has left for a fallback. Returns true if the
  // link to the fallback is too slow, while `hub` makes progress and is at least as up to date as
  // this replica. Returns false if `hub` is not a replica, or is marked as slow.
  bool Outruns(const Candidate& hub) const;
  void BeginTrial(Candidate* better);
  void EndTrial(const protocol::ReplyBody& answer, Candidate* better);
  void BlameFeeder();
  void TakeAnswer(const protocol::ReplyBody& answer, Probation* probation);

  const Options& options_;
  Upstreams& upstreams_;
  Subscription& subscription_;
  const Freshness& freshness_;
  Random& random_;
  OutputPort& port_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FAILBACK_H_
