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
using ClientAndId = std::pair<std::string, int64_t>;

// Returns the request that the line answers.
std::optional<ClientAndId> AnsweredBy(const std::string& line) {
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  const std::optional<int64_t> id = message ? message->Integer("in_reply_to") : std::nullopt;
  if (!message || !id) return std::nullopt;
  return ClientAndId(message->dest, *id);
}

// Returns an error reply's code, or nullopt. Tolerates two quirks of nodes in typed languages: a
// `code` field in an "_ok" reply, and 11.0 for 11.
std::optional<int64_t> CodeOfError(const cluster::Envelope& message) {
  if (message.type().ends_with("_ok")) return std::nullopt;
  const Json body = cluster::NormalizeReply(ParseLines({message.body})[0]);
  const Json* const code = body.Find("code");
  return code != nullptr && code->is_number() ? code->AsInt64() : std::nullopt;
}

// Returns whether the line is an error that a fault may have caused.
bool IsRefusal(const std::optional<std::string>& line) {
  const auto message = line ? cluster::ParseEnvelope(*line) : std::nullopt;
  if (!message || message->type() != "error") return false;
  const std::optional<int64_t> code = CodeOfError(*message);
  return code != workload::kNotSupported && code != workload::kMalformed &&
         code != workload::kKeyDoesNotExist && code != workload::kPreconditionFailed;
}

std::string TypeOfMessage(const std::string& line) {
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  return message ? std::string(message->type()) : "";
}

// Returns the request that the line answers with Maelstrom's error "temporarily unavailable".
std::optional<ClientAndId> UnavailableFor(const std::optional<std::string>& line) {
  constexpr int64_t kUnavailable = 11;
  const auto message = line ? cluster::ParseEnvelope(*line) : std::nullopt;
  return message && CodeOfError(*message) == kUnavailable ? AnsweredBy(*line) : std::nullopt;
}

// Tells apart messages with the same client and msg_id by counting their occurrences.
class Repeats {
 public:
  std::tuple<std::string, int64_t, size_t> Next(const ClientAndId& name) {
    return {name.first, name.second, counts_[name]++};
  }

 private:
  std::map<ClientAndId, size_t> counts_;
};

}  // namespace

void VaryingReads::Add(const Script& script, const PlaybackResult& played, bool changed) {
  if (!std::exchange(has_runs_, true)) {
    Repeats lines;
    for (const ScriptLine& line : script.lines) {
      const auto* const expected = std::get_if<Expected>(&line.step);
      const Json* const body = expected == nullptr ? nullptr : expected->json.Find("body");
      const std::optional<ClientAndId> request = AnsweredBy(line.text);
      if (body != nullptr && request) written_[lines.Next(*request)] = *body;
    }
  }
  Repeats replies;
  for (const Block& block : played.blocks) {
    for (const Actual& actual : block.actual) {
      const std::optional<ClientAndId> request = AnsweredBy(actual.text);
      const std::optional<cluster::Envelope> reply = cluster::ParseEnvelope(actual.text);
      if (!request || !reply) continue;
      const Id id = replies.Next(*request);
      if (reply->type() != "ryw_read_ok" && CodeOfError(*reply) != workload::kKeyDoesNotExist)
        continue;
      const std::vector<Json> body = ParseLines({reply->body});
      const Json* const found = body[0].Find("value");
      const Value value = found != nullptr ? Value(*found) : std::nullopt;
      const Value& first = first_.try_emplace(id, value).first->second;
      if (changed && value != first && !(IsLeftOpen(id, value) && IsLeftOpen(id, first)))
        other_.try_emplace(id, value);
    }
  }
}

// Returns whether the user's original expected line allows this value.
bool VaryingReads::IsLeftOpen(const Id& id, const Value& value) const {
  const auto body = written_.find(id);
  if (body == written_.end()) return false;
  const Json* const expected = body->second.Find("value");
  if (expected == nullptr) return IsOpen(body->second) && value.has_value();
  const bool is_capture = expected->is_string() && !CaptureName(expected->string_value()).empty();
  return value && !is_capture && SameJson(*expected, *value, nullptr);
}

std::vector<Warning> VaryingReads::Warnings(const Script& script) const {
  const auto shown = [](const Value& value) {
    constexpr size_t kMaxBytes = 200;
    return value ? json::Shortened(value->Spaced(), kMaxBytes) : std::string("no value");
  };
  std::vector<Warning> warnings;
  Repeats requests;
  for (const ScriptLine& line : script.lines) {
    const auto* const input = std::get_if<Input>(&line.step);
    if (input == nullptr || !input->request) continue;
    const auto other = other_.find(requests.Next({input->request->src, input->request->msg_id}));
    if (other == other_.end() || TypeOfMessage(line.text) != "ryw_read") continue;
    warnings.push_back(
        {WarningKind::kDoubtfulLine, line.number,
         Concat("this ryw_read returned ", shown(first_.at(other->first)), " in one run and ",
                shown(other->second), " in another. If one of them is stale, fix the node, ",
                R"(and expect the right value instead of "<any>")")});
  }
  return warnings;
}

std::vector<Warning> OvertakenRequests(const Script& script, const PlaybackResult& played,
                                       const std::vector<Change>& changes) {
  std::set<ClientAndId> failed;
  for (const Change& change : changes) {
    if (!IsRefusal(change.after) || IsRefusal(change.before)) continue;
    if (const auto request = AnsweredBy(change.after.value_or(""))) failed.insert(*request);
  }
  if (played.mismatch) {
    for (const Request& request : played.mismatch->unanswered)
      failed.emplace(request.name.src, request.name.msg_id);
  }
  std::vector<Warning> warnings;
  std::set<size_t> faults;
  for (const auto& [request, fault_line] : played.overtaken) {
    const RequestName& name = request.name;
    if (!failed.contains({name.src, name.msg_id}) || !faults.insert(fault_line).second) continue;
    warnings.push_back(
        {WarningKind::kDoubtfulLine, script.lines[fault_line].number,
         Concat("this fault overtook the ", TypeOfMessage(script.lines[request.line].text), " of ",
                name.src, " with the msg_id ", name.msg_id, ", which then did not succeed. ",
                R"(To let that request finish first, write {"advance_ms": 1000} above this line, )",
                "and update again")});
  }
  return warnings;
}

std::vector<Change> NewCrashes(const std::vector<Change>& changes) {
  const auto crash_in = [](const std::optional<std::string>& line) {
    return line ? HowItCrashed(ParseLines({*line})[0]) : "";
  };
  std::map<std::string, int> removed;
  for (const Change& change : changes) ++removed[crash_in(change.before)];
  std::vector<Change> crashes;
  for (const Change& change : changes) {
    const std::string crash = crash_in(change.after);
    if (!crash.empty() && --removed[crash] < 0) crashes.push_back(change);
  }
  return crashes;
}

std::vector<Warning> WritesBeforeElection(const Script& script, const PlaybackResult& played,
                                          const std::vector<Change>& changes) {
  const auto is_fault = [](const ScriptLine& line) {
    return std::holds_alternative<cluster::Fault>(line.step) ||
           std::holds_alternative<CloseStdin>(line.step);
  };
  if (std::ranges::any_of(script.lines, is_fault) || !PlayedPeers(script).empty()) return {};
  for (const Block& block : played.blocks) {
    for (const Actual& actual : block.actual) {
      if (TypeOfMessage(actual.text) == "write_ok") return {};
    }
  }
  std::map<ClientAndId, int> new_errors;
  for (const Change& change : changes) {
    if (const auto request = UnavailableFor(change.after)) ++new_errors[*request];
    if (const auto request = UnavailableFor(change.before)) --new_errors[*request];
  }
  for (const ScriptLine& line : script.lines) {
    // The `roles` step waits for a leader, so later writes cannot be too early.
    if (std::holds_alternative<Roles>(line.step)) break;
    const auto* const input = std::get_if<Input>(&line.step);
    if (input == nullptr || !input->request || TypeOfMessage(line.text) != "write") continue;
    if (new_errors[{input->request->src, input->request->msg_id}] <= 0) continue;
    return {Warning{WarningKind::kDoubtfulLine, line.number,
                    "this write got error 11, and no write was served. To wait for the election, "
                    R"(write {"roles": ["$L"]} below "start", and send the write to "$L")"}};
  }
  return {};
}

}  // namespace tidemark::transcript
