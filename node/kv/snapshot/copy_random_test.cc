// Copies machines while they execute random commands, and compares what is built from each copy
// with a machine that stopped where the copy began.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "node/kv/testing/command_generator.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::ApplyResult;

namespace {

// Counts what the copies contained.
struct CopyCounts {
  int restored = 0;
  int abandoned = 0;
  int writers = 0;
  int outcomes = 0;
  int dropped = 0;
  int closed = 0;
  int keys = 0;
  int expiring = 0;
};

void Count(const StatePart& part, CopyCounts* counts) {
  if (const auto* writer = std::get_if<WriterPart>(&part)) {
    ++counts->writers;
    counts->dropped += writer->last_dropped_seq.has_value() ? 1 : 0;
    counts->closed += writer->is_closed ? 1 : 0;
  }
  counts->outcomes += std::holds_alternative<OutcomePart>(part) ? 1 : 0;
  counts->keys += std::holds_alternative<KeyPart>(part) ? 1 : 0;
  if (const auto* key = std::get_if<KeyPart>(&part)) {
    counts->expiring += key->version.expires() ? 1 : 0;
  }
}

void ExpectEqualParts(StateMachine* a, StateMachine* b) {
  std::vector<StatePart> of_a;
  std::vector<StatePart> of_b;
  a->BeginSnapshot();
  b->BeginSnapshot();
  ASSERT_FALSE(a->NextSnapshotParts(SIZE_MAX, &of_a));
  ASSERT_FALSE(b->NextSnapshotParts(SIZE_MAX, &of_b));
  ASSERT_EQ(of_a.size(), of_b.size());
  for (size_t i = 0; i < of_a.size(); ++i) ASSERT_EQ(of_a[i], of_b[i]) << "part " << i;
}

class Copied {
 public:
  Copied(uint64_t seed, CopyCounts* counts)
      : generator_(seed),
        limits_(generator_.RandomWriterLimits()),
        machine_(std::make_shared<StateMachine>(limits_)),
        counts_(counts) {}

  void Go() {
    while (steps_.size() < 400 && !testing::Test::HasFatalFailure()) {
      for (uint64_t n = generator_.Uniform(30); n > 0; --n) Draw();
      CopyOnce();
    }
  }

 private:
  void Draw() {
    steps_.push_back(generator_.RandomStep(steps_.size() + 1));
    answers_.push_back(ApplyStep(steps_.size(), steps_.back(), machine_.get()));
    hashes_.push_back(machine_->Hash());
  }

  // Applies all steps but the first `from` to `machine`. The results must be the same as before.
  void GoOn(size_t from, StateMachine* machine) const {
    for (size_t i = from; i < steps_.size(); ++i) {
      ASSERT_EQ(ApplyStep(i + 1, steps_[i], machine), answers_[i]) << "at " << i + 1;
      ASSERT_EQ(machine->Hash(), hashes_[i]) << "at " << i + 1;
    }
  }

  // Returns a machine to which the first `end` steps have been applied.
  std::shared_ptr<StateMachine> At(size_t end) const {
    auto machine = std::make_shared<StateMachine>(limits_);
    for (size_t i = 0; i < end; ++i) ApplyStep(i + 1, steps_[i], machine.get());
    return machine;
  }

  void CopyOnce() {
    const size_t frozen = steps_.size();
    StateBuilder builder(limits_);
    std::vector<StatePart> parts;
    machine_->BeginSnapshot();
    const uint64_t steps_between = generator_.Uniform(8);
    const size_t bytes = generator_.Uniform(2000);
    for (bool more = true; more;) {
      for (uint64_t n = generator_.Uniform(steps_between + 1); n > 0; --n) Draw();
      if (generator_.OneIn(100)) return Abandon();
      more = machine_->NextSnapshotParts(bytes, &parts);
      ASSERT_FALSE(parts.empty() && more);
      for (const StatePart& part : parts) {
        Count(part, counts_);
        ASSERT_EQ(builder.Add(part), absl::OkStatus());
      }
    }
    ASSERT_FALSE(machine_->is_snapshotting());
    auto restored = builder.Finish();
    ASSERT_TRUE(restored.ok()) << restored.status();
    Compare(frozen, *std::move(restored));
  }

  void Abandon() {
    ++counts_->abandoned;
    machine_->AbandonSnapshot();
  }

  void Compare(size_t frozen, std::shared_ptr<StateMachine> restored) {
    ++counts_->restored;
    const std::shared_ptr<StateMachine> then = At(frozen);
    ASSERT_EQ(restored->last_applied(), then->last_applied());
    ASSERT_EQ(restored->Hash(), then->Hash());
    ASSERT_EQ(restored->size(), then->size());
    ASSERT_EQ(restored->Scan({.meta = true}), then->Scan({.meta = true}));
    ExpectEqualParts(then.get(), restored.get());
    GoOn(frozen, restored.get());
    // A restored machine must be usable like the original, so sometimes continue with it.
    if (generator_.OneIn(3)) machine_ = std::move(restored);
  }

  CommandGenerator generator_;
  WriterLimits limits_;
  std::shared_ptr<StateMachine> machine_;
  std::vector<Step> steps_;
  std::vector<ApplyResult> answers_;
  std::vector<uint64_t> hashes_;
  CopyCounts* counts_;
};

TEST(CopyRandomTest, RestoredStateEqualsTheStateWhenTheCopyBegan) {
  CopyCounts counts;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Copied(seed, &counts).Go();
    if (HasFatalFailure()) return;
  }
  EXPECT_GT(counts.restored, 1000);
  EXPECT_GT(counts.abandoned, 100);
  EXPECT_GT(counts.writers, 1000);
  EXPECT_GT(counts.outcomes, 1000);
  EXPECT_GT(counts.dropped, 1000);
  EXPECT_GT(counts.closed, 1000);
  EXPECT_GT(counts.keys, 1000);
  EXPECT_GT(counts.expiring, 200);
}

}  // namespace
}  // namespace tidemark::kv
