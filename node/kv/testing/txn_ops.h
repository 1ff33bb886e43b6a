// Short functions that create the operations of a txn, for tests.
#ifndef TIDEMARK_NODE_KV_TESTING_TXN_OPS_H_
#define TIDEMARK_NODE_KV_TESTING_TXN_OPS_H_

#include <string>
#include <utility>

#include "protocol/command.h"

namespace tidemark::kv {

inline protocol::TxnOp R(std::string key) {
  return {protocol::TxnOp::Kind::kRead, std::move(key), ""};
}
inline protocol::TxnOp W(std::string key, std::string v) {
  return {protocol::TxnOp::Kind::kWrite, std::move(key), std::move(v)};
}
inline protocol::TxnOp WKeepTtl(std::string key, std::string v) {
  return {protocol::TxnOp::Kind::kWriteKeepTtl, std::move(key), std::move(v)};
}
inline protocol::TxnOp A(std::string key, std::string v) {
  return {protocol::TxnOp::Kind::kAppend, std::move(key), std::move(v)};
}
inline protocol::TxnOp Add(std::string key, std::string n) {
  return {protocol::TxnOp::Kind::kAdd, std::move(key), std::move(n)};
}
inline protocol::TxnOp Del(std::string key) {
  return {protocol::TxnOp::Kind::kDelete, std::move(key), ""};
}
inline protocol::TxnOp Ttl(std::string key, std::string ms) {
  return {protocol::TxnOp::Kind::kSetTtl, std::move(key), std::move(ms)};
}
inline protocol::TxnOp TtlIfNone(std::string key, std::string ms) {
  return {protocol::TxnOp::Kind::kSetTtlIfNone, std::move(key), std::move(ms)};
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_TXN_OPS_H_
