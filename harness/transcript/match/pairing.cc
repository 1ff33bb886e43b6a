#include "harness/transcript/match/pairing.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

bool SendsRequest(const ScriptLine& line) {
  const auto* const input = std::get_if<NodeInput>(&line.step);
  return (input != nullptr && input->request_id) ||
         std::holds_alternative<CheckedRequest>(line.step);
}

// The fields by which a reply is matched to its request.
struct ReplyKey {
  std::string client;
  std::optional<int64_t> msg_id;
  std::string type;  // the reply's type; empty matches any type
  auto operator<=>(const ReplyKey&) const = default;
};

class ReplyPairer {
 public:
  explicit ReplyPairer(const Script& script) : script_(script), is_paired_(script.lines.size()) {
    for (const ScriptLine& line : script.lines) {
      if (const auto* const unanswered = std::get_if<UnansweredDirective>(&line.step)) {
        unanswered_requests_.insert(unanswered->requests.begin(), unanswered->requests.end());
      }
    }
  }

  ReplyPairing Pair() && {
    RunPass(&ReplyPairer::PairById);
    RunPass(&ReplyPairer::PairByPosition);
    return std::move(pairing_);
  }

 private:
  // Calls `pair_reply` for each expected reply that has no request yet. `pair_reply` picks the
  // latest matching request, so consecutive replies are visited last to first, which preserves
  // their order.
  void RunPass(void (ReplyPairer::*pair_reply)(size_t, const ReplyKey&)) {
    request_lines_by_key_.clear();
    requests_directly_above_.clear();
    clients_with_unknown_ids_.clear();
    std::vector<size_t> reply_lines;
    const auto pair_lines = [&] {
      if (reply_lines.empty()) return;
      for (; !reply_lines.empty(); reply_lines.pop_back()) {
        const auto reply = EnvelopeOfLine(script_.lines[reply_lines.back()]);
        if (!reply || script_.started_nodes.contains(reply->dest) ||
            is_paired_[reply_lines.back()]) {
          continue;
        }
        (this->*pair_reply)(reply_lines.back(), {reply->dest, reply->IntegerField("in_reply_to"),
                                                 std::string(reply->type())});
      }
      requests_directly_above_.clear();
    };
    for (size_t i = 0; i < script_.lines.size(); ++i) {
      const Step& step = script_.lines[i].step;
      if (std::holds_alternative<ExpectedLine>(step)) reply_lines.push_back(i);
      if (!std::holds_alternative<NodeInput>(step) && !SendsRequest(script_.lines[i])) continue;
      pair_lines();
      AddInput(i);
    }
    pair_lines();
  }

  void AddInput(size_t line) {
    const auto request = cluster::ParseEnvelope(script_.lines[line].text);
    if (!request || !SendsRequest(script_.lines[line])) {
      clients_with_unknown_ids_.insert(request ? request->src : "");
      return requests_directly_above_.clear();
    }
    const std::optional<int64_t> msg_id = request->IntegerField("msg_id");
    if (!msg_id) clients_with_unknown_ids_.insert(request->src);
    const auto* const checked_request = std::get_if<CheckedRequest>(&script_.lines[line].step);
    if (checked_request != nullptr && !checked_request->has_expected_line) return;
    const bool is_unanswered =
        msg_id && unanswered_requests_.contains({request->src, request->dest, *msg_id});
    if (!is_unanswered) requests_directly_above_.push_back(line);
    for (const std::string& type : {Concat(request->type(), "_ok"), std::string()}) {
      if (!is_unanswered) request_lines_by_key_[{request->src, std::nullopt, type}].push_back(line);
      if (msg_id) request_lines_by_key_[{request->src, msg_id, type}].push_back(line);
    }
  }

  void PairById(size_t line, const ReplyKey& key) {
    if (key.msg_id) PairWithMatchingRequest(line, key);
  }

  void PairByPosition(size_t line, const ReplyKey& key) {
    if (IsPattern(key.client)) {
      PairWithLatest(line, &requests_directly_above_);
    } else if (!key.msg_id) {
      const json::Json& body = *std::get<ExpectedLine>(script_.lines[line].step).json.Find("body");
      if (IsAny(body) || AllowsExtraMembers(body) || body.Find("in_reply_to") != nullptr) {
        PairWithMatchingRequest(line, key);
      }
    } else if (!PairWithLatest(line,
                               &requests_directly_above_) &&  // by position, if a msg_id was edited
               !clients_with_unknown_ids_.contains("") &&
               !clients_with_unknown_ids_.contains(key.client) &&
               !request_lines_by_key_.contains({key.client, key.msg_id, ""})) {
      pairing_.orphan_replies.insert(line);
    }
  }

  void PairWithMatchingRequest(size_t line, const ReplyKey& key) {
    for (const ReplyKey& candidate : {key, ReplyKey{key.client, key.msg_id, ""}}) {
      const auto requests = request_lines_by_key_.find(candidate);
      if (requests != request_lines_by_key_.end() && PairWithLatest(line, &requests->second)) {
        return;
      }
    }
  }

  bool PairWithLatest(size_t line, std::vector<size_t>* requests) {
    while (!requests->empty() && is_paired_[requests->back()]) requests->pop_back();
    if (requests->empty()) return false;
    is_paired_[line] = is_paired_[requests->back()] = true;
    pairing_.request_by_reply[line] = requests->back();
    return true;
  }

  const Script& script_;
  std::vector<bool> is_paired_;  // one per script line
  std::map<ReplyKey, std::vector<size_t>> request_lines_by_key_;
  std::vector<size_t> requests_directly_above_;  // the requests since the last expected line
  // Clients that send a message without a readable msg_id. The entry "" means all clients, and is
  // added by a `raw` directive.
  std::set<std::string> clients_with_unknown_ids_;
  std::set<RequestId> unanswered_requests_;
  ReplyPairing pairing_;
};

// Returns the expected reply line of each request in the script, or null where there is none.
std::vector<const ScriptLine*> ReplyLines(const Script& script) {
  std::vector<const ScriptLine*> reply_by_request_line(script.lines.size()), replies;
  const ReplyPairing pairing = PairReplies(script);
  for (const auto& [reply, request] : pairing.request_by_reply) {
    reply_by_request_line[request] = &script.lines[reply];
  }
  for (const size_t request : RequestLines(script)) {
    replies.push_back(reply_by_request_line[request]);
  }
  return replies;
}

}  // namespace

std::optional<cluster::Envelope> EnvelopeOfLine(const ScriptLine& line) {
  const auto* const expected = std::get_if<ExpectedLine>(&line.step);
  const json::Json* const body = expected == nullptr ? nullptr : expected->json.Find("body");
  if (body == nullptr || !IsAny(*body)) return cluster::ParseEnvelope(line.text);
  return cluster::Envelope{expected->json.Find("src")->string_value(),
                           expected->json.Find("dest")->string_value(), "{}"};
}

ReplyPairing PairReplies(const Script& script) { return ReplyPairer(script).Pair(); }

std::vector<size_t> RequestLines(const Script& script) {
  std::vector<size_t> lines;
  for (size_t i = 0; i < script.lines.size(); ++i) {
    if (SendsRequest(script.lines[i])) lines.push_back(i);
  }
  return lines;
}

std::vector<ChangedReply> ChangedReplies(const Script& before, const Script& after) {
  const std::vector<size_t> requests = RequestLines(before);
  const std::vector<const ScriptLine*> old_replies = ReplyLines(before),
                                       new_replies = ReplyLines(after);
  std::vector<ChangedReply> changed_replies;
  for (size_t i = 0; i < std::min(old_replies.size(), new_replies.size()); ++i) {
    const bool has_both = old_replies[i] != nullptr && new_replies[i] != nullptr;
    if (has_both ? old_replies[i]->text != new_replies[i]->text
                 : old_replies[i] != new_replies[i]) {
      changed_replies.push_back({&before.lines[requests[i]], old_replies[i], new_replies[i], i});
    }
  }
  return changed_replies;
}

}  // namespace tidemark::transcript
