// A 64-bit hash by which a search recognizes what it has seen before. Equal values have equal
// digests, and different values almost always have different ones.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_DIGEST_H_
#define TIDEMARK_VERIFICATION_EXPLORE_DIGEST_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/base/hash.h"
#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"

namespace tidemark::explore {

class Digest {
 public:
  // The digest of everything that was added, in this order.
  uint64_t value() const { return value_; }

  // For a fixed state this is one-to-one in `word`.
  Digest& Add(uint64_t word) {
    value_ = HashFinish(value_ * 0x9e3779b97f4a7c15u + word + 1);
    return *this;
  }
  Digest& Add(std::string_view text);
  template <typename Tag, typename Rep>
  Digest& Add(Strong<Tag, Rep> number) {
    return Add(uint64_t{number.value()});
  }

  Digest& Add(const Member& member);
  Digest& Add(const raft::LogPosition& position);
  Digest& Add(const raft::HardState& hard_state);
  Digest& Add(const raft::LogBase& base);
  Digest& Add(const raft::NewIncarnation& new_incarnation);
  Digest& Add(const raft::Configuration& configuration);
  Digest& Add(const raft::ProbeEcho& echo);
  Digest& Add(const raft::Snapshot& snapshot);
  Digest& Add(const raft::Entry& entry);
  Digest& Add(const raft::EntryRef& entry) { return Add(*entry); }
  Digest& Add(const raft::Message& message);

  template <typename T>
  Digest& Add(const std::vector<T>& sequence) {
    Add(uint64_t{sequence.size()});
    for (const T& element : sequence) Add(element);
    return *this;
  }

 private:
  uint64_t value_ = 0;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_DIGEST_H_
