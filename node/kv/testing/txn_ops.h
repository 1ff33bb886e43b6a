// Short functions that create the operations of a txn, for tests.
#ifndef TIDEMARK_NODE_KV_TESTING_TXN_OPS_H_
#define TIDEMARK_NODE_KV_TESTING_TXN_OPS_H_

#include <string>
#include <utility>

#include "protocol/command.h"

namespace tidemark::kv {

inline protocol::TxnOp ReadOp(std::string key) {
  return {protocol::TxnOp::Kind::kRead, std::move(key), ""};
}
inline protocol::TxnOp WriteOp(std::string key, std::string value) {
  return {protocol::TxnOp::Kind::kWrite, std::move(key), std::move(value)};
}
inline protocol::TxnOp WriteKeepTtlOp(std::string key, std::string value) {
  return {protocol::TxnOp::Kind::kWriteKeepTtl, std::move(key), std::move(value)};
}
inline protocol::TxnOp AppendOp(std::string key, std::string value) {
  return {protocol::TxnOp::Kind::kAppend, std::move(key), std::move(value)};
}
inline protocol::TxnOp AddOp(std::string key, std::string addend) {
  return {protocol::TxnOp::Kind::kAdd, std::move(key), std::move(addend)};
}
inline protocol::TxnOp DeleteOp(std::string key) {
  return {protocol::TxnOp::Kind::kDelete, std::move(key), ""};
}
inline protocol::TxnOp SetTtlOp(std::string key, std::string ttl_ms) {
  return {protocol::TxnOp::Kind::kSetTtl, std::move(key), std::move(ttl_ms)};
}
inline protocol::TxnOp SetTtlIfNoneOp(std::string key, std::string ttl_ms) {
  return {protocol::TxnOp::Kind::kSetTtlIfNone, std::move(key), std::move(ttl_ms)};
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_TXN_OPS_H_
