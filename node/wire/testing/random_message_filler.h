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
class MessageMaker {
 public:
  static constexpr bool kFills = true;

  explicit MessageMaker(Random* random) : random_(random) {}

  // Fills `part` by `show`, which describes it to this visitor, until it is valid.
  template <typename Part, typename Show>
  void Draw(Part& part, const Show& show) {
    const bool ok_before = ok_;
    do {
      ok_ = true;
      part = Part();
      show(part);
    } while (!ok_);
    ok_ = ok_before;
  }

  bool Has(std::string_view /*name*/, bool /*present*/) { return Coin(); }
  template <typename Number>
  void Count(std::string_view /*name*/, Number& number, uint64_t low = 0,
             uint64_t high = kMaxCount) {
    // Terms are close together, so that the terms in a message are often valid.
    constexpr size_t kNear = std::is_same_v<Number, Term> ? 30 : 1000;
    const uint64_t away = std::min<uint64_t>(high - low, Below(kNear));
    SetNumber(Below(8) == 0 ? high - away : low + away, &number);
  }
  template <typename Number>
  void Bits(std::string_view /*name*/, Number& bits) {
    SetNumber(random_->Next(), &bits);
  }
  template <typename Number>
  void BitsIf(bool said, std::string_view name, Number& bits) {
    if (said) Bits(name, bits);
  }
  template <typename Number>
  void Identity(std::string_view /*name*/, Number& identity) {
    SetNumber(sizeof identity == 8 ? random_->NextIdentity() : random_->NextIdentity32(),
              &identity);
  }
  template <typename Number>
  void IdentityIfKnown(std::string_view name, Number& identity) {
    if (Coin()) Identity(name, identity);
  }
  template <typename Number>
  void IdentityOrNull(std::string_view name, Number& identity) {
    IdentityIfKnown(name, identity);
  }
  void Bool(std::string_view /*name*/, bool& value) { value = Coin(); }
  void Choice(std::string_view /*name*/, size_t& chosen, const CaseLabels& words) {
    chosen = Below(words.names.size());
  }
  void Name(std::string_view name, std::string& node);
  void NameOrNull(std::string_view name, std::string& node) {
    if (Coin()) Name(name, node);
  }
  void OptionalText(std::string_view name, std::string& text) { NameOrNull(name, text); }
  void Names(std::string_view name, std::vector<std::string>& nodes);
  void Envelope(std::string& from, std::string& to) {
    Name("src", from);
    Name("dest", to);
  }
  void Value(std::string_view name, std::string& canonical);
  void OptionalValue(std::string_view name, std::optional<std::string>& canonical) {
    if (Coin()) Value(name, canonical.emplace());
  }
  void Bytes(std::string_view name, std::string& bytes, uint64_t max);
  template <typename Part>
  void Object(std::string_view /*name*/, Part& part) {
    Draw(part, [this](Part& one) { Describe(*this, one); });
  }
  // Random fields would hardly ever be those of a valid batch read.
  void Object(std::string_view name, protocol::Selection& selection) {
    protocol::BatchRead batch{.meta = Coin()};
    protocol::DescribeBatchKeys(*this, batch.keys);
    if (batch.keys.empty()) return Object<protocol::Selection>(name, selection);
    selection = std::move(batch);
  }
  template <typename Part>
  void OptionalObject(std::string_view name, std::optional<Part>& part) {
    if (Coin()) Object(name, part.emplace());
  }
  void OptionalSession(std::string_view name, std::optional<protocol::Session>& session) {
    OptionalObject(name, session);
  }
  template <typename Part>
  void List(std::string_view name, std::vector<Part>& parts, size_t low, size_t /*high*/) {
    for (size_t i = low + Below(3); i > 0; --i) Object(name, parts.emplace_back());
  }
  template <typename Part>
  void Rows(std::string_view name, std::vector<Part>& parts) {
    List(name, parts, 0, 0);
    if constexpr (std::is_same_v<Part, protocol::TxnOp>) {
      for (protocol::TxnOp& op : parts) {
        if (protocol::LevelOf(op.kind) > 1) op.value = std::to_string(1 + Below(1000));
      }
    }
  }
  template <typename Plain, typename Named>
  void Either(std::string_view plain, std::string_view named, std::variant<Plain, Named>& either) {
    Coin() ? Object(plain, either.template emplace<Plain>())
           : Object(named, either.template emplace<Named>());
  }
  void Entries(std::string_view name, raft::SentEntries& entries, raft::EntryPlace place);
  void EntryBody(decltype(raft::Entry::body)& body);
  void Command(std::string_view name, raft::Payload& payload);
  void Refuse(std::string_view /*name*/, std::string_view /*expected*/, uint64_t /*got*/ = 0) {
    ok_ = false;
  }

 protected:
  size_t Below(size_t n) { return static_cast<size_t>(random_->Next() % n); }
  bool Coin() { return Below(2) == 0; }

 private:
  Random* random_;
  bool ok_ = true;
};

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGE_FILLER_H_
