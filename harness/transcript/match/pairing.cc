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
  const auto* const input = std::get_if<Input>(&line.step);
  return (input != nullptr && input->request) || std::holds_alternative<CheckedRequest>(line.step);
}

// The fields by which a reply is matched to its request.
struct ReplyKey {
  std::string client;
  std::optional<int64_t> id;
  std::string type;  // the reply's type; empty matches any type
  auto operator<=>(const ReplyKey&) const = default;
};

class ReplyPairer {
 public:
  explicit ReplyPairer(const Script& script) : script_(script), paired_(script.lines.size()) {
    for (const ScriptLine& line : script.lines) {
      if (const auto* const silent = std::get_if<Unanswered>(&line.step))
        unanswered_.insert(silent->requests.begin(), silent->requests.end());
    }
  }

  Pairing Pair() && {
    Pass(&ReplyPairer::PairById);
    Pass(&ReplyPairer::PairByPlace);
    return std::move(pairing_);
  }

 private:
  // Calls `pair` for each expected reply that has no request yet. `pair` picks the latest matching
  // request, so consecutive replies are visited last to first, which preserves their order.
  void Pass(void (ReplyPairer::*pair)(size_t, const ReplyKey&)) {
    sent_.clear();
    directly_above_.clear();
    unknown_ids_.clear();
    std::vector<size_t> lines;
    const auto pair_lines = [&] {
      if (lines.empty()) return;
      for (; !lines.empty(); lines.pop_back()) {
        const auto reply = EnvelopeOfLine(script_.lines[lines.back()]);
        if (!reply || script_.run.contains(reply->dest) || paired_[lines.back()]) continue;
        (this->*pair)(lines.back(),
                      {reply->dest, reply->Integer("in_reply_to"), std::string(reply->type())});
      }
      directly_above_.clear();
    };
    for (size_t i = 0; i < script_.lines.size(); ++i) {
      const Step& step = script_.lines[i].step;
      if (std::holds_alternative<Expected>(step)) lines.push_back(i);
      if (!std::holds_alternative<Input>(step) && !SendsRequest(script_.lines[i])) continue;
      pair_lines();
      AddInput(i);
    }
    pair_lines();
  }

  void AddInput(size_t line) {
    const auto request = cluster::ParseEnvelope(script_.lines[line].text);
    if (!request || !SendsRequest(script_.lines[line])) {
      unknown_ids_.insert(request ? request->src : "");
      return directly_above_.clear();
    }
    const std::optional<int64_t> id = request->Integer("msg_id");
    if (!id) unknown_ids_.insert(request->src);
    const auto* const checked = std::get_if<CheckedRequest>(&script_.lines[line].step);
    if (checked != nullptr && !checked->has_expected_line) return;
    const bool is_silent = id && unanswered_.contains({request->src, request->dest, *id});
    if (!is_silent) directly_above_.push_back(line);
    for (const std::string& type : {Concat(request->type(), "_ok"), std::string()}) {
      if (!is_silent) sent_[{request->src, std::nullopt, type}].push_back(line);
      if (id) sent_[{request->src, id, type}].push_back(line);
    }
  }

  void PairById(size_t line, const ReplyKey& key) {
    if (key.id) TakeFitting(line, key);
  }

  void PairByPlace(size_t line, const ReplyKey& key) {
    if (IsPattern(key.client)) {
      TakeLatest(line, &directly_above_);
    } else if (!key.id) {
      const json::Json& body = *std::get<Expected>(script_.lines[line].step).json.Find("body");
      if (IsAny(body) || IsOpen(body) || body.Find("in_reply_to") != nullptr)
        TakeFitting(line, key);
    } else if (!TakeLatest(line, &directly_above_) &&  // by position, if a msg_id was edited
               !unknown_ids_.contains("") && !unknown_ids_.contains(key.client) &&
               !sent_.contains({key.client, key.id, ""})) {
      pairing_.orphans.insert(line);
    }
  }

  void TakeFitting(size_t line, const ReplyKey& key) {
    for (const ReplyKey& one : {key, ReplyKey{key.client, key.id, ""}}) {
      const auto requests = sent_.find(one);
      if (requests != sent_.end() && TakeLatest(line, &requests->second)) return;
    }
  }

  bool TakeLatest(size_t line, std::vector<size_t>* requests) {
    while (!requests->empty() && paired_[requests->back()]) requests->pop_back();
    if (requests->empty()) return false;
    paired_[line] = paired_[requests->back()] = true;
    pairing_.requests[line] = requests->back();
    return true;
  }

  const Script& script_;
  std::vector<bool> paired_;  // one per script line
  std::map<ReplyKey, std::vector<size_t>> sent_;
  std::vector<size_t> directly_above_;  // the requests since the last expected line
  // Clients that send a message without a readable msg_id. The entry "" means all clients, and is
  // added by a `raw` directive.
  std::set<std::string> unknown_ids_;
  std::set<RequestName> unanswered_;
  Pairing pairing_;
};

// Returns the expected reply line of each request in the script, or null where there is none.
std::vector<const ScriptLine*> ReplyLines(const Script& script) {
  std::vector<const ScriptLine*> by_line(script.lines.size()), replies;
  const Pairing pairing = PairReplies(script);
  for (const auto& [reply, request] : pairing.requests) by_line[request] = &script.lines[reply];
  for (const size_t request : RequestLines(script)) replies.push_back(by_line[request]);
  return replies;
}

}  // namespace

std::optional<cluster::Envelope> EnvelopeOfLine(const ScriptLine& line) {
  const auto* const expected = std::get_if<Expected>(&line.step);
  const json::Json* const body = expected == nullptr ? nullptr : expected->json.Find("body");
  if (body == nullptr || !IsAny(*body)) return cluster::ParseEnvelope(line.text);
  return cluster::Envelope{expected->json.Find("src")->string_value(),
                           expected->json.Find("dest")->string_value(), "{}"};
}

Pairing PairReplies(const Script& script) { return ReplyPairer(script).Pair(); }

std::vector<size_t> RequestLines(const Script& script) {
  std::vector<size_t> lines;
  for (size_t i = 0; i < script.lines.size(); ++i) {
    if (SendsRequest(script.lines[i])) lines.push_back(i);
  }
  return lines;
}

std::vector<ChangedReply> ChangedReplies(const Script& before, const Script& after) {
  const std::vector<size_t> requests = RequestLines(before);
  const std::vector<const ScriptLine*> olds = ReplyLines(before), news = ReplyLines(after);
  std::vector<ChangedReply> changed;
  for (size_t i = 0; i < std::min(olds.size(), news.size()); ++i) {
    const bool has_both = olds[i] != nullptr && news[i] != nullptr;
    if (has_both ? olds[i]->text != news[i]->text : olds[i] != news[i])
      changed.push_back({&before.lines[requests[i]], olds[i], news[i], i});
  }
  return changed;
}

}  // namespace tidemark::transcript
