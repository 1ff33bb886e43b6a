// The write deduplication of release 2ea0cca. A writer is a source of numbered writes. A logged
// write is skipped if it is a duplicate or was cancelled, or if its writer was closed or evicted.
#ifndef TIDEMARK_NODE_UPGRADE_OLD_WRITERS_H_
#define TIDEMARK_NODE_UPGRADE_OLD_WRITERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "node/upgrade/old_records.h"

namespace tidemark::upgrade::old {

// The remembered result of a write. Only its size matters here, because sizes drive eviction.
struct WriteOutcome {
  std::optional<uint64_t> operation_hash;  // nullopt: the write was cancelled
  size_t text_bytes = 0;
};

struct Writer {
  RegisterWriter registration;
  bool is_closed = false;
  // Writes with a sequence number up to this one are no longer executed.
  std::optional<uint64_t> last_dropped_seq;
  std::map<uint64_t, WriteOutcome> outcomes;  // keyed by sequence number

  bool IsDropped(uint64_t seq) const { return last_dropped_seq && seq <= *last_dropped_seq; }
};

// Tracks the writers (sources of numbered writes) of either the nodes or the clients. A writer's id
// is the index of the log entry that registered it.
class WriterTable {
 public:
  explicit WriterTable(size_t max_writers) : max_writers_(max_writers) {}

  bool Contains(uint64_t writer_id) const { return writers_.contains(writer_id); }
  // Adds `writer`, which must have no outcomes yet.
  void Add(uint64_t writer_id, Writer writer);
  // Registers a node's new writer (a source of numbered writes), and closes the previous writer of
  // that node and incarnation. Does nothing unless the new writer's number is higher.
  void RegisterNodeWriter(uint64_t writer_id, const RegisterWriter& registration);
  // Returns whether to execute `command`. Also drops the outcomes below its `first_unanswered`.
  bool AdmitCommand(const Command& command, uint64_t operation_hash);
  void StoreOutcome(uint64_t writer_id, uint64_t seq, const WriteOutcome& outcome);
  // Prevents the write that `fate` names from executing, unless it already has.
  void Cancel(const Fate& fate);

 private:
  void DropUpTo(uint64_t seq, Writer* writer);
  void EvictOldestWriter();

  size_t max_writers_;
  std::map<uint64_t, Writer> writers_;
  size_t outcome_bytes_ = 0;  // total size of all outcomes
};

}  // namespace tidemark::upgrade::old

#endif  // TIDEMARK_NODE_UPGRADE_OLD_WRITERS_H_
