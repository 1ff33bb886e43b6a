// Reads requests with Boost.Beast. Only parser.cc includes its headers, which take five seconds to
// compile.
#ifndef TIDEMARK_NODE_NET_HTTP_PARSER_H_
#define TIDEMARK_NODE_NET_HTTP_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "node/net/http/request.h"

namespace tidemark::http {

// Of the request line and the headers; also of the line before a chunk, and of the trailers.
inline constexpr size_t kMaxHeadBytes = size_t{64} << 10;

class Parser {
 public:
  enum class Found {
    kNothing,  // more bytes are needed
    kHead,     // the headers are complete, and a body follows
    kRequest,  // call Reset before the next one
    kError,    // nothing more can be read
  };
  struct Error {
    int status = 0;
    std::string text;
  };

  Parser();
  ~Parser();

  // Removes from `*bytes` what it has read. The next call must begin with the rest.
  Found Read(std::string_view* bytes, uint64_t max_body_bytes);
  // Forgets the request, and gives its memory back if that is much.
  void Reset();

  // Whether Read has seen a byte of a request.
  bool begun() const;
  Request& request() { return request_; }
  const Request& request() const { return request_; }
  const Error& error() const { return error_; }

 private:
  class Beast;
  struct State;

  Request request_;
  Error error_;
  std::unique_ptr<State> state_;
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_PARSER_H_
