#include "harness/report/svg_labels.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/text/one_line.h"
#include "common/text/xml_text.h"

namespace tidemark::report {

int64_t TextWidth(std::string_view text) {
  int64_t letter_count = 0;
  for (const char c : OneLine(text)) {
    // From U+3000 on, most characters are twice as wide.
    if (!IsContinuationByte(c)) letter_count += static_cast<unsigned char>(c) >= 0xe3 ? 2 : 1;
  }
  return letter_count * kLetterWidth;
}

void SvgLabels::Reserve(Point corner, int64_t width, int64_t height) {
  occupied_areas_.push_back({corner.x, corner.y, corner.x + width, corner.y + height});
}

bool SvgLabels::IsFree(const Area& area) const {
  if (area.left < 0 || area.right > image_width_) return false;
  return std::ranges::none_of(occupied_areas_, [&area](const Area& other) {
    return area.left < other.right && other.left < area.right && area.top < other.bottom &&
           other.top < area.bottom;
  });
}

bool SvgLabels::HidesArrow(const Area& area) const {
  return std::ranges::any_of(arrows_, [&area](const auto& arrow) {
    const Point from = arrow.first;
    const Point to = arrow.second;
    const int64_t top = std::max(area.top, std::min(from.y, to.y));
    const int64_t bottom = std::min(area.bottom, std::max(from.y, to.y));
    if (top >= bottom) return false;
    const auto x = [&](int64_t y) {
      return from.x + (to.x - from.x) * (y - from.y) / (to.y - from.y);
    };
    return std::max(x(top), x(bottom)) >= area.left && std::min(x(top), x(bottom)) <= area.right;
  });
}

bool SvgLabels::TryPlace(std::string_view text, const Style& style,
                         const std::vector<Point>& positions) {
  const int64_t width = TextWidth(text);
  for (const auto& [x, y] : positions) {
    const Area area = {x - 2, y - 7, x + width + 2, y + 7};
    if (!IsFree(area) || (style.must_not_hide_arrow && HidesArrow(area))) continue;
    occupied_areas_.push_back(area);
    ConcatTo(&svg_, R"(<rect x=")", area.left, R"(" y=")", area.top, R"(" width=")", width + 4,
             R"(" height="14" fill="var(--)", style.background, ")\"/>");
    ConcatTo(&svg_, R"(<text x=")", x, R"(" y=")", y + 4, R"(" textLength=")", width,
             R"(" fill="var(--)", style.colour, ")\"",
             style.is_bold ? R"( font-weight="bold")" : "", ">", XmlText(OneLine(text)),
             "</text>\n");
    return true;
  }
  return false;
}

}  // namespace tidemark::report
