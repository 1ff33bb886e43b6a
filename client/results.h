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

WriteResult ToWriteResult(const CallResult& result, const EndpointWords& words);
ReadResult ToReadResult(const CallResult& result, const EndpointWords& words);
FateResult ToFateResult(const CallResult& result, const EndpointWords& words);
MembersResult ToMembersResult(const CallResult& result, const EndpointWords& words);
TransferResult ToTransferResult(const CallResult& result, const EndpointWords& words);
ScanResult ToScanResult(const CallResult& result, const EndpointWords& words);
BatchReadResult ToBatchReadResult(const CallResult& result, const EndpointWords& words);
ChangesResult ToChangesResult(const CallResult& result, const EndpointWords& words);

// One page of a count. `next` and `index` mean the same as in ScanOk.
struct Counted {
  uint64_t count = 0;
  std::optional<Json> next;
  uint64_t index = 0;
};
using CountedResult = std::variant<Counted, Failure>;
CountedResult ToCountedResult(const CallResult& result, const EndpointWords& words);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_RESULTS_H_
