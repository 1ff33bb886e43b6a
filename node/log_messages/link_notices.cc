#include "node/log_messages/link_notices.h"

#include <algorithm>

#include "common/base/concat.h"

namespace tidemark::log_messages {
namespace {

// A change must last this long to be logged, so that one late reply or one burst of reads causes no
// message.
constexpr Duration kDebounceTime = Duration::Millis(1'000);

}  // namespace

bool LinkNotices::DebouncedFlag::Update(Time now, bool observed) {
  differs_since = observed == value ? Time::Never() : std::min(differs_since, now);
  if (observed == value || now < differs_since + kDebounceTime) return false;
  *this = {.value = observed};
  return true;
}

std::vector<logging::Notice> LinkNotices::Update(const std::string& node, Time now,
                                                 const server::LinkStatus& status) {
  std::vector<logging::Notice> notices;
  if (has_backlog_.Update(now, status.has_backlog)) {
    notices.push_back({logging::Level::kInfo,
                       Concat(node, status.has_backlog ? " has" : " no longer has",
                              " a backlog on the link from ", remote_name_),
                       "backlog"});
  }
  if (!is_throttling_reads_.Update(now, status.throttled_read_count > 0)) return notices;
  if (is_throttling_reads_.value) {
    notices.push_back(
        {logging::Level::kWarning,
         Concat(node, " holds reads back, to limit the traffic on the link from ", remote_name_),
         "held reads"});
  } else {
    notices.push_back(
        {logging::Level::kInfo, Concat(node, " no longer holds reads back"), "held reads"});
  }
  return notices;
}

}  // namespace tidemark::log_messages
