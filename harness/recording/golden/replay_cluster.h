// A cluster on which recorded requests and faults are replayed, to learn which replies a transcript
// can expect.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_REPLAY_CLUSTER_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_REPLAY_CLUSTER_H_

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

// Drives the nodes in the same way as a transcript replay does. After an error, calls that act on
// the nodes do nothing.
class ReplayCluster final : private cluster::Network::Observer {
 public:
  // Starts the nodes as HeaderLines(schedule, seed) says. Both references must outlive this object.
  ReplayCluster(const Schedule& schedule, const transcript::PlayOptions& options, int64_t seed);
  ~ReplayCluster() override;
  ReplayCluster(const ReplayCluster&) = delete;
  ReplayCluster& operator=(const ReplayCluster&) = delete;

  // Executes a `start` or fault directive.
  void ExecuteDirective(const std::string& directive);
  // Sends a request, and discards any earlier reply to it. `index` is the request's position in the
  // schedule, or a higher number for an extra request.
  void Send(size_t index, const RecordedRequest& request, const json::Json& body);
  void AdvanceTime(Duration duration);
  // Runs the cluster until the request is answered, for at most `duration`. Returns whether it was.
  bool AwaitReply(size_t index, Duration duration);

  // Returns the body of request `index`, with its copied fields filled in from this run's replies.
  json::Json FilledBodyOf(size_t index) const;

  // Returns the whole reply message to request `index`; null if there is none yet.
  const json::Json* reply(size_t index) const;
  // Returns the messages to clients since the last call.
  std::vector<json::Json> TakeClientMessages() { return std::exchange(client_messages_, {}); }
  bool IsRunning(const std::string& node) const { return status_.ok() && world_->IsRunning(node); }
  Time Now() const { return world_ == nullptr ? Time() : world_->Now(); }
  std::string Leader() const { return leader_tracker_.LeaderAt(Now().us); }
  const absl::Status& status() const { return status_; }

 private:
  void StartNodes(const transcript::StartDirective& start);
  void CollectOutput();
  void OnSent(uint64_t /*message_id*/, Time /*now*/) override {}
  void OnArrived(uint64_t message_id, const cluster::Network::Delivery& delivery,
                 Time now) override;
  void OnLost(uint64_t /*message_id*/, const cluster::Network::Delivery& /*delivery*/,
              Time /*now*/) override {}

  const Schedule& schedule_;
  const transcript::PlayOptions& options_;
  std::unique_ptr<cluster::World> world_;
  absl::Status status_;
  PendingRequests pending_requests_;
  LeaderTracker leader_tracker_;
  std::vector<std::optional<json::Json>> replies_;
  std::vector<json::Json> client_messages_;
};

// Returns the request whose reply supplies the field `copied_field` of request `index`: the same
// one as in the recording, or else the client's latest reply with that field. `reply_of` returns a
// request's reply message, or null.
std::optional<size_t> FindSourceRequest(const Schedule& schedule, size_t index,
                                        const CopiedField& copied_field,
                                        const std::function<const json::Json*(size_t)>& reply_of);
// Sets the field `name` of `object` to `value`, if the field exists.
void ReplaceField(json::Json* object, std::string_view name, json::Json value);
// Returns the transcript directive that declares `request` unanswered at the end.
std::string UnansweredLine(const RecordedRequest& request);
// Returns whether the body `expected`, which may contain patterns, matches the recorded reply.
// Ignores run-specific fields such as indexes, node names and times, and compares only the code of
// an error.
bool ReproducesReply(const json::Json& expected, const json::Json& recorded);

// What a read went through because its node was behind. A redirect may follow a wait.
enum class ReadDetour : uint8_t { kNone, kWait, kRedirect };
// Returns the detour that the body `reply` reports for `request`.
ReadDetour DetourOf(const Schedule& schedule, const RecordedRequest& request,
                    const json::Json& reply);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_REPLAY_CLUSTER_H_
