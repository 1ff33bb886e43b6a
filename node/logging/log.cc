#include "node/logging/log.h"

#include <atomic>
#include <chrono>
#include <cstdint>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/posix/descriptors.h"
#include "node/logging/journal.h"

namespace tidemark::logging {
namespace {

constexpr std::chrono::milliseconds kTimeout(1000);

std::atomic<Writer*> the_writer{nullptr};

void FlushBeforeExit() {
  if (Writer* const writer = the_writer; writer != nullptr) writer->FlushBeforeExit(kTimeout);
}

int64_t UnixMs() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since).count();
}

std::string LostLine(Format format, uint64_t dropped) {
  const std::string text = Concat(
      dropped, dropped == 1 ? " line" : " lines", " of this log could not be written in time and ",
      dropped == 1 ? "was" : "were", " dropped: stderr was not read, or could not be written");
  return Line(format, UnixMs(), "", {{Level::kWarning, text}, 0, {}});
}

}  // namespace

Log::Log(int fd, const Options& options) : fd_(fd), options_(options) {
  if (options_.virtual_time) return;
  const auto lost = [fd, format = options_.format](uint64_t dropped) {
    return WithJournalPriority(fd, Level::kWarning, LostLine(format, dropped));
  };
  writer_ = std::make_unique<Writer>(fd, Writer::Options(), lost);
  TM_ASSERT(the_writer == nullptr);
  the_writer = writer_.get();
  SetFatalMessageHook(FlushBeforeExit);
}

Log::~Log() {
  if (writer_ == nullptr) return;
  SetFatalMessageHook(nullptr);
  the_writer = nullptr;
}

void Log::Emit(Time now, Notice notice, std::string_view kind) {
  if (notice.level < options_.min_level || notice.text.empty())
    return states_.Outdate(notice.subject);
  if (!notice.subject.empty() && states_.HasSpaceFor(now, notice.subject)) {
    states_.Take(now, std::move(notice), &reported_);
  } else {
    repetitions_.Take(now, std::move(notice), kind, &reported_);
  }
  Write(now);
}

void Log::PassDeadline(Time now) {
  if (now < deadline()) return;
  repetitions_.PassDeadline(now, &reported_);
  states_.PassDeadline(now, &reported_);
  Write(now);
}

void Log::Finish(Time now) {
  repetitions_.Finish(now, &reported_);
  states_.Finish(now, &reported_);
  Write(now);
  if (writer_ != nullptr) writer_->Finish(kTimeout);
}

void Log::Write(Time now) {
  for (const LoggedNotice& logged : reported_) {
    const int64_t unix_ms = options_.virtual_time ? now.us / 1000 : UnixMs();
    std::string line = WithJournalPriority(fd_, logged.notice.level,
                                           Line(options_.format, unix_ms, node_, logged));
    if (writer_ != nullptr) {
      writer_->Write(std::move(line));
    } else {
      static_cast<void>(WriteAll(fd_, line));
    }
  }
  reported_.clear();
}

}  // namespace tidemark::logging
