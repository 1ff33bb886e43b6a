#include "harness/transcript/script/checked_request.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/concat.h"
#include "common/json/object_reader.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::transcript {
namespace {

using Fields = json::ObjectReader;
using json::Json;

Json TakeMember(Fields& body, std::string_view key) {
  body.Anything(key);
  return body.Has(key) ? *body.object().Find(key) : Json();
}

absl::Status ParseOperation(Fields& body, workload::Workload workload, workload::Request* request) {
  const bool ryw = workload == workload::Workload::kRyw;
  const std::string type = body.String("type");
  if (type == (ryw ? "ryw_read" : "read")) {
    request->function = ReadOf(workload);
    if (ryw && body.Has("prefer_follower")) request->prefer_follower = body.Bool("prefer_follower");
    // Accept last_write_index, but ignore it: the harness sends its own value.
    if (ryw && body.Has("last_write_index")) body.Anything("last_write_index");
    return absl::OkStatus();
  }
  if (type != "write" && (ryw || type != "cas")) {
    return absl::InvalidArgumentError(Concat("the check \"", NameOf(workload),
                                             "\" knows only the requests ",
                                             ryw ? "write and ryw_read" : "write, read and cas"));
  }
  request->function = type == "cas" ? check::Function::kCas : check::Function::kWrite;
  request->value = TakeMember(body, type == "cas" ? "to" : "value");
  if (type == "cas") request->from = TakeMember(body, "from");
  if (!request->value.is_null() && request->value != Json::String("")) return absl::OkStatus();
  return absl::InvalidArgumentError(
      R"(write a value other than null and "", which the checker takes for a missing key)");
}

}  // namespace

bool IsAboutKeys(const Json& message) {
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
  request.key = TakeMember(body, "key");
  if (body.Has("msg_id")) request.msg_id = body.Natural("msg_id");
  step.has_index = body.Has("last_write_index");
  step.has_session = body.Has("session");
  const Json session = step.has_session ? body.Object("session") : Json::Object();
  absl::Status status = fields.Finish();
  status.Update(body.Finish());
  if (!status.ok()) return status;
  if (session != Json::Object()) {
    return absl::InvalidArgumentError(
        R"(write "session": {}, because the harness carries each client's token)");
  }
  if (MayHaveCaptures(Json::Array({request.key, request.value, request.from}).Spaced())) {
    return absl::InvalidArgumentError(R"(with "check", keys and values cannot begin with $)");
  }
  return step;
}

// An expected line belongs to the nearest request above it that it can answer.
void FindExpectedLines(std::vector<ScriptLine>* lines) {
  // A client's most recent request, both overall and for each msg_id (nullopt: no msg_id).
  struct Last {
    ScriptLine* of_all = nullptr;
    std::map<std::optional<int64_t>, ScriptLine*> by_id;
  };
  std::map<std::string, Last> clients;
  for (ScriptLine& line : *lines) {
    const auto note = [&](const std::string& client, std::optional<int64_t> msg_id) {
      Last& last = clients[client];
      last.of_all = last.by_id[msg_id] = &line;
    };
    if (const auto* input = std::get_if<Input>(&line.step); input != nullptr && input->request)
      note(input->request->src, input->request->msg_id);
    if (const auto* checked = std::get_if<CheckedRequest>(&line.step))
      note(checked->client, checked->request.msg_id);
    const auto* const expected = std::get_if<Expected>(&line.step);
    const Json* const dest = expected == nullptr ? nullptr : expected->json.Find("dest");
    if (dest == nullptr || !dest->is_string()) continue;
    const Json* const body = expected->json.Find("body");
    const Json* const id = body == nullptr ? nullptr : body->Find("in_reply_to");
    Last& last = clients[dest->string_value()];
    ScriptLine* const request =
        id == nullptr || !id->is_number()
            ? last.of_all
            : std::max(last.by_id[id->AsInt64()], last.by_id[std::nullopt], std::less<>());
    if (request == nullptr) continue;
    if (auto* checked = std::get_if<CheckedRequest>(&request->step))
      checked->has_expected_line = true;
  }
}

}  // namespace tidemark::transcript
