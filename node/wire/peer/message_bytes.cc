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

void MessageByteReader::Entries(std::string_view name, raft::SentEntries& entries,
                                raft::EntryPlace place) {
  TM_ASSERT(entries.empty());
  const size_t size = Size(name, 0, raft::kMaxEntries);
  for (size_t i = 0; i < size && in()->ok(); ++i) {
    auto entry = std::make_shared<raft::Entry>();
    Within(name, [&] { DescribeEntry(*this, *entry, &place); });
    place.prev = entry->at;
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
  command = raft::Payload(kv::TakeCommand(in()));
}

}  // namespace tidemark::wire
