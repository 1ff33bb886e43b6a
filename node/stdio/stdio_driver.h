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
#include "node/host/node_start.h"
#include "node/logging/log.h"
#include "node/logging/notice.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/server.h"
#include "node/stdio/line_reader.h"
#include "node/stdio/seen_ids.h"
#include "node/wire/gateway.h"
#include "protocol/request_codec.h"

namespace tidemark::stdio {

struct StdioOptions {
  server::Options server;
  wire::GatewayOptions gateway;
  bool stock_replies = false;
  host::StartOptions start;
  // `start.directory` comes from MakeAutoDirectory. Each test that the parent process runs gets a
  // subdirectory of its own; message ids tell tests apart (SeenIds).
  bool auto_data_dir = false;
  // If set, init is answered when the node is ready to serve (Server::ready), but no later than
  // after this time. If the node already has a log, or if this is not set, init is answered at
  // once.
  std::optional<Duration> init_held;
};

class StdioDriver : private host::FrontEnd {
 public:
  // `log` must outlive this object. Run finishes it.
  StdioDriver(const StdioOptions& options, int in_fd, int out_fd, logging::Log* log);

  // Serves until the input ends, then answers everything that does not need other nodes, and
  // returns. If the cluster has no other nodes, every request is answered, at the latest with a
  // timeout.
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
  // The gateway refuses `auth` on stdin.
  void Take(const std::string& dest, protocol::AuthRequest& auth);
  void Take(const std::string& dest, wire::Refused& refused);
  // The limit for a line that begins with `beginning` and is too long for a client's message.
  // Messages between nodes may be longer, because they contain clients' values and more.
  size_t LimitFor(std::string_view beginning) const;
  bool HoldsMany() const;
  // Refuses a message that is for another node, and returns true then. `from` is null for a peer's.
  bool Misdirected(const std::string& dest, const protocol::ClientRef* from);
  [[gnu::cold]] void RefuseMisdirected(const std::string& dest, const protocol::ClientRef* from);

  void StartNode(const protocol::InitRequest& init);
  void LetLevelRise();
  // Answers init if it is time to, or (`now_or_never`) in any case.
  void AnswerInit(bool now_or_never);
  absl::StatusOr<std::string> DataDirectory(const protocol::InitRequest& init);
  void CannotStart(const protocol::InitRequest& init, const absl::Status& why);
  void Refuse(const std::string& dest, const protocol::ClientRef& to, protocol::Error error);
  void StepPending();
  void Step(std::vector<server::Input>* inputs);
  // Does what this front end has to do after the node has been given something.
  void AfterStep();
  // Numbers the reply and prints it.
  void Reply(const NodeId& src, const protocol::Reply& reply);

  void Emit(const server::Event& event) override;
  void Log(logging::Level level, std::string text) override { Log(level, text, {}); }
  void Send(server::PeerMessage message) override;
  void SendReply(protocol::Reply&& reply) override;
  // Sets the limit for lines to that of the node's cluster.
  void AdoptLimits(const Limits& limits) override;
  bool open() const override { return !stopped_.has_value(); }

  void TakeFromDisk();
  // Waits until the disk has done something or the next deadline has passed.
  void AwaitDisk();
  // Whether this node is the only one in the cluster. What becomes of a request then depends on its
  // own disk only.
  bool Alone() const;
  // If the node is alone: waits until all writes that can be completed have been answered.
  void FinishWrites();
  bool WritesGoOn() const;
  // Waits until everything received is on disk, and everything that needs no further input is
  // answered.
  void FinishAll();
  void ReportUnanswered();
  // Returns sentences to append to a warning, if the user seems to run one node of several by hand.
  // Otherwise, and after the first time, returns an empty text.
  std::string TakeAdviceToRunAlone();
  // Users' transcripts quote the text of an error, so further advice goes to the log.
  void AdviseOn(const protocol::Error& error);
  void PassDeadline();
  void AdvanceTo(Time target);
  // For `kind` see logging::Repetitions::Take. It must be given if others determine the text.
  void Log(logging::Level level, std::string text, std::string_view kind);
  void Flush();
  void Stop(host::ExitStatus status);

  const StdioOptions options_;
  const int in_fd_;
  const int out_fd_;
  logging::Log* const log_;
  wire::GatewayOptions gateway_;
  LineReader reader_;
  size_t last_line_ = 0;  // its number

  std::unique_ptr<host::LocalNode> node_;  // null until init
  std::vector<server::Input> pending_;
  struct HeldInit {
    NodeId node;
    protocol::ClientRef from;
    int64_t msg_id = 0;  // the msg_id of the answer
    Time until;
  };
  std::optional<HeldInit> held_init_;    // init, if it is not answered yet
  std::optional<uint64_t> incoming_id_;  // of the line being processed
  std::unique_ptr<SeenIds> seen_ids_;    // set with --data-dir auto, once there is a node
  bool drained_ = false;           // the input has ended, and nobody waits for a change any more
  bool write_pending_ = false;     // pending_ contains a write
  bool may_advise_alone_ = false;  // the cluster is new, and none of its other nodes has spoken
  Time virtual_now_;
  Time deadline_ = Time::Never();
  int64_t next_msg_id_ = 0;  // of the next reply
  uint64_t rejected_ = 0;    // messages that were refused here, before the node had them
  std::string out_;
  std::optional<host::ExitStatus> stopped_;
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_STDIO_DRIVER_H_
