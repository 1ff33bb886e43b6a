#include "node/wire/disk/record_text.h"

#include <string_view>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "common/json/fields.h"
#include "common/json/object_writer.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/wire/disk/record_fields.h"
#include "node/wire/peer/consensus_fields.h"
#include "node/wire/peer/peer_codec.h"

namespace tidemark::wire {

using json::JsonFieldWriter;
using json::ObjectWriter;

namespace {

class RecordTextWriter : public JsonFieldWriter {
 public:
  using JsonFieldWriter::JsonFieldWriter;
  void MemberOrNull(std::string_view name, const Member& member) {
    member.id.empty() ? NameOrNull(name, "") : Object(name, member);
  }
};

}  // namespace

void AppendRecordText(const server::Record& record, ObjectWriter* object) {
  RecordTextWriter fields(object);
  const auto named = [object](const auto& part) {
    ObjectWriter inner(object->Begin(LabelOf(&part).name));
    RecordTextWriter inner_fields(&inner);
    Describe(inner_fields, part);
    inner.Close();
  };
  std::visit(Overloaded{[&](const raft::EntryRef& entry) {
                          TM_ASSERT(entry != nullptr);
                          AppendEntry(*entry, object->Begin(LabelOf(&entry).name));
                        },
                        [&](const server::WriterNumber& number) { Describe(fields, number); },
                        [&](const server::CommitHint& hint) { Describe(fields, hint); },
                        [&](const raft::HardState& hard_state) { named(hard_state); },
                        [&](const raft::LogBase& base) { named(base); },
                        [&](const raft::NewIncarnation& incarnation) { named(incarnation); },
                        [&](const server::Quarantine& quarantine) { named(quarantine); },
                        [&](const server::RolledBack& rolled_back) { named(rolled_back); },
                        [&](const server::Removal& removal) { named(removal); }},
             record);
}

void AppendConfigurationText(const raft::Configuration& configuration, ObjectWriter* object) {
  JsonFieldWriter fields(object);
  fields.IdentityOrNull("cluster", configuration.cluster);
  DescribeRest(fields, configuration);
}

}  // namespace tidemark::wire
