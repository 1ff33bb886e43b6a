// Checks for the contents of unwritten file space: zeros, perhaps with a flipped bit.
#ifndef TIDEMARK_NODE_STORAGE_WAL_ZEROS_H_
#define TIDEMARK_NODE_STORAGE_WAL_ZEROS_H_

#include <bit>
#include <cstddef>
#include <cstring>
#include <optional>
#include <string_view>

namespace tidemark::storage {

inline bool IsAllZeros(std::string_view bytes) {
  return bytes.empty() ||
         (bytes[0] == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

// If exactly one bit is set in `bytes`, returns the offset of its byte. That indicates a bit flip
// in unused space, because any record or trailer has more bits set.
inline std::optional<size_t> FindSingleBitFlip(std::string_view bytes) {
  const size_t offset = bytes.find_first_not_of('\0');
  if (offset == std::string_view::npos) return std::nullopt;
  const bool is_single_bit = std::has_single_bit(static_cast<unsigned char>(bytes[offset]));
  return is_single_bit && IsAllZeros(bytes.substr(offset + 1)) ? std::optional(offset)
                                                               : std::nullopt;
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_ZEROS_H_
