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

bool Reads(Function function) {
  return function == Function::kRead || function == Function::kRywRead;
}

// Returns a field of the reply, normalized by NormalizeReply; null if it is not set.
Json MeantField(const std::optional<Json>& reply, const char* name) {
  const Json* const value = reply ? reply->Find(name) : nullptr;
  if (value == nullptr) return Json();
  const Json meant = cluster::NormalizeReply(Json::Object({{name, *value}}));
  return meant.members().empty() ? Json() : meant.members()[0].second;
}

bool HasText(const Json& body, const char* member, const std::string& text) {
  const Json* const found = body.Find(member);
  return found != nullptr && found->is_string() && found->string_value() == text;
}

// Returns what a reply says about the outcome of its request.
std::string ResultOf(const Json& reply) {
  std::string result;
  for (const char* field : {"type", "code", "value"})
    ConcatTo(&result, reply.Find(field) != nullptr ? reply.Find(field)->Canonical() : "", " ");
  return result;
}

Json BodyOf(const Request& request, const Client& client, int64_t msg_id) {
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
    body.emplace_back("last_write_index", Json::Number(client.index));
    body.emplace_back("prefer_follower", Json::Bool(request.prefer_follower));
  }
  if (client.token) body.emplace_back("session", *client.token);
  return Json::Object(std::move(body));
}

}  // namespace

bool IsDefinite(std::optional<int64_t> code) {
  constexpr int64_t kDefinite[] = {1, 10, 11, 12, 14, 20, 21, 22, 30};
  return code &&
         std::find(std::begin(kDefinite), std::end(kDefinite), *code) != std::end(kDefinite);
}

bool Call::IsRead() const { return Reads(function); }

bool Call::Redirected() const {
  if (!reply) return false;
  const std::string server = Text("served_by");
  return replier != node || (!server.empty() && server != node) ||
         MeantField(reply, "reason").Canonical().find("leader") != std::string::npos;
}

std::string Call::Text(const char* member) const {
  const Json value = MeantField(reply, member);
  return value.is_string() ? value.string_value() : "";
}

std::optional<int64_t> Call::Integer(const char* member) const {
  const Json value = MeantField(reply, member);
  return value.is_number() ? value.AsInt64() : std::nullopt;
}

std::optional<int64_t> Call::ErrorCode() const {
  return reply && HasText(*reply, "type", "error") ? Integer("code") : std::nullopt;
}

Clients::Clients(Transport* transport) : transport_(*transport) {}
Clients::~Clients() = default;

Client* Clients::Named(const std::string& name) {
  const auto [place, is_new] = places_.try_emplace(name, clients_.size());
  if (!is_new) return &clients_[place->second];
  Client& client = clients_.emplace_back();
  client.name = name;
  client.session = clients_.size();
  return &client;
}

const Call& Clients::Ask(Client* client, const std::string& node, const Request& request,
                         Duration timeout, Then then) {
  if (client->open) End(client, nullptr);
  Call& call = calls_.emplace_back();
  call.function = request.function;
  call.client = client->name;
  call.node = node;
  call.leader = leader_;
  const int64_t id = request.msg_id ? *request.msg_id : ++last_id_;
  const auto [asked, is_new] = asked_.try_emplace({client->name, id});
  asked->second = {.call = calls_.size() - 1, .repeated = !is_new};
  call.request = BodyOf(request, *client, id);
  call.invoked = transport_.Send(client->name, node, call.request);
  call.index_from = client->index_from;

  check::Operation op;
  op.session = client->session;
  op.function = request.function;
  op.node = history_.Intern(Json::String(node).Canonical());
  op.key = history_.Intern(request.key.Canonical());
  if (!Reads(op.function)) op.value = history_.Intern(request.value.Canonical());
  if (op.function == Function::kCas) op.from = history_.Intern(request.from.Canonical());
  if (op.function == Function::kRywRead) op.need = static_cast<uint64_t>(client->index);
  op.invoked = call.invoked.us;
  op.returned = check::kNever;
  history_.Add(op);
  if (!Reads(op.function) && request.value == Json::String(""))
    empty_writes_.emplace(op.key, calls_.size() - 1);

  client->open = calls_.size() - 1;
  client->deadline = call.invoked + timeout;
  deadlines_.emplace(client->deadline, places_.at(client->name));
  client->then = std::move(then);
  return call;
}

const Call* Clients::Hear(const Reply& reply) {
  const Json* const request = reply.body.Find("in_reply_to");
  const std::optional<int64_t> id =
      request != nullptr && request->is_number() ? request->AsInt64() : std::nullopt;
  const auto found = id ? asked_.find({reply.client, *id}) : asked_.end();
  if (found == asked_.end()) return nullptr;
  Asked& asked = found->second;
  Call& call = calls_[asked.call];
  if (!asked.result) {
    asked.result = ResultOf(reply.body);
  } else if (!asked.repeated && !call.second_reply_differs) {
    call.second_reply_differs = ResultOf(reply.body) != asked.result;
    if (call.second_reply_differs || !call.second_reply) call.second_reply = reply;
  }
  if (!call.open()) return nullptr;
  Client* const client = Named(reply.client);
  End(client, &reply);
  if (const Then then = std::exchange(client->then, nullptr)) then(call);
  return &call;
}

void Clients::Expire() {
  for (const Time now = transport_.Now(); NextDeadline() <= now;) {
    Client& client = clients_[deadlines_.begin()->second];
    const Call& call = calls_[client.open.value_or(0)];
    End(&client, nullptr);
    if (const Then then = std::exchange(client.then, nullptr)) then(call);
  }
}

Time Clients::NextDeadline() const {
  return deadlines_.empty() ? Time::Never() : deadlines_.begin()->first;
}

void Clients::GiveUp() {
  for (Client& client : clients_) {
    if (client.open) End(&client, nullptr);
  }
}

void Clients::End(Client* client, const Reply* reply) {
  const size_t number = std::exchange(client->open, std::nullopt).value_or(0);
  deadlines_.erase({client->deadline, places_.at(client->name)});
  Call& call = calls_[number];
  check::Operation& op = history_.operations()[number];
  call.ended = reply != nullptr ? reply->at : transport_.Now();
  if (reply != nullptr) {
    call.reply = reply->body;
    call.replier = reply->node;
    TakeAnswer(client, number);
  }
  if (!call.ok && !Reads(call.function) && !IsDefinite(call.ErrorCode())) return;
  op.outcome = call.ok ? Outcome::kOk : Outcome::kFailed;
  op.returned = call.ended.us;
}

// Updates the call, its operation and the client's session from the reply. A write's commit_index
// is not recorded in the history, because checkers would treat it as the write's own log index,
// whereas a node may return any later committed index.
void Clients::TakeAnswer(Client* client, size_t number) {
  Call* const call = &calls_[number];
  check::Operation* const op = &history_.operations()[number];
  const Json& reply = *call->reply;
  const std::optional<int64_t> code = call->ErrorCode();
  const Json* const value = reply.Find("value");
  const bool acknowledged =
      HasText(reply, "type", Concat(check::FunctionName(op->function), "_ok"));
  call->ok = (acknowledged && (op->function != Function::kRead || value != nullptr)) ||
             (Reads(op->function) && code == kKeyDoesNotExist);
  op->observed =
      op->function == Function::kCas && (code == kKeyDoesNotExist || code == kPreconditionFailed);
  call->served = call->ok || op->observed;
  if (op->observed) {
    op->value = check::kMissing;
    op->found_nothing = code == kKeyDoesNotExist;
  }
  if (!call->ok) return;

  // Typed languages return null or "" for a missing key. So "" is a value only if it was written.
  call->found = Reads(op->function) && acknowledged && value != nullptr &&
                (cluster::HasValue(reply) || (value->is_string() && MayHoldEmptyString(op->key)));
  if (call->found) op->value = history_.Intern(value->Canonical());
  const Json token = MeantField(call->reply, "session");
  const bool new_token = client->token && !token.is_null() && token != *client->token;
  if (new_token) client->token = token;
  if (op->function == Function::kRywRead) {
    TakeFollowersIndex(*call, op);
    // Require monotonic reads after this read only if its reply updated the session token.
    op->carried = new_token;
  }
  const std::optional<int64_t> index = call->Integer("commit_index");
  if (op->function == Function::kWrite && index >= client->index &&
      index <= json::kMaxSafeInteger) {
    client->index = index.value_or(0);
    client->index_from = number;
  }
}

bool Clients::MayHoldEmptyString(check::TextId key) const {
  const auto [begin, end] = empty_writes_.equal_range(key);
  return std::any_of(begin, end, [this](const auto& write) {
    return history_.operations()[write.second].outcome != Outcome::kFailed;
  });
}

// Records in `op` the log index at which the follower says it read. Ignores replies without
// `served_by`, and redirected ones, which may still carry the lagging follower's index.
void Clients::TakeFollowersIndex(const Call& call, check::Operation* op) {
  const std::optional<int64_t> applied = call.Integer("follower_applied_index");
  const int64_t index =
      std::clamp(std::max(applied.value_or(0), call.Integer("proved_index").value_or(0)),
                 int64_t{0}, json::kMaxSafeInteger);
  if (call.Text("served_by") != call.node || call.Redirected()) return;
  if (index == 0) {
    // Ignore index 0 if it may just mean "unset": statically typed languages send 0 for an unset
    // field, and leaders often leave follower_applied_index unset.
    zero_is_no_index_ = zero_is_no_index_ || (applied == 0 && call.found);
    const bool may_lead = call.node == call.leader ||
                          (call.index_from && calls_[*call.index_from].replier == call.node);
    if (applied != 0 || zero_is_no_index_ || may_lead) return;
  }
  check::SetIndex(static_cast<uint64_t>(index), op);
}

}  // namespace tidemark::workload
