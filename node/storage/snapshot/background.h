// Runs a task on another core if the system grants a thread.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_

#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <utility>

#include "absl/functional/function_ref.h"

namespace tidemark::storage {

// If no thread can be started, the future's get() does the work. The future owns `task`.
template <typename Task>
std::future<void> RunInBackground(Task task) {
  // libstdc++ moves from an rvalue for the thread, and defers the empty remainder if that thread
  // is refused. So it gets an lvalue, which it copies for each attempt.
  const auto run = [shared = std::make_shared<Task>(std::move(task))] { (*shared)(); };
  return std::async(std::launch::async | std::launch::deferred, run);
}

// A kv::RunBoth that starts threads as long as there are cores for them.
inline void RunOnFreeCores(absl::FunctionRef<void()> first, absl::FunctionRef<void()> second) {
  // More would only wait for the memory, and a container may be allowed far fewer than it sees.
  constexpr unsigned kMaxCores = 16;
  static std::atomic<int> free_cores =
      static_cast<int>(std::min(std::thread::hardware_concurrency(), kMaxCores)) - 1;
  if (free_cores-- <= 0) {
    ++free_cores;
    first();
    return second();
  }
  // The half that ends first frees a core, which the other half can then use.
  std::atomic<bool> one_has_ended = false;
  const auto run = [&](absl::FunctionRef<void()> half) {
    half();
    if (!one_has_ended.exchange(true)) ++free_cores;
  };
  std::future<void> other = RunInBackground([&] { run(first); });
  run(second);
  other.get();
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_
