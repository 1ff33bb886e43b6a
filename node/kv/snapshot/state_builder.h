// Builds a state machine from the parts that StateMachine::NextParts returned on another one. Parts
// come from a file or from another node, so what cannot be part of a valid state is an error.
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
#include "node/kv/writers/writers.h"
#include "protocol/command.h"

namespace tidemark::kv {

class StateBuilder {
 public:
  // `limits` must be those of the machine that the parts come from.
  explicit StateBuilder(WriterLimits limits = {});

  // Adds the next part. The parts must come in the order of state_part.h. Returns InvalidArgument,
  // which says what is wrong, if `part` cannot be next; the builder must not be used after that.
  absl::Status Add(const StatePart& part);
  // The same for a key whose texts stay valid until AddQueued, which is much faster for many.
  absl::Status Queue(const KeyPart& key);
  absl::Status AddQueued(RunBoth run_both);

  // Returns the machine, after all parts have been added. It behaves exactly like the original:
  // equal commands give equal results and equal hashes. Returns InvalidArgument if parts are
  // missing, or if the state does not have the hash that its head states. Call this once only.
  absl::StatusOr<std::shared_ptr<StateMachine>> Finish();
  // The same, but the caller must still call the machine's EndLoad. It may apply commands first.
  absl::StatusOr<std::shared_ptr<StateMachine>> FinishUnsorted(RunBoth run_both);

  // Estimates the peak memory needed to build a state machine from the parts added so far.
  uint64_t PeakMemory() const;

 private:
  absl::Status Take(const StateHead& head);
  absl::Status Take(const WriterPart& writer);
  absl::Status Take(const OutcomePart& outcome);
  absl::Status Take(const KeyPart& key);
  absl::Status Check(const KeyPart& key);
  absl::Status TakeTerms(const StateHead& head);
  // The reason why it cannot be the next part, or nullptr.
  const char* Problem(const WriterPart& writer) const;
  const char* Problem(const OutcomePart& part) const;
  const char* Problem(const KeyVersion& version) const;

  std::shared_ptr<StateMachine> machine_;
  std::optional<StateHead> head_;
  std::vector<KeyPart> queued_;
  // How many have been added.
  uint64_t writers_ = 0;
  uint64_t outcomes_ = 0;
  bool keys_begun_ = false;
  std::optional<WriterPart> writer_;  // the last one added
  // That of the last outcome, or the last one that its writer dropped. The next must be higher.
  std::optional<uint64_t> seq_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_STATE_BUILDER_H_
