#include "tests/crash/test_client.h"

#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark::crash {

using json::Json;

int64_t TestClient::Send(const std::string& node, std::vector<Json::Member> body) {
  nodes_by_msg_id_[++last_msg_id_] = node;
  exit_statuses_.erase(node);
  body.emplace_back("msg_id", Json::Number(last_msg_id_));
  (void)world_->Send(node, Json::Object({{"src", Json::String("c1")},
                                         {"dest", Json::String(node)},
                                         {"body", Json::Object(std::move(body))}})
                               .ToMessageText());
  return last_msg_id_;
}

void TestClient::PollFor(Duration duration) {
  (void)world_->AwaitOutput(duration);
  for (const cluster::NodeOutput& output : world_->TakeOutputs()) {
    if (const auto* exit = std::get_if<cluster::NodeExit>(&output)) {
      exit_statuses_.insert_or_assign(exit->node, exit->status);
      continue;
    }
    const absl::StatusOr<Json> message =
        json::ParseJson(std::get<cluster::OutputLine>(output).text);
    const Json* body = message.ok() ? message->Find("body") : nullptr;
    if (body != nullptr) replies_.insert_or_assign(IntegerMember(*body, "in_reply_to"), *body);
  }
}

std::optional<Json> TestClient::TakeReply(int64_t msg_id) {
  const auto reply = replies_.find(msg_id);
  if (reply == replies_.end()) return std::nullopt;
  Json body = std::move(reply->second);
  replies_.erase(reply);
  return body;
}

absl::StatusOr<Json> TestClient::AwaitReply(int64_t msg_id) {
  const Time deadline = world_->Now() + timeout_;
  const std::string node = nodes_by_msg_id_[msg_id];
  while (true) {
    if (std::optional<Json> reply = TakeReply(msg_id)) return *std::move(reply);
    if (world_->Now() >= deadline) {
      return absl::UnavailableError(Concat(node, " has not answered request ", msg_id));
    }
    if (const auto exit_entry = exit_statuses_.find(node);
        exit_entry != exit_statuses_.end() || !world_->IsRunning(node)) {
      const std::string state_text =
          exit_entry == exit_statuses_.end() ? "is not running" : exit_entry->second.ToString();
      return absl::UnavailableError(Concat(node, " ", state_text));
    }
    PollFor(deadline - world_->Now());
  }
}

absl::StatusOr<cluster::ExitStatus> TestClient::AwaitExit(const std::string& node) {
  const Time deadline = world_->Now() + timeout_;
  while (!exit_statuses_.contains(node)) {
    if (world_->Now() >= deadline) {
      return absl::UnavailableError(Concat(node, " has not ended"));
    }
    PollFor(deadline - world_->Now());
  }
  return exit_statuses_.at(node);
}

std::vector<Json::Member> WriteBody(const std::string& key, const std::string& value) {
  return {
      {"type", Json::String("write")}, {"key", Json::String(key)}, {"value", Json::String(value)}};
}

std::vector<Json::Member> ReadBody(const std::string& key) {
  return {{"type", Json::String("read")}, {"key", Json::String(key)}};
}

std::vector<Json::Member> StatusBody() { return {{"type", Json::String("status")}}; }

std::string TypeOf(const Json& body) { return StringMember(body, "type"); }

int64_t IntegerMember(const Json& body, const std::string& member) {
  const Json* value = body.Find(member);
  return value == nullptr ? -1 : value->AsInt64().value_or(-1);
}

std::string StringMember(const Json& body, const std::string& member) {
  const Json* value = body.Find(member);
  return value != nullptr && value->is_string() ? value->string_value() : "";
}

}  // namespace tidemark::crash
