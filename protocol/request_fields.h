// The descriptions (common/base/described.h) of clients' requests. Their JSON, as nodes read it and
// clients write it, and their bytes in recordings follow from these. The operations of a
// WriteRequest are in the log too, so command_fields.h describes them.
#ifndef TIDEMARK_PROTOCOL_REQUEST_FIELDS_H_
#define TIDEMARK_PROTOCOL_REQUEST_FIELDS_H_

#include <string_view>
#include <variant>

#include "common/base/described.h"
#include "protocol/client_fields.h"
#include "protocol/command_fields.h"
#include "protocol/requests.h"

namespace tidemark::server {

constexpr Word WordOf(const ReadRequest*) { return {1, "read"}; }
constexpr Word WordOf(const WriteRequest*) { return {2, "write"}; }
constexpr Word WordOf(const RywReadRequest*) { return {3, "ryw_read"}; }
constexpr Word WordOf(const StatusRequest*) { return {4, "status"}; }
constexpr Word WordOf(const EchoRequest*) { return {5, "echo"}; }
constexpr Word WordOf(const TransferRequest*) { return {6, "transfer_leader"}; }
constexpr Word WordOf(const MembersRequest*) { return {7, "members"}; }
inline constexpr Alternatives<RequestBody> kRequests([](const auto* request) {
  return WordOf(request);
});

// The `type` of a request or an operation. Each kind of change of the members has its own.
constexpr std::string_view TypeOf(const auto* part) { return WordOf(part).name; }
constexpr std::string_view TypeOf(const kv::OpenClient*) { return "open"; }
constexpr std::string_view TypeOf(kv::ChangeMember::Kind kind) {
  switch (kind) {
    case kv::ChangeMember::Kind::kAdd:
      return "add_member";
    case kv::ChangeMember::Kind::kRemove:
      return "remove_member";
    case kv::ChangeMember::Kind::kReplace:
      return "replace_member";
    case kv::ChangeMember::Kind::kPromote:
      return "promote";
    case kv::ChangeMember::Kind::kDemote:
      return "demote";
  }
  return "";
}
constexpr std::string_view TypeOf(const kv::ChangeMember* change) { return TypeOf(change->kind); }
inline std::string_view TypeOf(const WriteRequest* write) {
  return std::visit([](const auto& operation) { return TypeOf(&operation); }, write->operation);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ReadRequest> read) {
  auto& [key] = read;
  visit.Value("key", key);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, WriteRequest> write) {
  auto& [operation, once, wait] = write;
  if constexpr (OfClients<Visitor>) {  // the type has said which operation it is
    std::visit([&visit](auto& part) { Describe(visit, part); }, operation);
    if (std::holds_alternative<kv::OpenClient>(operation)) return;
    if (std::holds_alternative<kv::Fate>(operation)) return;
  } else {
    DescribeAlternative(visit, "operation", operation, kv::kOperations);
    if (std::holds_alternative<kv::OpenWriter>(operation)) {
      visit.Refuse("operation", "one that clients can ask for");
    }
  }
  DescribeOptional(visit, "once", once, AsObject{});
  if (!OfClients<Visitor> || std::holds_alternative<kv::ChangeMember>(operation)) {
    DescribeFlag(visit, "wait", wait);
  }
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, RywReadRequest> read) {
  auto& [key, last_write_index, prefer_follower, max_wait, explain] = read;
  visit.Value("key", key);
  // A session says what the client has seen, too.
  if (Says(visit, "last_write_index", true) || !Says(visit, "session", false)) {
    visit.Count("last_write_index", last_write_index);
  }
  // A client that sends a ryw_read wants followers to serve it, unless it says otherwise.
  if constexpr (Visitor::kFills) prefer_follower = true;
  if (Says(visit, "prefer_follower", true)) visit.Bool("prefer_follower", prefer_follower);
  DescribeOptional(visit, "max_wait_ms", max_wait, AsMillis{});
  DescribeFlag(visit, "explain", explain);
}

template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, StatusRequest> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, MembersRequest> /*no fields*/) {}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, EchoRequest> echo) {
  auto& [text] = echo;
  visit.Value("echo", text);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, TransferRequest> transfer) {
  auto& [to] = transfer;
  visit.OptionalText("to", to);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_PROTOCOL_REQUEST_FIELDS_H_
