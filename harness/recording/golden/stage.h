// Nodes on which a schedule is played once more, to learn what a transcript of it can expect.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_STAGE_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_STAGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cluster/world.h"
#include "common/base/time.h"
#include "common/json/json.h"
#include "harness/recording/golden/schedule.h"
#include "harness/transcript/player.h"

namespace tidemark::recording {

// Does to the nodes what the player of transcripts does. After an error, no call does anything.
class Stage final : private cluster::Network::Observer {
 public:
  // Carries out Opening(schedule, seed). Both references must outlive this object.
  Stage(const Schedule& schedule, const transcript::PlayOptions& options, int64_t seed);
  ~Stage() override;
  Stage(const Stage&) = delete;
  Stage& operator=(const Stage&) = delete;

  // Carries out a line of Opening or of a fault.
  void Do(const std::string& directive);
  // `index` is the request's place in the schedule, or one after them all. Forgets an earlier
  // answer.
  void Send(size_t index, const Asked& request, const json::Json& body);
  void Pass(Duration span);
  // Lets time pass until the request is answered, but at most for `span`. Returns whether it is.
  bool Await(size_t index, Duration span);

  // Returns the body of a request, with what its client would have copied from the answers here.
  json::Json BodyOf(size_t index) const;

  // The whole message; null if there is none yet.
  const json::Json* answer(size_t index) const;
  // Returns the messages to clients since the last call.
  std::vector<json::Json> TakeHeard() { return std::exchange(heard_, {}); }
  bool Running(const std::string& node) const { return status_.ok() && world_->Running(node); }
  Time Now() const { return world_ == nullptr ? Time() : world_->Now(); }
  std::string Leader() const { return leaders_.LeaderAt(Now().us); }
  const absl::Status& status() const { return status_; }

 private:
  void Start(const transcript::Start& start);
  void Listen();
  void Sent(uint64_t /*number*/, Time /*now*/) override {}
  void Arrived(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;
  void Lost(uint64_t /*number*/, const cluster::Network::Delivery& /*delivery*/,
            Time /*now*/) override {}

  const Schedule& schedule_;
  const transcript::PlayOptions& options_;
  std::unique_ptr<cluster::World> world_;
  absl::Status status_;
  Requesters requesters_;
  LeaderWatch leaders_;
  std::vector<std::optional<json::Json>> answers_;
  std::vector<json::Json> heard_;
};

// Returns the answer from which a request copies this field: that to the same request as in the
// recorded run, or else the client's latest one that has such a field. `answer` returns the whole
// message that has answered a request, or null.
std::optional<size_t> SourceOf(const Schedule& schedule, size_t index, const Copied& copied,
                               const std::function<const json::Json*(size_t)>& answer);
// Gives another value to a member that the object has.
void Replace(json::Json* object, std::string_view name, json::Json value);
// Returns the directive that says that this request has no answer at the end.
std::string UnansweredLine(const Asked& request);
// Returns whether `expected`, a body that may have patterns, says what the recorded answer said.
// What names a place in a log, a node or a time is not compared, and of an error only its code.
bool Reproduces(const json::Json& expected, const json::Json& recorded);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_STAGE_H_
