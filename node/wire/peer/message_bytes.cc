#include "node/wire/peer/message_bytes.h"

#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::wire {

void MessageByteReader::Entries(std::string_view name, raft::EntryBatch& entries,
                                raft::EntryContext context) {
  TM_ASSERT(entries.empty());
  const size_t entry_count = Size(name, 0, raft::kMaxEntriesPerMessage);
  for (size_t i = 0; i < entry_count && in()->ok(); ++i) {
    auto entry = std::make_shared<raft::Entry>();
    Within(name, [&] { DescribeEntry(*this, *entry, &context); });
    context.prev = entry->position;
    entries.push_back(std::move(entry));
  }
}

void MessageByteReader::EntryBody(EntryBodies& body) {
  size_t kind = 0;
  Choice("kind", kind, raft::kEntryBodies.words());
  raft::kEntryBodies.Emplace(kind, &body);
  std::visit(Overloaded{[this](raft::Payload& command) { Command("command", command); },
                        [this](auto& part) { Describe(*this, part); }},
             body);
}

void MessageByteReader::Command(std::string_view /*name*/, raft::Payload& command) {
  command = raft::Payload(kv::ConsumeCommandBytes(in()));
}

}  // namespace tidemark::wire
