// A client for tests: a blocking socket with timeouts, with or without TLS.
#ifndef TIDEMARK_COMMON_TESTING_CLIENT_H_
#define TIDEMARK_COMMON_TESTING_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/net/transport.h"
#include "common/tls/tls.h"

namespace tidemark::net {

class Client {
 public:
  // Connects to this port of 127.0.0.1, with TLS unless `tls` is null. If nobody listens there yet,
  // tries again. Aborts if that does not help within thirty seconds.
  explicit Client(uint16_t port, const Tls* tls = nullptr);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Why the handshake or the connection has failed; empty if it has not.
  const std::string& problem() const { return problem_; }
  // The names in the certificate that the other side has shown.
  std::vector<std::string> CertificateUris() const { return transport_->CertificateUris(); }

  // Returns false if the other side has closed the connection.
  bool Send(std::string_view bytes);
  // Closes this side's output.
  void CloseOutput() { transport_->CloseOutput(); }
  // Returns the next line without its newline. Returns nullopt if the other side has closed the
  // connection. Aborts if nothing comes within thirty seconds.
  std::optional<std::string> ReadLine();
  // Returns everything that comes until `is_complete` is true for it or the connection ends.
  std::string ReadUntil(const std::function<bool(std::string_view)>& is_complete);
  // Sends a line and returns the next one that comes.
  std::optional<std::string> SendAndReadLine(std::string_view line);

 private:
  // Returns false if the connection has failed or ended.
  bool ReadSome();
  // Repeats `io` until it is done, and returns the number of bytes. Returns 0 if the connection has
  // failed or ended.
  size_t RetryUntilDone(const std::function<IoResult()>& io);

  int fd_ = -1;
  std::unique_ptr<Transport> transport_;
  std::string problem_;
  std::string received_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TESTING_CLIENT_H_
