// Normalizes replies from third-party nodes for the strict client library. Such nodes may print
// arbitrary defaults for unset fields.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_THIRD_PARTY_REPLY_NORMALIZER_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_THIRD_PARTY_REPLY_NORMALIZER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/json/json.h"

namespace tidemark::cli {

class ThirdPartyReplyNormalizer {
 public:
  void OnRequest(const json::Json& body);
  // Returns the reply in the form that the client library reads. Returns nullopt unless its type is
  // read_ok, ryw_read_ok, write_ok, cas_ok, delete_ok or error.
  std::optional<json::Json> Normalize(json::Json body);

 private:
  struct PendingRequest {
    std::string key;
    bool has_value = false;
  };

  bool IsZeroIndexGenuine(const PendingRequest& read, const json::Json& reply) const;

  std::map<uint64_t, PendingRequest> requests_by_msg_id_;
  bool has_written_ = false;
  std::set<std::string> written_keys_;  // keys that must currently have a value
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_THIRD_PARTY_REPLY_NORMALIZER_H_
