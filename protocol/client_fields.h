// What the descriptions (common/base/described.h) of requests and replies are made of. The JSON of
// clients leaves out a field that has its default, and bytes have every field.
#ifndef TIDEMARK_PROTOCOL_CLIENT_FIELDS_H_
#define TIDEMARK_PROTOCOL_CLIENT_FIELDS_H_

#include <cstdint>
#include <string_view>

#include "common/base/described.h"
#include "common/base/time.h"

namespace tidemark {

// The visitors that write and read the JSON of clients. ClientJsonWriter (client_json.h) documents
// their further calls.
template <typename Visitor>
concept OfClients = Visitor::kOfClients;

// Returns whether `visit` has the fields that came with this version of the messages between nodes.
// Only bytes have versions. In JSON such fields are optional.
template <typename Visitor>
bool HasVersion(const Visitor& visit, uint8_t version) {
  if constexpr (requires { visit.version(); }) return visit.version() >= version;
  return true;
}

// Returns whether to describe a field that the JSON of clients may lack. Who writes that JSON
// leaves it out unless `needed`.
template <typename Visitor>
bool IncludesField(Visitor& visit, std::string_view name, bool needed) {
  if constexpr (OfClients<Visitor>) return visit.Has(name, needed);
  return true;
}

// Calls `describe`. Returns false if that has met a word of a later release in a reply, which does
// not spoil the rest of the reply then.
template <typename Visitor, typename Describing>
bool TryDescribe(Visitor& visit, const Describing& describe) {
  if constexpr (requires { visit.Try(describe); }) return visit.Try(describe);
  describe();
  return true;
}

// --- Kinds of values, for the optional fields below ---------------------------------------------

struct AsCount {
  uint64_t low = 0;
  uint64_t high = kMaxCount;
  void operator()(auto& visit, std::string_view name, auto& number) const {
    visit.Count(name, number, low, high);
  }
};

// A number that may be negative. A request may have one from `low` to `high`.
struct AsSigned {
  int64_t low = INT64_MIN;
  int64_t high = INT64_MAX;
  template <typename Visitor>
  void operator()(Visitor& visit, std::string_view name, FieldRef<Visitor, int64_t> number) const {
    if constexpr (OfClients<Visitor>) {
      visit.Signed(name, number, low, high);
    } else {
      auto bits = static_cast<uint64_t>(number);
      visit.Bits(name, bits);
      if constexpr (Visitor::kFills) number = static_cast<int64_t>(bits);
    }
  }
};

struct AsMicros {
  void operator()(auto& visit, std::string_view name, auto& duration) const {
    AsSigned{}(visit, name, duration.us);
  }
};

// A duration in a request, which its client gives in milliseconds from `low` to `high`.
struct AsMillis {
  int64_t low = 0;
  int64_t high = int64_t{24} * 60 * 60 * 1000;
  template <typename Visitor>
  void operator()(Visitor& visit, std::string_view name,
                  FieldRef<Visitor, Duration> duration) const {
    if constexpr (!OfClients<Visitor>) return AsMicros{}(visit, name, duration);
    int64_t ms = duration.ToMillis();
    AsSigned{low, high}(visit, name, ms);
    if constexpr (Visitor::kFills) duration = Duration::Millis(ms);
  }
};

struct AsBits {
  void operator()(auto& visit, std::string_view name, auto& bits) const { visit.Bits(name, bits); }
};

struct AsObject {
  void operator()(auto& visit, std::string_view name, auto& part) const {
    visit.Object(name, part);
  }
};

// --- Optional fields ----------------------------------------------------------------------------

// Describes the value of a std::optional that is known to have one. `as` is one of the kinds above,
// or a lambda with their parameters.
template <typename Visitor>
void DescribePresent(Visitor& visit, std::string_view name, auto& optional, const auto& as) {
  if constexpr (Visitor::kFills) {
    if (!TryDescribe(visit, [&] { as(visit, name, optional.emplace()); })) optional.reset();
  } else {
    as(visit, name, *optional);
  }
}

// Describes a std::optional that is added to a struct. Without a value it is in no form, so stored
// bytes stay valid and need no new format. It must come after the fields that the struct had.
void DescribeAdded(auto& visit, std::string_view name, auto& optional, const auto& as) {
  if (visit.Has(name, optional.has_value())) DescribePresent(visit, name, optional, as);
}

// The same for a key or value, which is absent if it is empty.
void DescribeAddedValue(auto& visit, std::string_view name, auto& canonical) {
  if (visit.Has(name, !canonical.empty())) visit.Value(name, canonical);
}

// The same for a bool, which is absent if it is false. Only clients may say false, because a
// command has one encoding.
template <typename Visitor>
void DescribeAddedFlag(Visitor& visit, std::string_view name, auto& flag) {
  if (!visit.Has(name, flag)) return;
  visit.Bool(name, flag);
  if (!OfClients<Visitor> && !flag) visit.Refuse(name, "true or nothing");
}

// Describes a std::optional that a struct has had from its beginning. It always takes a byte.
template <typename Visitor>
void DescribeOptional(Visitor& visit, std::string_view name, auto& optional, const auto& as) {
  if constexpr (OfClients<Visitor>) return DescribeAdded(visit, name, optional, as);
  bool present = optional.has_value();
  visit.Bool(name, present);
  if (present) DescribePresent(visit, name, optional, as);
}

// Describes a bool that clients leave out if it is false.
void DescribeFlag(auto& visit, std::string_view name, auto& flag) {
  if (IncludesField(visit, name, flag)) visit.Bool(name, flag);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_CLIENT_FIELDS_H_
