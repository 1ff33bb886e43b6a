// Parses HTTP requests with Boost.Beast. Only parser.cc includes Beast's headers, which take five
// seconds to compile.
#ifndef TIDEMARK_NODE_NET_HTTP_PARSER_H_
#define TIDEMARK_NODE_NET_HTTP_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "node/net/http/request.h"

namespace tidemark::http {

// The size limit for the request line plus headers. It also applies to a chunk's header line, and
// to the trailers.
inline constexpr size_t kMaxHeadBytes = size_t{64} << 10;

class Parser {
 public:
  enum class Result {
    kNeedMoreBytes,
    kHeadComplete,     // the headers are complete, and a body follows
    kRequestComplete,  // call Reset() before the next
    kError,            // nothing more can be read
  };
  struct Error {
    int status = 0;
    std::string text;
  };

  Parser();
  ~Parser();

  // Parses from `*bytes`, and removes the consumed prefix. The next call must start with the
  // remaining bytes.
  Result Parse(std::string_view* bytes, uint64_t max_body_bytes);
  // Clears the request, and frees its buffers if they are large.
  void Reset();

  // Whether Parse has seen a byte of a request.
  bool has_begun() const;
  Request& request() { return request_; }
  const Request& request() const { return request_; }
  const Error& error() const { return error_; }

 private:
  class BeastParser;
  struct State;

  Request request_;
  Error error_;
  std::unique_ptr<State> state_;
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_PARSER_H_
