// Prints everything in a node's directory, in a form for people and for tools.
#ifndef TIDEMARK_NODE_INSPECT_DUMP_H_
#define TIDEMARK_NODE_INSPECT_DUMP_H_

#include <functional>
#include <string>
#include <string_view>

#include "node/inspect/node_reader.h"
#include "node/storage/files/file_system.h"

namespace tidemark::inspect {

struct DumpOptions {
  bool include_keys = false;  // include the snapshot's keys and values
};

// Calls `print` with one JSON object at a time: the node's identity, any restored backup, the
// snapshot, then the log records. On damage, prints the problem and salvages the rest: the
// snapshot's keys up to the damage, and each log segment's records up to the damage. Prints only
// data whose checksum has been verified. Reports every problem that CheckNode reports.
DirectoryStatus DumpNode(storage::FileSystem* file_system, const std::string& directory,
                         const DumpOptions& options,
                         const std::function<void(std::string_view)>& print);

// Prints the contents of a backup file as JSON objects, like DumpNode().
DirectoryStatus DumpBackup(storage::FileSystem* file_system, const std::string& path,
                           const DumpOptions& options,
                           const std::function<void(std::string_view)>& print);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_DUMP_H_
