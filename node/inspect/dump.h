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
  bool keys = false;  // include the snapshot's keys and values
};

// Calls `print` with one JSON object at a time: the node's identity, a restored backup, its
// snapshot, then the records of its log. If something is damaged, prints a problem and continues
// with everything that is left, which may be all that there is of the data: the keys before the
// damage in the snapshot, and in each segment of the log the records before its damage. Data is
// printed only after its checksum has been verified. Reports every problem that CheckNode reports.
Verdict DumpNode(storage::FileSystem* file_system, const std::string& directory,
                 const DumpOptions& options, const std::function<void(std::string_view)>& print);

// The same for the file of a backup.
Verdict DumpBackup(storage::FileSystem* file_system, const std::string& path,
                   const DumpOptions& options, const std::function<void(std::string_view)>& print);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_DUMP_H_
