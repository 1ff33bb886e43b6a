// The number of a registration must be on disk before the registration is sent.
//
// Otherwise: n1 leads, draws number 7 and sends its registration at once. n2 and n3 have it at
// index 120. n1 crashes before the number is on its own disk, comes back, and draws 7 again. It
// finds the registration at index 120 in the log, takes it for its new one, and uses ids that it
// has used before the crash. So a new write gets the outcome of an old one.
#include <algorithm>
#include <span>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/server.h"

namespace tidemark::server {

using protocol::ClientRequest;
using protocol::WriteRequest;

namespace {

bool IsOpening(const Record& record) {
  const auto* entry = std::get_if<raft::EntryRef>(&record);
  if (entry == nullptr) return false;
  const auto* command = std::get_if<raft::Payload>(&(*entry)->body);
  return command != nullptr && kv::IsWriterRegistration(*command);
}

bool HasOpening(const Output& out) { return std::ranges::any_of(out.records, IsOpening); }

// A node that is alone in its cluster. Its disk answers when the test says so.
class Alone {
 public:
  Alone() : server_({}, {{{"n1", Incarnation(1)}, {"n1"}, raft::BootId(1)}, 1, 1}, {}, Time{}) {
    Output out = Step(DeadlinePassed{});
    while (!out.records.empty()) out = Step(BatchPersisted{out.batch_number});
  }

  Output Step(Input input) { return std::move(server_.Step(Time{1}, std::span(&input, 1))); }

 private:
  Server server_;
};

TEST(Opening, WaitsForItsNumberToBeOnDisk) {
  Alone node;
  const Output asked = node.Step(ClientRequest{{"c1", 1}, WriteRequest{protocol::Write{"1", "2"}}});
  ASSERT_EQ(asked.records.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<WriterRegistrationRecord>(asked.records.front()));
  EXPECT_FALSE(HasOpening(asked));
  EXPECT_TRUE(HasOpening(node.Step(BatchPersisted{asked.batch_number})));
}

TEST(Opening, OtherInputsDoNotBypassTheWaitForTheDisk) {
  Alone node;
  const Output asked = node.Step(ClientRequest{{"c1", 1}, WriteRequest{protocol::Write{"1", "2"}}});
  EXPECT_FALSE(
      HasOpening(node.Step(ClientRequest{{"c1", 2}, WriteRequest{protocol::Write{"1", "3"}}})));
  EXPECT_FALSE(HasOpening(node.Step(DeadlinePassed{})));
  EXPECT_TRUE(HasOpening(node.Step(BatchPersisted{asked.batch_number})));
}

}  // namespace
}  // namespace tidemark::server
