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
  bool is_first = true;
  for (const auto& item : items) {
    if (!is_first) out->push_back(',');
    is_first = false;
    AppendItem(value_of(item), out);
  }
  out->push_back(']');
}

// Appends `"name": [...]` with a number for each item, delta-encoded to save space.
template <typename Items, typename ValueOf>
void AppendDeltaColumn(std::string_view name, const Items& items, const ValueOf& value_of,
                       std::string* out) {
  int64_t previous = 0;
  AppendColumn(
      name, items,
      [&](const auto& item) {
        const int64_t value = value_of(item);
        return value - std::exchange(previous, value);
      },
      out);
}

class PageDataEncoder {
 public:
  explicit PageDataEncoder(const Run& run) : run_(run) {}

  std::string Encode() {
    out_ = "{\"title\":";
    AppendString(run_.title, &out_);
    out_.append(",\"source\":");
    AppendString(run_.source, &out_);
    out_.append(",\"leftOut\":");
    AppendString(run_.notice, &out_);
    ConcatTo(&out_, ",\"hasTimes\":", run_.has_times ? "true" : "false",
             ",\"nodes\":", std::ranges::count_if(run_.lanes, &Lane::is_node));
    ConcatTo(&out_, ",\"hasReplies\":", run_.has_replies ? "true" : "false");
    ConcatTo(&out_, ",\"services\":", std::ranges::count_if(run_.lanes, &Lane::is_service));
    AppendColumn("lanes", run_.lanes, [](const Lane& lane) { return lane.name; }, &out_);
    AppendEvents();
    AppendOperations();
    AppendStates();
    AppendBands();
    AppendProblems();
    AppendColumn("texts", texts_.strings(), [](const std::string& text) { return text; }, &out_);
    out_.push_back('}');
    return std::move(out_);
  }

 private:
  // Opens the JSON object `name`, which holds one array per column.
  void BeginTable(std::string_view name) { ConcatTo(&out_, ",\"", name, "\":{"); }

  // Appends one string per item, compressed into two JSON arrays: `<name>Shape` (the templates) and
  // `<name>Words` (the words that fill them). run.js rebuilds the strings.
  template <typename Items, typename TextOf>
  void AppendTextColumns(std::string_view name, const Items& items, const TextOf& text_of) {
    std::vector<TextTable::EncodedText> encoded_texts;
    for (const auto& item : items) encoded_texts.push_back(texts_.Encode(text_of(item)));
    AppendColumn(
        Concat(name, "Shape"), encoded_texts,
        [](const TextTable::EncodedText& encoded) { return uint64_t{encoded.template_index}; },
        &out_);
    AppendColumn(
        Concat(name, "Words"), encoded_texts,
        [](const TextTable::EncodedText& encoded) { return encoded.words; }, &out_);
  }

  void AppendEvents() {
    const auto& events = run_.events;
    BeginTable("events");
    AppendDeltaColumn("at", events, [](const Event& event) { return event.time_us; }, &out_);
    // A message's transit time in microseconds. A lost message is encoded as -1 minus that time.
    const auto transit_us = [](const Event& event) {
      const int64_t us = event.time_us - event.sent_us;
      return event.is_lost ? -1 - us : us;
    };
    AppendColumn("took", events, transit_us, &out_);
    AppendColumn("held", events, [](const Event& event) { return int64_t{event.is_held}; }, &out_);
    AppendColumn("from", events, [](const Event& event) { return event.from; }, &out_);
    AppendColumn("to", events, [](const Event& event) { return event.to; }, &out_);
    const auto kind_of = [this](const Event& event) { return uint64_t{texts_.Intern(event.kind)}; };
    AppendColumn("kind", events, kind_of, &out_);
    AppendColumn(
        "group", GroupsOf(run_), [](EventGroup group) { return static_cast<int64_t>(group); },
        &out_);
    const auto line_of = [](const Event& event) { return static_cast<int64_t>(event.line); };
    AppendDeltaColumn("line", events, line_of, &out_);
    AppendTextColumns("text", events, [](const Event& event) { return event.text; });
    out_.push_back('}');
  }

  void AppendOperations() {
    const auto& operations = run_.operations;
    BeginTable("operations");
    const auto append_column = [&](std::string_view name, const auto& value_of) {
      AppendColumn(name, operations, value_of, &out_);
    };
    AppendDeltaColumn("at", operations, [](const Operation& op) { return op.invoked_us; }, &out_);
    append_column("took", [](const Operation& op) {
      return op.returned_us == kNone ? kNone : op.returned_us - op.invoked_us;
    });
    append_column("lane", [](const Operation& op) { return op.lane; });
    append_column("node", [](const Operation& op) { return op.node; });
    AppendColumn("row", AssignOperationRows(run_), [](int64_t row) { return row; }, &out_);
    append_column("outcome", [](const Operation& op) { return static_cast<int64_t>(op.outcome); });
    append_column("writes", [](const Operation& op) { return int64_t{op.is_write}; });
    append_column("wrong", [](const Operation& op) { return int64_t{op.is_wrong}; });
    append_column("need", [](const Operation& op) { return op.min_index; });
    append_column("index", [](const Operation& op) { return op.reply_index; });
    AppendTextColumns("asked", operations, [](const Operation& op) { return op.request_text; });
    AppendTextColumns("answered", operations, [](const Operation& op) { return op.reply_text; });
    AppendTextColumns("service", operations,
                      [](const Operation& op) { return op.read_service.text; });
    AppendTextColumns("serviceLabel", operations,
                      [](const Operation& op) { return op.read_service.label; });
    out_.push_back('}');
  }

  void AppendStates() {
    const auto& states = run_.node_states;
    BeginTable("states");
    AppendDeltaColumn("at", states, [](const NodeState& state) { return state.time_us; }, &out_);
    AppendColumn("lane", states, [](const NodeState& state) { return state.lane; }, &out_);
    AppendColumn("term", states, [](const NodeState& state) { return state.term; }, &out_);
    AppendColumn(
        "leads", states, [](const NodeState& state) { return int64_t{state.is_leader}; }, &out_);
    AppendColumn(
        "commit", states, [](const NodeState& state) { return state.commit_index; }, &out_);
    AppendColumn(
        "applied", states, [](const NodeState& state) { return state.applied_index; }, &out_);
    out_.push_back('}');
  }

  void AppendBands() {
    out_.append(",\"bands\":[");
    for (const FaultBand& band : run_.fault_bands) {
      ConcatTo(&out_, out_.ends_with('[') ? "[" : ",[", band.lane, ",", band.from_us, ",",
               band.to_us, ",");
      AppendString(band.text, &out_);
      out_.push_back(']');
    }
    out_.push_back(']');
  }

  void AppendProblems() {
    out_.append(",\"problems\":[");
    for (const Problem& problem : run_.problems) {
      ConcatTo(&out_, out_.ends_with('[') ? "" : ",", "{\"check\":");
      AppendString(problem.check, &out_);
      out_.append(",\"text\":");
      AppendString(problem.text, &out_);
      ConcatTo(&out_, ",\"at\":", problem.time_us);
      AppendColumn(
          "operations", problem.operations, [](size_t operation) { return uint64_t{operation}; },
          &out_);
      AppendDiff(problem.diff);
      out_.push_back('}');
    }
    out_.push_back(']');
  }

  void AppendDiff(const std::vector<DiffLine>& diff) {
    out_.append(",\"diff\":[");
    for (const DiffLine& line : diff) {
      ConcatTo(&out_, out_.ends_with('[') ? "" : ",", "{\"label\":");
      AppendString(line.label, &out_);
      AppendColumn("parts", line.parts, [](const std::string& part) { return part; }, &out_);
      out_.push_back('}');
    }
    out_.push_back(']');
  }

  const Run& run_;
  TextTable texts_;
  std::string out_;
};

void ReplacePlaceholder(std::string_view placeholder, std::string_view text, std::string* page) {
  page->replace(page->find(placeholder), placeholder.size(), text);
}

std::string FillTemplate(const std::string& data) {
  std::string page(kPageHtml);
  ReplacePlaceholder("/*STYLE*/", kPageCss, &page);
  ReplacePlaceholder("/*SCRIPT*/", kPageJs, &page);
  ReplacePlaceholder("/*RUN*/", data, &page);
  return page;
}

}  // namespace

std::string EncodePageData(const Run& run) {
  const std::string data = OneLineOfJson(PageDataEncoder(run).Encode());
  // Escape "<", which could close the page's script element. In JSON it occurs only inside strings.
  std::string escaped;
  escaped.reserve(data.size());
  for (const char c : data) {
    if (c == '<') {
      escaped.append("\\u003c");
    } else {
      escaped.push_back(c);
    }
  }
  return escaped;
}

std::string RenderPage(const Run& run, size_t max_bytes) {
  std::string page = FillTemplate(EncodePageData(run));
  double fraction = 1;
  while (page.size() > max_bytes && fraction > 1e-9) {
    const double size_ratio = static_cast<double>(max_bytes) / static_cast<double>(page.size());
    fraction *= std::min(0.95 * size_ratio, 0.9);
    page = FillTemplate(EncodePageData(SliceAroundFocus(run, fraction)));
  }
  return page;
}

}  // namespace tidemark::report
