#include "harness/report/svg.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/text/xml_text.h"
#include "harness/report/page_files.h"
#include "harness/report/words.h"

namespace tidemark::report {
namespace {

constexpr int64_t kWidth = 1200;
constexpr int64_t kGutter = 110;
constexpr int64_t kNodeHeight = 84;
constexpr int64_t kSessionHeight = 40;
constexpr int64_t kCurveHeight = 32;
constexpr int64_t kLineHeight = 17;
constexpr size_t kMostSessions = 16;
constexpr size_t kMostLabels = 50;  // with more messages than this, their types are not written

std::string_view ColourOf(const Run& run, const Event& event) {
  const auto is_node = [&run](int64_t lane) {
    return run.lanes[static_cast<size_t>(lane)].is_node;
  };
  if (!is_node(event.from) || !is_node(event.to)) return "write";
  if (event.kind.find("vote") != event.kind.npos) return "vote";
  const bool replicates = event.kind.starts_with("append_") || event.kind == "commit_notice";
  return replicates ? "replication" : "read";
}

// Returns an attribute with one of the page's colours, for example ` fill="var(--ink)"`.
std::string Paint(std::string_view attribute, std::string_view colour) {
  return Concat(" ", attribute, "=\"var(--", colour, ")\"");
}

class SvgDrawer {
 public:
  explicit SvgDrawer(const Run& run) : run_(run) {
    from_ = run.end_us();
    for (const Event& event : run.events) from_ = std::min(from_, event.sent_us);
    for (const Operation& op : run.operations) from_ = std::min(from_, op.invoked_us);
    to_ = std::max(run.end_us(), from_ + 1);
    PlaceLanes();
  }

  std::string Draw() {
    for (size_t lane = 0; lane < run_.lanes.size(); ++lane) Terms(static_cast<int64_t>(lane));
    Curves();
    for (const Band& band : run_.bands) DrawBand(band);
    for (const auto& [lane, top] : tops_) Name(lane, top);
    for (const Event& event : run_.events) DrawEvent(event);
    for (const Operation& operation : run_.operations) DrawOperation(operation);
    Thread();
    Axis();
    return Concat(Head(), body_, "</svg>\n");
  }

 private:
  // --- Places ---

  void PlaceLanes() {
    y_ = 12;
    Line(run_.title.empty() ? run_.source : run_.title, "ink", true);
    for (const Problem& problem : run_.problems) {
      Line(Concat("✖ ", problem.check, ": ", problem.text), "wrong", true);
    }
    if (!run_.left_out.empty()) Line(run_.left_out, "faint", false);
    y_ += 12;
    top_ = y_;
    std::set<int64_t> busy;
    for (const Operation& op : run_.operations) {
      if (op.wrong) busy.insert(op.lane);
    }
    for (const Operation& op : run_.operations) {
      if (busy.size() < kMostSessions) busy.insert(op.lane);
    }
    for (size_t i = 0; i < run_.lanes.size(); ++i) {
      const auto lane = static_cast<int64_t>(i);
      if (!run_.lanes[i].is_node && !busy.contains(lane)) continue;
      tops_[lane] = y_;
      y_ += run_.lanes[i].is_node ? kNodeHeight : kSessionHeight;
    }
    bottom_ = y_;
  }

  void Line(std::string_view text, std::string_view colour, bool bold) {
    y_ += kLineHeight;
    Write(10, y_ - 4, Shortened(text, 170), colour, bold);
  }

  int64_t X(int64_t us) const {
    return kGutter + (std::clamp(us, from_, to_) - from_) * (kWidth - kGutter - 70) / (to_ - from_);
  }
  bool IsNode(int64_t lane) const { return run_.lanes[static_cast<size_t>(lane)].is_node; }
  // Where messages begin and end.
  int64_t Wire(int64_t lane) const { return tops_.at(lane) + (IsNode(lane) ? 30 : 6); }

  // --- Shapes ---

  void Write(int64_t x, int64_t y, std::string_view text, std::string_view colour, bool bold) {
    ConcatTo(&body_, R"(<text x=")", x, R"(" y=")", y, "\"", Paint("fill", colour),
             bold ? R"( font-weight="bold")" : "", ">", XmlText(text), "</text>\n");
  }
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
        R"(<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 )", kWidth, " ", bottom_ + 30,
        R"(" font-family="system-ui, DejaVu Sans, sans-serif" )", "font-size=\"12\">\n<style>",
        colours, "text { paint-order: stroke; stroke: var(--paper); stroke-width: 3px; }</style>\n",
        R"(<defs><marker id="head" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" )",
        R"(markerHeight="7" orient="auto"><path d="M0 1 8 4 0 7z" fill="context-stroke"/>)",
        R"(</marker><pattern id="hatch" width="6" height="6" )",
        R"x(patternUnits="userSpaceOnUse"><path d="M0 6 6 0" stroke="var(--fault)"/>)x",
        "</pattern></defs>\n", R"x(<rect width="100%" height="100%" fill="var(--paper)"/>)x", "\n");
  }

  void Name(int64_t lane, int64_t top) {
    Write(10, top + 18, run_.lanes[static_cast<size_t>(lane)].name, "ink", true);
    const int64_t wire = IsNode(lane) ? Wire(lane) : top;
    Path(Concat("M", IsNode(lane) ? kGutter : 0, " ", wire, "H", kWidth), "line", "");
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
    if (before != nullptr) Term(*before, to_);
  }

  void Term(const State& state, int64_t until_us) {
    if (state.term == 0 || until_us < from_) return;
    const int64_t top = tops_.at(state.lane);
    const int64_t x = X(state.at_us);
    const int64_t width = X(until_us) - x;
    Box(x, top, width, kNodeHeight, Paint("fill", Concat("term", state.term % 4)));
    if (state.leads) Box(x, top, width, 4, Paint("fill", "ink"));
    if (width < 80) return;
    Write(x + 4, top + 17, Concat(state.leads ? "leads term " : "term ", state.term),
          state.leads ? "ink" : "faint", false);
  }

  void Curves() {
    uint64_t least = UINT64_MAX;
    uint64_t most = 0;
    for (const State& state : run_.states) {
      if (state.commit != 0) least = std::min(least, state.commit);
      if (state.applied != 0) least = std::min(least, state.applied);
      most = std::max({most, state.commit, state.applied});
    }
    if (most < least) return;
    for (const auto& [lane, top] : tops_) {
      if (!IsNode(lane)) continue;
      const int64_t base = top + kNodeHeight - 3;
      const auto y = [=](uint64_t index) {
        return base - static_cast<int64_t>((index - least) * uint64_t{kCurveHeight} /
                                           std::max<uint64_t>(most - least, 1));
      };
      Curve(lane, &State::commit, y, "commit", "");
      Curve(lane, &State::applied, y, "applied", R"(stroke-dasharray="4 3")");
    }
  }

  template <typename Height>
  void Curve(int64_t lane, uint64_t State::*index, const Height& y, std::string_view colour,
             std::string_view rest) {
    std::string path;
    for (const State& state : run_.states) {
      if (state.lane != lane || state.*index == 0) continue;
      ConcatTo(&path, path.empty() ? "M" : "H", X(state.at_us), path.empty() ? " " : "V",
               y(state.*index));
    }
    if (!path.empty()) Path(Concat(path, "H", X(to_)), colour, rest);
  }

  void DrawBand(const Band& band) {
    const int64_t x = X(band.from_us);
    const int64_t width = X(band.to_us == kNone ? to_ : band.to_us) - x;
    const int64_t height = band.lane == kNone ? 14 : kNodeHeight;
    const int64_t top = band.lane == kNone ? top_ - height : tops_.at(band.lane);
    const std::string_view opacity = band.text == "down" ? "0.8" : "0.35";
    Box(x, top, width, height, Concat(R"x( fill="url(#hatch)" opacity=")x", opacity, "\""));
    if (width > 14) Write(x + 4, top + height - 4, band.text, "fault", true);
  }

  void DrawEvent(const Event& event) {
    if (event.from == event.to || !tops_.contains(event.from) || !tops_.contains(event.to)) return;
    const std::string_view colour = ColourOf(run_, event);
    const int64_t x1 = X(event.sent_us);
    const int64_t y1 = Wire(event.from);
    int64_t x2 = X(event.at_us);
    int64_t y2 = Wire(event.to);
    if (event.lost) {
      x2 = (2 * x1 + x2) / 3;
      y2 = (2 * y1 + y2) / 3;
      Write(x2 - 5, y2 + 4, "✖", "wrong", true);
    }
    Path(Concat("M", x1, " ", y1, "L", x2, " ", y2), colour,
         event.lost ? "" : R"x(marker-end="url(#head)")x");
    if (run_.events.size() > kMostLabels) return;
    Write((x1 + x2) / 2 + 5, (y1 + y2) / 2 + 4, event.kind, colour, false);
  }

  void DrawOperation(const Operation& operation) {
    if (!tops_.contains(operation.lane)) return;
    const std::string_view colour = operation.wrong ? "wrong" : operation.writes ? "write" : "read";
    const int64_t x = X(operation.invoked_us);
    const int64_t end = X(operation.returned_us == kNone ? to_ : operation.returned_us);
    const int64_t top = tops_.at(operation.lane) + 6;
    const bool ok = operation.outcome == Operation::Outcome::kOk;
    Box(x, top, std::max<int64_t>(end - x, 3), 20,
        Concat(R"( fill-opacity="0.2")", Paint("fill", colour), Paint("stroke", colour),
               ok ? "" : R"( stroke-dasharray="3 3")"));
    std::string text = operation.asked;
    if (!operation.answered.empty()) ConcatTo(&text, " → ", operation.answered);
    const std::string old = TooOld(operation);
    if (!old.empty()) ConcatTo(&text, "  ✖ ", old);
    const bool fits = static_cast<int64_t>(text.size()) * 7 < end - x;
    if (fits || operation.wrong || run_.operations.size() < 12) {
      Write(x + 4, top + 14, text, operation.wrong ? "wrong" : "ink", operation.wrong);
    }
  }

  // The token of the first session that a violation names, or else of the first session.
  void Thread() {
    int64_t session = kNone;
    for (const Operation& op : run_.operations) {
      if (session == kNone || op.wrong) session = op.lane;
      if (op.wrong) break;
    }
    if (session == kNone) return;
    const int64_t y = tops_.at(session) + kSessionHeight - 6;
    int64_t begin = to_;
    for (const Operation& op : run_.operations) {
      if (op.lane != session) continue;
      if (op.need != 0) begin = std::min(begin, op.invoked_us);
      if (op.index != 0 && op.returned_us != kNone) begin = std::min(begin, op.returned_us);
    }
    if (begin == to_) return;
    Path(Concat("M", X(begin), " ", y, "H", X(to_)), "token", R"(stroke-width="2.5")");
    for (const Operation& op : run_.operations) {
      if (op.lane == session) Stitch(op, y);
    }
  }

  // Draws the thread from the session to the node that is asked, and names a new token.
  void Stitch(const Operation& op, int64_t y) {
    if (op.need != 0) {
      const int64_t x = X(op.invoked_us);
      const int64_t top = op.node == kNone ? y - 8 : Wire(op.node);
      Path(Concat("M", x, " ", y, "V", top), "token", R"(stroke-width="2.5")");
      Write(x + 6, top - 6, Concat("≥ ", op.need), "token", true);
    }
    if (op.writes && op.index != 0 && op.returned_us != kNone) {
      Write(X(op.returned_us) + 4, y + 4, Concat("token ", op.index), "token", true);
    }
  }

  void Axis() {
    constexpr int64_t kTicks = 8;
    for (int64_t i = 0; i <= kTicks; ++i) {
      const int64_t us = from_ + (to_ - from_) * i / kTicks;
      const int64_t tenths = us / 100;
      Write(X(us), bottom_ + 18,
            run_.has_times ? Concat(tenths / 10, ".", tenths % 10, " ms") : Concat(us / 1000),
            "faint", false);
    }
  }

  const Run& run_;
  int64_t from_ = 0;
  int64_t to_ = 1;
  int64_t y_ = 0;
  int64_t top_ = 0;
  int64_t bottom_ = 0;
  std::map<int64_t, int64_t> tops_;  // of the lanes that are drawn
  std::string body_;
};

}  // namespace

std::string Svg(const Run& run) { return SvgDrawer(run).Draw(); }

}  // namespace tidemark::report
