// Reads and writes the operations of a transaction: [["r", key, null], ["w", key, value],
// ["append", key, value]].
#ifndef TIDEMARK_PROTOCOL_TXN_CODEC_H_
#define TIDEMARK_PROTOCOL_TXN_CODEC_H_

#include <string>
#include <vector>

#include "common/json/checked.h"
#include "protocol/command.h"

namespace tidemark::wire {

// Whose operations these are. A read may have any value in a request; in a reply it has the value
// that was read.
enum class TxnValues { kOfWrites, kOfAll };

std::vector<kv::TxnOp> DecodeTxnOps(const Checked& ops, TxnValues values);

// An empty value is written as null.
void AppendTxnOps(const std::vector<kv::TxnOp>& ops, std::string* out);

}  // namespace tidemark::wire

#endif  // TIDEMARK_PROTOCOL_TXN_CODEC_H_
