// Runs a task on another core if the system grants a thread.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_

#include <future>
#include <memory>
#include <utility>

namespace tidemark::storage {

// If no thread can be started, the future's get() does the work. The future owns `task`.
template <typename Task>
std::future<void> RunInBackground(Task task) {
  // libstdc++ moves from an rvalue for the thread, and defers the empty remainder if that thread
  // is refused. So it gets an lvalue, which it copies for each attempt.
  const auto run = [shared = std::make_shared<Task>(std::move(task))] { (*shared)(); };
  return std::async(std::launch::async | std::launch::deferred, run);
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_BACKGROUND_H_
