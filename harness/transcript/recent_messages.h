// Records the messages to and from the nodes, for reports.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_RECENT_MESSAGES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_RECENT_MESSAGES_H_

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "common/base/time.h"

namespace tidemark::transcript {

// A message to or from a node, or a directive (only in a trace).
struct Exchange {
  enum class Kind { kToNode, kFromNode, kDirective };
  Time at;
  Kind kind = Kind::kToNode;
  std::string text;
};

class Exchanges {
 public:
  // If `keep_all` is true, nothing is forgotten, and TakeAll returns everything.
  explicit Exchanges(bool keep_all) : keep_all_(keep_all) {}

  // Stores an exchange and returns its position. `oldest` is the earliest position at which a
  // mismatch may still be reported. Unless `keep_all` is set, keeps only five exchanges before that
  // position.
  size_t Add(Exchange exchange, size_t oldest);
  // Returns up to five messages that precede `position`, oldest first.
  std::vector<Exchange> Before(size_t position) const;
  size_t count() const { return forgotten_ + kept_.size(); }
  std::vector<Exchange> TakeAll();

 private:
  const bool keep_all_;
  std::deque<Exchange> kept_;
  size_t forgotten_ = 0;  // number of exchanges dropped from the front
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECENT_MESSAGES_H_
