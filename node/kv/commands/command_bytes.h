// The binary form of commands. The node whose client sent a command encodes it once. Logs, disks
// and messages carry these bytes, and each node decodes them when it applies the command.
//
//   bytes    what
//   1        kind of the operation
//   1        flags: 1, the id is a client's own; 2, there is a session
//   32       id
//   24       session, if there is one
//   …        fields of the operation, as ByteWriter writes them
//
// Each command has exactly one encoding, so commands are equal if and only if their bytes are.
#ifndef TIDEMARK_NODE_KV_COMMANDS_COMMAND_BYTES_H_
#define TIDEMARK_NODE_KV_COMMANDS_COMMAND_BYTES_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/base/byte_reader.h"
#include "common/base/shared_bytes.h"
#include "protocol/command.h"

namespace tidemark::kv {

// REQUIRES: a command that Decode accepts (asserted). A wrong one must stop here, before other
// nodes have it in their logs.
SharedBytes Encode(const protocol::Command& command);

// Decodes a command. DataLoss if `bytes` are not exactly one command; the message names the field
// that is wrong and its offset.
absl::StatusOr<protocol::Command> Decode(std::string_view bytes);

// Reads one command from `in` and returns its bytes. Checks all that Decode checks, but does not
// build the command.
std::string_view TakeCommand(ByteReader* in);

// The functions below require bytes that Encode or TakeCommand has returned.

// Decodes the command into `*command`, which must be a new one.
void DecodeOwn(const SharedBytes& bytes, protocol::Command* command);
inline protocol::Command CommandIn(const SharedBytes& bytes) {
  protocol::Command command;
  DecodeOwn(bytes, &command);
  return command;
}
// The command without its texts and lists, which are empty. Allocates nothing.
protocol::Command OutlineOf(const SharedBytes& bytes);
// The key of a write, cas or delete, as a part of `bytes`. Empty for other commands.
std::string_view KeyOf(const SharedBytes& bytes);
// The command's id, and whether it is a client's own. Neither decodes the command.
protocol::WriteId IdOf(const SharedBytes& bytes);
bool HasClientsId(const SharedBytes& bytes);
// The level that a cluster must have reached before the command may be in its log. Decodes it.
uint32_t LevelOf(const SharedBytes& bytes);
uint32_t LevelOf(const protocol::Operation& operation);
// Whether the operation is a ChangeMember, an OpenWriter, a Tick. They do not decode the command.
bool ChangesMembers(const SharedBytes& bytes);
bool OpensWriter(const SharedBytes& bytes);
bool IsTick(const SharedBytes& bytes);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_COMMAND_BYTES_H_
