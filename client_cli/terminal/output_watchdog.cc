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
const int kInterruption = SIGRTMIN;

std::atomic<unsigned> interruptions = 0;
std::optional<pthread_t> watchdog_of_signals;

void WatchOutput(int signals, pid_t thread) {
  constexpr int kPatienceMs = 1'000;
  constexpr int kRepeatMs = 20;  // a command may print several lines before it ends
  for (pollfd pending = {signals, POLLIN, 0}; poll(&pending, 1, -1) > 0 || errno == EINTR;) {
    int unread_ms = 0;
    for (; poll(&pending, 1, 0) > 0; poll(nullptr, 0, kRepeatMs)) {
      if (unread_ms < kPatienceMs) {
        unread_ms += kRepeatMs;
      } else {
        syscall(SYS_tgkill, getpid(), thread, kInterruption);
      }
    }
  }
}

std::optional<pthread_t> StartWatchdogThread(int signals) {
  struct sigaction action = {};  // without SA_RESTART
  action.sa_handler = [](int /*signal*/) { ++interruptions; };
  sigaction(kInterruption, &action, nullptr);
  std::optional<pthread_t> started;
  try {
    const SignalsBlocked blocked;
    std::thread watchdog(WatchOutput, signals, static_cast<pid_t>(syscall(SYS_gettid)));
    started = watchdog.native_handle();
    watchdog.detach();
  } catch (const std::system_error&) {  // the commands work without a watchdog
  }
  const sigset_t interruption = SignalSet({kInterruption});
  pthread_sigmask(SIG_UNBLOCK, &interruption, nullptr);
  return started;
}

}  // namespace

void StartOutputWatchdog(int signals) { StartWatchdogThread(signals); }

void StartOutputWatchdog() {
  const int signals = OpenSignalFd(SignalSet({SIGINT, SIGTERM, SIGHUP}), 0);
  if (signals >= 0) watchdog_of_signals = StartWatchdogThread(signals);
}

// A signal for the watchdog's own thread stays pending, and no other thread sees that signal.
void AlertOutputWatchdog() {
  if (watchdog_of_signals) pthread_kill(*watchdog_of_signals, SIGINT);
}

absl::Status WriteInterruptibly(AtomicFile* file, std::string_view bytes) {
  for (const unsigned before = interruptions; file->status().ok() && !bytes.empty();) {
    if (interruptions != before) return absl::CancelledError("interrupted");
    if (const ssize_t wrote = write(file->fd(), bytes.data(), bytes.size()); wrote >= 0) {
      bytes.remove_prefix(static_cast<size_t>(wrote));
    } else if (errno == EAGAIN || errno == EINTR) {
      pollfd room = {file->fd(), POLLOUT, 0};
      poll(&room, 1, -1);
    } else {
      file->Write(bytes);  // records the error
      break;
    }
  }
  return file->status();
}

}  // namespace tidemark::cli
