#include "node/net/clients/request_queue.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

constexpr Duration kShort = Duration::Millis(1);
constexpr Duration kLong = Duration::Millis(100);

// Returns how many requests the next step gets, which then takes `time`.
size_t Next(RequestQueue* queue, Duration time) {
  if (queue->empty()) queue->Fill(std::vector<server::Input>(100'000, server::DeadlinePassed{}));
  std::vector<server::Input> inputs;
  queue->TakeBatch(&inputs);
  queue->AdaptBatchSize(time);
  return inputs.size();
}

TEST(RequestQueueTest, MoreRequestsShareAStepWhileStepsAreShort) {
  RequestQueue queue;
  size_t before = Next(&queue, kShort);
  for (int i = 0; i < 6; ++i) {
    const size_t now = Next(&queue, kShort);
    EXPECT_EQ(now, 2 * before);
    before = now;
  }
  EXPECT_EQ(Next(&queue, kShort), before) << "there is a limit";
  EXPECT_EQ(Next(&queue, kLong), before);
  EXPECT_EQ(Next(&queue, kLong), before / 2);
  for (int i = 0; i < 20; ++i) EXPECT_GT(Next(&queue, kLong), 0u);
}

TEST(RequestQueueTest, LargeRequestsHaveStepsOfTheirOwn) {
  const protocol::ClientRequest large{{}, protocol::EchoRequest{std::string(1'000'000, '1')}};
  RequestQueue queue;
  queue.Fill(std::vector<server::Input>(8, large));
  for (int i = 0; i < 8; ++i) EXPECT_EQ(Next(&queue, kShort), 1u);
}

TEST(RequestQueueTest, GivesAllRequestsOnce) {
  RequestQueue queue;
  EXPECT_TRUE(queue.empty());
  queue.Fill(std::vector<server::Input>(50, server::DeadlinePassed{}));
  std::vector<server::Input> inputs;
  while (!queue.empty()) queue.TakeBatch(&inputs);
  EXPECT_EQ(inputs.size(), 50u);
}

}  // namespace
}  // namespace tidemark::net
