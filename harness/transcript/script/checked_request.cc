#include "harness/transcript/script/checked_request.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "common/json/object_reader.h"
#include "harness/check/describe.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::transcript {
namespace {

using Fields = json::ObjectReader;
using json::Json;

Json ReadMember(Fields& body, std::string_view key) {
  body.Anything(key);
  return body.Has(key) ? *body.object().Find(key) : Json();
}

absl::Status ParseOperation(Fields& body, workload::Workload workload, workload::Request* request) {
  using enum check::Function;
  const bool is_ryw = workload == workload::Workload::kRyw;
  const std::array functions = {kWrite, kRead, kCas, kDelete, ReadFunctionOf(workload)};
  const auto function = std::ranges::find(functions, body.String("type"), check::FunctionName);
  if (function == functions.end()) {
    return absl::InvalidArgumentError(Concat("the check \"", NameOf(workload),
                                             "\" knows only the requests write, ",
                                             is_ryw ? "ryw_read, " : "", "read, cas and delete"));
  }
  request->function = *function;
  if (*function == kRywRead && body.Has("prefer_follower")) {
    request->prefer_follower = body.Bool("prefer_follower");
  }
  if (*function == kRywRead && body.Has("last_write_index")) {
    const Json index = ReadMember(body, "last_write_index");
    if (index.is_number()) request->min_index = index.AsInt64();
  }
  if (*function != kWrite && *function != kCas) return absl::OkStatus();
  request->value = ReadMember(body, *function == kCas ? "to" : "value");
  if (*function == kCas) request->from = ReadMember(body, "from");
  if (!request->value.is_null()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "write a value other than null, which the checker takes for a missing key");
}

}  // namespace

bool IsKeyValueRequest(const Json& message) {
  const Json* const body = message.Find("body");
  if (body == nullptr) return false;
  for (const char* type : {"write", "read", "ryw_read", "cas", "delete", "txn"}) {
    if (body->Find("type") != nullptr && *body->Find("type") == Json::String(type)) return true;
  }
  return body->Find("key") != nullptr;
}

absl::StatusOr<Step> ParseCheckedRequest(const Json& message, workload::Workload workload) {
  Fields fields(message);
  CheckedRequest step = {fields.String("src"), fields.String("dest")};
  if (fields.Has("wait_ms")) step.wait_ms = fields.Natural("wait_ms");
  Fields body(fields.Object("body"));
  workload::Request& request = step.request;
  if (absl::Status status = ParseOperation(body, workload, &request); !status.ok()) return status;
  request.key = ReadMember(body, "key");
  if (body.Has("msg_id")) request.msg_id = body.Natural("msg_id");
  step.has_last_write_index = body.Has("last_write_index");
  step.has_session = body.Has("session");
  const Json session = step.has_session ? body.Object("session") : Json::Object();
  absl::Status status = fields.Finish();
  status.Update(body.Finish());
  if (!status.ok()) return status;
  if (session != Json::Object()) {
    return absl::InvalidArgumentError(
        R"(write "session": {}, because the harness carries each client's token)");
  }
  for (Json* const field : {&request.key, &request.value, &request.from}) {
    const absl::StatusOr<std::string> unescaped = FillInCaptures(field->ToMessageText(), {});
    if (!unescaped.ok()) {
      return absl::InvalidArgumentError(
          R"(with "check", keys and values cannot be captures. If you mean the text, write $ twice)");
    }
    *field = json::ParseJson(*unescaped, json::kNestedLimits).value_or(*field);
  }
  return step;
}

// An expected line belongs to the nearest request above it that it can answer.
void FlagRequestsWithExpectedLine(std::vector<ScriptLine>* lines) {
  // A client's most recent request, both overall and for each msg_id (nullopt: no msg_id).
  struct LatestRequests {
    ScriptLine* most_recent = nullptr;
    std::map<std::optional<int64_t>, ScriptLine*> by_msg_id;
  };
  std::map<std::string, LatestRequests> latest_by_client;
  for (ScriptLine& line : *lines) {
    const auto record_request = [&](const std::string& client, std::optional<int64_t> msg_id) {
      LatestRequests& latest = latest_by_client[client];
      latest.most_recent = latest.by_msg_id[msg_id] = &line;
    };
    if (const auto* input = std::get_if<NodeInput>(&line.step);
        input != nullptr && input->request_id) {
      record_request(input->request_id->src, input->request_id->msg_id);
    }
    if (const auto* checked_request = std::get_if<CheckedRequest>(&line.step)) {
      record_request(checked_request->client, checked_request->request.msg_id);
    }
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    const Json* const dest = expected == nullptr ? nullptr : expected->json.Find("dest");
    if (dest == nullptr || !dest->is_string()) continue;
    const Json* const body = expected->json.Find("body");
    const Json* const id = body == nullptr ? nullptr : body->Find("in_reply_to");
    LatestRequests& latest = latest_by_client[dest->string_value()];
    ScriptLine* const request = id == nullptr || !id->is_number()
                                    ? latest.most_recent
                                    : std::max(latest.by_msg_id[id->AsInt64()],
                                               latest.by_msg_id[std::nullopt], std::less<>());
    if (request == nullptr) continue;
    if (auto* checked_request = std::get_if<CheckedRequest>(&request->step)) {
      checked_request->has_expected_line = true;
    }
  }
}

}  // namespace tidemark::transcript
