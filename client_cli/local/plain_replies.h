// Turns the replies of plain nodes into the form that the client library reads. The library is
// strict, but a plain node prints whatever its JSON library makes of a field that was never set.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_PLAIN_REPLIES_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_PLAIN_REPLIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/json/json.h"

namespace tidemark::cli {

class PlainReplies {
 public:
  void OnRequest(const json::Json& body);
  // Returns nullopt for a type of reply that only Tidemark's nodes have.
  std::optional<json::Json> Normalize(json::Json body);

 private:
  struct Request {
    std::string key;
    bool has_value = false;
  };

  bool MeansIndexZero(const Request& read, const json::Json& reply) const;

  std::map<uint64_t, Request> unanswered_;  // by msg_id
  bool has_written_ = false;
  std::set<std::string> written_keys_;  // those that must have a value now
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_PLAIN_REPLIES_H_
