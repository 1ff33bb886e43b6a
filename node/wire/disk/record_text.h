// Shows what a node has on its disk as JSON. Entries look as in messages between nodes.
#ifndef TIDEMARK_NODE_WIRE_DISK_RECORD_TEXT_H_
#define TIDEMARK_NODE_WIRE_DISK_RECORD_TEXT_H_

#include "common/json/object_writer.h"
#include "node/raft/types.h"
#include "node/server/records.h"

namespace tidemark::wire {

// Adds the record to `object` as one member, whose name is the kind of the record.
void AppendRecordText(const server::Record& record, json::ObjectWriter* object);
// Adds the cluster id, feature level, members and limits to `object`, as in a configuration entry.
void AppendConfigurationText(const raft::Configuration& configuration, json::ObjectWriter* object);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_DISK_RECORD_TEXT_H_
