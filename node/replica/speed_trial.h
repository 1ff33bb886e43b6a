// Follows the feed of an upstream for ten seconds and discards the pages, to see whether the link
// carries the writes. Small answers show nothing about that.
#ifndef TIDEMARK_NODE_REPLICA_SPEED_TRIAL_H_
#define TIDEMARK_NODE_REPLICA_SPEED_TRIAL_H_

#include <cstdint>
#include <optional>
#include <string>

#include "node/replica/credits.h"
#include "node/replica/io.h"
#include "node/replica/upstream.h"

namespace tidemark::replica {

class SpeedTrial {
 public:
  // Subscribes. The upstream's data may be `max_age` old. Both pointers must outlive this object.
  SpeedTrial(Upstream* upstream, std::string prefix, Duration max_age, OutputPort* port);

  // A reply on the connection of the feed.
  void Take(const protocol::Reply& reply);
  enum class Outcome { kOpen, kPassed, kFailed };
  Outcome Advance();

 private:
  Upstream* upstream_;
  OutputPort* port_;
  std::string prefix_;
  Duration max_age_;
  Duration round_trip_;  // before the pages have filled the link
  Credits credits_;
  uint32_t questions_ = 0;
  int64_t last_question_ = 0;
  Time next_question_;
  protocol::LogIndex reached_ = 0;
  std::optional<protocol::LogIndex> goal_;  // the upstream's position at the last question
  bool failed_ = false;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_SPEED_TRIAL_H_
