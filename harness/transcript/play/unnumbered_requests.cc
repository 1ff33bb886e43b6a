#include "harness/transcript/play/unnumbered_requests.h"

#include <optional>
#include <span>
#include <string_view>
#include <variant>

#include "cluster/envelope.h"
#include "cluster/service.h"
#include "common/base/concat.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

std::string_view WithoutLastDigits(std::string_view name) {
  return name.substr(0, name.find_last_not_of("0123456789") + 1);
}

// Returns whether the next step expects a node's exit, which is then the answer to `line`.
bool IsFollowedByExit(const Script& script, const ScriptLine& line) {
  for (const ScriptLine& next : std::span(script.lines).subspan(&line - script.lines.data() + 1)) {
    if (std::holds_alternative<NoOp>(next.step)) continue;
    const auto* const expected = std::get_if<ExpectedLine>(&next.step);
    return expected != nullptr && expected->json.Find("exit") != nullptr;
  }
  return false;
}

}  // namespace

void UnnumberedRequests::OnOutput(const ReceivedOutput& output) {
  if (output.request_line) return;
  if (const auto message = cluster::ParseEnvelope(output.text)) {
    non_reply_receivers_.insert(message->dest);
  }
}

std::vector<Warning> UnnumberedRequests::Warnings(const Script& script) const {
  std::vector<Warning> warnings;
  std::optional<std::set<std::string>> peers;
  for (const ScriptLine& line : script.lines) {
    const auto* const input = std::get_if<NodeInput>(&line.step);
    if (input == nullptr || input->request_id) continue;
    const json::Json message = ParseLinesAsJson({line.text})[0];
    if (message.Find("src") == nullptr) continue;  // a `raw` directive
    const std::string& src = message.Find("src")->string_value();
    if (!peers) peers = SimulatedPeers(script);
    // A name such as n4 is that of a peer, even if the cluster does not list that name.
    const bool is_peer = peers->contains(src) || cluster::IsServiceName(src) ||
                         WithoutLastDigits(src) == WithoutLastDigits(*script.started_nodes.begin());
    if (is_peer || non_reply_receivers_.contains(src) || IsFollowedByExit(script, line)) continue;
    const json::Json* const body = message.Find("body");
    const bool has_in_reply_to = body != nullptr && body->Find("in_reply_to") != nullptr;
    warnings.push_back(
        {WarningKind::kLooseLine, line.number,
         Concat("this request got no reply, and needs none because ",
                has_in_reply_to ? R"(it has an "in_reply_to". Remove that field)"
                                : R"(its body has no integer as "msg_id". Write one)",
                R"(, or send the line with "raw" if you expect no reply)")});
  }
  return warnings;
}

}  // namespace tidemark::transcript
