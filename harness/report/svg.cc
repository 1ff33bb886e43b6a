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
constexpr size_t kMaxLabels = 100;  // with more events than this, message types are not labelled
constexpr size_t kMaxName = 30;

std::string_view ColourOf(Group group) {
  switch (group) {
    case Group::kClients:
      return "write";
    case Group::kReplication:
    case Group::kHeartbeats:
      return "replication";
    case Group::kElections:
      return "vote";
    case Group::kForwarded:
      return "read";
    case Group::kOther:
      return "other";
    case Group::kWords:
      return "log";
  }
  return "ink";
}

// Returns an attribute with one of the page's colours, for example ` fill="var(--ink)"`.
std::string Paint(std::string_view attribute, std::string_view colour) {
  return Concat(" ", attribute, "=\"var(--", colour, ")\"");
}

std::string WordsOf(const Operation& op) {
  if (op.answered.empty()) return op.asked;
  const std::string& label = op.service.label;
  return Concat(op.asked, " → ", op.answered, label.empty() ? "" : Concat(" (", label, ")"));
}

struct Drawn {
  const Event* event;
  Group group;
};

// Returns the events to draw. Omits heartbeats, unless there is nothing else.
std::vector<Drawn> EventsToDraw(const Run& run) {
  const std::vector<Group> groups = GroupsOf(run);
  std::vector<Drawn> drawn;
  for (size_t i = 0; i < groups.size(); ++i) drawn.push_back({&run.events[i], groups[i]});
  const auto beats = [](const Drawn& one) { return one.group == Group::kHeartbeats; };
  if (!std::all_of(drawn.begin(), drawn.end(), beats)) std::erase_if(drawn, beats);
  return drawn;
}

Timeline TimelineOf(const Run& run, const std::vector<Drawn>& events) {
  std::vector<int64_t> moments = {run.end_us()};
  for (const Drawn& one : events) {
    moments.insert(moments.end(), {one.event->sent_us, one.event->at_us});
  }
  std::vector<Timeline::Span> spans;
  for (const Operation& op : run.operations) {
    const int64_t width =
        std::min<int64_t>(TextWidth(WordsOf(op)) + 16, op.service.label.empty() ? 240 : 360);
    spans.push_back({op.invoked_us, op.returned_us == kNone ? run.end_us() : op.returned_us,
                     static_cast<double>(width)});
  }
  return {std::move(moments), spans};
}

class SvgRenderer {
 public:
  explicit SvgRenderer(const Run& run)
      : run_(run), events_(EventsToDraw(run)), timeline_(TimelineOf(run, events_)) {
    PlaceLanes();
  }

  // Returns the SVG. Labels are added in order of priority, because earlier ones get the better
  // positions.
  std::string Draw() {
    Axis();
    for (const auto& [lane, top] : tops_) Name(lane);
    for (const Drawn& one : events_) Reserve(*one.event);
    for (const bool wrong : {true, false}) {
      for (const Operation& op : run_.operations) {
        if (op.wrong == wrong) NameOperation(op);
      }
    }
    for (const Band& band : run_.bands) DrawBand(band);
    for (const auto& [lane, top] : tops_) Terms(lane);
    Curves();
    for (const auto& [lane, top] : tops_) {
      Path(Concat("M", gutter_ - 8, " ", Wire(lane), "H", width_), "faint", "");
    }
    Thread();
    for (const Operation& operation : run_.operations) DrawOperation(operation);
    for (const Drawn& one : events_) {
      if (one.group == Group::kWords) DrawWords(*one.event);
    }
    for (const Drawn& one : events_) {
      if (one.group != Group::kWords) DrawMessage(*one.event, ColourOf(one.group));
    }
    return Concat(Head(), body_, labels_.svg(), "</svg>\n");
  }

 private:
  // --- Layout ---

  void PlaceLanes() {
    Paragraph(run_.title.empty() ? run_.source : run_.title, {"ink", true});
    for (const Problem& problem : run_.problems) {
      Paragraph(Concat("✖ ", problem.check, ": ", problem.text), {"wrong", true});
    }
    Paragraph(run_.left_out, {"faint"});
    if (const size_t hidden = run_.events.size() - events_.size(); hidden > 0) {
      Paragraph(Concat("Heartbeats are not drawn: ", Counted(hidden, "message"), "."), {"faint"});
    }
    y_ += 24;
    top_ = y_;
    std::set<int64_t> busy;
    for (const Operation& op : run_.operations) {
      if (op.wrong) busy.insert(op.lane);
    }
    for (const Operation& op : run_.operations) {
      if (busy.size() < kMaxSessions) busy.insert(op.lane);
    }
    std::vector<int64_t> last_rows(run_.lanes.size());
    for (const Operation& op : run_.operations) {
      int64_t& last = last_rows[static_cast<size_t>(op.lane)];
      last = std::max(last, RowOf(op));
    }
    for (size_t i = 0; i < run_.lanes.size(); ++i) {
      const auto lane = static_cast<int64_t>(i);
      if (!IsNode(lane) && !busy.contains(lane)) continue;
      tops_[lane] = y_;
      y_ += IsNode(lane) ? kNodeHeight : kSessionHeight + last_rows[i] * kRowHeight;
      gutter_ = std::max(gutter_, TextWidth(NameOf(lane)) + 28);
    }
    bottom_ = y_;
  }

  // Adds a paragraph above the diagram, wrapped at spaces where possible.
  void Paragraph(std::string_view text, const SvgLabels::Style& style) {
    while (!text.empty()) {
      size_t end = std::min(text.size(), static_cast<size_t>(width_ / kLetterWidth));
      const auto fits = [&] {
        return BoundaryAtOrAfter(text, end) == end && TextWidth(text.substr(0, end)) < width_ - 20;
      };
      while (end > 1 && !fits()) --end;
      const size_t space = text.rfind(' ', end - 1);
      if (end < text.size() && space != text.npos && space > end / 2) end = space + 1;
      y_ += kLineHeight;
      labels_.Add(text.substr(0, end), style, {{10, y_}});
      text.remove_prefix(end);
    }
  }

  int64_t X(int64_t us) const {
    const auto room = static_cast<double>(width_ - gutter_ - kRightMargin);
    return gutter_ + std::llround(timeline_.Place(us) * room / std::max(timeline_.width(), 1.0));
  }
  int64_t EndX(int64_t us) const { return us == kNone ? width_ - 10 : X(us); }
  bool IsNode(int64_t lane) const { return run_.lanes[static_cast<size_t>(lane)].is_node; }
  std::string NameOf(int64_t lane) const {
    return Shortened(run_.lanes[static_cast<size_t>(lane)].name, kMaxName);
  }
  // Returns the y of the lane's horizontal line, on which message arrows begin and end.
  int64_t Wire(int64_t lane) const { return tops_.at(lane) + (IsNode(lane) ? 36 : 12); }
  int64_t RowOf(const Operation& op) const {
    return rows_[static_cast<size_t>(&op - run_.operations.data())];
  }
  int64_t BoxTop(const Operation& op) const { return Wire(op.lane) + RowOf(op) * kRowHeight; }
  bool HasArrow(const Event& event) const {
    return event.from != event.to && tops_.contains(event.from) && tops_.contains(event.to);
  }
  // Returns the end point of a message's arrow.
  Point EndOf(const Event& event) const {
    const Point end = {X(event.at_us), Wire(event.to)};
    if (!event.lost) return end;
    return {X(event.sent_us) + 8, Wire(event.from) + (end.y > Wire(event.from) ? 30 : -30)};
  }

  // --- Shapes ---

  void Box(int64_t x, int64_t y, int64_t width, int64_t height, std::string_view rest) {
    ConcatTo(&body_, R"(<rect x=")", x, R"(" y=")", y, R"(" width=")", std::max<int64_t>(width, 1),
             R"(" height=")", height, "\"", rest, "/>\n");
  }
  void Path(std::string_view path, std::string_view colour, std::string_view rest) {
    ConcatTo(&body_, R"(<path d=")", path, R"(" fill="none")", Paint("stroke", colour), " ", rest,
             "/>\n");
  }

  // --- Parts of the picture ---

  std::string Head() const {
    const std::string_view css = kPageCss;
    // The colours, for light and dark, are those of the page.
    const std::string_view colours = css.substr(0, css.find("* { box-sizing"));
    return Concat(
        R"(<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 )", width_, " ", bottom_ + 44,
        R"(" font-family="ui-monospace, DejaVu Sans Mono, monospace" font-size="11.6">)",
        "\n<style>", colours, "text { white-space: pre; }</style>\n",
        R"(<defs><marker id="head" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="9" )",
        R"(markerHeight="9" orient="auto"><path d="M0 1 8 4 0 7z" fill="context-stroke"/>)",
        R"(</marker><pattern id="hatch" width="6" height="6" )",
        R"x(patternUnits="userSpaceOnUse"><path d="M0 6 6 0" stroke="var(--fault)"/>)x",
        "</pattern></defs>\n", R"x(<rect width="100%" height="100%" fill="var(--paper)"/>)x", "\n");
  }

  void Name(int64_t lane) {
    const std::string name = NameOf(lane);
    labels_.Add(name, {"ink", true}, {{gutter_ - 14 - TextWidth(name), Wire(lane)}});
  }

  void Terms(int64_t lane) {
    const State* before = nullptr;
    for (const State& state : run_.states) {
      if (state.lane != lane) continue;
      const bool same =
          before != nullptr && before->term == state.term && before->leads == state.leads;
      if (same) continue;
      if (before != nullptr) Term(*before, state.at_us);
      before = &state;
    }
    if (before != nullptr) Term(*before, kNone);
  }

  void Term(const State& state, int64_t until_us) {
    const int64_t y = Wire(state.lane);
    const int64_t x = X(state.at_us);
    const int64_t width = EndX(until_us) - x;
    if (state.term == 0 || width <= 0) return;
    Box(x, y - 6, width, 12, Paint("fill", Concat("term", state.term % 4)));
    if (state.leads) Box(x, y - 2, width, 4, Paint("fill", "ink"));
    const std::string text = Concat(state.leads ? "leads term " : "term ", state.term);
    labels_.Add(text, {state.leads ? "ink" : "faint"}, Along(x, x + width, y - 17, text));
  }

  // Returns candidate positions at height `y` for a label that must fit between `left` and `right`.
  static std::vector<Point> Along(int64_t left, int64_t right, int64_t y, std::string_view text) {
    std::vector<Point> places;
    const int64_t last = right - TextWidth(text);
    for (int64_t x = left + 6; x < last; x += 12) places.push_back({x, y});
    return places;
  }

  void Curves() {
    uint64_t min = UINT64_MAX;
    uint64_t max = 0;
    for (const State& state : run_.states) {
      if (state.commit != 0) min = std::min(min, state.commit);
      if (state.applied != 0) min = std::min(min, state.applied);
      max = std::max({max, state.commit, state.applied});
    }
    if (max < min) return;
    for (const auto& [lane, top] : tops_) {
      if (!IsNode(lane)) continue;
      const int64_t base = top + kNodeHeight - 6;
      const auto y = [=](uint64_t index) {
        if (index == 0) return base;
        return base - 3 -
               static_cast<int64_t>((index - min) * uint64_t{kCurveHeight} /
                                    std::max<uint64_t>(max - min, 1));
      };
      // Draw the commit index as a filled area, because a curve could be mistaken for the node's
      // own horizontal line.
      if (const std::string steps = Steps(lane, &State::commit, y); !steps.empty()) {
        ConcatTo(&body_, R"(<path d=")", steps, "V", base, "z\"", Paint("fill", "committed"),
                 "/>\n");
      }
      if (const std::string steps = Steps(lane, &State::applied, y); !steps.empty()) {
        Path(steps, "applied", R"(stroke-dasharray="2 3")");
      }
    }
  }

  template <typename Height>
  std::string Steps(int64_t lane, uint64_t State::*index, const Height& y) const {
    std::string path;
    for (const State& state : run_.states) {
      if (state.lane != lane || (path.empty() && state.*index == 0)) continue;
      if (path.empty()) path = Concat("M", X(state.at_us), " ", y(0));
      ConcatTo(&path, "H", X(state.at_us), "V", y(state.*index));
    }
    return path.empty() ? path : Concat(path, "H", EndX(kNone));
  }

  void DrawBand(const Band& band) {
    if (band.lane != kNone && !tops_.contains(band.lane)) return;
    const int64_t x = X(band.from_us);
    const int64_t end = EndX(band.to_us);
    const int64_t y = band.lane == kNone ? top_ - 6 : Wire(band.lane);
    const int64_t half = band.lane == kNone ? 7 : 26;
    const std::string_view opacity = band.text == "down" ? "0.7" : "0.35";
    Box(x, y - half, end - x, 2 * half,
        Concat(R"x( fill="url(#hatch)" opacity=")x", opacity, "\""));
    const int64_t row = band.lane == kNone ? y : y + 17;
    labels_.Add(band.text, {"fault", true},
                Along(x, std::max(end, x + TextWidth(band.text) + 20), row, band.text));
  }

  void Reserve(const Event& event) {
    if (event.to == kNone) labels_.Reserve({X(event.at_us) - 5, top_ + 1}, 10, 10);
    if (!HasArrow(event)) return;
    const Point end = EndOf(event);
    labels_.NoteArrow({X(event.sent_us), Wire(event.from)}, end);
    const int64_t above = event.lost || Wire(event.from) < end.y ? 8 : 0;
    labels_.Reserve({end.x - 3, end.y - above}, 6, event.lost ? 16 : 8);
  }

  void DrawWords(const Event& event) {
    if (event.kind == "log" || (event.to != kNone && !tops_.contains(event.to))) return;
    const int64_t x = X(event.at_us);
    const int64_t y = event.to == kNone ? top_ + 6 : Wire(event.to);
    Path(Concat("M", x, " ", y - 5, "l5 5-5 5-5-5z"), "log", "");
    if (event.kind == "border") {
      Path(Concat("M", x, " ", top_, "V", bottom_), "ink", R"(stroke-width="2")");
    }
    const int64_t row = event.to == kNone ? y : y - 17;
    labels_.Add(event.text, {"log", event.kind == "border"},
                {{x + 9, row}, {x - 9 - TextWidth(event.text), row}, {x + 9, row - 14}});
  }

  void DrawMessage(const Event& event, std::string_view colour) {
    if (!HasArrow(event)) return;
    const Point from = {X(event.sent_us), Wire(event.from)};
    const Point to = EndOf(event);
    Path(Concat("M", from.x, " ", from.y, "L", to.x, " ", to.y), colour,
         event.lost ? "" : R"x(marker-end="url(#head)")x");
    if (event.lost) {
      Path(Concat("M", to.x - 4, " ", to.y - 4, "l8 8m0-8-8 8"), "wrong", R"(stroke-width="2")");
    }
    if (events_.size() > kMaxLabels) return;
    std::vector<Point> places;
    const int64_t gap = 6 + 7 * std::abs(to.x - from.x) / std::abs(to.y - from.y);
    for (const int64_t tenths : {5, 4, 6, 3, 7, 2, 8}) {
      const int64_t y = from.y + (to.y - from.y) * tenths / 10;
      const bool on_wire = std::any_of(tops_.begin(), tops_.end(), [&](const auto& lane) {
        return std::abs(Wire(lane.first) - y) < 14;
      });
      const int64_t x = from.x + (to.x - from.x) * tenths / 10;
      if (!on_wire)
        places.insert(places.end(), {{x + gap, y}, {x - gap - TextWidth(event.kind), y}});
    }
    labels_.Add(event.kind, {.colour = colour, .yields = true}, places);
  }

  static std::string_view GroundOf(const Operation& op) {
    return op.wrong ? "wrong-ground" : op.writes ? "write-ground" : "read-ground";
  }

  void DrawOperation(const Operation& op) {
    if (!tops_.contains(op.lane)) return;
    const int64_t x = X(op.invoked_us);
    Box(x, BoxTop(op), std::max<int64_t>(EndX(op.returned_us) - x, 3), 20,
        Concat(Paint("fill", GroundOf(op)),
               Paint("stroke", op.wrong    ? "wrong"
                               : op.writes ? "write"
                                           : "read"),
               op.outcome == Operation::Outcome::kOk ? "" : R"( stroke-dasharray="3 3")"));
  }

  // Writes the request and reply in the operation's box if they fit. Otherwise writes only the
  // request there, or both below the box if even that does not fit or the reply is wrong.
  void NameOperation(const Operation& op) {
    if (!tops_.contains(op.lane)) return;
    const int64_t x = X(op.invoked_us);
    const int64_t y = BoxTop(op) + 10;
    const auto below = [&](std::string_view text, const SvgLabels::Style& style) {
      const int64_t left = std::min(x + 6, width_ - 4 - TextWidth(text));
      return labels_.Add(text, style, {{left, y + 19}, {left, y + 33}});
    };
    const auto inside = [&](std::string_view text) {
      return TextWidth(text) + 10 <= EndX(op.returned_us) - x &&
             labels_.Add(text, {"ink", false, GroundOf(op)}, {{x + 6, y}});
    };
    const std::string words = WordsOf(op);
    if (!inside(words) && (op.wrong || !inside(op.asked))) below(words, {"ink"});
    if (const std::string old = TooOld(op); !old.empty()) below(Concat("✖ ", old), {"wrong", true});
  }

  // Draws the path of one session's token: the first session with a wrong operation, or else the
  // first session.
  void Thread() {
    int64_t session = kNone;
    for (const Operation& op : run_.operations) {
      if (session == kNone || op.wrong) session = op.lane;
      if (op.wrong) break;
    }
    if (session == kNone) return;
    int64_t begin = INT64_MAX;
    for (const Operation& op : run_.operations) {
      if (op.lane != session) continue;
      if (op.need != 0) begin = std::min(begin, op.invoked_us);
      if (op.index != 0 && op.returned_us != kNone) begin = std::min(begin, op.returned_us);
      Stitch(op);
    }
    if (begin == INT64_MAX) return;
    Path(Concat("M", X(begin), " ", Wire(session), "H", width_), "token", R"(stroke-width="3")");
  }

  // If `op` demands a log index, draws the session token's line from the client to the node. Also
  // labels the token that a write returns.
  void Stitch(const Operation& op) {
    const int64_t y = Wire(op.lane);
    if (op.need != 0) {
      const int64_t x = X(op.invoked_us);
      const int64_t top = op.node == kNone ? y - 8 : Wire(op.node);
      Path(Concat("M", x, " ", y, "V", top), "token", R"(stroke-width="6" opacity="0.3")");
      labels_.Add(Concat("≥ ", op.need), {"token", true},
                  {{x + 7, op.node == kNone ? y - 10 : top + 17}});
    }
    if (op.writes && op.index != 0 && op.returned_us != kNone) {
      const std::string text = Concat("token ", op.index);
      const int64_t x = X(op.returned_us);
      labels_.Add(text, {"token", true}, {{x + 7, y - 10}, {x - 7 - TextWidth(text), y - 10}});
    }
  }

  void Axis() {
    for (const Timeline::Span& fold : timeline_.Folds()) {
      const int64_t left = X(fold.from_us);
      const int64_t right = X(fold.to_us);
      const int64_t half = std::min<int64_t>(6, (right - left) / 4);
      Box((left + right) / 2 - half, top_, 2 * half, bottom_ - top_, Paint("fill", "fold"));
      const std::string text = Concat("+", (fold.to_us - fold.from_us + 500) / 1000, " ms");
      labels_.Add(text, {"faint"}, {{(left + right - TextWidth(text)) / 2, bottom_ + 12}});
    }
    int64_t next = 0;
    for (const int64_t us : timeline_.moments()) {
      const int64_t x = X(us);
      const std::string text = run_.has_times ? MillisText(us) : Concat("step ", us / 1000);
      if (x < next || !labels_.Add(text, {"faint"}, {{x + 4, bottom_ + 30}})) continue;
      Path(Concat("M", x, " ", bottom_ + 22, "v14"), "faint", "");
      next = x + 130;
    }
  }

  const Run& run_;
  const std::vector<int64_t> rows_ = RowsOf(run_);
  const std::vector<Drawn> events_;
  const Timeline timeline_;
  const int64_t width_ =
      std::clamp<int64_t>(std::llround(timeline_.width()) + 2 * kRightMargin, kMinWidth, kMaxWidth);
  SvgLabels labels_{width_};
  int64_t gutter_ = 0;
  int64_t y_ = 0;
  int64_t top_ = 0;
  int64_t bottom_ = 0;
  std::map<int64_t, int64_t> tops_;  // the top y of each drawn lane
  std::string body_;
};

}  // namespace

std::string Svg(const Run& run) { return SvgRenderer(run).Draw(); }

}  // namespace tidemark::report
