// Fast string building for HTTP response headers. The headers of a read consist of about forty
// pieces, and each separate append to a string costs as much as copying hundreds of bytes.
#ifndef TIDEMARK_NODE_NET_HTTP_HEAD_TEXT_H_
#define TIDEMARK_NODE_NET_HTTP_HEAD_TEXT_H_

#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstring>
#include <iterator>
#include <memory>
#include <string>
#include <type_traits>

namespace tidemark::http {

// Like ConcatTo, but with a single append to `*out`. Any char array must be a string literal.
template <typename... Pieces>
void AppendAtOnce(std::string* out, const Pieces&... pieces) {
  constexpr size_t kMaxDigits = 20;
  const auto max_bytes = [&]<typename Piece>(const Piece& piece) {
    if constexpr (std::integral<Piece>) {
      return kMaxDigits;
    } else {
      return std::size(piece) - (std::is_array_v<Piece> ? 1 : 0);
    }
  };
  const size_t capacity = (max_bytes(pieces) + ...);
  char stack_buffer[512];
  const std::unique_ptr<char[]> heap_buffer(capacity > sizeof stack_buffer ? new char[capacity]
                                                                           : nullptr);
  char* const begin = heap_buffer != nullptr ? heap_buffer.get() : stack_buffer;
  char* end = begin;
  const auto put = [&]<typename Piece>(const Piece& piece) {
    if constexpr (std::integral<Piece>) {
      end = std::to_chars(end, end + kMaxDigits, piece).ptr;
    } else if (const size_t bytes = max_bytes(piece); bytes > 0) {
      std::memcpy(end, std::data(piece), bytes);
      end += bytes;
    }
  };
  (put(pieces), ...);
  out->append(begin, static_cast<size_t>(end - begin));
}

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_HEAD_TEXT_H_
