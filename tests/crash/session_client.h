// A client with one session. Only this client appends to its lists, so it knows what they must
// contain: everything that was acknowledged, in order; possibly what was not answered; and nothing
// twice.
#ifndef TIDEMARK_TESTS_CRASH_SESSION_CLIENT_H_
#define TIDEMARK_TESTS_CRASH_SESSION_CLIENT_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "common/json/json.h"

namespace tidemark::crash {

class SessionClient {
 public:
  SessionClient(int number, uint64_t seed);

  const std::string& name() const { return name_; }
  // True if a request to the node `pending_node()` is under way.
  bool is_waiting() const { return !pending_node_.empty(); }
  const std::string& pending_node() const { return pending_node_; }
  uint64_t acked_writes() const { return acked_writes_; }

  // Returns the next request as a message for `node`. REQUIRES: not is_waiting().
  std::string NextRequest(const std::string& node);
  // For the end of a run: returns a linearizable read of the next list at each call, and an empty
  // string after the last one.
  std::string NextFinalRead(const std::string& node);
  // Checks the body of an answer and remembers what it shows. Errors: DataLoss if something
  // acknowledged is missing or changed, or if the session went back.
  absl::Status HandleReply(const json::Json& body);
  // To be called when the node that was asked has died.
  void OnNodeDied();

 private:
  struct ExpectedList {
    std::vector<uint64_t> acknowledged;  // ascending
    std::set<uint64_t> indeterminate;    // may be in the list or not, and may still get into it
  };
  enum class RequestKind { kAppend, kRywRead, kRead, kDelete };

  std::string MakeAppend(const std::string& node);
  std::string MakeRead(RequestKind kind, uint64_t list_number, const std::string& node);
  std::string MakeDelete(const std::string& node);
  std::string KeyOf(uint64_t list_number) const;
  std::string MakeRequest(RequestKind kind, uint64_t list_number, const std::string& node,
                          std::vector<json::Json::Member> body);
  absl::Status HandleError(const json::Json& body);
  absl::Status UpdateSession(const json::Json& body);
  absl::Status CheckList(const json::Json& value) const;
  absl::Status ViolationError(const std::string& problem, const json::Json& actual) const;

  const std::string name_;
  Random random_;
  json::Json session_ = json::Json::Object();
  int64_t session_index_ = 0;
  std::map<uint64_t, ExpectedList> lists_;  // by number; the last one is appended to
  uint64_t last_list_number_ = 1;
  uint64_t last_value_ = 0;
  uint64_t next_list_to_check_ = 0;
  uint64_t acked_writes_ = 0;

  // The request that is under way.
  std::string pending_node_;
  RequestKind pending_kind_ = RequestKind::kAppend;
  uint64_t pending_list_number_ = 0;
  int64_t msg_id_ = 0;
};

}  // namespace tidemark::crash

#endif  // TIDEMARK_TESTS_CRASH_SESSION_CLIENT_H_
