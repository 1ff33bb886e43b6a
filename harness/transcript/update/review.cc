#include "harness/transcript/update/review.h"

#include <algorithm>
#include <map>
#include <set>

#include "cluster/json_members.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/update_warnings.h"
#include "harness/transcript/warning_list.h"
#include "harness/transcript/wrap.h"

namespace tidemark::transcript {
namespace {

using json::Json;

constexpr size_t kIndent = 12;  // the width of FormatDifference's labels
constexpr std::string_view kKeyHelp =
    "a accept  r refuse  s skip  b back  A/R accept/refuse rest of file  q quit\n";

// Returns a key (client, node, msg_id) that is equal for a request and its reply, or "" if a field
// is missing.
std::string RequestReplyKey(const Json& message, bool is_reply) {
  const Json* const id = cluster::BodyField(message, is_reply ? "in_reply_to" : "msg_id");
  const Json* const client = message.Find(is_reply ? "dest" : "src");
  const Json* const node = message.Find(is_reply ? "src" : "dest");
  if (id == nullptr || client == nullptr || node == nullptr) return "";
  return Json::Array({*client, *node, *id}).Canonical();
}

// One transcript's pending changes, in groups that the user accepts or refuses together.
struct GroupedChanges {
  explicit GroupedChanges(const PendingUpdate& pending)
      : changes(FindChanges(pending.old_text, pending.new_text)), groups(GroupChanges(changes)) {
    const Lines lines = SplitLines(pending.old_text);
    const std::vector<Json> jsons = ParseLinesAsJson(lines);
    std::map<std::string, std::string_view> request_by_key;  // by RequestReplyKey
    size_t line = 0;
    for (const LineChange& change : changes) {
      for (; line < change.old_line; ++line) {
        request_by_key[RequestReplyKey(jsons[line], false)] = lines[line];
      }
      const std::string changed_line = change.new_text.value_or(change.old_text.value_or(""));
      const std::string key = RequestReplyKey(ParseLinesAsJson({changed_line})[0], true);
      answered_requests.push_back(key.empty() ? "" : request_by_key[key]);
    }
  }

  std::vector<LineChange> changes;
  std::vector<std::vector<size_t>> groups;
  // For each change, the text of the request that the changed line answers; empty if there is none.
  std::vector<std::string_view> answered_requests;
};

std::string DescribeChangeGroup(const PendingUpdate& pending, const GroupedChanges& grouped,
                                size_t group, const DisplayOptions& display) {
  std::string text = DescribeChange(pending.transcript_path, grouped.changes, grouped.groups[group],
                                    display.uses_colour);
  const std::string_view request = grouped.answered_requests[grouped.groups[group].front()];
  if (!request.empty()) ConcatTo(&text, "  request   ", Shortened(request), "\n");
  return WrapLines(text, display.columns, kIndent);
}

void CountDecisions(const std::vector<Decision>& decisions, ReviewSummary* summary) {
  for (const Decision decision : decisions) {
    switch (decision) {
      case Decision::kAccept:
        ++summary->accepted_count;
        break;
      case Decision::kRefuse:
        ++summary->refused_count;
        break;
      case Decision::kSkip:
        ++summary->pending_count;
        break;
    }
  }
}

void ReportApplyFailure(const absl::Status& status, size_t group_count, const PrintFn& print,
                        ReviewSummary* summary) {
  summary->has_failed = true;
  summary->pending_count += group_count;
  print(Concat(OneLine(MessageOf(status)), "\n"));
}

// Returns the numbers of the lines of `pending.new_text` that record a wrong reply.
std::set<size_t> LinesWithWrongReply(const PendingUpdate& pending, const GroupedChanges& grouped) {
  std::set<int> request_lines;
  for (const Warning& warning : pending.warnings) {
    if (SeverityOf(warning.kind) == Severity::kNodeBug) request_lines.insert(warning.line_number);
  }
  if (request_lines.empty()) return {};
  const absl::StatusOr<Script> before = ParseScript(pending.old_text),
                               after = ParseScript(pending.new_text);
  if (!before.ok() || !after.ok()) return {};
  std::set<size_t> lines;
  for (const ChangedReply& reply : ChangedReplies(*before, *after)) {
    if (reply.new_reply != nullptr && request_lines.contains(reply.request->number)) {
      lines.insert(reply.new_reply->number);
    }
  }
  // ChangedReplies knows only the first reply to each request.
  for (const ScriptLine& line : before->lines) {
    if (line.text.empty() || !request_lines.contains(line.number)) continue;
    for (size_t i = 0; i < grouped.changes.size(); ++i) {
      if (!grouped.changes[i].new_text || grouped.answered_requests[i] != line.text) continue;
      lines.insert(grouped.changes[i].new_line);
    }
  }
  return lines;
}

// Applies the decisions, one per group of changes, and prints the outcome.
void ApplyGroupDecisions(const PendingUpdate& pending, std::vector<Decision> decisions,
                         const PrintFn& print, ReviewSummary* summary) {
  const GroupedChanges grouped(pending);
  const std::set<size_t> wrong_lines = LinesWithWrongReply(pending, grouped);
  for (size_t group = 0; group < grouped.groups.size(); ++group) {
    const auto is_wrong = [&](size_t change) {
      return wrong_lines.contains(grouped.changes[change].new_line);
    };
    if (decisions[group] != Decision::kAccept ||
        std::ranges::none_of(grouped.groups[group], is_wrong)) {
      continue;
    }
    decisions[group] = Decision::kSkip;
    summary->has_failed = true;
    print(Concat("Change ", group + 1, " stays pending. ", kFixTheNodeAdvice));
  }
  std::vector<Decision> decision_per_change(grouped.changes.size());
  for (size_t group = 0; group < grouped.groups.size(); ++group) {
    for (const size_t change : grouped.groups[group]) {
      decision_per_change[change] = decisions[group];
    }
  }
  const absl::Status status = ApplyDecisions(pending, decision_per_change);
  if (!status.ok()) return ReportApplyFailure(status, decisions.size(), print, summary);
  CountDecisions(decisions, summary);
  const auto has_decision = [&](Decision decision) {
    return std::ranges::count(decisions, decision) > 0;
  };
  const char* const outcome_text = has_decision(Decision::kAccept) ? "updated "
                                   : has_decision(Decision::kSkip)
                                       ? "kept only the undecided changes of "
                                       : "discarded changes of ";
  print(Concat(outcome_text, OneLine(pending.transcript_path), "\n"));
}

// The review of one transcript.
class TranscriptReview {
 public:
  TranscriptReview(const PendingUpdate& pending, const DisplayOptions& display,
                   const ReadKeyFn& read_key, const PrintFn& print)
      : pending_(pending),
        display_(display),
        read_key_(read_key),
        print_(print),
        grouped_changes_(pending),
        decisions_(grouped_changes_.groups.size(), Decision::kSkip) {}

  // Returns false if the user ends the review.
  bool PromptForDecisions() {
    print_(FormatWarnings(pending_.transcript_path, pending_.warnings));
    for (current_group_ = 0; current_group_ < decisions_.size();) {
      print_(Concat("\nchange ", current_group_ + 1, " of ", decisions_.size(), "\n",
                    DescribeChangeGroup(pending_, grouped_changes_, current_group_, display_),
                    kKeyHelp));
      if (!HandleKey(read_key_())) return false;
    }
    return true;
  }
  const std::vector<Decision>& decisions() const { return decisions_; }

 private:
  bool HandleKey(char key) {
    switch (key) {
      case 'a':
        decisions_[current_group_++] = Decision::kAccept;
        return true;
      case 'r':
        decisions_[current_group_++] = Decision::kRefuse;
        return true;
      case 's':
        decisions_[current_group_++] = Decision::kSkip;
        return true;
      case 'b':
        current_group_ -= current_group_ > 0 ? 1 : 0;
        return true;
      case 'A':
        return DecideRest(Decision::kAccept);
      case 'R':
        return DecideRest(Decision::kRefuse);
      case 'q':
        return false;
      default:
        return true;  // unknown key: show the change and the help again
    }
  }

  bool DecideRest(Decision decision) {
    while (current_group_ < decisions_.size()) decisions_[current_group_++] = decision;
    return true;
  }

  const PendingUpdate& pending_;
  const DisplayOptions& display_;
  const ReadKeyFn& read_key_;
  const PrintFn& print_;
  const GroupedChanges grouped_changes_;
  std::vector<Decision> decisions_;
  size_t current_group_ = 0;
};

}  // namespace

std::string DescribePendingUpdate(const PendingUpdate& pending, const DisplayOptions& display) {
  if (const absl::Status status = ReadTranscriptIfUnchanged(pending).status(); !status.ok()) {
    return Concat(OneLine(MessageOf(status)), "\n");
  }
  std::string text;
  const GroupedChanges grouped(pending);
  for (size_t group = 0; group < grouped.groups.size(); ++group) {
    ConcatTo(&text, text.empty() ? "" : "\n",
             DescribeChangeGroup(pending, grouped, group, display));
  }
  return text + FormatWarnings(pending.transcript_path, pending.warnings);
}

ReviewSummary ReviewInteractively(const std::vector<PendingUpdate>& updates,
                                  const DisplayOptions& display, const ReadKeyFn& read_key,
                                  const PrintFn& print) {
  ReviewSummary summary;
  bool should_continue = true;
  for (const PendingUpdate& pending : updates) {
    TranscriptReview review(pending, display, read_key, print);
    if (const absl::Status status = ReadTranscriptIfUnchanged(pending).status();
        should_continue && !status.ok()) {
      ReportApplyFailure(status, review.decisions().size(), print, &summary);
      continue;
    }
    if (should_continue) should_continue = review.PromptForDecisions();
    const std::vector<Decision>& decisions = review.decisions();
    const auto skipped_count = std::ranges::count(decisions, Decision::kSkip);
    if (static_cast<size_t>(skipped_count) == decisions.size()) {
      CountDecisions(decisions, &summary);
    } else {
      ApplyGroupDecisions(pending, decisions, print, &summary);
    }
  }
  return summary;
}

ReviewSummary DecideAll(const std::vector<PendingUpdate>& updates, Decision decision,
                        const PrintFn& print, bool accept_weaker) {
  ReviewSummary summary;
  for (const PendingUpdate& pending : updates) {
    const size_t group_count = GroupedChanges(pending).groups.size();
    const Severity max_severity = MaxSeverity(pending.warnings);
    if (decision == Decision::kAccept && ReadTranscriptIfUnchanged(pending).ok() &&
        max_severity > (accept_weaker ? Severity::kWeakTest : Severity::kAdvice)) {
      summary.has_failed = true;
      summary.pending_count += group_count;
      print(Concat(FormatWarnings(pending.transcript_path, pending.warnings),
                   OneLine(pending.transcript_path), " was not updated. ",
                   max_severity == Severity::kNodeBug
                       ? kFixTheNodeAdvice
                       : "If you mean these changes, add --accept-weaker.\n"));
      continue;
    }
    const size_t accepted_before = summary.accepted_count;
    ApplyGroupDecisions(pending, std::vector<Decision>(group_count, decision), print, &summary);
    if (summary.accepted_count > accepted_before) {
      print(FormatWarnings(pending.transcript_path,
                           RenumberWarnings(pending.warnings, pending.old_text, pending.new_text)));
    }
  }
  return summary;
}

}  // namespace tidemark::transcript
