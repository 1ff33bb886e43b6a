// The log records of format 2, as written by release 2ea0cca. They share no types with the current
// commands, so that those can change freely.
#ifndef TIDEMARK_NODE_UPGRADE_OLD_RECORDS_H_
#define TIDEMARK_NODE_UPGRADE_OLD_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/byte_reader.h"
#include "node/raft/types.h"

namespace tidemark::upgrade::old {

struct Write {
  std::string key;
  std::string value;
};
struct Cas {
  std::string key;
  std::string from;
  std::string to;
  bool create_if_not_exists = false;
};
struct Delete {
  std::string key;
};
struct TxnOp {
  enum class Kind : uint8_t { kRead = 1, kWrite = 2, kAppend = 3 };
  Kind kind = Kind::kRead;
  std::string key;
  std::string value;
};
struct Txn {
  std::vector<TxnOp> ops;
};
struct RegisterWriter {
  std::string node;
  uint64_t incarnation = 0;
  uint64_t number = 0;
};
struct RegisterClient {};
struct Fate {
  uint64_t writer = 0;
  uint64_t seq = 0;
};
// Do not reorder: an operation's hash begins with its index in this variant.
using Operation = std::variant<Write, Cas, Delete, Txn, RegisterWriter, RegisterClient, Fate>;

struct Session {
  uint32_t cluster = 0;
  uint64_t index = 0;
  uint64_t term = 0;
  uint32_t stamp = 0;
};

struct Command {
  bool has_client_write_id = false;  // the write's id belongs to a client, not to a node
  std::optional<Session> session;
  uint64_t writer = 0;
  uint64_t seq = 0;
  uint64_t first_unanswered = 0;
  Operation operation;
};

struct TermStart {
  uint32_t stamp = 0;
};
struct Configuration {
  uint32_t stamp = 0;
  uint32_t cluster = 0;
  std::vector<Member> voters;
};

struct Entry {
  raft::LogPosition position;
  std::variant<TermStart, Configuration, Command> body;
};
struct LogBase {
  raft::LogPosition position;
};
struct Quarantine {
  bool is_active = false;
};
// A record that a new cluster does not need, such as a term and vote.
struct IgnoredRecord {};
using Record = std::variant<Entry, LogBase, Quarantine, IgnoredRecord>;

// Decodes one record. Returns DataLoss, naming the field, if `bytes` is malformed.
absl::StatusOr<Record> DecodeRecord(std::string_view bytes);

// These two readers are public because snapshots contain their types too.
Txn ReadTxn(ByteReader* in);
RegisterWriter ReadRegisterWriter(ByteReader* in);

}  // namespace tidemark::upgrade::old

#endif  // TIDEMARK_NODE_UPGRADE_OLD_RECORDS_H_
