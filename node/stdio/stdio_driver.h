// The Maelstrom driver: runs one node on stdin and stdout, with a real clock or a virtual one that
// messages advance. Only this code knows where the node's input, output and time come from.
#ifndef TIDEMARK_NODE_STDIO_STDIO_DRIVER_H_
#define TIDEMARK_NODE_STDIO_STDIO_DRIVER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "node/host/exit_status.h"
#include "node/host/local_node.h"
#include "node/host/node_starter.h"
#include "node/logging/log.h"
#include "node/logging/notice.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/server.h"
#include "node/stdio/line_reader.h"
#include "node/stdio/message_id_tracker.h"
#include "node/wire/gateway.h"
#include "protocol/request_codec.h"

namespace tidemark::stdio {

struct StdioOptions {
  server::Options server;
  wire::GatewayOptions gateway;
  bool maelstrom_fields_only = false;
  host::StartOptions start;
  // Whether `start.directory` comes from MakeAutoDirectory. If so, each test of the parent process
  // gets its own subdirectory; MessageIdTracker tells tests apart.
  bool auto_data_dir = false;
  // If set, the reply to init waits until Server::is_ready(), but at most for this long. If unset,
  // or if the node already has a log, init is answered at once.
  std::optional<Duration> max_init_reply_delay;
};

class StdioDriver : private host::FrontEnd {
 public:
  // `log` must outlive this object. Run() calls its Finish().
  StdioDriver(const StdioOptions& options, int in_fd, int out_fd, logging::Log* log);

  // Serves until the input ends, then answers the requests that need no other node, and returns. In
  // a single-node cluster on the real clock, every request is answered, at worst with a timeout.
  host::ExitStatus Run();

 private:
  host::ExitStatus RunLoop();
  host::ExitStatus OnEndOfInput(LineReader::InputState state);
  void WaitForInput();
  int PollTimeoutMs() const;
  Time Now() const;

  void HandleLine(const TextLine& line);
  void HandleMessage(const std::string& dest, protocol::InitRequest& init);
  void HandleMessage(const std::string& dest, protocol::AdvanceRequest& advance);
  void HandleMessage(const std::string& dest, protocol::ClientRequest& request);
  void HandleMessage(const std::string& dest, server::PeerMessage& message);
  // Unreachable: wire::DecodeLine refuses `auth` on stdin.
  void HandleMessage(const std::string& dest, protocol::AuthRequest& auth);
  void HandleMessage(const std::string& dest, wire::LineRefusal& refusal);
  // Returns the higher length limit for a line that starts with `prefix`, or 0 if the line cannot
  // be a peer message. Peer messages may exceed the limit for clients, because they wrap clients'
  // values. The sender is no guide, because a leader may have joined without this node's knowledge.
  size_t LineLimitFor(std::string_view prefix) const;
  bool IsNearRequestLimit() const;
  // If `dest` is another node, refuses the message and returns true. `from` is null for a peer
  // message.
  bool RefuseIfMisdirected(const std::string& dest, const protocol::ClientRef* from);
  [[gnu::cold]] void RefuseMisdirected(const std::string& dest, const protocol::ClientRef* from);

  void StartNode(const protocol::InitRequest& init);
  void AllowLevelUpgrade();
  // Sends the delayed reply to init if it is due, or unconditionally if `force`.
  void MaybeAnswerInit(bool force);
  absl::StatusOr<std::string> DataDirectory(const protocol::InitRequest& init);
  void OnStartFailed(const protocol::InitRequest& init, const absl::Status& error);
  void Refuse(const std::string& dest, const protocol::ClientRef& to, protocol::Error error);
  void StepPendingInputs();
  void Step(std::vector<server::Input>* inputs);
  // Updates the deadline, answers init if due, and stops if the node has failed.
  void AfterStep();
  // Assigns the reply a msg_id and appends it to the output buffer.
  void AppendReply(const NodeId& src, const protocol::Reply& reply);

  void Emit(const server::Event& event) override;
  void Log(logging::Level level, std::string text) override { Log(level, text, {}); }
  void Send(server::PeerMessage message) override;
  void SendReply(protocol::Reply&& reply) override;
  // Switches to the cluster's limit on the line length.
  void AdoptLimits(const Limits& limits) override;
  bool is_running() const override { return !exit_status_.has_value(); }

  void ProcessDiskResults();
  // Waits for a disk completion or the next deadline.
  void AwaitDisk();
  // Returns whether this node is a majority by itself, so that its requests depend only on its own
  // disk.
  bool IsSoleVoter() const;
  // In a single-node cluster, waits until all writes that can complete have been answered.
  void FinishWrites();
  bool CanWritesProgress() const;
  // Waits until all received writes are on disk, and all requests that need no further input are
  // answered. Waits for long polls only if `is_draining_`.
  void FinishAllRequests();
  void ReportUnanswered();
  // Returns advice to append to a warning if the user seems to be running just one node of a larger
  // cluster by hand. Returns it only once, and an empty string otherwise.
  std::string TakeAdviceToRunAlone();
  // Logs advice about `error`. The advice is not added to the error's text, which users' golden
  // transcripts quote.
  void LogAdviceFor(const protocol::Error& error);
  void ProcessTimeouts();
  void AdvanceTo(Time target);
  // `kind` groups messages for rate limiting (logging::RepetitionLimiter::Submit). It is required
  // if the text depends on outside input.
  void Log(logging::Level level, std::string text, std::string_view kind);
  void Flush();
  void Stop(host::ExitStatus status);

  const StdioOptions options_;
  const int in_fd_;
  const int out_fd_;
  logging::Log* const logger_;
  wire::GatewayOptions gateway_options_;
  LineReader reader_;
  size_t last_line_number_ = 0;

  std::unique_ptr<host::LocalNode> node_;  // null until init
  std::vector<server::Input> pending_inputs_;
  struct PendingInit {
    NodeId node;
    protocol::ClientRef from;
    int64_t msg_id = 0;  // the msg_id reserved for init_ok
    Time reply_deadline;
  };
  std::optional<PendingInit> pending_init_;        // the init request, until it is answered
  std::optional<uint64_t> incoming_maelstrom_id_;  // Maelstrom id of the current line
  std::unique_ptr<MessageIdTracker> id_tracker_;   // set with --data-dir auto, once there is a node
  bool is_draining_ = false;        // the input has ended, and long polls were told to return
  bool has_pending_write_ = false;  // pending_inputs_ contains a write
  // A new multi-node cluster; cleared by a peer message or by giving the advice.
  bool may_advise_running_alone_ = false;
  Time virtual_now_;
  Time deadline_ = Time::Never();
  int64_t next_msg_id_ = 0;      // for the next reply
  uint64_t rejected_count_ = 0;  // messages refused before they reached the node
  std::string output_buffer_;
  std::optional<host::ExitStatus> exit_status_;
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_STDIO_DRIVER_H_
