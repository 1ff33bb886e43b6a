#include "node/net/hello/hello.h"

#include <string>
#include <string_view>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

Hello HelloOf(const std::string& node, uint64_t incarnation) {
  Hello hello;
  hello.node = {node, Incarnation(incarnation)};
  hello.boot_id = raft::BootId(incarnation + 1);
  hello.node_ids = {"n1", "n2", "n3"};
  hello.peer_address = node + ".example:7412";
  hello.client_address = node + ".example:7411";
  hello.may_bootstrap = true;
  return hello;
}

std::string BytesOf(const Hello& hello) {
  std::string bytes;
  AppendHello(hello, &bytes);
  return bytes;
}

std::string ErrorOfParsing(std::string_view bytes) {
  const auto parsed = ParseHello(bytes);
  return parsed.ok() ? "none" : std::string(parsed.status().message());
}

TEST(HelloTest, IsParsedAsItWasWritten) {
  Hello hello = HelloOf("n1", 17);
  hello.versions = {2, 5};
  hello.purpose = ConnectionPurpose::kSnapshots;
  hello.cluster = ClusterId(0xc0ffee);
  hello.level = raft::FeatureLevel(3);
  hello.newest_level = raft::FeatureLevel(4);
  hello.to = "n2";
  hello.may_bootstrap = false;
  hello.refusal = "no";
  hello.learners = {"n3"};
  hello.clock_report = {.time_of_day_us = 1'798'761'600'000'000, .log_age_us = 7};
  hello.member_addresses = {{"n2", "n2.example:7412"}, {"n3", ""}};
  const std::string bytes = BytesOf(hello);
  const auto parsed = ParseHello(bytes + "a frame");
  ASSERT_TRUE(parsed.ok() && *parsed) << parsed.status();
  EXPECT_EQ((**parsed).hello, hello);
  EXPECT_EQ((**parsed).bytes, bytes.size());
}

TEST(HelloTest, WithoutAClockReportEndsWithTheReplacedClusterAndAZero) {
  Hello hello = HelloOf("n1", 17);
  hello.replaced_cluster = ClusterId(0x04030201);
  EXPECT_THAT(BytesOf(hello), ::testing::EndsWith(std::string("\1\2\3\4\0", 5)));
}

TEST(HelloTest, LeavesOutMembersThatDoNotFit) {
  Hello hello = HelloOf("n1", 17);
  for (const char* const node : {"a", "b", "c"}) {
    hello.member_addresses[node] = std::string(10'000, 'x');
  }
  const auto parsed = ParseHello(BytesOf(hello));
  ASSERT_TRUE(parsed.ok() && *parsed) << parsed.status();
  EXPECT_EQ((**parsed).hello.member_addresses.size(), 1u);
}

TEST(HelloTest, HasRoomForTheLongestNamesOfTheLargestCluster) {
  Hello hello = HelloOf("n1", 17);
  hello.node_ids.assign(100, std::string(255, 'n'));
  hello.learners.assign(99, std::string(255, 'n'));
  for (const char* const node : {"a", "b", "c"}) {
    hello.member_addresses[node] = std::string(5'000, 'x');
  }
  hello.refusal = std::string(5'000, '\n');
  const auto parsed = ParseHello(BytesOf(hello));
  ASSERT_TRUE(parsed.ok() && *parsed) << parsed.status();
  EXPECT_EQ((**parsed).hello.member_addresses.size(), 3u);
}

TEST(HelloTest, EachPrefixIsIncomplete) {
  const std::string bytes = BytesOf(HelloOf("n1", 17));
  for (size_t length = 0; length < bytes.size(); ++length) {
    const auto parsed = ParseHello(std::string_view(bytes).substr(0, length));
    ASSERT_TRUE(parsed.ok()) << length;
    EXPECT_FALSE(*parsed) << length;
  }
}

TEST(HelloTest, FieldsOfANewerReleaseAreIgnored) {
  std::string bytes = BytesOf(HelloOf("n1", 17));
  bytes += "more";
  bytes[8] = static_cast<char>(bytes[8] + 4);  // the lowest byte of the length
  const auto parsed = ParseHello(bytes);
  ASSERT_TRUE(parsed.ok() && *parsed) << parsed.status();
  EXPECT_EQ((**parsed).hello, HelloOf("n1", 17));
  EXPECT_EQ((**parsed).bytes, bytes.size());
}

TEST(HelloTest, TheErrorSaysWhoConnectsInsteadOfANode) {
  EXPECT_THAT(ErrorOfParsing("\x16\x03\x01"), HasSubstr("--peer-cert"));
  EXPECT_THAT(ErrorOfParsing("GET / HTTP/1.1"), HasSubstr("not the hello of a Tidemark node"));
  EXPECT_THAT(ErrorOfParsing("tidemark\xff\xff\xff\xff"), HasSubstr("4294967295 bytes"));
  EXPECT_THAT(ErrorOfParsing(std::string_view("tidemark\4\0\0\0\1\0\0\0", 16)),
              HasSubstr("malformed"));
}

TEST(ReasonToRefuseTest, IsEmptyForNodesOfOneCluster) {
  Hello n2 = HelloOf("n2", 2);
  EXPECT_EQ(ReasonToRefuse(HelloOf("n1", 1), n2), "");
  n2.cluster = ClusterId(5);  // n1 has none yet
  n2.to = "n1";
  EXPECT_EQ(ReasonToRefuse(HelloOf("n1", 1), n2), "");
  Hello n1 = HelloOf("n1", 1);
  n1.cluster = n2.cluster;
  EXPECT_EQ(ReasonToRefuse(n1, n2), "");
}

TEST(ReasonToRefuseTest, NamesBothNodesAndWhatDiffers) {
  const Hello n1 = HelloOf("n1", 1);
  Hello n2 = HelloOf("n2", 2);
  n2.versions = {5, 6};
  EXPECT_THAT(ReasonToRefuse(n1, n2),
              AllOf(HasSubstr("n2 supports versions 5 to 6"), HasSubstr("n1 version 4")));
  n2 = HelloOf("n2", 2);
  n2.to = "n3";
  EXPECT_THAT(ReasonToRefuse(n1, n2), HasSubstr("n2 tried to reach n3 at the address of n1"));
  EXPECT_THAT(ReasonToRefuse(n1, HelloOf("n1", 2)), HasSubstr("two processes use the name n1"));
  n2 = HelloOf("n2", 2);
  n2.node_ids = {"n1", "n2"};
  EXPECT_THAT(ReasonToRefuse(n1, n2),
              AllOf(HasSubstr("with the nodes n1, n2, and"), HasSubstr("with n1, n2, n3:")));
  n2 = HelloOf("n9", 2);
  EXPECT_THAT(ReasonToRefuse(n1, n2), HasSubstr("n9 is none of the nodes n1, n2, n3"));
  n2 = HelloOf("n2", 2);
  n2.learners = {"n3"};
  EXPECT_THAT(ReasonToRefuse(n1, n2),
              AllOf(HasSubstr("with the learners n3, and"), HasSubstr("with none:")));
  Hello member = n1;
  member.cluster = ClusterId(0xa);
  n2 = HelloOf("n2", 2);
  n2.cluster = ClusterId(0xb);
  EXPECT_THAT(ReasonToRefuse(member, n2), AllOf(HasSubstr("0000000a"), HasSubstr("0000000b")));
}

// They would become part of the configuration, and of answers to clients.
TEST(ReasonToRefuseTest, NamesAndAddressesMustBeShortLinesOfText) {
  const Hello n1 = HelloOf("n1", 1);
  const auto refusal = [&n1](const Hello& hello) { return ReasonToRefuse(n1, hello); };
  EXPECT_THAT(refusal(HelloOf("", 2)), HasSubstr("the name of the other node is empty"));
  EXPECT_THAT(refusal(HelloOf(std::string(256, 'n'), 2)), HasSubstr("has 256 bytes"));
  EXPECT_EQ(ProblemWithName(std::string(255, 'n')), "");
  EXPECT_THAT(refusal(HelloOf("n\xff", 2)), HasSubstr("invalid UTF-8"));
  Hello n2 = HelloOf("n2", 2);
  n2.client_address = "\xff:7411";
  EXPECT_THAT(refusal(n2), HasSubstr("n2 was started with a wrong address: \"\\xff:7411\""));
  n2 = HelloOf("n2", 2);
  n2.peer_address = std::string(60'000, 'a');
  EXPECT_THAT(refusal(n2), HasSubstr("at most 253 bytes"));
}

// It was started with its own address and that of n1.
TEST(ReasonToRefuseTest, LetsANewNodeJoinThatKnowsOnlySomeMembers) {
  Hello n1 = HelloOf("n1", 1);
  Hello n4 = HelloOf("n4", 4);
  n4.node_ids = {"n1", "n4"};
  n1.cluster = ClusterId(0xa);
  EXPECT_EQ(ReasonToRefuse(n1, n4), "");
  EXPECT_EQ(ReasonToRefuse(n4, n1), "");
  n1.cluster = ClusterId();
  EXPECT_NE(ReasonToRefuse(n1, n4), "") << "they cannot bootstrap a cluster together";
  n4.may_bootstrap = false;
  EXPECT_EQ(ReasonToRefuse(n1, n4), "") << "n4 can wait until there is a cluster";
  EXPECT_EQ(ReasonToRefuse(n4, n1), "");
}

// n2 was started again with an older program, after the cluster had reached the next level.
TEST(ReasonToRefuseTest, NamesTheNodeThatDoesNotKnowTheLevelOfTheCluster) {
  Hello n1 = HelloOf("n1", 1);
  n1.level = n1.newest_level = raft::FeatureLevel(2);
  Hello n2 = HelloOf("n2", 2);
  n2.newest_level = raft::FeatureLevel(1);
  const auto sentence = AllOf(HasSubstr("the program of n2 knows levels up to 1"),
                              HasSubstr("the cluster of n1 has reached level 2: update n2"));
  EXPECT_THAT(ReasonToRefuse(n1, n2), sentence);
  EXPECT_THAT(ReasonToRefuse(n2, n1), sentence);
  n1.level = raft::FeatureLevel(1);
  EXPECT_EQ(ReasonToRefuse(n1, n2), "");
}

TEST(ReasonToRefuseTest, NodesWithoutALogNeedTheSameBackup) {
  Hello n1 = HelloOf("n1", 1);
  Hello n2 = HelloOf("n2", 2);
  n2.backup_checksum = 7;
  n2.cluster = ClusterId(5);  // it has heard of one
  EXPECT_THAT(ReasonToRefuse(n1, n2), HasSubstr("n1 has no backup"));
  n1.backup_checksum = 8;
  EXPECT_THAT(ReasonToRefuse(n1, n2), HasSubstr("checksum 0000000000000008"));
  n2.level = raft::FeatureLevel(1);
  EXPECT_EQ(ReasonToRefuse(n1, n2), "");
}

TEST(ReasonToRefuseTest, TellsANodeWithAShortHelloHowToUpgrade) {
  // Releases before 0.13 omit the last two, three or four fields.
  for (const int missing : {5, 6, 14}) {
    std::string bytes = BytesOf(HelloOf("n2", 2));
    bytes.resize(bytes.size() - missing);
    bytes[8] = static_cast<char>(bytes[8] - missing);  // the lowest byte of the length
    const auto parsed = ParseHello(bytes);
    ASSERT_TRUE(parsed.ok() && *parsed) << parsed.status();
    EXPECT_THAT(ReasonToRefuse(HelloOf("n1", 1), (**parsed).hello),
                HasSubstr("n2 runs a release that is too old for n1: stop all nodes and start"));
  }
}

TEST(ReasonToRefuseTest, TellsANodeWhoseHelloEndsInATrueFlagHowToUpgrade) {
  std::string bytes = BytesOf(HelloOf("n2", 2));
  bytes.back() = 1;
  const auto parsed = ParseHello(bytes);
  ASSERT_TRUE(parsed.ok() && *parsed) << parsed.status();
  EXPECT_THAT(ReasonToRefuse(HelloOf("n1", 1), (**parsed).hello), HasSubstr("too old for n1"));
}

TEST(ReasonToRefuseTest, TellsANodeWithOldFramesHowToUpgrade) {
  const Hello n1 = HelloOf("n1", 1);
  Hello n2 = HelloOf("n2", 2);
  n2.versions = {1, 3};
  EXPECT_THAT(ReasonToRefuse(n1, n2), HasSubstr("to a release in between first"));
  n2.versions = {1, 4};
  EXPECT_EQ(ReasonToRefuse(n1, n2), "");
}

TEST(CommonVersionTest, IsTheHighestThatBothSupport) {
  EXPECT_EQ(CommonVersion({1, 3}, {2, 5}), 3u);
  EXPECT_EQ(CommonVersion({1, 3}, {1, 2}), 2u);
  EXPECT_EQ(CommonVersion({3, 3}, {1, 4}), 3u);
}

}  // namespace
}  // namespace tidemark::net
