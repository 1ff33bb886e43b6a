// The descriptions (common/base/described.h) of clients' requests, which define their binary form
// in recordings. On the way to a node, requests are JSON (protocol/request_codec.h).
#ifndef TIDEMARK_NODE_RECORDING_REQUEST_FIELDS_H_
#define TIDEMARK_NODE_RECORDING_REQUEST_FIELDS_H_

#include <cstdint>
#include <string_view>
#include <variant>

#include "common/base/described.h"
#include "common/base/time.h"
#include "protocol/command_fields.h"
#include "protocol/requests.h"

namespace tidemark {

// A number that may be negative.
template <typename Visitor>
void DescribeSigned(Visitor& visit, std::string_view name, Given<Visitor, int64_t> number) {
  auto bits = static_cast<uint64_t>(number);
  visit.Bits(name, bits);
  if constexpr (Visitor::kFills) number = static_cast<int64_t>(bits);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Duration> duration) {
  auto& [us] = duration;
  DescribeSigned(visit, "us", us);
}

}  // namespace tidemark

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

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ReadRequest> read) {
  auto& [key] = read;
  visit.Value("key", key);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, WriteRequest> write) {
  auto& [operation, once, wait] = write;
  DescribeAlternative(visit, "operation", operation, kv::kOperations);
  if (std::holds_alternative<kv::OpenWriter>(operation)) {
    visit.Refuse("operation", "one that clients can ask for");
  }
  visit.OptionalObject("once", once);
  visit.Bool("wait", wait);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, RywReadRequest> read) {
  auto& [key, last_write_index, prefer_follower, max_wait, explain] = read;
  visit.Value("key", key);
  visit.Count("last_write_index", last_write_index);
  visit.Bool("prefer_follower", prefer_follower);
  visit.OptionalObject("max_wait", max_wait);
  visit.Bool("explain", explain);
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

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ClientRef> ref) {
  auto& [client, request, in_session] = ref;
  visit.OptionalText("client", client);
  DescribeSigned(visit, "request", request);
  visit.Bool("in_session", in_session);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ClientRequest> request) {
  auto& [from, body, session] = request;
  visit.Object("from", from);
  DescribeAlternative(visit, "type", body, kRequests);
  visit.OptionalObject("session", session);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_RECORDING_REQUEST_FIELDS_H_
