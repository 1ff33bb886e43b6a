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

constexpr std::chrono::milliseconds kBetweenLooks(5);

}  // namespace

struct Writer::State {
  State(int fd_in, const Options& options_in, Lost lost_in)
      : fd(fd_in), options(options_in), lost(std::move(lost_in)) {}

  const int fd;
  const Options options;
  const Lost lost;

  Mutex mutex;
  std::condition_variable changed;  // wakes the writer thread
  std::condition_variable idle;     // wakes Finish()
  struct Item {
    std::string line;
    uint64_t lost = 0;  // if not 0, `line` reports this many dropped lines
  };
  std::deque<Item> queue TM_GUARDED_BY(mutex);
  size_t bytes TM_GUARDED_BY(mutex) = 0;  // total size of the lines in `queue`
  uint64_t dropped TM_GUARDED_BY(mutex) = 0;
  bool failed TM_GUARDED_BY(mutex) = false;  // the last line could not be written
  bool writing TM_GUARDED_BY(mutex) = false;
  bool stop TM_GUARDED_BY(mutex) = false;

  bool Done() const TM_REQUIRES(mutex) {
    return queue.empty() && !writing && (dropped == 0 || failed);
  }

  void Push(Item item) TM_REQUIRES(mutex) {
    bytes += item.line.size();
    queue.push_back(std::move(item));
  }

  // Queues the report of dropped lines, if any, at the position in the log where they are missing.
  void PushLost() TM_REQUIRES(mutex) {
    if (dropped == 0) return;
    Push({lost(dropped), dropped});
    dropped = 0;
  }

  void Run() {
    MutexLock lock(mutex);
    while (!stop) {
      Await(&lock);
      if (queue.empty()) PushLost();
      WriteQueue(&lock);
      idle.notify_all();
    }
  }

  void Await(MutexLock* lock) TM_REQUIRES(mutex) {
    const auto wanted = [this]() TM_REQUIRES(mutex) {
      return stop || !queue.empty() || (dropped > 0 && !failed);
    };
    if (dropped > 0) {
      changed.wait_for(*lock, options.retry, wanted);
    } else {
      changed.wait(*lock, wanted);
    }
  }

  void WriteQueue(std::unique_lock<std::mutex>* lock) TM_REQUIRES(mutex) {
    while (!queue.empty() && !stop) {
      const Item item = std::move(queue.front());
      queue.pop_front();
      bytes -= item.line.size();
      writing = true;
      lock->unlock();
      const bool written = WriteAll(fd, item.line);
      lock->lock();
      writing = false;
      failed = !written;
      if (failed) dropped += std::max<uint64_t>(item.lost, 1);
    }
  }
};

Writer::Writer(int fd, const Options& options, Lost lost)
    : state_(std::make_shared<State>(fd, options, std::move(lost))) {
  std::thread([state = state_] { state->Run(); }).detach();
}

Writer::~Writer() {
  const MutexLock lock(state_->mutex);
  state_->stop = true;
  state_->changed.notify_all();
}

void Writer::Write(std::string line) {
  TM_ASSERT(!line.empty() && line.back() == '\n');
  const MutexLock lock(state_->mutex);
  if (state_->bytes + line.size() > state_->options.max_queued_bytes) {
    ++state_->dropped;
    return;
  }
  state_->PushLost();
  state_->Push({std::move(line)});
  state_->changed.notify_one();
}

bool Writer::Finish(std::chrono::milliseconds timeout) {
  MutexLock lock(state_->mutex);
  return state_->idle.wait_for(lock, timeout,
                               [this]() TM_REQUIRES(state_->mutex) { return state_->Done(); });
}

void Writer::FlushBeforeExit(std::chrono::milliseconds timeout) {
  for (std::chrono::milliseconds waited(0); waited < timeout; waited += kBetweenLooks) {
    if (state_->mutex.try_lock()) {
      const MutexLock lock(state_->mutex, std::adopt_lock);
      if (state_->Done()) return;
    }
    poll(nullptr, 0, static_cast<int>(kBetweenLooks.count()));
  }
}

}  // namespace tidemark::logging
