// Converts a CallResult to the library's public result types, with human-readable error texts.
#ifndef TIDEMARK_CLIENT_RESULTS_H_
#define TIDEMARK_CLIENT_RESULTS_H_

#include <cstdint>
#include <optional>
#include <variant>

#include "client/client.h"
#include "client/core.h"
#include "client/describe.h"

namespace tidemark::client {

WriteResult ToWriteResult(const CallResult& result, const EndpointNames& endpoint_names);
ReadResult ToReadResult(CallResult&& result, const EndpointNames& endpoint_names);
FateResult ToFateResult(const CallResult& result, const EndpointNames& endpoint_names);
MembersResult ToMembersResult(const CallResult& result, const EndpointNames& endpoint_names);
TransferResult ToTransferResult(const CallResult& result, const EndpointNames& endpoint_names);
ScanResult ToScanResult(const CallResult& result, const EndpointNames& endpoint_names);
BatchReadResult ToBatchReadResult(const CallResult& result, const EndpointNames& endpoint_names);
ChangesResult ToChangesResult(const CallResult& result, const EndpointNames& endpoint_names);

// One page of a count. `next` and `index` mean the same as in ScanOk.
struct CountPage {
  uint64_t count = 0;
  std::optional<Json> next;
  uint64_t index = 0;
};
using CountPageResult = std::variant<CountPage, Failure>;
CountPageResult ToCountPageResult(const CallResult& result, const EndpointNames& endpoint_names);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_RESULTS_H_
