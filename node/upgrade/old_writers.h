// What release 2ea0cca remembered of its writers. That decided which commands of a log it executed:
// none twice, none that was cancelled, and none whose writer was closed or forgotten.
#ifndef TIDEMARK_NODE_UPGRADE_OLD_WRITERS_H_
#define TIDEMARK_NODE_UPGRADE_OLD_WRITERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "node/upgrade/old_records.h"

namespace tidemark::upgrade::old {

// Of the result itself only the size matters here, because it decided what was forgotten.
struct Outcome {
  std::optional<uint64_t> operation_hash;  // nullopt: the write was cancelled
  size_t text_bytes = 0;
};

struct Writer {
  OpenWriter opened_as;
  bool closed = false;
  std::optional<uint64_t> last_dropped;  // no seq up to this one is executed any more
  std::map<uint64_t, Outcome> outcomes;  // by seq

  bool Dropped(uint64_t seq) const { return last_dropped && seq <= *last_dropped; }
};

// The writers of nodes, or those of clients. Each has the index of its opening as its name.
class Writers {
 public:
  explicit Writers(size_t max_writers) : max_writers_(max_writers) {}

  bool Has(uint64_t name) const { return writers_.contains(name); }
  // `writer` has no outcomes yet.
  void Add(uint64_t name, Writer writer);
  // Closes the former writer of that incarnation, or does nothing if that has a higher number.
  void OpenForNode(uint64_t name, const OpenWriter& opening);
  // Whether the command is to be executed. Drops the outcomes that it releases.
  bool Admits(const Command& command, uint64_t operation_hash);
  void Remember(uint64_t name, uint64_t seq, const Outcome& outcome);
  // If that write has not been executed, it never is.
  void Cancel(const Fate& fate);

 private:
  void DropUpTo(uint64_t seq, Writer* writer);
  void ForgetOldest();

  size_t max_writers_;
  std::map<uint64_t, Writer> writers_;
  size_t bytes_ = 0;  // of all outcomes
};

}  // namespace tidemark::upgrade::old

#endif  // TIDEMARK_NODE_UPGRADE_OLD_WRITERS_H_
