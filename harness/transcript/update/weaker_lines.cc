#include "harness/transcript/update/weaker_lines.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/match/member_index.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

using json::Json;

struct Expectation {
  const ScriptLine* line = nullptr;
  size_t place = 0;  // how many steps are above the line
  size_t group = 0;  // equal only for the lines of one `any_order` group
  size_t requests_above = 0;
  size_t request = 0;            // the place directly below the request that the line answers, or 0
  std::string name = "message";  // the message's type and receiver
  bool is_reply = false;         // if such a line is left over, the user has deleted its request
  // The place below the request that the line's in_reply_to names, or 0. Unlike `request`, this is
  // also set for a request's further replies.
  size_t named_request = 0;
  bool answers_other_type = false;  // the user has replaced the request by one of another type
  bool has_lost_cause = false;      // the user has deleted the request that caused this message
  const Expectation* counterpart = nullptr;  // in the other version
};

bool IsStep(const ScriptLine& line) {
  return !std::holds_alternative<Expected>(line.step) &&
         !std::holds_alternative<AnyOrder>(line.step) && !std::holds_alternative<Silent>(line.step);
}

// Returns whether a reply is the success of another request, as an echo_ok is for a write. A node
// may shorten or extend a name, and answer a ryw_read with a read_ok.
bool AnswersOtherType(std::string_view reply, std::string_view request) {
  if (!reply.ends_with("_ok")) return false;
  reply.remove_suffix(3);
  return request.find(reply) == request.npos && reply.find(request) == reply.npos;
}

std::vector<Expectation> ExpectationsOf(const Script& script) {
  const Pairing pairing = PairReplies(script);
  const std::set<std::string> peers = PlayedPeers(script);
  const auto looks_like_reply = [&](const cluster::Envelope& message) {
    const std::string_view type = message.type();
    if (peers.contains(message.dest) || (!peers.empty() && type.empty() && IsPattern(message.dest)))
      return message.Integer("in_reply_to").has_value();
    return !script.run.contains(message.dest) &&
           (type.empty() || type == "error" || type.ends_with("_ok"));
  };
  std::vector<Expectation> all;
  std::vector<size_t> places;  // for each line so far, the number of steps up to that line
  size_t place = 0, group = 0, requests = 0;
  // The inputs since the last request that may yet get a reply without being requests, as with
  // `raw`.
  std::vector<std::string_view> other_inputs;
  std::map<std::pair<std::string, int64_t>, size_t>
      sent;  // the last line of each client and msg_id
  size_t replies = 0;
  // A paragraph that begins with expected lines has lost its request, if no request is open and the
  // step above only answers for a faked peer.
  bool is_below_peers_reply = false, has_lost_cause = false;
  const auto type_at = [&](size_t index) {
    const std::optional<cluster::Envelope> request = EnvelopeOfLine(script.lines[index]);
    return std::string(request ? request->type() : "");
  };
  for (size_t i = 0; i < script.lines.size(); ++i) {
    const ScriptLine& line = script.lines[i];
    if (IsStep(line)) ++place;
    places.push_back(place);
    const std::optional<cluster::Envelope> message = EnvelopeOfLine(line);
    if (IsStep(line)) {
      is_below_peers_reply =
          message && peers.contains(message->src) && message->Integer("in_reply_to");
      has_lost_cause = false;
    }
    has_lost_cause |=
        line.text.empty() && is_below_peers_reply && requests > 0 && replies == requests;
    if (const auto* const input = std::get_if<Input>(&line.step)) {
      if (input->request) {
        sent[{input->request->src, input->request->msg_id}] = i;
        ++requests;
        other_inputs.clear();
      } else if (!message || !peers.contains(message->src)) {
        other_inputs.push_back(input->bytes);
      }
    }
    const auto* const expected = std::get_if<Expected>(&line.step);
    if (expected == nullptr) continue;
    Expectation& one = all.emplace_back(Expectation{&line, place, group, requests});
    if (!expected->continues) ++group;
    if (pairing.requests.contains(i)) {
      one.request = places[pairing.requests.at(i)];
      one.answers_other_type =
          message && AnswersOtherType(message->type(), type_at(pairing.requests.at(i)));
      ++replies;
    }
    if (expected->json.Find("exit") != nullptr) one.name = "exit";
    if (!message) continue;
    one.name = Concat(message->type().empty() ? "message" : message->type(), " to ", message->dest);
    one.has_lost_cause = has_lost_cause && peers.contains(message->dest);
    const std::optional<int64_t> id = message->Integer("in_reply_to");
    const auto named = id ? sent.find({message->dest, *id}) : sent.end();
    if (named != sent.end() && !AnswersOtherType(message->type(), type_at(named->second)))
      one.named_request = places[named->second];
    one.is_reply = pairing.orphans.contains(i) || looks_like_reply(*message);
    if (!one.is_reply || one.request != 0) continue;
    const auto cause = std::ranges::find_if(other_inputs, [&](std::string_view bytes) {
      return bytes.find(Concat("\"", message->dest, "\"")) != bytes.npos;
    });
    one.is_reply = cause == other_inputs.end();
    if (!one.is_reply) other_inputs.erase(cause);
  }
  return all;
}

// Returns the line's message without the fields that are unset, such as Go's `"served_by": ""`.
// Such a field may vanish. But it stays if `now` has "<any>" for it, which demands less than a
// null.
Json WithoutUnsetFields(const ScriptLine& line, const ScriptLine& now) {
  Json message = std::get<Expected>(line.step).json;
  const Json* const new_body = std::get<Expected>(now.step).json.Find("body");
  for (auto& [name, body] : message.mutable_members()) {
    if (name != "body" || !body.is_object()) continue;
    Json kept = cluster::NormalizeReply(body);
    for (const auto& [key, value] : body.members()) {
      const bool is_unset = value.is_null() || value == Json::String("") || key == "proved_index";
      const Json* const new_value = is_unset && new_body != nullptr ? new_body->Find(key) : nullptr;
      if (new_value != nullptr && IsAny(*new_value) && kept.Find(key) == nullptr)
        kept.mutable_members().emplace_back(key, value);
    }
    body = std::move(kept);
  }
  return message;
}

class VersionComparer {
 public:
  VersionComparer(const Script& before, const Script& after, const Script& numbered)
      : olds_(ExpectationsOf(before)),
        news_(ExpectationsOf(after)),
        is_merged_run_(!RefuseMergedRun(before).ok()) {
    for (const Warning& warning : before.warnings) {
      if (!warning.spare_capture.empty()) spare_captures_.insert("$" + warning.spare_capture);
    }
    for (const ScriptLine& line : numbered.lines) {
      if (IsStep(line)) numbers_.push_back(line.number);
    }
  }

  std::vector<Warning> Compare() && {
    // Unchanged lines come first, because the request of a line without in_reply_to is a guess.
    PairBy(
        [](const Expectation& one) { return Concat(one.request, " ", one.place, one.line->text); });
    PairBy([](const Expectation& one) { return Concat(one.place, one.line->text); });
    PairBy([](const Expectation& one) { return one.request == 0 ? "" : Concat(one.request); });
    PairBy([](const Expectation& one) {
      return one.named_request == 0 ? "" : Concat(one.named_request);
    });
    PairBy([](const Expectation& one) {
      return one.is_reply ? "" : Concat(one.place, " ", one.name);
    });
    PairBy([](const Expectation& one) { return one.is_reply ? "" : one.name; });
    for (const Expectation& now : news_) {
      // A line of wildcards that stood for a message to a peer may now have taken the reply.
      const Expectation* const old = now.counterpart;
      if (old == nullptr || old->is_reply || old->request != 0) answered_.insert(now.request);
    }
    size_t requests = 0;
    for (Expectation& old : olds_) {
      if (std::exchange(requests, old.requests_above) < old.requests_above ||
          (old.request != 0 && old.counterpart != nullptr))
        EndExchange();
      if (old.counterpart != nullptr) {
        CompareLine(old, *old.counterpart);
      } else if (old.request != 0 && !answered_.contains(old.request)) {
        Warn(old, "this request got no reply, so the change removes its expected line");
      } else if (old.is_reply && old.named_request != 0) {
        old.request = old.named_request;
        Warn(old, "this request got one reply less, so the change removes an expected line");
      } else if (old.is_reply || old.has_lost_cause) {
        has_lost_request_ = true;
      } else {
        old.request = 0;  // another line answers that request
        Warn(old, Concat("the change removes the expected ", old.name, " below this line"));
      }
    }
    EndExchange();
    return Appended(of_replies_, of_others_);
  }

 private:
  // Pairs the lines that have no counterpart yet and the same key, unless the key is empty.
  void PairBy(const std::function<std::string(const Expectation&)>& key_of) {
    std::multimap<std::string, Expectation*> unpaired;
    for (Expectation& now : news_) {
      if (now.counterpart == nullptr) unpaired.emplace(key_of(now), &now);
    }
    for (Expectation& old : olds_) {
      const std::string key = old.counterpart == nullptr ? key_of(old) : "";
      const auto first = unpaired.lower_bound(key);
      if (key.empty() || first == unpaired.end() || first->first != key) continue;
      old.counterpart = first->second;
      first->second->counterpart = &old;
      unpaired.erase(first);
    }
  }

  // Call at each request and kept reply. If the reply to a deleted request stood since the last
  // call, that request has probably caused the other messages there too, so they get no warning.
  void EndExchange() {
    if (std::exchange(has_lost_request_, false) || is_merged_run_) of_others_.resize(certain_);
    certain_ = of_others_.size();
  }

  void CompareLine(const Expectation& old, const Expectation& now) {
    constexpr size_t kMaxBytes = 200;
    const std::string message = old.request != 0 ? "the reply to this request"
                                                 : Concat("the ", old.name, " below this line");
    const bool was_error = IsError(old.line->text), is_error = IsError(now.line->text);
    std::vector<std::string> paths;
    const bool is_new_request = old.answers_other_type && old.name != now.name;
    if (was_error == is_error && old.line->text != now.line->text && !is_new_request) {
      AddOpenedFields(WithoutUnsetFields(*old.line, *now.line),
                      WithoutUnsetFields(*now.line, *now.line), "", &paths);
    }
    const size_t neighbours_group =
        std::exchange(old_groups_.try_emplace(now.group, old.group).first->second, old.group);
    if (is_error && !was_error && !is_new_request) {
      Warn(old, "the change expects an error for this request, which had to succeed before");
    } else if (!paths.empty()) {
      Warn(old, Concat("with the change, the test no longer checks ",
                       json::Shortened(absl::StrJoin(paths, ", "), kMaxBytes), " in ", message));
    } else if (now.place > old.place && !is_merged_run_) {
      Warn(old, Concat("with the change, ", message, " no longer has to come before line $0"),
           NumberOf(old.place + 1));
    } else if (neighbours_group != old.group && !is_merged_run_) {
      Warn(old, Concat("with the change, ", message, " and the messages beside it may come in ",
                       "any order"));
    }
  }

  // Adds the paths of the fields that `before` checks and `after` does not.
  void AddOpenedFields(const Json& before, const Json& after, const std::string& path,
                       std::vector<std::string>* paths) const {
    // Skip fields that matched any value, and message ids, which say nothing about the outcome.
    if (IsAny(before) || (before.is_string() && spare_captures_.contains(before.string_value())) ||
        path == "body.msg_id" || path == "body.in_reply_to")
      return;
    if (IsAny(after)) return paths->push_back(path);
    if (before.is_array() && after.is_array()) {
      if (IsInAnyOrder(after) && !IsInAnyOrder(before))
        return paths->push_back("the order of " + path);
      for (size_t i = 0; i < std::min(before.items().size(), after.items().size()); ++i)
        AddOpenedFields(before.items()[i], after.items()[i], Concat(path, "[", i, "]"), paths);
    }
    if (!before.is_object() || !after.is_object()) return;
    const MemberIndex members(after);
    // If either version has the "..." wildcard, a field that is missing in `after` counts as no
    // longer checked.
    const Json if_missing = IsOpen(before) || IsOpen(after) ? Json::String("<any>") : Json();
    for (const auto& [key, value] : before.members()) {
      const Json* const now = members.Find(key);
      AddOpenedFields(value, now == nullptr ? if_missing : *now,
                      Concat(path, path.empty() ? "" : ".", key), paths);
    }
    if (IsOpen(after) && !IsOpen(before))
      paths->push_back(Concat("the absence of further fields", path.empty() ? "" : " of ", path));
  }

  void Warn(const Expectation& old, std::string text, int cited_line = 0) {
    const int line = NumberOf(old.request != 0 ? old.request : old.place);
    (old.request != 0 ? of_replies_ : of_others_)
        .push_back({WarningKind::kWeakerLine, line, std::move(text), cited_line});
  }

  // Returns the line number of the step above `place`. An update that had to stop may lack a step.
  int NumberOf(size_t place) const { return numbers_[std::min(place, numbers_.size() - 1)]; }

  std::vector<Expectation> olds_, news_;
  // The output of `harness merge` shows a run, and demands nothing before its first update.
  const bool is_merged_run_;
  std::set<std::string> spare_captures_;
  std::vector<int> numbers_ = {1};
  std::set<size_t> answered_;  // the requests that have a line in the new version
  // For each new group, the old group of its line that was compared last.
  std::map<size_t, size_t> old_groups_;
  bool has_lost_request_ = false;
  std::vector<Warning> of_replies_, of_others_;
  size_t certain_ = 0;  // how many of `of_others_` belong to exchanges that have ended
};

}  // namespace

std::vector<Warning> WeakerLines(const Script& before, const Script& after,
                                 const Script& numbered) {
  return VersionComparer(before, after, numbered).Compare();
}

}  // namespace tidemark::transcript
