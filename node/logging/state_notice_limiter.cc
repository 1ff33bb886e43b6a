#include "node/logging/state_notice_limiter.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace tidemark::logging {
namespace {

size_t HashNoticeText(const Notice& notice) { return std::hash<std::string>()(notice.text); }

}  // namespace

Time StateNoticeLimiter::SubjectState::DueTime() const {
  if (suppressed_count == 0) return Time::Never();
  return has_state_change ? Time{bucket_full_at.us - (kBurstLines - 1) * kRefillInterval.us}
                          : last_logged_at + RepetitionLimiter::kWindow;
}

void StateNoticeLimiter::SubjectState::Emit(Time now, uint64_t repeat_count,
                                            std::vector<LoggedNotice>* to_log) {
  if (last_delayed.is_recurring && has_state_change) {
    if (logged_text_hashes.size() == RepetitionLimiter::kMaxDistinctTexts) {
      logged_text_hashes.erase(logged_text_hashes.begin());
    }
    logged_text_hashes.push_back(HashNoticeText(last_delayed));
  }
  to_log->push_back({std::exchange(last_delayed, {}), repeat_count,
                     repeat_count == 0 ? Duration() : now - last_logged_at});
  last_logged_at = now;
  bucket_full_at = std::max(bucket_full_at, now) + kRefillInterval;
  has_state_change = false;
  suppressed_count = 0;
}

bool StateNoticeLimiter::HasSpaceFor(Time now, const std::string& subject) {
  if (subjects_.size() < kMaxSubjects || subjects_.contains(subject)) return true;
  std::erase_if(subjects_, [now](const auto& entry) {
    return entry.second.suppressed_count == 0 &&
           entry.second.bucket_full_at + RepetitionLimiter::kWindow <= now;
  });
  return subjects_.size() < kMaxSubjects;
}

void StateNoticeLimiter::Submit(Time now, Notice notice, std::vector<LoggedNotice>* to_log) {
  if (now >= deadline_) ProcessTimeouts(now, to_log);
  SubjectState& state = subjects_[notice.subject];
  if (!notice.is_recurring) state.logged_text_hashes.clear();
  state.has_state_change |=
      !std::ranges::contains(state.logged_text_hashes, HashNoticeText(notice));
  ++state.suppressed_count;
  state.last_delayed = std::move(notice);
  if (state.DueTime() <= now) state.Emit(now, 0, to_log);
  UpdateDeadline();
}

void StateNoticeLimiter::DropDelayed(const std::string& subject) {
  const auto found = subjects_.find(subject);
  if (found == subjects_.end()) return;
  found->second = SubjectState{.last_logged_at = found->second.last_logged_at,
                               .bucket_full_at = found->second.bucket_full_at};
  UpdateDeadline();
}

void StateNoticeLimiter::ProcessTimeouts(Time now, std::vector<LoggedNotice>* to_log) {
  for (auto& [name, subject] : subjects_) {
    if (subject.DueTime() <= now) subject.Emit(now, subject.suppressed_count, to_log);
  }
  UpdateDeadline();
}

void StateNoticeLimiter::Finish(Time now, std::vector<LoggedNotice>* to_log) {
  for (auto& [name, subject] : subjects_) {
    if (subject.suppressed_count > 0) subject.Emit(now, subject.suppressed_count, to_log);
  }
  deadline_ = Time::Never();
}

void StateNoticeLimiter::UpdateDeadline() {
  deadline_ = Time::Never();
  for (const auto& [name, subject] : subjects_) deadline_ = std::min(deadline_, subject.DueTime());
}

}  // namespace tidemark::logging
