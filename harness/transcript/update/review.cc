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

constexpr size_t kIndent = 12;  // the width of DifferenceText's labels
constexpr std::string_view kKeys =
    "a accept  r refuse  s skip  b back  A/R accept/refuse rest of file  q quit\n";

// Returns a key (client, node, msg_id) that is equal for a request and its reply, or "" if a field
// is missing.
std::string ExchangeKey(const Json& message, bool is_answer) {
  const Json* const id = cluster::BodyField(message, is_answer ? "in_reply_to" : "msg_id");
  const Json* const client = message.Find(is_answer ? "dest" : "src");
  const Json* const node = message.Find(is_answer ? "src" : "dest");
  if (id == nullptr || client == nullptr || node == nullptr) return "";
  return Json::Array({*client, *node, *id}).Canonical();
}

// One transcript's pending changes, in groups that the user accepts or refuses together.
struct GroupedChanges {
  explicit GroupedChanges(const Pending& pending)
      : changes(FindChanges(pending.before, pending.after)), groups(GroupChanges(changes)) {
    const Lines lines = SplitLines(pending.before);
    const std::vector<Json> jsons = ParseLines(lines);
    std::map<std::string, std::string_view> sent;  // by ExchangeKey
    size_t line = 0;
    for (const Change& change : changes) {
      for (; line < change.line; ++line) sent[ExchangeKey(jsons[line], false)] = lines[line];
      const std::string answer = change.after.value_or(change.before.value_or(""));
      const std::string key = ExchangeKey(ParseLines({answer})[0], true);
      requests.push_back(key.empty() ? "" : sent[key]);
    }
  }

  std::vector<Change> changes;
  std::vector<std::vector<size_t>> groups;
  // For each change, the text of the request that the changed line answers; empty if there is none.
  std::vector<std::string_view> requests;
};

std::string Described(const Pending& pending, const GroupedChanges& all, size_t group,
                      const View& view) {
  std::string text =
      DescribeChange(pending.transcript, all.changes, all.groups[group], view.colour);
  const std::string_view request = all.requests[all.groups[group].front()];
  if (!request.empty()) ConcatTo(&text, "  request   ", Shortened(request), "\n");
  return Wrapped(text, view.columns, kIndent);
}

void Count(const std::vector<Decision>& decisions, Reviewed* reviewed) {
  for (const Decision decision : decisions) {
    switch (decision) {
      case Decision::kAccept:
        ++reviewed->accepted;
        break;
      case Decision::kRefuse:
        ++reviewed->refused;
        break;
      case Decision::kSkip:
        ++reviewed->left;
        break;
    }
  }
}

void LeavePending(const absl::Status& why, size_t count, const Print& print, Reviewed* reviewed) {
  reviewed->failed = true;
  reviewed->left += count;
  print(Concat(OneLine(MessageOf(why)), "\n"));
}

// Returns the numbers of the lines of `pending.after` that record a wrong reply.
std::set<size_t> WrongLines(const Pending& pending) {
  std::set<int> requests;
  for (const Warning& warning : pending.warnings) {
    if (SeverityOf(warning.kind) == Severity::kWrong) requests.insert(warning.line);
  }
  if (requests.empty()) return {};
  const absl::StatusOr<Script> before = ParseScript(pending.before),
                               after = ParseScript(pending.after);
  if (!before.ok() || !after.ok()) return {};
  std::set<size_t> lines;
  for (const ChangedReply& reply : ChangedReplies(*before, *after)) {
    if (reply.after != nullptr && requests.contains(reply.request->number))
      lines.insert(reply.after->number);
  }
  return lines;
}

// Applies the decisions, one per group of changes, and prints the outcome.
void CarryOut(const Pending& pending, std::vector<Decision> decisions, const Print& print,
              Reviewed* reviewed) {
  const GroupedChanges all(pending);
  const std::set<size_t> wrong = WrongLines(pending);
  for (size_t group = 0; group < all.groups.size(); ++group) {
    const auto is_wrong = [&](size_t change) {
      return wrong.contains(all.changes[change].new_line);
    };
    if (decisions[group] != Decision::kAccept || std::ranges::none_of(all.groups[group], is_wrong))
      continue;
    decisions[group] = Decision::kSkip;
    reviewed->failed = true;
    print(Concat("Change ", group + 1, " stays pending. ", kFixTheNode));
  }
  std::vector<Decision> of_changes(all.changes.size());
  for (size_t group = 0; group < all.groups.size(); ++group) {
    for (const size_t change : all.groups[group]) of_changes[change] = decisions[group];
  }
  const absl::Status status = Decide(pending, of_changes);
  if (!status.ok()) return LeavePending(status, decisions.size(), print, reviewed);
  Count(decisions, reviewed);
  const auto has = [&](Decision decision) { return std::ranges::count(decisions, decision) > 0; };
  const char* const outcome = has(Decision::kAccept) ? "updated "
                              : has(Decision::kSkip) ? "kept only the undecided changes of "
                                                     : "discarded changes of ";
  print(Concat(outcome, OneLine(pending.transcript), "\n"));
}

// The review of one transcript.
class OneReview {
 public:
  OneReview(const Pending& pending, const View& view, const NextKey& next_key, const Print& print)
      : pending_(pending),
        view_(view),
        next_key_(next_key),
        print_(print),
        changes_(pending),
        decisions_(changes_.groups.size(), Decision::kSkip) {}

  // Returns false if the user ends the review.
  bool Ask() {
    print_(WarningsText(pending_.transcript, pending_.warnings));
    for (at_ = 0; at_ < decisions_.size();) {
      print_(Concat("\nchange ", at_ + 1, " of ", decisions_.size(), "\n",
                    Described(pending_, changes_, at_, view_), kKeys));
      if (!Obey(next_key_())) return false;
    }
    return true;
  }
  const std::vector<Decision>& decisions() const { return decisions_; }

 private:
  bool Obey(char key) {
    switch (key) {
      case 'a':
        decisions_[at_++] = Decision::kAccept;
        return true;
      case 'r':
        decisions_[at_++] = Decision::kRefuse;
        return true;
      case 's':
        decisions_[at_++] = Decision::kSkip;
        return true;
      case 'b':
        at_ -= at_ > 0 ? 1 : 0;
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
    while (at_ < decisions_.size()) decisions_[at_++] = decision;
    return true;
  }

  const Pending& pending_;
  const View& view_;
  const NextKey& next_key_;
  const Print& print_;
  const GroupedChanges changes_;
  std::vector<Decision> decisions_;
  size_t at_ = 0;
};

}  // namespace

std::string DescribePending(const Pending& pending, const View& view) {
  if (const absl::Status status = ReadUnchanged(pending).status(); !status.ok())
    return Concat(OneLine(MessageOf(status)), "\n");
  std::string text;
  const GroupedChanges all(pending);
  for (size_t group = 0; group < all.groups.size(); ++group) {
    ConcatTo(&text, text.empty() ? "" : "\n", Described(pending, all, group, view));
  }
  return text + WarningsText(pending.transcript, pending.warnings);
}

Reviewed Review(const std::vector<Pending>& all, const View& view, const NextKey& next_key,
                const Print& print) {
  Reviewed reviewed;
  bool continues = true;
  for (const Pending& pending : all) {
    OneReview review(pending, view, next_key, print);
    if (const absl::Status status = ReadUnchanged(pending).status(); continues && !status.ok()) {
      LeavePending(status, review.decisions().size(), print, &reviewed);
      continue;
    }
    if (continues) continues = review.Ask();
    const std::vector<Decision>& decisions = review.decisions();
    const auto skipped = std::count(decisions.begin(), decisions.end(), Decision::kSkip);
    if (static_cast<size_t>(skipped) == decisions.size()) {
      Count(decisions, &reviewed);
    } else {
      CarryOut(pending, decisions, print, &reviewed);
    }
  }
  return reviewed;
}

Reviewed DecideAll(const std::vector<Pending>& all, Decision decision, const Print& print,
                   bool accept_weaker) {
  Reviewed reviewed;
  for (const Pending& pending : all) {
    const size_t count = GroupedChanges(pending).groups.size();
    const Severity gravest = GravestOf(pending.warnings);
    if (decision == Decision::kAccept && ReadUnchanged(pending).ok() &&
        gravest > (accept_weaker ? Severity::kUnchecked : Severity::kAdvice)) {
      reviewed.failed = true;
      reviewed.left += count;
      print(Concat(WarningsText(pending.transcript, pending.warnings), OneLine(pending.transcript),
                   " was not updated. ",
                   gravest == Severity::kWrong
                       ? kFixTheNode
                       : "If you mean these changes, add --accept-weaker.\n"));
      continue;
    }
    const size_t accepted = reviewed.accepted;
    CarryOut(pending, std::vector<Decision>(count, decision), print, &reviewed);
    if (reviewed.accepted > accepted) {
      print(WarningsText(pending.transcript,
                         Renumbered(pending.warnings, pending.before, pending.after)));
    }
  }
  return reviewed;
}

}  // namespace tidemark::transcript
