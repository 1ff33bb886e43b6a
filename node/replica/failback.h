// Moves a read replica back to a better upstream, once that has been fresh for some seconds and has
// shown that it can resume the feed.
#ifndef TIDEMARK_NODE_REPLICA_FAILBACK_H_
#define TIDEMARK_NODE_REPLICA_FAILBACK_H_

#include "common/base/random.h"
#include "node/replica/freshness.h"
#include "node/replica/io.h"
#include "node/replica/options.h"
#include "node/replica/upstreams.h"

namespace tidemark::replica {

class Failback {
 public:
  // All must outlive this object.
  Failback(const Options* options, Upstreams* upstreams, const Freshness* freshness, Random* random,
           OutputPort* port);

  // Returns false if the reply is not for this object.
  bool Handle(const UpstreamReply& input);
  // `copy` is null unless the feed is for a complete copy.
  void Advance(const Copy* copy);

 private:
  void Observe(Candidate* better, const Copy& copy);
  void TakeAnswer(const protocol::ReplyBody& answer, Probation* probation);

  const Options& options_;
  Upstreams& upstreams_;
  const Freshness& freshness_;
  Random& random_;
  OutputPort& port_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FAILBACK_H_
