// The kinds of workload and of request.
#ifndef TIDEMARK_HARNESS_WORKLOAD_WORKLOAD_H_
#define TIDEMARK_HARNESS_WORKLOAD_WORKLOAD_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/json/json.h"
#include "harness/check/history.h"

namespace tidemark::workload {

enum class Workload : uint8_t { kRyw, kLinKv };

constexpr std::string_view NameOf(Workload workload) {
  switch (workload) {
    case Workload::kRyw:
      return "ryw";
    case Workload::kLinKv:
      return "lin-kv";
  }
  return "";
}

constexpr check::Function ReadFunctionOf(Workload workload) {
  return workload == Workload::kRyw ? check::Function::kRywRead : check::Function::kRead;
}

struct Request {
  check::Function function = check::Function::kRead;  // read, ryw_read, write, cas or delete
  json::Json key;
  json::Json value;  // the value to write, for a write or cas
  json::Json from;
  bool prefer_follower = true;
  std::optional<int64_t> msg_id = std::nullopt;     // nullopt: generate a new id
  std::optional<int64_t> min_index = std::nullopt;  // nullopt: that of the client's last write
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_WORKLOAD_H_
