// What a node or replica sends to its subscribers, and when.
#include "node/server/feeds/feeds.h"

#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/kv/state_machine.h"

namespace tidemark::server {
namespace {

class Feeding : public ::testing::Test, public FreshnessSource {
 protected:
  using Request = protocol::FeedRequest;
  using Kind = Request::Kind;
  using Why = protocol::Reason;

  // The state is at index 2, and has no keys.
  explicit Feeding(size_t bytes_per_step = SIZE_MAX, std::optional<uint64_t> feed_bytes = {})
      : budget_(bytes_per_step, true),
        feeds_("n1", &store_, &history_, {&budget_, RequestClass::kRead, &out_}, this, feed_bytes) {
    state_.BeginTerm(1, 1, 7);
    state_.Configure(1, 9, Limits());
    state_.RaiseLevel(2);
    state_.Apply(2, protocol::Command{.operation = protocol::RegisterWriter{"n1", 1, 1}});
    store_.set_now(Time() + Duration::Millis(100'000));
    Step();
  }

  std::optional<Time> FreshAsOf() const override { return fresh_as_of_; }
  void RequestFreshAsOf(Time time) override { wanted_ = time; }
  StepTime CurrentStepTime() const override { return {store_.now(), 1}; }
  ConfirmationStatus ConfirmFreshAsOf(StepTime arrival) override {
    to_confirm_ = arrival;
    return confirmation_;
  }
  void DescribeSource(protocol::FreshnessOk* reply) const override { reply->leader = "n2"; }

  void Write(const std::string& key, size_t bytes = 1) {
    const protocol::LogIndex index = state_.last_applied() + 1;
    const protocol::Write write{key, std::string(bytes, '1')};
    state_.Apply(index, protocol::Command{.id = {2, index, index}, .operation = write});
    history_.Add(write, state_);
  }
  void Add(Request request, const std::string& client = "r1") {
    feeds_.Add({client, ++requests_}, std::move(request));
  }
  void Grant(int credits, Request request = {}, const std::string& client = "r1") {
    request.kind = Kind::kCredit;
    while (credits-- > 0) Add(request, client);
  }
  // Returns the number of replies since the last step, which are in `sent_` then.
  size_t Step(int64_t after_us = 0) {
    store_.set_now(store_.now() + Duration{after_us});
    store_.set_applied_index(Index(state_.last_applied()));
    budget_.BeginStep(store_.now());
    has_asked_ = feeds_.SendDueReplies();
    sent_ = std::exchange(out_, {});
    answered_ += sent_.size();
    EXPECT_EQ(requests_, answered_ + feeds_.pending_request_count());
    return sent_.size();
  }
  // Steps until nothing more is sent.
  size_t Flush() {
    size_t replies = 0;
    while (Step(1'000) > 0) replies += sent_.size();
    return replies;
  }
  int64_t UsUntilDeadline() const { return (feeds_.deadline() - store_.now()).us; }
  protocol::Session At(protocol::LogIndex index) const { return {9, index, 1, 7}; }
  template <typename Body>
  const Body& Sent() const {
    return std::get<Body>(sent_.at(0).body);
  }
  const protocol::FeedOk& page() const { return Sent<protocol::FeedOk>(); }
  const protocol::FreshnessOk& answer() const { return Sent<protocol::FreshnessOk>(); }
  void ExpectErrors(size_t count, std::optional<Why> reason, int64_t after_us = 0) {
    EXPECT_EQ(Step(after_us), count);
    EXPECT_EQ(Sent<protocol::Error>().reason, reason);
  }

  kv::StateMachine state_;
  StoreView store_{&state_};
  ChangeHistory history_{size_t{64} << 20};
  ReplyBudget budget_;
  std::vector<protocol::Reply> out_, sent_;
  Feeds feeds_;
  int64_t requests_ = 0;
  size_t answered_ = 0;
  bool has_asked_ = false;
  std::optional<Time> fresh_as_of_, wanted_;
  StepTime to_confirm_;
  ConfirmationStatus confirmation_ = ConfirmationStatus::kPending;
};

TEST_F(Feeding, SendsAPageForEachCreditIfThereIsNews) {
  Add({});
  ASSERT_EQ(Step(), 1);
  EXPECT_TRUE(page().after_index == 2 && page().position == At(2) && page().is_caught_up &&
              !page().ends_load);
  Write("1");
  EXPECT_EQ(Flush(), 0);
  Grant(2);
  ASSERT_EQ(Step(), 1);
  EXPECT_EQ(sent_[0].to.msg_id, 2);
  EXPECT_TRUE(
      (page() == protocol::FeedOk{2, At(3), true, {{.index = 3, .key = "1", .value = "1"}}}));
  EXPECT_EQ(Flush(), 0);
}

TEST_F(Feeding, RefusesEverythingWithoutData) {
  const kv::Keyspace nothing;
  store_.set_keyspace(&nothing);
  Add({});
  ExpectErrors(1, Why::kBehind);
}

TEST_F(Feeding, WaitsForThePositionAndRefusesThatOfAnotherHistory) {
  Add({.since = At(3)});
  EXPECT_EQ(Step(), 0);
  Write("1");
  Write("1");
  Step();
  EXPECT_EQ(page().after_index, 4) << "it does not resume";
  Add({.since = protocol::Session{9, 3, 1, 8}, .is_resuming = true});
  ExpectErrors(1, Why::kBehind);
  EXPECT_EQ(feeds_.subscriber_count(), 0);
}

TEST_F(Feeding, ResumesOnlyWhereItHasAllLaterChanges) {
  Write("1");
  history_.ResetAfter(3);
  Add({.since = At(3), .is_resuming = true});
  Step();
  EXPECT_EQ(page().after_index, 3);
  Add({.since = At(2), .is_resuming = true});
  ExpectErrors(1, Why::kCompacted);
}

TEST_F(Feeding, HasOneSubscriptionWithOnePrefixOnAConnection) {
  Grant(1);
  ExpectErrors(1, Why::kCancelled);
  Add({.prefix = R"("a")", .since = At(9)});
  Grant(1);
  ExpectErrors(1, Why::kCancelled);
  Grant(2, {.prefix = R"("a")"});
  Add({.since = At(9)});
  ExpectErrors(3, Why::kCancelled);
}

TEST_F(Feeding, LimitsPrefixesCreditsSubscribersAndQuestions) {
  Add({.prefix = std::string(32'769, 'p'), .since = At(9)}, "long");
  Add({.prefix = std::string(32'768, 'p'), .since = At(9)}, "long");
  ExpectErrors(1, std::nullopt);
  for (int i = 1; i <= 1'024; ++i) Add({.since = At(9)}, Concat("r", i));
  ExpectErrors(1, Why::kOverloaded);
  Grant(1'024);
  ExpectErrors(1, Why::kOverloaded);
  for (int i = 0; i <= 8'192; ++i) Add({.kind = Kind::kFreshness});
  ExpectErrors(1, Why::kOverloaded);
  feeds_.CancelAll("ends");
  EXPECT_EQ(feeds_.deadline(), Time::Never());
  ExpectErrors(1'024 + 1'023 + 8'192, Why::kCancelled);
}

TEST_F(Feeding, CollectsChangesAsLongAsTheSubscriberAllows) {
  Add({});
  Grant(9);
  Step();
  Write("1");
  Grant(1);
  EXPECT_EQ(Step(100), 0);
  EXPECT_EQ(UsUntilDeadline(), 400);
  Grant(1, {.max_age = Duration::Millis(10)});
  EXPECT_EQ(Step(399), 0);
  EXPECT_EQ(Step(1), 1);
  Write("1");
  EXPECT_EQ(Step(500), 0);
  EXPECT_EQ(UsUntilDeadline(), 19'000) << "any step from 10 ms on sends the page";
  EXPECT_EQ(Step(18'900), 1);
  Write("1");
  EXPECT_EQ(Step(499), 0);
  Grant(1);
  EXPECT_EQ(Step(), 1) << "the subscriber is in a hurry now";
}

TEST_F(Feeding, SendsABacklogWithoutDelayAndBeforeAnyKeys) {
  for (const char* const key : {"1", "2"}) Write(key, 300'000);
  Add({.since = At(2), .is_resuming = true, .is_loading = true});
  Grant(9, {.max_age = Duration::Millis(10)});
  Step();
  EXPECT_TRUE(page().position == At(3) && !page().is_caught_up && page().keys.empty());
  EXPECT_EQ(UsUntilDeadline(), 1);
  EXPECT_EQ(Step(), 0);
  EXPECT_EQ(UsUntilDeadline(), 1);
  Step(1);
  EXPECT_TRUE(page().position == At(4) && !page().is_caught_up && !page().ends_load);
  EXPECT_EQ(page().keys.size(), 1);
  Step(1);
  EXPECT_TRUE(page().is_caught_up && page().ends_load && page().keys.at(0).key == "2");
  EXPECT_GT(UsUntilDeadline(), 1'000'000);
}

TEST_F(Feeding, LoadsAtMost2000KeysInAPageAndNoMoreThanAnAnswerMayHave) {
  for (int key = 0; key <= 2'000; ++key) Write(Concat(key));
  for (const char* const after : {"", "0"}) {
    Add({.is_loading = true, .after_key = after});
    Step();
    EXPECT_EQ(page().keys.size(), 2'000);
    EXPECT_EQ(page().ends_load, *after != 0);
  }
  state_.Configure(state_.last_applied() + 1, 9, {.answer_bytes = 132});
  Add({.is_loading = true});
  Step();
  EXPECT_EQ(page().keys.size(), 3) << "each counts as 66 bytes";
}

TEST_F(Feeding, RepeatsTheHeaderWhenTermsOrLimitsChange) {
  state_.PrepareForNewCluster(2);
  Add({});
  Grant(9);
  Step();
  EXPECT_TRUE((page().header == protocol::FeedHeader{{At(1)}, {{9, 2}}}));
  const protocol::LogIndex next = 3 + kv::kIndexesSkippedByRestore;
  state_.BeginTerm(next, 2, 8);
  Step(1'000);
  EXPECT_EQ(page().header.value().terms.at(1), (protocol::Session{9, next, 2, 8}));
  state_.Configure(next + 1, 9, {.answer_bytes = 999});
  Step(1'000);
  EXPECT_EQ(page().header.value().limits.answer_bytes, 999);
  Write("1");
  Step(1'000);
  EXPECT_FALSE(page().header);
}

TEST_F(Feeding, ForgetsASilentSubscriberLaterIfPagesAreUnderWay) {
  Add({.since = At(9)});
  Step(4'000'000);
  EXPECT_EQ(UsUntilDeadline(), 1'000'000);
  Add({.kind = Kind::kReplicas});
  Step();
  EXPECT_EQ(Step(4'999'999), 0);
  ExpectErrors(1, Why::kTimedOut, 1);
  Step();
  EXPECT_EQ(feeds_.deadline(), Time::Never());
  for (const auto& [bytes, seconds] : {std::pair{50'000, 8}, {1'040'000, 65}}) {
    Write("1", bytes);
    Add({.is_loading = true});
    Step();
    Step();
    EXPECT_EQ(UsUntilDeadline(), seconds * 1'000'000);
  }
}

TEST_F(Feeding, KeepsTheUnacknowledgedBytesWithinTheWindow) {
  const auto pages = [&](uint64_t received, uint64_t window) {
    Grant(50, {.received_pages = received, .window_bytes = window});
    size_t count = 0;
    do Write("1", 65'536 - 129);  // a page of 64 KiB
    while (Step(1'000) > 0 && ++count < 50);
    return count;
  };
  Add({});
  Step();
  EXPECT_EQ(pages(1, 1), 2);
  // From here on, the first page also has the write that has waited.
  EXPECT_EQ(pages(2, 1), 1);
  EXPECT_EQ(pages(2, 1), 0);
  EXPECT_EQ(pages(999, 0), 15);
  EXPECT_EQ(pages(0, 2 << 20), 15);
}

TEST_F(Feeding, SharesOneBudgetAndTakesBackTheShareOfAnEndedSubscriber) {
  for (int i = 0; i < 18; ++i) Write("1", 1 << 20);
  const auto pages = [&](const std::string& client) {
    Add({.since = At(2), .is_resuming = true}, client);
    Grant(20, {.window_bytes = 99 << 20}, client);
    return Flush();
  };
  for (const char* const client : {"r1", "r2", "r3", "r4"}) EXPECT_EQ(pages(client), 16);
  EXPECT_EQ(pages("r5"), 1);
  Add({.since = At(99)}, "r1");
  EXPECT_EQ(Flush(), 5 + 15) << "the credits of r1, and pages for r5";
}

class FeedingWithLittleMemory : public Feeding {
 protected:
  FeedingWithLittleMemory() : Feeding(SIZE_MAX, 8 << 20) {}
};

TEST_F(FeedingWithLittleMemory, GivesOneSubscriberHalfOfTheBudget) {
  for (int i = 0; i < 18; ++i) Write("1", 1 << 20);
  for (const auto& [client, pages] : {std::pair("r1", 4), {"r2", 4}, {"r3", 1}}) {
    Add({.since = At(2), .is_resuming = true}, client);
    Grant(20, {.window_bytes = 99 << 20}, client);
    EXPECT_EQ(Flush(), pages);
  }
}

TEST_F(Feeding, AnswersAQuestionOnceItIsFreshEnoughWithTheAgeAtItsArrival) {
  const Time asked = store_.now();
  for (const int64_t max_age : {300, 100, 200}) {
    Add({.kind = Kind::kFreshness, .max_age = Duration{max_age}});
  }
  fresh_as_of_ = asked - Duration{301};
  EXPECT_EQ(Step(), 0);
  EXPECT_TRUE(has_asked_ && wanted_ == asked - Duration{100});
  EXPECT_EQ(UsUntilDeadline(), 50'000);
  fresh_as_of_ = asked - Duration{300};
  Write("1");
  ASSERT_EQ(Step(70), 1);
  EXPECT_TRUE((answer() == protocol::FreshnessOk{At(3), Duration{300}, Duration{70}, 0, "n2"}));
  fresh_as_of_ = store_.now();
  wanted_.reset();
  ASSERT_EQ(Step(), 2);
  EXPECT_EQ(answer().age, Duration());
  EXPECT_FALSE(has_asked_ || wanted_);
}

TEST_F(Feeding, AnswersAfterASecondWithWhatItKnows) {
  Add({.kind = Kind::kFreshness, .wants_confirmation = true});
  EXPECT_EQ(Step(999'999), 0);
  EXPECT_EQ(UsUntilDeadline(), 1);
  Step(1);
  EXPECT_FALSE(answer().age || answer().is_confirmed);
}

TEST_F(Feeding, ConfirmsOnlyWhatItsSourceHasConfirmedSinceTheQuestion) {
  for (const ConfirmationStatus result :
       {ConfirmationStatus::kUnavailable, ConfirmationStatus::kConfirmed}) {
    const StepTime arrival = CurrentStepTime();
    fresh_as_of_ = store_.now();
    confirmation_ = ConfirmationStatus::kPending;
    Add({.kind = Kind::kFreshness, .wants_confirmation = true});
    Add({.kind = Kind::kFreshness});
    EXPECT_EQ(Step(5), 1);
    EXPECT_TRUE(has_asked_ && !wanted_ && to_confirm_ == arrival && !answer().is_confirmed);
    confirmation_ = result;
    Step();
    EXPECT_EQ(answer().is_confirmed, result == ConfirmationStatus::kConfirmed);
  }
}

TEST_F(Feeding, ListsTheReportsOnlyWithoutAPrefix) {
  const std::vector<protocol::ReplicaReport> reports = {{"r1", Incarnation(1)}};
  Add({.kind = Kind::kFreshness, .reports = reports});
  Add({.kind = Kind::kReplicas});
  Step();
  EXPECT_TRUE(answer().replicas == reports);
  Add({.kind = Kind::kReplicas, .prefix = R"("a")"});
  ExpectErrors(1, std::nullopt);
}

class FeedingInSmallSteps : public Feeding {
 protected:
  FeedingInSmallSteps() : Feeding(/*bytes_per_step=*/500) {}
};

TEST_F(FeedingInSmallSteps, LetsSubscribersTakeTurnsAndChargesForSkippedChanges) {
  for (const char* const client : {"a", "b", "c"}) {
    Add({.prefix = R"("p")", .since = At(2), .is_resuming = true}, client);
    Grant(9, {.prefix = R"("p")"}, client);
  }
  for (const char* const client : {"a", "b", "c", "a"}) {
    for (int i = 0; i < 30; ++i) Write("1");
    ASSERT_EQ(Step(500), 1);
    EXPECT_EQ(sent_[0].to.client, client);
    EXPECT_EQ(UsUntilDeadline(), 500);
    EXPECT_FALSE(budget_.IsExhausted(RequestClass::kRead));
  }
}

}  // namespace
}  // namespace tidemark::server
