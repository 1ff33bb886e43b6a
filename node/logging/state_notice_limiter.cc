#include "node/logging/state_notice_limiter.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace tidemark::logging {
namespace {

size_t HashOf(const Notice& notice) { return std::hash<std::string>()(notice.text); }

}  // namespace

Time States::Subject::Due() const {
  if (held_back == 0) return Time::Never();
  return changed ? Time{earned_at.us - (kBurst - 1) * kPause.us} : reported_at + Repetitions::kSpan;
}

void States::Subject::Emit(Time now, uint64_t again, std::vector<LoggedNotice>* logged) {
  if (last.recurs && changed) {
    if (texts.size() == Repetitions::kMaxTexts) texts.erase(texts.begin());
    texts.push_back(HashOf(last));
  }
  logged->push_back({std::exchange(last, {}), again, again == 0 ? Duration() : now - reported_at});
  reported_at = now;
  earned_at = std::max(earned_at, now) + kPause;
  changed = false;
  held_back = 0;
}

bool States::HasSpaceFor(Time now, const std::string& subject) {
  if (subjects_.size() < kMaxSubjects || subjects_.contains(subject)) return true;
  std::erase_if(subjects_, [now](const auto& one) {
    return one.second.held_back == 0 && one.second.earned_at + Repetitions::kSpan <= now;
  });
  return subjects_.size() < kMaxSubjects;
}

void States::Take(Time now, Notice notice, std::vector<LoggedNotice>* logged) {
  if (now >= deadline_) PassDeadline(now, logged);
  Subject& of = subjects_[notice.subject];
  if (!notice.recurs) of.texts.clear();
  of.changed |= std::find(of.texts.begin(), of.texts.end(), HashOf(notice)) == of.texts.end();
  ++of.held_back;
  of.last = std::move(notice);
  if (of.Due() <= now) of.Emit(now, 0, logged);
  UpdateDeadline();
}

void States::Outdate(const std::string& subject) {
  const auto found = subjects_.find(subject);
  if (found == subjects_.end()) return;
  found->second =
      Subject{.reported_at = found->second.reported_at, .earned_at = found->second.earned_at};
  UpdateDeadline();
}

void States::PassDeadline(Time now, std::vector<LoggedNotice>* logged) {
  for (auto& [name, subject] : subjects_) {
    if (subject.Due() <= now) subject.Emit(now, subject.held_back, logged);
  }
  UpdateDeadline();
}

void States::Finish(Time now, std::vector<LoggedNotice>* logged) {
  for (auto& [name, subject] : subjects_) {
    if (subject.held_back > 0) subject.Emit(now, subject.held_back, logged);
  }
  deadline_ = Time::Never();
}

void States::UpdateDeadline() {
  deadline_ = Time::Never();
  for (const auto& [name, subject] : subjects_) deadline_ = std::min(deadline_, subject.Due());
}

}  // namespace tidemark::logging
