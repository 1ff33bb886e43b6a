#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::kv {
namespace {

TEST(CommandKey, IsFoundWithAndWithoutASession) {
  const protocol::WriteId id{4, 3, 1, 2};
  for (const protocol::Operation& operation : std::initializer_list<protocol::Operation>{
           protocol::Write{"17", "2"}, protocol::Cas{"17", "2", "3"}, protocol::Delete{"17"}}) {
    EXPECT_EQ(KeyOf(EncodeCommand({id, operation})), "17");
    EXPECT_EQ(KeyOf(EncodeCommand({id, operation, true, protocol::Session{9, 12, 2, 5}})), "17");
  }
  EXPECT_EQ(KeyOf(EncodeCommand({id, protocol::Txn{{{protocol::TxnOp::Kind::kRead, "1", ""}}}})),
            "");
}

}  // namespace
}  // namespace tidemark::kv
