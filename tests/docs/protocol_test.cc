// Tests the pages about the protocol: their examples equal transcripts of testdata/protocol, which
// are replayed as tests of their own, and they leave out no message and no reason.
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/wire/testing/vocabulary.h"
#include "tests/docs/page.h"

namespace tidemark::docs {
namespace {

using Words = std::vector<std::string>;

std::string ReadFile(const std::filesystem::path& path) {
  std::ifstream in(path);
  EXPECT_TRUE(in) << path;
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

Files ReadExamples() {
  Files files;
  for (const auto& entry : std::filesystem::directory_iterator("testdata/protocol")) {
    files[entry.path().string()] = ReadFile(entry.path());
  }
  return files;
}

Page ReadPage(const std::string& name) { return Page(ReadFile("docs/" + name)); }

// All transcripts of the folder, as a page that shows them.
Page AllExamples() {
  std::string text;
  for (const auto& [name, lines] : ReadExamples()) {
    text.append("```jsonl ").append(name).append("\n").append(lines).append("```\n");
  }
  return Page(text);
}

// Only read replicas use the feed, so the internals show the feed's messages.
Words TypesWithoutAnExample(const Words& types) {
  const Words elsewhere = ReadPage("protocol.md").Unshown("type", types);
  return ReadPage("internals/messages.md").Unshown("type", elsewhere);
}

// --- The pages ----------------------------------------------------------------------------------

TEST(ProtocolPages, ShowTheirTranscriptsByteForByte) {
  for (const char* name : {"protocol.md", "internals/messages.md"}) {
    const Page page = ReadPage(name);
    EXPECT_FALSE(page.examples().empty()) << name;
    EXPECT_EQ(page.Differences(ReadExamples()), Words()) << name;
  }
}

TEST(ProtocolPages, NameAndShowEveryRequest) {
  const Words requests = wire::RequestTypeNames();
  ASSERT_EQ(requests.front(), "init");
  EXPECT_EQ(ReadPage("protocol.md").Unlisted(requests), Words());
  EXPECT_EQ(TypesWithoutAnExample(requests), Words());
}

TEST(ProtocolPages, NameAndShowEveryReply) {
  const Words replies = wire::ReplyTypeNames();
  EXPECT_EQ(TypesWithoutAnExample(replies), Words());
  EXPECT_EQ(ReadPage("errors.md").Unlisted(ReadPage("protocol.md").Unlisted(replies)), Words());
}

// The reasons of a read that succeeds are in protocol.md.
TEST(ProtocolPages, NameEveryReasonAndATranscriptHasIt) {
  const Words reasons = wire::ReasonNames();
  ASSERT_EQ(reasons.back(), "overflow");
  EXPECT_EQ(ReadPage("errors.md").Unlisted(ReadPage("protocol.md").Unlisted(reasons)), Words());
  EXPECT_EQ(AllExamples().Unshown("reason", reasons), Words{"access_denied"}) << "only over TCP";
}

TEST(ProtocolPages, NameEveryMessageBetweenNodesAndATranscriptHasIt) {
  const Words messages = wire::PeerMessageTypeNames();
  ASSERT_EQ(messages.back(), "state_hash");
  EXPECT_EQ(ReadPage("internals/messages.md").Unlisted(messages), Words());
  EXPECT_EQ(AllExamples().Unshown("type", messages), Words());
}

// --- Checks that the comparison can fail ---------------------------------------------------------

constexpr char kPage[] =
    "Say `hello {name}`.\n"
    "```jsonl a.jsonl\n{\"type\": \"hello\"}\n```\n"
    "```\n`bye`\n```\n";

TEST(Page, IsComparedWithItsFiles) {
  const Page page(kPage);
  EXPECT_EQ(page.Differences({{"a.jsonl", "{\"type\": \"hello\"}\n"}}), Words());
  EXPECT_EQ(page.Differences({{"a.jsonl", "{\"type\":\"hello\"}\n"}}).size(), 1u) << "a space";
  EXPECT_EQ(page.Differences({{"a.jsonl", "{\"type\": \"hello\"}"}}).size(), 1u) << "a newline";
  EXPECT_EQ(page.Differences({}), Words{"a.jsonl: there is no such file"});
}

TEST(Page, IsAskedForWords) {
  const Page page(kPage);
  EXPECT_EQ(page.Unlisted({"hello", "hell", "bye"}), (Words{"hell", "bye"}));
  EXPECT_EQ(page.Unshown("type", {"hello", "hell"}), Words{"hell"});
  EXPECT_EQ(page.Unshown("reason", {"hello"}), Words{"hello"});
}

}  // namespace
}  // namespace tidemark::docs
