// Reads and writes the operations of a transaction: [["r", key, null], ["w", key, value],
// ["delete", key], and so on].
#ifndef TIDEMARK_PROTOCOL_TXN_CODEC_H_
#define TIDEMARK_PROTOCOL_TXN_CODEC_H_

#include <string>
#include <vector>

#include "common/json/checked.h"
#include "protocol/command.h"

namespace tidemark::protocol {

// Which operations' values to parse. kWritesOnly is for requests, where a read's value is ignored.
// kAll is for replies, where it is the value that was read.
enum class TxnValues { kWritesOnly, kAll };

std::vector<TxnOp> DecodeTxnOps(const json::Checked& ops, TxnValues values);

// Appends `ops` as JSON. An empty value is omitted for deletes and TTL operations, and written as
// null otherwise.
void AppendTxnOps(const std::vector<TxnOp>& ops, std::string* out);
// Like AppendTxnOps, but inserts no spaces into keys and values.
void AppendVerbatimTxnOps(const std::vector<TxnOp>& ops, std::string* out);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_TXN_CODEC_H_
