#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/base/concat.h"
#include "common/process/progress.h"
#include "harness/recording/directive_text.h"
#include "harness/recording/golden/golden.h"
#include "harness/recording/golden/idle_faults.h"
#include "harness/recording/golden/linearization_order.h"
#include "harness/recording/golden/replay_cluster.h"
#include "harness/recording/status_wildcards.h"
#include "harness/transcript/script/fill_in.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/update/rewrite.h"

namespace tidemark::recording {
namespace {

using json::Json;

// How long past its recorded time to wait for a reply, since an election may take longer in the
// replay.
constexpr Duration kReplyTimeout = Duration::Millis(1'000);
constexpr Duration kHandOverTimeout = Duration::Millis(100);

// Plays the recorded requests and faults once, and writes them and the replies as a transcript.
class ConcurrentGoldenBuilder {
 public:
  ConcurrentGoldenBuilder(const Schedule& schedule, const transcript::PlayOptions& options,
                          int64_t seed)
      : schedule_(schedule), cluster_(schedule, options, seed), transcript_time_(cluster_.Now()) {
    for (const std::string& line : HeaderLines(schedule, seed)) WriteLine(line);
  }

  // Plays `actions` and returns the transcript. Adds the requests whose reply differs from the
  // recorded one to `differing_requests`.
  absl::StatusOr<GoldenTranscript> Run(const std::vector<Action>& actions,
                                       std::vector<size_t>* differing_requests) && {
    const Time started_at = cluster_.Now();
    for (const Action& action : actions) {
      const Time due_at = started_at + Duration::Millis(action.time_us / 1000);
      cluster_.AdvanceTime(due_at - cluster_.Now());
      ExecuteAction(action, due_at);
    }
    // Wait for replies to the last requests, so that they are not declared unanswered the moment
    // they are sent.
    const Time deadline = cluster_.Now() + kReplyTimeout;
    for (const size_t index : requests_by_send_time_[cluster_.Now()]) {
      cluster_.AwaitReply(index, deadline - cluster_.Now());
    }
    FlushTimeAndReplies();
    if (!cluster_.status().ok()) return cluster_.status();
    for (const auto& [index, request] : sent_requests_) {
      const Json* const reply = cluster_.reply(index);
      if (reply == nullptr && request.msg_id) WriteLine(UnansweredLine(request));
      if (!request.reply) continue;
      const bool is_reproduced =
          reply != nullptr &&
          ReproducesReply(transcript::EscapeLiteral(*reply->Find("body")), *request.reply);
      golden_.reproduced_count += is_reproduced ? 1 : 0;
      if (!is_reproduced) differing_requests->push_back(index);
      const ReadDetour detour =
          reply == nullptr ? ReadDetour::kNone : DetourOf(schedule_, request, *reply->Find("body"));
      golden_.lost_detour_count += detour < DetourOf(schedule_, request, *request.reply) ? 1 : 0;
    }
    if (hand_over_count_ > 0) {
      golden_.remarks.push_back(
          Concat("Added transfer_leader requests: ", hand_over_count_,
                 ", so that faults meet the leader that they met in the run."));
    }
    return std::move(golden_);
  }

 private:
  void ExecuteAction(const Action& action, Time due_at) {
    switch (action.kind) {
      case Action::Kind::kRequest:
        Progress::ReportPart(
            Concat("request ", action.request_index + 1, " of ", schedule_.requests.size()));
        return Send(action.request_index, schedule_.requests[action.request_index],
                    cluster_.FilledBodyOf(action.request_index));
      case Action::Kind::kReply:
        // Wait for the reply, so that later actions follow it as they did in the recording.
        if (cluster_.IsRunning(schedule_.requests[action.request_index].node)) {
          cluster_.AwaitReply(action.request_index, due_at + kReplyTimeout - cluster_.Now());
        }
        return;
      case Action::Kind::kFault:
        HandOverTo(action.leader);
        for (const std::string& line : action.fault_lines) InjectFault(line);
        return;
    }
  }

  void Send(size_t index, const RecordedRequest& request, const Json& body) {
    FlushTimeAndReplies();
    WriteLine(transcript::EscapeCaptures(InputLine(request, body)));
    cluster_.Send(index, request, body);
    sent_requests_.emplace_back(index, request);
    if (request.msg_id) requests_by_send_time_[cluster_.Now()].push_back(index);
  }

  // Transfers leadership to the recorded `leader` before a fault, because elections are random and
  // a fault's effect depends on who leads.
  void HandOverTo(const std::string& leader) {
    const std::string current_leader = cluster_.Leader();
    if (current_leader == leader || !cluster_.IsRunning(current_leader) ||
        !cluster_.IsRunning(leader)) {
      return;
    }
    const int64_t id = ++hand_over_count_;
    const Json body = Json::Object({{"type", Json::String("transfer_leader")},
                                    {"msg_id", Json::Number(id)},
                                    {"to", Json::String(leader)}});
    const size_t index = schedule_.requests.size() + static_cast<size_t>(id);
    FlushTimeAndReplies();
    WriteLine(NoteLine(Concat(leader, " led the recorded run at this point.")));
    Send(index, {"operator", current_leader, body, id}, body);
    cluster_.AwaitReply(index, kHandOverTimeout);
  }

  void InjectFault(const std::string& line) {
    FlushTimeAndReplies();
    WriteLine(line);
    cluster_.ExecuteDirective(line);
    transcript_time_ = cluster_.Now();  // a restarted node's `init` may have taken time
  }

  // Appends an advance_ms line and the newly received replies to the transcript. After a request or
  // fault, it advances even by 0 ms, which delivers the messages that have no delay.
  void FlushTimeAndReplies() {
    cluster_.AdvanceTime(Duration());
    const std::vector<Json> received = cluster_.TakeClientMessages();
    if (!is_flushed_ || cluster_.Now() > transcript_time_) {
      WriteLine(AdvanceLine((cluster_.Now() - transcript_time_).ToMillis()));
    }
    transcript_time_ = cluster_.Now();
    for (const Json& message : received) {
      WriteLine(WithStatusWildcards(transcript::EscapeLiteral(message)).ToMessageText());
    }
    is_flushed_ = true;
  }

  void WriteLine(std::string_view line) {
    ConcatTo(&golden_.text, line, "\n");
    is_flushed_ = is_flushed_ && line.starts_with(R"({"note")");
  }

  const Schedule& schedule_;
  ReplayCluster cluster_;
  Time transcript_time_;
  bool is_flushed_ = false;  // nothing was done since the last FlushTimeAndReplies
  std::vector<std::pair<size_t, RecordedRequest>> sent_requests_;
  // Only the requests that expect a reply.
  std::map<Time, std::vector<size_t>> requests_by_send_time_;
  int64_t hand_over_count_ = 0;
  GoldenTranscript golden_;
};

}  // namespace

absl::StatusOr<GoldenTranscript> MakeConcurrentGolden(const Schedule& schedule,
                                                      const transcript::PlayOptions& options,
                                                      int max_tries) {
  const auto recorded_reply_count = static_cast<size_t>(std::ranges::count_if(
      schedule.requests, [](const RecordedRequest& request) { return request.reply.has_value(); }));
  std::optional<GoldenTranscript> best_golden;
  const LinearizationOrder order(schedule);
  std::set<size_t> moved_requests;
  int64_t seed = 1;
  const auto loss_count = [recorded_reply_count](const GoldenTranscript& golden) {
    return recorded_reply_count - golden.reproduced_count + golden.lost_detour_count;
  };
  for (int attempt = 0; attempt < max_tries && (!best_golden || loss_count(*best_golden) > 0);
       ++attempt) {
    Progress::Emit(Concat(
        "try ", attempt + 1, " of ", max_tries,
        best_golden ? Concat(", best ", best_golden->reproduced_count, " of ", recorded_reply_count)
                    : ""));
    std::vector<size_t> differing_requests;
    absl::StatusOr<GoldenTranscript> golden =
        ConcurrentGoldenBuilder(schedule, options, seed)
            .Run(order.ReorderedActions(moved_requests), &differing_requests);
    if (!golden.ok()) return golden;
    const size_t previously_moved_count = moved_requests.size();
    if (previously_moved_count > 0) {
      golden->remarks.push_back(Concat(
          "Requests that are sent later, so that races end as in the run: ", previously_moved_count,
          "."));
    }
    if (!best_golden || loss_count(*golden) < loss_count(*best_golden)) {
      best_golden = *std::move(golden);
    }
    for (const size_t request : differing_requests) {
      order.AddRacingRequests(request, &moved_requests);
    }
    if (moved_requests.size() == previously_moved_count) ++seed;
  }
  Progress::Emit("replays the transcript");
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(best_golden->text);
  if (!script.ok()) return script.status();
  const transcript::PlaybackResult playback = transcript::Play(*script, options);
  if (!playback.run_status.ok()) return playback.run_status;
  if (playback.mismatch) {
    return absl::UnavailableError(
        Concat("the nodes do not answer in the same way twice in virtual time: ",
               playback.mismatch->actual));
  }
  // Give the replies the node's own spacing, which the first update would otherwise do.
  best_golden->text = transcript::RewriteExpectedLines(*script, playback.blocks,
                                                       transcript::MatchMode::kBytesIfPossible,
                                                       playback.captures_by_line)
                          .text;
  return WithoutIdleFaults(*std::move(best_golden), playback.warnings);
}

}  // namespace tidemark::recording
