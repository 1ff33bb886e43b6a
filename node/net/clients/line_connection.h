// One client's line-protocol connection (docs/protocol.md). The client sends lines of JSON, and
// each reply is sent as soon as it is ready.
#ifndef TIDEMARK_NODE_NET_CLIENTS_LINE_CONNECTION_H_
#define TIDEMARK_NODE_NET_CLIENTS_LINE_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/time.h"
#include "common/text/line_splitter.h"
#include "node/net/access/rights.h"
#include "node/net/access/tokens.h"
#include "node/net/clients/request_table.h"
#include "node/net/clients/served_connection.h"
#include "node/wire/gateway.h"
#include "protocol/requests.h"

namespace tidemark::net {

class LineConnection final : public ServedConnection {
 public:
  explicit LineConnection(NewConnection accepted);

  void AddReply(protocol::Reply&& reply) override;
  void Continue() override;
  void CheckTimeouts(Time now) override;
  void RecheckAccess() override;
  void Drop(const protocol::Error& error) override;
  size_t buffered_bytes() const override {
    return line_splitter_.buffered_bytes() + buffered_lines_.size() + unsent_bytes();
  }
  bool has_pending_request() const override { return requests_.unanswered_count() > 0; }
  bool is_watcher() const override {
    return is_watching_ && requests_.count() == requests_.long_poll_count() &&
           buffered_bytes() == unsent_bytes();
  }
  // Handles no more lines. Once the pending requests are answered, sends `error` and closes the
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
  // Replaces the rights. If the client may now read less, fails its long polls.
  void SetRights(Rights rights);
  // Takes all rights away, and disconnects.
  void RevokeAndDisconnect(const protocol::Error& error);
  void FailLongPolls(const protocol::Error& error);
  void Refuse(const wire::LineRefusal& refusal);
  // Adds the field `prefixes` to the error that was appended last.
  void AppendAllowedPrefixes();
  // Returns the msg_id for the next reply, or nullopt if the reply is `is_bare` (has no envelope).
  std::optional<int64_t> NextReplyMsgId(bool is_bare);
  // Returns whether the connection must pause handling request lines, for example because of
  // backpressure.
  bool ShouldPause() const;
  // Returns how many requests may be pending, based on recent reply sizes. A client that requests a
  // large value 1,000 times without reading must not get 1,000 replies buffered.
  size_t MaxPendingRequests() const;
  void CloseIfDone();
  void SendFatalError(const protocol::Error& error);
  // Schedules the buffered lines to be handled after the thread has served other connections. Does
  // nothing if ShouldPause() is true.
  void ScheduleBufferedLines();

  LineSplitter line_splitter_;
  Time lines_read_at_;                    // when the current batch of lines was read
  Time line_started_at_ = Time::Never();  // when the unfinished line began
  std::string buffered_lines_;
  RequestTable requests_;
  size_t estimated_reply_bytes_ = 0;  // 0 before the first reply
  int64_t next_msg_id_ = 0;
  bool has_received_bytes_ = false;
  bool last_line_was_bare_ = false;  // the last parsable line had no envelope
  bool input_ended_ = false;
  bool is_watching_ = false;  // the last request was a watch, or came while one was pending
  // Whether the client's last subscribe request asked for compressed pages of keys.
  bool should_compress_keys_ = false;
  Rights rights_;
  // Empty unless the client authenticated with a token.
  std::optional<Tokens::Holder> token_holder_;
  int failed_authentications_ = 0;
  // True if requests are paused after a failed authentication, until the next CheckTimeouts().
  bool is_paused_after_auth_failure_ = false;
  std::optional<protocol::Error> fatal_error_;  // sent just before closing
};

Protocol LineProtocol();

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_LINE_CONNECTION_H_
