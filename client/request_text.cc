#include "client/request_text.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>
#include <variant>

#include "client/token.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/excerpt.h"
#include "protocol/command_fields.h"
#include "protocol/request_codec.h"
#include "protocol/requests.h"

namespace tidemark::client {
namespace {

std::optional<Duration> ToDuration(std::optional<std::chrono::milliseconds> duration) {
  constexpr int64_t kMaxMs = INT64_MAX / 1000;  // avoids overflow; nodes have lower limits
  if (!duration) return std::nullopt;
  return Duration::Millis(std::clamp<int64_t>(duration->count(), -kMaxMs, kMaxMs));
}

std::optional<protocol::IfBehind> ToProtocolIfBehind(std::optional<IfBehind> choice) {
  if (!choice) return std::nullopt;
  switch (*choice) {
    case IfBehind::kWait:
      break;
    case IfBehind::kRedirect:
      return protocol::IfBehind::kRedirect;
    case IfBehind::kFail:
      return protocol::IfBehind::kFail;
  }
  return protocol::IfBehind::kWait;
}

protocol::ReadBounds ReadBoundsOf(const auto& read) {
  return {ToDuration(read.max_staleness), ToProtocolIfBehind(read.if_behind)};
}

template <typename Key>
std::string JsonTextOrEmpty(const std::optional<Key>& key) {
  return key ? Json(*key).text() : "";
}

bool HasStalenessBound(const auto& read) {
  return read.max_staleness > std::chrono::milliseconds(0);
}

bool IsTokenRead(const auto& read) {
  return read.prefer_follower && read.max_staleness != std::chrono::milliseconds(0) &&
         read.if_behind != IfBehind::kRedirect;
}

Freshness FreshnessOf(const auto& read) {
  if (!read.max_staleness) return Freshness::kSession;
  return HasStalenessBound(read) ? Freshness::kUserBounded : Freshness::kLatest;
}

Freshness FreshnessOfRead(const RywRead* read) {
  if (read == nullptr) return Freshness::kLatest;
  return read->index ? Freshness::kUserBounded : FreshnessOf(*read);
}

protocol::ChangeMember::Kind ToProtocolChangeKind(ChangeMember::Kind kind) {
  using Kind = protocol::ChangeMember::Kind;
  switch (kind) {
    case ChangeMember::Kind::kAdd:
      break;
    case ChangeMember::Kind::kRemove:
      return Kind::kRemove;
    case ChangeMember::Kind::kReplace:
      return Kind::kReplace;
    case ChangeMember::Kind::kPromote:
      return Kind::kPromote;
    case ChangeMember::Kind::kDemote:
      return Kind::kDemote;
  }
  return Kind::kAdd;
}

// Converts the library's write requests to protocol operations. Sets `*problem` if a request is
// invalid.
struct OperationConverter {
  std::string* request_error;

  protocol::Operation operator()(const Write& write) const {
    protocol::Write converted{write.key.text(), write.value.text(), {.index = write.if_index}};
    if (write.ttl) {
      converted.ttl_ms = static_cast<uint64_t>(write.ttl->count());
      if (write.ttl->count() < 1) *request_error = "ttl must be at least 1 ms";
    }
    return converted;
  }
  protocol::Operation operator()(const Cas& cas) const {
    return protocol::Cas{cas.key.text(), cas.from.text(), cas.to.text(), cas.create_if_not_exists};
  }
  protocol::Operation operator()(const Delete& deletion) const {
    return protocol::Delete{deletion.key.text(), {.index = deletion.if_index}};
  }
  protocol::Operation operator()(const Txn& txn) const {
    const auto names = protocol::kTxnOpKinds.words().names;
    protocol::Txn converted;
    for (const auto& [f, key, value] : txn.operations) {
      const auto found = std::ranges::find(names, f);
      if (found == names.end()) {
        *request_error = "an operation must be one of ";
        for (const std::string_view name : names) ConcatTo(request_error, "\"", name, "\", ");
        ConcatTo(request_error, "not ", json::Shortened(Json(f).text()));
        break;
      }
      converted.ops.push_back({protocol::kTxnOpKinds[static_cast<size_t>(found - names.begin())],
                               key.text(), f == "r" || f == "delete" ? "" : value.text()});
    }
    return converted;
  }
  protocol::Operation operator()(const ChangeMember& change) const {
    // Reject 0, which the protocol would interpret as "no condition".
    if (change.changed_at == 0U) *request_error = "changed_at must be at least 1";
    const MemberRole role = change.role == Role::kVoter ? MemberRole::kVoter : MemberRole::kLearner;
    return protocol::ChangeMember{ToProtocolChangeKind(change.kind),
                                  change.node,
                                  change.by,
                                  role,
                                  change.peer_address,
                                  change.client_address,
                                  change.changed_at.value_or(0),
                                  change.force};
  }
};

protocol::RequestBody ToRequest(const Read& read, const SessionState& /*session*/) {
  return protocol::ReadRequest{read.key.text(), read.meta};
}

protocol::RequestBody ToRequest(const RywRead& read, const SessionState& session) {
  const Index index(read.index.value_or(session.last_write_index()));
  return protocol::RywReadRequest{read.key.text(),           index,        read.prefer_follower,
                                  ToDuration(read.max_wait), read.explain, read.meta,
                                  ReadBoundsOf(read)};
}

Call MakeScanCall(const Scan& scan, bool count_only, SessionState* session) {
  const protocol::ScanRequest request{
      .selection = protocol::Scan{.prefix = JsonTextOrEmpty(scan.prefix),
                                  .start = JsonTextOrEmpty(scan.start),
                                  .end = JsonTextOrEmpty(scan.end),
                                  .after = JsonTextOrEmpty(scan.after),
                                  .limit = count_only ? protocol::kDefaultPageLimit : scan.limit,
                                  .reverse = scan.reverse,
                                  .keys_only = scan.keys_only && !count_only,
                                  .count_only = count_only,
                                  .meta = scan.meta && !count_only},
      .last_write_index = Index(session->last_write_index()),
      .prefer_follower = scan.prefer_follower,
      .max_wait = ToDuration(scan.max_wait),
      .bounds = ReadBoundsOf(scan)};
  return {.body = protocol::FormatRequestBody(request),
          .session = session,
          .has_staleness_bound = HasStalenessBound(scan),
          .freshness = FreshnessOf(scan)};
}

// Parses the log position from which a watch starts. It has the format of a single session token;
// several tokens are an error.
std::optional<Token> ParseSincePosition(const std::string& text, std::string* request_error) {
  if (text.empty()) return std::nullopt;
  const absl::StatusOr<SessionPosition> position = ParseToken(text);
  if (position.ok() && position->tokens.size() == 1) return position->tokens.front();
  *request_error =
      Concat("since must be one token, such as a scan or the last changes gave: ",
             position.ok() ? "this text has several" : std::string(position.status().message()));
  return std::nullopt;
}

// Returns whether the read names an explicit index. Such a read sends no session token, but its
// reply still updates the session.
bool HasExplicitIndex(const ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return false; },
                               [](const RywRead& read) { return read.index.has_value(); }},
                    request);
}

// Adds `last_write_index` to `body` if the session has seen entries beyond its token's index. This
// lets a cluster notice that it has lost those entries.
void AddIndexIfBeyondToken(const SessionState* session, std::string* body) {
  const std::optional<SessionPosition> position =
      session == nullptr ? std::nullopt : session->position();
  if (!position || position->index == position->tokens.back().index) return;
  body->insert(body->size() - 1, Concat(R"(, "last_write_index": )", position->index));
}

}  // namespace

Txn MakeIncrementTxn(Json key, int64_t by, std::optional<std::chrono::milliseconds> ttl) {
  Txn txn{{{"add", key, by}}};
  if (ttl) txn.operations.push_back({"set_ttl_if_none", std::move(key), ttl->count()});
  return txn;
}

Call MakeCall(const WriteRequest& request, SessionState* session, bool wait) {
  Call call{.is_write = true, .session = session};
  call.body = protocol::FormatRequestBody(protocol::WriteRequest{
      std::visit(OperationConverter{&call.request_error}, request), {}, wait});
  AddIndexIfBeyondToken(session, &call.body);
  return call;
}

Call MakeCall(const ReadRequest& request, SessionState* session) {
  const auto convert = [session](const auto& read) { return ToRequest(read, *session); };
  std::string body = protocol::FormatRequestBody(std::visit(convert, request));
  if (std::holds_alternative<Read>(request)) AddIndexIfBeyondToken(session, &body);
  const auto* const ryw_read = std::get_if<RywRead>(&request);
  return {.body = std::move(body),
          .session = session,
          .sends_session_token = !HasExplicitIndex(request),
          .has_staleness_bound = ryw_read != nullptr && HasStalenessBound(*ryw_read),
          .is_token_read = ryw_read != nullptr && IsTokenRead(*ryw_read),
          .freshness = FreshnessOfRead(ryw_read)};
}

Call MakeCall(const BatchRead& request, SessionState* session) {
  if (request.keys.empty() || request.keys.size() > protocol::kMaxBatchKeys) {
    return {.request_error = Concat("a batch read takes from 1 to ", protocol::kMaxBatchKeys,
                                    " keys, not ", request.keys.size())};
  }
  protocol::BatchRead read{.meta = request.meta};
  for (const Json& key : request.keys) read.keys.push_back(key.text());
  protocol::ScanRequest batch{.selection = std::move(read),
                              .last_write_index = Index(session->last_write_index()),
                              .prefer_follower = request.prefer_follower,
                              .max_wait = ToDuration(request.max_wait),
                              .bounds = ReadBoundsOf(request)};
  return {.body = protocol::FormatRequestBody(std::move(batch)),
          .session = session,
          .has_staleness_bound = HasStalenessBound(request),
          .is_token_read = IsTokenRead(request),
          .freshness = FreshnessOf(request)};
}

Call MakeCall(const Scan& request, SessionState* session) {
  return MakeScanCall(request, /*count_only=*/false, session);
}

void RequireEarlierWrites(Call* call) {
  if (call->freshness != Freshness::kSession || call->session->is_caught_up()) return;
  // Nodes give a stale answer in an outage only to a read whose bound is above zero.
  call->has_staleness_bound = call->stale_if_error.has_value();
  call->body.insert(call->body.size() - 1,
                    Concat(R"(, "max_staleness_ms": )", call->has_staleness_bound ? 1 : 0));
  call->is_token_read = false;
  if (!call->has_staleness_bound) call->freshness = Freshness::kLatest;
}

Call MakeValueReleaseCall() {
  Call call = MakeCall(WriteRequest(Txn{}), nullptr);
  call.is_value_release = true;
  return call;
}

Call MakeCountCall(const Scan& request, SessionState* session) {
  return MakeScanCall(request, /*count_only=*/true, session);
}

Call MakeCall(const Changes& request, SessionState* session) {
  constexpr Duration kMaxWait = Duration::Millis(60'000);  // the longest that a node holds a poll
  Call call{.session = session,
            .has_since_position = !request.since.empty(),
            .freshness = FreshnessOf(request)};
  call.long_poll_time = std::clamp(ToDuration(request.max_wait).value_or(Duration{}), {}, kMaxWait);
  call.body = protocol::FormatRequestBody(protocol::ChangesRequest{
      .watch = {.key = JsonTextOrEmpty(request.key),
                .prefix = JsonTextOrEmpty(request.prefix),
                .since = ParseSincePosition(request.since, &call.request_error),
                .limit = request.limit,
                .keys_only = request.keys_only},
      .last_write_index = Index(session->last_write_index()),
      .bounds = ReadBoundsOf(request)});
  return call;
}

Call MakeCall(const Fate& request, SessionState* session) {
  const auto [writer, seq, tag] = request.write;
  std::string body =
      protocol::FormatRequestBody(protocol::WriteRequest{protocol::Fate{{writer, seq, tag}}});
  AddIndexIfBeyondToken(session, &body);
  return {.body = std::move(body), .fate_of_write = request.write, .session = session};
}

std::string SerializeRequest(const ListMembers& /*request*/) {
  return protocol::FormatRequestBody(protocol::MembersRequest{});
}

std::string SerializeRequest(const TransferLeader& request) {
  return protocol::FormatRequestBody(protocol::TransferRequest{request.to});
}

uint64_t MinIndexOf(const ReadRequest& request, const SessionState& session) {
  return std::visit(
      Overloaded{[](const Read&) { return uint64_t{0}; },
                 [&](const RywRead& read) { return read.index.value_or(session.min_index()); }},
      request);
}

}  // namespace tidemark::client
