// Places an image's labels so that none is clipped, covered or crossed by a line.
#ifndef TIDEMARK_HARNESS_REPORT_SVG_LABELS_H_
#define TIDEMARK_HARNESS_REPORT_SVG_LABELS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tidemark::report {

// Each character gets this width, whatever fonts the viewer has.
constexpr int64_t kLetterWidth = 7;

// Returns how wide UTF-8 text is drawn.
int64_t TextWidth(std::string_view text);

class SvgLabels {
 public:
  struct Point {
    int64_t x = 0;
    int64_t y = 0;
  };
  struct Style {
    std::string_view colour;
    bool is_bold = false;
    // Hides lines behind the text.
    std::string_view background = "paper";
    bool must_not_hide_arrow = false;  // omit the label rather than hide an arrow
  };

  explicit SvgLabels(int64_t width) : image_width_(width) {}

  // Reserves a rectangle that no label may overlap.
  void Reserve(Point corner, int64_t width, int64_t height);
  void AddArrow(Point from, Point to) { arrows_.emplace_back(from, to); }
  // Draws `text` at the first free position in `positions`. A position gives the middle of the
  // label's left edge. Returns false if no position is free.
  bool TryPlace(std::string_view text, const Style& style, const std::vector<Point>& positions);

  // Returns the labels' SVG elements, which must be drawn last.
  const std::string& svg() const { return svg_; }

 private:
  struct Area {
    int64_t left = 0;
    int64_t top = 0;
    int64_t right = 0;
    int64_t bottom = 0;
  };

  bool IsFree(const Area& area) const;
  bool HidesArrow(const Area& area) const;

  const int64_t image_width_;
  std::vector<Area> occupied_areas_;
  std::vector<std::pair<Point, Point>> arrows_;
  std::string svg_;
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_SVG_LABELS_H_
