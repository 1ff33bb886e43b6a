// Building blocks for the Describe functions (common/base/described.h) that serialize requests and
// replies, both as JSON for clients and in a binary form.
#ifndef TIDEMARK_PROTOCOL_CLIENT_FIELDS_H_
#define TIDEMARK_PROTOCOL_CLIENT_FIELDS_H_

#include <cstdint>
#include <string_view>

#include "common/base/described.h"
#include "common/base/time.h"

namespace tidemark {

// Matches the visitors that read or write the client protocol's JSON. ClientJsonWriter
// (client_json.h) documents their extra methods.
template <typename Visitor>
concept IsClientJson = Visitor::kIsClientJson;

// Returns whether `visit` handles the fields that were added in `version` of the binary format,
// which peers and recordings use. Always true for JSON, where such fields are optional.
template <typename Visitor>
bool HasVersion(const Visitor& visit, uint8_t version) {
  if constexpr (requires { visit.version(); }) return visit.version() >= version;
  return true;
}

// Returns whether to visit a field that is optional in the client JSON. A JSON writer omits the
// field unless `is_needed`. Other formats always include it.
template <typename Visitor>
bool IncludesField(Visitor& visit, std::string_view name, bool is_needed) {
  if constexpr (IsClientJson<Visitor>) return visit.Has(name, is_needed);
  return true;
}

// Calls `describe`, and returns false if that finds an unparsable value in a reply, such as an enum
// name from a later release. The rest of the reply remains usable.
template <typename Visitor, typename Describer>
bool TryDescribe(Visitor& visit, const Describer& describe) {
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

// Serializes a signed integer. In a request, it must be from `low` to `high`.
struct AsSigned {
  int64_t low = INT64_MIN;
  int64_t high = INT64_MAX;
  template <typename Visitor>
  void operator()(Visitor& visit, std::string_view name, FieldRef<Visitor, int64_t> number) const {
    if constexpr (IsClientJson<Visitor>) {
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

// Serializes a duration, which clients give in milliseconds from `low` to `high`.
struct AsMillis {
  int64_t low = 0;
  int64_t high = int64_t{24} * 60 * 60 * 1000;
  template <typename Visitor>
  void operator()(Visitor& visit, std::string_view name,
                  FieldRef<Visitor, Duration> duration) const {
    if constexpr (!IsClientJson<Visitor>) return AsMicros{}(visit, name, duration);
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

// Serializes the value of a std::optional that is known to be present. `describe_value` is a
// functor such as AsCount, or a lambda with the same parameters.
template <typename Visitor>
void DescribePresent(Visitor& visit, std::string_view name, auto& optional,
                     const auto& describe_value) {
  if constexpr (Visitor::kFills) {
    if (!TryDescribe(visit, [&] { describe_value(visit, name, optional.emplace()); })) {
      optional.reset();
    }
  } else {
    describe_value(visit, name, *optional);
  }
}

// Serializes a std::optional field that was added to an existing struct. An empty optional is
// omitted from every format, so stored bytes stay valid. The field must come after the struct's
// older fields.
void DescribeAdded(auto& visit, std::string_view name, auto& optional, const auto& describe_value) {
  if (visit.Has(name, optional.has_value())) DescribePresent(visit, name, optional, describe_value);
}

// Like DescribeAdded, but for a key or value, which is omitted if it is empty.
void DescribeAddedValue(auto& visit, std::string_view name, auto& canonical) {
  if (visit.Has(name, !canonical.empty())) visit.Value(name, canonical);
}

// Like DescribeAdded, but for a bool, which is omitted if it is false. An explicit false is
// accepted only from clients, because a command in the log must have a unique encoding.
template <typename Visitor>
void DescribeAddedFlag(Visitor& visit, std::string_view name, auto& flag) {
  if (!visit.Has(name, flag)) return;
  visit.Bool(name, flag);
  if (!IsClientJson<Visitor> && !flag) visit.Refuse(name, "true or nothing");
}

// Serializes a std::optional field, with a presence byte in the binary form. For a field that is
// added to an existing struct, use DescribeAdded.
template <typename Visitor>
void DescribeOptional(Visitor& visit, std::string_view name, auto& optional,
                      const auto& describe_value) {
  if constexpr (IsClientJson<Visitor>) return DescribeAdded(visit, name, optional, describe_value);
  bool is_present = optional.has_value();
  visit.Bool(name, is_present);
  if (is_present) DescribePresent(visit, name, optional, describe_value);
}

// Serializes a bool that the client JSON omits if it is false.
void DescribeFlag(auto& visit, std::string_view name, auto& flag) {
  if (IncludesField(visit, name, flag)) visit.Bool(name, flag);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_CLIENT_FIELDS_H_
