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
// Formats the summary line of a snapshot. `header` is the first part of its state.
std::string SnapshotLine(std::string_view file, const raft::Snapshot& snapshot,
                         const kv::StateHeader& header);
// Formats one key. `versions_start_index` is the index from which the state tracks key versions, or
// 0 if it tracks none.
std::string KeyLine(const kv::KeyPart& key, protocol::LogIndex versions_start_index);
// Formats one log record. `in_snapshot` is true for an entry that the snapshot also contains.
std::string RecordLine(std::string_view file, uint64_t offset, bool in_snapshot,
                       const server::Record& record);
// Formats a note about something unusual in the directory.
std::string NoteLine(std::string_view note);
// Formats a report of damage, or of another reason why the output is incomplete.
std::string ProblemLine(std::string_view problem);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_DUMP_LINES_H_
