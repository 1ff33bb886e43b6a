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
  size_t steps_above = 0;  // how many steps are above the line
  size_t order_group = 0;  // equal only for the lines of one `any_order` group
  size_t requests_above = 0;
  size_t request_step = 0;              // the step of the request that the line answers, or 0
  std::string description = "message";  // the message's type and receiver
  bool is_reply = false;  // if such a line is left over, the user has deleted its request
  // The step of the request that the line's in_reply_to names, or 0. Unlike `request_step`, this is
  // also set for a request's further replies.
  size_t in_reply_to_step = 0;
  bool answers_other_type = false;  // the user has replaced the request by one of another type
  bool is_cause_deleted = false;    // the user has deleted the request that caused this message
  const Expectation* counterpart = nullptr;  // in the other version
};

bool IsStep(const ScriptLine& line) {
  return !std::holds_alternative<ExpectedLine>(line.step) &&
         !std::holds_alternative<AnyOrderDirective>(line.step) &&
         !std::holds_alternative<NoOp>(line.step);
}

// Returns whether a reply is the success of another request, as an echo_ok is for a write. A node
// may shorten or extend a name, and answer a ryw_read with a read_ok.
bool AnswersOtherType(std::string_view reply, std::string_view request) {
  if (!reply.ends_with("_ok")) return false;
  reply.remove_suffix(3);
  return request.find(reply) == request.npos && reply.find(request) == reply.npos;
}

std::vector<Expectation> CollectExpectations(const Script& script) {
  const ReplyPairing pairing = PairReplies(script);
  const std::set<std::string> peers = SimulatedPeers(script);
  const auto looks_like_reply = [&](const cluster::Envelope& message) {
    const std::string_view type = message.type();
    if (peers.contains(message.dest) ||
        (!peers.empty() && type.empty() && IsPattern(message.dest))) {
      return message.IntegerField("in_reply_to").has_value();
    }
    return !script.started_nodes.contains(message.dest) &&
           (type.empty() || type == "error" || type.ends_with("_ok"));
  };
  std::vector<Expectation> expectations;
  std::vector<size_t> steps_by_line;  // for each line so far, the number of steps up to that line
  size_t step_count = 0, order_group = 0, request_count = 0;
  // The inputs since the last request that may yet get a reply without being requests, as with
  // `raw`.
  std::vector<std::string_view> other_inputs;
  // The last line of each client and msg_id.
  std::map<std::pair<std::string, int64_t>, size_t> request_line_by_id;
  size_t reply_count = 0;
  // A paragraph that begins with expected lines has lost its request, if no request is pending and
  // the step above only answers for a simulated peer.
  bool is_below_peer_reply = false, is_cause_deleted = false;
  const auto message_type_at = [&](size_t index) {
    const std::optional<cluster::Envelope> request = EnvelopeOfLine(script.lines[index]);
    return std::string(request ? request->type() : "");
  };
  for (size_t i = 0; i < script.lines.size(); ++i) {
    const ScriptLine& line = script.lines[i];
    if (IsStep(line)) ++step_count;
    steps_by_line.push_back(step_count);
    const std::optional<cluster::Envelope> message = EnvelopeOfLine(line);
    if (IsStep(line)) {
      is_below_peer_reply =
          message && peers.contains(message->src) && message->IntegerField("in_reply_to");
      is_cause_deleted = false;
    }
    is_cause_deleted |= line.text.empty() && is_below_peer_reply && request_count > 0 &&
                        reply_count == request_count;
    if (const auto* const input = std::get_if<NodeInput>(&line.step)) {
      if (input->request_id) {
        request_line_by_id[{input->request_id->src, input->request_id->msg_id}] = i;
        ++request_count;
        other_inputs.clear();
      } else if (!message || !peers.contains(message->src)) {
        other_inputs.push_back(input->bytes);
      }
    }
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    if (expected == nullptr) continue;
    Expectation& expectation =
        expectations.emplace_back(Expectation{&line, step_count, order_group, request_count});
    if (!expected->group_continues) ++order_group;
    if (pairing.request_by_reply.contains(i)) {
      expectation.request_step = steps_by_line[pairing.request_by_reply.at(i)];
      expectation.answers_other_type =
          message &&
          AnswersOtherType(message->type(), message_type_at(pairing.request_by_reply.at(i)));
      ++reply_count;
    }
    if (expected->json.Find("exit") != nullptr) expectation.description = "exit";
    if (!message) continue;
    expectation.description =
        Concat(message->type().empty() ? "message" : message->type(), " to ", message->dest);
    expectation.is_cause_deleted = is_cause_deleted && peers.contains(message->dest);
    const std::optional<int64_t> id = message->IntegerField("in_reply_to");
    const auto request_entry =
        id ? request_line_by_id.find({message->dest, *id}) : request_line_by_id.end();
    if (request_entry != request_line_by_id.end() &&
        !AnswersOtherType(message->type(), message_type_at(request_entry->second))) {
      expectation.in_reply_to_step = steps_by_line[request_entry->second];
    }
    expectation.is_reply = pairing.orphan_replies.contains(i) || looks_like_reply(*message);
    if (!expectation.is_reply || expectation.request_step != 0) continue;
    const auto cause = std::ranges::find_if(other_inputs, [&](std::string_view bytes) {
      return bytes.find(Concat("\"", message->dest, "\"")) != bytes.npos;
    });
    expectation.is_reply = cause == other_inputs.end();
    if (!expectation.is_reply) other_inputs.erase(cause);
  }
  return expectations;
}

// Returns the line's message without the fields that are unset, such as Go's `"served_by": ""`.
// Such a field may vanish. But it stays if `new_line` has "<any>" for it, which demands less than a
// null.
Json WithoutUnsetFields(const ScriptLine& line, const ScriptLine& new_line) {
  Json message = std::get<ExpectedLine>(line.step).json;
  const Json* const new_body = std::get<ExpectedLine>(new_line.step).json.Find("body");
  for (auto& [name, body] : message.mutable_members()) {
    if (name != "body" || !body.is_object()) continue;
    Json normalized = cluster::NormalizeReply(body);
    for (const auto& [key, value] : body.members()) {
      const bool is_unset = value.is_null() || value == Json::String("") || key == "proved_index";
      const Json* const new_value = is_unset && new_body != nullptr ? new_body->Find(key) : nullptr;
      if (new_value != nullptr && IsAny(*new_value) && normalized.Find(key) == nullptr) {
        normalized.mutable_members().emplace_back(key, value);
      }
    }
    body = std::move(normalized);
  }
  return message;
}

class VersionComparer {
 public:
  VersionComparer(const Script& before, const Script& after, const Script& numbering_script)
      : old_expectations_(CollectExpectations(before)),
        new_expectations_(CollectExpectations(after)),
        is_merged_run_(!CheckNotMergedRun(before).ok()) {
    for (const Warning& warning : before.warnings) {
      if (!warning.unused_capture.empty()) unused_captures_.insert("$" + warning.unused_capture);
    }
    for (const ScriptLine& line : numbering_script.lines) {
      if (IsStep(line)) step_line_numbers_.push_back(line.number);
    }
  }

  std::vector<Warning> Compare() && {
    // Unchanged lines come first, because the request of a line without in_reply_to is a guess.
    PairBy([](const Expectation& expectation) {
      return Concat(expectation.request_step, " ", expectation.steps_above, expectation.line->text);
    });
    PairBy([](const Expectation& expectation) {
      return Concat(expectation.steps_above, expectation.line->text);
    });
    PairBy([](const Expectation& expectation) {
      return expectation.request_step == 0 ? "" : Concat(expectation.request_step);
    });
    PairBy([](const Expectation& expectation) {
      return expectation.in_reply_to_step == 0 ? "" : Concat(expectation.in_reply_to_step);
    });
    PairBy([](const Expectation& expectation) {
      return expectation.is_reply ? ""
                                  : Concat(expectation.steps_above, " ", expectation.description);
    });
    PairBy([](const Expectation& expectation) {
      return expectation.is_reply ? "" : expectation.description;
    });
    for (const Expectation& new_expected : new_expectations_) {
      // A line of wildcards that stood for a message to a peer may now have taken the reply.
      const Expectation* const old_expected = new_expected.counterpart;
      if (old_expected == nullptr || old_expected->is_reply || old_expected->request_step != 0) {
        answered_request_steps_.insert(new_expected.request_step);
      }
    }
    size_t request_count = 0;
    for (Expectation& old_expected : old_expectations_) {
      if (std::exchange(request_count, old_expected.requests_above) < old_expected.requests_above ||
          (old_expected.request_step != 0 && old_expected.counterpart != nullptr)) {
        CloseRequestSection();
      }
      if (old_expected.counterpart != nullptr) {
        CompareLine(old_expected, *old_expected.counterpart);
      } else if (old_expected.request_step != 0 &&
                 !answered_request_steps_.contains(old_expected.request_step)) {
        AddWarning(old_expected,
                   "this request got no reply, so the change removes its expected line");
      } else if (old_expected.is_reply && old_expected.in_reply_to_step != 0) {
        old_expected.request_step = old_expected.in_reply_to_step;
        AddWarning(old_expected,
                   "this request got one reply less, so the change removes an expected line");
      } else if (old_expected.is_reply || old_expected.is_cause_deleted) {
        has_deleted_request_ = true;
      } else {
        old_expected.request_step = 0;  // another line answers that request
        AddWarning(old_expected, Concat("the change removes the expected ",
                                        old_expected.description, " below this line"));
      }
    }
    CloseRequestSection();
    return ConcatWarnings(reply_warnings_, other_warnings_);
  }

 private:
  // Pairs the lines that have no counterpart yet and the same key, unless the key is empty.
  void PairBy(const std::function<std::string(const Expectation&)>& key_fn) {
    std::multimap<std::string, Expectation*> unpaired;
    for (Expectation& new_expected : new_expectations_) {
      if (new_expected.counterpart == nullptr) {
        unpaired.emplace(key_fn(new_expected), &new_expected);
      }
    }
    for (Expectation& old_expected : old_expectations_) {
      const std::string key = old_expected.counterpart == nullptr ? key_fn(old_expected) : "";
      const auto match = unpaired.lower_bound(key);
      if (key.empty() || match == unpaired.end() || match->first != key) continue;
      old_expected.counterpart = match->second;
      match->second->counterpart = &old_expected;
      unpaired.erase(match);
    }
  }

  // Call at each request and kept reply. If the reply to a deleted request stood since the last
  // call, that request has probably caused the other messages there too, so they get no warning.
  void CloseRequestSection() {
    if (std::exchange(has_deleted_request_, false) || is_merged_run_) {
      other_warnings_.resize(closed_warning_count_);
    }
    closed_warning_count_ = other_warnings_.size();
  }

  void CompareLine(const Expectation& old_expected, const Expectation& new_expected) {
    constexpr size_t kMaxShownBytes = 200;
    const std::string subject = old_expected.request_step != 0
                                    ? "the reply to this request"
                                    : Concat("the ", old_expected.description, " below this line");
    const bool was_error = IsErrorReply(old_expected.line->text),
               is_error = IsErrorReply(new_expected.line->text);
    std::vector<std::string> unchecked_paths;
    const bool is_new_request =
        old_expected.answers_other_type && old_expected.description != new_expected.description;
    if (was_error == is_error && old_expected.line->text != new_expected.line->text &&
        !is_new_request) {
      CollectUncheckedFields(WithoutUnsetFields(*old_expected.line, *new_expected.line),
                             WithoutUnsetFields(*new_expected.line, *new_expected.line), "",
                             &unchecked_paths);
    }
    const size_t previous_old_group = std::exchange(
        old_group_by_new_.try_emplace(new_expected.order_group, old_expected.order_group)
            .first->second,
        old_expected.order_group);
    if (is_error && !was_error && !is_new_request) {
      AddWarning(old_expected,
                 "the change expects an error for this request, which had to succeed before");
    } else if (!unchecked_paths.empty()) {
      AddWarning(old_expected,
                 Concat("with the change, the test no longer checks ",
                        json::Shortened(absl::StrJoin(unchecked_paths, ", "), kMaxShownBytes),
                        " in ", subject));
    } else if (new_expected.steps_above > old_expected.steps_above && !is_merged_run_) {
      AddWarning(old_expected,
                 Concat("with the change, ", subject, " no longer has to come before line $0"),
                 LineNumberOfStep(old_expected.steps_above + 1));
    } else if (previous_old_group != old_expected.order_group && !is_merged_run_) {
      AddWarning(old_expected, Concat("with the change, ", subject,
                                      " and the messages beside it may come in ", "any order"));
    }
  }

  // Adds the paths of the fields that `before` checks and `after` does not.
  void CollectUncheckedFields(const Json& before, const Json& after, const std::string& path,
                              std::vector<std::string>* paths) const {
    // Skip fields that matched any value, and message ids, which say nothing about the outcome.
    if (IsAny(before) || (before.is_string() && unused_captures_.contains(before.string_value())) ||
        path == "body.msg_id" || path == "body.in_reply_to") {
      return;
    }
    if (IsAny(after)) return paths->push_back(path);
    if (before.is_array() && after.is_array()) {
      if (IsAnyOrderList(after) && !IsAnyOrderList(before)) {
        return paths->push_back("the order of " + path);
      }
      for (size_t i = 0; i < std::min(before.items().size(), after.items().size()); ++i) {
        CollectUncheckedFields(before.items()[i], after.items()[i], Concat(path, "[", i, "]"),
                               paths);
      }
    }
    if (!before.is_object() || !after.is_object()) return;
    const MemberIndex members(after);
    // If either version has the "..." wildcard, a field that is missing in `after` counts as no
    // longer checked.
    const Json missing_value =
        AllowsExtraMembers(before) || AllowsExtraMembers(after) ? Json::String("<any>") : Json();
    for (const auto& [key, value] : before.members()) {
      const Json* const new_value = members.Find(key);
      CollectUncheckedFields(value, new_value == nullptr ? missing_value : *new_value,
                             Concat(path, path.empty() ? "" : ".", key), paths);
    }
    if (AllowsExtraMembers(after) && !AllowsExtraMembers(before)) {
      paths->push_back(Concat("the absence of further fields", path.empty() ? "" : " of ", path));
    }
  }

  void AddWarning(const Expectation& old_expected, std::string text, int cited_line = 0) {
    const int line = LineNumberOfStep(old_expected.request_step != 0 ? old_expected.request_step
                                                                     : old_expected.steps_above);
    (old_expected.request_step != 0 ? reply_warnings_ : other_warnings_)
        .push_back({WarningKind::kWeakerLine, line, std::move(text), cited_line});
  }

  // Returns the line number of `step`, counted from 1. An update that had to stop may lack a step.
  int LineNumberOfStep(size_t step) const {
    return step_line_numbers_[std::min(step, step_line_numbers_.size() - 1)];
  }

  std::vector<Expectation> old_expectations_, new_expectations_;
  // The output of `harness merge` shows a run, and demands nothing before its first update.
  const bool is_merged_run_;
  std::set<std::string> unused_captures_;
  std::vector<int> step_line_numbers_ = {1};
  std::set<size_t> answered_request_steps_;  // the requests that have a line in the new version
  // For each new group, the old group of its line that was compared last.
  std::map<size_t, size_t> old_group_by_new_;
  bool has_deleted_request_ = false;
  std::vector<Warning> reply_warnings_, other_warnings_;
  // How many of `other_warnings_` belong to request sections that have ended.
  size_t closed_warning_count_ = 0;
};

}  // namespace

std::vector<Warning> WarnOfWeakenedLines(const Script& before, const Script& after,
                                         const Script& numbering_script) {
  return VersionComparer(before, after, numbering_script).Compare();
}

}  // namespace tidemark::transcript
