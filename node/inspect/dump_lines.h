// Formats the contents of a node's directory as lines of JSON, without newlines.
#ifndef TIDEMARK_NODE_INSPECT_DUMP_LINES_H_
#define TIDEMARK_NODE_INSPECT_DUMP_LINES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "node/kv/snapshot/state_part.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/wal/identity.h"

namespace tidemark::inspect {

std::string IdentityLine(std::string_view directory, const storage::Identity& identity);
// For the whole snapshot. `head` is the first part of its state.
std::string SnapshotLine(std::string_view file, const raft::Snapshot& snapshot,
                         const kv::StateHead& head);
// `versions_from` is kv::Versions::from, or 0 if the state has no versions.
std::string KeyLine(const kv::KeyPart& key, protocol::LogIndex versions_from);
// As the client's `export` writes it. `clock_ms` is that of the key's state.
std::string ExportLine(const kv::KeyPart& key, uint64_t clock_ms);
// `in_snapshot`: the record is an entry that the snapshot contains.
std::string RecordLine(std::string_view file, uint64_t offset, bool in_snapshot,
                       const server::Record& record);
// Something unusual in the directory.
std::string NoteLine(std::string_view note);
// Something that is damaged, or another reason why the output is incomplete.
std::string ProblemLine(std::string_view problem);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_DUMP_LINES_H_
