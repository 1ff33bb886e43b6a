// Tests what follows from the descriptions of requests and replies, beyond their exact texts.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/byte_fields.h"
#include "common/base/concat.h"
#include "common/json/scan.h"
#include "gtest/gtest.h"
#include "protocol/client_fields.h"
#include "protocol/reply_codec.h"
#include "protocol/request_codec.h"

namespace tidemark::protocol {

using json::Checked;
using json::Json;
using json::JsonScan;
using json::ParseJson;
using json::Problem;
using json::ScanJson;

namespace {

TEST(RequestText, IsReadAsTheSameRequest) {
  for (
      const std::string_view text : {
          R"({"type": "echo", "echo": [1, {"a": null}]})",
          R"({"type": "status"})",
          R"({"type": "read", "key": "x"})",
          (R"({"type": "write", "key": 1, "value": 2, )"
           R"("once": {"client": 3, "seq": 2, "key": "00000000000000ab", "first_unanswered": 1}})"),
          R"({"type": "cas", "key": 1, "from": 2, "to": 3})",
          R"({"type": "cas", "key": 1, "from": 2, "to": 3, "create_if_not_exists": true})",
          R"({"type": "delete", "key": 1})",
          R"({"type": "txn", "txn": [["r", 1, null], ["append", 2, 3]]})",
          R"({"type": "ryw_read", "key": 1, "last_write_index": 0, "prefer_follower": true})",
          (R"({"type": "ryw_read", "key": 1, "last_write_index": 7, "prefer_follower": false, )"
           R"("max_wait_ms": 0, "explain": true})"),
          R"({"type": "open"})",
          R"({"type": "fate", "write_id": {"writer": 9, "seq": 3, "tag": "00000000000000cd"}})",
          R"({"type": "members"})",
          R"({"type": "add_member", "node": "n4", "role": "learner", "peer": "a:1", "client": "a:2"})",
          R"({"type": "remove_member", "node": "n4", "changed_at": 9, "force": true})",
          R"({"type": "replace_member", "node": "n3", "by": "n4", "wait": true})",
          R"({"type": "promote", "node": "n4"})",
          R"({"type": "demote", "node": "n4"})",
          R"({"type": "transfer_leader", "to": "n2"})",
          R"({"type": "read", "key": "x", "meta": true})",
          R"({"type": "write", "key": 1, "value": 2, "if_index": 0, "ttl_ms": 5})",
          R"({"type": "write", "key": 1, "value": 2, "if_exists": true})",
          R"({"type": "delete", "key": 1, "if_index": 4, "if_stamp": "000000ab"})",
          R"({"type": "txn", "txn": [["if_index", 1, 7]]})",
          (R"({"type": "scan", "start": "a", "end": "b", "after": "a1", "limit": 5, "reverse": true, )"
           R"("last_write_index": 3, "max_staleness_ms": 9, "if_behind": "fail"})"),
          R"({"type": "changes", "prefix": "", "since": {}, "last_write_index": 0, "max_wait_ms": 7})",
      }) {
    const std::optional<JsonScan> scan = ScanJson(text, 8);
    Problem problem;
    const Checked body(scan.value().root(), &problem);
    const RequestType* const type =
        FindRequestType(body.Field("type").Text(), RequestSource::kClientConnection);
    ASSERT_NE(type, nullptr) << text;
    EXPECT_EQ(FormatRequestBody(DecodeClientRequest(*type, body, "", 1).body), text);
    EXPECT_EQ(problem.text, "");
  }
}

RequestBody DecodedBody(std::string_view text, Problem* problem) {
  const std::optional<JsonScan> scan = ScanJson(text, 8);
  const Checked body(scan.value().root(), problem);
  const RequestType* const type =
      FindRequestType(body.Field("type").Text(), RequestSource::kClientConnection);
  return DecodeClientRequest(*type, body, "", 1).body;
}

TEST(DecodeClientRequest, TakesLinearizableForABoundOfZero) {
  Problem problem;
  for (const std::string_view seen : {"", R"(, "session": {}, "max_staleness_ms": 9)"}) {
    const RequestBody read = DecodedBody(
        Concat(R"({"type": "ryw_read", "key": 1, "linearizable": true)", seen, "}"), &problem);
    EXPECT_EQ(std::get<RywReadRequest>(read).bounds.max_staleness, Duration());
  }
  EXPECT_EQ(problem.text, "");
}

TEST(DecodeClientRequest, RefusesWhatWouldNotMeanWhatItSeemsTo) {
  for (const auto& [text, field] : std::vector<std::pair<std::string_view, std::string_view>>{
           {R"({"type": "write", "key": 1, "value": 2, "if_exists": false})", "if_exists"},
           {R"({"type": "scan", "prefix": "a", "after": null})", "after"},
           {R"({"type": "changes", "start": "a"})", "start"}}) {
    Problem problem;
    DecodedBody(text, &problem);
    EXPECT_NE(problem.text.find(field), std::string::npos) << text;
  }
}

std::optional<Reply> ReplyWith(std::string_view fields) {
  return ParseReply(*ParseJson(Concat("{", fields, "}")));
}

TEST(ReadReply, TakesWhatItKnowsOfALaterRelease) {
  const auto read = ReplyWith(R"("type": "ryw_read_ok", "value": 1, "mod_index": 4,
      "served_by": "n1", "reason": "new", "explain": {"decision": "new"})");
  EXPECT_TRUE(read.value().body == ReplyBody(RywReadOk{"1", ServedByLeader{"n1"}}));
  EXPECT_FALSE(read->explanation);
  const auto error = ReplyWith(R"("type": "error", "code": 40, "text": "why", "reason": "new",
      "limit": "new", "limit_bytes": 5, "leader": "n2")");
  const Error expected{.code = ErrorCode{40}, .text = "why", .leader = "n2"};
  EXPECT_TRUE(error.value().body == ReplyBody(expected));
  const auto fate =
      ReplyWith(R"("type": "fate_ok", "outcome": "refused", "code": 22, "reason": "new")");
  EXPECT_EQ(std::get<FateOk>(fate.value().body).fate.refusal, WriteFate::Refusal::kNone);
}

TEST(ReadReply, DoesNotGuessWhatHasHappened) {
  for (const std::string_view fields :
       {"", R"("type": "ok")", R"("type": "read_ok")", R"("type": "fate_ok")",
        R"("type": "fate_ok", "outcome": "new")", R"("type": "open_ok", "client": 3, "key": "ab")",
        R"("type": "txn_ok", "txn": [["r", 1]])"}) {
    EXPECT_FALSE(ReplyWith(fields)) << fields;
  }
  EXPECT_FALSE(ParseReply(Json::Array()));
}

TEST(ReadReply, TakesNoPartOfASession) {
  for (const std::string_view session :
       {"{}", "null", R"({"cluster": "9f3a1c20", "index": 12, "term": 2})",
        R"({"cluster": "9f3a1c20", "index": "12", "term": 2, "stamp": "5be1c09a"})",
        R"({"cluster": 9, "index": 12, "term": 2, "stamp": "5be1c09a"})",
        R"({"cluster": "9f3a1c20", "index": 12.0, "term": 2, "stamp": "5be1c09a"})"}) {
    const auto reply = ReplyWith(Concat(R"("type": "write_ok", "session": )", session));
    EXPECT_EQ(reply.value().session, std::nullopt) << session;
  }
}

// A struct with one field that has got two more.
struct Widened {
  uint64_t count = 0;
  std::optional<uint64_t> first;
  std::optional<Duration> second;
  bool operator==(const Widened&) const = default;
};

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Widened> widened) {
  visit.Count("count", widened.count);
  DescribeAdded(visit, "first", widened.first, AsCount{});
  DescribeAdded(visit, "second", widened.second, AsMillis{});
}

std::string BytesOfRows(const std::vector<Widened>& rows) {
  std::string bytes;
  ByteWriter out(&bytes);
  ByteFieldWriter(&out).Rows("rows", rows);
  return bytes;
}

TEST(AddedField, TakesNoByteIfItIsAbsent) {
  EXPECT_EQ(BytesOfRows({{7}}), std::string("\1\0\0\0\7\0\0\0\0\0\0\0", 12));
}

TEST(AddedField, IsReadWhereItWasWritten) {
  const std::vector<Widened> rows = {
      {1}, {kMaxCount, 0}, {3, {}, Duration{-1}}, {4, 5, Duration{6}}, {kMaxCount}};
  const std::string bytes = BytesOfRows(rows);
  ByteReader in(bytes);
  std::vector<Widened> read;
  ByteFieldReader(&in).Rows("rows", read);
  EXPECT_TRUE(in.Finish().ok());
  EXPECT_TRUE(read == rows);
}

}  // namespace
}  // namespace tidemark::protocol
