// Checks that the transcripts contain every message that a node sends or receives, and everything
// that the fields of a reply can say. The node's own code lists these, so a new one fails here
// until a transcript has it.
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/files.h"
#include "harness/transcript/script/script.h"
#include "node/wire/testing/vocabulary.h"

namespace tidemark {
namespace {

using Words = std::vector<std::string>;

// What the nodes of all transcripts receive and send, as text.
struct Said {
  std::string to_nodes;
  std::string by_nodes;
};

bool IsToNode(const transcript::Script& script, const transcript::ExpectedLine& expected) {
  const json::Json* dest = expected.json.Find("dest");
  return dest != nullptr && dest->is_string() &&
         script.started_nodes.contains(dest->string_value());
}

void Add(const transcript::Script& script, Said* output) {
  for (const transcript::ScriptLine& line : script.lines) {
    if (const auto* input = std::get_if<transcript::NodeInput>(&line.step)) {
      ConcatTo(&output->to_nodes, input->bytes, "\n");
    } else if (const auto* expected = std::get_if<transcript::ExpectedLine>(&line.step)) {
      ConcatTo(&output->by_nodes, line.text, "\n");
      if (IsToNode(script, *expected)) ConcatTo(&output->to_nodes, line.text, "\n");
    }
  }
}

const Said& AllSaid() {
  static const Said* const kSaid = [] {
    auto* output = new Said;
    const auto files = transcript::FindTranscripts({"testdata"});
    for (const std::string& file : files.value()) {
      const auto text = ReadWholeFile(file);
      const auto script = transcript::ParseScript(text.value());
      EXPECT_TRUE(script.ok()) << file << ": " << script.status();
      if (script.ok()) Add(*script, output);
    }
    return output;
  }();
  return *kSaid;
}

Words Missing(std::string_view text, const Words& fields) {
  Words missing;
  for (const std::string& field : fields) {
    if (!text.contains(field)) missing.push_back(field);
  }
  return missing;
}

Words Fields(std::string_view key, const Words& words) {
  Words fields;
  for (const std::string& word : words) fields.push_back(Concat("\"", key, "\": \"", word, "\""));
  return fields;
}

TEST(Transcripts, SendEveryRequest) {
  EXPECT_EQ(Missing(AllSaid().to_nodes, Fields("type", wire::RequestTypeNames())), Words());
}

TEST(Transcripts, ExpectEveryReply) {
  EXPECT_EQ(Missing(AllSaid().by_nodes, Fields("type", wire::ReplyTypeNames())), Words());
}

TEST(Transcripts, ExpectEveryReasonAndErrorCode) {
  Words reasons = wire::ReasonNames();
  // Only connections have access, and protocol_over_tcp_test.py expects this one.
  ASSERT_EQ(std::erase(reasons, "access_denied"), 1u);
  EXPECT_EQ(Missing(AllSaid().by_nodes, Fields("reason", reasons)), Words());
  Words fields = wire::ReplyFields();
  // A read replica has no stdin mode. Its own tests expect this one.
  ASSERT_EQ(std::erase(fields, "\"role\": \"replica\""), 1u);
  ASSERT_EQ(fields.front(), "\"code\": 10");
  EXPECT_EQ(Missing(AllSaid().by_nodes, fields), Words());
}

TEST(Transcripts, ShowEveryMessageBetweenNodesAtItsSenderAndItsReceiver) {
  const Words types = Fields("type", wire::PeerMessageTypeNames());
  EXPECT_EQ(Missing(AllSaid().by_nodes, types), Words());
  EXPECT_EQ(Missing(AllSaid().to_nodes, types), Words());
}

}  // namespace
}  // namespace tidemark
