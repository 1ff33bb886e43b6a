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
constexpr int64_t kErrorTimeout = 0, kErrorUnavailable = 11, kErrorCrash = 13;
constexpr Duration kRetryInterval = Duration::Millis(50);
constexpr Duration kRetryDuration = Duration::Millis(10'000);
// The minimum time that a cluster gets to recover from a fault other than a kill, because many node
// implementations resend unacknowledged messages after one second.
constexpr Duration kMinRecoveryTime = Duration::Millis(1'200);
constexpr int kLearningRunCount = 2;
constexpr int kMaxBacktracks = 5;

std::optional<int64_t> ErrorCodeOf(const Json& body) {
  return StringField(body, "type") == "error" ? IntegerField(body, "code") : std::nullopt;
}

bool IsTransientError(const Json& body) {
  const std::optional<int64_t> code = ErrorCodeOf(body);
  return code == kErrorTimeout || code == kErrorUnavailable || code == kErrorCrash;
}

bool IsReadOnly(const RecordedRequest& request) {
  const std::string type = StringField(request.body, "type");
  return type == "read" || type == "ryw_read";
}

// Returns how long gossip may take to reach all nodes.
Duration PropagationTimeOf(const Schedule& schedule) {
  if (schedule.is_single_node) return {};
  const int64_t hop_ms = schedule.gossip_interval_us / 1000 + schedule.delay_ms.value_or(0);
  return Duration::Millis(std::clamp<int64_t>(3 * hop_ms, 100, 1'500));
}

// What the learning runs have shown about one request.
struct LearnedRequest {
  bool is_omitted = false;
  bool was_unanswered = false;
  ReadDetour detour = ReadDetour::kNone;  // the longest in any run, because the leader may vary
  std::optional<Json> expected_reply;     // the expected reply, with wildcards where runs differ
  // By request field: the transcript variable that fills it.
  std::map<std::string, std::string> captures_by_request_field;
  // By reply field: the transcript variable that captures it.
  std::map<std::string, std::string> captures_by_reply_field;
};

class SequentialGoldenBuilder {
 public:
  SequentialGoldenBuilder(const Schedule& schedule, const transcript::PlayOptions& options)
      : schedule_(schedule),
        options_(options),
        propagation_time_(PropagationTimeOf(schedule)),
        learned_requests_(schedule.requests.size()) {
    // Replies in Maelstrom's broadcast and g-set workloads hold sets. Mark those fields as
    // unordered in advance, since their order may vary in only one run of a hundred.
    for (const RecordedRequest& request : schedule.requests) {
      if (StringField(request.body, "type") == "broadcast") unordered_fields_.insert("messages");
      if (request.body.Find("element") != nullptr) unordered_fields_.insert("value");
    }
    std::set<size_t> all_requests;
    for (size_t i = 0; i < learned_requests_.size(); ++i) all_requests.insert(i);
    // Order the requests by when they took effect, or else by when they were answered.
    for (const Action& action : LinearizationOrder(schedule).ReorderedActions(all_requests)) {
      if (action.kind != Action::Kind::kFault) {
        const std::optional<Json>& reply = schedule.requests[action.request_index].reply;
        if (reply && action.kind == Action::Kind::kRequest) continue;
        learned_requests_[action.request_index].is_omitted = reply && IsTransientError(*reply);
        saw_unavailable_ |= reply && ErrorCodeOf(*reply) == kErrorUnavailable;
      }
      ordered_actions_.push_back(action);
    }
  }

  absl::StatusOr<GoldenTranscript> Run(int required_passes) {
    if (absl::Status status = LearnReplies(kLearningRunCount); !status.ok()) return status;
    for (int pass_count = 0; pass_count < required_passes; ++pass_count) {
      Progress::Emit(
          Concat("run ", ++run_count_, ", ", pass_count, " of ", required_passes, " have passed"));
      const absl::StatusOr<bool> has_passed = ReplayToConfirm();
      if (!has_passed.ok()) return has_passed.status();
      if (*has_passed) continue;
      pass_count = -1;
      // A replay ends at its first difference. A learning run shows all that vary with the leader.
      if (absl::Status status = LearnReplies(1); !status.ok()) return status;
    }
    return WithoutIdleFaults(BuildGolden(), warnings_);
  }

 private:
  absl::Status LearnReplies(int runs_left) {
    while (runs_left-- > 0) {
      Progress::Emit(Concat("run ", ++run_count_, ", to learn the answers"));
      const absl::StatusOr<bool> is_stable = PlayLearningRun();
      if (!is_stable.ok()) return is_stable.status();
      if (*is_stable) continue;
      if (++backtrack_count_ > kMaxBacktracks) {
        return UnstableRepliesError("other requests were answered each time");
      }
      for (LearnedRequest& learned : learned_requests_) {
        learned = {.is_omitted = learned.is_omitted};
      }
      optional_fields_by_type_.clear();
      runs_left = kLearningRunCount;
    }
    ChooseCaptures();
    return absl::OkStatus();
  }

  // Returns how long to let the nodes recover after a fault.
  Duration RecoveryTimeAfter(const Action& fault) const {
    const bool is_kill = fault.fault_lines.back().starts_with(R"({"kill")");
    return schedule_.is_single_node || is_kill ? Duration()
                                               : std::max(propagation_time_ * 2, kMinRecoveryTime);
  }

  // Plays all requests once to learn the replies. Returns false if it removed requests with
  // unpredictable replies, since that changes the replies to later ones.
  absl::StatusOr<bool> PlayLearningRun() {
    ReplayCluster replay_cluster(schedule_, options_, 1);
    std::set<size_t> unanswered_requests, unpredictable_requests;
    bool is_propagating = false;  // the last write may not have reached all nodes yet
    Duration timeout = options_.line_timeout;
    for (const Action& action : ordered_actions_) {
      const bool is_fault = action.kind == Action::Kind::kFault;
      const size_t index = action.request_index;
      if (!is_fault && learned_requests_[index].is_omitted) continue;
      const bool is_read = !is_fault && IsReadOnly(schedule_.requests[index]);
      if (is_propagating && (is_fault || is_read)) replay_cluster.AdvanceTime(propagation_time_);
      is_propagating = !is_fault && !is_read;
      if (is_fault) {
        for (const std::string& line : action.fault_lines) replay_cluster.ExecuteDirective(line);
        replay_cluster.AdvanceTime(RecoveryTimeAfter(action));
      } else if (!SendAndAwait(index, timeout, &replay_cluster)) {
        unanswered_requests.insert(index);
        if (schedule_.requests[index].reply) timeout = options_.line_timeout / 10;
      } else if (IsTransientError(*replay_cluster.reply(index)->Find("body"))) {
        unpredictable_requests.insert(index);
      } else {
        if (learned_requests_[index].was_unanswered) unpredictable_requests.insert(index);
        LearnReply(index, *replay_cluster.reply(index));
      }
    }
    replay_cluster.AdvanceTime(propagation_time_);
    if (!replay_cluster.status().ok()) return replay_cluster.status();
    // Drop requests that were answered late or only in some runs: their replies have no predictable
    // position in a transcript.
    for (const size_t index : unanswered_requests) {
      if (replay_cluster.reply(index) != nullptr || learned_requests_[index].expected_reply) {
        unpredictable_requests.insert(index);
      }
      learned_requests_[index].was_unanswered = true;
    }
    for (const size_t index : unpredictable_requests) learned_requests_[index].is_omitted = true;
    return unpredictable_requests.empty();
  }

  // Sends the request, and returns whether a reply came. If the recording has a reply, retries for
  // up to `timeout` while the node says that it is not ready.
  bool SendAndAwait(size_t index, Duration timeout, ReplayCluster* replay_cluster) {
    Progress::ReportPart(Concat("request ", index + 1, " of ", learned_requests_.size()));
    const RecordedRequest& request = schedule_.requests[index];
    const Time deadline = replay_cluster->Now() + timeout;
    while (true) {
      replay_cluster->Send(index, request, replay_cluster->FilledBodyOf(index));
      if (!replay_cluster->AwaitReply(index, request.reply ? timeout : kRetryInterval * 4)) {
        return false;
      }
      const bool is_unavailable =
          ErrorCodeOf(*replay_cluster->reply(index)->Find("body")) == kErrorUnavailable;
      saw_unavailable_ |= is_unavailable;
      if (!is_unavailable || !request.reply || replay_cluster->Now() >= deadline) return true;
      replay_cluster->AdvanceTime(kRetryInterval);
    }
  }

  void LearnReply(size_t index, const Json& message) {
    const RecordedRequest& request = schedule_.requests[index];
    saw_forwarded_reply_ |= StringField(message, "src") != request.node;
    ReadDetour& detour = learned_requests_[index].detour;
    detour = std::max(detour, DetourOf(schedule_, request, *message.Find("body")));
    std::optional<Json>& expected = learned_requests_[index].expected_reply;
    const Json actual = transcript::EscapeLiteral(message);
    if (expected) RecordOptionalFields(*expected->Find("body"), *actual.Find("body"));
    expected = expected ? transcript::CommonPattern(*expected, actual) : actual;
    // Once a field's list has appeared in a different order, treat that field as a set in all
    // replies.
    const Json& body = *expected->Find("body");
    const Json common_pattern =
        request.reply ? transcript::CommonPattern(body, *request.reply) : body;
    if (!common_pattern.is_object()) return;
    for (const auto& [name, value] : common_pattern.members()) {
      if (transcript::IsAnyOrderList(value)) unordered_fields_.insert(name);
    }
  }

  // Records the fields that only one of two replies to the same request has. Such fields often
  // depend on which node leads, so they may come and go in any reply of that type.
  void RecordOptionalFields(const Json& expected, const Json& actual) {
    const std::string type = StringField(actual, "type");
    if (type != StringField(expected, "type")) return;
    for (const auto& [reply, other] :
         {std::pair(&expected, &actual), std::pair(&actual, &expected)}) {
      for (const auto& [name, value] : reply->members()) {
        if (name != "..." && name != "value" && other->Find(name) == nullptr) {
          optional_fields_by_type_[type].insert(name);
        }
      }
    }
  }

  // Lets the expected `body` match with or without each optional field that it does not capture.
  void WildcardOptionalFields(const LearnedRequest& learned, Json* body) const {
    const auto optional_fields = optional_fields_by_type_.find(StringField(*body, "type"));
    if (optional_fields == optional_fields_by_type_.end()) return;
    for (const std::string& name : optional_fields->second) {
      if (learned.captures_by_reply_field.contains(name)) continue;
      std::erase_if(body->mutable_members(),
                    [&](const auto& member) { return member.first == name; });
      if (!transcript::AllowsExtraMembers(*body)) {
        body->mutable_members().emplace_back("...", Json::String("<any>"));
      }
    }
  }

  // Chooses the earlier reply from which each request copies its fields. Only a field present in
  // every run can be captured, so each new run may change the choice.
  void ChooseCaptures() {
    for (LearnedRequest& learned : learned_requests_) learned.captures_by_reply_field.clear();
    std::set<size_t> earlier_requests;
    for (const Action& action : ordered_actions_) {
      if (action.kind == Action::Kind::kFault ||
          learned_requests_[action.request_index].is_omitted) {
        continue;
      }
      const size_t index = action.request_index;
      for (const CopiedField& copied_field : schedule_.requests[index].copied_fields) {
        const std::optional<size_t> source =
            FindSourceRequest(schedule_, index, copied_field, [&](size_t request) {
              const std::optional<Json>& reply = learned_requests_[request].expected_reply;
              return earlier_requests.contains(request) && reply ? &*reply : nullptr;
            });
        std::string& name = learned_requests_[index].captures_by_request_field[copied_field.field];
        name = source ? Concat("$", copied_field.source_field, "_", *source + 1) : "";
        if (source) {
          learned_requests_[*source].captures_by_reply_field[copied_field.source_field] = name;
        }
      }
      earlier_requests.insert(index);
    }
  }

  Json ExpectedReplyOf(size_t index) const {
    Json message = *learned_requests_[index].expected_reply;
    Json body = *message.Find("body");
    WildcardOptionalFields(learned_requests_[index], &body);
    for (auto& [name, value] : body.mutable_members()) {
      if (!unordered_fields_.contains(name) || !value.is_array() ||
          transcript::IsAnyOrderList(value)) {
        continue;
      }
      value.mutable_items().insert(value.mutable_items().begin(), Json::String("<any_order>"));
    }
    // Accept any msg_id, because the node's counter may include gossip and retried requests.
    ReplaceField(&body, "msg_id", Json::String("<any>"));
    for (const auto& [name, capture] : learned_requests_[index].captures_by_reply_field) {
      ReplaceField(&body, name, Json::String(capture));
    }
    ReplaceField(&message, "body", std::move(body));
    if (saw_forwarded_reply_) ReplaceField(&message, "src", Json::String("<any>"));
    return message;
  }

  std::string RequestLineOf(size_t index) const {
    const RecordedRequest& request = schedule_.requests[index];
    Json body = json::ParseJson(transcript::EscapeCaptures(request.body.ToMessageText()),
                                json::kNestedLimits)
                    .value_or(request.body);
    for (const auto& [field, name] : learned_requests_[index].captures_by_request_field) {
      const Json empty_value = field == "session" ? Json::Object() : Json::Number(int64_t{0});
      ReplaceField(&body, field, name.empty() ? empty_value : Json::String(name));
    }
    return InputLine(request, body);
  }

  // Returns the transcript. Fills `request_by_line` with the request that each expected line
  // answers, by line index.
  std::string FormatTranscript(std::map<size_t, size_t>* request_by_line) const {
    std::vector<std::string> lines = HeaderLines(schedule_), unanswered_lines;
    const auto append_wait = [&](Duration duration) {
      if (duration > Duration()) lines.push_back(AdvanceLine(duration.ToMillis()));
    };
    bool has_recent_write = false;
    for (const Action& action : ordered_actions_) {
      if (action.kind == Action::Kind::kFault) {
        // Before a fault, give writes twice as long to replicate as in the learning runs. Those
        // runs showed only that the nodes that were read had caught up.
        if (std::exchange(has_recent_write, false)) append_wait(propagation_time_ * 2);
        lines.append_range(action.fault_lines);
        append_wait(RecoveryTimeAfter(action));
        continue;
      }
      const size_t index = action.request_index;
      if (learned_requests_[index].is_omitted) continue;
      const RecordedRequest& request = schedule_.requests[index];
      const bool has_reply = learned_requests_[index].expected_reply.has_value();
      has_recent_write |= !IsReadOnly(request);
      if (has_reply && (saw_unavailable_ || (!schedule_.is_single_node && IsReadOnly(request)))) {
        lines.push_back(Concat(R"({"retry_ms": )", kRetryDuration.ToMillis(), "}"));
      }
      lines.push_back(RequestLineOf(index));
      if (has_reply) {
        (*request_by_line)[lines.size()] = index;
        lines.push_back(WithStatusWildcards(ExpectedReplyOf(index)).ToMessageText());
      } else {
        append_wait(std::max(propagation_time_, kRetryInterval));
        if (request.msg_id) unanswered_lines.push_back(UnansweredLine(request));
      }
    }
    lines.append_range(unanswered_lines);
    return absl::StrJoin(lines, "\n") + "\n";
  }

  // Replays the transcript, and returns whether it passed. If a reply differs, makes the expected
  // reply less specific, so that it matches both.
  absl::StatusOr<bool> ReplayToConfirm() {
    std::map<size_t, size_t> request_by_line;
    const absl::StatusOr<transcript::Script> script =
        transcript::ParseScript(FormatTranscript(&request_by_line));
    if (!script.ok()) return script.status();
    const transcript::PlaybackResult playback = transcript::Play(*script, options_);
    if (!playback.run_status.ok()) return playback.run_status;
    if (!playback.mismatch) {
      warnings_ = playback.warnings;
      return true;
    }
    const transcript::Mismatch& mismatch = *playback.mismatch;
    const auto mismatched_request = request_by_line.find(mismatch.line_index);
    const absl::StatusOr<Json> actual = json::ParseJson(mismatch.actual, json::kNestedLimits);
    const bool can_learn_reply =
        mismatched_request != request_by_line.end() && actual.ok() &&
        actual->Find("body") != nullptr && actual->Find("body")->is_object() &&
        transcript::HasSameEnvelope(ExpectedReplyOf(mismatched_request->second), *actual);
    if (!can_learn_reply || ++backtrack_count_ > kMaxBacktracks) {
      const std::string last_difference =
          mismatch.actual.empty() ? "an answer did not come" : mismatch.actual;
      return UnstableRepliesError(
          Concat("the last time: ", transcript::Shortened(last_difference, 300)));
    }
    LearnReply(mismatched_request->second, *actual);
    return false;
  }

  static absl::Status UnstableRepliesError(std::string_view detail) {
    return absl::UnavailableError(
        Concat("the nodes answer differently in each run, even to one request at a time (", detail,
               "). Record a run with fewer faults, or begin with --requests and edit that"));
  }

  GoldenTranscript BuildGolden() const {
    std::map<size_t, size_t> request_by_line;
    GoldenTranscript golden{FormatTranscript(&request_by_line)};
    std::map<std::string, int> wildcard_counts;
    for (const auto& [line, index] : request_by_line) {
      const std::optional<Json>& recorded_reply = schedule_.requests[index].reply;
      const Json body = *ExpectedReplyOf(index).Find("body");
      for (const auto& [name, value] : body.members()) {
        const bool was_in_reply =
            learned_requests_[index].expected_reply->Find("body")->Find(name) != nullptr;
        if (name != "msg_id" && was_in_reply && transcript::IsAny(value)) ++wildcard_counts[name];
      }
      golden.reproduced_count += recorded_reply && ReproducesReply(body, *recorded_reply) ? 1 : 0;
    }
    for (size_t index = 0; index < learned_requests_.size(); ++index) {
      const RecordedRequest& request = schedule_.requests[index];
      if (request.reply &&
          learned_requests_[index].detour < DetourOf(schedule_, request, *request.reply)) {
        ++golden.lost_detour_count;
      }
    }
    golden.remarks.emplace_back("It sends one request at a time, so that none of them race.");
    if (const auto extra_fields = wildcard_counts.extract("...")) {
      golden.remarks.push_back(
          Concat("Answers whose fields are not the same in each run: ", extra_fields.mapped(),
                 ". No request copies an index or a token that is sometimes missing."));
    }
    for (const auto& [type, names] : optional_fields_by_type_) {
      golden.remarks.push_back(Concat("Fields that come and go, and so are open in every ",
                                      QuoteJson(type), " unless they are captured: ", names.size(),
                                      "."));
    }
    for (const auto& [name, count] : wildcard_counts) {
      golden.remarks.push_back(Concat("Answers that leave ", QuoteJson(name),
                                      " open, because it differs from run to run: ", count, "."));
    }
    if (const auto count = std::ranges::count(learned_requests_, true, &LearnedRequest::is_omitted);
        count > 0) {
      golden.remarks.push_back(Concat(
          "Requests left out, because they were refused, timed out or answered late: ", count,
          "."));
    }
    return golden;
  }

  const Schedule& schedule_;
  const transcript::PlayOptions& options_;
  const Duration propagation_time_;  // how long changes take to reach all nodes
  std::vector<Action> ordered_actions_;
  std::vector<LearnedRequest> learned_requests_;  // by request
  std::set<std::string> unordered_fields_;        // fields whose lists come in any order
  bool saw_unavailable_ = false;                  // some node has said that it is not ready
  bool saw_forwarded_reply_ = false;  // some reply came from a node other than the one asked
  // By type of reply: the fields that a reply had only in some runs.
  std::map<std::string, std::set<std::string>> optional_fields_by_type_;
  std::vector<transcript::Warning> warnings_;  // the warnings of the last replay that passed
  int run_count_ = 0;
  int backtrack_count_ = 0;
};

}  // namespace

absl::StatusOr<GoldenTranscript> MakeSequentialGolden(const Schedule& schedule,
                                                      const transcript::PlayOptions& options,
                                                      int required_passes) {
  return SequentialGoldenBuilder(schedule, options).Run(required_passes);
}

}  // namespace tidemark::recording
