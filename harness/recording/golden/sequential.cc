#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "common/process/progress.h"
#include "harness/recording/directive_text.h"
#include "harness/recording/golden/golden.h"
#include "harness/recording/golden/idle_faults.h"
#include "harness/recording/golden/linearization_order.h"
#include "harness/recording/golden/replay_cluster.h"
#include "harness/recording/message_text.h"
#include "harness/recording/status_wildcards.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/script/fill_in.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/update/varying.h"

namespace tidemark::recording {
namespace {

using json::Json;

// Maelstrom's codes for "timeout", "temporarily unavailable" and "crash".
constexpr int64_t kTimedOut = 0, kNotReady = 11, kCrashed = 13;
constexpr Duration kAskAgainAfter = Duration::Millis(50);
constexpr Duration kRetryFor = Duration::Millis(10'000);
// The minimum time that a cluster gets to recover from a fault other than a kill, because many node
// implementations resend unacknowledged messages after one second.
constexpr Duration kMinRecovery = Duration::Millis(1'200);
constexpr int kRehearsals = 2;
constexpr int kMaxBacktracks = 5;

std::optional<int64_t> ErrorCodeOf(const Json& body) {
  return TextAt(body, "type") == "error" ? IntegerAt(body, "code") : std::nullopt;
}

bool SaysWhenNotWhat(const Json& body) {
  const std::optional<int64_t> code = ErrorCodeOf(body);
  return code == kTimedOut || code == kNotReady || code == kCrashed;
}

bool OnlyReads(const Asked& request) {
  const std::string type = TextAt(request.body, "type");
  return type == "read" || type == "ryw_read";
}

// Returns how long gossip may take to reach all nodes.
Duration QuietFor(const Schedule& schedule) {
  if (schedule.lone) return {};
  const int64_t hop_ms = schedule.usual_silence_us / 1000 + schedule.delay_ms.value_or(0);
  return Duration::Millis(std::clamp<int64_t>(3 * hop_ms, 100, 1'500));
}

// What the trial runs have shown about one request.
struct Learned {
  bool left_out = false;
  bool unanswered = false;
  Detour detour = Detour::kNone;  // the longest in any run, because the leader may vary
  std::optional<Json> answer;     // the expected reply, with wildcards where runs differ
  // By request field: the transcript variable that fills it.
  std::map<std::string, std::string> brings;
  // By reply field: the transcript variable that captures it.
  std::map<std::string, std::string> gives;
};

class Serializer {
 public:
  Serializer(const Schedule& schedule, const transcript::PlayOptions& options)
      : schedule_(schedule),
        options_(options),
        quiet_(QuietFor(schedule)),
        learned_(schedule.requests.size()) {
    // Replies in Maelstrom's broadcast and g-set workloads hold sets. Mark those fields as
    // unordered in advance, since their order may vary in only one run of a hundred.
    for (const Asked& request : schedule.requests) {
      if (TextAt(request.body, "type") == "broadcast") sets_.insert("messages");
      if (request.body.Find("element") != nullptr) sets_.insert("value");
    }
    std::set<size_t> all;
    for (size_t i = 0; i < learned_.size(); ++i) all.insert(i);
    // Order the requests by when they took effect, or else by when they were answered.
    for (const Action& action : EffectOrder(schedule).Actions(all)) {
      if (action.kind != Action::Kind::kFault) {
        const std::optional<Json>& answer = schedule.requests[action.request].answer;
        if (answer && action.kind == Action::Kind::kRequest) continue;
        learned_[action.request].left_out = answer && SaysWhenNotWhat(*answer);
        may_refuse_ |= answer && ErrorCodeOf(*answer) == kNotReady;
      }
      order_.push_back(action);
    }
  }

  absl::StatusOr<Golden> Run(int confirmations) {
    if (absl::Status status = LearnAnswers(kRehearsals); !status.ok()) return status;
    for (int passed = 0; passed < confirmations; ++passed) {
      Progress::Emit(Concat("run ", ++runs_, ", ", passed, " of ", confirmations, " have passed"));
      const absl::StatusOr<bool> passes = Confirm();
      if (!passes.ok()) return passes.status();
      if (*passes) continue;
      passed = -1;
      // A replay ends at its first difference. A rehearsal shows all that vary with the leader.
      if (absl::Status status = LearnAnswers(1); !status.ok()) return status;
    }
    return WithoutIdleFaults(Result(), warnings_);
  }

 private:
  absl::Status LearnAnswers(int rehearsals) {
    while (rehearsals-- > 0) {
      Progress::Emit(Concat("run ", ++runs_, ", to learn the answers"));
      const absl::StatusOr<bool> fits = Rehearse();
      if (!fits.ok()) return fits.status();
      if (*fits) continue;
      if (++backtracks_ > kMaxBacktracks) return Unstable("other requests were answered each time");
      for (Learned& one : learned_) one = {.left_out = one.left_out};
      optional_.clear();
      rehearsals = kRehearsals;
    }
    ChooseCaptures();
    return absl::OkStatus();
  }

  // Returns how long to let the nodes recover after a fault.
  Duration RecoveryFrom(const Action& fault) const {
    const bool kills = fault.lines.back().starts_with(R"({"kill")");
    return schedule_.lone || kills ? Duration() : std::max(quiet_ * 2, kMinRecovery);
  }

  // Plays all requests once to learn the replies. Returns false if it removed requests with
  // unpredictable replies, since that changes the replies to later ones.
  absl::StatusOr<bool> Rehearse() {
    Stage stage(schedule_, options_, 1);
    std::set<size_t> open, unfit;
    bool spreads = false;  // the last write may not have reached all nodes yet
    Duration timeout = options_.wait;
    for (const Action& action : order_) {
      const bool fault = action.kind == Action::Kind::kFault;
      const size_t index = action.request;
      if (!fault && learned_[index].left_out) continue;
      const bool reads = !fault && OnlyReads(schedule_.requests[index]);
      if (spreads && (fault || reads)) stage.Pass(quiet_);
      spreads = !fault && !reads;
      if (fault) {
        for (const std::string& line : action.lines) stage.Do(line);
        stage.Pass(RecoveryFrom(action));
      } else if (!Ask(index, timeout, &stage)) {
        open.insert(index);
        if (schedule_.requests[index].answer) timeout = options_.wait / 10;
      } else if (SaysWhenNotWhat(*stage.answer(index)->Find("body"))) {
        unfit.insert(index);
      } else {
        if (learned_[index].unanswered) unfit.insert(index);
        Learn(index, *stage.answer(index));
      }
    }
    stage.Pass(quiet_);
    if (!stage.status().ok()) return stage.status();
    // Drop requests that were answered late or only in some runs: their replies have no predictable
    // position in a transcript.
    for (const size_t index : open) {
      if (stage.answer(index) != nullptr || learned_[index].answer) unfit.insert(index);
      learned_[index].unanswered = true;
    }
    for (const size_t index : unfit) learned_[index].left_out = true;
    return unfit.empty();
  }

  // Sends the request, and returns whether a reply came. If the recording has a reply, retries for
  // up to `timeout` while the node says that it is not ready.
  bool Ask(size_t index, Duration timeout, Stage* stage) {
    Progress::ReportPart(Concat("request ", index + 1, " of ", learned_.size()));
    const Asked& request = schedule_.requests[index];
    const Time limit = stage->Now() + timeout;
    while (true) {
      stage->Send(index, request, stage->BodyOf(index));
      if (!stage->Await(index, request.answer ? timeout : kAskAgainAfter * 4)) return false;
      const bool refused = ErrorCodeOf(*stage->answer(index)->Find("body")) == kNotReady;
      may_refuse_ |= refused;
      if (!refused || !request.answer || stage->Now() >= limit) return true;
      stage->Pass(kAskAgainAfter);
    }
  }

  void Learn(size_t index, const Json& message) {
    const Asked& request = schedule_.requests[index];
    passes_on_ |= TextAt(message, "src") != request.node;
    Detour& detour = learned_[index].detour;
    detour = std::max(detour, DetourOf(schedule_, request, *message.Find("body")));
    std::optional<Json>& known = learned_[index].answer;
    const Json actual = transcript::EscapeLiteral(message);
    if (known) NoteOptionalFields(*known->Find("body"), *actual.Find("body"));
    known = known ? transcript::CommonValue(*known, actual) : actual;
    // Once a field's list has appeared in a different order, treat that field as a set in all
    // replies.
    const Json& body = *known->Find("body");
    const Json common = request.answer ? transcript::CommonValue(body, *request.answer) : body;
    if (!common.is_object()) return;
    for (const auto& [name, value] : common.members()) {
      if (transcript::IsInAnyOrder(value)) sets_.insert(name);
    }
  }

  // Notes the fields that only one of two replies to the same request has. Such fields often depend
  // on which node leads, so they may come and go in any reply of that type.
  void NoteOptionalFields(const Json& known, const Json& actual) {
    const std::string type = TextAt(actual, "type");
    if (type != TextAt(known, "type")) return;
    for (const auto& [one, other] : {std::pair(&known, &actual), std::pair(&actual, &known)}) {
      for (const auto& [name, value] : one->members()) {
        if (name != "..." && name != "value" && other->Find(name) == nullptr)
          optional_[type].insert(name);
      }
    }
  }

  // Lets the expected `body` match with or without each optional field that it does not capture.
  void OpenOptionalFields(const Learned& learned, Json* body) const {
    const auto optional = optional_.find(TextAt(*body, "type"));
    if (optional == optional_.end()) return;
    for (const std::string& name : optional->second) {
      if (learned.gives.contains(name)) continue;
      std::erase_if(body->mutable_members(), [&](const auto& one) { return one.first == name; });
      if (!transcript::IsOpen(*body))
        body->mutable_members().emplace_back("...", Json::String("<any>"));
    }
  }

  // Chooses the earlier reply from which each request copies its fields. Only a field present in
  // every run can be captured, so each new run may change the choice.
  void ChooseCaptures() {
    for (Learned& one : learned_) one.gives.clear();
    std::set<size_t> earlier;
    for (const Action& action : order_) {
      if (action.kind == Action::Kind::kFault || learned_[action.request].left_out) continue;
      const size_t index = action.request;
      for (const Copied& copied : schedule_.requests[index].copied) {
        const std::optional<size_t> source = SourceOf(schedule_, index, copied, [&](size_t one) {
          const std::optional<Json>& answer = learned_[one].answer;
          return earlier.contains(one) && answer ? &*answer : nullptr;
        });
        std::string& name = learned_[index].brings[copied.field];
        name = source ? Concat("$", copied.source_field, "_", *source + 1) : "";
        if (source) learned_[*source].gives[copied.source_field] = name;
      }
      earlier.insert(index);
    }
  }

  Json Expected(size_t index) const {
    Json message = *learned_[index].answer;
    Json body = *message.Find("body");
    OpenOptionalFields(learned_[index], &body);
    for (auto& [name, value] : body.mutable_members()) {
      if (!sets_.contains(name) || !value.is_array() || transcript::IsInAnyOrder(value)) continue;
      value.mutable_items().insert(value.mutable_items().begin(), Json::String("<any_order>"));
    }
    // Accept any msg_id, because the node's counter may include gossip and retried requests.
    Replace(&body, "msg_id", Json::String("<any>"));
    for (const auto& [name, capture] : learned_[index].gives) {
      Replace(&body, name, Json::String(capture));
    }
    Replace(&message, "body", std::move(body));
    if (passes_on_) Replace(&message, "src", Json::String("<any>"));
    return message;
  }

  std::string Input(size_t index) const {
    const Asked& request = schedule_.requests[index];
    Json body =
        json::ParseJson(transcript::KeepFromFilling(request.body.Spaced()), json::kNestedLimits)
            .value_or(request.body);
    for (const auto& [field, name] : learned_[index].brings) {
      const Json nothing = field == "session" ? Json::Object() : Json::Number(int64_t{0});
      Replace(&body, field, name.empty() ? nothing : Json::String(name));
    }
    return InputLine(request, body);
  }

  // Returns the transcript. Fills `expecting` with the request that each expected line answers, by
  // line index.
  std::string Text(std::map<size_t, size_t>* expecting) const {
    std::vector<std::string> lines = Opening(schedule_), unanswered;
    const auto wait = [&](Duration span) {
      if (span > Duration()) lines.push_back(AdvanceLine(span.ToMillis()));
    };
    bool changed = false;
    for (const Action& action : order_) {
      if (action.kind == Action::Kind::kFault) {
        // Before a fault, give writes twice as long to replicate as in the trial runs. Those runs
        // showed only that the nodes that were read had caught up.
        if (std::exchange(changed, false)) wait(quiet_ * 2);
        lines.insert(lines.end(), action.lines.begin(), action.lines.end());
        wait(RecoveryFrom(action));
        continue;
      }
      const size_t index = action.request;
      if (learned_[index].left_out) continue;
      const Asked& request = schedule_.requests[index];
      const bool answered = learned_[index].answer.has_value();
      changed |= !OnlyReads(request);
      if (answered && (may_refuse_ || (!schedule_.lone && OnlyReads(request)))) {
        lines.push_back(Concat(R"({"retry_ms": )", kRetryFor.ToMillis(), "}"));
      }
      lines.push_back(Input(index));
      if (answered) {
        (*expecting)[lines.size()] = index;
        lines.push_back(WithOpenStatus(Expected(index)).Spaced());
      } else {
        wait(std::max(quiet_, kAskAgainAfter));
        if (request.msg_id) unanswered.push_back(UnansweredLine(request));
      }
    }
    lines.insert(lines.end(), unanswered.begin(), unanswered.end());
    return absl::StrJoin(lines, "\n") + "\n";
  }

  // Replays the transcript, and returns whether it passed. If a reply differs, makes the expected
  // reply less specific, so that it matches both.
  absl::StatusOr<bool> Confirm() {
    std::map<size_t, size_t> expecting;
    const absl::StatusOr<transcript::Script> script = transcript::ParseScript(Text(&expecting));
    if (!script.ok()) return script.status();
    const transcript::PlaybackResult played = transcript::Play(*script, options_);
    if (!played.run.ok()) return played.run;
    if (!played.mismatch) {
      warnings_ = played.warnings;
      return true;
    }
    const transcript::Mismatch& mismatch = *played.mismatch;
    const auto index = expecting.find(mismatch.line);
    const absl::StatusOr<Json> actual = json::ParseJson(mismatch.actual, json::kNestedLimits);
    const bool replaces = index != expecting.end() && actual.ok() &&
                          actual->Find("body") != nullptr && actual->Find("body")->is_object() &&
                          transcript::SameExchange(Expected(index->second), *actual);
    if (!replaces || ++backtracks_ > kMaxBacktracks) {
      const std::string what = mismatch.actual.empty() ? "an answer did not come" : mismatch.actual;
      return Unstable(Concat("the last time: ", transcript::Shortened(what, 300)));
    }
    Learn(index->second, *actual);
    return false;
  }

  static absl::Status Unstable(std::string_view how) {
    return absl::UnavailableError(
        Concat("the nodes answer differently in each run, even to one request at a time (", how,
               "). Record a run with fewer faults, or begin with --requests and edit that"));
  }

  Golden Result() const {
    std::map<size_t, size_t> expecting;
    Golden golden{Text(&expecting)};
    std::map<std::string, int> open;
    for (const auto& [line, index] : expecting) {
      const std::optional<Json>& recorded = schedule_.requests[index].answer;
      const Json body = *Expected(index).Find("body");
      for (const auto& [name, value] : body.members()) {
        const bool varied = learned_[index].answer->Find("body")->Find(name) != nullptr;
        if (name != "msg_id" && varied && transcript::IsAny(value)) ++open[name];
      }
      golden.reproduced += recorded && Reproduces(body, *recorded) ? 1 : 0;
    }
    for (size_t index = 0; index < learned_.size(); ++index) {
      const Asked& request = schedule_.requests[index];
      if (request.answer && learned_[index].detour < DetourOf(schedule_, request, *request.answer))
        ++golden.lost_detours;
    }
    golden.remarks.emplace_back("It sends one request at a time, so that none of them race.");
    if (const auto further = open.extract("...")) {
      golden.remarks.push_back(
          Concat("Answers whose fields are not the same in each run: ", further.mapped(),
                 ". No request copies an index or a token that is sometimes missing."));
    }
    for (const auto& [type, names] : optional_) {
      golden.remarks.push_back(Concat("Fields that come and go, and so are open in every ",
                                      JsonText(type), " unless they are captured: ", names.size(),
                                      "."));
    }
    for (const auto& [name, count] : open) {
      golden.remarks.push_back(Concat("Answers that leave ", JsonText(name),
                                      " open, because it differs from run to run: ", count, "."));
    }
    if (const auto count = std::ranges::count(learned_, true, &Learned::left_out); count > 0) {
      golden.remarks.push_back(Concat(
          "Requests left out, because they were refused, timed out or answered late: ", count,
          "."));
    }
    return golden;
  }

  const Schedule& schedule_;
  const transcript::PlayOptions& options_;
  const Duration quiet_;  // how long changes take to reach all nodes
  std::vector<Action> order_;
  std::vector<Learned> learned_;  // by request
  std::set<std::string> sets_;    // fields whose lists come in any order
  bool may_refuse_ = false;       // some node has said that it is not ready
  bool passes_on_ = false;        // some reply came from a node other than the one asked
  // By type of reply: the fields that a reply had only in some runs.
  std::map<std::string, std::set<std::string>> optional_;
  std::vector<transcript::Warning> warnings_;  // the warnings of the last replay that passed
  int runs_ = 0;
  int backtracks_ = 0;
};

}  // namespace

absl::StatusOr<Golden> OneAtATime(const Schedule& schedule, const transcript::PlayOptions& options,
                                  int confirmations) {
  return Serializer(schedule, options).Run(confirmations);
}

}  // namespace tidemark::recording
