// What all kinds of step share while a transcript is played: the cluster, the conversation with the
// cluster, and the reason why the replay has stopped.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/world.h"
#include "harness/transcript/conversation.h"
#include "harness/transcript/player.h"
#include "harness/transcript/tracer.h"

namespace tidemark::transcript {

class Playback {
 public:
  // Both must outlive this object.
  Playback(const Script& script, const PlayOptions& options);
  ~Playback();

  const Script& script() const { return script_; }
  const PlayOptions& options() const { return options_; }
  Comparer& comparer() { return comparer_; }
  Conversation& conversation() { return conversation_; }
  // The result so far.
  Played& played() { return played_; }

  // The index of the line that is being played; at the end, the number of lines.
  size_t line() const { return line_; }
  void set_line(size_t line) { line_ = line; }
  const ScriptLine& current() const { return script_.lines[line_]; }

  // --- The cluster ---

  // Makes the world, in which no node runs yet.
  void Begin(const Start& start);
  bool has_world() const { return world_ != nullptr; }
  // Stops the replay unless has_world().
  bool NeedWorld();
  // Both REQUIRE: has_world().
  cluster::World& world() { return *world_; }
  Tracer& tracer() { return *tracer_; }
  // Injects a fault that is not a line of the script.
  void Inject(const cluster::Fault& fault);

  // Lets time pass until something happens, at most until `limit`.
  void TakeStep(Time limit);
  // Takes what the nodes have said since the last call.
  void Listen();
  // Is offered each message, and returns true if the message needs no expected line. May be null.
  std::function<bool(const cluster::Line&, const Arrival&)> on_message;

  // Makes the `never` of the current line hold from now on.
  void Forbid() { never_.push_back(line_); }
  // Notes a mismatch if a message came that the transcript says never comes.
  void CheckNever(const Arrival& arrival);
  // From now on, a message may answer a request that the checker does not judge.
  void NoteUncheckedRequest() { has_unchecked_request_ = true; }

  // --- Captures ---

  // Returns the value if `name` is a capture, otherwise `name`.
  std::string ValueOf(const std::string& name);
  std::vector<std::string> ValuesOf(std::vector<std::string> names);
  std::string Filled(const std::string& bytes);

  // --- Blocks ---

  // To be called at a line that does something: begins a new block, because what comes from now on
  // belongs after this line. What came before and has not been compared yet is compared in the new
  // block.
  void Anchor();
  Block& block() { return played_.blocks.back(); }

  // --- Stopping ---

  bool stopped() const { return stopped_; }
  void Stop() { stopped_ = true; }
  // Stops if the status is an error, which means that the nodes cannot be run. Returns status.ok().
  bool Check(const absl::Status& status);
  // Stops with this mismatch, unless there was one before. `number` is the position of the first
  // exchange that does not belong to those before it.
  void Note(Mismatch mismatch, size_t number);
  void Note(Mismatch::Kind kind, size_t line, const Arrival& arrival);
  // Stops because the current line cannot be carried out.
  void Cannot(std::string why, const std::string& node = "");

 private:
  void LearnCaptures();

  const Script& script_;
  const PlayOptions& options_;
  std::unique_ptr<cluster::World> world_;
  std::unique_ptr<Tracer> tracer_;  // has messages only if the script has a check
  Comparer comparer_;
  Conversation conversation_;
  Played played_;
  size_t line_ = 0;
  bool stopped_ = false;
  std::vector<size_t> never_;  // the `never`s so far
  bool has_unchecked_request_ = false;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PLAYBACK_H_
