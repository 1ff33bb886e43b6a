// How the owner of a state lends it a second thread. The state starts none itself.
#ifndef TIDEMARK_NODE_KV_SNAPSHOT_RUN_BOTH_H_
#define TIDEMARK_NODE_KV_SNAPSHOT_RUN_BOTH_H_

#include "absl/functional/function_ref.h"

namespace tidemark::kv {

// Calls two functions, perhaps at the same time, and returns when both have returned.
using RunBoth = void (*)(absl::FunctionRef<void()>, absl::FunctionRef<void()>);

inline void RunInTurn(absl::FunctionRef<void()> first, absl::FunctionRef<void()> second) {
  first();
  second();
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_RUN_BOTH_H_
