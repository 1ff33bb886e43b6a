#include "harness/report/page.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "harness/report/groups.h"
#include "harness/report/page_files.h"
#include "harness/report/text_table.h"

namespace tidemark::report {
namespace {

void AppendString(std::string_view text, std::string* out) { json::AppendQuoted(text, out); }

void AppendItem(std::string_view item, std::string* out) { AppendString(item, out); }
void AppendItem(int64_t item, std::string* out) { ConcatTo(out, item); }
void AppendItem(uint64_t item, std::string* out) { ConcatTo(out, item); }

// Appends `"name": [...]` with a value for each item.
template <typename Items, typename ValueOf>
void AppendColumn(std::string_view name, const Items& items, const ValueOf& value_of,
                  std::string* out) {
  ConcatTo(out, out->ends_with('{') ? "\"" : ",\"", name, "\":[");
  bool first = true;
  for (const auto& item : items) {
    if (!first) out->push_back(',');
    first = false;
    AppendItem(value_of(item), out);
  }
  out->push_back(']');
}

// Appends `"name": [...]` with a number for each item, delta-encoded to save space.
template <typename Items, typename ValueOf>
void AppendSteps(std::string_view name, const Items& items, const ValueOf& value_of,
                 std::string* out) {
  int64_t before = 0;
  AppendColumn(
      name, items,
      [&](const auto& item) {
        const int64_t value = value_of(item);
        return value - std::exchange(before, value);
      },
      out);
}

class Encoder {
 public:
  explicit Encoder(const Run& run) : run_(run) {}

  std::string Encode() {
    out_ = "{\"title\":";
    AppendString(run_.title, &out_);
    out_.append(",\"source\":");
    AppendString(run_.source, &out_);
    out_.append(",\"leftOut\":");
    AppendString(run_.left_out, &out_);
    ConcatTo(&out_, ",\"hasTimes\":", run_.has_times ? "true" : "false", ",\"nodes\":",
             std::count_if(run_.lanes.begin(), run_.lanes.end(),
                           [](const Lane& lane) { return lane.is_node; }));
    ConcatTo(&out_, ",\"hasReplies\":", run_.has_replies ? "true" : "false");
    ConcatTo(&out_, ",\"services\":", std::ranges::count_if(run_.lanes, &Lane::is_service));
    AppendColumn(
        "lanes", run_.lanes, [](const Lane& lane) { return lane.name; }, &out_);
    Events();
    Operations();
    States();
    Bands();
    Problems();
    AppendColumn(
        "texts", texts_.all(), [](const std::string& text) { return text; }, &out_);
    out_.push_back('}');
    return std::move(out_);
  }

 private:
  // Opens the JSON object `name`, which holds one array per column.
  void Begin(std::string_view name) { ConcatTo(&out_, ",\"", name, "\":{"); }

  // Appends one string per item, compressed into two JSON arrays: `<name>Shape` (the templates) and
  // `<name>Words` (the words that fill them). run.js rebuilds the strings.
  template <typename Items, typename TextOf>
  void AddTexts(std::string_view name, const Items& items, const TextOf& text_of) {
    std::vector<Texts::Parts> parts;
    for (const auto& item : items) parts.push_back(texts_.Split(text_of(item)));
    AppendColumn(
        Concat(name, "Shape"), parts, [](const Texts::Parts& part) { return uint64_t{part.shape}; },
        &out_);
    AppendColumn(
        Concat(name, "Words"), parts, [](const Texts::Parts& part) { return part.words; }, &out_);
  }

  void Events() {
    const auto& events = run_.events;
    Begin("events");
    AppendSteps(
        "at", events, [](const Event& event) { return event.at_us; }, &out_);
    // A message's transit time in microseconds. A lost message is encoded as -1 minus that time.
    const auto took = [](const Event& event) {
      const int64_t us = event.at_us - event.sent_us;
      return event.lost ? -1 - us : us;
    };
    AppendColumn("took", events, took, &out_);
    AppendColumn(
        "from", events, [](const Event& event) { return event.from; }, &out_);
    AppendColumn(
        "to", events, [](const Event& event) { return event.to; }, &out_);
    const auto kind = [this](const Event& event) { return uint64_t{texts_.Number(event.kind)}; };
    AppendColumn("kind", events, kind, &out_);
    AppendColumn(
        "group", GroupsOf(run_), [](Group group) { return static_cast<int64_t>(group); }, &out_);
    const auto line = [](const Event& event) { return static_cast<int64_t>(event.line); };
    AppendSteps("line", events, line, &out_);
    AddTexts("text", events, [](const Event& event) { return event.text; });
    out_.push_back('}');
  }

  void Operations() {
    const auto& operations = run_.operations;
    Begin("operations");
    const auto column = [&](std::string_view name, const auto& value_of) {
      AppendColumn(name, operations, value_of, &out_);
    };
    AppendSteps(
        "at", operations, [](const Operation& op) { return op.invoked_us; }, &out_);
    column("took", [](const Operation& op) {
      return op.returned_us == kNone ? kNone : op.returned_us - op.invoked_us;
    });
    column("lane", [](const Operation& op) { return op.lane; });
    column("node", [](const Operation& op) { return op.node; });
    AppendColumn(
        "row", RowsOf(run_), [](int64_t row) { return row; }, &out_);
    column("outcome", [](const Operation& op) { return static_cast<int64_t>(op.outcome); });
    column("writes", [](const Operation& op) { return int64_t{op.writes}; });
    column("wrong", [](const Operation& op) { return int64_t{op.wrong}; });
    column("need", [](const Operation& op) { return op.need; });
    column("index", [](const Operation& op) { return op.index; });
    AddTexts("asked", operations, [](const Operation& op) { return op.asked; });
    AddTexts("answered", operations, [](const Operation& op) { return op.answered; });
    AddTexts("service", operations, [](const Operation& op) { return op.service.text; });
    AddTexts("serviceLabel", operations, [](const Operation& op) { return op.service.label; });
    out_.push_back('}');
  }

  void States() {
    const auto& states = run_.states;
    Begin("states");
    AppendSteps(
        "at", states, [](const State& state) { return state.at_us; }, &out_);
    AppendColumn(
        "lane", states, [](const State& state) { return state.lane; }, &out_);
    AppendColumn(
        "term", states, [](const State& state) { return state.term; }, &out_);
    AppendColumn(
        "leads", states, [](const State& state) { return int64_t{state.leads}; }, &out_);
    AppendColumn(
        "commit", states, [](const State& state) { return state.commit; }, &out_);
    AppendColumn(
        "applied", states, [](const State& state) { return state.applied; }, &out_);
    out_.push_back('}');
  }

  void Bands() {
    out_.append(",\"bands\":[");
    for (const Band& band : run_.bands) {
      ConcatTo(&out_, out_.ends_with('[') ? "[" : ",[", band.lane, ",", band.from_us, ",",
               band.to_us, ",");
      AppendString(band.text, &out_);
      out_.push_back(']');
    }
    out_.push_back(']');
  }

  void Problems() {
    out_.append(",\"problems\":[");
    for (const Problem& problem : run_.problems) {
      ConcatTo(&out_, out_.ends_with('[') ? "" : ",", "{\"check\":");
      AppendString(problem.check, &out_);
      out_.append(",\"text\":");
      AppendString(problem.text, &out_);
      ConcatTo(&out_, ",\"at\":", problem.at_us);
      AppendColumn(
          "operations", problem.operations, [](size_t operation) { return uint64_t{operation}; },
          &out_);
      Diff(problem.diff);
      out_.push_back('}');
    }
    out_.push_back(']');
  }

  void Diff(const std::vector<DiffLine>& diff) {
    out_.append(",\"diff\":[");
    for (const DiffLine& line : diff) {
      ConcatTo(&out_, out_.ends_with('[') ? "" : ",", "{\"label\":");
      AppendString(line.label, &out_);
      AppendColumn(
          "parts", line.parts, [](const std::string& part) { return part; }, &out_);
      out_.push_back('}');
    }
    out_.push_back(']');
  }

  const Run& run_;
  Texts texts_;
  std::string out_;
};

void Replace(std::string_view mark, std::string_view text, std::string* page) {
  page->replace(page->find(mark), mark.size(), text);
}

std::string Fill(const std::string& data) {
  std::string page(kPageHtml);
  Replace("/*STYLE*/", kPageCss, &page);
  Replace("/*SCRIPT*/", kPageJs, &page);
  Replace("/*RUN*/", data, &page);
  return page;
}

}  // namespace

std::string PageData(const Run& run) {
  const std::string data = OneLineOfJson(Encoder(run).Encode());
  // Escape "<", which could close the page's script element. In JSON it occurs only inside strings.
  std::string safe;
  safe.reserve(data.size());
  for (const char c : data) {
    if (c == '<') {
      safe.append("\\u003c");
    } else {
      safe.push_back(c);
    }
  }
  return safe;
}

std::string Page(const Run& run, size_t max_bytes) {
  std::string page = Fill(PageData(run));
  double share = 1;
  while (page.size() > max_bytes && share > 1e-9) {
    const double fits = static_cast<double>(max_bytes) / static_cast<double>(page.size());
    share *= std::min(0.95 * fits, 0.9);
    page = Fill(PageData(Around(run, share)));
  }
  return page;
}

}  // namespace tidemark::report
