#include <malloc.h>

#include <cstddef>
#include <cstdint>
#include <latch>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "client/client.h"
#include "client/testing/fake_node.h"
#include "common/base/concat.h"
#include "common/testing/stopped_clock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

// Measures the heap before and after a burst of calls, which a fake node answers all at once.
class KeptMemory : public ::testing::Test {
 protected:
  KeptMemory() { ReadAtOnce(1, "x", 1); }

  static int64_t HeapBytes() {
    const struct mallinfo2 heap = mallinfo2();
    return static_cast<int64_t>(heap.uordblks + heap.hblkhd);
  }

  void ReadAtOnce(int count, const Json& key, const Json& value) {
    const auto finished = std::make_shared<std::latch>(count);
    for (int i = 0; i < count; ++i) {
      session_.Start(Read{key}, [finished, &value](const ReadResult& result) {
        EXPECT_TRUE(std::get<ReadOk>(result).value == value);
        finished->count_down();
      });
    }
    if (!connection_) connection_.emplace(node_.Accept());
    std::vector<int64_t> msg_ids(static_cast<size_t>(count));
    for (int64_t& msg_id : msg_ids) connection_->Receive(&msg_id);
    const std::string reply = Concat(R"({"type": "read_ok", "value": )", value.text(), "}");
    for (const int64_t msg_id : msg_ids) connection_->Reply(msg_id, reply);
    finished->wait();
  }

  void ExpectMemoryBackAfter(int count, size_t key_bytes, size_t value_bytes) {
    const int64_t before = HeapBytes();
    ReadAtOnce(count, std::string(key_bytes, 'k'), std::string(value_bytes, 'v'));
    ReadAtOnce(1, "x", 1);  // the client's thread has finished the burst by now
    EXPECT_LT(HeapBytes() - before, 3'000'000);
  }

  net::StoppedClock clock_;  // no call times out
  FakeNode node_;
  std::optional<FakeConnection> connection_;
  Client client_{{.endpoints = {node_.endpoint()}}};
  Session session_ = client_.NewSession();
};

TEST_F(KeptMemory, LargeRepliesAreGivenBack) { ExpectMemoryBackAfter(100, 1, 1'000'000); }
TEST_F(KeptMemory, LargeRequestsAreGivenBack) { ExpectMemoryBackAfter(100, 100'000, 1); }
TEST_F(KeptMemory, TheStateOfManyCallsIsGivenBack) { ExpectMemoryBackAfter(9'000, 1, 1); }

}  // namespace
}  // namespace tidemark::client
