#include "cluster/bad_line.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

std::string MessageWithText(const std::string& text) {
  return R"({"src": "n1", "dest": "c1", "body": {"text": ")" + text + R"("}})";
}

TEST(InvalidNodeOutput, AValidMessageProducesNoDiagnostic) {
  EXPECT_EQ(InvalidMessageReason(MessageWithText("a")), "");
}

TEST(InvalidNodeOutput, TheDiagnosticShowsWhereTwoMessagesOnOneLineMeet) {
  const std::string message = MessageWithText(std::string(1000, 'a'));
  const std::string why = InvalidMessageReason(message + message);
  EXPECT_NE(why.find("at byte " + std::to_string(message.size())), why.npos) << why;
  EXPECT_NE(why.find(R"(aaa"}}{"src": "n1")"), why.npos) << why;
  EXPECT_NE(why.find("lock"), why.npos) << why;
  EXPECT_LT(why.size(), 400);
}

TEST(InvalidNodeOutput, ALogLineOnStdoutProducesAdviceToUseStderr) {
  for (const std::string& line : {"got " + MessageWithText("a") + MessageWithText("b"),
                                  std::string("\x1b[2J"), std::string("[1]"), std::string()}) {
    const std::string why = InvalidMessageReason(line);
    EXPECT_TRUE(why.ends_with("logs on stderr")) << why;
    EXPECT_EQ(why.find('\x1b'), why.npos);
  }
}

}  // namespace
}  // namespace tidemark::cluster
