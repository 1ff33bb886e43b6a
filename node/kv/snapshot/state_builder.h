// Rebuilds a state machine from the snapshot parts that StateMachine::NextSnapshotParts produced.
// The parts come from a file or another node, so they are validated.
#ifndef TIDEMARK_NODE_KV_SNAPSHOT_STATE_BUILDER_H_
#define TIDEMARK_NODE_KV_SNAPSHOT_STATE_BUILDER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "node/kv/writers/writer_registry.h"
#include "protocol/command.h"

namespace tidemark::kv {

class StateBuilder {
 public:
  // `limits` must equal those of the state machine that produced the snapshot.
  explicit StateBuilder(WriterLimits limits = {});

  // Adds the next snapshot part, in the order given in state_part.h. Returns InvalidArgument if
  // `part` is invalid here; the builder must not be used after that.
  absl::Status Add(const StatePart& part);
  // Like Add, but batches keys, which is much faster. The strings of `key` must stay valid until
  // AddQueuedKeys.
  absl::Status QueueKey(const KeyPart& key);
  absl::Status AddQueuedKeys(RunBoth run_both);

  // Returns the state machine, after all snapshot parts have been added. Equal commands give the
  // same results and hashes as in the original. Returns InvalidArgument if parts are missing, or if
  // the state's hash differs from the one in the snapshot's header. Call this only once.
  absl::StatusOr<std::shared_ptr<StateMachine>> Finish();
  // Like Finish, but the caller must still call EndLoad on the machine to sort its keys. It may
  // apply commands first.
  absl::StatusOr<std::shared_ptr<StateMachine>> FinishUnsorted(RunBoth run_both);

  // Estimates the peak memory needed to build a state machine from the parts added so far.
  uint64_t PeakMemoryBytes() const;

 private:
  absl::Status AddPart(const StateHeader& header);
  absl::Status AddPart(const WriterPart& writer);
  absl::Status AddPart(const OutcomePart& outcome);
  absl::Status AddPart(const KeyPart& key);
  absl::Status ValidateKey(const KeyPart& key);
  absl::Status AddTerms(const StateHeader& header);
  // Returns why the argument is invalid as the next snapshot part, or nullptr if it is valid.
  const char* FindProblem(const WriterPart& writer) const;
  const char* FindProblem(const OutcomePart& part) const;
  const char* FindProblem(const KeyVersion& version) const;

  std::shared_ptr<StateMachine> machine_;
  std::optional<StateHeader> header_;
  std::vector<KeyPart> queued_keys_;
  uint64_t writer_count_ = 0;
  uint64_t outcome_count_ = 0;
  bool has_seen_key_ = false;
  std::optional<WriterPart> current_writer_;
  // The last sequence number seen in the snapshot for the current WriterPart, initially its
  // `last_dropped_seq`. The next OutcomePart must have a higher one.
  std::optional<uint64_t> last_seq_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_STATE_BUILDER_H_
