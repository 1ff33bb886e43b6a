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
  bool stock_replies = false;
  host::StartOptions start;
  // Whether `start.directory` comes from MakeAutoDirectory. If so, each test of the parent process
  // gets its own subdirectory; SeenIds tells tests apart.
  bool auto_data_dir = false;
  // If set, the reply to init waits until Server::ready(), but at most for this long. If unset, or
  // if the node already has a log, init is answered at once.
  std::optional<Duration> init_held;
};

class StdioDriver : private host::FrontEnd {
 public:
  // `log` must outlive this object. Run() calls its Finish().
  StdioDriver(const StdioOptions& options, int in_fd, int out_fd, logging::Log* log);

  // Serves until the input ends, then answers the requests that need no other node, and returns. In
  // a single-node cluster on the real clock, every request is answered, at worst with a timeout.
  host::ExitStatus Run();

 private:
  host::ExitStatus Loop();
  host::ExitStatus EndOfInput(LineReader::State state);
  void WaitForInput();
  int WaitMs() const;
  Time Now() const;

  void TakeLine(const TextLine& line);
  void Take(const std::string& dest, protocol::InitRequest& init);
  void Take(const std::string& dest, protocol::AdvanceRequest& advance);
  void Take(const std::string& dest, protocol::ClientRequest& request);
  void Take(const std::string& dest, server::PeerMessage& message);
  // Unreachable: wire::Decode refuses `auth` on stdin.
  void Take(const std::string& dest, protocol::AuthRequest& auth);
  void Take(const std::string& dest, wire::Refused& refused);
  // Returns the higher length limit for a line that starts with `beginning`, or 0 if the line
  // cannot be a peer message. Peer messages may exceed the limit for clients, because they wrap
  // clients' values. The sender is no guide, because a leader may have joined without this node's
  // knowledge.
  size_t LimitFor(std::string_view beginning) const;
  bool HoldsMany() const;
  // If `dest` is another node, refuses the message and returns true. `from` is null for a peer
  // message.
  bool Misdirected(const std::string& dest, const protocol::ClientRef* from);
  [[gnu::cold]] void RefuseMisdirected(const std::string& dest, const protocol::ClientRef* from);

  void StartNode(const protocol::InitRequest& init);
  void LetLevelRise();
  // Sends the delayed reply to init if it is due, or unconditionally if `now_or_never`.
  void AnswerInit(bool now_or_never);
  absl::StatusOr<std::string> DataDirectory(const protocol::InitRequest& init);
  void CannotStart(const protocol::InitRequest& init, const absl::Status& why);
  void Refuse(const std::string& dest, const protocol::ClientRef& to, protocol::Error error);
  void StepPending();
  void Step(std::vector<server::Input>* inputs);
  // Updates the deadline, answers init if due, and stops if the node has failed.
  void AfterStep();
  // Assigns the reply a msg_id and appends it to the output buffer.
  void Reply(const NodeId& src, const protocol::Reply& reply);

  void Emit(const server::Event& event) override;
  void Log(logging::Level level, std::string text) override { Log(level, text, {}); }
  void Send(server::PeerMessage message) override;
  void SendReply(protocol::Reply&& reply) override;
  // Switches to the cluster's limit on the line length.
  void AdoptLimits(const Limits& limits) override;
  bool open() const override { return !stopped_.has_value(); }

  void TakeFromDisk();
  // Waits for a disk completion or the next deadline.
  void AwaitDisk();
  // Returns whether this node is a majority by itself, so that its requests depend only on its own
  // disk.
  bool Alone() const;
  // In a single-node cluster, waits until all writes that can complete have been answered.
  void FinishWrites();
  bool WritesGoOn() const;
  // Waits until all received writes are on disk, and all requests that need no further input are
  // answered. Waits for long polls only if `drained_`.
  void FinishAll();
  void ReportUnanswered();
  // Returns advice to append to a warning if the user seems to be running just one node of a larger
  // cluster by hand. Returns it only once, and an empty string otherwise.
  std::string TakeAdviceToRunAlone();
  // Logs advice about `error`. The advice is not added to the error's text, which users' golden
  // transcripts quote.
  void AdviseOn(const protocol::Error& error);
  void PassDeadline();
  void AdvanceTo(Time target);
  // `kind` groups messages for rate limiting (logging::Repetitions::Take). It is required if the
  // text depends on outside input.
  void Log(logging::Level level, std::string text, std::string_view kind);
  void Flush();
  void Stop(host::ExitStatus status);

  const StdioOptions options_;
  const int in_fd_;
  const int out_fd_;
  logging::Log* const log_;
  wire::GatewayOptions gateway_;
  LineReader reader_;
  size_t last_line_ = 0;  // number of the last input line

  std::unique_ptr<host::LocalNode> node_;  // null until init
  std::vector<server::Input> pending_;
  struct HeldInit {
    NodeId node;
    protocol::ClientRef from;
    int64_t msg_id = 0;  // the msg_id reserved for init_ok
    Time until;
  };
  std::optional<HeldInit> held_init_;    // the init request, until it is answered
  std::optional<uint64_t> incoming_id_;  // Maelstrom id of the current line
  std::unique_ptr<SeenIds> seen_ids_;    // set with --data-dir auto, once there is a node
  bool drained_ = false;                 // the input has ended, and long polls were told to return
  bool write_pending_ = false;           // pending_ contains a write
  // A new multi-node cluster; cleared by a peer message or by giving the advice.
  bool may_advise_alone_ = false;
  Time virtual_now_;
  Time deadline_ = Time::Never();
  int64_t next_msg_id_ = 0;  // for the next reply
  uint64_t rejected_ = 0;    // messages refused before they reached the node
  std::string out_;
  std::optional<host::ExitStatus> stopped_;
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_STDIO_DRIVER_H_
