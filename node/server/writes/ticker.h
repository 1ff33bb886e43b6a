// Lets time pass in the replicated state: as the leader, appends ticks while keys can expire
// (docs/internals/consensus.md, versions and expiry).
#ifndef TIDEMARK_NODE_SERVER_WRITES_TICKER_H_
#define TIDEMARK_NODE_SERVER_WRITES_TICKER_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"

namespace tidemark::server {

class Ticker {
 public:
  Ticker(const NodeView* node, LogPort* log);
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;

  // Appends a tick if one is due, and returns whether it has. Call this after everything that may
  // have changed the state or the role, and at the deadline.
  bool Advance();
  Time deadline() const { return deadline_; }

 private:
  // When the next tick is due. REQUIRES: this node has appended one in its present term.
  Time NextTick() const;
  uint64_t MaxGapMs() const;
  bool Append();
  void BeginTerm();
  void BeforeHandOver();

  const NodeView& node_;
  LogPort& log_;

  Time deadline_ = Time::Never();
  Term term_;  // in which this node has appended its last tick; the rest is of that term
  // The time of its first tick, if keys of earlier terms could expire then.
  std::optional<Time> inherited_at_;
  Time appended_at_;
  // Its ticks have carried the time up to here: less than a millisecond before `appended_at_`.
  Time counted_to_;
  std::vector<Index> unapplied_;  // its ticks that are not applied yet
  Index last_applied_;            // and the last one that is
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_TICKER_H_
