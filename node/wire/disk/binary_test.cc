#include "node/wire/disk/binary.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/byte_fields.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/json/excerpt.h"
#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/wire/disk/record_fields.h"
#include "node/wire/testing/random_message_filler.h"

namespace tidemark::wire {

using json::Escaped;

namespace {

using namespace std::string_literals;

class RecordMaker : public RandomMessageFiller {
 public:
  using RandomMessageFiller::RandomMessageFiller;
  void MemberOrNull(std::string_view name, Member& member) {
    if (FlipCoin()) Object(name, member);
  }
};

server::Record RandomRecord(Random* random) {
  RecordMaker maker(random);
  server::Record record;
  maker.FillUntilValid(record, [&maker](server::Record& drawn) {
    DescribeAlternative(maker, "record", drawn, server::kRecords);
  });
  return record;
}

bool SameRecord(const server::Record& a, const server::Record& b) {
  const auto* entry = std::get_if<raft::EntryRef>(&a);
  const auto* other = std::get_if<raft::EntryRef>(&b);
  return entry != nullptr && other != nullptr ? **entry == **other : a == b;
}

std::string Encoded(const server::Record& record) {
  std::string bytes;
  AppendRecord(record, &bytes);
  return bytes;
}

std::string BinaryErrorOf(std::string_view bytes) {
  absl::StatusOr<server::Record> record = DecodeRecord(bytes);
  if (record.ok()) return "taken";
  EXPECT_EQ(record.status().code(), absl::StatusCode::kDataLoss);
  return std::string(record.status().message());
}

// If the bytes can be decoded, encoding the result must give bytes with the same meaning.
void ExpectSoundBytes(const std::string& bytes) {
  absl::StatusOr<server::Record> record = DecodeRecord(bytes);
  if (!record.ok()) {
    EXPECT_EQ(record.status().code(), absl::StatusCode::kDataLoss);
    EXPECT_NE(record.status().message(), "");
  } else {
    EXPECT_EQ(Encoded(*record), bytes) << Escaped(bytes, 200);
  }
}

raft::EntryRef EntryOf(const protocol::Command& command) {
  return std::make_shared<raft::Entry>(
      raft::Entry{{Term(2), Index(7)}, kv::EncodeCommand(command)});
}

TEST(Record, LiesOnTheDiskLittleEndianAndUnpadded) {
  EXPECT_EQ(Encoded(server::WriterRegistrationRecord{0x0102030405060708, 9}),
            "\3\x8\7\6\5\4\3\2\1\x9\0\0\0\0\0\0\0"s);
  EXPECT_EQ(Encoded(raft::HardState{Term(5), {"n1", Incarnation(9)}}),
            "\1\5\0\0\0\0\0\0\0\2\0\0\0n1\x9\0\0\0\0\0\0\0"s);
  EXPECT_EQ(
      Encoded(EntryOf({{4, 3, 1, 2}, protocol::Write{"1", "\"x\""}})),
      "\2\2\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\3\1\0\4\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"
      "\2\0\0\0\0\0\0\0\1\0\0\0001\3\0\0\0\"x\""s);
}

TEST(Record, ComesBackAsItWasWritten) {
  Random random(1);
  for (int i = 0; i < 5000; ++i) {
    server::Record record = RandomRecord(&random);
    std::string bytes = Encoded(record);
    absl::StatusOr<server::Record> decoded = DecodeRecord(bytes);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    ASSERT_TRUE(SameRecord(record, *decoded)) << Escaped(bytes, 1000);
    ASSERT_EQ(Encoded(*decoded), bytes);
  }
}

// Optional fields at the end of a command leave a valid record when they are cut off. The log's
// framing detects that.
TEST(Record, IsRefusedWhenCutElsewhereThanBeforeAnOptionalFieldOrLongerByAByte) {
  const std::string mark(sizeof kPresenceMark, '\xff');
  Random random(2);
  for (int i = 0; i < 100; ++i) {
    std::string bytes = Encoded(RandomRecord(&random));
    for (size_t size = 0; size < bytes.size(); ++size) {
      if (std::string_view(bytes).substr(size).starts_with(mark)) continue;
      EXPECT_NE(BinaryErrorOf(std::string_view(bytes).substr(0, size)), "taken") << size;
    }
    EXPECT_NE(BinaryErrorOf(bytes + '\0'), "taken");
  }
}

TEST(Record, WithAnyByteChangedIsRefusedOrMeansWhatItSays) {
  Random random(3);
  for (int i = 0; i < 50; ++i) {
    std::string bytes = Encoded(RandomRecord(&random));
    for (size_t at = 0; at < bytes.size(); ++at) {
      for (int change : {1, 2, 7, 0x80, 0xFF}) {
        std::string changed = bytes;
        changed[at] = static_cast<char>(changed[at] ^ change);
        ExpectSoundBytes(changed);
      }
    }
  }
}

TEST(Record, MadeOfNoiseIsRefusedOrMeansWhatItSays) {
  Random random(4);
  for (int i = 0; i < 20000; ++i) {
    std::string bytes(static_cast<size_t>(random.Between(0, 60)), '\0');
    for (char& c : bytes) c = static_cast<char>(random.Between(0, 5));
    ExpectSoundBytes(bytes);
  }
}

TEST(Record, IsRefusedWithFieldAndOffset) {
  struct Case {
    std::string bytes;
    std::string error;
  };
  const std::string kPlace = "\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"s;
  // A configuration up to its limits.
  const std::string kVoter =
      "\2\1\0\0\0\1\0\0\0\1\0\0\0\1\0\0\0"
      "\2\0\0\0n1\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0"s;
  for (const auto& [bytes, error] : std::vector<Case>{
           {"", "record at byte 0: it takes 1 bytes, 0 are left"},
           {"\xa",
            "record at byte 1: expected 1 (hard_state) or 2 (entry) or 3 (writer_number) or "
            "4 (log_base) or 5 (quarantine) or 6 (new_incarnation) or 7 (committed_up_to) or "
            "8 (rolled_back) or 9 (removal), got 10"},
           {"\3\1\2"s, "writer_number at byte 1: it takes 8 bytes, 2 are left"},
           {"\3\1\2\3\4\5\6\7\10\11"s, "bits at byte 9: it takes 8 bytes, 1 are left"},
           {Concat("\3", std::string(17, '\1')), "the end at byte 17: 1 bytes too many"},
           {"\1\5\0\0\0\0\0\0\0\377\377\377\377n1"s,
            "voted_for at byte 13: it takes 4294967295 bytes, 2 are left"},
           {Concat("\2", std::string(16, '\0'), "\1\0\0\0\0"s),
            "index at byte 22: expected the place of an entry"},
           {Concat("\2", kPlace, "\7"),
            "kind at byte 18: expected 1 (no_op) or 2 (configuration) or 3 (command), got 7"},
           {Concat("\2", kPlace, "\3"), "kind at byte 18: it takes 1 bytes, 0 are left"},
           {Concat("\2", kPlace, "\2\1\0\0\0\1\0\0\0\1\0\0\0\2\0\0\0"s),
            "members at byte 34: there is no room for 2"},
           {Concat("\2", kPlace, "\2\1\0\0\0\1\0\0\0\1\0\0\0\0\0\0\0"s),
            "members at byte 34: expected 1 to 100 items, got 0"},
           {Concat("\2", kPlace, kVoter),
            "limits.max_line_bytes at byte 57: it takes 8 bytes, 0 are left"},
           {Concat("\2", kPlace, kVoter, std::string(32, '\0')),
            "limits.max_line_bytes at byte 65: expected an integer from 256 to 16777216, got 0"},
       }) {
    EXPECT_EQ(BinaryErrorOf(bytes), error) << Escaped(bytes, 100);
  }
}

}  // namespace
}  // namespace tidemark::wire
