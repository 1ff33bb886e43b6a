// Reads and writes the operations of a transaction: [["r", key, null], ["w", key, value],
// ["delete", key], and so on].
#ifndef TIDEMARK_PROTOCOL_TXN_CODEC_H_
#define TIDEMARK_PROTOCOL_TXN_CODEC_H_

#include <string>
#include <vector>

#include "common/json/checked.h"
#include "protocol/command.h"

namespace tidemark::protocol {

// Whose operations these are. A read may have any value in a request; in a reply it has the value
// that was read.
enum class TxnValues { kOfWrites, kOfAll };

std::vector<TxnOp> DecodeTxnOps(const json::Checked& ops, TxnValues values);

// The empty value of a read is written as null. Any other one is left out.
void AppendTxnOps(const std::vector<TxnOp>& ops, std::string* out);
// The same, without inserting spaces into keys and values.
void AppendVerbatimTxnOps(const std::vector<TxnOp>& ops, std::string* out);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_TXN_CODEC_H_
