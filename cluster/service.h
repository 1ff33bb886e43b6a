// The services that Maelstrom offers to nodes: a key-value store and a source of timestamps.
#ifndef TIDEMARK_CLUSTER_SERVICE_H_
#define TIDEMARK_CLUSTER_SERVICE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/json.h"

namespace tidemark::cluster {

// Returns whether Maelstrom has a service with this name: lin-kv, seq-kv, lww-kv or lin-tso.
bool IsServiceName(std::string_view name);

// One Maelstrom service. It is always linearizable, which satisfies the weaker services' guarantees
// too.
class Service {
 public:
  // Returns the whole reply message for the request `line`, or nullopt if `line` is not a request.
  std::optional<std::string> HandleLine(std::string_view line);

 private:
  json::Json HandleRequest(const json::Json& request);
  json::Json CompareAndSet(const json::Json& request);

  std::map<std::string, json::Json> values_;  // by the canonical text of the key
  int64_t next_timestamp_ = 0;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_SERVICE_H_
