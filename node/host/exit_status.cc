#include "node/host/exit_status.h"

#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/assert.h"

namespace tidemark::host {
namespace {

constexpr char kExitStatus[] = "tidemark/exit-status";

}  // namespace

absl::Status EndsWith(ExitStatus exit_status, absl::Status why) {
  TM_ASSERT(!why.ok());
  why.SetPayload(kExitStatus, absl::Cord(std::string(1, static_cast<char>(exit_status))));
  return why;
}

ExitStatus ExitStatusOf(const absl::Status& why) {
  TM_ASSERT(!why.ok());
  const auto output = why.GetPayload(kExitStatus);
  return output ? static_cast<ExitStatus>((*output)[0]) : kExitStorage;
}

}  // namespace tidemark::host
