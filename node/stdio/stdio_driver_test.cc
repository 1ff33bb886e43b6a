#include "node/stdio/stdio_driver.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::stdio {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kInit[] = R"("type": "init", "node_id": "n1", "node_ids": ["n1"])";
constexpr char kRead[] = R"("type": "read", "key": "x")";

std::string WriteOf(int value) {
  return Concat(R"("type": "write", "key": "x", "value": )", value);
}

// Runs a driver on files in place of pipes.
class StdioDriverTest : public ::testing::Test {
 protected:
  StdioDriverTest() : place_(::testing::TempDir() + "/stdio_driver") {
    std::filesystem::remove_all(place_);
    std::filesystem::create_directories(place_);
  }

  void Say(const std::string& body, const std::string& dest = "n1") {
    ConcatTo(&input_, R"({"src": "c1", "dest": ")", dest, R"(", "body": {"msg_id": )", ++msg_id_,
             ", ", body, "}}\n");
  }
  // Passes what was said to a new driver, which serves it all. Returns what it prints.
  std::vector<std::string> Run() {
    std::ofstream(place_ + "/in") << input_;
    input_.clear();
    const int in = open((place_ + "/in").c_str(), O_RDONLY);
    const int out = open((place_ + "/out").c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
    const int errors = open((place_ + "/log").c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
    {
      logging::Log log(errors, {});
      status_ = StdioDriver(options_, in, out, &log).Run();
    }
    for (const int fd : {in, out, errors}) close(fd);
    std::vector<std::string> lines;
    std::ifstream printed(place_ + "/out");
    for (std::string line; std::getline(printed, line);) lines.push_back(line);
    return lines;
  }

  const std::string place_;
  StdioOptions options_;
  std::string input_;
  int msg_id_ = 0;
  host::ExitStatus status_ = host::kExitOk;
};

TEST_F(StdioDriverTest, ReadsOfANodeThatIsAloneSeeItsEarlierWrites) {
  Say(kInit);
  for (int value = 1; value <= 3; ++value) {
    Say(WriteOf(value));
    Say(kRead);
  }
  EXPECT_THAT(Run(),
              ElementsAre(HasSubstr("init_ok"), HasSubstr("write_ok"), HasSubstr(R"("value": 1)"),
                          HasSubstr("write_ok"), HasSubstr(R"("value": 2)"), HasSubstr("write_ok"),
                          HasSubstr(R"("value": 3)")));
  EXPECT_EQ(status_, host::kExitOk);
}

TEST_F(StdioDriverTest, OtherRequestsOfANodeThatIsAloneSeeItsEarlierWrites) {
  Say(kInit);
  Say(WriteOf(1));
  Say(R"("type": "ryw_read", "key": "x", "last_write_index": 0)");
  Say(WriteOf(2));
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("init_ok"), HasSubstr("write_ok"),
                                 HasSubstr(R"("value": 1)"), HasSubstr("write_ok")));
}

// The messages of n2, for which the change waits, would come on stdin as well.
TEST_F(StdioDriverTest, NobodyWaitsForAChangeThatWaitsForAnotherNode) {
  options_.server.request_timeout = Duration::Millis(2'000);
  Say(kInit);
  Say(R"("type": "add_member", "node": "n2", "wait": true)");
  Say(R"("type": "echo", "echo": "meanwhile")");
  std::vector<std::string> answers = Run();
  std::erase_if(answers, [](const std::string& line) {
    return !line.contains(R"("dest": "c1")");  // it is for n2
  });
  EXPECT_THAT(answers, ElementsAre(HasSubstr("init_ok"), HasSubstr("meanwhile"),
                                   HasSubstr(R"("changing": true)")));
}

// The disk has to make room again and again, and more requests come than a node holds at a time.
TEST_F(StdioDriverTest, ALongFileOfRequestsIsAnsweredInItsOrder) {
  constexpr int kWrites = 500;
  options_.start.directory = place_ + "/data";
  options_.server.max_open_requests = 100;
  Say(kInit);
  for (int value = 0; value < kWrites; ++value) {
    Say(WriteOf(value));
    Say(kRead);
  }
  const std::vector<std::string> lines = Run();
  ASSERT_EQ(lines.size(), 1 + 2 * kWrites);
  for (int value = 0; value < kWrites; ++value) {
    EXPECT_THAT(lines[1 + 2 * value], HasSubstr("write_ok"));
    EXPECT_THAT(lines[2 + 2 * value], HasSubstr(Concat("\"value\": ", value, "}")));
  }
}

TEST_F(StdioDriverTest, WritesThatCameBeforeTheEndAreOnDiskAndAnswered) {
  options_.start.directory = place_ + "/data";
  Say(kInit);
  Say(WriteOf(7));
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("init_ok"), HasSubstr("write_ok")));

  Say(kInit);
  Say(kRead);
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("init_ok"), HasSubstr(R"("value": 7)")));
}

TEST_F(StdioDriverTest, MessagesForAnotherNodeAreRefused) {
  Say(kInit);
  Say(WriteOf(1), "n2");
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("init_ok"), HasSubstr("this is n1")));
}

TEST_F(StdioDriverTest, AnswersComeInTheOrderOfTheirRequests) {
  Say(kInit);
  Say(R"("type": "echo", "echo": "first")");
  Say(R"("type": "no such type")");
  Say(R"("type": "echo", "echo": "last")");
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("init_ok"), HasSubstr("first"),
                                 HasSubstr("no such type"), HasSubstr("last")));
}

// Clients wait for an answer before they say more. The write also has to wait for the disk's
// thread.
TEST_F(StdioDriverTest, AnswersWhileItWaitsForMoreInput) {
  constexpr int kTimeoutMs = 10'000;
  options_.start.directory = place_ + "/data";
  int in[2];
  int out[2];
  ASSERT_EQ(pipe(in), 0);
  ASSERT_EQ(pipe(out), 0);
  const int errors = open("/dev/null", O_WRONLY);
  std::thread driver([&] {
    logging::Log log(errors, {});
    status_ = StdioDriver(options_, in[0], out[1], &log).Run();
  });
  for (const std::string& body : {std::string(kInit), WriteOf(7)}) {
    Say(body);
    EXPECT_EQ(write(in[1], input_.data(), input_.size()), static_cast<ssize_t>(input_.size()));
    input_.clear();
    pollfd answer{out[0], POLLIN, 0};
    EXPECT_EQ(poll(&answer, 1, kTimeoutMs), 1) << body;
    char buffer[1000];
    if (answer.revents == 0 || read(out[0], buffer, sizeof buffer) <= 0) break;
  }
  close(in[1]);
  driver.join();
  for (const int fd : {in[0], out[0], out[1], errors}) close(fd);
  EXPECT_EQ(status_, host::kExitOk);
}

TEST_F(StdioDriverTest, NoNameIsTooLongForADirectory) {
  options_.start.directory = place_ + "/data";
  const auto init = [](const std::string& name) {
    return Concat(R"("type": "init", "node_id": ")", name, R"(", "node_ids": [")", name, "\"]");
  };
  Say(init(std::string(256, 'n')));
  std::string longest = "n";
  while (longest.size() < 255) {
    longest += "é";  // each of its bytes has three in the directory's name
  }
  Say(init(longest));
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("names of at most 255 bytes"), HasSubstr("init_ok")));
}

TEST_F(StdioDriverTest, ADirectoryThatCannotBeOpenedEndsIt) {
  options_.start.directory = place_ + "/in";  // a file
  Say(kInit);
  EXPECT_THAT(Run(), ElementsAre());
  EXPECT_EQ(status_, host::kExitStorage);
}

class AdviceOnStdin : public StdioDriverTest {
 protected:
  static constexpr char kInitOfTwo[] =
      R"("type": "init", "node_id": "n1", "node_ids": ["n1", "n2"])";
  static constexpr char kPassTimeout[] = R"("type": "advance", "ms": 11000)";
  static constexpr char kRunAlone[] = "To try one node alone";
  static constexpr char kMayTakeEffect[] = "may still take effect";

  AdviceOnStdin() { options_.gateway.virtual_clock = true; }

  // Counts lines in the log of the last run.
  int LinesWith(const std::string& text) const {
    std::ifstream log(place_ + "/log");
    int count = 0;
    for (std::string line; std::getline(log, line);) {
      count += line.contains(text) ? 1 : 0;
    }
    return count;
  }
};

TEST_F(AdviceOnStdin, ToRunAloneComesOnceAndWithoutOtherAdvice) {
  for (const char* body : {kInitOfTwo, kRead, kPassTimeout}) Say(body);
  Say(WriteOf(1));
  Run();
  EXPECT_EQ(LinesWith(kRunAlone), 1);
  for (const char* other : {"could not be served", "refused an index", "Ctrl-D", kMayTakeEffect}) {
    EXPECT_EQ(LinesWith(other), 0) << other;
  }
}

TEST_F(AdviceOnStdin, ToRunAloneIsNotForAMissingKey) {
  Say(kInitOfTwo);
  Say(R"("type": "ryw_read", "key": "x", "last_write_index": 0, "prefer_follower": true)");
  EXPECT_THAT(Run(), ElementsAre(HasSubstr("init_ok"), HasSubstr(R"("code": 20)")));
  EXPECT_EQ(LinesWith(kRunAlone), 0);
}

TEST_F(AdviceOnStdin, ToRunAloneIsNotForANodeThatHasHeardFromAPeer) {
  for (const char* body : {kInitOfTwo, kRead, R"("type": "advance", "ms": 100)"}) Say(body);
  const std::string from_n1 = Run().at(1);
  Say(R"("type": "init", "node_id": "n2", "node_ids": ["n1", "n2"])", "n2");
  input_ += from_n1 + "\n";
  Say(kRead, "n2");
  Run();
  EXPECT_EQ(LinesWith("left unanswered"), 1);
  EXPECT_EQ(LinesWith(kRunAlone), 0);
}

TEST_F(AdviceOnStdin, ToRunAloneIsNotForANodeThatIsAlone) {
  Say(kInit);
  Say(WriteOf(1));
  Say(R"("type": "add_member", "node": "n2", "wait": true)");
  Run();
  EXPECT_EQ(LinesWith("left unanswered"), 1);
  EXPECT_EQ(LinesWith(kRunAlone), 0);
  EXPECT_EQ(LinesWith(kMayTakeEffect), 0);
}

// With the virtual clock, each run repeats the one before. So every round takes the nodes' exchange
// one step further.
TEST_F(AdviceOnStdin, ToRunAloneIsNotForANodeThatRestartsWithALog) {
  options_.start.directory = place_ + "/data";
  std::vector<std::string> printed;
  for (const std::string node : {"n1", "n2", "n1", "n2", "n1"}) {
    std::filesystem::remove_all(options_.start.directory);
    Say(Concat(R"("type": "init", "node_id": ")", node, R"(", "node_ids": ["n1", "n2"])"), node);
    if (node == "n1") Say(kRead);
    Say(R"("type": "advance", "ms": 60)", node);
    for (const std::string& line : printed) {
      if (!line.contains(R"("dest": "c1")")) ConcatTo(&input_, line, "\n");
    }
    printed = Run();
  }
  Say(kInitOfTwo);
  Say(WriteOf(1));
  Run();
  EXPECT_EQ(LinesWith(kMayTakeEffect), 1);
  EXPECT_EQ(LinesWith(kRunAlone), 0);
}

}  // namespace
}  // namespace tidemark::stdio
