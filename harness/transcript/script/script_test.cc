#include "harness/transcript/script/script.h"

#include <string>
#include <string_view>
#include <variant>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

constexpr std::string_view kStart = "{\"start\": [\"n1\", \"n2\"]}\n";

Script ParsedScript(std::string_view text) {
  auto script = ParseScript(text);
  EXPECT_TRUE(script.ok()) << script.status();
  return script.ok() ? *std::move(script) : Script();
}

// Returns the step of a line that follows kStart.
template <typename T>
T StepOf(const std::string& line) {
  Script script = ParsedScript(std::string(kStart) + line);
  EXPECT_EQ(script.lines.size(), 2u);
  const T* step = std::get_if<T>(&script.lines.at(1).step);
  EXPECT_NE(step, nullptr) << line;
  return step == nullptr ? T() : *step;
}

template <typename T>
T FaultOf(const std::string& line) {
  return std::get<T>(StepOf<cluster::Fault>(line));
}

std::string ErrorOf(const std::string& line) {
  auto script = ParseScript(std::string(kStart) + line);
  return script.ok() ? "" : std::string(script.status().message());
}

void ExpectError(const std::string& line, const std::string& part) {
  const std::string error = ErrorOf(line);
  EXPECT_EQ(error.substr(0, 3), "2: ") << line << ": " << error;
  EXPECT_NE(error.find(part), std::string::npos) << line << ": " << error;
}

TEST(Script, WithoutAStartTheFirstMessageNamesTheNode) {
  Script script = ParsedScript(R"({"src":"c0","dest":"n1","body":{}})"
                               "\n"
                               R"({"src": "n1", "dest": "n2", "body": {}})"
                               "\n"
                               R"({"src": "n2", "dest": "n1", "body": {}})");
  EXPECT_EQ(script.started_nodes, std::set<std::string>{"n1"});
  EXPECT_TRUE(std::holds_alternative<NodeInput>(script.lines[0].step));
  EXPECT_TRUE(std::holds_alternative<ExpectedLine>(script.lines[1].step));
  EXPECT_TRUE(std::holds_alternative<NodeInput>(script.lines[2].step)) << "a played peer's message";
  EXPECT_FALSE(script.ends_with_newline);
}

TEST(Script, AnInputKeepsItsOwnText) {
  const std::string line = R"(  {"dest":"n1", "src" : "c1","body":{"x":1.0}} )";
  NodeInput input = StepOf<NodeInput>(line);
  EXPECT_EQ(input.node, "n1");
  EXPECT_EQ(input.bytes, line);
}

TEST(Script, BetweenNodesOfTheRunAMessageIsExpected) {
  StepOf<ExpectedLine>(R"({"src": "n1", "dest": "n2", "body": {}})");
}

TEST(Script, BlankLinesAndNotesAreSilent) {
  Script script = ParsedScript("\n" + std::string(kStart) + "  \n{\"note\": [\"a\", 1]}\n");
  ASSERT_EQ(script.lines.size(), 4u);
  for (size_t line : {0, 2, 3}) {
    EXPECT_TRUE(std::holds_alternative<NoOp>(script.lines[line].step)) << line;
  }
  EXPECT_EQ(script.lines[3].number, 4);
}

TEST(Script, ReadsDirectives) {
  Script script = ParsedScript(
      R"({"start": ["n1"], "nodes": ["n1", "n2"], "args": ["--x"], "seed": 7, "init": false})");
  const StartDirective& start = std::get<StartDirective>(script.lines[0].step);
  EXPECT_EQ(start.cluster_nodes.size(), 2u);
  EXPECT_EQ(start.args.at(0), "--x");
  EXPECT_EQ(start.seed, 7);
  EXPECT_FALSE(start.sends_init);

  EXPECT_EQ(StepOf<AdvanceDirective>(R"({"advance_ms": 50})").ms, 50);
  EXPECT_TRUE(FaultOf<cluster::Delay>(R"({"delay_ms": 5})").link.empty());
  EXPECT_EQ(FaultOf<cluster::Delay>(R"({"delay_ms": 5, "link": ["n1", "n2"]})").link.at(1), "n2");
  EXPECT_EQ(FaultOf<cluster::Partition>(R"({"partition": [["n1"], ["n2"]]})").groups.size(), 2u);
  EXPECT_EQ(FaultOf<cluster::Drop>(R"({"drop": ["n1", "n2"]})").to, "n2");
  FaultOf<cluster::Heal>(R"({"heal": true})");
  EXPECT_EQ(FaultOf<cluster::Kill>(R"({"kill": "n2"})").node, "n2");
  EXPECT_FALSE(FaultOf<cluster::Restart>(R"({"restart": "n2"})").wipe);
  EXPECT_TRUE(FaultOf<cluster::Restart>(R"({"restart": "n2", "wipe": true})").wipe);
  EXPECT_TRUE(StepOf<ShowDirective>(R"({"show": "raft"})").shows_peers);
  EXPECT_FALSE(StepOf<ShowDirective>(R"({"show": "clients"})").shows_peers);
  EXPECT_EQ(StepOf<CloseStdinDirective>(R"({"close_stdin": "n1"})").node, "n1");
  StepOf<ExpectedLine>(R"({"exit": {"node": "n1", "status": 0}})");
  StepOf<ExpectedLine>(R"({"exit": {"node": "n1", "signal": 6}})");
  EXPECT_EQ(StepOf<NodeInput>(R"({"raw": "{no json", "to": "n1"})").bytes, "{no json");
  EXPECT_EQ(StepOf<NodeInput>(R"({"raw_repeat": {"text": "[a", "count": 3}, "to": "n1"})").bytes,
            "[a[a[a");
}

TEST(Script, ServicesHaveLinksToo) {
  const std::string start = R"({"start": ["n1"], "services": ["lin-kv"]})";
  for (const char* line :
       {R"({"drop": ["n1", "lin-kv"]})", R"({"delay_ms": 5, "link": ["lin-kv", "n1"]})"}) {
    EXPECT_EQ(ParseScript(Concat(start, "\n", line, "\n")).status(), absl::OkStatus());
  }
}

TEST(Script, AFaultMayConcernANodeThatStartsLater) {
  const std::string text = R"({"start": ["n1"], "nodes": ["n1", "n2"]})"
                           "\n"
                           R"({"partition": [["n1"], ["n2"]]})"
                           "\n";
  EXPECT_EQ(ParseScript(text + R"({"start": ["n2"]})").status(), absl::OkStatus());
  EXPECT_FALSE(ParseScript(text).ok());
}

TEST(Script, ARetryStandsAboveARequestWithItsAnswer) {
  const std::string retry = "{\"retry_ms\": 50}\n";
  const std::string request = "{\"src\": \"c1\", \"dest\": \"n1\", \"body\": {\"msg_id\": 1}}\n";
  const std::string answer = "{\"src\": \"n1\", \"dest\": \"c1\", \"body\": \"<any>\"}\n";
  const Script script = ParsedScript(std::string(kStart) + retry + "\n" + request + "\n" + answer);
  EXPECT_EQ(std::get<RetryDirective>(script.lines.at(1).step).ms, 50);
  for (const std::string& lines : {retry, retry + answer, retry + request + request + answer}) {
    ExpectError(lines, "directly above a request, and the expected answer below");
  }
}

TEST(Script, KnowsWhatWantsAnAnswer) {
  const auto request = [](const std::string& body) {
    return StepOf<NodeInput>(R"({"src": "c1", "dest": "n1", "body": )" + body + "}").request_id;
  };
  EXPECT_EQ(request(R"({"type": "echo", "msg_id": 7})"), (RequestId{"c1", "n1", 7}));
  EXPECT_EQ(request(R"({"type": "echo"})"), std::nullopt);
  EXPECT_EQ(request(R"({"type": "echo", "msg_id": 7.5})"), std::nullopt);
  EXPECT_EQ(request(R"({"type": "echo_ok", "msg_id": 7, "in_reply_to": 1})"), std::nullopt);
  EXPECT_EQ(StepOf<NodeInput>(R"({"raw": "x", "to": "n1"})").request_id, std::nullopt);
  EXPECT_EQ(StepOf<UnansweredDirective>(
                R"({"unanswered": {"src": "c1", "dest": "n2", "msg_ids": [7, 8]}})")
                .requests,
            (std::vector<RequestId>{{"c1", "n2", 7}, {"c1", "n2", 8}}));
}

TEST(Script, KnowsWhetherAnythingIsExpected) {
  const std::string start(kStart);
  EXPECT_FALSE(ParsedScript("").has_expectations);
  EXPECT_FALSE(ParsedScript(start + R"({"src": "c1", "dest": "n1", "body": {}})").has_expectations);
  EXPECT_TRUE(ParsedScript(start + R"({"src": "n1", "dest": "c1", "body": {}})").has_expectations);
  EXPECT_TRUE(ParsedScript(start + R"({"exit": {"node": "n1", "status": 0}})").has_expectations);
  EXPECT_TRUE(ParsedScript(start + R"({"unanswered": {"src": "c1", "dest": "n2", "msg_ids": [7]}})")
                  .has_expectations);
}

TEST(Script, KnowsWhetherDataIsNeeded) {
  EXPECT_FALSE(ParsedScript(kStart).restarts_with_data);
  EXPECT_FALSE(
      ParsedScript(std::string(kStart) + R"({"restart": "n1", "wipe": true})").restarts_with_data);
  EXPECT_TRUE(ParsedScript(std::string(kStart) + R"({"restart": "n1"})").restarts_with_data);
}

TEST(Script, JoinsTheLinesOfAGroup) {
  const std::string expected = R"({"src": "n1", "dest": "c1", "body": {}})"
                               "\n";
  const std::string input = R"({"src": "c1", "dest": "n1", "body": {}})"
                            "\n";
  const std::string begin = "{\"any_order\": true}\n", end = "{\"any_order\": false}\n";
  const auto joined = [](const std::string& text) {
    std::string found;
    for (const ScriptLine& line : ParsedScript(std::string(kStart) + text).lines) {
      if (const auto* one = std::get_if<ExpectedLine>(&line.step)) {
        found += one->group_continues ? '+' : '.';
      }
    }
    return found;
  };
  EXPECT_EQ(joined(expected + begin + expected + "\n{\"note\": 1}\n" + expected + input + expected),
            ".+..");
  EXPECT_EQ(joined(begin + expected + expected + end + expected), "+..");
  EXPECT_EQ(joined(begin + expected + begin + expected + expected), ".+.");
  ExpectError(begin + input + expected, "no expected line follows");
  ExpectError(begin, "no expected line follows");
}

TEST(Script, RedactionsHoldForTheWholeFile) {
  const Script script =
      ParsedScript(std::string(kStart) + R"({"src": "n1", "dest": "c1", "body": {"ms": 5}})"
                                         "\n"
                                         R"({"src":"n1","dest":"c1","body":{"ms":5}})"
                                         "\n"
                                         R"({"redact": {"body.ms": "<1..9>"}})");
  EXPECT_EQ(ExpectedText(script.lines[1]),
            R"({"src": "n1", "dest": "c1", "body": {"ms": "<1..9>"}})");
  EXPECT_EQ(ExpectedText(script.lines[2]), script.lines[2].text) << "it is spelled in another way";
  EXPECT_EQ(std::get<ExpectedLine>(script.lines[2].step).json.Find("body")->ToMessageText(),
            R"({"ms": "<1..9>"})");
}

TEST(Script, ACaptureMayNameANodeAfterwards) {
  const std::string capture = R"({"src": "n1", "dest": "c1", "body": {"leader": "$leader"}})"
                              "\n";
  const Script script = ParsedScript(std::string(kStart) + capture +
                                     R"({"kill": "$leader"})"
                                     "\n"
                                     R"({"src": "c1", "dest": "$leader", "body": {}})"
                                     "\n"
                                     R"({"src": "$leader", "dest": "c1", "body": {}})");
  EXPECT_EQ(std::get<NodeInput>(script.lines[3].step).node, "$leader");
  EXPECT_TRUE(std::holds_alternative<ExpectedLine>(script.lines[4].step));
  ExpectError(R"({"kill": "$leader"})", "$leader has no value, because no expected line above");
  ExpectError(R"({"src": "c1", "dest": "n1", "body": {"x": "$trem"}})", "$trem has no value");
}

TEST(Script, OnlyACaptureAboveCanBeAddedTo) {
  const std::string expected = R"({"src": "n1", "dest": "c1", "body": {"index": ")";
  ExpectError(expected + "$i+1\"}}", "$i has no value, because no expected line above");
  const Script script =
      ParsedScript(std::string(kStart) + expected + "$i\"}}\n" + expected + "$i+1\"}}\n" +
                   R"({"src": "c1", "dest": "n1", "body": {"index": "$i+2"}})");
  EXPECT_TRUE(std::get<NodeInput>(script.lines[3].step).has_captures);
}

TEST(Script, SaysWhatIsWrongAndWhere) {
  ExpectError(R"({"src": "n1", "dest": "c1", "body": {"x": "<5..1>"}})", "the smaller limit first");
  ExpectError(R"({"src": "n1", "dest": "c1", "body": [{"x": "</(/>"}]})", "regular expression");
  ExpectError(R"({"never": {"dest": "c1"}})", "\"never\" must be a message");
  ExpectError(R"({"redact": {"body.x": 5}})", "is not a pattern");
  ExpectError(R"({"redact": {"body..x": "<any>"}})", "is not a path");
  ExpectError("{", "not JSON");
  ExpectError("[]", "JSON object");
  ExpectError(R"({"src": 1, "dest": "n1", "body": {}})", "must be strings");
  ExpectError(R"({"src": "c1", "dest": "n9", "body": {}})", "is a node of this run: n1, n2");
  ExpectError(R"({"advance": 5})", "directives are: advance_ms, ");
  ExpectError(R"({"advance_ms": -5})", "\"advance_ms\" must be a whole number from 0, not -5");
  ExpectError(R"({"advance_ms": 5.0})", "not 5.0");
  ExpectError(R"({"advance_ms": 5, "node": "n1"})",
              "\"node\" is not a known field; its value is \"n1\"");
  ExpectError(R"({"kill": "n3"})", "\"n3\" is not a node of this run");
  ExpectError(R"({"drop": ["n1", "n9"]})", "\"n9\" is not a node of this run: n1, n2");
  ExpectError(R"({"partition": [["n1"], ["n2", "n9"]]})", "\"n9\" is not a node of this run");
  ExpectError(R"({"delay_ms": 5, "link": ["n9", "n1"]})", "\"n9\" is not a node of this run");
  ExpectError(R"({"never": {"src": "n9", "dest": "c1"}})", "\"n9\" is not a node of this run");
  ExpectError(R"({"exit": {"node": "n9", "status": 0}})", "\"n9\" is not a node of this run");
  ExpectError(R"({"drop": ["n1", "$leader"]})", "$leader has no value");
  ExpectError(R"({"kill": 3})", "\"kill\" must be a string, not 3");
  ExpectError(R"({"heal": false})", "\"heal\" must be true");
  ExpectError(R"({"partition": ["n1"]})", "a list of lists of nodes");
  ExpectError(R"({"show": "all"})", "\"raft\" or \"clients\"");
  ExpectError(R"({"drop": ["n1"]})", "two nodes");
  ExpectError(R"({"raw": "x"})", "\"to\" must be a string, not missing");
  ExpectError(R"({"exit": {"node": "n1"}})",
              "\"status\" must be a whole number from 0, not missing");
  ExpectError(R"({"start": ["n1"]})", "n1 is started twice");
  ExpectError(R"({"start": ["../n3"]})", "is not a valid name");
  ExpectError(R"({"start": ["n3"], "services": ["kv"]})", "\"kv\" is not one of the services");
  ExpectError(R"({"unanswered": {"src": "c1", "dest": "n9", "msg_ids": [1]}})", "\"n9\" is not a");
  ExpectError(R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": []}})", "names no request");
  ExpectError(R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": ["1"]}})",
              "a list of whole numbers");
  ExpectError("[", "a line must be a JSON object");
  ExpectError("  # x", R"(a comment is written {"note")");
  ExpectError("// x", R"(a comment is written {"note")");
}

TEST(Script, AStartComesBeforeAllMessages) {
  auto script = ParseScript(R"({"src":"c0","dest":"n1","body":{}})"
                            "\n"
                            R"({"start": ["n2"]})");
  EXPECT_EQ(std::string(script.status().message()).substr(0, 3), "2: ");
}

}  // namespace
}  // namespace tidemark::transcript
