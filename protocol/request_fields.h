// The Describe functions (common/base/described.h) for clients' requests. They define both the JSON
// on the wire and the binary form in recordings. The operations of a WriteRequest also appear in
// the log, so they are in command_fields.h.
#ifndef TIDEMARK_PROTOCOL_REQUEST_FIELDS_H_
#define TIDEMARK_PROTOCOL_REQUEST_FIELDS_H_

#include <string_view>
#include <variant>

#include "common/base/described.h"
#include "common/base/overloaded.h"
#include "protocol/client_fields.h"
#include "protocol/command_fields.h"
#include "protocol/feed_fields.h"
#include "protocol/query_fields.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

constexpr CaseLabel LabelOf(const ReadRequest*) { return {1, "read"}; }
constexpr CaseLabel LabelOf(const WriteRequest*) { return {2, "write"}; }
constexpr CaseLabel LabelOf(const RywReadRequest*) { return {3, "ryw_read"}; }
constexpr CaseLabel LabelOf(const StatusRequest*) { return {4, "status"}; }
constexpr CaseLabel LabelOf(const EchoRequest*) { return {5, "echo"}; }
constexpr CaseLabel LabelOf(const TransferRequest*) { return {6, "transfer_leader"}; }
constexpr CaseLabel LabelOf(const MembersRequest*) { return {7, "members"}; }
constexpr CaseLabel LabelOf(const ScanRequest*) { return {8, "scan"}; }
constexpr CaseLabel LabelOf(const ChangesRequest*) { return {9, "changes"}; }
constexpr CaseLabel LabelOf(const BackupRequest*) { return {10, "backup"}; }
constexpr CaseLabel LabelOf(const FeedRequest*) { return {11, "feed"}; }
inline constexpr Alternatives<RequestBody> kRequests([](const auto* request) {
  return LabelOf(request);
});

// Returns the `type` of a request or operation. Each kind of membership change has its own type.
constexpr std::string_view TypeOf(const auto* part) { return LabelOf(part).name; }
constexpr std::string_view TypeOf(const RegisterClient*) { return "open"; }
constexpr std::string_view TypeOf(ChangeMember::Kind kind) {
  switch (kind) {
    case ChangeMember::Kind::kAdd:
      return "add_member";
    case ChangeMember::Kind::kRemove:
      return "remove_member";
    case ChangeMember::Kind::kReplace:
      return "replace_member";
    case ChangeMember::Kind::kPromote:
      return "promote";
    case ChangeMember::Kind::kDemote:
      return "demote";
  }
  return "";
}
constexpr std::string_view TypeOf(const ChangeMember* change) { return TypeOf(change->kind); }
inline constexpr std::string_view kBatchReadType = "batch_read";
constexpr std::string_view TypeOf(const ScanRequest* request) {
  const std::string_view scan_type = LabelOf(request).name;
  if (request == nullptr) return scan_type;
  return std::visit(Overloaded{[scan_type](const Scan&) { return scan_type; },
                               [](const BatchRead&) { return kBatchReadType; }},
                    request->selection);
}
inline std::string_view TypeOf(const WriteRequest* write) {
  return std::visit([](const auto& operation) { return TypeOf(&operation); }, write->operation);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadRequest> read) {
  auto& [key, meta] = read;
  visit.Value("key", key);
  DescribeAddedFlag(visit, "meta", meta);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriteRequest> write) {
  auto& [operation, client_write_id, wait_for_completion] = write;
  if constexpr (IsClientJson<Visitor>) {  // the request's `type` selects the operation
    std::visit([&visit](auto& batch_key) { Describe(visit, batch_key); }, operation);
    if (std::holds_alternative<RegisterClient>(operation)) return;
    if (std::holds_alternative<Fate>(operation)) return;
  } else {
    DescribeAlternative(visit, "operation", operation, kOperations);
    if (std::holds_alternative<RegisterWriter>(operation) ||
        std::holds_alternative<Tick>(operation)) {
      visit.Refuse("operation", "one that clients can ask for");
    }
  }
  DescribeOptional(visit, "once", client_write_id, AsObject{});
  if (!IsClientJson<Visitor> || std::holds_alternative<ChangeMember>(operation)) {
    DescribeFlag(visit, "wait", wait_for_completion);
  }
}

constexpr CaseLabel LabelOf(IfBehind choice) {
  switch (choice) {
    case IfBehind::kWait:
      return {1, "wait"};
    case IfBehind::kRedirect:
      return {2, "redirect"};
    case IfBehind::kFail:
      return {3, "fail"};
  }
  return {};
}
inline constexpr Cases<IfBehind> kIfBehind(LabelOf);

struct AsMaxAge {
  template <typename Visitor>
  void operator()(Visitor& visit, std::string_view name, FieldRef<Visitor, Duration> age) const {
    if constexpr (IsClientJson<Visitor>) {
      if (visit.Word(name, "any", age == kAnyAge)) {
        if constexpr (Visitor::kFills) age = kAnyAge;
        return;
      }
    }
    AsMillis{0, kMaxTtlMs}(visit, name, age);
  }
};

// The fields of ReadBounds are inlined into the read request. Replies use DescribeEchoedBounds
// instead.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadBounds> bounds) {
  auto& [max_staleness, if_behind, stale_if_error, stale] = bounds;
  DescribeAdded(visit, "max_staleness_ms", max_staleness, AsMillis{});
  DescribeAdded(visit, "if_behind", if_behind,
                [](auto& fields, std::string_view name, auto& choice) {
                  DescribeCase(fields, name, choice, kIfBehind);
                });
  DescribeAdded(visit, "stale_if_error_ms", stale_if_error, AsMaxAge{});
}

// Parses a client's `linearizable` flag, which is shorthand for a max_staleness of zero. Returns
// `by_default` if the flag is absent, or if `visit` is not reading client JSON.
template <typename Visitor>
bool ReadLinearizableFlag([[maybe_unused]] Visitor& visit, bool by_default) {
  if constexpr (IsClientJson<Visitor> && Visitor::kFills) {
    DescribeFlag(visit, "linearizable", by_default);
  }
  return by_default;
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RywReadRequest> read) {
  auto& [key, last_write_index, prefer_follower, max_wait, explain, meta, bounds] = read;
  visit.Value("key", key);
  const bool linearizable = ReadLinearizableFlag(visit, /*by_default=*/false);
  // `last_write_index` is required, unless a session or a staleness bound says what the read must
  // include.
  if (IncludesField(visit, "last_write_index", true) ||
      !(IncludesField(visit, "session", false) || IncludesField(visit, "max_staleness_ms", false) ||
        linearizable)) {
    visit.Count("last_write_index", last_write_index);
  }
  // For a ryw_read, `prefer_follower` defaults to true.
  if constexpr (Visitor::kFills) prefer_follower = true;
  if (IncludesField(visit, "prefer_follower", true)) visit.Bool("prefer_follower", prefer_follower);
  DescribeOptional(visit, "max_wait_ms", max_wait, AsMillis{});
  DescribeFlag(visit, "explain", explain);
  DescribeAddedFlag(visit, "meta", meta);
  Describe(visit, bounds);
  if constexpr (Visitor::kFills) {
    if (linearizable) bounds.max_staleness = Duration();
  }
}

// Serializes the freshness requirements of a scan or `changes` request. If the client gives none,
// the read is linearizable, so that a forgotten field costs time but not correctness.
template <typename Visitor>
void DescribeFreshness(Visitor& visit, FieldRef<Visitor, Index> last_write_index,
                       FieldRef<Visitor, ReadBounds> bounds,
                       [[maybe_unused]] bool has_position = false) {
  const bool has_index = IncludesField(visit, "last_write_index", true);
  if (has_index) visit.Count("last_write_index", last_write_index);
  Describe(visit, bounds);
  if constexpr (IsClientJson<Visitor> && Visitor::kFills) {
    const bool has_requirement =
        has_index || has_position || bounds.max_staleness || visit.Has("session", false);
    if (ReadLinearizableFlag(visit, /*by_default=*/!has_requirement)) {
      bounds.max_staleness = Duration();
    }
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ScanRequest> request) {
  auto& [selection, last_write_index, prefer_follower, max_wait, explain, bounds] = request;
  Describe(visit, selection);
  DescribeFreshness(visit, last_write_index, bounds);
  if (IncludesField(visit, "prefer_follower", !prefer_follower)) {
    visit.Bool("prefer_follower", prefer_follower);
  }
  DescribeOptional(visit, "max_wait_ms", max_wait, AsMillis{});
  DescribeFlag(visit, "explain", explain);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ChangesRequest> request) {
  auto& [watch, last_write_index, max_wait, bounds] = request;
  Describe(visit, watch);
  DescribeFreshness(visit, last_write_index, bounds, watch.since.has_value());
  if (IncludesField(visit, "max_wait_ms", max_wait.us != 0)) {
    AsMillis{}(visit, "max_wait_ms", max_wait);
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, StatusRequest> status) {
  auto& [meta] = status;
  DescribeAddedFlag(visit, "meta", meta);
}

template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, MembersRequest> /*no fields*/) {}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, BackupRequest> backup) {
  auto& [checksum, offset] = backup;
  DescribeOptional(visit, "checksum", checksum, AsBits{});
  if (IncludesField(visit, "offset", offset != 0)) visit.Count("offset", offset);
  if (offset != 0 && !checksum) visit.Refuse("offset", "0 without a checksum");
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, EchoRequest> echo) {
  auto& [text] = echo;
  visit.Value("echo", text);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TransferRequest> transfer) {
  auto& [to] = transfer;
  visit.OptionalText("to", to);
}

// This and the next function serialize a whole request, for recordings of a node's inputs.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ClientRef> ref) {
  auto& [client, msg_id, has_session] = ref;
  visit.OptionalText("client", client);
  AsSigned{}(visit, "request", msg_id);
  visit.Bool("in_session", has_session);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ClientRequest> request) {
  auto& [from, body, session, accept_restored, seen_index, replica_hops, replica_timeout] = request;
  visit.Object("from", from);
  DescribeAlternative(visit, "type", body, kRequests);
  visit.OptionalObject("session", session);
  DescribeAddedFlag(visit, "accept_restored", accept_restored);
  DescribeAdded(visit, "seen_index", seen_index, AsCount{});
  if (visit.Has("replica_hops", replica_hops != 0)) visit.Count("replica_hops", replica_hops, 1);
  if (visit.Has("replica_timeout_ms", replica_timeout.us != 0)) {
    AsMillis{}(visit, "replica_timeout_ms", replica_timeout);
  }
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REQUEST_FIELDS_H_
