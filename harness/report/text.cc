#include "harness/report/text.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <tuple>
#include <vector>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/report/message_summary.h"

namespace tidemark::report {
namespace {

constexpr size_t kColumn = 6;      // the width of a node's column, in characters
constexpr int64_t kTimeline = 48;  // columns for the time in TimeLines
constexpr size_t kMaxTimeLines = 60;

// Returns a time in milliseconds, for example "12.034", right-aligned.
std::string TimeText(int64_t us, size_t width) {
  const std::string fraction = Concat(us % 1000);
  const std::string text = Concat(us / 1000, ".", std::string(3 - fraction.size(), '0'), fraction);
  return Concat(std::string(width - std::min(width, text.size()), ' '), text);
}

// A line of characters, each of which may take several bytes.
class Cells {
 public:
  explicit Cells(size_t count) : cells_(count, " ") {}
  void Set(size_t at, std::string_view cell) {
    if (at < cells_.size()) cells_[at] = cell;
  }
  std::string Join() const {
    std::string text;
    for (std::string_view cell : cells_) text.append(cell);
    return text;
  }

 private:
  std::vector<std::string_view> cells_;
};

class TextRenderer {
 public:
  explicit TextRenderer(const Run& run) : run_(run) {
    nodes_ = static_cast<size_t>(std::count_if(run.lanes.begin(), run.lanes.end(),
                                               [](const Lane& lane) { return lane.is_node; }));
    for (const Operation& operation : run.operations) {
      asked_[{operation.lane, operation.node, operation.invoked_us}].push_back(&operation);
      answered_[{operation.lane, operation.node, operation.returned_us}].push_back(&operation);
    }
  }

  std::string Draw() {
    Names();
    size_t state = 0;
    for (const Event& event : run_.events) {
      for (; state < run_.states.size() && run_.states[state].at_us <= event.at_us; ++state) {
        Enter(run_.states[state]);
      }
      ConcatTo(&out_, TimeText(event.at_us, 10), "  ", Arrow(event), " ", OneLine(What(event)),
               "\n");
    }
    out_.append("\n┃ leads   ┊ down, cut off or held   × lost\n");
    out_.append(
        run_.has_times
            ? "Times are in milliseconds.\n"
            : "The file has no timestamps, so the numbers on the left show only the order.\n");
    return std::move(out_);
  }

 private:
  size_t ColumnOf(int64_t lane) const {
    return std::min(static_cast<size_t>(lane), nodes_) * kColumn + 1;
  }

  void Names() {
    std::string names(12, ' ');
    for (size_t i = 0; i < nodes_; ++i) {
      const std::string name = OneLine(run_.lanes[i].name.substr(0, kColumn - 1));
      ConcatTo(&names, name, std::string(kColumn - std::min(name.size(), kColumn - 1), ' '));
    }
    ConcatTo(&out_, names, "clients\n");
  }

  // Updates a node's state, and prints a line if the node has just become leader.
  void Enter(const State& state) {
    State& now = now_[state.lane];
    const bool is_new = state.leads && (!now.leads || now.term != state.term);
    now = state;
    if (!is_new) return;
    ConcatTo(&out_, TimeText(state.at_us, 10), "  ", Lanes(state.at_us).Join(), " ",
             OneLine(NameOf(state.lane)), " leads in term ", state.term, "\n");
  }

  Cells Lanes(int64_t at_us) const {
    Cells cells(nodes_ * kColumn + 3);
    for (size_t i = 0; i < nodes_; ++i) {
      const auto lane = static_cast<int64_t>(i);
      const auto state = now_.find(lane);
      const bool leads = state != now_.end() && state->second.leads;
      cells.Set(ColumnOf(lane), IsBroken(lane, at_us) ? "┊" : leads ? "┃" : "│");
    }
    return cells;
  }

  bool IsBroken(int64_t lane, int64_t at_us) const {
    return std::any_of(run_.bands.begin(), run_.bands.end(), [=](const Band& band) {
      return band.lane == lane && band.from_us <= at_us &&
             (band.to_us == kNone || at_us < band.to_us);
    });
  }

  std::string Arrow(const Event& event) const {
    Cells cells = Lanes(event.at_us);
    if (event.from == kNone) return cells.Join();
    const size_t from = ColumnOf(event.from);
    const size_t to = ColumnOf(event.to);
    for (size_t at = std::min(from, to); at < std::max(from, to); ++at) cells.Set(at, "─");
    cells.Set(from, from == to ? "◆" : "●");
    if (from != to) cells.Set(to, event.lost ? "×" : from < to ? "▶" : "◀");
    return cells.Join();
  }

  std::string NameOf(int64_t lane) const {
    return lane == kNone ? "" : run_.lanes[static_cast<size_t>(lane)].name;
  }

  using Operations = std::vector<const Operation*>;

  // Removes and returns the operation whose `field` equals `words`, or else the first one; null if
  // the list is empty. The text tells apart operations that share a timestamp.
  static const Operation* Take(Operations* operations, std::string Operation::*field,
                               const std::string& words) {
    if (operations->empty()) return nullptr;
    auto found = std::ranges::find(*operations, words, field);
    if (found == operations->end()) found = operations->begin();
    const Operation* const operation = *found;
    operations->erase(found);
    return operation;
  }

  std::string What(const Event& event) {
    if (event.from == event.to) {
      const std::string name = NameOf(event.to);
      const bool needs_name = !name.empty() && !event.text.starts_with(name + " ");
      return Concat(needs_name ? name + ": " : "", Shortened(event.text, 120));
    }
    const std::string ends = Concat(NameOf(event.from), " → ", NameOf(event.to), "  ");
    const json::Json body = json::ParseJson(event.text).value_or(json::Json::Object());
    const Operation* const asked =
        Take(&asked_[{event.from, event.to, event.at_us}], &Operation::asked, AskedText(body));
    if (asked != nullptr)
      return Concat(ends, asked->asked, asked->need == 0 ? "" : Concat(", needs ≥ ", asked->need));
    const Operation* const answered = Take(&answered_[{event.to, event.from, event.at_us}],
                                           &Operation::answered, AnsweredText(body));
    if (answered == nullptr) return Concat(ends, event.kind);
    const std::string& how = answered->service.text;
    const std::string service = how.empty() ? "" : Concat(" (", how, ")");
    if (event.kind == "error") return Concat(ends, answered->answered, service);
    const std::string old = TooOld(*answered);
    return Concat(ends, event.kind, answered->answered == "ok" ? "" : " " + answered->answered,
                  service, old.empty() ? "" : "  ✖ ", old);
  }

  using Moment = std::tuple<int64_t, int64_t, int64_t>;  // session, node, time

  const Run& run_;
  size_t nodes_ = 0;
  std::map<Moment, Operations> asked_;
  std::map<Moment, Operations> answered_;
  std::map<int64_t, State> now_;
  std::string out_;
};

int64_t EndOf(const Operation& operation, int64_t otherwise) {
  return operation.returned_us == kNone ? otherwise : operation.returned_us;
}

std::string OutcomeText(const Operation& operation) {
  std::string text = operation.answered.empty() ? "" : Concat(" → ", operation.answered);
  if (operation.outcome == Operation::Outcome::kFailed) text.append(" (failed)");
  if (operation.outcome == Operation::Outcome::kOpen) text.append(" (no answer)");
  const std::string old = TooOld(operation);
  return old.empty() ? text : Concat(text, ", ", old);
}

std::string Headline(const Run& run) {
  std::string text = OneLine(run.title.empty() ? run.source : run.title);
  text.push_back('\n');
  for (const Problem& problem : run.problems) {
    ConcatTo(&text, "✖ ", OneLine(problem.check), ": ", ManyLines(problem.text), "\n");
  }
  if (!run.left_out.empty()) ConcatTo(&text, run.left_out, "\n");
  return text;
}

}  // namespace

std::string Text(const Run& run) {
  if (!run.events.empty()) return Concat(Headline(run), "\n", TextRenderer(run).Draw());
  std::vector<size_t> shown;
  for (const Problem& problem : run.problems) {
    for (size_t operation : Involved(run, problem, kMaxTimeLines)) shown.push_back(operation);
  }
  for (size_t i = 0; i < run.operations.size() && run.problems.empty(); ++i) shown.push_back(i);
  std::sort(shown.begin(), shown.end());
  shown.erase(std::unique(shown.begin(), shown.end()), shown.end());
  return Concat(Headline(run), "\n", TimeLines(run, shown));
}

std::string TimeLines(const Run& run, const std::vector<size_t>& operations) {
  if (operations.empty()) return "";
  int64_t first = INT64_MAX;
  int64_t last = 0;
  size_t widest = 0;
  for (size_t i : operations) {
    const Operation& operation = run.operations[i];
    first = std::min(first, operation.invoked_us);
    last = std::max({last, operation.invoked_us + 1, operation.returned_us});
    widest = std::max(widest, run.lanes[static_cast<size_t>(operation.lane)].name.size());
  }
  const auto column = [&](int64_t us) {
    // With integers, the product would overflow if the times are very far apart.
    return static_cast<size_t>(static_cast<double>(us - first) * (kTimeline - 1) /
                               static_cast<double>(last - first));
  };
  std::string text;
  for (size_t i : operations) {
    const Operation& operation = run.operations[i];
    const std::string& name = run.lanes[static_cast<size_t>(operation.lane)].name;
    const size_t begin = column(operation.invoked_us);
    const size_t end = column(EndOf(operation, last));
    Cells cells(kTimeline);
    for (size_t at = begin; at < end; ++at) cells.Set(at, "─");
    cells.Set(end, operation.returned_us == kNone ? "…" : "┤");
    cells.Set(begin, begin == end ? "│" : "├");
    ConcatTo(&text, operation.wrong ? "✖ " : "  ", OneLine(name),
             std::string(widest - name.size(), ' '), "  ", cells.Join(), "  ",
             OneLine(operation.asked + OutcomeText(operation)), "\n");
  }
  return text;
}

std::vector<size_t> Involved(const Run& run, const Problem& problem, size_t max) {
  std::vector<size_t> involved = problem.operations;
  if (involved.empty()) return involved;
  int64_t from = INT64_MAX;
  int64_t to = 0;
  std::vector<std::string> keys;
  for (size_t i : involved) {
    const Operation& operation = run.operations[i];
    from = std::min(from, operation.invoked_us);
    to = std::max(to, EndOf(operation, operation.invoked_us));
    keys.insert(keys.end(), operation.keys.begin(), operation.keys.end());
  }
  for (size_t i = 0; i < run.operations.size() && involved.size() < max; ++i) {
    const Operation& operation = run.operations[i];
    const bool together = operation.invoked_us <= to && EndOf(operation, to) >= from;
    const bool same = std::find_first_of(keys.begin(), keys.end(), operation.keys.begin(),
                                         operation.keys.end()) != keys.end();
    const bool is_new = std::find(involved.begin(), involved.end(), i) == involved.end();
    if (together && same && is_new) involved.push_back(i);
  }
  std::sort(involved.begin(), involved.end());
  return involved;
}

}  // namespace tidemark::report
