// The parts of release 2ea0cca's state machine that determine the keys. The current state machine
// has different rules, such as size limits, so replaying on it could give different keys.
#ifndef TIDEMARK_NODE_UPGRADE_OLD_STATE_H_
#define TIDEMARK_NODE_UPGRADE_OLD_STATE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/byte_reader.h"
#include "node/upgrade/old_records.h"
#include "node/upgrade/old_writers.h"

namespace tidemark::upgrade {

// Maps keys to values, both as canonical JSON.
using Keys = std::map<std::string, std::string>;

namespace old {

class StateMachine {
 public:
  // Loads the complete snapshot parts at the front of `bytes`, and erases them from it. Errors:
  // DataLoss.
  absl::Status RestoreSnapshotParts(std::string* bytes);
  // Applies one entry. Call it in log order, starting right after the snapshot.
  void Apply(const Entry& entry);

  Keys TakeKeys() && { return std::move(keys_); }

 private:
  struct TermRun {
    uint64_t first_index = 0;
    uint64_t term = 0;
    uint32_t stamp = 0;
  };

  void RestorePart(uint8_t kind, ByteReader* in);
  void RestoreHeader(ByteReader* in);
  void BeginTerm(const raft::LogPosition& position, uint32_t stamp);
  bool IsValidToken(const Session& session, uint64_t index) const;
  void ApplyCommand(uint64_t index, const Command& command);
  // These three apply an operation, and return the size of its result (WriteOutcome::text_bytes).
  size_t Execute(uint64_t index, const Command& command);
  size_t ExecuteCas(const Cas& cas);
  size_t ExecuteTxn(const Txn& txn);

  Keys keys_;
  uint32_t cluster_ = 0;
  std::vector<TermRun> terms_;
  WriterTable node_writers_{1024};
  WriterTable client_writers_{65'536};
  // While loading a snapshot, these two fields identify the client or node whose stored write
  // results are being read.
  bool is_restoring_client_ = false;
  uint64_t restoring_writer_ = 0;
};

}  // namespace old
}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_OLD_STATE_H_
