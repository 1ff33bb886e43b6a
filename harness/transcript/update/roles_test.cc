#include "harness/transcript/update/roles.h"

#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

// n2 leads first, and n3 has no role. Then n1 leads, and at last n3.
class RoleWriterTest : public ::testing::Test {
 protected:
  // Returns what is written for these fields of a reply, if it comes at the line with this index.
  std::string SubstitutedLine(const std::string& fields, int in_reply_to = 1,
                              size_t line = 3) const {
    const auto node = [](const char* name) { return json::Json::String(name); };
    const RoleSubstituter writer(script_, {{1, {{"L", node("n2")}, {"A", node("n1")}}},
                                           {4, {{"M", node("n1")}}},
                                           {6, {{"L", node("n3")}}}});
    const std::string reply =
        Concat(R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": )", in_reply_to, "}}");
    return writer.Apply(json::ParseJson(fields).value(), reply, line).ToMessageText();
  }

  const Script script_ = ParseScript(R"({"start": ["n1", "n2", "n3"]}
{"roles": ["$L", "$A"]}
{"src": "c1", "dest": "$A", "body": {"msg_id": 1, "value": ["n2", "ask n1"]}}
{"src": "c1", "dest": "n1", "body": {"msg_id": 2}}
{"roles": ["$M"]}
{"src": "c1", "dest": "$A", "body": {"msg_id": 2}}
{"roles": ["$L"]}
)")
                             .value();
};

TEST_F(RoleWriterTest, AReplyComesFromTheRoleThatSentItAndNotFromTheOneThatWasAsked) {
  EXPECT_EQ(SubstitutedLine(R"({"src": "n2", "via": {"node": "n1"}})"),
            R"({"src": "$L", "via": {"node": "$A"}})");
}

TEST_F(RoleWriterTest, NamesStayAboveTheRolesAndForANodeThatWasAskedByName) {
  EXPECT_EQ(SubstitutedLine(R"({"src": "n1"})", 1, 0), R"({"src": "n1"})");
  EXPECT_EQ(SubstitutedLine(R"({"src": "n1", "served_by": "n2"})", 2),
            R"({"src": "n1", "served_by": "$L"})");
  EXPECT_EQ(SubstitutedLine(R"({"src": "n1"})", 2, 2), R"({"src": "$A"})")
      << "that request comes later";
}

TEST_F(RoleWriterTest, WhatAClientHasStoredIsNotTakenForANode) {
  for (const char* stored :
       {R"({"value": "n2"})", R"({"value": {"leader": "n2", "n1": "ask n1"}})"}) {
    EXPECT_EQ(SubstitutedLine(stored), stored);
  }
}

TEST_F(RoleWriterTest, AfterASecondElectionTheAskedRoleComesBeforeTheNewestOne) {
  EXPECT_EQ(SubstitutedLine(R"({"src": "n1", "leader": "n1"})", 2, 5),
            R"({"src": "$A", "leader": "$M"})");
  EXPECT_EQ(SubstitutedLine(R"({"src": "n2", "leader": "n3"})", 2, 6),
            R"({"src": "<any>", "leader": "$L"})");
}

TEST_F(RoleWriterTest, WhatNoRoleCanExpressIsLeftOpen) {
  EXPECT_EQ(SubstitutedLine(R"({"text": "try n2.", "other": "n22 in2", "pattern": "</n1|n2/>"})"),
            R"({"text": "<any>", "other": "n22 in2", "pattern": "</n1|n2/>"})");
  EXPECT_EQ(SubstitutedLine(R"({"peers": ["n1", "n3"], "match": {"n1": 4}})"),
            R"({"peers": ["<any_order>", "$A", "<any>"], "match": {"...": "<any>"}})");
}

}  // namespace
}  // namespace tidemark::transcript
