// The records of a log of format 2, which release 2ea0cca wrote. They share no types with today's
// commands, so that these can change.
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
  bool creates = false;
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
struct OpenWriter {
  std::string node;
  uint64_t incarnation = 0;
  uint64_t number = 0;
};
struct OpenClient {};
struct Fate {
  uint64_t writer = 0;
  uint64_t seq = 0;
};
// The order is part of the format, because an operation's hash begins with its place here.
using Operation = std::variant<Write, Cas, Delete, Txn, OpenWriter, OpenClient, Fate>;

struct Session {
  uint32_t cluster = 0;
  uint64_t index = 0;
  uint64_t term = 0;
  uint32_t stamp = 0;
};

struct Command {
  bool of_client = false;  // the writer was opened by a client, not by a node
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
  raft::LogPosition at;
  std::variant<TermStart, Configuration, Command> body;
};
struct LogBase {
  raft::LogPosition position;
};
struct Quarantine {
  bool holds = false;
};
// A term, a vote or the number of a writer. A new cluster needs none of them.
struct IgnoredRecord {};
using Record = std::variant<Entry, LogBase, Quarantine, IgnoredRecord>;

// Returns DataLoss, which names the field, if `bytes` are no record.
absl::StatusOr<Record> DecodeRecord(std::string_view bytes);

// Snapshots contain these, too.
Txn ReadTxn(ByteReader* in);
OpenWriter ReadOpenWriter(ByteReader* in);

}  // namespace tidemark::upgrade::old

#endif  // TIDEMARK_NODE_UPGRADE_OLD_RECORDS_H_
