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
  Comparer& comparer() { return comparer_; }
  Conversation& conversation() { return conversation_; }
  // The result so far.
  PlaybackResult& played() { return played_; }

  // The index of the line that is being played; at the end, the number of lines.
  size_t line() const { return line_; }
  void set_line(size_t line) { line_ = line; }
  const ScriptLine& current() const { return script_.lines[line_]; }

  // --- The cluster ---

  // Creates the cluster (the "world"), without starting any node.
  void Begin(const Start& start);
  bool has_world() const { return world_ != nullptr; }
  // Returns has_world(). If that is false, also stops the replay with an error.
  bool NeedWorld();
  // REQUIRES, for these accessors: has_world().
  cluster::World& world() { return *world_; }
  Tracer& tracer() { return *tracer_; }
  FaultEffects& faults() { return *faults_; }
  // Injects a fault that a step needs, but that has no line of its own in the transcript.
  void Inject(const cluster::Fault& fault);

  // Lets time pass until something happens, but for at most 50 ms and not beyond `limit`.
  void TakeStep(Time limit);
  // Collects the nodes' output since the last call.
  void Listen();
  // Called with each message from a node. Returns true if the transcript need not list the message
  // as an expected line. May be null.
  std::function<bool(const cluster::Line&, const Arrival&)> on_message;

  // Activates the current line's `never` directive: from now on, a matching message is a mismatch.
  void Forbid() { prohibitions_.Add(line_); }
  Prohibitions& prohibitions() { return prohibitions_; }
  // Records a mismatch if the message matches an active `never` directive.
  void CheckNever(const Arrival& arrival);
  // Ends all `never` directives. Call before steps that the transcript does not contain.
  void EndProhibitions() { forbids_ = false; }
  // Returns whether the arrival is a crash after which the replay need not wait for anything.
  bool IsFinalCrash(const Arrival& arrival) const;
  // Call when sending a request whose reply the history checker does not judge. From then on,
  // Listen does not treat unknown output as an immediate mismatch, because it may be that reply.
  void NoteUncheckedRequest() { has_unchecked_request_ = true; }
  const UnnumberedRequests& unnumbered() const { return unnumbered_; }

  // --- Captures ---

  // If `name` is a capture such as $L, returns the node name that it holds, or stops the replay if
  // it holds none. Otherwise returns `name`.
  std::string ValueOf(const std::string& name);
  std::vector<std::string> ValuesOf(std::vector<std::string> names);
  std::string Filled(const std::string& bytes);

  // --- Blocks ---

  // Starts a new block. A block is one input line or directive of the transcript, plus the output
  // that follows it. Call this at each input line, and at each directive that acts on the cluster
  // or waits. Any output that has not been compared yet becomes part of the new block.
  void Anchor();
  Block& block() { return played_.blocks.back(); }

  // --- Stopping ---

  bool stopped() const { return stopped_; }
  void Stop() { stopped_ = true; }
  // Returns status.ok(). An error stops the replay, and is stored in PlaybackResult::run.
  bool Check(const absl::Status& status);
  // Stops the replay and records the mismatch. Only the first mismatch is kept. `number` is a
  // position in the sequence of exchanged messages; the report shows the messages before it.
  void Note(Mismatch mismatch, size_t number);
  void Note(Mismatch::Kind kind, size_t line, const Arrival& arrival);
  // Stops because the current line cannot be carried out.
  void Cannot(std::string why, const std::string& node = "");

 private:
  void LearnCaptures();

  const Script& script_;
  const PlayOptions& options_;
  std::unique_ptr<cluster::World> world_;
  std::unique_ptr<Tracer> tracer_;  // observes the network only if the script has a `check`
  std::unique_ptr<FaultEffects> faults_;
  Comparer comparer_;
  Prohibitions prohibitions_;
  UnnumberedRequests unnumbered_;
  Conversation conversation_;
  PlaybackResult played_;
  size_t line_ = 0;
  const bool stops_at_crash_;
  bool forbids_ = true;
  bool stopped_ = false;
  size_t learned_blocks_ = 0;  // LearnCaptures has seen this many complete blocks
  bool has_unchecked_request_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_
