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

constexpr std::chrono::milliseconds kFlushTimeout(1000);

std::atomic<AsyncWriter*> active_writer{nullptr};

void FlushBeforeExit() {
  if (AsyncWriter* const writer = active_writer; writer != nullptr) {
    writer->FlushBeforeExit(kFlushTimeout);
  }
}

int64_t NowUnixMs() {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count();
}

std::string FormatDroppedLine(Format format, uint64_t dropped_count) {
  const std::string text =
      Concat(dropped_count, dropped_count == 1 ? " line" : " lines",
             " of this log could not be written in time and ", dropped_count == 1 ? "was" : "were",
             " dropped: stderr was not read, or could not be written");
  return FormatLine(format, NowUnixMs(), "", {{Level::kWarning, text}, 0, {}});
}

}  // namespace

Log::Log(int fd, const Options& options) : fd_(fd), options_(options) {
  if (options_.virtual_time) return;
  const auto format_dropped = [fd, format = options_.format](uint64_t dropped_count) {
    return WithJournalPriority(fd, Level::kWarning, FormatDroppedLine(format, dropped_count));
  };
  writer_ = std::make_unique<AsyncWriter>(fd, AsyncWriter::Options(), format_dropped);
  TM_ASSERT(active_writer == nullptr);
  active_writer = writer_.get();
  SetFatalMessageHook(FlushBeforeExit);
}

Log::~Log() {
  if (writer_ == nullptr) return;
  SetFatalMessageHook(nullptr);
  active_writer = nullptr;
}

void Log::Emit(Time now, Notice notice, std::string_view kind) {
  if (notice.level < options_.min_level || notice.text.empty()) {
    return state_limiter_.DropDelayed(notice.subject);
  }
  if (!notice.subject.empty() && state_limiter_.HasSpaceFor(now, notice.subject)) {
    state_limiter_.Submit(now, std::move(notice), &pending_notices_);
  } else {
    repetition_limiter_.Submit(now, std::move(notice), kind, &pending_notices_);
  }
  WritePending(now);
}

void Log::ProcessTimeouts(Time now) {
  if (now < deadline()) return;
  repetition_limiter_.ProcessTimeouts(now, &pending_notices_);
  state_limiter_.ProcessTimeouts(now, &pending_notices_);
  WritePending(now);
}

void Log::Finish(Time now) {
  repetition_limiter_.Finish(now, &pending_notices_);
  state_limiter_.Finish(now, &pending_notices_);
  WritePending(now);
  if (writer_ != nullptr) writer_->Finish(kFlushTimeout);
}

void Log::WritePending(Time now) {
  for (const LoggedNotice& logged : pending_notices_) {
    const int64_t unix_ms = options_.virtual_time ? now.us / 1000 : NowUnixMs();
    std::string line = WithJournalPriority(
        fd_, logged.notice.level, FormatLine(options_.format, unix_ms, node_name_, logged));
    if (writer_ != nullptr) {
      writer_->Write(std::move(line));
    } else {
      static_cast<void>(WriteAll(fd_, line));
    }
  }
  pending_notices_.clear();
}

}  // namespace tidemark::logging
