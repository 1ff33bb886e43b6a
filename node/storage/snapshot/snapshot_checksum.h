// The XXH3 checksum of bytes that arrive in chunks.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_CHECKSUM_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_CHECKSUM_H_

#include <cstdint>
#include <memory>
#include <new>
#include <string_view>

#include "xxhash.h"

namespace tidemark::storage {

class RunningChecksum {
 public:
  RunningChecksum() : state_(XXH3_createState()) {
    if (state_ == nullptr) throw std::bad_alloc();
    XXH3_64bits_reset(state_.get());
  }

  void Add(std::string_view bytes) { XXH3_64bits_update(state_.get(), bytes.data(), bytes.size()); }
  uint64_t value() const { return XXH3_64bits_digest(state_.get()); }

 private:
  struct StateDeleter {
    void operator()(XXH3_state_t* state) const { XXH3_freeState(state); }
  };
  std::unique_ptr<XXH3_state_t, StateDeleter> state_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_CHECKSUM_H_
