#include "protocol/reply_codec.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/time.h"
#include "common/json/fields.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "protocol/command.h"
#include "protocol/command_fields.h"
#include "protocol/ids.h"
#include "protocol/requests.h"
#include "protocol/session_codec.h"
#include "protocol/txn_codec.h"
#include "protocol/version.h"

namespace tidemark::wire {
namespace {

using raft::Index;

// The fields of each reply have the order in which the protocol documents them.

constexpr std::string_view TypeOf(const server::EchoOk&) { return "echo_ok"; }
constexpr std::string_view TypeOf(const server::ReadOk&) { return "read_ok"; }
constexpr std::string_view TypeOf(const server::WriteOk&) { return "write_ok"; }
constexpr std::string_view TypeOf(const server::CasOk&) { return "cas_ok"; }
constexpr std::string_view TypeOf(const server::DeleteOk&) { return "delete_ok"; }
constexpr std::string_view TypeOf(const server::TxnOk&) { return "txn_ok"; }
constexpr std::string_view TypeOf(const server::OpenOk&) { return "open_ok"; }
constexpr std::string_view TypeOf(const server::FateOk&) { return "fate_ok"; }
constexpr std::string_view TypeOf(const server::RywReadOk&) { return "ryw_read_ok"; }
constexpr std::string_view TypeOf(const server::StatusOk&) { return "status_ok"; }
constexpr std::string_view TypeOf(const server::ChangeMemberOk& ok) {
  using Kind = kv::ChangeMember::Kind;
  switch (ok.change) {
    case Kind::kAdd:
      return "add_member_ok";
    case Kind::kRemove:
      return "remove_member_ok";
    case Kind::kReplace:
      return "replace_member_ok";
    case Kind::kPromote:
      return "promote_ok";
    case Kind::kDemote:
      return "demote_ok";
  }
  return "";
}
constexpr std::string_view TypeOf(const server::TransferOk&) { return "transfer_leader_ok"; }
constexpr std::string_view TypeOf(const server::MembersOk&) { return "members_ok"; }
constexpr std::string_view TypeOf(const server::Error&) { return "error"; }

std::string_view RoleName(server::Role role) {
  switch (role) {
    case server::Role::kFollower:
      return "follower";
    case server::Role::kCandidate:
      return "candidate";
    case server::Role::kLeader:
      return "leader";
  }
  TM_ASSERT(false && "no such role");
  return "";
}

std::string_view DecisionName(server::Explanation::Decision decision) {
  using Decision = server::Explanation::Decision;
  switch (decision) {
    case Decision::kServe:
      return "serve";
    case Decision::kProve:
      return "prove";
    case Decision::kWait:
      return "wait";
    case Decision::kRedirect:
      return "redirect";
    case Decision::kLeaderPreferred:
      return "leader_preferred";
    case Decision::kLead:
      return "lead";
    case Decision::kNoLeader:
      return "no_leader";
  }
  TM_ASSERT(false && "no such decision");
  return "";
}

// The code, and the reason if there is one, of the error that a refused write got.
struct Told {
  server::ErrorCode code = server::ErrorCode::kPreconditionFailed;
  std::optional<server::Reason> reason;
};

Told WhatWasTold(kv::Fated::Refusal refusal) {
  using Refusal = kv::Fated::Refusal;
  using server::ErrorCode;
  using server::Reason;
  switch (refusal) {
    case Refusal::kNone:
    case Refusal::kCasMismatch:
      break;
    case Refusal::kKeyMissing:
      return {ErrorCode::kKeyMissing, std::nullopt};
    case Refusal::kNotAList:
      return {ErrorCode::kPreconditionFailed, Reason::kNotAList};
    case Refusal::kOtherCluster:
      return {ErrorCode::kPreconditionFailed, Reason::kTokenOtherCluster};
    case Refusal::kLostHistory:
      return {ErrorCode::kPreconditionFailed, Reason::kTokenLostHistory};
    case Refusal::kFromFuture:
      return {ErrorCode::kPreconditionFailed, Reason::kTokenFromFuture};
    case Refusal::kTooLarge:
      return {ErrorCode::kPreconditionFailed, Reason::kTooLarge};
    case Refusal::kMembership:
      return {ErrorCode::kPreconditionFailed, Reason::kMembershipRefused};
  }
  return {};
}

// Writes the fields after msg_id.
class BodyFields {
 public:
  BodyFields(bool stock, ObjectWriter* body) : stock_(stock), body_(body) {}

  void operator()(const server::EchoOk& ok) const { body_->Value("echo", ok.echo); }
  void operator()(const server::ReadOk& ok) const { body_->Value("value", ok.value); }
  void operator()(const server::WriteOk& ok) const { CommitIndex(ok.commit_index); }
  void operator()(const server::CasOk& ok) const { CommitIndex(ok.commit_index); }
  void operator()(const server::DeleteOk& ok) const { CommitIndex(ok.commit_index); }
  void operator()(const server::TxnOk& ok) const {
    AppendTxnOps(ok.ops, body_->Begin("txn"));
    CommitIndex(ok.commit_index);
  }
  void operator()(const server::OpenOk& ok) const {
    body_->Integer("client", ok.client);
    body_->Hex("key", ok.key, 16);
  }
  void operator()(const server::FateOk& ok) const;
  void operator()(const server::RywReadOk& ok) const {
    body_->Value("value", ok.value);
    Serve(ok.served);
  }
  void operator()(const server::StatusOk& ok) const;
  void operator()(const server::ChangeMemberOk& ok) const {
    CommitIndex(ok.commit_index);
    if (ok.changing) body_->Bool("changing", true);
  }
  void operator()(const server::TransferOk& ok) const { body_->String("leader", ok.leader); }
  void operator()(const server::MembersOk& ok) const;
  void operator()(const server::Error& error) const;

 private:
  void CommitIndex(Index index) const {
    if (!stock_) body_->Integer("commit_index", index.value());
  }
  void OptionalIndex(std::string_view name, const std::optional<Index>& index) const {
    if (index) body_->Integer(name, index->value());
  }
  void Serve(const server::Served& served) const;
  void Peers(const std::vector<server::PeerProgress>& peers) const;

  bool stock_;
  ObjectWriter* body_;
};

void BodyFields::Serve(const server::Served& served) const {
  if (const auto* follower = std::get_if<server::ServedByFollower>(&served)) {
    body_->String("served_by", follower->served_by);
    body_->Integer("follower_applied_index", follower->follower_applied_index.value());
    OptionalIndex("proved_index", follower->proved_index);
    body_->Integer("waited_ms", follower->waited_ms);
    if (follower->proved_index) body_->Word("reason", Spelled(server::Reason::kProvedByToken));
  } else if (const auto* leader = std::get_if<server::ServedByLeader>(&served)) {
    body_->String("served_by", leader->served_by);
    body_->Word("reason", Spelled(leader->reason));
  }
}

void BodyFields::operator()(const server::MembersOk& ok) const {
  body_->Integer("changed_at", ok.changed_at.value());
  body_->Bool("changing", ok.changing);
  if (!ok.leader.empty()) body_->String("leader", ok.leader);
  std::string* out = body_->Begin("members");
  std::string_view separator = "[";
  for (const server::MemberState& member : ok.members) {
    out->append(std::exchange(separator, ", "));
    ObjectWriter fields(out);
    fields.String("node", member.node);
    fields.String("role", member.role ? WordOf(*member.role).name : "none");
    if (member.wanted != member.role) {
      fields.String("wanted", member.wanted ? WordOf(*member.wanted).name : "none");
    }
    if (!member.peer_address.empty()) fields.String("peer", member.peer_address);
    if (!member.client_address.empty()) fields.String("client", member.client_address);
    fields.Close();
  }
  out->append(ok.members.empty() ? "[]" : "]");
}

// Returns whether the fields of `served` contain a reason already.
bool SaysWhy(const server::Served& served) {
  const auto* follower = std::get_if<server::ServedByFollower>(&served);
  return follower == nullptr || follower->proved_index.has_value();
}

void BodyFields::operator()(const server::Error& error) const {
  TM_ASSERT(!error.limit || error.reason == server::Reason::kTooLarge);
  TM_ASSERT(error.awaits.empty() || error.reason == server::Reason::kNotBootstrapped);
  body_->Integer("code", static_cast<int>(error.code));
  body_->String("text", error.text);
  if (error.served) Serve(*error.served);
  bool has_reason = error.served && SaysWhy(*error.served);
  if (error.reason && !has_reason) body_->Word("reason", Spelled(*error.reason));
  if (error.limit) {
    body_->Word("limit", NameOf(error.limit->limit));
    body_->Integer("limit_bytes", error.limit->bytes);
  }
  if (!error.leader.empty()) body_->String("leader", error.leader);
  OptionalIndex("applied_index", error.applied_index);
  OptionalIndex("need", error.need);
  if (error.write_id) {
    AppendToldName(*error.write_id, body_->Begin("write_id"));
  }
  if (error.retry_after_ms) body_->Integer("retry_after_ms", *error.retry_after_ms);
  if (!error.awaits.empty()) body_->Strings("awaits", error.awaits);
}

void BodyFields::operator()(const server::FateOk& ok) const {
  using Fated = kv::Fated;
  TM_ASSERT((ok.fate.kind == Fated::Kind::kRefused) == (ok.fate.refusal != Fated::Refusal::kNone));
  TM_ASSERT((ok.fate.kind == Fated::Kind::kCommitted) == (ok.fate.commit_index != 0));
  body_->Word("outcome", WordOf(ok.fate.kind).name);
  if (ok.fate.kind == kv::Fated::Kind::kCommitted) {
    body_->Integer("commit_index", ok.fate.commit_index);
  } else if (ok.fate.kind == kv::Fated::Kind::kRefused) {
    Told told = WhatWasTold(ok.fate.refusal);
    body_->Integer("code", static_cast<int>(told.code));
    if (told.reason) body_->Word("reason", Spelled(*told.reason));
  }
}

void BodyFields::operator()(const server::StatusOk& ok) const {
  TM_ASSERT(ok.applied_index <= ok.commit_index && ok.commit_index <= ok.last_index);
  TM_ASSERT(ok.snapshot_index <= ok.applied_index);
  body_->String("node_id", ok.node.id);
  body_->Hex("incarnation", ok.node.incarnation.value(), 16);
  body_->HexOrNull("cluster", ok.cluster.value(), 8);
  body_->Word("role", RoleName(ok.role));
  body_->Bool("unlisted", ok.unlisted);
  body_->Bool("learner", ok.learner);
  body_->Integer("term", ok.term.value());
  body_->StringOrNull("leader", ok.leader);
  body_->Integer("last_index", ok.last_index.value());
  body_->Integer("commit_index", ok.commit_index.value());
  body_->Integer("applied_index", ok.applied_index.value());
  Peers(ok.peers);
  body_->String("version", kVersion);
  body_->Integer("uptime_ms", ok.uptime_ms);
  body_->Integer("rejected_messages", ok.rejected_messages);
  if (ok.snapshot_index) body_->Integer("snapshot_index", ok.snapshot_index.value());
  if (ok.diverged) body_->Bool("diverged", true);
  if (!ok.bootstrap_awaits.empty()) body_->Strings("bootstrap_awaits", ok.bootstrap_awaits);
}

void BodyFields::Peers(const std::vector<server::PeerProgress>& peers) const {
  std::string* out = body_->Begin("peers");
  std::string_view separator = "[";
  for (const server::PeerProgress& peer : peers) {
    out->append(std::exchange(separator, ", "));
    ObjectWriter fields(out);
    fields.String("node_id", peer.peer.id);
    fields.HexOrNull("incarnation", peer.peer.incarnation.value(), 16);
    fields.Integer("match_index", peer.match_index.value());
    fields.Bool("counts", peer.counts);
    if (peer.rolled_back) fields.Bool("rolled_back", true);
    fields.Close();
  }
  out->append(peers.empty() ? "[]" : "]");
}

std::optional<int64_t> Micros(const std::optional<Duration>& duration) {
  return duration ? std::optional(duration->us) : std::nullopt;
}

void AppendExplanation(const server::Explanation& explanation, std::string* out) {
  TM_ASSERT(explanation.entry_in_log == (explanation.last_index >= explanation.need));
  ObjectWriter fields(out);
  fields.Word("decision", DecisionName(explanation.decision));
  fields.Integer("applied_index", explanation.applied_index.value());
  fields.Integer("need", explanation.need.value());
  fields.Integer("last_index", explanation.last_index.value());
  fields.Bool("entry_in_log", explanation.entry_in_log);
  fields.IntegerOrNull("round_trip_us", Micros(explanation.round_trip));
  fields.IntegerOrNull("entries_per_second", explanation.entries_per_second);
  fields.IntegerOrNull("expected_wait_us", Micros(explanation.expected_wait));
  fields.IntegerOrNull("expected_redirect_us", Micros(explanation.expected_redirect));
  fields.Close();
}

// Writes what all replies have. More members of the body may follow. Then the body and the message
// must be closed.
void BeginReply(std::string_view src, const server::ClientRef& to, std::string_view type,
                ObjectWriter* message) {
  if (!to.client.empty()) {
    // On a client's own connection, sender and receiver are left out.
    message->String("src", src);
    message->String("dest", to.client);
  }
  message->Open("body");
  message->Word("type", type);
  message->Integer("in_reply_to", to.request);
}

}  // namespace

void AppendReply(const raft::NodeId& src, int64_t msg_id, const server::Reply& reply, bool stock,
                 std::string* out) {
  TM_ASSERT(!src.empty() || reply.to.client.empty());
  TM_ASSERT(!reply.session || reply.to.in_session);
  ObjectWriter body(out);
  BeginReply(src, reply.to, std::visit([](const auto& ok) { return TypeOf(ok); }, reply.body),
             &body);
  body.Integer("msg_id", msg_id);
  // A client that sends a session knows all fields of the reply.
  std::visit(BodyFields(stock && !reply.to.in_session, &body), reply.body);
  if (reply.explanation) AppendExplanation(*reply.explanation, body.Begin("explain"));
  JsonFieldWriter(&body).OptionalObject("session", reply.session);
  body.Close();
  body.Close();
}

void AppendInitOk(const raft::NodeId& src, int64_t msg_id, const server::ClientRef& to,
                  std::string* out) {
  TM_ASSERT(!src.empty());
  ObjectWriter body(out);
  BeginReply(src, to, "init_ok", &body);
  body.Integer("msg_id", msg_id);
  body.Close();
  body.Close();
}

void AppendAuthOk(const raft::NodeId& src, int64_t msg_id, const server::ClientRef& to,
                  std::string_view access, std::string* out) {
  TM_ASSERT(!access.empty());
  ObjectWriter body(out);
  BeginReply(src, to, "auth_ok", &body);
  body.Integer("msg_id", msg_id);
  body.String("access", access);
  body.Close();
  body.Close();
}

void AppendRefusal(int64_t msg_id, const server::Error& error, std::string* out) {
  TM_ASSERT(!error.text.empty());
  ObjectWriter body(out);
  body.Open("body");
  body.Word("type", TypeOf(error));
  body.Integer("msg_id", msg_id);
  BodyFields(/*stock=*/false, &body)(error);
  body.Close();
  body.Close();
}

void AppendAdvanceOk(std::string_view src, const server::ClientRef& to, int64_t now_ms,
                     std::optional<int64_t> next_ms, std::string* out) {
  ObjectWriter body(out);
  BeginReply(src, to, "advance_ok", &body);
  body.Integer("now_ms", now_ms);
  if (next_ms) body.Integer("next_ms", *next_ms);
  body.Close();
  body.Close();
}

void AppendToldName(const kv::ToldName& name, std::string* out) {
  ObjectWriter object(out);
  JsonFieldWriter fields(&object);
  Describe(fields, name);
  object.Close();
}

std::string_view Spelled(server::Reason reason) {
  using server::Reason;
  switch (reason) {
    case Reason::kFollowerBehind:
      return "follower_behind_redirected_to_leader";
    case Reason::kLeaderPreferred:
      return "leader_preferred";
    case Reason::kServedByLeader:
      return "served_by_leader";
    case Reason::kProvedByToken:
      return "proved_by_token";
    case Reason::kTokenOtherCluster:
      return WordOf(kv::Verdict::kOtherCluster).name;
    case Reason::kTokenLostHistory:
      return WordOf(kv::Verdict::kLostHistory).name;
    case Reason::kTokenFromFuture:
      return WordOf(kv::Verdict::kFromFuture).name;
    case Reason::kNoLeader:
      return "no_leader";
    case Reason::kNotBootstrapped:
      return "not_bootstrapped";
    case Reason::kTimedOut:
      return "timed_out";
    case Reason::kOverloaded:
      return "overloaded";
    case Reason::kNotInitialized:
      return "not_initialized";
    case Reason::kAlreadyInitialized:
      return "already_initialized";
    case Reason::kOutcomeForgotten:
      return "outcome_forgotten";
    case Reason::kSeqReused:
      return "seq_reused";
    case Reason::kCancelled:
      return "cancelled";
    case Reason::kNoRoom:
      return "no_room";
    case Reason::kStateDiverged:
      return "state_diverged";
    case Reason::kNotAList:
      return "not_a_list";
    case Reason::kTooLarge:
      return "too_large";
    case Reason::kMembershipRefused:
      return "membership_refused";
    case Reason::kNoQuorum:
      return "no_quorum";
    case Reason::kRemoved:
      return "removed";
  }
  return "";
}

}  // namespace tidemark::wire
