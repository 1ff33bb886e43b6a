#include "cluster/service.h"

#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

// Returns the body of the answer to a request without its msg_id.
std::string Asked(Service* service, const std::string& request) {
  const std::optional<std::string> answer = service->HandleLine(
      Concat(R"({"src": "n1", "dest": "lin-kv", "body": {"msg_id": 7, )", request, "}}"));
  const std::string begin = R"({"src": "lin-kv", "dest": "n1", "body": {"type": )";
  const std::string end = R"(, "in_reply_to": 7}})";
  if (!answer || !answer->starts_with(begin) || !answer->ends_with(end)) return "no answer";
  return answer->substr(begin.size(), answer->size() - begin.size() - end.size());
}

TEST(Service, KeepsValues) {
  Service service;
  const std::string read = R"("type": "read", "key": {"b": 1, "a": 2})";
  EXPECT_EQ(Asked(&service, read), R"("error", "code": 20, "text": "key does not exist")");
  EXPECT_EQ(Asked(&service, R"("type": "write", "key": {"a": 2, "b": 1}, "value": [3])"),
            R"("write_ok")");
  EXPECT_EQ(Asked(&service, read), R"("read_ok", "value": [3])");
}

TEST(Service, ComparesValues) {
  Service service;
  const std::string cas = R"("type": "cas", "key": "x", "from": 1, "to": 2)";
  EXPECT_EQ(Asked(&service, cas), R"("error", "code": 20, "text": "key does not exist")");
  EXPECT_EQ(Asked(&service, cas + R"(, "create_if_not_exists": true)"), R"("cas_ok")");
  EXPECT_EQ(Asked(&service, cas), R"("error", "code": 22, "text": "expected 1, but had 2")");
  EXPECT_EQ(Asked(&service, R"("type": "cas", "key": "x", "from": 2, "to": 1)"), R"("cas_ok")");
}

TEST(Service, TellsTimesAndWhatItDoesNotKnow) {
  Service service;
  EXPECT_EQ(Asked(&service, R"("type": "ts")"), R"("ts_ok", "ts": 0)");
  EXPECT_EQ(Asked(&service, R"("type": "ts")"), R"("ts_ok", "ts": 1)");
  EXPECT_EQ(Asked(&service, R"("type": "x")"),
            R"("error", "code": 10, "text": "there is no request x")");
  EXPECT_EQ(service.HandleLine("no message"), std::nullopt);
  EXPECT_EQ(service.HandleLine(R"({"src": "n1", "dest": "lin-kv", "body": {}})"), std::nullopt);
}

}  // namespace
}  // namespace tidemark::cluster
