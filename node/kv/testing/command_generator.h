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

struct TermBegins {
  uint64_t term = 0;
  uint32_t stamp = 0;
};
struct Configured {
  uint32_t cluster = 0;
  Limits limits;
  std::vector<WantedMember> members;
  bool founds = false;
  uint32_t level = 1;
};
using Step = std::variant<protocol::Command, TermBegins, Configured>;

class CommandGenerator {
 public:
  explicit CommandGenerator(uint64_t seed);

  uint64_t Below(uint64_t n) { return random_.Next() % n; }
  bool OneIn(uint64_t n) { return Below(n) == 0; }

  WriterLimits SmallLimits();
  // What stands in the log at `index`. `index` must rise by one from call to call.
  Step Draw(protocol::LogIndex index);

  // An operation on keys and values, not on writers.
  protocol::Operation OnData();
  std::vector<std::string> keys() const;

 private:
  protocol::Command ACommand(protocol::LogIndex index);
  // A command that was drawn before, unchanged or slightly changed.
  protocol::Command Again(protocol::LogIndex index);
  protocol::Operation AnOperation(protocol::LogIndex index, const protocol::WriteId& own);
  protocol::WriteId Id(protocol::LogIndex index, const std::vector<protocol::LogIndex>& writers);
  protocol::TaggedWriteName AName(const protocol::WriteId& own);
  protocol::WriteName APlainName(const protocol::WriteId& own);
  // The bits of the writer that was opened at `writer`, but sometimes wrong ones.
  uint64_t Bits(protocol::LogIndex writer);
  // Usually valid, sometimes wrong in one of the possible ways.
  protocol::Session ASession(protocol::LogIndex index);
  // Limits that some of the commands drawn exceed.
  Limits SomeLimits();
  // One to five members, sorted.
  std::vector<WantedMember> SomeMembers();
  protocol::ChangeMember AMemberChange(protocol::LogIndex index);
  std::string ANode() { return "n" + std::to_string(Below(6)); }
  std::string Key() { return std::to_string(Below(keys_)); }
  std::string AValue();
  protocol::Txn ATxn();
  protocol::Txn ATxnOfLevel3();
  // An operation of level 2 or 3.
  protocol::Operation OnVersions(protocol::LogIndex index);
  protocol::Condition ACondition(const std::string& key);

  Random random_;
  uint64_t keys_ = 1;
  uint64_t spread_ = 1;
  std::vector<protocol::Command> sent_;
  // The indexes where writers may have been opened.
  std::vector<protocol::LogIndex> nodes_;
  std::vector<protocol::LogIndex> clients_;
  // The correct terms so far, by index. Index 0 stands for no term.
  std::vector<TermBegins> terms_{{}};
  uint32_t cluster_ = 0;
  uint32_t level_ = 1;
  std::map<std::string, protocol::LogIndex>
      written_;  // where OnVersions has drawn a write of each key last
};

// Applies `step` to `machine`, a StateMachine or its ReferenceModel. Returns an empty ApplyResult
// if `step` is not a command.
template <typename Machine>
protocol::ApplyResult Take(protocol::LogIndex index, const Step& step, Machine* machine) {
  return std::visit(
      Overloaded{[&](const protocol::Command& command) { return machine->Apply(index, command); },
                 [&](const TermBegins& term) {
                   machine->BeginTerm(index, term.term, term.stamp);
                   return protocol::ApplyResult();
                 },
                 [&](const Configured& configured) {
                   machine->Configure(index, configured.cluster, configured.limits);
                   machine->ConfigureMembers(index, configured.members, configured.founds);
                   machine->ReachLevel(configured.level);
                   return protocol::ApplyResult();
                 }},
      step);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_COMMAND_GENERATOR_H_
