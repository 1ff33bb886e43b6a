// The state that all steps share while a transcript is played: the cluster, the messages exchanged
// with it, and the reason why the replay stopped.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/world.h"
#include "harness/transcript/message_log.h"
#include "harness/transcript/play/fault_effects.h"
#include "harness/transcript/play/prohibitions.h"
#include "harness/transcript/play/unnumbered_requests.h"
#include "harness/transcript/player.h"
#include "harness/transcript/tracer.h"

namespace tidemark::transcript {

class Playback {
 public:
  // Both arguments must outlive this object.
  Playback(const Script& script, const PlayOptions& options);
  ~Playback();

  const Script& script() const { return script_; }
  const PlayOptions& options() const { return options_; }
  LineComparer& comparer() { return comparer_; }
  MessageLog& message_log() { return message_log_; }
  // The result so far.
  PlaybackResult& result() { return result_; }

  // The index of the line that is being played; at the end, the number of lines.
  size_t line_index() const { return line_index_; }
  void set_line_index(size_t line) { line_index_ = line; }
  const ScriptLine& current_line() const { return script_.lines[line_index_]; }

  // --- The cluster ---

  // Creates the cluster (the "world"), without starting any node.
  void CreateWorld(const StartDirective& start);
  bool has_world() const { return world_ != nullptr; }
  // Returns has_world(). If that is false, also stops the replay with an error.
  bool RequireWorld();
  // REQUIRES, for these accessors: has_world().
  cluster::World& world() { return *world_; }
  NetworkTracer& tracer() { return *tracer_; }
  FaultEffects& fault_effects() { return *fault_effects_; }
  // Injects a fault that a step needs, but that has no line of its own in the transcript.
  void InjectFault(const cluster::Fault& fault);

  // Lets time pass until something happens, but for at most 50 ms and not beyond `deadline`.
  void StepWorld(Time deadline);
  // Collects the nodes' output since the last call.
  void CollectOutput();
  // Called with each message from a node. Returns true if the transcript need not list the message
  // as an expected line. May be null.
  std::function<bool(const cluster::OutputLine&, const ReceivedOutput&)> intercept_message;

  // Activates the current line's `never` directive: from now on, a matching message is a mismatch.
  void ActivateProhibition() { prohibitions_.Activate(line_index_); }
  Prohibitions& prohibitions() { return prohibitions_; }
  // Records a mismatch if the message matches an active `never` directive.
  void CheckProhibitions(const ReceivedOutput& output);
  // Ends all `never` directives. Call before steps that the transcript does not contain.
  void EndProhibitions() { are_prohibitions_active_ = false; }
  // Returns whether the output is a crash after which the replay need not wait for anything.
  bool IsFatalCrash(const ReceivedOutput& output) const;
  // Call when sending a request whose reply the history checker does not judge. From then on,
  // CollectOutput does not treat unknown output as an immediate mismatch, because it may be that
  // reply.
  void RecordUncheckedRequest() { has_unchecked_request_ = true; }
  const UnnumberedRequests& unnumbered_requests() const { return unnumbered_requests_; }

  // --- Captures ---

  // If `name` is a capture such as $L, returns the node name that it holds, or stops the replay if
  // it holds none. Otherwise returns `name`.
  std::string ResolveNode(const std::string& name);
  std::vector<std::string> ResolveNodes(std::vector<std::string> names);
  std::string WithCapturesFilled(const std::string& bytes);

  // --- Blocks ---

  // Starts a new block. A block is one input line or directive of the transcript, plus the output
  // that follows it. Call this at each input line, and at each directive that acts on the cluster
  // or waits. Any output that has not been compared yet becomes part of the new block.
  void BeginBlock();
  OutputBlock& current_block() { return result_.blocks.back(); }

  // --- Stopping ---

  bool is_stopped() const { return is_stopped_; }
  void Stop() { is_stopped_ = true; }
  // Returns status.ok(). An error stops the replay, and is stored in PlaybackResult::run_status.
  bool StopOnError(const absl::Status& status);
  // Stops the replay and records the mismatch. Only the first mismatch is kept. `position` is a
  // position in the sequence of exchanged messages; the report shows the messages before it.
  void RecordMismatch(Mismatch mismatch, size_t position);
  void RecordMismatch(Mismatch::Kind kind, size_t line, const ReceivedOutput& output);
  // Stops because the current line cannot be carried out.
  void FailStep(std::string reason, const std::string& node = "");

 private:
  void LearnCaptures();

  const Script& script_;
  const PlayOptions& options_;
  std::unique_ptr<cluster::World> world_;
  std::unique_ptr<NetworkTracer> tracer_;  // observes the network only if the script has a `check`
  std::unique_ptr<FaultEffects> fault_effects_;
  LineComparer comparer_;
  Prohibitions prohibitions_;
  UnnumberedRequests unnumbered_requests_;
  MessageLog message_log_;
  PlaybackResult result_;
  size_t line_index_ = 0;
  const bool stops_at_crash_;
  bool are_prohibitions_active_ = true;
  bool is_stopped_ = false;
  size_t scanned_block_count_ = 0;  // LearnCaptures has seen this many complete blocks
  bool has_unchecked_request_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_
