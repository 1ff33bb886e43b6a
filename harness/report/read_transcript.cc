#include "harness/report/read_transcript.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "cluster/fault_log.h"
#include "cluster/service.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/text/text_file.h"
#include "harness/report/message_summary.h"
#include "harness/report/node_state_tracker.h"
#include "harness/report/service.h"
#include "harness/report/time_scale.h"
#include "harness/transcript/script/directive.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::report {
namespace {

using json::Json;

constexpr int64_t kMicrosPerMilli = 1000;

bool IsStringArray(const Json& json) {
  return json.is_array() && std::ranges::all_of(json.items(), &Json::is_string);
}

// Strips a prefix like "at 167 ms: " from a note, because the diagram shows the time.
std::string_view WithoutTimePrefix(std::string_view note) {
  const size_t separator_offset = note.find(" ms: ");
  const bool has_prefix =
      note.starts_with("at ") && separator_offset != std::string_view::npos &&
      note.substr(3, separator_offset - 3).find_first_not_of("0123456789") == note.npos;
  return has_prefix ? note.substr(separator_offset + 5) : note;
}

// Returns the milliseconds of a note that ends in "for 200 ms"; 0 for others.
int64_t ParseDurationMs(std::string_view note) {
  const size_t suffix_offset = note.rfind(" for ");
  if (suffix_offset == std::string_view::npos || !note.ends_with(" ms")) return 0;
  int64_t ms = 0;
  for (const char c : note.substr(suffix_offset + 5, note.size() - suffix_offset - 8)) {
    if (c < '0' || c > '9' || ms > 1'000'000'000) return 0;
    ms = ms * 10 + (c - '0');
  }
  return ms;
}

// Returns whether a note is like "test 2 of 3 begins".
bool IsTestBoundary(std::string_view note) {
  std::string without_digits(note);
  std::erase_if(without_digits, [](char c) { return c >= '0' && c <= '9'; });
  return without_digits == "test  of  begins";
}

std::string DescribeLinkMessages(const std::vector<std::string>& link) {
  if (link.size() == 2) return Concat("messages from ", link[0], " to ", link[1]);
  return link.empty() ? "messages" : Concat("messages to and from ", link[0]);
}

std::string DescribePartition(const cluster::Partition& partition) {
  std::string text = "partition:";
  for (const std::vector<std::string>& group : partition.groups) {
    if (&group != partition.groups.data()) text += " |";
    for (const std::string& name : group) ConcatTo(&text, " ", name);
  }
  return text;
}

class TranscriptReader {
 public:
  explicit TranscriptReader(bool has_times) { run_.has_times = has_times; }

  absl::Status ReadLine(const TextLine& line) {
    previous_line_number_ = std::exchange(line_number_, line.number);
    if (!line.problem.empty()) return ErrorAtLine(line.problem);
    absl::StatusOr<Json> json = json::ParseJson(line.text, json::kNestedLimits);
    if (!json.ok()) return ErrorAtLine(MessageOf(json.status()));
    if (!json->is_object()) {
      return ErrorAtLine("expected an object, which is a message or a directive");
    }
    for (auto& [name, value] : json->mutable_members()) {
      if (name != "roles" && !node_by_role_.empty()) ResolveRoles(&value);
    }
    if (json->Find("src") == nullptr) return ReadDirective(*json);
    return ReadMessage(*json);
  }

  Run Finish() && {
    AddFaultBands();
    std::ranges::stable_sort(run_.events, {}, &Event::time_us);
    run_.node_states = std::move(state_tracker_).TakeStates();
    FlagStaleReads();
    PutNodesFirst(&run_);
    return std::move(run_);
  }

 private:
  absl::Status ErrorAtLine(std::string_view problem) const {
    return absl::InvalidArgumentError(Concat(line_number_, ": ", problem));
  }

  // --- Lanes ---

  int64_t GetOrAddLane(const std::string& name, bool is_node) {
    const auto found = lane_by_name_.find(name);
    if (found != lane_by_name_.end()) return found->second;
    const auto lane = static_cast<int64_t>(run_.lanes.size());
    run_.lanes.push_back({name, is_node});
    lane_by_name_.emplace(name, lane);
    if (!is_node) return lane;
    lane_by_node_.emplace(name, lane);
    faults_.AddNode(name, Now());
    return lane;
  }
  bool IsNode(const std::string& name) const { return lane_by_node_.contains(name); }

  // --- Time ---

  Time Now() const { return Time{now_us_}; }

  // Advances the clock so that events stay in order: by 1 ms if the file has no timestamps, else by
  // 1 microsecond.
  void AdvanceOneStep() { now_us_ += run_.has_times ? 1 : kMicrosPerMilli; }

  void AdvanceTime(int64_t ms) {
    advanced_us_ = std::min(advanced_us_ + MillisToMicros(ms), kMaxTimeUs);
    if (run_.has_times) {
      now_us_ = std::max(now_us_, advanced_us_);
    } else if (ms > 0) {
      AdvanceOneStep();
      AddAnnotation(kNone, "note", Concat(ms, " ms pass"));
    }
  }

  // Sets the event's times from the "us" field, if present. Returns false if the field is
  // malformed.
  bool ReadTimestamps(const Json& json, Event* event) {
    const Json* const time_field = json.Find("us");
    if (time_field == nullptr) {
      AdvanceOneStep();
      event->sent_us = event->time_us = now_us_;
      return true;
    }
    const bool is_pair = time_field->is_array() && time_field->items().size() == 2;
    const std::optional<int64_t> sent_us =
        is_pair ? AsInteger(time_field->items()[0]) : AsInteger(*time_field);
    event->is_lost = is_pair && time_field->items()[1].is_null();
    const std::optional<int64_t> arrived_us =
        is_pair && !event->is_lost ? AsInteger(time_field->items()[1]) : sent_us;
    if (!sent_us || !arrived_us || *sent_us < 0 || *arrived_us < *sent_us) return false;
    event->sent_us = std::min(*sent_us, kMaxTimeUs);
    event->time_us = std::min(*arrived_us, kMaxTimeUs);
    now_us_ = std::max(now_us_, event->time_us);
    return true;
  }
  static std::optional<int64_t> AsInteger(const Json& json) {
    return json.is_number() ? json.AsInt64() : std::nullopt;
  }

  // --- Messages ---

  absl::Status ReadMessage(const Json& json) {
    const Json* const dest = json.Find("dest");
    const Json* const body = json.Find("body");
    if (!json.Find("src")->is_string()) return ErrorAtLine("\"src\" must be a string");
    if (dest == nullptr || !dest->is_string()) return ErrorAtLine("\"dest\" must be a string");
    if (body == nullptr || !(body->is_object() || transcript::IsAny(*body))) {
      return ErrorAtLine("\"body\" must be an object");
    }
    const std::string& from = json.Find("src")->string_value();
    const std::string& to = dest->string_value();
    // Without a `start` directive there is one node: the recipient of the first message.
    if (lane_by_node_.empty()) GetOrAddLane(to, true);
    Event event;
    if (!ReadTimestamps(json, &event)) {
      return ErrorAtLine(
          "\"us\" must be a time, or two: when the message was sent and when it arrived");
    }
    event.from = GetOrAddLane(from, false);
    event.to = GetOrAddLane(to, false);
    event.kind = FieldText(*body, "type");
    event.text = body->ToMessageText();
    event.line = line_number_;
    if (IsNode(from) && IsNode(to)) {
      event.is_held =
          event.is_lost && !faults_.state().IsCut({from, to}) &&
          faults_.state().HoldStateOf({from, to}) != cluster::FaultState::HoldState::kNone;
      event.is_lost |= IsDown(to);
      MoveStopAfter(event, from);
      state_tracker_.InferFromMessage(event, *body);
    } else if (IsNode(to) && !cluster::IsServiceName(from)) {
      BeginOperation(event, {from, to, FieldNumber(*body, "msg_id")}, *body);
    } else if (body->Find("in_reply_to") != nullptr) {
      CompleteOperation(event, {to, from, FieldNumber(*body, "in_reply_to")},
                        cluster::NormalizeReply(*body));
    }
    EndHoldAfterRead(event, {from, to}, *body);
    run_.events.push_back(std::move(event));
    return absl::OkStatus();
  }

  using RequestKey = std::tuple<std::string, std::string, uint64_t>;  // client, node, msg_id

  struct PendingRequest {
    size_t operation = 0;
    int64_t advanced_us = 0;  // `advanced_us_` when the request arrived
  };

  // Without timestamps, only the `advance_ms` directives tell that time has passed.
  std::string FormatLatency(const PendingRequest& request) const {
    const Operation& operation = run_.operations[request.operation];
    if (run_.has_times) return FormatMillis(operation.returned_us - operation.invoked_us);
    const int64_t elapsed_us = advanced_us_ - request.advanced_us;
    return elapsed_us == 0 ? "" : Concat("at least ", elapsed_us / kMicrosPerMilli, " ms");
  }

  void BeginOperation(const Event& event, RequestKey request_key, const Json& body) {
    pending_requests_[std::move(request_key)] = {run_.operations.size(), advanced_us_};
    Operation operation;
    operation.lane = event.from;
    operation.node = event.to;
    operation.invoked_us = event.time_us;
    operation.request_text = SummarizeRequest(body);
    operation.keys = KeysOf(body);
    operation.is_write = IsWrite(event.kind);
    operation.min_index = MinIndexOf(body);
    run_.operations.push_back(std::move(operation));
  }

  void CompleteOperation(const Event& event, const RequestKey& request_key, const Json& body) {
    const auto pending = pending_requests_.find(request_key);
    if (pending == pending_requests_.end()) return;
    Operation& operation = run_.operations[pending->second.operation];
    operation.returned_us = event.time_us;
    operation.read_service =
        DescribeReadService(body, std::get<1>(request_key), FormatLatency(pending->second));
    pending_requests_.erase(pending);
    operation.outcome =
        event.kind == "error" ? Operation::Outcome::kFailed : Operation::Outcome::kOk;
    operation.reply_text = SummarizeReply(body);
    operation.reply_index = ReplyLogIndexOf(body, std::get<1>(request_key), operation.is_write);
  }

  void FlagStaleReads() {
    for (size_t i = 0; i < run_.operations.size(); ++i) {
      const std::string stale_text = DescribeStaleIndex(run_.operations[i]);
      if (stale_text.empty()) continue;
      run_.operations[i].is_wrong = true;
      run_.problems.push_back({"read-your-writes",
                               Concat(run_.operations[i].request_text, ": ", stale_text),
                               run_.operations[i].returned_us,
                               {i}});
    }
  }

  // --- Directives ---

  absl::Status ReadDirective(const Json& json) {
    if (json.members().empty()) return ErrorAtLine("an empty object is no directive");
    const std::string_view name = transcript::DirectiveNameOf(json);
    if (name.empty()) return absl::OkStatus();
    const Json& value = *json.Find(name);
    if (name == "advance_ms") {
      const std::optional<int64_t> ms = AsInteger(value);
      if (!ms || *ms < 0) return ErrorAtLine("\"advance_ms\" must be a number from 0");
      AdvanceTime(*ms);
      return absl::OkStatus();
    }
    if (name == "note") return ReadNote(value);
    if (name == "roles") return ReadRoles(value, json.Find("among"));
    if (name == "start") return ReadStart(json);
    if (name == "unanswered" || name == "show") return absl::OkStatus();
    AdvanceOneStep();
    if (name == "exit" && IsNode(FieldText(value, "node"))) {
      const std::string node = FieldText(value, "node");
      RecordNodeStop(node, "ends");
      faults_.RecordExit(node, Now());
    }
    if (std::ranges::count(cluster::FaultDirectives(), name) == 0) return absl::OkStatus();
    json::ObjectReader fields(json);
    const absl::StatusOr<cluster::Fault> fault = cluster::ParseFault(name, fields);
    if (!fault.ok()) return ErrorAtLine(MessageOf(fault.status()));
    const std::string* const node = cluster::NodeOf(*fault);
    // Skip a fault whose target is not a known node, such as a variable that only a replay fills
    // in.
    if (node != nullptr && !IsNode(*node)) return absl::OkStatus();
    AddFaultEvent(*fault);
    faults_.Apply(*fault, Now());
    return absl::OkStatus();
  }

  absl::Status ReadStart(const Json& json) {
    for (const std::string_view field_name : {"nodes", "start"}) {
      const Json* const names = json.Find(field_name);
      if (names == nullptr) continue;
      if (!IsStringArray(*names)) {
        return ErrorAtLine(Concat("\"", field_name, "\" must be a list of names"));
      }
      for (const Json& name : names->items()) GetOrAddLane(name.string_value(), true);
    }
    return absl::OkStatus();
  }

  // Handles a `roles` directive, whose names stand for nodes. Assigns the names to the nodes in
  // order, as an example, because only a replay determines the real assignment.
  absl::Status ReadRoles(const Json& roles, const Json* among) {
    if (!IsStringArray(roles) || (among != nullptr && !IsStringArray(*among))) {
      return ErrorAtLine(R"("roles" and "among" must be lists of names)");
    }
    std::vector<Json> nodes;
    nodes.reserve(lane_by_node_.size());
    for (const auto& [node, lane] : lane_by_node_) nodes.push_back(Json::String(node));
    if (among != nullptr) nodes.assign(among->items().begin(), among->items().end());
    std::string description = "roles, for example:";
    for (size_t i = 0; i < std::min(roles.items().size(), nodes.size()); ++i) {
      const std::string& role = roles.items()[i].string_value();
      node_by_role_[role] = nodes[i];
      ConcatTo(&description, i == 0 ? " " : ", ", role, " = ", nodes[i].string_value());
    }
    AdvanceOneStep();
    AddAnnotation(kNone, "note", std::move(description));
    return absl::OkStatus();
  }

  void ResolveRoles(Json* names) const {
    if (names->is_array()) {
      for (Json& name : names->mutable_items()) ResolveRoles(&name);
    } else if (names->is_string() && node_by_role_.contains(names->string_value())) {
      *names = node_by_role_.at(names->string_value());
    }
  }

  // Handles the start of the next test: ends all faults, and forgets node states and pending
  // requests.
  void BeginNextTest(std::string_view description) {
    AdvanceOneStep();
    faults_.Apply(cluster::Heal{}, Now());
    faults_.Apply(cluster::Release{}, Now());
    for (const auto& [node, lane] : lane_by_node_) {
      faults_.Apply(cluster::Restart{node}, Now());
      state_tracker_.ResetLane(now_us_, lane);
    }
    pending_requests_.clear();
    AddAnnotation(kNone, "border", std::string(description));
  }

  // --- Faults ---

  bool IsDown(const std::string& node) const {
    using Condition = cluster::FaultState::NodeCondition;
    return faults_.state().IsInCondition(node, Condition::kKilled) ||
           faults_.state().IsInCondition(node, Condition::kExited);
  }

  // Returns whether a fault of this kind is in force on some link.
  bool IsActiveOnSomeLink(cluster::FaultKind kind) const {
    for (const auto& [from, from_lane] : lane_by_node_) {
      for (const auto& [to, to_lane] : lane_by_node_) {
        const cluster::Link link(from, to);
        if (kind == cluster::FaultKind::kPartition
                ? faults_.state().IsCut(link)
                : faults_.state().HoldStateOf(link) != cluster::FaultState::HoldState::kNone) {
          return true;
        }
      }
    }
    return false;
  }

  // Adds an event that describes a fault. Call it before applying the fault.
  void AddFaultEvent(const cluster::Fault& fault) {
    const auto add_at_node = [this](const std::string& node, std::string_view description) {
      AddAnnotation(lane_by_name_[node], "fault", Concat(node, description));
    };
    std::visit(
        Overloaded{
            [&](const cluster::Delay& delay) {
              AddFaultUnlessRepeated(kNone, Concat(DescribeLinkMessages(delay.link), " take ",
                                                   delay.duration.ToMillis(), " ms"));
            },
            [&](const cluster::Partition& partition) {
              AddFaultUnlessRepeated(kNone, DescribePartition(partition));
            },
            [&](const cluster::Drop& drop) {
              AddFaultUnlessRepeated(kNone,
                                     DescribeLinkMessages({drop.from, drop.to}) + " are dropped");
            },
            [&](const cluster::HoldEntries& hold) {
              add_at_node(hold.node, hold.until_read ? " is held until a read" : " is held");
            },
            [&](const cluster::Heal&) {
              if (IsActiveOnSomeLink(cluster::FaultKind::kPartition)) {
                AddFaultUnlessRepeated(kNone, "the partition ends");
              }
              for (const auto& [node, until_read] : faults_.state().entry_holds()) {
                AddAnnotation(lane_by_name_[node], "fault", "the hold ends");
              }
            },
            [&](const cluster::Hold& hold) {
              AddAnnotation(kNone, "fault", DescribeLinkMessages(hold.link) + " are held");
            },
            [&](const cluster::Overtake& overtake) {
              AddAnnotation(
                  kNone, "fault",
                  Concat("new ", DescribeLinkMessages(overtake.link), " overtake the held ones"));
            },
            [&](const cluster::Release& release) {
              if (IsActiveOnSomeLink(cluster::FaultKind::kLag)) {
                AddAnnotation(kNone, "fault", DescribeLinkMessages(release.link) + " are released");
              }
            },
            [&](const cluster::Pause& pause) { add_at_node(pause.node, " is paused"); },
            [&](const cluster::Resume& resume) { add_at_node(resume.node, " resumes"); },
            [&](const cluster::Kill& kill) { RecordNodeStop(kill.node, "is killed"); },
            [&](const cluster::Restart& restart) {
              AddFaultUnlessRepeated(lane_by_name_[restart.node],
                                     Concat(restart.node, " starts again"));
            },
        },
        fault);
  }

  // Ends the fault that withholds log entries from a node until a read, if `message` brings the
  // node entries or is its reply to a read. No transcript line marks that fault's end.
  void EndHoldAfterRead(const Event& message, const cluster::Link& link, const Json& body) {
    const auto& holds = faults_.state().entry_holds();
    if (holds.empty() || message.is_lost) return;
    const bool is_read_reply = message.kind.ends_with("read_ok") || FieldNumber(body, "code") == 20;
    if (!is_read_reply && FieldText(body, "entries").size() <= std::string_view("[]").size()) {
      return;
    }
    const std::string& node = is_read_reply ? link.first : link.second;
    if (holds.contains(node) && holds.at(node)) faults_.EndEntryHold(node, Time{message.time_us});
  }

  // Records that `node` stops. Call just before applying the fault to `faults_`, because this saves
  // the index of the fault period that will be added next.
  void RecordNodeStop(const std::string& node, std::string_view stop_text) {
    state_tracker_.OnNodeStopped(now_us_, lane_by_name_[node]);
    AddFaultUnlessRepeated(lane_by_name_[node], Concat(node, " ", stop_text));
    if (!IsDown(node)) {
      last_stop_by_node_[node] = {run_.events.size() - 1, faults_.periods().size()};
    }
  }

  // Moves the sender's stop to just after `message` if both fall in the same millisecond. Otherwise
  // a stopped node would seem to send, because transcripts round stop times to milliseconds.
  void MoveStopAfter(const Event& message, const std::string& sender) {
    if (!run_.has_times || !IsDown(sender)) return;
    const auto [event, period] = last_stop_by_node_.at(sender);
    Event& stop = run_.events[event];
    if (message.sent_us < stop.time_us ||
        message.sent_us / kMicrosPerMilli != stop.time_us / kMicrosPerMilli) {
      return;
    }
    moved_stop_us_by_period_[period] = stop.sent_us = stop.time_us = message.sent_us + 1;
  }

  void AddFaultBands() {
    for (size_t i = 0; i < faults_.periods().size(); ++i) {
      const cluster::FaultPeriod& period = faults_.periods()[i];
      if (period.label.empty() || !IsNode(period.node)) continue;
      run_.fault_bands.push_back(
          {moved_stop_us_by_period_.contains(i) ? moved_stop_us_by_period_[i] : period.begins_at.us,
           period.ends_at == Time::Never() ? kNone : period.ends_at.us, lane_by_name_[period.node],
           period.label});
    }
    std::ranges::stable_sort(run_.fault_bands, {}, &FaultBand::from_us);
  }

  // --- Notes ---

  absl::Status ReadNote(const Json& note) {
    if (note.is_object()) return ReadStructuredNote(note);
    if (!note.is_string()) return absl::OkStatus();
    const std::string_view description = WithoutTimePrefix(note.string_value());
    if (previous_line_number_ == 0) run_.title = description;
    if (previous_line_number_ != 0 && IsTestBoundary(description)) {
      BeginNextTest(description);
      return absl::OkStatus();
    }
    const bool is_fault = description.size() < note.string_value().size();
    const int64_t lane = FirstMentionedLane(description);
    const size_t log_offset = description.find(" logs: ");
    if (!is_fault && (lane == kNone || log_offset == std::string_view::npos)) {
      if (previous_line_number_ == 0) return absl::OkStatus();
      AddAnnotation(kNone, "note", std::string(description));
      return absl::OkStatus();
    }
    AdvanceOneStep();
    if (is_fault) fault_note_line_ = line_number_;
    if (const int64_t ms = ParseDurationMs(description); is_fault && ms > 0) {
      run_.fault_bands.push_back(
          {now_us_, now_us_ + ms * kMicrosPerMilli, lane, std::string(description)});
    }
    AddAnnotation(lane, is_fault ? "fault" : "log",
                  std::string(is_fault ? description : description.substr(log_offset + 7)));
    return absl::OkStatus();
  }

  // Handles a structured note in a recording: cut links, a violation, or a node's state.
  absl::Status ReadStructuredNote(const Json& note) {
    if (const Json* const cut = note.Find("cut"); cut != nullptr && cut->is_array()) {
      std::set<cluster::Link> links;
      for (const Json& link : cut->items()) {
        if (!IsStringArray(link) || link.items().size() != 2) {
          return ErrorAtLine("a link must be two names");
        }
        links.emplace(link.items()[0].string_value(), link.items()[1].string_value());
      }
      faults_.SetCutLinks(links, Now());
    } else if (note.Find("violation") != nullptr) {
      run_.problems.push_back(
          {FieldText(note, "violation"), FieldText(note, "text"), now_us_, std::vector<size_t>()});
    } else if (const auto node = lane_by_node_.find(FieldText(note, "node"));
               node != lane_by_node_.end()) {
      state_tracker_.AddRecordedState(
          {now_us_, node->second, FieldNumber(note, "term"), FieldText(note, "leads") == "true",
           FieldNumber(note, "commit_index"), FieldNumber(note, "applied_index")});
    }
    return absl::OkStatus();
  }

  // Returns the lane of the first node that `description` names; kNone if there is none.
  int64_t FirstMentionedLane(std::string_view description) const {
    while (!description.empty()) {
      const size_t end = std::min(description.find_first_of(" ,:"), description.size());
      const auto node = lane_by_node_.find(std::string(description.substr(0, end)));
      if (node != lane_by_node_.end()) return node->second;
      description.remove_prefix(std::min(end + 1, description.size()));
    }
    return kNone;
  }

  // Adds an event for a fault directive, unless the previous event already describes the same
  // fault.
  void AddFaultUnlessRepeated(int64_t lane, std::string text) {
    const bool follows_fault = !run_.events.empty() && run_.events.back().kind == "fault" &&
                               run_.events.back().line >= previous_line_number_ &&
                               run_.events.back().to == lane;
    const bool is_repeated = follows_fault && (run_.events.back().line == fault_note_line_ ||
                                               run_.events.back().text == text);
    if (!is_repeated) AddAnnotation(lane, "fault", std::move(text));
  }

  void AddAnnotation(int64_t lane, std::string_view kind, std::string text) {
    run_.events.push_back(
        {now_us_, now_us_, lane, lane, false, std::string(kind), std::move(text), line_number_});
  }

  Run run_;
  cluster::FaultLog faults_;
  NodeStateTracker state_tracker_;
  std::map<std::string, int64_t> lane_by_name_;
  std::map<std::string, int64_t> lane_by_node_;
  std::map<std::string, Json> node_by_role_;
  std::map<RequestKey, PendingRequest> pending_requests_;
  // Each node's last stop, as indexes into `run_.events` and `faults_.periods()`.
  std::map<std::string, std::pair<size_t, size_t>> last_stop_by_node_;
  // Stop times moved by MoveStopAfter, by fault period.
  std::map<size_t, int64_t> moved_stop_us_by_period_;
  size_t line_number_ = 0;
  size_t fault_note_line_ = 0;       // the line of the last note that describes a fault
  size_t previous_line_number_ = 0;  // the number of the previous non-empty line
  int64_t now_us_ = 0;
  int64_t advanced_us_ = 0;  // the sum of all advance_ms
};

// Returns whether the line has a "us" timestamp field. Searching for the substring first avoids
// most parsing, but is not enough, because a user's value may contain "us" too.
bool HasTimestamp(const TextLine& line) {
  if (!line.text.contains(R"("us")")) return false;
  const absl::StatusOr<Json> json = json::ParseJson(line.text, json::kNestedLimits);
  return json.ok() && json->is_object() && json->Find("us") != nullptr;
}

}  // namespace

absl::StatusOr<Run> ReadTranscript(std::string_view text) {
  const std::vector<TextLine> lines = TextLines(text);
  TranscriptReader reader(std::ranges::any_of(lines, HasTimestamp));
  for (const TextLine& line : lines) {
    if (absl::Status status = reader.ReadLine(line); !status.ok()) return status;
  }
  return std::move(reader).Finish();
}

}  // namespace tidemark::report
