#include "harness/transcript/update/review.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/wrap.h"

namespace tidemark::transcript {
namespace {

using json::Json;

constexpr size_t kIndent = 12;  // the labels of DifferenceText
constexpr std::string_view kKeys =
    "a accept  r refuse  s skip  b back  A/R accept/refuse rest of file  q quit\n";

bool SameValue(const Json* one, const Json* other) {
  return one != nullptr && other != nullptr && *one == *other;
}

// Returns the last line before `change` that sends the request which the changed line answers.
std::string_view RequestOf(const Change& change, const Lines& lines) {
  const absl::StatusOr<Json> answer =
      json::ParseJson(change.after ? *change.after : *change.before, json::kNestedLimits);
  const Json* body = answer.ok() ? answer->Find("body") : nullptr;
  const Json* number = body == nullptr ? nullptr : body->Find("in_reply_to");
  if (number == nullptr) return "";
  for (size_t i = std::min(change.line, lines.size()); i-- > 0;) {
    const absl::StatusOr<Json> line = json::ParseJson(lines[i], json::kNestedLimits);
    const Json* sent = line.ok() ? line->Find("body") : nullptr;
    if (sent != nullptr && SameValue(sent->Find("msg_id"), number) &&
        SameValue(line->Find("src"), answer->Find("dest")) &&
        SameValue(line->Find("dest"), answer->Find("src"))) {
      return lines[i];
    }
  }
  return "";
}

// The changes of one transcript. The user sees each of the groups as one change.
struct GroupedChanges {
  explicit GroupedChanges(const Pending& pending)
      : changes(FindChanges(pending.before, pending.after)), groups(GroupChanges(changes)) {}

  std::vector<Change> changes;
  std::vector<std::vector<size_t>> groups;
};

std::string Described(const Pending& pending, const GroupedChanges& all, size_t group,
                      const View& view) {
  std::string text =
      DescribeChange(pending.transcript, all.changes, all.groups[group], view.colour);
  const Change& change = all.changes[all.groups[group].front()];
  const std::string_view request = RequestOf(change, SplitLines(pending.before));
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

// `decisions` has one decision for each group.
void CarryOut(const Pending& pending, const std::vector<Decision>& decisions, const Print& print,
              Reviewed* reviewed) {
  const GroupedChanges all(pending);
  std::vector<Decision> of_changes(all.changes.size());
  for (size_t group = 0; group < all.groups.size(); ++group) {
    for (const size_t change : all.groups[group]) of_changes[change] = decisions[group];
  }
  const absl::Status status = Decide(pending, of_changes);
  if (status.ok()) return Count(decisions, reviewed);
  reviewed->failed = true;
  reviewed->left += decisions.size();
  print(Concat(OneLine(MessageOf(status)), "\n"));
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
        return true;  // the change and the keys are shown again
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
  std::string text;
  const GroupedChanges all(pending);
  for (size_t group = 0; group < all.groups.size(); ++group) {
    ConcatTo(&text, text.empty() ? "" : "\n", Described(pending, all, group, view));
  }
  return text;
}

std::vector<Pending> Named(const std::vector<Pending>& all, std::string_view name) {
  std::vector<Pending> named;
  for (const Pending& pending : all) {
    if (pending.transcript.find(name) != std::string::npos) named.push_back(pending);
  }
  return named;
}

Reviewed Review(const std::vector<Pending>& all, const View& view, const NextKey& next_key,
                const Print& print) {
  Reviewed reviewed;
  bool goes_on = true;
  for (const Pending& pending : all) {
    OneReview review(pending, view, next_key, print);
    if (goes_on) goes_on = review.Ask();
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

Reviewed DecideAll(const std::vector<Pending>& all, Decision decision, const Print& print) {
  Reviewed reviewed;
  for (const Pending& pending : all) {
    const size_t count = GroupedChanges(pending).groups.size();
    CarryOut(pending, std::vector<Decision>(count, decision), print, &reviewed);
  }
  return reviewed;
}

}  // namespace tidemark::transcript
