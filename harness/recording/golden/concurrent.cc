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
constexpr Duration kAnswerTimeout = Duration::Millis(1'000);
constexpr Duration kHandOverTimeout = Duration::Millis(100);

// Plays the recorded requests and faults once, and writes them and the replies as a transcript.
class Take {
 public:
  Take(const Schedule& schedule, const transcript::PlayOptions& options, int64_t seed)
      : schedule_(schedule), stage_(schedule, options, seed), stated_(stage_.Now()) {
    for (const std::string& line : Opening(schedule, seed)) Write(line);
  }

  // Plays `actions` and returns the transcript. Adds the requests whose reply differs from the
  // recorded one to `differ`.
  absl::StatusOr<Golden> Run(const std::vector<Action>& actions, std::vector<size_t>* differ) && {
    const Time began = stage_.Now();
    for (const Action& action : actions) {
      const Time due = began + Duration::Millis(action.us / 1000);
      stage_.Pass(due - stage_.Now());
      Do(action, due);
    }
    // Wait for replies to the last requests, so that they are not declared unanswered the moment
    // they are sent.
    const Time end = stage_.Now() + kAnswerTimeout;
    for (const size_t index : sent_at_[stage_.Now()]) stage_.Await(index, end - stage_.Now());
    CatchUp();
    if (!stage_.status().ok()) return stage_.status();
    for (const auto& [index, request] : sent_) {
      const Json* const answer = stage_.answer(index);
      if (answer == nullptr && request.msg_id) Write(UnansweredLine(request));
      if (!request.answer) continue;
      const bool same =
          answer != nullptr &&
          Reproduces(transcript::EscapeLiteral(*answer->Find("body")), *request.answer);
      golden_.reproduced += same ? 1 : 0;
      if (!same) differ->push_back(index);
      const Detour detour =
          answer == nullptr ? Detour::kNone : DetourOf(schedule_, request, *answer->Find("body"));
      golden_.lost_detours += detour < DetourOf(schedule_, request, *request.answer) ? 1 : 0;
    }
    if (hand_overs_ > 0) {
      golden_.remarks.push_back(
          Concat("Added transfer_leader requests: ", hand_overs_,
                 ", so that faults meet the leader that they met in the run."));
    }
    return std::move(golden_);
  }

 private:
  void Do(const Action& action, Time due) {
    switch (action.kind) {
      case Action::Kind::kRequest:
        Progress::ReportPart(
            Concat("request ", action.request + 1, " of ", schedule_.requests.size()));
        return Send(action.request, schedule_.requests[action.request],
                    stage_.BodyOf(action.request));
      case Action::Kind::kAnswer:
        // Wait for the reply, so that later actions follow it as they did in the recording.
        if (stage_.Running(schedule_.requests[action.request].node)) {
          stage_.Await(action.request, due + kAnswerTimeout - stage_.Now());
        }
        return;
      case Action::Kind::kFault:
        HandOverTo(action.leader);
        for (const std::string& line : action.lines) Fault(line);
        return;
    }
  }

  void Send(size_t index, const Asked& request, const Json& body) {
    CatchUp();
    Write(transcript::KeepFromFilling(InputLine(request, body)));
    stage_.Send(index, request, body);
    sent_.emplace_back(index, request);
    if (request.msg_id) sent_at_[stage_.Now()].push_back(index);
  }

  // Transfers leadership to the recorded `leader` before a fault, because elections are random and
  // a fault's effect depends on who leads.
  void HandOverTo(const std::string& leader) {
    const std::string now = stage_.Leader();
    if (now == leader || !stage_.Running(now) || !stage_.Running(leader)) return;
    const int64_t id = ++hand_overs_;
    const Json body = Json::Object({{"type", Json::String("transfer_leader")},
                                    {"msg_id", Json::Number(id)},
                                    {"to", Json::String(leader)}});
    const size_t index = schedule_.requests.size() + static_cast<size_t>(id);
    CatchUp();
    Write(NoteLine(Concat(leader, " led the recorded run at this point.")));
    Send(index, {"operator", now, body, id}, body);
    stage_.Await(index, kHandOverTimeout);
  }

  void Fault(const std::string& line) {
    CatchUp();
    Write(line);
    stage_.Do(line);
    stated_ = stage_.Now();  // a restarted node's `init` may have taken time
  }

  // Appends an advance_ms line and the newly received replies to the transcript. After a request or
  // fault, it advances even by 0 ms, which delivers the messages that have no delay.
  void CatchUp() {
    stage_.Pass(Duration());
    const std::vector<Json> heard = stage_.TakeHeard();
    if (!caught_up_ || stage_.Now() > stated_)
      Write(AdvanceLine((stage_.Now() - stated_).ToMillis()));
    stated_ = stage_.Now();
    for (const Json& message : heard)
      Write(WithOpenStatus(transcript::EscapeLiteral(message)).Spaced());
    caught_up_ = true;
  }

  void Write(std::string_view line) {
    ConcatTo(&golden_.text, line, "\n");
    caught_up_ = caught_up_ && line.starts_with(R"({"note")");
  }

  const Schedule& schedule_;
  Stage stage_;
  Time stated_;
  bool caught_up_ = false;  // nothing was done since the last CatchUp
  std::vector<std::pair<size_t, Asked>> sent_;
  std::map<Time, std::vector<size_t>> sent_at_;  // the requests that expect a reply, by send time
  int64_t hand_overs_ = 0;
  Golden golden_;
};

}  // namespace

absl::StatusOr<Golden> AsRecorded(const Schedule& schedule, const transcript::PlayOptions& options,
                                  int tries) {
  const auto recorded = static_cast<size_t>(std::ranges::count_if(
      schedule.requests, [](const Asked& request) { return request.answer.has_value(); }));
  std::optional<Golden> best;
  const EffectOrder order(schedule);
  std::set<size_t> moved;
  int64_t seed = 1;
  const auto losses = [recorded](const Golden& golden) {
    return recorded - golden.reproduced + golden.lost_detours;
  };
  for (int tried = 0; tried < tries && (!best || losses(*best) > 0); ++tried) {
    Progress::Emit(Concat("try ", tried + 1, " of ", tries,
                          best ? Concat(", best ", best->reproduced, " of ", recorded) : ""));
    std::vector<size_t> differ;
    absl::StatusOr<Golden> golden =
        Take(schedule, options, seed).Run(order.Actions(moved), &differ);
    if (!golden.ok()) return golden;
    const size_t count = moved.size();
    if (count > 0) {
      golden->remarks.push_back(
          Concat("Requests that are sent later, so that races end as in the run: ", count, "."));
    }
    if (!best || losses(*golden) < losses(*best)) best = *std::move(golden);
    for (const size_t request : differ) order.AddRivalsOf(request, &moved);
    if (moved.size() == count) ++seed;
  }
  Progress::Emit("replays the transcript");
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(best->text);
  if (!script.ok()) return script.status();
  const transcript::PlaybackResult played = transcript::Play(*script, options);
  if (!played.run.ok()) return played.run;
  if (played.mismatch) {
    return absl::UnavailableError(
        Concat("the nodes do not answer in the same way twice in virtual time: ",
               played.mismatch->actual));
  }
  // Give the replies the node's own spacing, which the first update would otherwise do.
  best->text = transcript::Rewrite(*script, played.blocks, transcript::MatchMode::kBytesIfPossible,
                                   played.captures)
                   .text;
  return WithoutIdleFaults(*std::move(best), played.warnings);
}

}  // namespace tidemark::recording
