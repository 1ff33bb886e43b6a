#include "harness/transcript/hints.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/envelope.h"
#include "cluster/fault.h"
#include "cluster/service.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/spacing.h"
#include "harness/transcript/update/changes.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Returns a hint with the `unanswered` directives to add for these requests, one per
// client and node.
std::string UnansweredHint(const std::vector<SentRequest>& requests) {
  std::map<std::pair<std::string, std::string>, std::vector<Json>> msg_ids_by_link;
  for (const SentRequest& request : requests) {
    msg_ids_by_link[{request.id.src, request.id.dest}].push_back(Json::Number(request.id.msg_id));
  }
  std::string hint = "If there should be no answer, add this line:\n";
  for (auto& [link, msg_ids] : msg_ids_by_link) {
    const Json fields = Json::Object({{"src", Json::String(link.first)},
                                      {"dest", Json::String(link.second)},
                                      {"msg_ids", Json::Array(std::move(msg_ids))}});
    ConcatTo(&hint, "  ", OneLineOfJson(Json::Object({{"unanswered", fields}}).ToMessageText()),
             "\n");
  }
  return hint;
}

// Guesses why a request got no reply. Looks for a later line that expects the node to exit, or to
// message a service or peer that is not running. Returns "" if there is none.
std::string MissingReplyHint(const Script& script, const Mismatch& mismatch) {
  const std::set<std::string> peers = SimulatedPeers(script);
  for (size_t i = script.lines.size(); i-- > mismatch.line_index;) {
    const ScriptLine& line = script.lines[i];
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    if (expected == nullptr) continue;
    const Json* const exit = expected->json.Find("exit");
    const Json* const node = exit == nullptr ? nullptr : exit->Find("node");
    if (node != nullptr && *node == Json::String(mismatch.node)) {
      return Concat("Before it answered, ", OneLine(mismatch.node), " ended, as line ", line.number,
                    " expects.\n", UnansweredHint(mismatch.unanswered_requests));
    }
    const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line.text);
    if (!message) continue;
    const std::string dest = OneLine(message->dest);
    if (cluster::IsServiceName(dest)) {
      return Concat("To let the harness answer as ", dest,
                    R"(, add this to the `start`: "services": [")", dest, "\"]\n");
    }
    if (script.has_start_directive && peers.contains(message->dest)) {
      return Concat("This transcript plays ", dest,
                    R"(. If the answer needs a message from it, write that: {"src": ")", dest,
                    R"(", "dest": ")", OneLine(mismatch.node), "\", \"body\": …}\n");
    }
  }
  return "";
}

}  // namespace

std::string BestHint(const Script& script, const PlaybackResult& playback_result,
                     const PlayOptions& options, const std::string& fallback) {
  if (playback_result.run_status.ok() && !playback_result.mismatch) return fallback;
  // A node that does not support the virtual clock can fail in any way, so give this hint first.
  if (!options.uses_real_clock && !playback_result.follows_virtual_clock &&
      !absl::IsNotFound(playback_result.run_status)) {
    return "No node has followed the virtual clock (--clock=virtual, --seed=S, and messages of "
           "type advance). For a node\n"
           "without a virtual clock, use --clock real.\n";
  }
  if (!playback_result.run_status.ok() || !playback_result.mismatch) return fallback;
  if (!playback_result.in_reply_to_advice.empty()) return playback_result.in_reply_to_advice + "\n";
  const Mismatch& mismatch = *playback_result.mismatch;
  if (playback_result.fails_only_if_strict && mismatch.kind == Mismatch::Kind::kStepFailed) {
    return "A step was not carried out, so the test is incomplete. If your design cannot take that "
           "step,\nadd --strict=false to skip it.\n";
  }
  if (options.match_mode == MatchMode::kBytes && mismatch.kind == Mismatch::Kind::kDiffers &&
      HasPattern(std::get<ExpectedLine>(script.lines[mismatch.line_index].step).json)) {
    const Json actual = ParseLinesAsJson({mismatch.actual})[0];
    if (actual.is_object() && !HasMessageSpacing(mismatch.actual)) {
      return "With a pattern, --match=bytes needs a reply with \": \" and \", \". "
             "Use --match=json.\n";
    }
  }
  const bool is_unanswered = mismatch.kind == Mismatch::Kind::kUnanswered;
  if (is_unanswered && !fallback.empty()) return fallback;
  std::string hint = is_unanswered ? MissingReplyHint(script, mismatch) : "";
  if (hint.empty() && (is_unanswered || WasNotServed(script, mismatch))) {
    hint = HoldHint(script, mismatch.line_index);
  }
  if (!hint.empty()) return hint;
  return is_unanswered ? UnansweredHint(mismatch.unanswered_requests) : fallback;
}

std::string HoldHint(const Script& script, size_t line) {
  for (size_t i = std::min(line, script.lines.size()); i-- > 0;) {
    const auto* const fault = std::get_if<cluster::Fault>(&script.lines[i].step);
    // Give no hint if a `release` follows: it shows that the author chose `hold` on purpose.
    if (std::get_if<cluster::Release>(fault) != nullptr) break;
    const auto* const hold = std::get_if<cluster::Hold>(fault);
    if (hold == nullptr || hold->link.size() != 1) continue;
    return Concat("The \"hold\" in line ", script.lines[i].number, " cuts ", OneLine(hold->link[0]),
                  " off from the other nodes, until a \"release\".\n",
                  "To delay only its log entries, as `hold` does at the prompt, write ",
                  OneLine(cluster::FormatFault(cluster::HoldEntries{hold->link[0]})), "\n");
  }
  return "";
}

std::string RaceHint(const PlaybackResult& playback_result) {
  if (playback_result.racing_request_line == 0) return "";
  return Concat("The request in line ", playback_result.racing_request_line,
                " is sent before its client's previous one is answered. ",
                R"(To make it wait, write {"in_turn": true} above it.)", "\n");
}

bool WasNotServed(const Script& script, const Mismatch& mismatch) {
  const bool got_error = mismatch.kind == Mismatch::Kind::kDiffers && IsErrorReply(mismatch.actual);
  return (got_error || mismatch.kind == Mismatch::Kind::kMissing) &&
         !IsErrorReply(script.lines[mismatch.line_index].text);
}

}  // namespace tidemark::transcript
