// Sizes and durations with units, such as 2GiB and 200ms.
#ifndef TIDEMARK_COMMON_PROCESS_UNITS_H_
#define TIDEMARK_COMMON_PROCESS_UNITS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tidemark {

// The unit of a number that is given without one.
enum class BaseUnit { kBytes, kBytesPerSecond, kMicroseconds, kMilliseconds, kSeconds };

// Returns the unit that a flag's suffix implies, such as "-ms", or nullopt if the flag is neither a
// size nor a duration.
std::optional<BaseUnit> UnitOfFlag(std::string_view name);

// Converts a text such as 1.5GiB, 1h30m or "1h 30min" to `unit`. A size is rounded down to whole
// bytes, and a duration must be a whole number of `unit`. Returns nullopt for all other texts.
std::optional<uint64_t> ParseWithUnit(std::string_view text, BaseUnit unit);

// Like ParseWithUnit, but also accepts a number without a unit (see MakeDecimal). The error says
// what to type.
absl::StatusOr<uint64_t> ParseQuantity(std::string_view text, BaseUnit unit);

// Returns a suffix for an error message, such as ": it is too long", if the duration `text` is too
// long or has months or years. Otherwise returns an empty string.
std::string RemarkOnDuration(std::string_view text, BaseUnit unit = BaseUnit::kMilliseconds);

// Converts a text with a unit to a plain number of `unit`, and leaves a plain number unchanged.
// Returns an error message, or an empty string.
std::string RemoveUnit(std::string* text, BaseUnit unit);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_UNITS_H_
