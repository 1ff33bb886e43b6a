#include "client_cli/terminal/output_watchdog.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <optional>
#include <system_error>
#include <thread>

#include "common/posix/signals.h"

namespace tidemark::cli {
namespace {

// Not SIGURG: programs in Go raise that all the time, and some forward it to their children.
const int kInterruptSignal = SIGRTMIN;

std::atomic<unsigned> interruption_count = 0;
std::optional<pthread_t> watchdog_thread;

void RunWatchdog(int signal_fd, pid_t target_thread_id) {
  constexpr int kInterruptAfterMs = 1'000;
  constexpr int kInterruptIntervalMs = 20;  // a command may print several lines before it ends
  for (pollfd signal_poll = {signal_fd, POLLIN, 0};
       poll(&signal_poll, 1, -1) > 0 || errno == EINTR;) {
    int unread_ms = 0;
    for (; poll(&signal_poll, 1, 0) > 0; poll(nullptr, 0, kInterruptIntervalMs)) {
      if (unread_ms < kInterruptAfterMs) {
        unread_ms += kInterruptIntervalMs;
      } else {
        syscall(SYS_tgkill, getpid(), target_thread_id, kInterruptSignal);
      }
    }
  }
}

std::optional<pthread_t> StartWatchdogThread(int signal_fd) {
  struct sigaction action = {};  // without SA_RESTART
  action.sa_handler = [](int /*signal*/) { ++interruption_count; };
  sigaction(kInterruptSignal, &action, nullptr);
  std::optional<pthread_t> thread_handle;
  try {
    const SignalsBlocked blocked;
    std::thread watchdog(RunWatchdog, signal_fd, static_cast<pid_t>(syscall(SYS_gettid)));
    thread_handle = watchdog.native_handle();
    watchdog.detach();
  } catch (const std::system_error&) {  // the commands work without a watchdog
  }
  const sigset_t interruption = SignalSet({kInterruptSignal});
  pthread_sigmask(SIG_UNBLOCK, &interruption, nullptr);
  return thread_handle;
}

}  // namespace

void StartOutputWatchdog(int signal_fd) { StartWatchdogThread(signal_fd); }

void StartOutputWatchdog() {
  const int signal_fd = OpenSignalFd(SignalSet({SIGINT, SIGTERM, SIGHUP}), 0);
  if (signal_fd >= 0) watchdog_thread = StartWatchdogThread(signal_fd);
}

// A signal for the watchdog's own thread stays pending, and no other thread sees that signal.
void AlertOutputWatchdog() {
  if (watchdog_thread) pthread_kill(*watchdog_thread, SIGINT);
}

absl::Status WriteInterruptibly(AtomicFile* file, std::string_view bytes) {
  for (const unsigned count_before = interruption_count; file->status().ok() && !bytes.empty();) {
    if (interruption_count != count_before) return absl::CancelledError("interrupted");
    if (const ssize_t bytes_written = write(file->fd(), bytes.data(), bytes.size());
        bytes_written >= 0) {
      bytes.remove_prefix(static_cast<size_t>(bytes_written));
    } else if (errno == EAGAIN || errno == EINTR) {
      pollfd writable = {file->fd(), POLLOUT, 0};
      poll(&writable, 1, -1);
    } else {
      file->Write(bytes);  // records the error
      break;
    }
  }
  return file->status();
}

}  // namespace tidemark::cli
