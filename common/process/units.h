// Sizes and durations with units, such as 2GiB and 200ms.
#ifndef TIDEMARK_COMMON_PROCESS_UNITS_H_
#define TIDEMARK_COMMON_PROCESS_UNITS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tidemark {

// What a bare number counts.
enum class BaseUnit { kBytes, kBytesPerSecond, kMicroseconds, kMilliseconds, kSeconds };

// A flag's name ends with its unit. Returns nullopt if the flag is neither a size nor a duration.
std::optional<BaseUnit> UnitOfFlag(std::string_view name);

// Converts a text such as 1.5GiB, 1h30m or "1h 30min" to `unit`. A size is rounded down to whole
// bytes, and a duration must be a whole number of `unit`. Returns nullopt for all other texts.
std::optional<uint64_t> ParseWithUnit(std::string_view text, BaseUnit unit);

// The same, but it also accepts a bare number (see MakeDecimal). The error says what to type.
absl::StatusOr<uint64_t> ParseQuantity(std::string_view text, BaseUnit unit);

// Returns an end for an error message, such as ": it is too long", if `text` is written like a
// duration but cannot be used. Otherwise returns an empty string.
std::string RemarkOnDuration(std::string_view text, BaseUnit unit = BaseUnit::kMilliseconds);

// Rewrites a text that has a unit as a bare number, and leaves a bare number as it is. Returns what
// is wrong, or an empty string.
std::string RemoveUnit(std::string* text, BaseUnit unit);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_UNITS_H_
