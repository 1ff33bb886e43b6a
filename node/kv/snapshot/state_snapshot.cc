// Takes a snapshot of a state machine while it continues to execute commands.
#include <memory>
#include <utility>

#include "common/base/assert.h"
#include "node/kv/snapshot/snapshot_slice.h"
#include "node/kv/state_machine.h"

namespace tidemark::kv {
namespace {

// Returns the approximate size of the snapshot's header, which grows with the number of terms.
size_t HeadBytes(const StateHead& head) {
  return 64 + head.terms.size() * sizeof(TermRun) +
         head.membership.members.size() * sizeof(WantedMember);
}

}  // namespace

void StateMachine::BeginCopy() {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(!copying_);
  copying_ = true;
  head_to_copy_ = Head();
  writers_.BeginCopy(last_applied_);
  data_.BeginCopy();
}

bool StateMachine::NextParts(size_t bytes, std::vector<StatePart>* parts) {
  TM_ASSERT(copying_);
  parts->clear();
  Slice slice(bytes, parts);
  if (head_to_copy_.has_value()) {
    const size_t head_bytes = HeadBytes(*head_to_copy_);
    slice.Add(*std::exchange(head_to_copy_, std::nullopt), head_bytes);
  }
  if (!writers_.NextParts(&slice) || !data_.NextParts(&slice)) return true;
  AbandonCopy();
  return false;
}

void StateMachine::AbandonCopy() {
  TM_ASSERT(copying_);
  copying_ = false;
  head_to_copy_.reset();
  writers_.EndCopy();
  data_.EndCopy();
}

std::shared_ptr<StateMachine> StateMachine::TakeKeys() {
  TM_ASSERT(base_ == nullptr && !copying_);
  auto keys = std::make_shared<StateMachine>();
  std::swap(keys->data_, data_);
  return keys;
}

StateHead StateMachine::Head() const {
  StateHead head;
  head.last_applied = last_applied_;
  head.cluster = history_.cluster();
  head.limits = limits_;
  head.membership = membership_;
  head.terms = history_.terms();
  head.parents = history_.parents();
  head.writers = writers_.nodes().size() + writers_.clients().size();
  head.outcomes = writers_.nodes().outcomes() + writers_.clients().outcomes();
  head.keys = data_.size();
  head.hash = Hash();
  head.versions = versions_;
  return head;
}

}  // namespace tidemark::kv
