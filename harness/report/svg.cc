#include "harness/report/svg.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "harness/report/groups.h"
#include "harness/report/message_summary.h"
#include "harness/report/page_files.h"
#include "harness/report/svg_labels.h"
#include "harness/report/time_scale.h"

namespace tidemark::report {
namespace {

using Point = SvgLabels::Point;

// The image's width varies within these limits, so that the operations' labels fit.
constexpr int64_t kMinWidth = 1200;
constexpr int64_t kMaxWidth = 2400;
constexpr int64_t kRightMargin = 110;  // for the labels of the last messages
constexpr int64_t kNodeHeight = 84;
constexpr int64_t kSessionHeight = 62;
constexpr int64_t kRowHeight = 24;  // for each further row of a session's overlapping operations
constexpr int64_t kCurveHeight = 24;
constexpr int64_t kLineHeight = 17;
constexpr size_t kMaxSessions = 16;
// With more events than this, message types are not labelled.
constexpr size_t kMaxLabelledEvents = 100;
constexpr size_t kMaxNameBytes = 30;

std::string_view ColourOf(EventGroup group) {
  switch (group) {
    case EventGroup::kClients:
      return "write";
    case EventGroup::kReplication:
    case EventGroup::kHeartbeats:
      return "replication";
    case EventGroup::kElections:
      return "vote";
    case EventGroup::kForwarded:
      return "read";
    case EventGroup::kOther:
      return "other";
    case EventGroup::kAnnotations:
      return "log";
  }
  return "ink";
}

// Returns an attribute with one of the page's colours, for example ` fill="var(--ink)"`.
std::string ColourAttribute(std::string_view attribute, std::string_view colour) {
  return Concat(" ", attribute, "=\"var(--", colour, ")\"");
}

std::string OperationLabel(const Operation& op) {
  if (op.reply_text.empty()) return op.request_text;
  const std::string& label = op.read_service.label;
  return Concat(op.request_text, " → ", op.reply_text,
                label.empty() ? "" : Concat(" (", label, ")"));
}

struct DrawnEvent {
  const Event* event;
  EventGroup group;
};

// Returns the events to draw. Omits heartbeats, unless there is nothing else.
std::vector<DrawnEvent> EventsToDraw(const Run& run) {
  const std::vector<EventGroup> groups = GroupsOf(run);
  std::vector<DrawnEvent> drawn;
  for (size_t i = 0; i < groups.size(); ++i) drawn.push_back({&run.events[i], groups[i]});
  const auto is_heartbeat = [](const DrawnEvent& event) {
    return event.group == EventGroup::kHeartbeats;
  };
  if (!std::ranges::all_of(drawn, is_heartbeat)) std::erase_if(drawn, is_heartbeat);
  return drawn;
}

TimeScale MakeTimeScale(const Run& run, const std::vector<DrawnEvent>& events) {
  std::vector<int64_t> times_us = {run.end_us()};
  for (const DrawnEvent& drawn : events) {
    times_us.insert(times_us.end(), {drawn.event->sent_us, drawn.event->time_us});
  }
  std::vector<TimeScale::Span> spans;
  for (const Operation& op : run.operations) {
    const int64_t width = std::min<int64_t>(TextWidth(OperationLabel(op)) + 16,
                                            op.read_service.label.empty() ? 240 : 360);
    spans.push_back({op.invoked_us, op.returned_us == kNone ? run.end_us() : op.returned_us,
                     static_cast<double>(width)});
  }
  return {std::move(times_us), spans};
}

class SvgRenderer {
 public:
  explicit SvgRenderer(const Run& run)
      : run_(run), events_(EventsToDraw(run)), time_scale_(MakeTimeScale(run, events_)) {
    PlaceLanes();
  }

  // Returns the SVG. Labels are added in order of priority, because earlier ones get the better
  // positions.
  std::string Draw() {
    DrawTimeAxis();
    for (const auto& [lane, top] : top_by_lane_) DrawLaneName(lane);
    for (const DrawnEvent& drawn : events_) ReserveEventArea(*drawn.event);
    for (const bool is_wrong : {true, false}) {
      for (const Operation& op : run_.operations) {
        if (op.is_wrong == is_wrong) LabelOperation(op);
      }
    }
    for (const FaultBand& band : run_.fault_bands) DrawBand(band);
    for (const auto& [lane, top] : top_by_lane_) DrawTerms(lane);
    DrawIndexCurves();
    for (const auto& [lane, top] : top_by_lane_) {
      DrawPath(Concat("M", gutter_width_ - 8, " ", LaneY(lane), "H", width_), "faint", "");
    }
    DrawSessionToken();
    for (const Operation& operation : run_.operations) DrawOperation(operation);
    for (const DrawnEvent& drawn : events_) {
      if (drawn.group == EventGroup::kAnnotations) DrawAnnotation(*drawn.event);
    }
    for (const DrawnEvent& drawn : events_) {
      if (drawn.group != EventGroup::kAnnotations) DrawMessage(*drawn.event, ColourOf(drawn.group));
    }
    return Concat(SvgHeader(), body_, labels_.svg(), "</svg>\n");
  }

 private:
  // --- Layout ---

  void PlaceLanes() {
    AddParagraph(run_.title.empty() ? run_.source : run_.title, {"ink", true});
    for (const Problem& problem : run_.problems) {
      AddParagraph(Concat("✖ ", problem.check, ": ", problem.text), {"wrong", true});
    }
    AddParagraph(run_.notice, {"faint"});
    if (const size_t hidden_count = run_.events.size() - events_.size(); hidden_count > 0) {
      AddParagraph(Concat("Heartbeats are not drawn: ", FormatCount(hidden_count, "message"), "."),
                   {"faint"});
    }
    next_y_ += 24;
    diagram_top_ = next_y_;
    std::set<int64_t> shown_sessions;
    for (const Operation& op : run_.operations) {
      if (op.is_wrong) shown_sessions.insert(op.lane);
    }
    for (const Operation& op : run_.operations) {
      if (shown_sessions.size() < kMaxSessions) shown_sessions.insert(op.lane);
    }
    std::vector<int64_t> last_rows(run_.lanes.size());
    for (const Operation& op : run_.operations) {
      int64_t& last_row = last_rows[static_cast<size_t>(op.lane)];
      last_row = std::max(last_row, RowOf(op));
    }
    for (size_t i = 0; i < run_.lanes.size(); ++i) {
      const auto lane = static_cast<int64_t>(i);
      if (!IsNode(lane) && !shown_sessions.contains(lane)) continue;
      top_by_lane_[lane] = next_y_;
      next_y_ += IsNode(lane) ? kNodeHeight : kSessionHeight + last_rows[i] * kRowHeight;
      gutter_width_ = std::max(gutter_width_, TextWidth(NameOf(lane)) + 28);
    }
    diagram_bottom_ = next_y_;
  }

  // Adds a paragraph above the diagram, wrapped at spaces where possible.
  void AddParagraph(std::string_view text, const SvgLabels::Style& style) {
    while (!text.empty()) {
      size_t end = std::min(text.size(), static_cast<size_t>(width_ / kLetterWidth));
      const auto fits = [&] {
        return BoundaryAtOrAfter(text, end) == end && TextWidth(text.substr(0, end)) < width_ - 20;
      };
      while (end > 1 && !fits()) --end;
      const size_t space = text.rfind(' ', end - 1);
      if (end < text.size() && space != text.npos && space > end / 2) end = space + 1;
      next_y_ += kLineHeight;
      labels_.TryPlace(text.substr(0, end), style, {{10, next_y_}});
      text.remove_prefix(end);
    }
  }

  int64_t XOf(int64_t time_us) const {
    const auto plot_width = static_cast<double>(width_ - gutter_width_ - kRightMargin);
    return gutter_width_ +
           std::llround(time_scale_.XOf(time_us) * plot_width / std::max(time_scale_.width(), 1.0));
  }
  int64_t EndXOf(int64_t time_us) const { return time_us == kNone ? width_ - 10 : XOf(time_us); }
  bool IsNode(int64_t lane) const { return run_.lanes[static_cast<size_t>(lane)].is_node; }
  std::string NameOf(int64_t lane) const {
    return ShortenMiddle(run_.lanes[static_cast<size_t>(lane)].name, kMaxNameBytes);
  }
  // Returns the y of the lane's horizontal line, on which message arrows begin and end.
  int64_t LaneY(int64_t lane) const { return top_by_lane_.at(lane) + (IsNode(lane) ? 36 : 12); }
  int64_t RowOf(const Operation& op) const {
    return row_by_operation_[static_cast<size_t>(&op - run_.operations.data())];
  }
  int64_t BoxTop(const Operation& op) const { return LaneY(op.lane) + RowOf(op) * kRowHeight; }
  bool HasArrow(const Event& event) const {
    return event.from != event.to && top_by_lane_.contains(event.from) &&
           top_by_lane_.contains(event.to);
  }
  // Returns the end point of a message's arrow.
  Point ArrowEndOf(const Event& event) const {
    const Point end = {XOf(event.time_us), LaneY(event.to)};
    if (!event.is_lost) return end;
    return {XOf(event.sent_us) + 8, LaneY(event.from) + (end.y > LaneY(event.from) ? 30 : -30)};
  }

  // --- Shapes ---

  void DrawRect(int64_t x, int64_t y, int64_t width, int64_t height, std::string_view attributes) {
    ConcatTo(&body_, R"(<rect x=")", x, R"(" y=")", y, R"(" width=")", std::max<int64_t>(width, 1),
             R"(" height=")", height, "\"", attributes, "/>\n");
  }
  void DrawPath(std::string_view path, std::string_view colour, std::string_view attributes) {
    ConcatTo(&body_, R"(<path d=")", path, R"(" fill="none")", ColourAttribute("stroke", colour),
             " ", attributes, "/>\n");
  }

  // --- Parts of the picture ---

  std::string SvgHeader() const {
    const std::string_view css = kPageCss;
    // The colours, for light and dark, are those of the page.
    const std::string_view colours = css.substr(0, css.find("* { box-sizing"));
    return Concat(
        R"(<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 )", width_, " ",
        diagram_bottom_ + 44,
        R"(" font-family="ui-monospace, DejaVu Sans Mono, monospace" font-size="11.6">)",
        "\n<style>", colours, "text { white-space: pre; }</style>\n",
        R"(<defs><marker id="head" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="9" )",
        R"(markerHeight="9" orient="auto"><path d="M0 1 8 4 0 7z" fill="context-stroke"/>)",
        R"(</marker><pattern id="hatch" width="6" height="6" )",
        R"x(patternUnits="userSpaceOnUse"><path d="M0 6 6 0" stroke="var(--fault)"/>)x",
        "</pattern></defs>\n", R"x(<rect width="100%" height="100%" fill="var(--paper)"/>)x", "\n");
  }

  void DrawLaneName(int64_t lane) {
    const std::string name = NameOf(lane);
    labels_.TryPlace(name, {"ink", true}, {{gutter_width_ - 14 - TextWidth(name), LaneY(lane)}});
  }

  void DrawTerms(int64_t lane) {
    const NodeState* previous = nullptr;
    for (const NodeState& state : run_.node_states) {
      if (state.lane != lane) continue;
      const bool is_unchanged = previous != nullptr && previous->term == state.term &&
                                previous->is_leader == state.is_leader;
      if (is_unchanged) continue;
      if (previous != nullptr) DrawTerm(*previous, state.time_us);
      previous = &state;
    }
    if (previous != nullptr) DrawTerm(*previous, kNone);
  }

  void DrawTerm(const NodeState& state, int64_t until_us) {
    const int64_t y = LaneY(state.lane);
    const int64_t x = XOf(state.time_us);
    const int64_t width = EndXOf(until_us) - x;
    if (state.term == 0 || width <= 0) return;
    DrawRect(x, y - 6, width, 12, ColourAttribute("fill", Concat("term", state.term % 4)));
    if (state.is_leader) DrawRect(x, y - 2, width, 4, ColourAttribute("fill", "ink"));
    const std::string text = Concat(state.is_leader ? "leads term " : "term ", state.term);
    labels_.TryPlace(text, {state.is_leader ? "ink" : "faint"},
                     PositionsBetween(x, x + width, y - 17, text));
  }

  // Returns candidate positions at height `y` for a label that must fit between `left` and `right`.
  static std::vector<Point> PositionsBetween(int64_t left, int64_t right, int64_t y,
                                             std::string_view text) {
    std::vector<Point> positions;
    const int64_t max_x = right - TextWidth(text);
    for (int64_t x = left + 6; x < max_x; x += 12) positions.push_back({x, y});
    return positions;
  }

  void DrawIndexCurves() {
    uint64_t min_index = UINT64_MAX;
    uint64_t max_index = 0;
    for (const NodeState& state : run_.node_states) {
      if (state.commit_index != 0) min_index = std::min(min_index, state.commit_index);
      if (state.applied_index != 0) min_index = std::min(min_index, state.applied_index);
      max_index = std::max({max_index, state.commit_index, state.applied_index});
    }
    if (max_index < min_index) return;
    for (const auto& [lane, top] : top_by_lane_) {
      if (!IsNode(lane)) continue;
      const int64_t baseline_y = top + kNodeHeight - 6;
      const auto y_of_index = [=](uint64_t index) {
        if (index == 0) return baseline_y;
        return baseline_y - 3 -
               static_cast<int64_t>((index - min_index) * uint64_t{kCurveHeight} /
                                    std::max<uint64_t>(max_index - min_index, 1));
      };
      // Draw the commit index as a filled area, because a curve could be mistaken for the node's
      // own horizontal line.
      if (const std::string path = StepPath(lane, &NodeState::commit_index, y_of_index);
          !path.empty()) {
        ConcatTo(&body_, R"(<path d=")", path, "V", baseline_y, "z\"",
                 ColourAttribute("fill", "committed"), "/>\n");
      }
      if (const std::string path = StepPath(lane, &NodeState::applied_index, y_of_index);
          !path.empty()) {
        DrawPath(path, "applied", R"(stroke-dasharray="2 3")");
      }
    }
  }

  template <typename Height>
  std::string StepPath(int64_t lane, uint64_t NodeState::* index, const Height& y_of_index) const {
    std::string path;
    for (const NodeState& state : run_.node_states) {
      if (state.lane != lane || (path.empty() && state.*index == 0)) continue;
      if (path.empty()) path = Concat("M", XOf(state.time_us), " ", y_of_index(0));
      ConcatTo(&path, "H", XOf(state.time_us), "V", y_of_index(state.*index));
    }
    return path.empty() ? path : Concat(path, "H", EndXOf(kNone));
  }

  void DrawBand(const FaultBand& band) {
    if (band.lane != kNone && !top_by_lane_.contains(band.lane)) return;
    const int64_t x = XOf(band.from_us);
    const int64_t end_x = EndXOf(band.to_us);
    const int64_t y = band.lane == kNone ? diagram_top_ - 6 : LaneY(band.lane);
    const int64_t half_height = band.lane == kNone ? 7 : 26;
    const std::string_view opacity = band.text == "down" ? "0.7" : "0.35";
    DrawRect(x, y - half_height, end_x - x, 2 * half_height,
             Concat(R"x( fill="url(#hatch)" opacity=")x", opacity, "\""));
    const int64_t label_y = band.lane == kNone ? y : y + 17;
    labels_.TryPlace(
        band.text, {"fault", true},
        PositionsBetween(x, std::max(end_x, x + TextWidth(band.text) + 20), label_y, band.text));
  }

  void ReserveEventArea(const Event& event) {
    if (event.to == kNone) labels_.Reserve({XOf(event.time_us) - 5, diagram_top_ + 1}, 10, 10);
    if (!HasArrow(event)) return;
    const Point end = ArrowEndOf(event);
    labels_.AddArrow({XOf(event.sent_us), LaneY(event.from)}, end);
    const int64_t height_above = event.is_lost || LaneY(event.from) < end.y ? 8 : 0;
    labels_.Reserve({end.x - 3, end.y - height_above}, 6, event.is_lost ? 16 : 8);
  }

  void DrawAnnotation(const Event& event) {
    if (event.kind == "log" || (event.to != kNone && !top_by_lane_.contains(event.to))) return;
    const int64_t x = XOf(event.time_us);
    const int64_t y = event.to == kNone ? diagram_top_ + 6 : LaneY(event.to);
    DrawPath(Concat("M", x, " ", y - 5, "l5 5-5 5-5-5z"), "log", "");
    if (event.kind == "border") {
      DrawPath(Concat("M", x, " ", diagram_top_, "V", diagram_bottom_), "ink",
               R"(stroke-width="2")");
    }
    const int64_t label_y = event.to == kNone ? y : y - 17;
    labels_.TryPlace(
        event.text, {"log", event.kind == "border"},
        {{x + 9, label_y}, {x - 9 - TextWidth(event.text), label_y}, {x + 9, label_y - 14}});
  }

  void DrawMessage(const Event& event, std::string_view colour) {
    if (!HasArrow(event)) return;
    const Point from = {XOf(event.sent_us), LaneY(event.from)};
    const Point to = ArrowEndOf(event);
    DrawPath(Concat("M", from.x, " ", from.y, "L", to.x, " ", to.y), colour,
             event.is_lost ? "" : R"x(marker-end="url(#head)")x");
    if (event.is_lost) {
      DrawPath(Concat("M", to.x - 4, " ", to.y - 4, "l8 8m0-8-8 8"), "wrong",
               R"(stroke-width="2")");
    }
    if (events_.size() > kMaxLabelledEvents) return;
    std::vector<Point> positions;
    const int64_t gap = 6 + 7 * std::abs(to.x - from.x) / std::abs(to.y - from.y);
    for (const int64_t tenths : {5, 4, 6, 3, 7, 2, 8}) {
      const int64_t y = from.y + (to.y - from.y) * tenths / 10;
      const bool is_on_lane_line = std::ranges::any_of(
          top_by_lane_, [&](const auto& lane) { return std::abs(LaneY(lane.first) - y) < 14; });
      const int64_t x = from.x + (to.x - from.x) * tenths / 10;
      if (!is_on_lane_line) {
        positions.insert(positions.end(), {{x + gap, y}, {x - gap - TextWidth(event.kind), y}});
      }
    }
    labels_.TryPlace(event.kind, {.colour = colour, .must_not_hide_arrow = true}, positions);
  }

  static std::string_view BackgroundOf(const Operation& op) {
    return op.is_wrong ? "wrong-ground" : op.is_write ? "write-ground" : "read-ground";
  }

  void DrawOperation(const Operation& op) {
    if (!top_by_lane_.contains(op.lane)) return;
    const int64_t x = XOf(op.invoked_us);
    DrawRect(x, BoxTop(op), std::max<int64_t>(EndXOf(op.returned_us) - x, 3), 20,
             Concat(ColourAttribute("fill", BackgroundOf(op)),
                    ColourAttribute("stroke", op.is_wrong   ? "wrong"
                                              : op.is_write ? "write"
                                                            : "read"),
                    op.outcome == Operation::Outcome::kOk ? "" : R"( stroke-dasharray="3 3")"));
  }

  // Writes the request and reply in the operation's box if they fit. Otherwise writes only the
  // request there, or both below the box if even that does not fit or the reply is wrong.
  void LabelOperation(const Operation& op) {
    if (!top_by_lane_.contains(op.lane)) return;
    const int64_t x = XOf(op.invoked_us);
    const int64_t y = BoxTop(op) + 10;
    const auto place_below = [&](std::string_view text, const SvgLabels::Style& style) {
      const int64_t left = std::min(x + 6, width_ - 4 - TextWidth(text));
      return labels_.TryPlace(text, style, {{left, y + 19}, {left, y + 33}});
    };
    const auto place_inside = [&](std::string_view text) {
      return TextWidth(text) + 10 <= EndXOf(op.returned_us) - x &&
             labels_.TryPlace(text, {"ink", false, BackgroundOf(op)}, {{x + 6, y}});
    };
    const std::string label = OperationLabel(op);
    if (!place_inside(label) && (op.is_wrong || !place_inside(op.request_text))) {
      place_below(label, {"ink"});
    }
    if (const std::string stale_text = DescribeStaleIndex(op); !stale_text.empty()) {
      place_below(Concat("✖ ", stale_text), {"wrong", true});
    }
  }

  // Draws the path of one session's token: the first session with a wrong operation, or else the
  // first session.
  void DrawSessionToken() {
    int64_t session_lane = kNone;
    for (const Operation& op : run_.operations) {
      if (session_lane == kNone || op.is_wrong) session_lane = op.lane;
      if (op.is_wrong) break;
    }
    if (session_lane == kNone) return;
    int64_t first_use_us = INT64_MAX;
    for (const Operation& op : run_.operations) {
      if (op.lane != session_lane) continue;
      if (op.min_index != 0) first_use_us = std::min(first_use_us, op.invoked_us);
      if (op.reply_index != 0 && op.returned_us != kNone) {
        first_use_us = std::min(first_use_us, op.returned_us);
      }
      DrawTokenUse(op);
    }
    if (first_use_us == INT64_MAX) return;
    DrawPath(Concat("M", XOf(first_use_us), " ", LaneY(session_lane), "H", width_), "token",
             R"(stroke-width="3")");
  }

  // If `op` demands a log index, draws the session token's line from the client to the node. Also
  // labels the token that a write returns.
  void DrawTokenUse(const Operation& op) {
    const int64_t y = LaneY(op.lane);
    if (op.min_index != 0) {
      const int64_t x = XOf(op.invoked_us);
      const int64_t node_y = op.node == kNone ? y - 8 : LaneY(op.node);
      DrawPath(Concat("M", x, " ", y, "V", node_y), "token", R"(stroke-width="6" opacity="0.3")");
      labels_.TryPlace(Concat("≥ ", op.min_index), {"token", true},
                       {{x + 7, op.node == kNone ? y - 10 : node_y + 17}});
    }
    if (op.is_write && op.reply_index != 0 && op.returned_us != kNone) {
      const std::string text = Concat("token ", op.reply_index);
      const int64_t x = XOf(op.returned_us);
      labels_.TryPlace(text, {"token", true}, {{x + 7, y - 10}, {x - 7 - TextWidth(text), y - 10}});
    }
  }

  void DrawTimeAxis() {
    for (const TimeScale::Span& idle_span : time_scale_.IdleSpans()) {
      const int64_t left = XOf(idle_span.from_us);
      const int64_t right = XOf(idle_span.to_us);
      const int64_t half_width = std::min<int64_t>(6, (right - left) / 4);
      DrawRect((left + right) / 2 - half_width, diagram_top_, 2 * half_width,
               diagram_bottom_ - diagram_top_, ColourAttribute("fill", "fold"));
      const std::string text =
          Concat("+", (idle_span.to_us - idle_span.from_us + 500) / 1000, " ms");
      labels_.TryPlace(text, {"faint"},
                       {{(left + right - TextWidth(text)) / 2, diagram_bottom_ + 12}});
    }
    int64_t next_label_x = 0;
    for (const int64_t time_us : time_scale_.times_us()) {
      const int64_t x = XOf(time_us);
      const std::string text =
          run_.has_times ? FormatMillis(time_us) : Concat("step ", time_us / 1000);
      if (x < next_label_x || !labels_.TryPlace(text, {"faint"}, {{x + 4, diagram_bottom_ + 30}})) {
        continue;
      }
      DrawPath(Concat("M", x, " ", diagram_bottom_ + 22, "v14"), "faint", "");
      next_label_x = x + 130;
    }
  }

  const Run& run_;
  const std::vector<int64_t> row_by_operation_ = AssignOperationRows(run_);
  const std::vector<DrawnEvent> events_;
  const TimeScale time_scale_;
  const int64_t width_ = std::clamp<int64_t>(std::llround(time_scale_.width()) + 2 * kRightMargin,
                                             kMinWidth, kMaxWidth);
  SvgLabels labels_{width_};
  int64_t gutter_width_ = 0;
  int64_t next_y_ = 0;
  int64_t diagram_top_ = 0;
  int64_t diagram_bottom_ = 0;
  std::map<int64_t, int64_t> top_by_lane_;  // only the lanes that are drawn
  std::string body_;
};

}  // namespace

std::string RenderSvg(const Run& run) { return SvgRenderer(run).Draw(); }

}  // namespace tidemark::report
