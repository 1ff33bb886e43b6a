#include "common/process/progress.h"

#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <new>
#include <utility>

#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/base/utf8.h"
#include "common/posix/signals.h"
#include "common/posix/terminal.h"
#include "common/text/one_line.h"

namespace tidemark {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kSilentFor(2);
constexpr std::chrono::seconds kHiddenFor(1);
constexpr std::chrono::milliseconds kTerminalInterval(200);
constexpr std::chrono::seconds kLogInterval(10);
constexpr std::string_view kEraseLine = "\r\x1b[K";

// A string in shared memory. If another thread or process is using the string, an access is skipped
// rather than waited for, because that process may have been killed.
class SharedText {
 public:
  void Set(std::string_view text) {
    if (busy_.test_and_set()) return;
    size_ = text.copy(bytes_.data(), bytes_.size());
    busy_.clear();
  }
  void CopyTo(std::string* text) {
    if (busy_.test_and_set()) return;
    text->assign(bytes_.data(), size_);
    busy_.clear();
  }

 private:
  std::atomic_flag busy_;
  size_t size_ = 0;
  std::array<char, 240> bytes_ = {};
};

struct Told {
  SharedText whole;
  SharedText part;
};

// Truncates `line` to the terminal's width, because a wrapped line could not be erased.
std::string CutToTerminal(std::string_view line) {
  winsize size = {};
  const bool known = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
  return Truncated(line, known ? size.ws_col - 1U : 79, "");
}

// Writes to stderr without stdio, because a concurrently forked child would inherit stdio's lock.
void Put(std::string_view text) {
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
}

}  // namespace

// The thread that draws the progress line. If it cannot get memory or a thread, the command runs
// without showing progress.
class Progress::Ticker {
 public:
  explicit Ticker(std::string name) : name_(std::move(name)) {
    void* const memory =
        mmap(nullptr, sizeof(Told), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) return;
    told_ = new (memory) Told;
    // Make fork() wait until the ticker thread is idle. Otherwise a child would inherit any lock
    // that the thread holds, such as in AddressSanitizer's malloc, and hang.
    [[maybe_unused]] static const int registered =
        pthread_atfork([] { mutex_.lock(); }, [] { mutex_.unlock(); }, [] { mutex_.unlock(); });
    {
      const SignalsBlocked blocked;  // the command may read them from a signalfd
      runs_ = pthread_create(&thread_, nullptr, &Ticker::Main, this) == 0;
    }
    MutexLock lock(mutex_);
    while (runs_ && !started_) changed_.wait(lock);
  }

  ~Ticker() {
    {
      const MutexLock lock(mutex_);
      ended_ = true;
    }
    changed_.notify_one();
    if (runs_) pthread_join(thread_, nullptr);
    Hide();
    if (told_ != nullptr) munmap(told_, sizeof(Told));
  }
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;

  Told* told() const { return told_; }

  void Hide() {
    const MutexLock lock(mutex_);
    if (!terminal_) return;
    if (std::exchange(drawn_, false)) Put(kEraseLine);
    due_ = std::max(due_, Clock::now() + kHiddenFor);
  }

 private:
  static void* Main(void* ticker) {
    static_cast<Ticker*>(ticker)->Run();
    return nullptr;
  }

  void Run() {
    MutexLock lock(mutex_);
    started_ = true;
    changed_.notify_one();
    while (!ended_) {
      const Clock::time_point due = due_;
      if (Clock::now() < due) {
        changed_.wait_until(lock, due);
      } else {
        Show();
      }
    }
  }

  void Show() TM_REQUIRES(mutex_) {
    told_->whole.CopyTo(&whole_);
    told_->part.CopyTo(&part_);
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - began_);
    const std::string line =
        OneLine(Concat(name_, ": at work for ", seconds.count(), " s", whole_.empty() ? "" : ", ",
                       whole_, part_.empty() ? "" : ", ", part_));
    Put(terminal_ ? Concat(kEraseLine, CutToTerminal(line)) : line + "\n");
    drawn_ = terminal_;
    due_ = Clock::now() + (terminal_ ? kTerminalInterval : kLogInterval);
  }

  const std::string name_;
  const bool terminal_ = UnderstandsEscapes(STDERR_FILENO);
  const Clock::time_point began_ = Clock::now();
  Told* told_ = nullptr;
  pthread_t thread_ = {};
  bool runs_ = false;
  static inline Mutex mutex_;
  std::condition_variable changed_;
  Clock::time_point due_ TM_GUARDED_BY(mutex_) = began_ + kSilentFor;
  bool started_ TM_GUARDED_BY(mutex_) = false;
  bool ended_ TM_GUARDED_BY(mutex_) = false;
  bool drawn_ TM_GUARDED_BY(mutex_) = false;
  std::string whole_ TM_GUARDED_BY(mutex_);
  std::string part_ TM_GUARDED_BY(mutex_);
};

Progress::Ticker* Progress::current_ = nullptr;

Progress::Progress(std::string name) : ticker_(std::make_unique<Ticker>(std::move(name))) {
  if (ticker_->told() != nullptr) current_ = ticker_.get();
}

Progress::~Progress() { current_ = nullptr; }

void Progress::Emit(std::string_view whole) {
  if (current_ != nullptr) current_->told()->whole.Set(whole);
  ReportPart("");
}

void Progress::ReportPart(std::string_view part) {
  if (current_ != nullptr) current_->told()->part.Set(part);
}

void Progress::Hide() {
  if (current_ != nullptr) current_->Hide();
}

}  // namespace tidemark
