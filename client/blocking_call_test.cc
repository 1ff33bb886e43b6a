// Tests what could go wrong because a blocking call runs the client's loop in the caller's thread.
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/testing/fake_node.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/event_loop.h"
#include "common/testing/stopped_clock.h"
#include "common/tls/issuer.h"
#include "common/tls/openssl.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

// Some tests allocate in a signal handler on purpose.
extern "C" const char* __tsan_default_options() {  // NOLINT
  return "report_signal_unsafe=0";
}

namespace tidemark::client {

// The linker sends each call of these functions to its wrapper (--wrap, in BUILD).
ssize_t SystemSend(int fd, const void* bytes, size_t size, int flags) asm("__real_send");
ssize_t WrappedSend(int fd, const void* bytes, size_t size, int flags) asm("__wrap_send");
int SystemLookUp(const char* host, const char* port, const addrinfo* hints,
                 addrinfo** found) asm("__real_getaddrinfo");
int WrappedLookUp(const char* host, const char* port, const addrinfo* hints,
                  addrinfo** found) asm("__wrap_getaddrinfo");
// The compiler calls this one to lock a function's static variable for its initialization.
int SystemLockStatic(int64_t* guard) asm("__real___cxa_guard_acquire");
int WrappedLockStatic(int64_t* guard) asm("__wrap___cxa_guard_acquire");

namespace {

thread_local int sends_of_this_thread = 0;
thread_local std::function<void()> before_next_send;
thread_local std::function<void()> after_next_send;
std::atomic<bool> last_lookup_blocked_signals = false;
std::atomic<int> statics_of_other_threads = 0;
std::function<void()> on_signal;

}  // namespace

ssize_t WrappedSend(int fd, const void* bytes, size_t size, int flags) {
  ++sends_of_this_thread;
  if (before_next_send) std::exchange(before_next_send, nullptr)();
  const ssize_t sent = SystemSend(fd, bytes, size, flags);
  if (after_next_send) std::exchange(after_next_send, nullptr)();
  return sent;
}

int WrappedLookUp(const char* host, const char* port, const addrinfo* hints, addrinfo** found) {
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  last_lookup_blocked_signals = sigismember(&mask, SIGTERM) == 1;
  return SystemLookUp(host, port, hints, found);
}

int WrappedLockStatic(int64_t* guard) {
  if (gettid() != getpid()) ++statics_of_other_threads;
  return SystemLockStatic(guard);
}

namespace {

using ::testing::HasSubstr;

constexpr std::chrono::seconds kHangTimeout{30};
constexpr char kReadOne[] = R"({"type": "read_ok", "value": 1})";

template <typename Result>
Result Await(std::future<Result> future) {
  TM_ASSERT(future.wait_for(kHangTimeout) == std::future_status::ready);
  return future.get();
}

std::string WriteNewCa() {
  const std::string path = ::testing::TempDir() + "ca.pem";
  std::ofstream(path) << net::NewAuthority("test", net::NewKey().value()).value();
  return path;
}

// The clock stands still, so no call times out, and no loan of the loop ends early.
class BlockingCall : public ::testing::Test {
 protected:
  BlockingCall() {
    std::signal(SIGUSR1, [](int) {
      const int interrupted_errno = errno;
      on_signal();
      errno = interrupted_errno;
    });
    std::future<ReadResult> read = ReadInThread();
    connection_.emplace(node_.Accept());
    Answer(kReadOne);
    Await(std::move(read));
  }

  std::future<ReadResult> ReadInThread() {
    return std::async(std::launch::async, [this] { return session_.Call(Read{"x"}); });
  }
  void Answer(const std::string& reply) {
    connection_->Receive();
    connection_->Reply(reply);
  }
  void GrantLock() {
    Answer(R"({"type": "error", "code": 20})");
    Answer(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
    Answer(R"({"type": "write_ok", "commit_index": 4})");
  }

  // Starts a read in a thread that borrows the loop, and returns once the node has the request.
  // That thread calls `after_send` from within the loop.
  std::future<ReadResult> ReadInBorrower(const std::function<void()>& after_send = nullptr) {
    // The first attempts may find the client's thread awake.
    for (int attempt = 0;; ++attempt) {
      TM_ASSERT(attempt < 10'000);
      const auto has_borrowed = std::make_shared<std::atomic<bool>>(false);
      std::future<ReadResult> read =
          std::async(std::launch::async, [this, has_borrowed, after_send] {
            before_next_send = [has_borrowed] { *has_borrowed = true; };
            after_next_send = after_send;
            ReadResult result = session_.Call(Read{"x"});
            pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, nullptr);
            return result;
          });
      connection_->Receive(&borrowers_msg_id_);
      if (*has_borrowed) return read;
      AnswerBorrower();
    }
  }
  void AnswerBorrower() { connection_->Reply(borrowers_msg_id_, kReadOne); }

  net::StoppedClock clock_;
  FakeNode node_;
  std::optional<FakeConnection> connection_;
  std::optional<Client> client_{std::in_place, Options{.endpoints = {node_.endpoint()}}};
  Session session_ = client_->NewSession();
  int64_t borrowers_msg_id_ = 0;
};

TEST_F(BlockingCall, TheBorrowerServesTheCallsOfOtherThreads) {
  std::future<ReadResult> borrower = ReadInBorrower();
  std::future<ReadResult> other = ReadInThread();
  Answer(R"({"type": "read_ok", "value": 2})");
  EXPECT_EQ(std::get<ReadOk>(Await(std::move(other))).value, Json(2));
  AnswerBorrower();
  EXPECT_EQ(std::get<ReadOk>(Await(std::move(borrower))).value, Json(1));
}

TEST_F(BlockingCall, TheClientsThreadServesTheCallsThatOutlastTheBorrowers) {
  std::future<ReadResult> borrower = ReadInBorrower();
  std::future<ReadResult> other = ReadInThread();
  connection_->Receive();
  AnswerBorrower();
  Await(std::move(borrower));
  connection_->Reply(R"({"type": "read_ok", "value": 2})");
  EXPECT_EQ(std::get<ReadOk>(Await(std::move(other))).value, Json(2));
}

TEST_F(BlockingCall, ACallbackRunsInTheClientsThreadAndBeforeLaterResults) {
  std::thread::id borrower_id;
  std::future<ReadResult> borrower =
      ReadInBorrower([&] { borrower_id = std::this_thread::get_id(); });
  std::promise<std::thread::id> called_in;
  std::promise<void> may_return;
  session_.Start(Read{"y"}, [&called_in, returns = may_return.get_future().share()](const auto&) {
    called_in.set_value(std::this_thread::get_id());
    returns.wait();
  });
  int64_t started_msg_id = 0;
  connection_->Receive(&started_msg_id);
  const auto reply_to = [](int64_t msg_id) {
    return Concat(R"({"body": {"type": "read_ok", "value": 1, "in_reply_to": )", msg_id, "}}\n");
  };
  connection_->Send(reply_to(started_msg_id) + reply_to(borrowers_msg_id_));
  const std::thread::id callbacks_thread = Await(called_in.get_future());
  EXPECT_NE(callbacks_thread, borrower_id);
  EXPECT_EQ(borrower.wait_for(std::chrono::milliseconds(20)), std::future_status::timeout);
  may_return.set_value();
  EXPECT_EQ(ErrorText(Await(std::move(borrower))), "");
}

TEST_F(BlockingCall, DestroyingTheClientEndsTheCallsOfTheBorrowerAndOfOthers) {
  std::future<ReadResult> borrower = ReadInBorrower();
  std::future<ReadResult> other = ReadInThread();
  connection_->Receive();
  Await(std::async(std::launch::async, [this] { client_.reset(); }));
  EXPECT_THAT(ErrorText(Await(std::move(borrower))), HasSubstr("stopped waiting for "));
  EXPECT_THAT(ErrorText(Await(std::move(other))), HasSubstr("stopped waiting for "));
}

// As when a handler of SIGTERM calls exit, and the program cleans up.
TEST_F(BlockingCall, ASignalHandlerThatInterruptsTheBorrowerCanMakeCallsAndReleaseALock) {
  std::future<LockResult> locking =
      std::async(std::launch::async, [&] { return session_.Lock("lock", {.ttl = kHangTimeout}); });
  GrantLock();
  LockResult locked = Await(std::move(locking));
  std::promise<std::string> cleaned_up;
  on_signal = [&] {
    std::string errors = ErrorText(session_.Call(Delete{"worker"}));
    errors += ErrorText(ReadInThread().get());
    cleaned_up.set_value(errors + std::get<HeldLock>(locked).Release());
  };
  std::future<ReadResult> borrower = ReadInBorrower([] { raise(SIGUSR1); });
  clock_.Advance(Duration::Millis(100));
  Answer(R"({"type": "delete_ok", "commit_index": 5})");
  Answer(kReadOne);
  EXPECT_THAT(connection_->Receive(), HasSubstr(R"("type": "delete", "key": "lock")"));
  connection_->Reply(R"({"type": "delete_ok", "commit_index": 6})");
  EXPECT_EQ(Await(cleaned_up.get_future()), "");
  AnswerBorrower();
  EXPECT_EQ(ErrorText(Await(std::move(borrower))), "");
}

TEST_F(BlockingCall, ACallInASignalHandlerEndsAtItsTimeout) {
  std::promise<ReadResult> in_handler;
  on_signal = [&] { in_handler.set_value(session_.Call(Read{"y"}, std::chrono::milliseconds(5))); };
  std::future<ReadResult> borrower = ReadInBorrower([] { raise(SIGUSR1); });
  clock_.Resume();
  EXPECT_EQ(std::get<Failure>(Await(in_handler.get_future())).kind, Failure::Kind::kUnavailable);
  client_.reset();
  Await(std::move(borrower));
}

TEST_F(BlockingCall, CrashHandlersAndProfilersGetTheirSignalsAtOnce) {
  sigset_t mask;
  std::future<ReadResult> borrower =
      ReadInBorrower([&mask] { pthread_sigmask(SIG_BLOCK, nullptr, &mask); });
  AnswerBorrower();
  Await(std::move(borrower));
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGPROF}) {
    EXPECT_EQ(sigismember(&mask, number), 0) << number;
  }
}

// That happens to a static client if a handler of SIGABRT calls exit.
TEST_F(BlockingCall, DestroyingTheClientFromWithinTheLoopDoesNotHang) {
  std::future<ReadResult> borrower = ReadInBorrower([this] { client_.reset(); });
  AnswerBorrower();
  EXPECT_EQ(ErrorText(Await(std::move(borrower))), "");
}

TEST_F(BlockingCall, ACallIsNoCancellationPoint) {
  std::future<ReadResult> borrower = ReadInBorrower([] { pthread_cancel(pthread_self()); });
  AnswerBorrower();
  EXPECT_EQ(ErrorText(Await(std::move(borrower))), "");
}

TEST_F(BlockingCall, ALongPollLeavesTheLoopToOtherThreads) {
  for (int round = 0; round < 20; ++round) {
    std::future<int> sends = std::async(std::launch::async, [this] {
      session_.Call(Changes{.max_wait = std::chrono::seconds(50)});
      return sends_of_this_thread;
    });
    int64_t poll_msg_id = 0;
    connection_->Receive(&poll_msg_id);
    std::future<ReadResult> borrower = ReadInBorrower();
    AnswerBorrower();
    Await(std::move(borrower));
    connection_->Reply(poll_msg_id, R"({"type": "error", "code": 12})");
    EXPECT_EQ(Await(std::move(sends)), 0);
  }
}

TEST_F(BlockingCall, ASuspendedBorrowerDoesNotHideTheLossOfALock) {
  std::promise<std::string> loss;
  std::future<LockResult> locking = std::async(std::launch::async, [&] {
    return session_.Lock("lock", {.ttl = std::chrono::milliseconds(300),
                                  .on_lost = [&](const std::string& why) { loss.set_value(why); }});
  });
  GrantLock();
  const LockResult locked = Await(std::move(locking));
  ASSERT_EQ(ErrorText(locked), "");
  std::promise<void> resumed;
  std::future<ReadResult> borrower =
      ReadInBorrower([resumes = resumed.get_future().share()] { resumes.wait(); });
  clock_.Resume();
  EXPECT_EQ(Await(loss.get_future()), "it was not renewed in time");
  resumed.set_value();
  AnswerBorrower();
}

// Returns the number of the first check that fails, or 0.
int UseInheritedClient(std::optional<Client>* client, Session* session) {
  const auto is_refused = [](const auto& result) {
    return ErrorText(result).find("create a new client") != std::string::npos;
  };
  if (!is_refused(session->Call(Read{"child"}))) return 1;
  if (!is_refused(session->Call(Write{"child", 1}))) return 2;
  if (!is_refused(session->Watch({}))) return 3;
  int refusals = 0;
  std::function<void(ReadResult)> start_again = [&](const ReadResult& result) {
    refusals += is_refused(result) ? 1 : 0;
    session->Start(Read{"child"}, start_again);
  };
  session->Start(Read{"child"}, start_again);
  if (refusals != 1) return 4;
  client->reset();
  return 0;
}

TEST_F(BlockingCall, AForkedChildFailsAtOnceAndLeavesItsParentsConnectionAlone) {
  // After this, the client's thread is asleep, and holds no lock of a sanitizer's allocator.
  std::future<ReadResult> borrower = ReadInBorrower();
  AnswerBorrower();
  Await(std::move(borrower));
  const pid_t child = fork();
  if (child == 0) {
    alarm(kHangTimeout.count());
    _exit(UseInheritedClient(&client_, &session_));
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  std::future<ReadResult> read = ReadInThread();
  EXPECT_THAT(connection_->Receive(), HasSubstr(R"("key": "x")"));
  connection_->Reply(kReadOne);
  EXPECT_EQ(ErrorText(Await(std::move(read))), "");
}

// OpenSSL keeps a queue of errors for each thread, and a handshake clears it.
TEST_F(BlockingCall, TlsLeavesTheApplicationsOpenSslErrorsAlone) {
  const std::string ca = WriteNewCa();
  clock_.Resume();
  for (int round = 0; round < 5; ++round) {
    FakeNode silent;
    Client client({.endpoints = {silent.endpoint()}, .tls = Tls{.ca = ca}});
    Session session = client.NewSession();
    session.Call(Txn{{{"invalid", "x"}}});  // waits until the client's thread has started
    ASSERT_EQ(net::BIO_new_mem_buf(nullptr, 1), nullptr);
    const ReadResult read = session.Call(Read{"x"}, std::chrono::milliseconds(20));
    EXPECT_EQ(std::get<Failure>(read).kind, Failure::Kind::kUnavailable);
    EXPECT_NE(net::ERR_peek_error(), 0U);
    net::ERR_clear_error();
  }
}

// Lets a client's thread look up a name, connect with and without TLS, and handle a reply.
int CountStaticsOfClientThreads() {
  FakeNode node;
  const std::string port = node.endpoint().substr(node.endpoint().find(':'));
  for (const std::optional<Tls>& tls : {std::optional<Tls>(), std::optional(Tls{WriteNewCa()})}) {
    std::promise<void> finished;
    Client client({.endpoints = {"localhost" + port}, .tls = tls});
    client.NewSession().Start(Write{"x", 1}, [&](const auto&) { finished.set_value(); });
    FakeConnection connection = node.Accept();
    if (tls) continue;
    connection.Receive();
    connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
    connection.Receive();
    connection.Reply(R"({"type": "write_ok", "commit_index": 4})");
    Await(finished.get_future());
  }
  // The client's thread does this to report a missing file or an expired certificate.
  std::thread([] {
    std::ignore =
        absl::ErrnoToStatus(ENOENT, absl::FormatTime(absl::UnixEpoch(), absl::UTCTimeZone()));
  }).join();
  return statics_of_other_threads;
}

// A child that is forked during an initialization inherits its lock, and hangs at that variable.
TEST(Fork, TheThreadsOfAClientInitializeNoStaticVariable) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, in which none is initialized
  EXPECT_EXIT(_exit(CountStaticsOfClientThreads()), ::testing::ExitedWithCode(0), "");
}

[[noreturn]] void ConnectWithTlsAtExit() {
  static std::optional<Client> client;
  static FakeNode node;
  std::atexit([] {  // before OpenSSL is loaded, so it runs after any handler of OpenSSL's
    client->NewSession().Start(Read{"x"}, [](const auto&) {});
    const FakeConnection connection = node.Accept();
    client.reset();
  });
  client.emplace(Options{.endpoints = {node.endpoint()}, .tls = Tls{WriteNewCa()}});
  std::exit(0);
}

TEST(Exit, ACallCanStillConnectWithTls) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(ConnectWithTlsAtExit(), ::testing::ExitedWithCode(0), "");
}

TEST(LookUpThread, TakesNoSignalsFromTheApplication) {
  net::EventLoop loop;
  bool is_resolved = false;
  loop.Resolve({"localhost", 7411}, [&](const auto& /*found*/) { is_resolved = true; });
  while (!is_resolved) loop.RunOne(Duration::Millis(1'000));
  EXPECT_TRUE(last_lookup_blocked_signals);
}

}  // namespace
}  // namespace tidemark::client
