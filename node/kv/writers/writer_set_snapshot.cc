// Takes a snapshot of a WriterSet while it stays in use.
#include "common/base/assert.h"
#include "node/kv/snapshot/snapshot_slice.h"
#include "node/kv/writers/writer_set.h"

namespace tidemark::kv {

using protocol::LogIndex;

namespace {

// The approximate size in a snapshot of one WriterPart, without its stored results.
constexpr size_t kWriterPartBytes = 64;

}  // namespace

void WriterSet::BeginSnapshot(LogIndex snapshot_index) {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(!snapshot_.has_value());
  snapshot_.emplace(SnapshotProgress{});
  snapshot_->index = snapshot_index;
  txn_reads_.BeginSnapshot(snapshot_index);
}

bool WriterSet::NextSnapshotParts(bool is_client, SnapshotSlice* slice) {
  while (WritersByIndex::value_type* next_writer = NextWriterToSnapshot()) {
    if (slice->is_full()) return false;
    auto& [index, writer] = *next_writer;
    if (snapshot_->current_writer != index) {
      const Writer::SnapshotState state = writer.StateAtSnapshot();
      slice->AddPart(WriterPart{is_client, index, writer.registration, state.is_closed,
                                state.last_dropped_seq},
                     kWriterPartBytes + writer.registration.node.size());
      snapshot_->current_writer = index;
      snapshot_->outcome_cursor = {state.outcome_count, std::nullopt};
    }
    if (!writer.outcomes.NextSnapshotParts(snapshot_->index, &snapshot_->outcome_cursor,
                                           &txn_reads_, slice)) {
      return false;
    }
    MarkSnapshotted(index);
  }
  return true;
}

void WriterSet::EndSnapshot() {
  for (const LogIndex index : snapshot_->modified_writers) {
    const auto it = index > snapshot_->last_copied_writer ? writers_.find(index) : writers_.end();
    if (it == writers_.end()) continue;
    it->second.saved_for_snapshot.reset();
    it->second.outcomes.PinForSnapshot(0);
  }
  snapshot_.reset();
  txn_reads_.EndSnapshot();
}

bool WriterSet::IsNeededBySnapshot(LogIndex index) const {
  return snapshot_.has_value() && index > snapshot_->last_copied_writer &&
         index <= snapshot_->index;
}

void WriterSet::SaveForSnapshot(LogIndex index, Writer* writer) {
  if (writer->saved_for_snapshot.has_value() || !IsNeededBySnapshot(index)) return;
  writer->saved_for_snapshot = writer->StateAtSnapshot();
  writer->outcomes.PinForSnapshot(snapshot_->index);
  snapshot_->modified_writers.push_back(index);
}

WriterSet::WritersByIndex::value_type* WriterSet::NextWriterToSnapshot() {
  if (!snapshot_->evicted_writers.empty()) return &*snapshot_->evicted_writers.begin();
  const auto it = writers_.upper_bound(snapshot_->last_copied_writer);
  if (it == writers_.end() || it->first > snapshot_->index) return nullptr;
  return &*it;
}

void WriterSet::MarkSnapshotted(LogIndex index) {
  snapshot_->last_copied_writer = index;
  if (snapshot_->evicted_writers.erase(index) > 0) return;
  Writer& writer = writers_.at(index);
  writer.saved_for_snapshot.reset();
  writer.outcomes.PinForSnapshot(0);
}

}  // namespace tidemark::kv
