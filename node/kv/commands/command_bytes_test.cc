#include "node/kv/commands/command_bytes.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::ChangeMember;
using protocol::Command;
using protocol::Delete;
using protocol::Fate;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::Session;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;
using protocol::WriteId;

namespace {

using namespace std::string_literals;

std::string BytesOf(const Command& command) { return std::string(EncodeCommand(command).view()); }

// Decode and ConsumeCommandBytes must agree; returns what they say.
std::string CommandErrorOf(std::string_view bytes) {
  const absl::StatusOr<Command> decoded = DecodeCommand(bytes);
  ByteReader in(bytes);
  ConsumeCommandBytes(&in);
  const absl::Status taken = in.Finish();
  EXPECT_EQ(decoded.status(), taken);
  if (decoded.ok()) {
    EXPECT_EQ(BytesOf(*decoded), bytes);
    return "taken";
  }
  EXPECT_EQ(taken.code(), absl::StatusCode::kDataLoss);
  return std::string(taken.message());
}

const std::string kId = "\4\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0"s;
const std::string kNoId(32, '\0');
const std::string kSession = "\x20\x1c\x3a\x9f\xc\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\x9a\xc0\xe1\x5b"s;

TEST(CommandBytes, EncodingIsStable) {
  using Kind = TxnOp::Kind;
  const WriteId id{4, 3, 1, 2};
  const Session seen{0x9f3a1c20, 12, 2, 0x5be1c09a};
  for (const auto& [command, bytes] : std::vector<std::pair<Command, std::string>>{
           {{id, Write{"1", "2"}}, "\1\0"s + kId + "\1\0\0\0001\1\0\0\0002"s},
           {{id, Cas{"1", "2", "3", true}}, "\2\0"s + kId + "\1\0\0\0001\1\0\0\0002\1\0\0\0003\1"s},
           {{id, Delete{"1"}}, "\3\0"s + kId + "\1\0\0\0001"s},
           {{id, Delete{"1"}, true}, "\3\1"s + kId + "\1\0\0\0001"s},
           {{id, Delete{"1"}, false, seen}, "\3\2"s + kId + kSession + "\1\0\0\0001"s},
           {{id, Delete{"1"}, true, seen}, "\3\3"s + kId + kSession + "\1\0\0\0001"s},
           {{id, Txn{{{Kind::kRead, "1", ""}, {Kind::kAppend, "2", "3"}}}},
            "\4\0"s + kId + "\2\0\0\0\1\1\0\0\0001\0\0\0\0\3\1\0\0\0002\1\0\0\0003"s},
           {{{}, RegisterWriter{"n1", 0xa1, 5, 6}},
            "\5\0"s + kNoId + "\2\0\0\0n1\xa1\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0"s},
           {{id, RegisterClient{8}}, "\6\0"s + kId + "\x8\0\0\0\0\0\0\0"s},
           {{id, Fate{{9, 6, 3}}},
            "\7\0"s + kId + "\x9\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0"s},
           {{id, ChangeMember{ChangeMember::Kind::kReplace, "n1", "n4", MemberRole::kLearner, "p",
                              "c", 7, true}},
            "\10\0"s + kId + "\3\2\0\0\0n1\2\0\0\0n4\2\1\0\0\0p\1\0\0\0c\7\0\0\0\0\0\0\0\1"s},
       }) {
    EXPECT_EQ(BytesOf(command), bytes);
    EXPECT_EQ(DecodeTrusted(EncodeCommand(command)), command);
  }
}

TEST(CommandBytes, IdIsReadableWithoutDecoding) {
  const SharedBytes write = EncodeCommand({{4, 3, 1, 2}, Write{"1", "2"}, true});
  EXPECT_EQ(WriteIdOf(write), (WriteId{4, 3, 1, 2}));
  EXPECT_TRUE(HasClientWriteId(write));
  EXPECT_FALSE(IsWriterRegistration(write));
  const SharedBytes opening = EncodeCommand({{}, RegisterWriter{"n1", 0xa1, 5, 6}});
  EXPECT_FALSE(HasClientWriteId(opening));
  EXPECT_TRUE(IsWriterRegistration(opening));
}

TEST(CommandBytes, HaveAnOutlineWithoutTexts) {
  const WriteId id{4, 3, 1, 2};
  EXPECT_EQ(DecodeScalarFields(EncodeCommand({id, Write{"1", "2"}, true})),
            (Command{id, Write{}, true}));
  EXPECT_EQ(DecodeScalarFields(EncodeCommand({id, RegisterClient{8}})),
            (Command{id, RegisterClient{8}}));
}

TEST(CommandBytes, DecodeFromALongerBuffer) {
  const std::string command = BytesOf({{4, 3, 1, 2}, Write{"1", "2"}});
  const std::string bytes = "ab" + command + "cd";
  ByteReader in(bytes);
  in.U8("a");
  in.U8("b");
  EXPECT_EQ(ConsumeCommandBytes(&in), command);
  EXPECT_EQ(in.U8("c"), 'c');
  EXPECT_TRUE(in.ok());
}

TEST(CommandBytes, AreRefusedWithFieldAndOffset) {
  const std::string kBits(8, '\0');
  const std::string kOpening = "\0\0\0\0"s + std::string(24, '\0');
  for (const auto& [bytes, error] : std::vector<std::pair<std::string, std::string>>{
           {"", "kind at byte 0: it takes 1 bytes, 0 are left"},
           {"\1", "flags at byte 1: it takes 1 bytes, 0 are left"},
           {Concat("\xc\0"s, kId),
            "kind at byte 1: expected 1 (write) or 2 (cas) or 3 (delete) or 4 (txn) or "
            "5 (open_writer) or 6 (open_client) or 7 (fate) or 8 (change_member) or 9 (tick) or "
            "10 (set_limit) or 11 (limit_kept_reads), got 12"},
           {Concat("\3\4"s, kId, "\1\0\0\0001"s), "flags at byte 2: expected 0 to 3, got 4"},
           {Concat("\6\0"s, kNoId, kBits),
            "writer at byte 34: zero is the writer where a node opens one, and nowhere else"},
           {Concat("\5\0"s, kId, kOpening),
            "writer at byte 34: zero is the writer where a node opens one, and nowhere else"},
           {Concat("\7\0"s, kId, std::string(24, '\0')),
            "write_id.writer at byte 42: expected an integer from 1 to 9223372036854775807, got 0"},
           {Concat("\7\0"s, kId, std::string(15, '\1')),
            "write_id.seq at byte 42: it takes 8 bytes, 7 are left"},
           {Concat("\6\1"s, kId, kBits), "flags at byte 2: only writes have a client's id"},
           {Concat("\7\1"s, kId, std::string(24, '\1')),
            "flags at byte 2: only writes have a client's id"},
           {Concat("\6\2"s, kId, kSession, kBits),
            "flags at byte 2: no opening of a writer has a session"},
           {Concat("\5\2"s, kNoId, kSession, kOpening),
            "flags at byte 2: no opening of a writer has a session"},
           {Concat("\4\0"s, kId, "\377\377\377\377"),
            "txn at byte 38: there is no room for 4294967295"},
           {Concat("\4\0"s, kId, "\1\0\0\0\12\0\0\0\0\0\0\0\0"s),
            "txn.kind at byte 39: expected 1 (r) or 2 (w) or 3 (append) or 4 (if_index) or 5 (add) "
            "or 6 (delete) or 7 (set_ttl) or 8 (set_ttl_if_none) or 9 (w_keep_ttl), got 10"},
           {Concat("\2\0"s, kId, "\0\0\0\0\0\0\0\0\0\0\0\0\2"s),
            "create_if_not_exists at byte 47: expected 0 or 1, got 2"},
           {Concat("\3\0"s, kId, "\1\0\0\0001x"s), "the end at byte 39: 1 bytes too many"},
       }) {
    EXPECT_EQ(CommandErrorOf(bytes), error);
  }
}

TEST(CommandBytes, RejectSessionWithoutClusterIndexOrTerm) {
  const std::string bytes = "\3\2"s + kId + kSession + "\1\0\0\0001"s;
  EXPECT_EQ(CommandErrorOf(bytes), "taken");
  const auto without = [&bytes](size_t at, size_t size) {
    return CommandErrorOf(std::string(bytes).replace(at, size, size, '\0'));
  };
  EXPECT_EQ(without(34, 4),
            "session.cluster at byte 38: expected an identity that is not zero, got 0");
  EXPECT_EQ(without(38, 8),
            "session.index at byte 46: expected an integer from 1 to 9223372036854775807, got 0");
  EXPECT_EQ(without(46, 8),
            "session.term at byte 54: expected an integer from 1 to 9223372036854775807, got 0");
}

// One of each kind, cut at each length, and with each bit changed.
TEST(CommandBytes, AreJudgedAlikeByDecodeAndTakeCommand) {
  const WriteId id{4, 3, 1, 2};
  const Session seen{0x9f3a1c20, 12, 2, 0x5be1c09a};
  for (const Command& command : std::vector<Command>{
           {id, Write{"1", "\"a value\""}, true, seen},
           {id, Cas{"1", "2", "3", true}},
           {id, Delete{"1"}},
           {id, Txn{{{TxnOp::Kind::kRead, "1", ""}, {TxnOp::Kind::kAppend, "2", "3"}}}},
           {{}, RegisterWriter{"n1", 0xa1, 5, 6}},
           {id, RegisterClient{8}},
           {id, Fate{{9, 6, 3}}, false, seen}}) {
    const std::string bytes = BytesOf(command);
    EXPECT_EQ(CommandErrorOf(bytes), "taken");
    for (size_t at = 0; at < bytes.size(); ++at) {
      EXPECT_NE(CommandErrorOf(std::string_view(bytes).substr(0, at)), "taken") << at;
      for (int bit = 0; bit < 8; ++bit) {
        std::string changed = bytes;
        changed[at] = static_cast<char>(changed[at] ^ (1 << bit));
        CommandErrorOf(changed);
      }
    }
  }
}

TEST(CommandBytesDeathTest, EncodingAnInvalidCommandAborts) {
  const WriteId id{4, 3, 1, 2};
  const Session nowhere{0, 12, 2, 0x5be1c09a};
  for (const Command& wrong : std::vector<Command>{
           {{}, Write{"1", "2"}},
           {id, RegisterWriter{"n1", 0xa1, 5, 6}},
           {{}, RegisterWriter{"", 0xa1, 5, 6}},
           {{}, RegisterWriter{"n1", 0, 5, 6}},
           {id, RegisterClient{8}, true},
           {id, RegisterClient{8}, false, Session{1, 12, 2, 3}},
           {id, Write{"1", "2"}, false, nowhere},
           {id, Fate{{0, 6, 3}}},
           {id, ChangeMember{.kind = ChangeMember::Kind::kReplace, .node = "n1"}},
       }) {
    EXPECT_DEATH(EncodeCommand(wrong), "");
  }
}

}  // namespace
}  // namespace tidemark::kv
