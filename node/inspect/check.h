// Checks a node's directory: reads and verifies everything in it, and changes nothing.
#ifndef TIDEMARK_NODE_INSPECT_CHECK_H_
#define TIDEMARK_NODE_INSPECT_CHECK_H_

#include <string>
#include <vector>

#include "node/inspect/node_reader.h"
#include "node/storage/files/file_system.h"

namespace tidemark::inspect {

struct CheckResult {
  // A one-line summary of the node's stored state. Empty if that state is unreadable or
  // inconsistent.
  std::string summary;
  // Problems that keep the node from starting, one line each: file, offset and what to do.
  std::vector<std::string> problems;
  // Warnings about things that are unusual, but do not keep the node from starting.
  std::vector<std::string> warnings;
  DirectoryStatus status = DirectoryStatus::kHealthy;
};

// Checks the directory of a single node, as found by FindNodeDirectories().
CheckResult CheckNode(storage::FileSystem* file_system, const std::string& directory);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_CHECK_H_
