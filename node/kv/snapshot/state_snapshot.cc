// Takes a snapshot of a state machine while it continues to execute commands.
#include <memory>
#include <utility>

#include "common/base/assert.h"
#include "node/kv/snapshot/snapshot_slice.h"
#include "node/kv/state_machine.h"

namespace tidemark::kv {
namespace {

// Returns the approximate size of the snapshot's header, which grows with the number of terms.
size_t EstimateHeaderBytes(const StateHeader& header) {
  return 64 + header.terms.size() * sizeof(TermRun) +
         header.membership.members.size() * sizeof(TargetMember);
}

}  // namespace

void StateMachine::BeginSnapshot() {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(!is_snapshotting_);
  is_snapshotting_ = true;
  pending_snapshot_header_ = MakeHeader();
  writers_.BeginSnapshot(last_applied_);
  data_.BeginSnapshot();
}

bool StateMachine::NextSnapshotParts(size_t max_bytes, std::vector<StatePart>* parts) {
  TM_ASSERT(is_snapshotting_);
  parts->clear();
  SnapshotSlice slice(max_bytes, parts);
  if (pending_snapshot_header_.has_value()) {
    const size_t header_bytes = EstimateHeaderBytes(*pending_snapshot_header_);
    slice.AddPart(*std::exchange(pending_snapshot_header_, std::nullopt), header_bytes);
  }
  if (!writers_.NextSnapshotParts(&slice) || !data_.NextSnapshotParts(&slice)) return true;
  AbandonSnapshot();
  return false;
}

void StateMachine::AbandonSnapshot() {
  TM_ASSERT(is_snapshotting_);
  is_snapshotting_ = false;
  pending_snapshot_header_.reset();
  writers_.EndSnapshot();
  data_.EndSnapshot();
}

std::shared_ptr<StateMachine> StateMachine::TakeKeys() {
  TM_ASSERT(base_ == nullptr && !is_snapshotting_);
  auto key_holder = std::make_shared<StateMachine>();
  std::swap(key_holder->data_, data_);
  return key_holder;
}

StateHeader StateMachine::MakeHeader() const {
  StateHeader header;
  header.last_applied = last_applied_;
  header.cluster = history_.cluster();
  header.limits = limits_;
  header.membership = membership_;
  header.terms = history_.terms();
  header.parents = history_.parents();
  header.writer_count = writers_.nodes().size() + writers_.clients().size();
  header.outcome_count = writers_.nodes().outcome_count() + writers_.clients().outcome_count();
  header.key_count = data_.size();
  header.hash = Hash();
  header.versioning = versioning_;
  return header;
}

}  // namespace tidemark::kv
