// A state machine for tests that do not care about ids: it numbers entries and commands itself.
#ifndef TIDEMARK_NODE_KV_TESTING_STORE_H_
#define TIDEMARK_NODE_KV_TESTING_STORE_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/kv/state_machine.h"
#include "protocol/command.h"

namespace tidemark::kv {

class Store {
 public:
  static constexpr uint32_t kStamp = 0x57;

  // Entry 1 founds the cluster, and entry 2 registers a writer.
  explicit Store(uint32_t level = kKeyVersionsLevel, const Limits& limits = {}) {
    machine_->BeginTerm(1, 1, kStamp);
    machine_->Configure(1, 9, limits);
    machine_->RaiseLevel(level);
    machine_->Apply(2, {{}, protocol::RegisterWriter{"n1", 7, 1}});
  }

  StateMachine* operator->() { return machine_.get(); }
  StateMachine* get() { return machine_.get(); }

  // The command with which `operation` would be the next entry.
  protocol::Command MakeNextCommand(protocol::Operation operation) const {
    const protocol::LogIndex index = machine_->last_applied() + 1;
    return {{2, index, index}, std::move(operation)};
  }
  protocol::CommandResult Apply(const protocol::Command& command) {
    return machine_->Apply(machine_->last_applied() + 1, command).outcome.result;
  }
  protocol::CommandResult Execute(protocol::Operation operation) {
    return Apply(MakeNextCommand(std::move(operation)));
  }
  void AdvanceTime(uint64_t ms) { Apply({{}, protocol::Tick{ms}}); }
  void EnableKeyVersions() {
    machine_->Configure(machine_->last_applied() + 1, 9, machine_->limits());
    machine_->RaiseLevel(kKeyVersionsLevel);
  }

  // Goes on with the state that a snapshot of this one gives.
  void ReloadFromSnapshot() {
    machine_->BeginSnapshot();
    machine_ = FinishSnapshot();
  }
  std::shared_ptr<StateMachine> FinishSnapshot() {
    std::vector<StatePart> parts;
    machine_->NextSnapshotParts(SIZE_MAX, &parts);
    StateBuilder builder;
    for (const StatePart& part : parts) TM_ASSERT(builder.Add(part).ok());
    return builder.Finish().value();
  }

 private:
  std::shared_ptr<StateMachine> machine_ = std::make_shared<StateMachine>();
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_STORE_H_
