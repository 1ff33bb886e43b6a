// Runs tasks on other threads, or on the calling thread if none can be started.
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

// Runs `task` on a new thread. If no thread can be started, the future's get() runs it. The future
// owns `task`.
template <typename Task>
std::future<void> RunInBackground(Task task) {
  // Pass std::async an lvalue, so that it copies the task. If no thread can be started, libstdc++
  // falls back to a deferred call, and an rvalue would already be moved from.
  const auto run = [shared = std::make_shared<Task>(std::move(task))] { (*shared)(); };
  return std::async(std::launch::async | std::launch::deferred, run);
}

// Runs `first` and `second` in parallel if a core is free, and otherwise one after the other.
inline void RunOnFreeCores(absl::FunctionRef<void()> first, absl::FunctionRef<void()> second) {
  // Cap the threads, because more would be limited by memory speed, and a container may get far
  // fewer cores than it sees.
  constexpr unsigned kMaxCores = 16;
  static std::atomic<int> free_cores =
      static_cast<int>(std::min(std::thread::hardware_concurrency(), kMaxCores)) - 1;
  if (free_cores-- <= 0) {
    ++free_cores;
    first();
    return second();
  }
  // Whichever of the two functions ends first frees a core, which the other can then use.
  std::atomic<bool> one_has_ended = false;
  const auto run = [&](absl::FunctionRef<void()> task) {
    task();
    if (!one_has_ended.exchange(true)) ++free_cores;
  };
  std::future<void> first_task = RunInBackground([&] { run(first); });
  run(second);
  first_task.get();
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_
