#include "node/storage/largest_entry.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"

namespace tidemark::storage {
namespace {

raft::EntryRef EntryWith(uint64_t index, decltype(raft::Entry::body) body) {
  return std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(index)}, std::move(body)});
}

TEST(LargestEntry, HasToFitIntoHalfASegment) {
  StorageOptions options;
  options.segment_bytes = 4000;
  EXPECT_TRUE(CheckSegmentsFitLimits({.line_bytes = 1000}, options).ok());
  const absl::Status too_small = CheckSegmentsFitLimits({.line_bytes = 1001}, options);
  EXPECT_EQ(
      too_small.message(),
      "its cluster takes messages of up to 1001 bytes (max_line_bytes), and an entry with such a "
      "message may not fit into the log's files of 4000 bytes. Start it with --segment-bytes 4004");
  EXPECT_TRUE(
      CheckSegmentsFitLimits(
          {.line_bytes = 1000, .value_bytes = 1'000'000, .answer_bytes = 1'000'000}, options)
          .ok())
      << "what appends make, and what is read, is in no entry";
}

// Compared with the client's line, an entry is largest if the line has many operations, each as
// short as possible.
TEST(LargestEntry, OfALineTakesNoMoreThanHalfOfTheLeastSegment) {
  const Limits limits;
  protocol::Txn txn;
  const std::string op = R"(["r",1,1],)";
  txn.ops.assign(limits.line_bytes / op.size(), {protocol::TxnOp::Kind::kWrite, "1", "1"});
  EXPECT_LT(raft::DiskBytes(*EntryWith(3, kv::EncodeCommand({{2, 1, 1}, txn}))),
            MinSegmentBytes(limits) / 2);
}

TEST(LatestConfiguration, IsTheLogsLastOneOrTheSnapshots) {
  server::RecoveredState recovered;
  EXPECT_EQ(LatestConfiguration(recovered), nullptr);
  recovered.snapshot.emplace();
  recovered.snapshot->configuration.limits.line_bytes = 300;
  EXPECT_EQ(LatestConfiguration(recovered)->limits.line_bytes, 300u);
  raft::ConfigurationEntry entry;
  for (const uint64_t line : {400, 500}) {
    entry.configuration.limits.line_bytes = line;
    recovered.log.push_back(EntryWith(line, entry));
  }
  recovered.log.push_back(EntryWith(501, raft::NoOp()));
  EXPECT_EQ(LatestConfiguration(recovered)->limits.line_bytes, 500u);
}

}  // namespace
}  // namespace tidemark::storage
