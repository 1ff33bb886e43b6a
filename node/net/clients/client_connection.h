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
#include "common/text/line_splitter.h"
#include "node/net/clients/request_table.h"
#include "node/net/clients/rights.h"
#include "node/net/clients/served_connection.h"
#include "node/net/clients/tokens.h"
#include "node/wire/gateway.h"
#include "protocol/requests.h"

namespace tidemark::net {

class ClientConnection final : public ServedConnection {
 public:
  explicit ClientConnection(NewConnection accepted);

  void AddReply(protocol::Reply&& reply) override;
  void Continue() override;
  void CheckTimeouts(Time now) override;
  void RecheckAccess() override;
  void Drop(const protocol::Error& error) override;
  size_t buffered_bytes() const override {
    return lines_.buffered_bytes() + waiting_lines_.size() + unsent_bytes();
  }
  bool has_open_request() const override { return requests_.unanswered() > 0; }
  bool is_watcher() const override {
    return watches_ && requests_.count() == requests_.waiting() &&
           buffered_bytes() == unsent_bytes();
  }
  // Handles no more lines. Once the open requests are answered, sends `error` and closes the
  // connection.
  void Disconnect(const protocol::Error& error);

 private:
  void OnOpen() override;
  void OnBytes(std::string_view bytes) override;
  void OnEndOfInput() override;
  void OnSent() override { Continue(); }
  bool MayRead() const override;

  void HandleLines(std::string_view bytes);
  void HandleLine(const LineSplitter::Line& line);
  void HandleRequest(std::string_view line, const std::string& dest,
                     protocol::ClientRequest* request);
  void Authenticate(const protocol::AuthRequest& auth);
  // Ends the requests that wait for changes if the client may read less than before.
  void SetRights(Rights rights);
  void Refuse(const wire::Refused& refused);
  // Adds the field `prefixes` to the error that was appended last.
  void AddPrefixes();
  // Returns the msg_id of the next reply; nullopt for a bare one.
  std::optional<int64_t> TakeMsgId(bool bare);
  // Whether the next lines have to wait.
  bool MustWait() const;
  // How many requests may be open. Somebody who asks for a large value a thousand times and reads
  // nothing must not get a thousand answers prepared.
  size_t MaxRequests() const;
  void CloseIfDone();
  void AppendFatalMessage(const protocol::Error& error);
  // Handles the next lines after the thread has served others, unless they have to wait.
  void ContinueLater();

  LineSplitter lines_;
  Time lines_read_at_;                  // the clock is read once for a batch of lines
  Time line_begun_at_ = Time::Never();  // of the unfinished line
  std::string waiting_lines_;
  RequestTable requests_;
  size_t answer_bytes_ = 0;  // how long an answer probably is; 0 before the first one
  int64_t next_msg_id_ = 0;  // of the next reply
  bool has_sent_ = false;    // the client has sent something
  bool bare_ = false;        // the last line that showed its form was a bare body
  bool input_ended_ = false;
  bool watches_ = false;  // the latest request was a watch, or came during one
  // Whether the client's last subscribe request asked for compressed pages of keys.
  bool compresses_keys_ = false;
  Rights rights_;
  std::optional<Tokens::Holder> holder_;  // absent if the client has not used a token
  int failed_authentications_ = 0;
  bool waits_after_failure_ = false;              // until the next CheckTimeouts
  std::optional<protocol::Error> fatal_message_;  // to be sent
};

Protocol LineProtocol();

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTION_H_
