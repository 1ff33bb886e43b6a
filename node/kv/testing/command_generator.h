// Draws random commands for tests. They often affect each other, since there are few keys, values
// and ids, and the limits are small.
#ifndef TIDEMARK_NODE_KV_TESTING_COMMAND_GENERATOR_H_
#define TIDEMARK_NODE_KV_TESTING_COMMAND_GENERATOR_H_

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "common/base/overloaded.h"
#include "common/base/random.h"
#include "node/kv/writers/writer_registry.h"
#include "protocol/command.h"
#include "protocol/limits.h"
#include "protocol/membership.h"

namespace tidemark::kv {

struct TermStartStep {
  uint64_t term = 0;
  uint32_t stamp = 0;
};
struct ConfigurationStep {
  uint32_t cluster = 0;
  Limits limits;
  std::vector<TargetMember> members;
  bool is_bootstrap = false;
  uint32_t level = 1;
};
using Step = std::variant<protocol::Command, TermStartStep, ConfigurationStep>;

class CommandGenerator {
 public:
  explicit CommandGenerator(uint64_t seed);

  uint64_t Uniform(uint64_t bound) { return random_.Next() % bound; }
  bool OneIn(uint64_t bound) { return Uniform(bound) == 0; }

  WriterLimits RandomWriterLimits();
  // What stands in the log at `index`. `index` must rise by one from call to call.
  Step RandomStep(protocol::LogIndex index);

  // An operation on keys and values, not on writers.
  protocol::Operation RandomDataOperation();
  std::vector<std::string> keys() const;

 private:
  protocol::Command RandomCommand(protocol::LogIndex index);
  // A command that was drawn before, unchanged or slightly changed.
  protocol::Command RandomRetry(protocol::LogIndex index);
  protocol::Operation RandomOperation(protocol::LogIndex index, const protocol::WriteId& own_id);
  protocol::WriteId RandomWriteId(protocol::LogIndex index,
                                  const std::vector<protocol::LogIndex>& writers);
  protocol::TaggedWriteName RandomTaggedWriteName(const protocol::WriteId& own_id);
  protocol::WriteName RandomWriteName(const protocol::WriteId& own_id);
  // The secret of the writer that was registered at `writer`, but sometimes a wrong one.
  uint64_t RandomWriterSecret(protocol::LogIndex writer);
  // Usually valid, sometimes wrong in one of the possible ways.
  protocol::Session RandomSession(protocol::LogIndex index);
  // Limits that some of the commands drawn exceed.
  Limits RandomLimits();
  // One to five members, sorted.
  std::vector<TargetMember> RandomMembers();
  protocol::ChangeMember RandomMemberChange(protocol::LogIndex index);
  std::string RandomNodeName() { return "n" + std::to_string(Uniform(6)); }
  std::string RandomKey() { return std::to_string(Uniform(key_count_)); }
  std::string RandomValue();
  protocol::Txn RandomTxn();
  protocol::Txn RandomLevel3Txn();
  // An operation of level 2 or 3.
  protocol::Operation RandomVersionedOperation(protocol::LogIndex index);
  protocol::Condition RandomCondition(const std::string& key);

  Random random_;
  uint64_t key_count_ = 1;
  uint64_t seq_range_ = 1;
  std::vector<protocol::Command> drawn_commands_;
  // The indexes where writers may have been registered.
  std::vector<protocol::LogIndex> node_writers_;
  std::vector<protocol::LogIndex> client_writers_;
  // The correct terms so far, by index. Index 0 stands for no term.
  std::vector<TermStartStep> terms_by_index_{{}};
  uint32_t cluster_ = 0;
  uint32_t level_ = 1;
  // Where RandomVersionedOperation has drawn a write of each key last.
  std::map<std::string, protocol::LogIndex> last_write_by_key_;
};

// Applies `step` to `machine`, a StateMachine or its ReferenceModel. Returns an empty ApplyResult
// if `step` is not a command.
template <typename Machine>
protocol::ApplyResult ApplyStep(protocol::LogIndex index, const Step& step, Machine* machine) {
  return std::visit(
      Overloaded{[&](const protocol::Command& command) { return machine->Apply(index, command); },
                 [&](const TermStartStep& term) {
                   machine->BeginTerm(index, term.term, term.stamp);
                   return protocol::ApplyResult();
                 },
                 [&](const ConfigurationStep& configuration) {
                   machine->Configure(index, configuration.cluster, configuration.limits);
                   machine->ConfigureMembers(index, configuration.members,
                                             configuration.is_bootstrap);
                   machine->RaiseLevel(configuration.level);
                   return protocol::ApplyResult();
                 }},
      step);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_COMMAND_GENERATOR_H_
