#include "client_cli/output/progress_bar.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {

void ProgressBar::Show(uint64_t done, std::string_view text, Time now) {
  constexpr uint64_t kWidth = 25;
  if (!shown_ || now < next_) return;
  next_ = now + Duration::Millis(100);
  std::string bar;
  if (total_ > 0) {
    const uint64_t percent = std::min(done, total_) * 100 / total_;
    const uint64_t full = percent * kWidth / 100;
    bar = Concat("[", std::string(full, '#'), std::string(kWidth - full, '.'), "] ", percent, "% ");
  }
  std::fprintf(stderr, "\r%s%s\033[K", bar.c_str(), OneLine(text).c_str());
  drawn_ = true;
}

void ProgressBar::Erase() {
  if (std::exchange(drawn_, false)) std::fputs("\r\033[K", stderr);
}

}  // namespace tidemark::cli
