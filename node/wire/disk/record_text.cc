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
  const auto append_as_object = [object](const auto& part) {
    ObjectWriter inner_object(object->Begin(LabelOf(&part).name));
    RecordTextWriter inner_fields(&inner_object);
    Describe(inner_fields, part);
    inner_object.Close();
  };
  std::visit(
      Overloaded{[&](const raft::EntryRef& entry) {
                   TM_ASSERT(entry != nullptr);
                   AppendEntry(*entry, object->Begin(LabelOf(&entry).name));
                 },
                 [&](const server::WriterRegistrationRecord& registration) {
                   Describe(fields, registration);
                 },
                 [&](const server::CommitHint& hint) { Describe(fields, hint); },
                 [&](const raft::HardState& hard_state) { append_as_object(hard_state); },
                 [&](const raft::LogBase& base) { append_as_object(base); },
                 [&](const raft::NewIncarnation& incarnation) { append_as_object(incarnation); },
                 [&](const server::QuarantineRecord& quarantine) { append_as_object(quarantine); },
                 [&](const server::RollbackRecord& rolled_back) { append_as_object(rolled_back); },
                 [&](const server::RemovalRecord& removal) { append_as_object(removal); }},
      record);
}

void AppendConfigurationText(const raft::Configuration& configuration, ObjectWriter* object) {
  JsonFieldWriter fields(object);
  fields.IdentityOrNull("cluster", configuration.cluster);
  DescribeWithoutCluster(fields, configuration);
}

}  // namespace tidemark::wire
