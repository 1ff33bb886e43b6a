// Reads and writes integers in little-endian order, whatever the machine's own order is.
#ifndef TIDEMARK_NODE_STORAGE_FILES_BYTES_H_
#define TIDEMARK_NODE_STORAGE_FILES_BYTES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace tidemark::storage {

template <typename Integer>
void PutInteger(Integer value, char* to) {
  for (size_t i = 0; i < sizeof(Integer); ++i) to[i] = static_cast<char>(value >> (8 * i));
}

template <typename Integer>
void AppendInteger(Integer value, std::string* out) {
  char bytes[sizeof(Integer)];
  PutInteger(value, bytes);
  out->append(bytes, sizeof(Integer));
}

// REQUIRES: bytes.size() >= offset + sizeof(Integer).
template <typename Integer>
Integer GetInteger(std::string_view bytes, size_t offset) {
  Integer value = 0;
  for (size_t i = 0; i < sizeof(Integer); ++i) {
    value |= static_cast<Integer>(static_cast<unsigned char>(bytes[offset + i])) << (8 * i);
  }
  return value;
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_FILES_BYTES_H_
