#include "harness/workload/clients.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/check/operation.h"

namespace tidemark::workload {
namespace {

using check::Function;
using check::Outcome;
using json::Json;

bool IsReadFunction(Function function) {
  return function == Function::kRead || function == Function::kRywRead;
}

// Returns a field of the reply, normalized by NormalizeReply; null if it is not set.
Json NormalizedField(const std::optional<Json>& reply, const char* name) {
  const Json* const value = reply ? reply->Find(name) : nullptr;
  if (value == nullptr) return Json();
  const Json normalized = cluster::NormalizeReply(Json::Object({{name, *value}}));
  return normalized.members().empty() ? Json() : normalized.members()[0].second;
}

bool HasStringField(const Json& body, const char* member, const std::string& text) {
  const Json* const found = body.Find(member);
  return found != nullptr && found->is_string() && found->string_value() == text;
}

// Returns what a reply says about the outcome of its request.
std::string ReplySummaryOf(const Json& reply) {
  std::string summary;
  for (const char* field : {"type", "code", "value"}) {
    ConcatTo(&summary, reply.Find(field) != nullptr ? reply.Find(field)->Canonical() : "", " ");
  }
  return summary;
}

Json MakeRequestBody(const Request& request, const Client& client, int64_t msg_id) {
  std::vector<Json::Member> body = {
      {"type", Json::String(std::string(check::FunctionName(request.function)))},
      {"msg_id", Json::Number(msg_id)},
      {"key", request.key}};
  if (request.function == Function::kWrite) body.emplace_back("value", request.value);
  if (request.function == Function::kCas) {
    body.emplace_back("from", request.from);
    body.emplace_back("to", request.value);
  }
  if (request.function == Function::kRywRead) {
    body.emplace_back("last_write_index",
                      Json::Number(request.min_index.value_or(client.last_write_index)));
    body.emplace_back("prefer_follower", Json::Bool(request.prefer_follower));
  }
  if (client.session_token) body.emplace_back("session", *client.session_token);
  return Json::Object(std::move(body));
}

}  // namespace

bool IsDefiniteError(std::optional<int64_t> code) {
  constexpr int64_t kDefiniteCodes[] = {1, 10, 11, 12, 14, 20, 21, 22, 30};
  return code && std::ranges::contains(kDefiniteCodes, *code);
}

bool Call::IsRead() const { return IsReadFunction(function); }

bool Call::SuggestsRedirect() const {
  if (!reply) return false;
  const std::string served_by = ReplyString("served_by");
  return replying_node != node || (!served_by.empty() && served_by != node) ||
         NormalizedField(reply, "reason").Canonical().contains("leader");
}

std::string Call::ReplyString(const char* member) const {
  const Json value = NormalizedField(reply, member);
  return value.is_string() ? value.string_value() : "";
}

std::optional<int64_t> Call::ReplyInteger(const char* member) const {
  const Json value = NormalizedField(reply, member);
  return value.is_number() ? value.AsInt64() : std::nullopt;
}

std::optional<int64_t> Call::ErrorCode() const {
  return reply && HasStringField(*reply, "type", "error") ? ReplyInteger("code") : std::nullopt;
}

Clients::Clients(Transport* transport) : transport_(*transport) {}
Clients::~Clients() = default;

Client* Clients::GetOrCreate(const std::string& name) {
  const auto [entry, is_new] = index_by_name_.try_emplace(name, clients_.size());
  if (!is_new) return &clients_[entry->second];
  Client& client = clients_.emplace_back();
  client.name = name;
  client.session_id = clients_.size();
  return &client;
}

const Call& Clients::SendRequest(Client* client, const std::string& node, const Request& request,
                                 Duration timeout, CallCallback on_done) {
  if (client->pending_call) CompleteCall(client, nullptr);
  Call& call = calls_.emplace_back();
  call.function = request.function;
  call.client = client->name;
  call.node = node;
  call.leader = leader_;
  const int64_t msg_id = request.msg_id ? *request.msg_id : ++last_msg_id_;
  const auto [sent, is_new] = sent_requests_.try_emplace({client->name, msg_id});
  sent->second = {.call_index = calls_.size() - 1, .is_msg_id_reused = !is_new};
  call.request = MakeRequestBody(request, *client, msg_id);
  call.invoked_at = transport_.Send(client->name, node, call.request);
  call.index_source_call = client->index_source_call;

  check::Operation op;
  op.session = client->session_id;
  op.function = request.function;
  op.node = history_.Intern(Json::String(node).Canonical());
  op.key = history_.Intern(request.key.Canonical());
  if (check::WritesValue(op)) op.value = history_.Intern(request.value.Canonical());
  if (op.function == Function::kCas) op.from = history_.Intern(request.from.Canonical());
  if (op.function == Function::kRywRead) {
    op.min_index = static_cast<uint64_t>(request.min_index.value_or(client->last_write_index));
  }
  op.invoked = call.invoked_at.us;
  op.returned = check::kNever;
  history_.Add(op);
  if (!IsReadFunction(op.function) && request.value == Json::String("")) {
    empty_string_writes_.emplace(op.key, calls_.size() - 1);
  }

  client->pending_call = calls_.size() - 1;
  client->deadline = call.invoked_at + timeout;
  deadlines_.emplace(client->deadline, index_by_name_.at(client->name));
  client->on_done = std::move(on_done);
  return call;
}

const Call* Clients::OnReply(const Reply& reply) {
  const Json* const in_reply_to = reply.body.Find("in_reply_to");
  const std::optional<int64_t> msg_id =
      in_reply_to != nullptr && in_reply_to->is_number() ? in_reply_to->AsInt64() : std::nullopt;
  const auto found = msg_id ? sent_requests_.find({reply.client, *msg_id}) : sent_requests_.end();
  if (found == sent_requests_.end()) return nullptr;
  SentRequest& sent = found->second;
  Call& call = calls_[sent.call_index];
  if (!sent.first_reply_summary) {
    sent.first_reply_summary = ReplySummaryOf(reply.body);
  } else if (!sent.is_msg_id_reused && !call.second_reply_differs) {
    call.second_reply_differs = ReplySummaryOf(reply.body) != sent.first_reply_summary;
    if (call.second_reply_differs || !call.second_reply) call.second_reply = reply;
  }
  if (!call.is_pending()) return nullptr;
  Client* const client = GetOrCreate(reply.client);
  CompleteCall(client, &reply);
  if (const CallCallback on_done = std::exchange(client->on_done, nullptr)) on_done(call);
  return &call;
}

void Clients::ProcessTimeouts() {
  for (const Time now = transport_.Now(); NextDeadline() <= now;) {
    Client& client = clients_[deadlines_.begin()->second];
    const Call& call = calls_[client.pending_call.value_or(0)];
    CompleteCall(&client, nullptr);
    if (const CallCallback on_done = std::exchange(client.on_done, nullptr)) on_done(call);
  }
}

Time Clients::NextDeadline() const {
  return deadlines_.empty() ? Time::Never() : deadlines_.begin()->first;
}

void Clients::AbandonPending() {
  for (Client& client : clients_) {
    if (client.pending_call) CompleteCall(&client, nullptr);
  }
}

void Clients::CompleteCall(Client* client, const Reply* reply) {
  const size_t call_index = std::exchange(client->pending_call, std::nullopt).value_or(0);
  deadlines_.erase({client->deadline, index_by_name_.at(client->name)});
  Call& call = calls_[call_index];
  check::Operation& op = history_.operations()[call_index];
  call.ended_at = reply != nullptr ? reply->received_at : transport_.Now();
  if (reply != nullptr) {
    call.reply = reply->body;
    call.replying_node = reply->node;
    ApplyReply(client, call_index);
  }
  if (!call.succeeded && !IsReadFunction(call.function) && !IsDefiniteError(call.ErrorCode())) {
    return;
  }
  op.outcome = call.succeeded ? Outcome::kOk : Outcome::kFailed;
  op.returned = call.ended_at.us;
}

// Updates the call, its operation and the client's session from the reply. A write's commit_index
// is not recorded in the history, because checkers would treat it as the write's own log index,
// whereas a node may return any later committed index.
void Clients::ApplyReply(Client* client, size_t call_index) {
  Call* const call = &calls_[call_index];
  check::Operation* const op = &history_.operations()[call_index];
  const Json& reply = *call->reply;
  const std::optional<int64_t> code = call->ErrorCode();
  const Json* const value = reply.Find("value");
  const bool is_acknowledged =
      HasStringField(reply, "type", Concat(check::FunctionName(op->function), "_ok"));
  call->succeeded = (is_acknowledged && (op->function != Function::kRead || value != nullptr)) ||
                    (IsReadFunction(op->function) && code == kErrorKeyDoesNotExist);
  op->observed = (op->function == Function::kCas || op->function == Function::kDelete) &&
                 (code == kErrorKeyDoesNotExist || code == kErrorPreconditionFailed);
  call->was_served = call->succeeded || op->observed;
  if (op->observed) {
    op->value = check::kMissing;
    op->found_nothing = code == kErrorKeyDoesNotExist;
  }
  if (!call->succeeded) return;

  // Typed languages return null or "" for a missing key. So "" is a value only if it was written.
  call->found_value =
      IsReadFunction(op->function) && is_acknowledged && value != nullptr &&
      (cluster::HasValue(reply) || (value->is_string() && MayHoldEmptyString(op->key)));
  if (call->found_value) op->value = history_.Intern(value->Canonical());
  const Json token = NormalizedField(call->reply, "session");
  const bool has_new_token =
      client->session_token && !token.is_null() && token != *client->session_token;
  if (has_new_token) client->session_token = token;
  if (op->function == Function::kRywRead) {
    RecordFollowerIndex(*call, op);
    // Require monotonic reads after this read only if its reply updated the session token.
    op->carried = has_new_token;
  }
  const std::optional<int64_t> commit_index = call->ReplyInteger("commit_index");
  if (!call->IsRead() && commit_index >= client->last_write_index &&
      commit_index <= json::kMaxSafeInteger) {
    client->last_write_index = commit_index.value_or(0);
    client->index_source_call = call_index;
  }
}

bool Clients::MayHoldEmptyString(check::TextId key) const {
  const auto [begin, end] = empty_string_writes_.equal_range(key);
  return std::any_of(begin, end, [this](const auto& write) {
    return history_.operations()[write.second].outcome != Outcome::kFailed;
  });
}

// Records in `op` the log index at which the follower says it read. Ignores replies without
// `served_by`, and redirected ones, which may still carry the lagging follower's index.
void Clients::RecordFollowerIndex(const Call& call, check::Operation* op) {
  const std::optional<int64_t> applied_index = call.ReplyInteger("follower_applied_index");
  const int64_t index =
      std::clamp(std::max(applied_index.value_or(0), call.ReplyInteger("proved_index").value_or(0)),
                 int64_t{0}, json::kMaxSafeInteger);
  if (call.ReplyString("served_by") != call.node || call.SuggestsRedirect()) return;
  if (index == 0) {
    // Ignore index 0 if it may just mean "unset": statically typed languages send 0 for an unset
    // field, and leaders often leave follower_applied_index unset.
    zero_means_unset_ = zero_means_unset_ || (applied_index == 0 && call.found_value);
    const bool may_be_leader =
        call.node == call.leader ||
        (call.index_source_call && calls_[*call.index_source_call].replying_node == call.node);
    if (applied_index != 0 || zero_means_unset_ || may_be_leader) return;
  }
  check::SetIndex(static_cast<uint64_t>(index), op);
}

}  // namespace tidemark::workload
