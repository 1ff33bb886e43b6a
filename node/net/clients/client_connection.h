// The connection of one client: it sends lines of JSON and gets an answer to each when it is ready
// (docs/protocol.md).
#ifndef TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTION_H_
#define TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/time.h"
#include "common/net/connection.h"
#include "common/text/line_splitter.h"
#include "node/net/clients/access.h"
#include "node/net/clients/request_table.h"
#include "node/net/clients/tokens.h"
#include "node/wire/gateway.h"
#include "protocol/requests.h"

namespace tidemark::net {

class ClientConnections;

class ClientConnection final : public Connection {
 public:
  // `number` must not be that of any other connection during the life of the process. `owner` must
  // outlive the open connection.
  ClientConnection(ClientConnections* owner, uint64_t number, int fd,
                   std::unique_ptr<Transport> transport);

  uint64_t number() const { return number_; }

  // Adds the reply to what is to be sent. After one or more calls the caller must call Continue.
  void AddReply(server::Reply reply);
  // Sends the replies, and handles the lines that had to wait for them.
  void Continue();
  // Closes the connection if the client is too slow. To be called once a second.
  void CheckTimeouts(Time now);
  // Closes the connection if the client's token or certificate is not accepted any more.
  void RecheckAccess();
  // Handles no more lines. Once the open requests are answered, sends `error`, behind `header`, and
  // closes the connection.
  void Disconnect(const server::Error& error, std::string_view header = "");
  // Closes the connection at once, to free its memory. Sends `error` if the client reads.
  void Drop(const server::Error& error);
  // Closes the connection when the replies that it has got are sent. No more will come.
  void Abandon() { CloseWhenSent(); }

  // The memory that this client's slowness costs: an unfinished line, lines that wait until fewer
  // requests are open, and replies that were not read.
  size_t buffered_bytes() const {
    return lines_.buffered_bytes() + waiting_lines_.size() + unsent_bytes();
  }
  // Where the owner keeps how much of buffered_bytes() it has counted.
  size_t* counted_bytes() { return &counted_bytes_; }

 private:
  void OnOpen() override;
  void OnBytes(std::string_view bytes) override;
  void OnEndOfInput() override;
  void CloseSocket(int fd) override;
  void OnClosed(const std::string& reason) override;
  void OnSent() override { Continue(); }
  bool MayRead() const override;

  void HandleLines(std::string_view bytes);
  void HandleLine(const LineSplitter::Line& line);
  void HandleRequest(std::string_view line, const std::string& dest,
                     server::ClientRequest* request);
  void Authenticate(const wire::AuthRequest& auth);
  void Refuse(const wire::Refused& refused);
  // Returns the msg_id of the next reply; nullopt for a bare one.
  std::optional<int64_t> TakeMsgId(bool bare);
  // Whether the next lines have to wait.
  bool MustWait() const;
  // How many requests may be open. Somebody who asks for a large value a thousand times and reads
  // nothing must not get a thousand answers prepared.
  size_t MaxRequests() const;
  void CloseIfDone();
  void AppendLastWords(const server::Error& error, std::string_view header);
  void LogDisconnected(const std::string& reason);
  // Whether the client has had too much to read since the last call, and has read little of it.
  bool StaysSlow();
  // Handles the next lines after the thread has served others, unless they have to wait.
  void ContinueLater();

  ClientConnections* const owner_;
  const uint64_t number_;
  const Time opened_at_;
  LineSplitter lines_;
  Time line_begun_at_ = Time::Never();  // of the unfinished line
  std::string waiting_lines_;
  bool continues_later_ = false;
  RequestTable requests_;
  size_t answer_bytes_ = 0;  // how long an answer probably is; 0 before the first one
  int64_t next_msg_id_ = 0;  // of the next reply
  bool has_sent_ = false;    // the client has sent something
  bool bare_ = false;        // the last line that showed its form was a bare body
  bool input_ended_ = false;
  Access access_ = Access::kNone;
  std::optional<Tokens::Holder> holder_;  // absent if the client has not used a token
  int failed_authentications_ = 0;
  bool waits_after_failure_ = false;  // until the next CheckTimeouts
  // What the client had to read at the last CheckTimeouts; zero if that was not too much.
  size_t too_much_unread_ = 0;
  bool disconnects_ = false;                                         // its input is ignored
  std::optional<std::pair<server::Error, std::string>> last_words_;  // to be sent, with the header
  size_t counted_bytes_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTION_H_
