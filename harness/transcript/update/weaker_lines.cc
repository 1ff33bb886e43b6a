#include "harness/transcript/update/weaker_lines.h"

#include <algorithm>
#include <map>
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
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/expectations.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Returns the line's message without the fields that are unset, such as Go's `"served_by": ""`.
// Such a field may vanish. But it stays if `new_line` has "<any>" for it, which demands less than a
// null.
Json WithoutUnsetFields(const ScriptLine& line, const ScriptLine& new_line) {
  const Json* const new_body = std::get<ExpectedLine>(new_line.step).json.Find("body");
  const auto becomes_any = [&](const std::string& key) {
    const Json* const new_value = new_body == nullptr ? nullptr : new_body->Find(key);
    return new_value != nullptr && IsAny(*new_value);
  };
  Json message = std::get<ExpectedLine>(line.step).json;
  for (auto& [name, body] : message.mutable_members()) {
    if (name != "body" || !body.is_object()) continue;
    Json normalized = cluster::NormalizeReply(body);
    for (const auto& [key, value] : body.members()) {
      const bool is_unset = value.is_null() || value == Json::String("") || key == "proved_index";
      const bool was_removed = is_unset && normalized.Find(key) == nullptr;
      if (was_removed && becomes_any(key)) normalized.mutable_members().emplace_back(key, value);
    }
    body = std::move(normalized);
  }
  return message;
}

// Finds the fields that an expected line no longer checks.
class UncheckedFieldFinder {
 public:
  explicit UncheckedFieldFinder(const Script& before) {
    for (const Warning& warning : before.warnings) {
      if (!warning.unused_capture.empty()) unused_captures_.insert("$" + warning.unused_capture);
    }
  }

  // Returns the paths of the fields that `old_line` checks and `new_line` does not.
  std::vector<std::string> Find(const ScriptLine& old_line, const ScriptLine& new_line) {
    if (old_line.text == new_line.text) return {};
    CompareValues(WithoutUnsetFields(old_line, new_line), WithoutUnsetFields(new_line, new_line),
                  "");
    return std::exchange(paths_, {});
  }

 private:
  bool MatchesAnything(const Json& value) const {
    return IsAny(value) || (value.is_string() && unused_captures_.contains(value.string_value()));
  }

  void CompareValues(const Json& before, const Json& after, const std::string& path) {
    if (MatchesAnything(before)) return;
    // Message ids say nothing about the outcome.
    if (path == "body.msg_id" || path == "body.in_reply_to") return;
    if (IsAny(after)) {
      paths_.push_back(path);
    } else if (before.is_array() && after.is_array()) {
      CompareArrays(before, after, path);
    } else if (before.is_object() && after.is_object()) {
      CompareObjects(before, after, path);
    }
  }

  void CompareArrays(const Json& before, const Json& after, const std::string& path) {
    if (IsAnyOrderList(after) && !IsAnyOrderList(before)) {
      paths_.push_back("the order of " + path);
      return;
    }
    for (size_t i = 0; i < std::min(before.items().size(), after.items().size()); ++i) {
      CompareValues(before.items()[i], after.items()[i], Concat(path, "[", i, "]"));
    }
  }

  void CompareObjects(const Json& before, const Json& after, const std::string& path) {
    // If either version has the "..." wildcard, a field that is missing in `after` counts as no
    // longer checked.
    const bool has_wildcard = AllowsExtraMembers(before) || AllowsExtraMembers(after);
    const Json missing_value = has_wildcard ? Json::String("<any>") : Json();
    const MemberIndex new_members(after);
    for (const auto& [key, value] : before.members()) {
      const Json* const new_value = new_members.Find(key);
      const std::string member_path = path.empty() ? key : Concat(path, ".", key);
      CompareValues(value, new_value == nullptr ? missing_value : *new_value, member_path);
    }
    if (AllowsExtraMembers(after) && !AllowsExtraMembers(before)) {
      paths_.push_back(Concat("the absence of further fields", path.empty() ? "" : " of ", path));
    }
  }

  std::set<std::string> unused_captures_;
  std::vector<std::string> paths_;
};

// Returns the key by which a line finds its counterpart; empty if it is not to be paired that way.
using PairingKey = std::string (*)(const Expectation&);

// The ways to recognize a line in the other version, the surest first. Unchanged lines come first,
// because the request of a line without in_reply_to is a guess.
constexpr PairingKey kPairingKeys[] = {
    // The same text at the same place, for the same request or else for any.
    [](const Expectation& e) { return Concat(e.request_step, " ", e.steps_above, e.line->text); },
    [](const Expectation& e) { return Concat(e.steps_above, e.line->text); },
    // The first reply to the same request, or else any reply to it.
    [](const Expectation& e) { return e.has_request() ? Concat(e.request_step) : ""; },
    [](const Expectation& e) {
      return e.in_reply_to_step != kNoStep ? Concat(e.in_reply_to_step) : "";
    },
    // Another message of the same type and receiver, at the same place or else anywhere.
    [](const Expectation& e) {
      return e.is_reply ? "" : Concat(e.steps_above, " ", e.description);
    },
    [](const Expectation& e) { return e.is_reply ? "" : e.description; },
};

class VersionComparer {
 public:
  VersionComparer(const Script& before, const Script& after, const Script& numbering_script)
      : old_expectations_(CollectExpectations(before)),
        new_expectations_(CollectExpectations(after)),
        is_merged_run_(!CheckNotMergedRun(before).ok()),
        unchecked_fields_(before) {
    for (const ScriptLine& line : numbering_script.lines) {
      if (IsStep(line)) step_line_numbers_.push_back(line.number);
    }
  }

  std::vector<Warning> Compare() && {
    for (const PairingKey key_of : kPairingKeys) PairBy(key_of);
    CollectAnsweredRequests();

    size_t requests_above = 0;
    for (const Expectation& old_expected : old_expectations_) {
      const bool is_below_next_request = old_expected.requests_above > requests_above;
      const bool is_kept = old_expected.counterpart != nullptr;
      const bool is_kept_reply = is_kept && old_expected.has_request();
      if (is_below_next_request || is_kept_reply) CloseSection();
      requests_above = old_expected.requests_above;
      if (is_kept) {
        CheckKeptLine(old_expected, *old_expected.counterpart);
      } else {
        CheckRemovedLine(old_expected);
      }
    }
    CloseSection();
    return ConcatWarnings(reply_warnings_, other_warnings_);
  }

 private:
  // Pairs the lines that have no counterpart yet and the same key, in their order.
  void PairBy(PairingKey key_of) {
    std::multimap<std::string, Expectation*> unpaired;
    for (Expectation& new_expected : new_expectations_) {
      if (new_expected.counterpart != nullptr) continue;
      unpaired.emplace(key_of(new_expected), &new_expected);
    }
    for (Expectation& old_expected : old_expectations_) {
      if (old_expected.counterpart != nullptr) continue;
      const std::string key = key_of(old_expected);
      if (key.empty() || !unpaired.contains(key)) continue;
      const auto match = unpaired.lower_bound(key);
      old_expected.counterpart = match->second;
      match->second->counterpart = &old_expected;
      unpaired.erase(match);
    }
  }

  void CollectAnsweredRequests() {
    for (const Expectation& new_expected : new_expectations_) {
      // A line of wildcards that stood for a message to a peer may now have taken the reply.
      const Expectation* const old_expected = new_expected.counterpart;
      const bool was_no_reply =
          old_expected != nullptr && !old_expected->is_reply && !old_expected->has_request();
      if (!was_no_reply) answered_request_steps_.insert(new_expected.request_step);
    }
  }

  // A section ends at each request and each kept reply. If it had the reply to a deleted request,
  // that request has probably caused its other messages too, so they get no warning.
  void CloseSection() {
    if (!section_.has_deleted_request && !is_merged_run_) {
      other_warnings_.append_range(section_.warnings);
    }
    section_ = {};
  }

  void CheckRemovedLine(const Expectation& removed) {
    if (removed.has_request() && !answered_request_steps_.contains(removed.request_step)) {
      WarnAtRequest(removed.request_step,
                    "this request got no reply, so the change removes its expected line");
    } else if (removed.is_reply && removed.in_reply_to_step != kNoStep) {
      WarnAtRequest(removed.in_reply_to_step,
                    "this request got one reply less, so the change removes an expected line");
    } else if (removed.is_reply || removed.is_cause_deleted) {
      section_.has_deleted_request = true;
    } else {
      // If the line had a request, another line answers it now.
      WarnAboveLine(removed, Concat("the change removes the expected ", removed.description,
                                    " below this line"));
    }
  }

  // Gives at most one warning, for the gravest way in which the line demands less.
  void CheckKeptLine(const Expectation& old_expected, const Expectation& new_expected) {
    // The lines of a new `any_order` group have lost their order if they come from different
    // groups.
    size_t& last_old_group =
        old_group_by_new_.try_emplace(new_expected.order_group, old_expected.order_group)
            .first->second;
    const bool has_lost_order = last_old_group != old_expected.order_group;
    last_old_group = old_expected.order_group;

    const std::string subject = old_expected.has_request()
                                    ? "the reply to this request"
                                    : Concat("the ", old_expected.description, " below this line");
    const std::string lost_demand = DescribeLostDemand(old_expected, new_expected, subject);
    if (!lost_demand.empty()) return Warn(old_expected, lost_demand);
    if (is_merged_run_) return;
    if (new_expected.steps_above > old_expected.steps_above) {
      Warn(old_expected,
           Concat("with the change, ", subject, " no longer has to come before line $0"),
           LineNumberOfStep(old_expected.steps_above + 1));
    } else if (has_lost_order) {
      Warn(old_expected, Concat("with the change, ", subject,
                                " and the messages beside it may come in any order"));
    }
  }

  // Says how the new line demands less of its message's content; empty if it does not.
  std::string DescribeLostDemand(const Expectation& old_expected, const Expectation& new_expected,
                                 const std::string& subject) {
    constexpr size_t kMaxShownBytes = 200;
    const bool is_for_new_request =
        old_expected.answers_other_type && old_expected.description != new_expected.description;
    if (is_for_new_request) return "";

    const bool was_error = IsErrorReply(old_expected.line->text);
    const bool is_error = IsErrorReply(new_expected.line->text);
    if (was_error && !is_error) return "";
    if (!was_error && is_error) {
      return "the change expects an error for this request, which had to succeed before";
    }

    const std::vector<std::string> paths =
        unchecked_fields_.Find(*old_expected.line, *new_expected.line);
    if (paths.empty()) return "";
    return Concat("with the change, the test no longer checks ",
                  json::Shortened(absl::StrJoin(paths, ", "), kMaxShownBytes), " in ", subject);
  }

  // In these three, `cited_line` replaces the $0 in `text`.
  void Warn(const Expectation& expected, std::string text, int cited_line = 0) {
    if (expected.has_request()) {
      WarnAtRequest(expected.request_step, std::move(text), cited_line);
    } else {
      WarnAboveLine(expected, std::move(text), cited_line);
    }
  }

  void WarnAtRequest(size_t request_step, std::string text, int cited_line = 0) {
    reply_warnings_.push_back(
        {WarningKind::kWeakerLine, LineNumberOfStep(request_step), std::move(text), cited_line});
  }

  void WarnAboveLine(const Expectation& expected, std::string text, int cited_line = 0) {
    section_.warnings.push_back({WarningKind::kWeakerLine, LineNumberOfStep(expected.steps_above),
                                 std::move(text), cited_line});
  }

  // Returns the line number of `step`, counted from 1. An update that had to stop may lack a step.
  int LineNumberOfStep(size_t step) const {
    return step_line_numbers_[std::min(step, step_line_numbers_.size() - 1)];
  }

  struct Section {
    std::vector<Warning> warnings;  // about messages that answer no request
    bool has_deleted_request = false;
  };

  std::vector<Expectation> old_expectations_;
  std::vector<Expectation> new_expectations_;
  // The output of `harness merge` shows a run, and demands nothing before its first update.
  const bool is_merged_run_;
  UncheckedFieldFinder unchecked_fields_;
  std::vector<int> step_line_numbers_ = {1};  // line 1 stands in for kNoStep
  std::set<size_t> answered_request_steps_;   // the requests that have a line in the new version
  // For each new group, the old group of its line that was compared last.
  std::map<size_t, size_t> old_group_by_new_;
  Section section_;
  std::vector<Warning> reply_warnings_;
  std::vector<Warning> other_warnings_;  // of the closed sections
};

}  // namespace

std::vector<Warning> WarnOfWeakenedLines(const Script& before, const Script& after,
                                         const Script& numbering_script) {
  return VersionComparer(before, after, numbering_script).Compare();
}

}  // namespace tidemark::transcript
