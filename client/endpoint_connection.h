// A socket that is connected, or being connected, to a node's port for clients.
#ifndef TIDEMARK_CLIENT_ENDPOINT_CONNECTION_H_
#define TIDEMARK_CLIENT_ENDPOINT_CONNECTION_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "common/net/connection.h"
#include "common/text/line_splitter.h"

namespace tidemark::client {

struct ConnectionOptions {
  std::string token;  // empty: do not authenticate
  size_t max_reply_bytes = 0;
  // After this time the next address is tried. TCP, TLS and an access token take three round
  // trips, of up to a second each.
  Duration connect_timeout = Duration::Millis(4'000);
  // A connection ends if its node has more to read. Otherwise the requests of calls that have ended
  // would pile up for a node that hangs.
  size_t max_unsent_bytes = size_t{64} << 20;
  std::string token_file = {};  // may have a newer token when `token` is refused
};

// Returns whether `line` is an error reply with this reason. Cheap for lines that are not errors.
bool IsErrorWith(std::string_view line, std::string_view reason);

class EndpointConnection final : public net::Connection {
 public:
  struct Callbacks {
    std::function<void()> on_ready;  // requests can be sent
    std::function<void(std::string_view line)> on_line;
    std::function<void(const std::string& reason)> on_closed;  // the last call
    // Access was denied. Returns whether the next connection has another token.
    std::function<bool()> renew_token;
  };

  EndpointConnection(const net::IoContext& io, int fd, std::unique_ptr<net::Transport> transport,
                     const ConnectionOptions& options, Callbacks callbacks);

  // Whether the node has refused the token.
  bool denied() const { return denied_; }
  // REQUIRES: on_ready was called. The caller must call Flush.
  void Append(const std::string& body);

 private:
  void OnOpen() override;
  void OnBytes(std::string_view bytes) override;
  void OnEndOfInput() override { Close(""); }
  void OnLostEarly(const std::string& reason) override { Close(reason); }
  void OnClosed(const std::string& reason) override;
  bool MayRead() const override { return true; }

  void OnLine(std::string_view line);
  void OnLongLine(std::string_view beginning);

  const ConnectionOptions options_;
  Callbacks callbacks_;
  LineSplitter lines_;
  bool ready_ = false;
  bool has_sent_bare_ = false;  // a body without an envelope, which gets such a reply
  bool denied_ = false;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ENDPOINT_CONNECTION_H_
