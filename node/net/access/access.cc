#include "node/net/access/access.h"

#include <algorithm>
#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::net {
namespace {

constexpr std::string_view kUriPrefix = "tidemark:access/";
constexpr Access kAccessLevels[] = {Access::kNone, Access::kRead, Access::kWrite, Access::kAdmin};

}  // namespace

std::string_view NameOf(Access access) {
  switch (access) {
    case Access::kNone:
      return "none";
    case Access::kRead:
      return "read";
    case Access::kWrite:
      return "write";
    case Access::kAdmin:
      return "admin";
  }
  return "";
}

std::optional<Access> ParseAccess(std::string_view name) {
  for (const Access access : kAccessLevels) {
    if (NameOf(access) == name) return access;
  }
  return std::nullopt;
}

Access RequiredAccess(const protocol::RequestBody& request) {
  return std::visit(
      Overloaded{[](const protocol::ReadRequest&) { return Access::kRead; },
                 [](const protocol::WriteRequest& write) {
                   return std::holds_alternative<protocol::ChangeMember>(write.operation) ||
                                  std::holds_alternative<protocol::SetLimit>(write.operation)
                              ? Access::kAdmin
                              : Access::kWrite;
                 },
                 [](const protocol::RywReadRequest&) { return Access::kRead; },
                 [](const protocol::StatusRequest&) { return Access::kRead; },
                 [](const protocol::EchoRequest&) { return Access::kRead; },
                 [](const protocol::TransferRequest&) { return Access::kAdmin; },
                 [](const protocol::MembersRequest&) { return Access::kRead; },
                 [](const protocol::ScanRequest&) { return Access::kRead; },
                 [](const protocol::ChangesRequest&) { return Access::kRead; },
                 [](const protocol::FeedRequest&) { return Access::kRead; },
                 [](const protocol::BackupRequest&) { return Access::kAdmin; }},
      request);
}

Access AccessOfCertificate(const std::vector<std::string>& uris) {
  Access highest = Access::kNone;
  for (const std::string& uri : uris) {
    if (!uri.starts_with(kUriPrefix)) continue;
    const std::optional<Access> access =
        ParseAccess(std::string_view(uri).substr(kUriPrefix.size()));
    highest = std::max(highest, access.value_or(Access::kNone));
  }
  return highest;
}

}  // namespace tidemark::net
