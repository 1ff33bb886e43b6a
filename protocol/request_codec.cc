#include "protocol/request_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/in_place.h"
#include "common/base/short_text.h"
#include "common/base/time.h"
#include "common/json/checked.h"
#include "common/json/excerpt.h"
#include "common/json/json.h"
#include "common/net/address.h"
#include "protocol/command.h"
#include "protocol/ids.h"
#include "protocol/membership_fields.h"
#include "protocol/requests.h"
#include "protocol/session_codec.h"
#include "protocol/txn_codec.h"

namespace tidemark::wire {
namespace {

using server::ClientRef;
using server::RequestBody;

constexpr int64_t kDayMs = int64_t{24} * 60 * 60 * 1000;

// Returns the write whose operation `make` returns.
template <typename Make>
RequestBody WriteOf(const Make& make) {
  return MakeVariant<RequestBody>(
      [&] { return server::WriteRequest{MakeVariant<kv::Operation>(make)}; });
}

// Each function below reads the body of one type of request.

RequestBody DecodeEcho(const Checked& body) {
  return server::EchoRequest{body.Field("echo").Canonical()};
}

RequestBody DecodeStatus(const Checked&) { return server::StatusRequest{}; }

RequestBody DecodeRead(const Checked& body) {
  return MakeVariant<RequestBody>(
      [&] { return server::ReadRequest{body.Field("key").Canonical()}; });
}

RequestBody DecodeWrite(const Checked& body) {
  return WriteOf([&] {
    return kv::Write{body.Field("key").Canonical(), body.Field("value").Canonical()};
  });
}

RequestBody DecodeCas(const Checked& body) {
  return WriteOf([&] {
    return kv::Cas{.key = body.Field("key").Canonical(),
                   .from = body.Field("from").Canonical(),
                   .to = body.Field("to").Canonical(),
                   .create_if_not_exists = body.Field("create_if_not_exists").BoolOr(false)};
  });
}

RequestBody DecodeDelete(const Checked& body) {
  return server::WriteRequest{kv::Delete{body.Field("key").Canonical()}};
}

RequestBody DecodeTxn(const Checked& body) {
  return server::WriteRequest{kv::Txn{DecodeTxnOps(body.Field("txn"), TxnValues::kOfWrites)}};
}

std::optional<Duration> DecodeWait(const Checked& wait) {
  if (!wait.present()) return std::nullopt;
  return Duration::Millis(wait.Int(0, kDayMs));
}

RequestBody DecodeRywRead(const Checked& body) {
  return MakeVariant<RequestBody>([&] {
    return server::RywReadRequest{
        .key = body.Field("key").Canonical(),
        .last_write_index = raft::Index(body.Field("last_write_index").Uint(kMaxSafeInteger)),
        // A client that sends a ryw_read wants followers to serve it, unless it says otherwise.
        .prefer_follower = body.Field("prefer_follower").BoolOr(true),
        .max_wait = DecodeWait(body.Field("max_wait_ms")),
        .explain = body.Field("explain").BoolOr(false)};
  });
}

RequestBody DecodeOpen(const Checked&) { return server::WriteRequest{kv::OpenClient{}}; }

RequestBody DecodeFate(const Checked& body) {
  Checked write_id = body.Field("write_id");
  write_id.Object();
  kv::WriteId id;
  id.writer = write_id.Field("writer").Uint(1, kMaxSafeInteger);
  id.seq = write_id.Field("seq").Uint(kMaxSafeInteger);
  Checked tag = write_id.Field("tag");
  Checked key = write_id.Field("key");
  if (tag.present() == key.present()) {
    write_id.Refuse("either the tag that it was told with or, of a client's own, the client's key");
  }
  // The tag can be computed from the key.
  id.key = key.present() ? key.Hex(16) : 0;
  kv::ToldName told = id.Told();
  if (tag.present()) told.tag = tag.Hex(16);
  return server::WriteRequest{kv::Fate{told}};
}

MemberRole DecodeRole(const Checked& role) {
  if (!role.present()) return MemberRole::kVoter;
  return kMemberRoles[role.OneOf(kMemberRoles.words().names)];
}

// Names and addresses stay in the configuration, which each node keeps in memory and sends around.
constexpr size_t kLongestName = 255;

std::string ShortName(const Checked& field) {
  std::string name = field.Name();
  if (name.size() > kLongestName) field.Refuse("a string of at most 255 bytes");
  return name;
}

std::string OptionalName(const Checked& field) {
  return field.present() ? ShortName(field) : std::string();
}

std::string OptionalAddress(const Checked& field) {
  std::string text = OptionalName(field);
  const std::string problem = net::ProblemWithMemberAddress(text);
  if (!problem.empty()) field.Complain(problem);
  return text;
}

// The fields that all changes of the members have, and the addresses of a new member.
kv::ChangeMember DecodeChange(const Checked& body, kv::ChangeMember::Kind kind) {
  kv::ChangeMember change;
  change.kind = kind;
  change.node = ShortName(body.Field("node"));
  change.peer_address = OptionalAddress(body.Field("peer"));
  change.client_address = OptionalAddress(body.Field("client"));
  const Checked of = body.Field("changed_at");
  if (of.present()) change.of = of.Uint(1, kMaxSafeInteger);
  change.force = body.Field("force").BoolOr(false);
  return change;
}

RequestBody ChangeMembers(const Checked& body, kv::ChangeMember change) {
  return server::WriteRequest{.operation = std::move(change),
                              .wait = body.Field("wait").BoolOr(false)};
}

RequestBody DecodeAddMember(const Checked& body) {
  kv::ChangeMember change = DecodeChange(body, kv::ChangeMember::Kind::kAdd);
  change.role = DecodeRole(body.Field("role"));
  return ChangeMembers(body, std::move(change));
}

RequestBody DecodeRemoveMember(const Checked& body) {
  return ChangeMembers(body, DecodeChange(body, kv::ChangeMember::Kind::kRemove));
}

RequestBody DecodeReplaceMember(const Checked& body) {
  kv::ChangeMember change = DecodeChange(body, kv::ChangeMember::Kind::kReplace);
  const Checked by = body.Field("by");
  change.by = ShortName(by);
  if (change.by == change.node) by.Refuse("another node than the one that it replaces");
  return ChangeMembers(body, std::move(change));
}

RequestBody DecodePromote(const Checked& body) {
  return ChangeMembers(body, DecodeChange(body, kv::ChangeMember::Kind::kPromote));
}

RequestBody DecodeDemote(const Checked& body) {
  return ChangeMembers(body, DecodeChange(body, kv::ChangeMember::Kind::kDemote));
}

RequestBody DecodeTransferLeader(const Checked& body) {
  return server::TransferRequest{OptionalName(body.Field("to"))};
}

RequestBody DecodeMembers(const Checked&) { return server::MembersRequest{}; }

InitRequest DecodeInit(const Checked& body, ClientRef from) {
  InitRequest init{std::move(from), body.Field("node_id").Name(), body.Field("node_ids").NodeIds()};
  if (!std::binary_search(init.node_ids.begin(), init.node_ids.end(), init.node_id)) {
    body.Field("node_ids")
        .Refuse(Concat("\"", Shortened(init.node_id), "\" (node_id) to be among them"));
  }
  for (const std::string& name : init.node_ids) {
    if (name.size() > kLongestName) body.Field("node_ids").Refuse("names of at most 255 bytes");
  }
  return init;
}

}  // namespace

struct RequestType {
  // What to do with a `once`. It is refused if a client could otherwise believe that it has an
  // effect.
  enum class Once { kIgnored, kRefused, kTaken };
  // The kinds of connection from which a request is accepted.
  enum class Known { kEverywhere, kOnStdin, kWithVirtualClock, kOnConnections };

  std::string_view name;
  RequestBody (*decode)(const Checked& body);  // null: see DecodeConnectionRequest
  bool takes_session = false;                  // all others ignore it
  Once once = Once::kIgnored;
  Known known = Known::kEverywhere;
};

namespace {

using Once = RequestType::Once;
using Known = RequestType::Known;

constexpr RequestType kTypes[] = {
    {"init", nullptr, false, Once::kIgnored, Known::kOnStdin},
    {"echo", DecodeEcho},
    {"status", DecodeStatus},
    {"read", DecodeRead, true, Once::kRefused},
    {"write", DecodeWrite, true, Once::kTaken},
    {"cas", DecodeCas, true, Once::kTaken},
    {"delete", DecodeDelete, true, Once::kTaken},
    {"txn", DecodeTxn, true, Once::kTaken},
    {"ryw_read", DecodeRywRead, true, Once::kRefused},
    {"open", DecodeOpen, false, Once::kRefused},
    {"fate", DecodeFate, true, Once::kRefused},
    {"members", DecodeMembers},
    {"add_member", DecodeAddMember, true, Once::kTaken},
    {"remove_member", DecodeRemoveMember, true, Once::kTaken},
    {"replace_member", DecodeReplaceMember, true, Once::kTaken},
    {"promote", DecodePromote, true, Once::kTaken},
    {"demote", DecodeDemote, true, Once::kTaken},
    {"transfer_leader", DecodeTransferLeader, false, Once::kRefused},
    {"advance", nullptr, false, Once::kIgnored, Known::kWithVirtualClock},
    {"auth", nullptr, false, Once::kIgnored, Known::kOnConnections},
};

bool IsKnown(const RequestType& type, Source source) {
  switch (type.known) {
    case Known::kEverywhere:
      return true;
    case Known::kOnStdin:
      return source != Source::kClient;
    case Known::kWithVirtualClock:
      return source == Source::kStdinWithVirtualClock;
    case Known::kOnConnections:
      return source == Source::kClient;
  }
  return false;
}

kv::WriteId DecodeOnce(const Checked& once) {
  once.Object();
  kv::WriteId id;
  id.writer = once.Field("client").Uint(1, kMaxSafeInteger);
  id.seq = once.Field("seq").Uint(kMaxSafeInteger);
  id.key = once.Field("key").Hex(16);
  Checked first_unanswered = once.Field("first_unanswered");
  if (first_unanswered.present()) id.first_unanswered = first_unanswered.Uint(kMaxSafeInteger);
  if (id.first_unanswered > id.seq) first_unanswered.Refuse(Concat("at most the seq ", id.seq));
  return id;
}

void TakeOnce(const RequestType& type, const Checked& once, RequestBody* request) {
  if (type.once == Once::kIgnored) return;
  if (type.once == Once::kRefused) {
    once.Complain(
        Concat("only writes and changes of the members take one, ", type.name, " does not"));
    return;
  }
  TM_ASSERT(std::holds_alternative<server::WriteRequest>(*request));
  std::get<server::WriteRequest>(*request).once = DecodeOnce(once);
}

}  // namespace

const RequestType* FindRequest(std::string_view name, Source source) {
  for (const RequestType& type : kTypes) {
    if (SameText(type.name, name)) return IsKnown(type, source) ? &type : nullptr;
  }
  return nullptr;
}

bool IsForServer(const RequestType& type) { return type.decode != nullptr; }

server::ClientRequest DecodeClientRequest(const RequestType& type, const Checked& body,
                                          std::string_view client, int64_t msg_id) {
  TM_ASSERT(IsForServer(type));
  server::ClientRequest request{{std::string(client), msg_id}, type.decode(body), std::nullopt};
  if (const Checked once = body.Field("once"); once.present()) TakeOnce(type, once, &request.body);
  const Checked session = body.Field("session");
  if (!session.present() || !type.takes_session) return request;
  request.from.in_session = true;
  request.session = DecodeClientSession(session);
  return request;
}

ConnectionRequest DecodeConnectionRequest(const RequestType& type, const Checked& body,
                                          ClientRef from) {
  TM_ASSERT(!IsForServer(type));
  if (type.known == Known::kOnStdin) return DecodeInit(body, std::move(from));
  if (type.known == Known::kOnConnections) {
    return AuthRequest{std::move(from), body.Field("token").Name()};
  }
  return AdvanceRequest{std::move(from), body.Field("ms").Int(0, kMaxSafeInteger / 1000)};
}

std::string KnownRequests(Source source) {
  std::string names;
  for (const RequestType& type : kTypes) {
    if (!IsKnown(type, source)) continue;
    ConcatTo(&names, names.empty() ? "" : ", ", type.name);
  }
  return names;
}

}  // namespace tidemark::wire
