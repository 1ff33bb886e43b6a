// Makes random messages and other described structs (common/base/described.h).
#ifndef TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGE_FILLER_H_
#define TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGE_FILLER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/described.h"
#include "common/base/random.h"
#include "node/raft/types.h"
#include "node/wire/peer/consensus_fields.h"
#include "protocol/command_fields.h"
#include "protocol/query_fields.h"

namespace tidemark::wire {

// Gives each field a random value that it may have. If a struct refuses its fields, it gets new
// ones.
class RandomMessageFiller {
 public:
  static constexpr bool kFills = true;

  explicit RandomMessageFiller(Random* random) : random_(random) {}

  // Fills `part` by `describe`, which describes it to this visitor, until it is valid.
  template <typename Part, typename Describer>
  void FillUntilValid(Part& part, const Describer& describe) {
    const bool was_valid = is_valid_;
    do {
      is_valid_ = true;
      part = Part();
      describe(part);
    } while (!is_valid_);
    is_valid_ = was_valid;
  }

  bool Has(std::string_view /*name*/, bool /*is_present*/) { return FlipCoin(); }
  template <typename Number>
  void Count(std::string_view /*name*/, Number& number, uint64_t low = 0,
             uint64_t high = kMaxCount) {
    // Terms are close together, so that the terms in a message are often valid.
    constexpr size_t kMaxOffset = std::is_same_v<Number, Term> ? 30 : 1000;
    const uint64_t offset = std::min<uint64_t>(high - low, RandomBelow(kMaxOffset));
    SetNumber(RandomBelow(8) == 0 ? high - offset : low + offset, &number);
  }
  template <typename Number>
  void Bits(std::string_view /*name*/, Number& bits) {
    SetNumber(random_->Next(), &bits);
  }
  template <typename Number>
  void BitsIf(bool is_present, std::string_view name, Number& bits) {
    if (is_present) Bits(name, bits);
  }
  template <typename Number>
  void Identity(std::string_view /*name*/, Number& identity) {
    SetNumber(sizeof identity == 8 ? random_->NextIdentity() : random_->NextIdentity32(),
              &identity);
  }
  template <typename Number>
  void IdentityIfKnown(std::string_view name, Number& identity) {
    if (FlipCoin()) Identity(name, identity);
  }
  template <typename Number>
  void IdentityOrNull(std::string_view name, Number& identity) {
    IdentityIfKnown(name, identity);
  }
  void Bool(std::string_view /*name*/, bool& value) { value = FlipCoin(); }
  void Choice(std::string_view /*name*/, size_t& chosen_index, const CaseLabels& labels) {
    chosen_index = RandomBelow(labels.names.size());
  }
  void Name(std::string_view name, std::string& node);
  void NameOrNull(std::string_view name, std::string& node) {
    if (FlipCoin()) Name(name, node);
  }
  void OptionalText(std::string_view name, std::string& text) { NameOrNull(name, text); }
  void Names(std::string_view name, std::vector<std::string>& nodes);
  void Envelope(std::string& from, std::string& to) {
    Name("src", from);
    Name("dest", to);
  }
  void Value(std::string_view name, std::string& canonical);
  void OptionalValue(std::string_view name, std::optional<std::string>& canonical) {
    if (FlipCoin()) Value(name, canonical.emplace());
  }
  void Bytes(std::string_view name, std::string& bytes, uint64_t max_bytes);
  template <typename Part>
  void Object(std::string_view /*name*/, Part& part) {
    FillUntilValid(part, [this](Part& candidate) { Describe(*this, candidate); });
  }
  // Random fields would hardly ever be those of a valid batch read.
  void Object(std::string_view name, protocol::KeySelection& selection) {
    protocol::BatchRead batch{.meta = FlipCoin()};
    protocol::DescribeBatchKeys(*this, batch.keys);
    if (batch.keys.empty()) return Object<protocol::KeySelection>(name, selection);
    selection = std::move(batch);
  }
  template <typename Part>
  void OptionalObject(std::string_view name, std::optional<Part>& part) {
    if (FlipCoin()) Object(name, part.emplace());
  }
  void OptionalSession(std::string_view name, std::optional<protocol::Session>& session) {
    OptionalObject(name, session);
  }
  template <typename Part>
  void List(std::string_view name, std::vector<Part>& parts, size_t low, size_t /*high*/) {
    for (size_t i = low + RandomBelow(3); i > 0; --i) Object(name, parts.emplace_back());
  }
  template <typename Part>
  void Rows(std::string_view name, std::vector<Part>& parts) {
    List(name, parts, 0, 0);
    if constexpr (std::is_same_v<Part, protocol::TxnOp>) {
      for (protocol::TxnOp& op : parts) {
        if (protocol::RequiredLevel(op.kind) > 1) op.value = std::to_string(1 + RandomBelow(1000));
      }
    }
  }
  template <typename Plain, typename Named>
  void Either(std::string_view plain, std::string_view named, std::variant<Plain, Named>& either) {
    FlipCoin() ? Object(plain, either.template emplace<Plain>())
               : Object(named, either.template emplace<Named>());
  }
  void Entries(std::string_view name, raft::EntryBatch& entries, raft::EntryContext context);
  void EntryBody(decltype(raft::Entry::body)& body);
  void Command(std::string_view name, raft::Payload& payload);
  void Refuse(std::string_view /*name*/, std::string_view /*expected*/, uint64_t /*got*/ = 0) {
    is_valid_ = false;
  }

 protected:
  size_t RandomBelow(size_t n) { return static_cast<size_t>(random_->Next() % n); }
  bool FlipCoin() { return RandomBelow(2) == 0; }

 private:
  Random* random_;
  bool is_valid_ = true;
};

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGE_FILLER_H_
