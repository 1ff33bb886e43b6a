// A client with one session. Only this client appends to its lists, so it knows what they must
// contain: everything that was acknowledged, in order; possibly what was not answered; and nothing
// twice.
#ifndef TIDEMARK_VERIFICATION_CRASH_SESSION_CLIENT_H_
#define TIDEMARK_VERIFICATION_CRASH_SESSION_CLIENT_H_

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
  // True if a request to the node `asked()` is under way.
  bool waiting() const { return !asked_.empty(); }
  const std::string& asked() const { return asked_; }
  uint64_t acknowledged() const { return acknowledged_; }  // acknowledged writes

  // Returns the next request as a message for `node`. REQUIRES: not waiting().
  std::string Ask(const std::string& node);
  // For the end of a run: returns a linearizable read of the next list at each call, and an empty
  // string after the last one.
  std::string AskForNextList(const std::string& node);
  // Checks the body of an answer and remembers what it shows. Errors: DataLoss if something
  // acknowledged is missing or changed, or if the session went back.
  absl::Status Take(const json::Json& body);
  // To be called when the node that was asked has died.
  void Lost();

 private:
  struct List {
    std::vector<uint64_t> acknowledged;  // ascending
    std::set<uint64_t> open;             // may be in the list or not, and may still get into it
  };
  enum class Kind { kAppend, kRywRead, kRead, kDelete };

  std::string Append(const std::string& node);
  std::string Read(Kind kind, uint64_t list, const std::string& node);
  std::string Delete(const std::string& node);
  std::string KeyOf(uint64_t list) const;
  std::string Request(Kind kind, uint64_t list, const std::string& node,
                      std::vector<json::Json::Member> body);
  absl::Status TakeError(const json::Json& body);
  absl::Status TakeSession(const json::Json& body);
  absl::Status CheckList(const json::Json& value) const;
  absl::Status Violation(const std::string& what, const json::Json& seen) const;

  const std::string name_;
  Random random_;
  json::Json session_ = json::Json::Object();
  int64_t session_index_ = 0;
  std::map<uint64_t, List> lists_;  // by number; the last one is appended to
  uint64_t last_list_ = 1;
  uint64_t last_value_ = 0;
  uint64_t next_checked_ = 0;
  uint64_t acknowledged_ = 0;

  // The request that is under way.
  std::string asked_;
  Kind kind_ = Kind::kAppend;
  uint64_t list_ = 0;
  int64_t msg_id_ = 0;
};

}  // namespace tidemark::crash

#endif  // TIDEMARK_VERIFICATION_CRASH_SESSION_CLIENT_H_
