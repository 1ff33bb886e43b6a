// The state machine of release 2ea0cca, as far as it decides which keys there are. Today's has
// other rules, such as limits of sizes, so it would not come to the same keys.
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

// Keys and their values, as canonical texts.
using Keys = std::map<std::string, std::string>;

namespace old {

class State {
 public:
  // Takes the complete parts of a snapshot's state off the beginning of `bytes`. Errors: DataLoss.
  absl::Status Restore(std::string* bytes);
  // Entries come in their order, from the first one after the snapshot.
  void Apply(const Entry& entry);

  Keys TakeKeys() && { return std::move(keys_); }

 private:
  struct TermRun {
    uint64_t first = 0;
    uint64_t term = 0;
    uint32_t stamp = 0;
  };

  void RestorePart(uint8_t kind, ByteReader* in);
  void RestoreHead(ByteReader* in);
  void BeginTerm(const raft::LogPosition& at, uint32_t stamp);
  bool Holds(const Session& session, uint64_t index) const;
  void ApplyCommand(uint64_t index, const Command& command);
  // These return the Outcome::text_bytes of their result.
  size_t Execute(uint64_t index, const Command& command);
  size_t Swap(const Cas& cas);
  size_t Transact(const Txn& txn);

  Keys keys_;
  uint32_t cluster_ = 0;
  std::vector<TermRun> terms_;
  Writers nodes_{1024};
  Writers clients_{65'536};
  // The writer whose outcomes come next in the snapshot.
  bool restored_is_client_ = false;
  uint64_t restored_ = 0;
};

}  // namespace old
}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_OLD_STATE_H_
