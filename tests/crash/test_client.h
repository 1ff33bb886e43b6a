// Sends requests to real nodes and collects their answers.
#ifndef TIDEMARK_TESTS_CRASH_TEST_CLIENT_H_
#define TIDEMARK_TESTS_CRASH_TEST_CLIENT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/real_world.h"
#include "common/base/time.h"
#include "common/json/json.h"

namespace tidemark::crash {

// A single client. Its answers may be awaited in any order.
class TestClient {
 public:
  TestClient(cluster::RealWorld* world, Duration timeout) : world_(world), timeout_(timeout) {}

  // Sends a request. `body` includes the type, but not the msg_id, which is returned. A request to
  // a node that does not run gets no answer.
  int64_t Send(const std::string& node, std::vector<json::Json::Member> body);
  // Waits for the answer and returns its body. Errors: Unavailable if none came in time or the node
  // has ended.
  absl::StatusOr<json::Json> AwaitReply(int64_t msg_id);
  absl::StatusOr<json::Json> Ask(const std::string& node, std::vector<json::Json::Member> body) {
    return AwaitReply(Send(node, std::move(body)));
  }
  // Waits until `node` has ended by itself; answers that it sent before are available from
  // TakeReply. Errors: Unavailable if it does not end in time.
  absl::StatusOr<cluster::ExitStatus> AwaitExit(const std::string& node);
  // Returns the answer if it has come. Does not wait.
  std::optional<json::Json> TakeReply(int64_t msg_id);
  // Lets time pass until something is seen, but at most for `duration`.
  void PollFor(Duration duration);

 private:
  cluster::RealWorld* const world_;
  const Duration timeout_;
  int64_t last_msg_id_ = 0;
  std::map<int64_t, std::string> nodes_by_msg_id_;  // the node that was asked
  std::map<int64_t, json::Json> replies_;
  std::map<std::string, cluster::ExitStatus> exit_statuses_;
};

// --- Bodies ---

// Return the bodies of requests.
std::vector<json::Json::Member> WriteBody(const std::string& key, const std::string& value);
std::vector<json::Json::Member> ReadBody(const std::string& key);
std::vector<json::Json::Member> StatusBody();

std::string TypeOf(const json::Json& body);
// Return the value of a member; -1 or "" if it is no integer or no string.
int64_t IntegerMember(const json::Json& body, const std::string& member);
std::string StringMember(const json::Json& body, const std::string& member);

}  // namespace tidemark::crash

#endif  // TIDEMARK_TESTS_CRASH_TEST_CLIENT_H_
