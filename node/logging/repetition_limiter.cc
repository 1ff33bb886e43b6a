#include "node/logging/repetition_limiter.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::logging {

void Repetitions::Take(Time now, Notice notice, std::string_view kind,
                       std::vector<LoggedNotice>* logged) {
  if (now >= next_end_) PassDeadline(now, logged);
  Kind& of = KindFor(now, notice, kind);
  const size_t text = std::hash<std::string>()(notice.text);
  const bool known = std::find(of.texts.begin(), of.texts.end(), text) != of.texts.end();
  if (!known && !of.flooded && of.texts.size() < kMaxTexts) {
    of.texts.push_back(text);
    logged->push_back({std::move(notice), 0, {}});
    return;
  }
  ++of.held_back;
  of.last = std::move(notice);
  deadline_ = std::min(deadline_, of.since + kSpan);
}

Repetitions::Kind& Repetitions::KindFor(Time now, const Notice& notice, std::string_view kind) {
  std::string key(kind.empty() ? notice.text : kind);
  auto at = kinds_.find(key);
  if (at == kinds_.end() && kinds_.size() >= kMaxKinds) {
    key = "others";
    at = kinds_.find(key);
  }
  if (at != kinds_.end()) return at->second;
  next_end_ = std::min(next_end_, now + kSpan);
  return kinds_.emplace(std::move(key), Kind{now, {}, false, 0, {}}).first->second;
}

void Repetitions::PassDeadline(Time now, std::vector<LoggedNotice>* logged) {
  next_end_ = deadline_ = Time::Never();
  for (auto it = kinds_.begin(); it != kinds_.end();) {
    Kind& kind = it->second;
    const bool over = kind.since + kSpan <= now;
    if (over && kind.held_back == 0) {
      it = kinds_.erase(it);
      continue;
    }
    if (over) ReportSuppressed(now, &kind, logged);
    next_end_ = std::min(next_end_, kind.since + kSpan);
    if (kind.held_back > 0) deadline_ = std::min(deadline_, kind.since + kSpan);
    ++it;
  }
  TM_ASSERT(deadline_ >= next_end_);
}

void Repetitions::Finish(Time now, std::vector<LoggedNotice>* logged) {
  for (auto& [key, kind] : kinds_) {
    if (kind.held_back > 0) ReportSuppressed(now, &kind, logged);
  }
  kinds_.clear();
  next_end_ = deadline_ = Time::Never();
}

void Repetitions::ReportSuppressed(Time now, Kind* kind, std::vector<LoggedNotice>* logged) {
  TM_ASSERT(kind->held_back > 0);
  logged->push_back({std::move(kind->last), kind->held_back, now - kind->since});
  *kind = Kind{now, {}, true, 0, {}};
}

}  // namespace tidemark::logging
