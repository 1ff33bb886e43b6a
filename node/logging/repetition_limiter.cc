#include "node/logging/repetition_limiter.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::logging {

void RepetitionLimiter::Submit(Time now, Notice notice, std::string_view kind,
                               std::vector<LoggedNotice>* to_log) {
  if (now >= next_window_end_) ProcessTimeouts(now, to_log);
  KindState& state = FindOrAddKind(now, notice, kind);
  const size_t text_hash = std::hash<std::string>()(notice.text);
  const bool was_logged = std::ranges::contains(state.logged_text_hashes, text_hash);
  if (!was_logged && !state.is_flooded && state.logged_text_hashes.size() < kMaxDistinctTexts) {
    state.logged_text_hashes.push_back(text_hash);
    to_log->push_back({std::move(notice), 0, {}});
    return;
  }
  ++state.suppressed_count;
  state.last_suppressed = std::move(notice);
  deadline_ = std::min(deadline_, state.window_start + kWindow);
}

RepetitionLimiter::KindState& RepetitionLimiter::FindOrAddKind(Time now, const Notice& notice,
                                                               std::string_view kind) {
  std::string key(kind.empty() ? notice.text : kind);
  auto it = states_by_kind_.find(key);
  if (it == states_by_kind_.end() && states_by_kind_.size() >= kMaxKinds) {
    key = "others";
    it = states_by_kind_.find(key);
  }
  if (it != states_by_kind_.end()) return it->second;
  next_window_end_ = std::min(next_window_end_, now + kWindow);
  return states_by_kind_.emplace(std::move(key), KindState{now, {}, false, 0, {}}).first->second;
}

void RepetitionLimiter::ProcessTimeouts(Time now, std::vector<LoggedNotice>* to_log) {
  next_window_end_ = deadline_ = Time::Never();
  for (auto it = states_by_kind_.begin(); it != states_by_kind_.end();) {
    KindState& state = it->second;
    const bool window_has_ended = state.window_start + kWindow <= now;
    if (window_has_ended && state.suppressed_count == 0) {
      it = states_by_kind_.erase(it);
      continue;
    }
    if (window_has_ended) ReportSuppressed(now, &state, to_log);
    next_window_end_ = std::min(next_window_end_, state.window_start + kWindow);
    if (state.suppressed_count > 0) deadline_ = std::min(deadline_, state.window_start + kWindow);
    ++it;
  }
  TM_ASSERT(deadline_ >= next_window_end_);
}

void RepetitionLimiter::Finish(Time now, std::vector<LoggedNotice>* to_log) {
  for (auto& [key, state] : states_by_kind_) {
    if (state.suppressed_count > 0) ReportSuppressed(now, &state, to_log);
  }
  states_by_kind_.clear();
  next_window_end_ = deadline_ = Time::Never();
}

void RepetitionLimiter::ReportSuppressed(Time now, KindState* state,
                                         std::vector<LoggedNotice>* to_log) {
  TM_ASSERT(state->suppressed_count > 0);
  to_log->push_back(
      {std::move(state->last_suppressed), state->suppressed_count, now - state->window_start});
  *state = KindState{now, {}, true, 0, {}};
}

}  // namespace tidemark::logging
