#include "client/request_text.h"

#include <algorithm>
#include <cstddef>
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

std::optional<Duration> DurationOf(std::optional<std::chrono::milliseconds> time) {
  constexpr int64_t kMaxMs = INT64_MAX / 1000;  // avoids overflow; nodes have lower limits
  if (!time) return std::nullopt;
  return Duration::Millis(std::clamp<int64_t>(time->count(), -kMaxMs, kMaxMs));
}

std::optional<protocol::IfBehind> ChoiceOf(std::optional<IfBehind> choice) {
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

protocol::ReadBounds BoundsOf(const auto& read) {
  return {DurationOf(read.max_staleness), ChoiceOf(read.if_behind)};
}

template <typename Key>
std::string TextOrNone(const std::optional<Key>& key) {
  return key ? Json(*key).text() : "";
}

bool IsBounded(const auto& read) { return read.max_staleness > std::chrono::milliseconds(0); }

bool IsTokenRead(const auto& read) {
  return read.prefer_follower && read.max_staleness != std::chrono::milliseconds(0) &&
         read.if_behind != IfBehind::kRedirect;
}

Freshness FreshnessOf(const auto& read) {
  if (!read.max_staleness) return Freshness::kSession;
  return IsBounded(read) ? Freshness::kChosen : Freshness::kLatest;
}

Freshness FreshnessOfRead(const RywRead* read) {
  if (read == nullptr) return Freshness::kLatest;
  return read->index ? Freshness::kChosen : FreshnessOf(*read);
}

protocol::ChangeMember::Kind ChangeOf(ChangeMember::Kind kind) {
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
struct ToOperation {
  std::string* problem;

  protocol::Operation operator()(const Write& write) const {
    protocol::Write converted{write.key.text(), write.value.text(), {.index = write.if_index}};
    if (write.ttl) {
      converted.ttl_ms = static_cast<uint64_t>(write.ttl->count());
      if (write.ttl->count() < 1) *problem = "ttl must be at least 1 ms";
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
      const auto found = std::find(names.begin(), names.end(), f);
      if (found == names.end()) {
        *problem = Concat(R"(an operation must be "r", "w", "append", "add", "delete", )",
                          R"("set_ttl", "set_ttl_if_none" or "if_index", not )",
                          json::Shortened(Json(f).text()));
        break;
      }
      converted.ops.push_back({protocol::kTxnOpKinds[static_cast<size_t>(found - names.begin())],
                               key.text(), f == "r" || f == "delete" ? "" : value.text()});
    }
    return converted;
  }
  protocol::Operation operator()(const ChangeMember& change) const {
    // Reject 0, which the protocol would interpret as "no condition".
    if (change.changed_at == 0U) *problem = "changed_at must be at least 1";
    const MemberRole role = change.role == Role::kVoter ? MemberRole::kVoter : MemberRole::kLearner;
    return protocol::ChangeMember{ChangeOf(change.kind),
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
  return protocol::RywReadRequest{
      read.key.text(), index,     read.prefer_follower, DurationOf(read.max_wait),
      read.explain,    read.meta, BoundsOf(read)};
}

Call ScanCall(const Scan& scan, bool count_only, SessionState* session) {
  const protocol::ScanRequest request{
      .scan = protocol::Scan{.prefix = TextOrNone(scan.prefix),
                             .start = TextOrNone(scan.start),
                             .end = TextOrNone(scan.end),
                             .after = TextOrNone(scan.after),
                             .limit = count_only ? protocol::kDefaultPageLimit : scan.limit,
                             .reverse = scan.reverse,
                             .keys_only = scan.keys_only && !count_only,
                             .count_only = count_only,
                             .meta = scan.meta && !count_only},
      .last_write_index = Index(session->last_write_index()),
      .prefer_follower = scan.prefer_follower,
      .max_wait = DurationOf(scan.max_wait),
      .bounds = BoundsOf(scan)};
  return {.body = protocol::RequestText(request),
          .session = session,
          .is_bounded = IsBounded(scan),
          .freshness = FreshnessOf(scan)};
}

// Parses the log position from which a watch starts. It has the format of a single session token;
// several tokens are an error.
std::optional<Token> PositionIn(const std::string& text, std::string* problem) {
  if (text.empty()) return std::nullopt;
  const absl::StatusOr<Seen> seen = ParseToken(text);
  if (seen.ok() && seen->tokens.size() == 1) return seen->tokens.front();
  *problem = Concat("since must be one token, such as a scan or the last changes gave: ",
                    seen.ok() ? "this text has several" : std::string(seen.status().message()));
  return std::nullopt;
}

// Returns whether the read names an explicit index. Such a read sends no session token, but its
// reply still updates the session.
bool IsByIndexAlone(const ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return false; },
                               [](const RywRead& read) { return read.index.has_value(); }},
                    request);
}

// Adds `last_write_index` to `body` if the session has seen entries beyond its token's index. This
// lets a cluster notice that it has lost those entries.
void AddSeenIndex(const SessionState* session, std::string* body) {
  const std::optional<Seen> seen = session == nullptr ? std::nullopt : session->seen();
  if (!seen || seen->index == seen->tokens.back().index) return;
  body->insert(body->size() - 1, Concat(R"(, "last_write_index": )", seen->index));
}

}  // namespace

Txn IncrementOf(Json key, int64_t by, std::optional<std::chrono::milliseconds> ttl) {
  Txn txn{{{"add", key, by}}};
  if (ttl) txn.operations.push_back({"set_ttl_if_none", std::move(key), ttl->count()});
  return txn;
}

Call CallOf(const WriteRequest& request, SessionState* session, bool wait) {
  Call call{.is_write = true, .session = session};
  call.body = protocol::RequestText(
      protocol::WriteRequest{std::visit(ToOperation{&call.problem}, request), {}, wait});
  AddSeenIndex(session, &call.body);
  return call;
}

Call CallOf(const ReadRequest& request, SessionState* session) {
  const auto convert = [session](const auto& read) { return ToRequest(read, *session); };
  std::string body = protocol::RequestText(std::visit(convert, request));
  if (std::holds_alternative<Read>(request)) AddSeenIndex(session, &body);
  const auto* const ryw = std::get_if<RywRead>(&request);
  return {.body = std::move(body),
          .session = session,
          .shows_token = !IsByIndexAlone(request),
          .is_bounded = ryw != nullptr && IsBounded(*ryw),
          .is_token_read = ryw != nullptr && IsTokenRead(*ryw),
          .freshness = FreshnessOfRead(ryw)};
}

Call CallOf(const BatchRead& request, SessionState* session) {
  if (request.keys.empty() || request.keys.size() > protocol::kMaxBatchKeys) {
    return {.problem = Concat("a batch read takes from 1 to ", protocol::kMaxBatchKeys,
                              " keys, not ", request.keys.size())};
  }
  protocol::BatchRead read{.meta = request.meta};
  for (const Json& key : request.keys) read.keys.push_back(key.text());
  protocol::ScanRequest batch{.scan = std::move(read),
                              .last_write_index = Index(session->last_write_index()),
                              .prefer_follower = request.prefer_follower,
                              .max_wait = DurationOf(request.max_wait),
                              .bounds = BoundsOf(request)};
  return {.body = protocol::RequestText(std::move(batch)),
          .session = session,
          .is_bounded = IsBounded(request),
          .is_token_read = IsTokenRead(request),
          .freshness = FreshnessOf(request)};
}

Call CallOf(const Scan& request, SessionState* session) {
  return ScanCall(request, /*count_only=*/false, session);
}

void SeeEarlierWrites(Call* call) {
  if (call->freshness != Freshness::kSession || call->session->is_caught_up()) return;
  // Nodes give a stale answer in an outage only to a read whose bound is above zero.
  call->is_bounded = call->stale_if_error.has_value();
  call->body.insert(call->body.size() - 1,
                    Concat(R"(, "max_staleness_ms": )", call->is_bounded ? 1 : 0));
  call->is_token_read = false;
  if (!call->is_bounded) call->freshness = Freshness::kLatest;
}

Call ReleaseCall() {
  Call call = CallOf(WriteRequest(Txn{}), nullptr);
  call.only_releases = true;
  return call;
}

Call CountingCallOf(const Scan& request, SessionState* session) {
  return ScanCall(request, /*count_only=*/true, session);
}

Call CallOf(const Changes& request, SessionState* session) {
  constexpr Duration kMaxWait = Duration::Millis(60'000);  // the longest that a node holds a poll
  Call call{.session = session, .freshness = FreshnessOf(request)};
  call.wait = std::clamp(DurationOf(request.max_wait).value_or(Duration{}), {}, kMaxWait);
  call.body = protocol::RequestText(
      protocol::ChangesRequest{.watch = {.key = TextOrNone(request.key),
                                         .prefix = TextOrNone(request.prefix),
                                         .since = PositionIn(request.since, &call.problem),
                                         .limit = request.limit,
                                         .keys_only = request.keys_only},
                               .last_write_index = Index(session->last_write_index()),
                               .bounds = BoundsOf(request)});
  return call;
}

Call CallOf(const Fate& request, SessionState* session) {
  const auto [writer, seq, tag] = request.write;
  std::string body =
      protocol::RequestText(protocol::WriteRequest{protocol::Fate{{writer, seq, tag}}});
  AddSeenIndex(session, &body);
  return {.body = std::move(body), .settles = request.write, .session = session};
}

std::string TextOf(const ListMembers& /*request*/) {
  return protocol::RequestText(protocol::MembersRequest{});
}

std::string TextOf(const TransferLeader& request) {
  return protocol::RequestText(protocol::TransferRequest{request.to});
}

uint64_t NeedOf(const ReadRequest& request, const SessionState& session) {
  return std::visit(
      Overloaded{[](const Read&) { return uint64_t{0}; },
                 [&](const RywRead& read) { return read.index.value_or(session.index()); }},
      request);
}

}  // namespace tidemark::client
