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

// Serializes `command`. REQUIRES: DecodeCommand would accept the result (asserted), so that an
// invalid command never reaches other nodes' logs.
SharedBytes EncodeCommand(const protocol::Command& command);

// Decodes a command. Returns DataLoss if `bytes` are not exactly one command; the message names the
// invalid field and its offset.
absl::StatusOr<protocol::Command> DecodeCommand(std::string_view bytes);

// Reads one command from `in` and returns its bytes. Validates it like DecodeCommand, but does not
// build the command.
std::string_view ConsumeCommandBytes(ByteReader* in);

// The functions below require bytes that EncodeCommand or ConsumeCommandBytes has returned.

// Decodes the command into `*command`, which must be freshly constructed.
void DecodeTrustedInto(const SharedBytes& bytes, protocol::Command* command);
inline protocol::Command DecodeTrusted(const SharedBytes& bytes) {
  protocol::Command command;
  DecodeTrustedInto(bytes, &command);
  return command;
}
// Decodes the command, but leaves its strings and lists empty. Allocates nothing.
protocol::Command DecodeScalarFields(const SharedBytes& bytes);
// The key of a write, cas or delete, as a part of `bytes`. Empty for other commands.
std::string_view KeyOf(const SharedBytes& bytes);
// Return the command's write id, and whether the client chose that id, without decoding the whole
// command.
protocol::WriteId WriteIdOf(const SharedBytes& bytes);
bool HasClientWriteId(const SharedBytes& bytes);
// Returns the feature level that a cluster needs before the command may enter its log. Decodes
// `bytes`.
uint32_t RequiredLevel(const SharedBytes& bytes);
uint32_t RequiredLevel(const protocol::Operation& operation);
// These check the kind of operation without decoding the command.
bool IsMemberChange(const SharedBytes& bytes);
bool IsWriterRegistration(const SharedBytes& bytes);
bool IsTick(const SharedBytes& bytes);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_COMMAND_BYTES_H_
