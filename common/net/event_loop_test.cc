#include "common/net/event_loop.h"

#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "common/net/clock.h"
#include "common/net/io_thread.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

struct Counter final : ReadyHandler {
  Counter(EventLoop* loop, int fd) : socket(loop, fd) {}
  void OnReadable() override { ++reads; }
  void OnWritable() override { ++writes; }

  Descriptor socket;
  int reads = 0;
  int writes = 0;
};

class EventLoopTest : public ::testing::Test {
 protected:
  EventLoopTest() {
    int fds[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    near_ = std::make_shared<Counter>(loop_.get(), fds[0]);
    far_ = fds[1];
  }
  ~EventLoopTest() override { close(far_); }

  void Turn() { loop_->RunOne(Duration()); }
  // Returns how many turns pass until a timer runs. A loop that does not sleep makes thousands.
  int TurnsUntilATimer() {
    bool ran = false;
    loop_->RunAfter(Duration::Millis(20), [&ran] { ran = true; });
    int turns = 0;
    for (; !ran; ++turns) loop_->RunOne(Duration::Millis(1'000));
    return turns;
  }

  std::unique_ptr<EventLoop> loop_ = std::make_unique<EventLoop>();
  std::shared_ptr<Counter> near_;
  int far_ = -1;
};

TEST_F(EventLoopTest, EachWaitIsAnsweredOnceAlsoForWhatWasThereBefore) {
  ASSERT_EQ(write(far_, "x", 1), 1);
  for (const int waits : {1, 2}) {
    near_->socket.AwaitReadable(near_);
    near_->socket.AwaitWritable(near_);
    for (int i = 0; i < 3; ++i) Turn();
    EXPECT_EQ(near_->reads, waits);
    EXPECT_EQ(near_->writes, waits);
  }
}

TEST(EventLoopTryRun, RunsTasksInTheCallersThreadAndWakesTheLoopForTheirTimers) {
  std::thread::id of_task;
  std::promise<std::thread::id> of_timer;
  IoThread thread;
  EventLoop* const loop = thread.loop();
  const auto task = [&] {
    loop->Post([&] { of_task = std::this_thread::get_id(); });
    loop->RunAfter(Duration(), [&] { of_timer.set_value(std::this_thread::get_id()); });
  };
  while (!loop->TryRun(task)) std::this_thread::yield();
  EXPECT_EQ(of_task, std::this_thread::get_id());
  std::future<std::thread::id> timer = of_timer.get_future();
  ASSERT_EQ(timer.wait_for(std::chrono::seconds(30)), std::future_status::ready);
  EXPECT_NE(timer.get(), std::this_thread::get_id());
}

TEST(EventLoopTryRun, RunsNothingWhileTheLoopHasWorkOrHasStopped) {
  std::promise<void> tried;
  IoThread thread;
  thread.loop()->Post([done = tried.get_future().share()] { done.wait(); });
  EXPECT_FALSE(thread.loop()->TryRun([] {}));
  tried.set_value();
  thread.Stop();
  EXPECT_FALSE(thread.loop()->TryRun([] {}));
}

class BorrowedLoop : public ::testing::Test {
 protected:
  // Waits until the loop is free, and borrows it for `task`.
  void Borrow(const std::function<void()>& task, bool is_done = true) {
    while (!loop_->Borrow(max_time_, task, [is_done] { return is_done; }))
      std::this_thread::yield();
  }
  std::function<void()> NoteThread() {
    return [this] { noted_.set_value(std::this_thread::get_id()); };
  }
  void ExpectOwnThreadWasNoted() {
    std::future<std::thread::id> noted = noted_.get_future();
    ASSERT_EQ(noted.wait_for(std::chrono::seconds(30)), std::future_status::ready);
    EXPECT_NE(noted.get(), std::this_thread::get_id());
  }

  Duration max_time_ = Duration::Millis(3'600'000);
  std::promise<std::thread::id> noted_;
  IoThread thread_{EventLoop::Borrowing::kAllowed};
  EventLoop* const loop_ = thread_.loop();
};

TEST_F(BorrowedLoop, TheOwnThreadGetsTheEventsAfterALoan) {
  Borrow([] {});
  loop_->Post(NoteThread());
  ExpectOwnThreadWasNoted();
}

TEST_F(BorrowedLoop, TheOwnThreadWakesForATimerThatTheBorrowerHasLeft) {
  Borrow([&] { loop_->RunAfter(Duration::Millis(1), NoteThread()); });
  ExpectOwnThreadWasNoted();
}

TEST_F(BorrowedLoop, ATaskForTheOwnThreadEndsTheLoan) {
  Borrow([&] { loop_->RunInOwnThread(NoteThread()); }, /*is_done=*/false);
  ExpectOwnThreadWasNoted();
}

TEST_F(BorrowedLoop, ALoanEndsAfterItsTime) {
  max_time_ = Duration::Millis(1);
  Borrow([] {}, /*is_done=*/false);
  loop_->Post(NoteThread());
  ExpectOwnThreadWasNoted();
}

TEST_F(BorrowedLoop, NobodyBorrowsAheadOfAnOwnThreadThatIsNeeded) {
  for (int round = 0; round < 100; ++round) {
    std::promise<void> tried;
    Borrow([&] { loop_->RunInOwnThread([done = tried.get_future().share()] { done.wait(); }); });
    const bool has_borrowed = loop_->Borrow(max_time_, [] {}, [] { return true; });
    tried.set_value();
    ASSERT_FALSE(has_borrowed);
  }
}

// Whoever has told a thread to refuse something must not find the next request accepted.
TEST_F(EventLoopTest, ATaskRunsBeforeWhatArrivesAfterIt) {
  near_->socket.AwaitReadable(near_);
  int reads_before_task = -1;
  loop_->Post([&] { reads_before_task = near_->reads; });
  ASSERT_EQ(write(far_, "x", 1), 1);
  Turn();
  EXPECT_EQ(reads_before_task, 0);
  EXPECT_EQ(near_->reads, 1);
}

TEST_F(EventLoopTest, ADescriptorThatNobodyWaitsForLetsTheLoopSleep) {
  near_->socket.AwaitReadable(near_);
  near_->socket.AwaitWritable(near_);
  EXPECT_LE(TurnsUntilATimer(), 5);
  ASSERT_EQ(shutdown(far_, SHUT_RDWR), 0);
  EXPECT_LE(TurnsUntilATimer(), 5);
  EXPECT_EQ(near_->reads, 1);
}

TEST_F(EventLoopTest, AHandlerOutlivesTheCallThatClosesItsDescriptor) {
  near_->socket.AwaitReadable(near_);
  const std::weak_ptr<Counter> weak = std::exchange(near_, nullptr);
  weak.lock()->socket.Close();
  EXPECT_FALSE(weak.expired());
  Turn();
  EXPECT_TRUE(weak.expired());
}

TEST_F(EventLoopTest, TheEndOfTheLoopClosesWhatWaits) {
  near_->socket.AwaitReadable(near_);
  near_.reset();
  loop_.reset();
  char byte = 0;
  EXPECT_EQ(read(far_, &byte, 1), 0);
}

TEST_F(EventLoopTest, TimersRunInTheirOrderAndNeverEarly) {
  std::string order;
  const Time start = Now();
  loop_->RunAfter(Duration(), [&] { order += "a"; });
  loop_->RunAfter(Duration{1'500}, [&] { order += "b"; });
  while (order.size() < 2) loop_->RunOne(Duration::Millis(1'000));
  EXPECT_EQ(order, "ab");
  EXPECT_GE((Now() - start).us, 1'500);
}

TEST_F(EventLoopTest, AnAnswerThatCameInTimeIsSeenBeforeItsTimeout) {
  int reads_at_timeout = -1;
  near_->socket.AwaitReadable(near_);
  loop_->Post([&] {
    loop_->RunAfter(Duration(), [&] { reads_at_timeout = near_->reads; });
    EXPECT_EQ(write(far_, "x", 1), 1);
    for (const Time due = Now(); Now() <= due;) continue;
  });
  while (reads_at_timeout < 0) Turn();
  EXPECT_EQ(reads_at_timeout, 1);
}

TEST(IoThreadTest, NoTaskOfAnotherThreadIsMissed) {
  IoThread thread;
  for (int i = 0; i < 2'000; ++i) {
    const auto ran = std::make_shared<std::promise<void>>();
    thread.loop()->Post([ran] { ran->set_value(); });
    ASSERT_EQ(ran->get_future().wait_for(std::chrono::seconds(30)), std::future_status::ready);
  }
}

}  // namespace
}  // namespace tidemark::net
