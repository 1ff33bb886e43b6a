#include "node/host/exit_status.h"

#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/assert.h"

namespace tidemark::host {
namespace {

constexpr char kExitStatusPayloadUrl[] = "tidemark/exit-status";

}  // namespace

absl::Status WithExitStatus(ExitStatus exit_status, absl::Status error) {
  TM_ASSERT(!error.ok());
  error.SetPayload(kExitStatusPayloadUrl,
                   absl::Cord(std::string(1, static_cast<char>(exit_status))));
  return error;
}

ExitStatus ExitStatusOf(const absl::Status& error) {
  TM_ASSERT(!error.ok());
  const auto payload = error.GetPayload(kExitStatusPayloadUrl);
  return payload ? static_cast<ExitStatus>((*payload)[0]) : kExitStorage;
}

}  // namespace tidemark::host
