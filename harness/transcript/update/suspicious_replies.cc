#include "harness/transcript/update/suspicious_replies.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/report.h"
#include "harness/workload/clients.h"

namespace tidemark::transcript {
namespace {

using json::Json;
using ClientAndMsgId = std::pair<std::string, int64_t>;

// Returns the request that the line answers.
std::optional<ClientAndMsgId> RequestAnsweredBy(const std::string& line) {
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  const std::optional<int64_t> id = message ? message->IntegerField("in_reply_to") : std::nullopt;
  if (!message || !id) return std::nullopt;
  return ClientAndMsgId(message->dest, *id);
}

// Returns an error reply's code, or nullopt. Tolerates two quirks of nodes in typed languages: a
// `code` field in an "_ok" reply, and 11.0 for 11.
std::optional<int64_t> ErrorCodeOf(const cluster::Envelope& message) {
  if (message.type().ends_with("_ok")) return std::nullopt;
  const Json body = cluster::NormalizeReply(ParseLinesAsJson({message.body})[0]);
  const Json* const code = body.Find("code");
  return code != nullptr && code->is_number() ? code->AsInt64() : std::nullopt;
}

// Returns whether the line is an error that a fault may have caused.
bool IsFaultInducedError(const std::optional<std::string>& line) {
  const auto message = line ? cluster::ParseEnvelope(*line) : std::nullopt;
  if (!message || message->type() != "error") return false;
  const std::optional<int64_t> code = ErrorCodeOf(*message);
  return code != workload::kErrorNotSupported && code != workload::kErrorMalformed &&
         code != workload::kErrorKeyDoesNotExist && code != workload::kErrorPreconditionFailed;
}

std::string TypeOfMessage(const std::string& line) {
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  return message ? std::string(message->type()) : "";
}

// Returns the request that the line answers with Maelstrom's error "temporarily unavailable".
std::optional<ClientAndMsgId> RequestAnsweredUnavailable(const std::optional<std::string>& line) {
  constexpr int64_t kErrorUnavailable = 11;
  const auto message = line ? cluster::ParseEnvelope(*line) : std::nullopt;
  return message && ErrorCodeOf(*message) == kErrorUnavailable ? RequestAnsweredBy(*line)
                                                               : std::nullopt;
}

// Tells apart messages with the same client and msg_id by counting their occurrences.
class OccurrenceCounter {
 public:
  std::tuple<std::string, int64_t, size_t> NextId(const ClientAndMsgId& request) {
    return {request.first, request.second, counts_[request]++};
  }

 private:
  std::map<ClientAndMsgId, size_t> counts_;
};

}  // namespace

void VaryingReadDetector::AddRun(const Script& script, const PlaybackResult& playback_result,
                                 bool differs_from_script) {
  if (!std::exchange(has_runs_, true)) {
    OccurrenceCounter expected_reply_counter;
    for (const ScriptLine& line : script.lines) {
      const auto* const expected = std::get_if<ExpectedLine>(&line.step);
      const Json* const body = expected == nullptr ? nullptr : expected->json.Find("body");
      const std::optional<ClientAndMsgId> request = RequestAnsweredBy(line.text);
      if (body != nullptr && request) {
        expected_bodies_[expected_reply_counter.NextId(*request)] = *body;
      }
    }
  }
  OccurrenceCounter reply_counter;
  for (const OutputBlock& block : playback_result.blocks) {
    for (const ActualLine& actual : block.actual_lines) {
      const std::optional<ClientAndMsgId> request = RequestAnsweredBy(actual.text);
      const std::optional<cluster::Envelope> reply = cluster::ParseEnvelope(actual.text);
      if (!request || !reply) continue;
      const ReadId id = reply_counter.NextId(*request);
      if (reply->type() != "ryw_read_ok" &&
          ErrorCodeOf(*reply) != workload::kErrorKeyDoesNotExist) {
        continue;
      }
      const std::vector<Json> body = ParseLinesAsJson({reply->body});
      const Json* const value_field = body[0].Find("value");
      const ReadValue value = value_field != nullptr ? ReadValue(*value_field) : std::nullopt;
      const ReadValue& first_value = first_values_.try_emplace(id, value).first->second;
      if (differs_from_script && value != first_value &&
          !(IsAllowedByScript(id, value) && IsAllowedByScript(id, first_value))) {
        differing_values_.try_emplace(id, value);
      }
    }
  }
}

// Returns whether the user's original expected line allows this value.
bool VaryingReadDetector::IsAllowedByScript(const ReadId& id, const ReadValue& value) const {
  const auto body = expected_bodies_.find(id);
  if (body == expected_bodies_.end()) return false;
  const Json* const expected = body->second.Find("value");
  if (expected == nullptr) return AllowsExtraMembers(body->second) && value.has_value();
  const bool is_capture = expected->is_string() && !CaptureName(expected->string_value()).empty();
  return value && !is_capture && MatchesJson(*expected, *value, nullptr);
}

std::vector<Warning> VaryingReadDetector::Warnings(const Script& script) const {
  const auto format_value = [](const ReadValue& value) {
    constexpr size_t kMaxBytes = 200;
    return value ? json::Shortened(value->ToMessageText(), kMaxBytes) : std::string("no value");
  };
  std::vector<Warning> warnings;
  OccurrenceCounter request_counter;
  for (const ScriptLine& line : script.lines) {
    const auto* const input = std::get_if<NodeInput>(&line.step);
    if (input == nullptr || !input->request_id) continue;
    const auto differing_read = differing_values_.find(
        request_counter.NextId({input->request_id->src, input->request_id->msg_id}));
    if (differing_read == differing_values_.end() || TypeOfMessage(line.text) != "ryw_read") {
      continue;
    }
    warnings.push_back(
        {WarningKind::kSuspiciousLine, line.number,
         Concat("this ryw_read returned ", format_value(first_values_.at(differing_read->first)),
                " in one run and ", format_value(differing_read->second),
                " in another. If one of them is stale, fix the node, ",
                R"(and expect the right value instead of "<any>")")});
  }
  return warnings;
}

std::vector<Warning> WarnOfInterruptedRequests(const Script& script,
                                               const PlaybackResult& playback_result,
                                               const std::vector<LineChange>& changes) {
  std::set<ClientAndMsgId> failed_requests;
  for (const LineChange& change : changes) {
    if (!IsFaultInducedError(change.new_text) || IsFaultInducedError(change.old_text)) continue;
    if (const auto request = RequestAnsweredBy(change.new_text.value_or(""))) {
      failed_requests.insert(*request);
    }
  }
  if (playback_result.mismatch) {
    for (const SentRequest& request : playback_result.mismatch->unanswered_requests) {
      failed_requests.emplace(request.id.src, request.id.msg_id);
    }
  }
  std::vector<Warning> warnings;
  std::set<size_t> reported_fault_lines;
  for (const auto& [request, fault_line] : playback_result.interrupted_requests) {
    const RequestId& request_id = request.id;
    if (!failed_requests.contains({request_id.src, request_id.msg_id}) ||
        !reported_fault_lines.insert(fault_line).second) {
      continue;
    }
    warnings.push_back(
        {WarningKind::kSuspiciousLine, script.lines[fault_line].number,
         Concat("this fault overtook the ", TypeOfMessage(script.lines[request.line_index].text),
                " of ", request_id.src, " with the msg_id ", request_id.msg_id,
                ", which then did not succeed. ",
                R"(To let that request finish first, write {"advance_ms": 1000} above this line, )",
                "and update again")});
  }
  return warnings;
}

std::vector<LineChange> FindNewCrashes(const std::vector<LineChange>& changes) {
  const auto describe_crash = [](const std::optional<std::string>& line) {
    return line ? DescribeCrash(ParseLinesAsJson({*line})[0]) : "";
  };
  std::map<std::string, int> removed_counts;
  for (const LineChange& change : changes) ++removed_counts[describe_crash(change.old_text)];
  std::vector<LineChange> crashes;
  for (const LineChange& change : changes) {
    const std::string crash = describe_crash(change.new_text);
    if (!crash.empty() && --removed_counts[crash] < 0) crashes.push_back(change);
  }
  return crashes;
}

std::vector<Warning> WarnOfWritesBeforeElection(const Script& script,
                                                const PlaybackResult& playback_result,
                                                const std::vector<LineChange>& changes) {
  const auto is_fault = [](const ScriptLine& line) {
    return std::holds_alternative<cluster::Fault>(line.step) ||
           std::holds_alternative<CloseStdinDirective>(line.step);
  };
  if (std::ranges::any_of(script.lines, is_fault) || !SimulatedPeers(script).empty()) return {};
  for (const OutputBlock& block : playback_result.blocks) {
    for (const ActualLine& actual : block.actual_lines) {
      if (TypeOfMessage(actual.text) == "write_ok") return {};
    }
  }
  std::map<ClientAndMsgId, int> new_error_counts;
  for (const LineChange& change : changes) {
    if (const auto request = RequestAnsweredUnavailable(change.new_text)) {
      ++new_error_counts[*request];
    }
    if (const auto request = RequestAnsweredUnavailable(change.old_text)) {
      --new_error_counts[*request];
    }
  }
  for (const ScriptLine& line : script.lines) {
    // The `roles` step waits for a leader, so later writes cannot be too early.
    if (std::holds_alternative<RolesDirective>(line.step)) break;
    const auto* const input = std::get_if<NodeInput>(&line.step);
    if (input == nullptr || !input->request_id || TypeOfMessage(line.text) != "write") continue;
    if (new_error_counts[{input->request_id->src, input->request_id->msg_id}] <= 0) continue;
    return {Warning{WarningKind::kSuspiciousLine, line.number,
                    "this write got error 11, and no write was served. To wait for the election, "
                    R"(write {"roles": ["$L"]} below "start", and send the write to "$L")"}};
  }
  return {};
}

}  // namespace tidemark::transcript
