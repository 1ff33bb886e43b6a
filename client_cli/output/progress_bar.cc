#include "client_cli/output/progress_bar.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {

void ProgressBar::Show(uint64_t completed_amount, std::string_view label, Time now) {
  constexpr uint64_t kWidth = 25;
  if (!is_enabled_ || now < next_draw_at_) return;
  next_draw_at_ = now + Duration::Millis(100);
  std::string bar;
  if (total_ > 0) {
    const uint64_t percent = std::min(completed_amount, total_) * 100 / total_;
    const uint64_t filled_cells = percent * kWidth / 100;
    bar = Concat("[", std::string(filled_cells, '#'), std::string(kWidth - filled_cells, '.'), "] ",
                 percent, "% ");
  }
  std::fprintf(stderr, "\r%s%s\033[K", bar.c_str(), OneLine(label).c_str());
  is_drawn_ = true;
}

void ProgressBar::Erase() {
  if (std::exchange(is_drawn_, false)) std::fputs("\r\033[K", stderr);
}

}  // namespace tidemark::cli
