// Lets the caller supply threads for parallel work. The state machine starts none itself.
#ifndef TIDEMARK_NODE_KV_SNAPSHOT_RUN_BOTH_H_
#define TIDEMARK_NODE_KV_SNAPSHOT_RUN_BOTH_H_

#include <cstddef>

#include "absl/functional/function_ref.h"

namespace tidemark::kv {

// Calls two functions, possibly in parallel, and waits for both. Calls may be nested.
using RunBoth = void (*)(absl::FunctionRef<void()>, absl::FunctionRef<void()>);

inline void RunSequentially(absl::FunctionRef<void()> first, absl::FunctionRef<void()> second) {
  first();
  second();
}

// Calls `work` for each number in [begin, end), possibly in parallel.
inline void ParallelFor(RunBoth run_both, size_t begin, size_t end,
                        absl::FunctionRef<void(size_t)> work) {
  if (begin == end) return;
  if (begin + 1 == end) return work(begin);
  const size_t middle = (begin + end) / 2;
  run_both([&] { ParallelFor(run_both, begin, middle, work); },
           [&] { ParallelFor(run_both, middle, end, work); });
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_RUN_BOTH_H_
