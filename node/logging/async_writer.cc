#include "node/logging/async_writer.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <deque>
#include <string_view>
#include <thread>
#include <utility>

#include "common/base/assert.h"
#include "common/base/mutex.h"
#include "common/posix/descriptors.h"

namespace tidemark::logging {
namespace {

constexpr std::chrono::milliseconds kFlushPollInterval(5);

}  // namespace

struct AsyncWriter::SharedState {
  SharedState(int fd_in, const Options& options_in, DroppedLineFormatter formatter)
      : fd(fd_in), options(options_in), format_dropped(std::move(formatter)) {}

  const int fd;
  const Options options;
  const DroppedLineFormatter format_dropped;

  Mutex mutex;
  std::condition_variable work_available;  // wakes the writer thread
  std::condition_variable became_idle;     // wakes Finish()
  struct QueuedLine {
    std::string line;
    uint64_t dropped_count = 0;  // if not 0, `line` reports this many dropped lines
  };
  std::deque<QueuedLine> queue TM_GUARDED_BY(mutex);
  size_t queued_bytes TM_GUARDED_BY(mutex) = 0;  // total size of the lines in `queue`
  uint64_t dropped_line_count TM_GUARDED_BY(mutex) = 0;
  bool last_write_failed TM_GUARDED_BY(mutex) = false;
  bool is_writing TM_GUARDED_BY(mutex) = false;
  bool should_stop TM_GUARDED_BY(mutex) = false;

  bool IsDrained() const TM_REQUIRES(mutex) {
    return queue.empty() && !is_writing && (dropped_line_count == 0 || last_write_failed);
  }

  void Push(QueuedLine queued_line) TM_REQUIRES(mutex) {
    queued_bytes += queued_line.line.size();
    queue.push_back(std::move(queued_line));
  }

  // Queues the report of dropped lines, if any, at the position in the log where they are missing.
  void PushDroppedNotice() TM_REQUIRES(mutex) {
    if (dropped_line_count == 0) return;
    Push({format_dropped(dropped_line_count), dropped_line_count});
    dropped_line_count = 0;
  }

  void RunWriterLoop() {
    MutexLock lock(mutex);
    while (!should_stop) {
      WaitForWork(&lock);
      if (queue.empty()) PushDroppedNotice();
      WriteQueue(&lock);
      became_idle.notify_all();
    }
  }

  void WaitForWork(MutexLock* lock) TM_REQUIRES(mutex) {
    const auto has_work = [this]() TM_REQUIRES(mutex) {
      return should_stop || !queue.empty() || (dropped_line_count > 0 && !last_write_failed);
    };
    if (dropped_line_count > 0) {
      work_available.wait_for(*lock, options.retry_interval, has_work);
    } else {
      work_available.wait(*lock, has_work);
    }
  }

  void WriteQueue(std::unique_lock<std::mutex>* lock) TM_REQUIRES(mutex) {
    while (!queue.empty() && !should_stop) {
      const QueuedLine queued_line = std::move(queue.front());
      queue.pop_front();
      queued_bytes -= queued_line.line.size();
      is_writing = true;
      lock->unlock();
      const bool was_written = WriteAll(fd, queued_line.line);
      lock->lock();
      is_writing = false;
      last_write_failed = !was_written;
      if (last_write_failed) dropped_line_count += std::max<uint64_t>(queued_line.dropped_count, 1);
    }
  }
};

AsyncWriter::AsyncWriter(int fd, const Options& options, DroppedLineFormatter format_dropped)
    : state_(std::make_shared<SharedState>(fd, options, std::move(format_dropped))) {
  std::thread([state = state_] { state->RunWriterLoop(); }).detach();
}

AsyncWriter::~AsyncWriter() {
  const MutexLock lock(state_->mutex);
  state_->should_stop = true;
  state_->work_available.notify_all();
}

void AsyncWriter::Write(std::string line) {
  TM_ASSERT(!line.empty() && line.back() == '\n');
  const MutexLock lock(state_->mutex);
  if (state_->queued_bytes + line.size() > state_->options.max_queued_bytes) {
    ++state_->dropped_line_count;
    return;
  }
  state_->PushDroppedNotice();
  state_->Push({std::move(line)});
  state_->work_available.notify_one();
}

bool AsyncWriter::Finish(std::chrono::milliseconds timeout) {
  MutexLock lock(state_->mutex);
  return state_->became_idle.wait_for(
      lock, timeout, [this]() TM_REQUIRES(state_->mutex) { return state_->IsDrained(); });
}

void AsyncWriter::FlushBeforeExit(std::chrono::milliseconds timeout) {
  for (std::chrono::milliseconds waited(0); waited < timeout; waited += kFlushPollInterval) {
    if (state_->mutex.try_lock()) {
      const MutexLock lock(state_->mutex, std::adopt_lock);
      if (state_->IsDrained()) return;
    }
    poll(nullptr, 0, static_cast<int>(kFlushPollInterval.count()));
  }
}

}  // namespace tidemark::logging
