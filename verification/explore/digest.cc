#include "verification/explore/digest.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "common/base/byte_writer.h"
#include "node/wire/peer/consensus_fields.h"
#include "node/wire/peer/message_bytes.h"

// All types except messages are read through a structured binding, so that a new field does not
// compile until it is added here.
namespace tidemark::explore {
namespace {

// Hashes the bytes that a message would be sent as.
struct DigestSink {
  Digest* digest;
  void push_back(char byte) const { digest->Add(uint64_t{static_cast<unsigned char>(byte)}); }
  void append(const char* bytes, size_t size) const {
    for (; size > 0; bytes += std::min<size_t>(size, 8), size -= std::min<size_t>(size, 8)) {
      uint64_t word = 0;
      std::memcpy(&word, bytes, std::min<size_t>(size, 8));
      digest->Add(word);
    }
  }
};

// Adds what `describe` shows to the writer of a message's fields.
template <typename Describer>
Digest& AddFields(Digest* digest, const Describer& describe) {
  DigestSink sink{digest};
  BasicByteWriter<DigestSink> bytes(&sink);
  wire::MessageByteWriter<DigestSink> fields(&bytes);
  describe(fields);
  return *digest;
}

}  // namespace

Digest& Digest::Add(std::string_view text) {
  Add(uint64_t{text.size()});
  DigestSink{this}.append(text.data(), text.size());
  return *this;
}

Digest& Digest::Add(const Member& member) {
  const auto& [id, incarnation] = member;
  return Add(std::string_view(id)).Add(incarnation);
}

Digest& Digest::Add(const raft::LogPosition& position) {
  const auto& [term, index] = position;
  return Add(term).Add(index);
}

Digest& Digest::Add(const raft::HardState& hard_state) {
  const auto& [term, voted_for] = hard_state;
  return Add(term).Add(voted_for);
}

Digest& Digest::Add(const raft::NewIncarnation& new_incarnation) {
  const auto& [incarnation] = new_incarnation;
  return Add(incarnation);
}

Digest& Digest::Add(const raft::LogBase& base) {
  const auto& [position, cluster] = base;
  return Add(position).Add(cluster);
}

Digest& Digest::Add(const raft::Configuration& configuration) {
  return AddFields(this, [&](auto& fields) { Describe(fields, configuration); });
}

Digest& Digest::Add(const raft::ProbeEcho& echo) {
  return AddFields(this, [&](auto& fields) { Describe(fields, echo); });
}

Digest& Digest::Add(const raft::Entry& entry) {
  return AddFields(this, [&](auto& fields) { DescribeEntry(fields, entry, nullptr); });
}

Digest& Digest::Add(const raft::Message& message) {
  return AddFields(this, [&](auto& fields) { Describe(fields, message); });
}

Digest& Digest::Add(const raft::Snapshot& snapshot) {
  const auto& [last_included, configuration, bytes, checksum] = snapshot;
  return Add(last_included).Add(configuration).Add(bytes).Add(checksum);
}

}  // namespace tidemark::explore
