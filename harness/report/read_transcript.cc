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

constexpr int64_t kMs = 1000;

bool IsStrings(const Json& json) {
  return json.is_array() && std::all_of(json.items().begin(), json.items().end(),
                                        [](const Json& item) { return item.is_string(); });
}

// Strips a prefix like "at 167 ms: " from a note, because the diagram shows the time.
std::string_view WithoutTime(std::string_view note) {
  const size_t end = note.find(" ms: ");
  const bool timed = note.starts_with("at ") && end != std::string_view::npos &&
                     note.substr(3, end - 3).find_first_not_of("0123456789") == note.npos;
  return timed ? note.substr(end + 5) : note;
}

// Returns the milliseconds of a note that ends in "for 200 ms"; 0 for others.
int64_t LastsMs(std::string_view note) {
  const size_t begin = note.rfind(" for ");
  if (begin == std::string_view::npos || !note.ends_with(" ms")) return 0;
  int64_t ms = 0;
  for (const char c : note.substr(begin + 5, note.size() - begin - 8)) {
    if (c < '0' || c > '9' || ms > 1'000'000'000) return 0;
    ms = ms * 10 + (c - '0');
  }
  return ms;
}

// Returns whether a note is like "test 2 of 3 begins".
bool IsBorder(std::string_view note) {
  std::string shape(note);
  std::erase_if(shape, [](char c) { return c >= '0' && c <= '9'; });
  return shape == "test  of  begins";
}

std::string MessagesOn(const std::vector<std::string>& link) {
  if (link.size() == 2) return Concat("messages from ", link[0], " to ", link[1]);
  return link.empty() ? "messages" : Concat("messages to and from ", link[0]);
}

std::string WordsFor(const cluster::Partition& partition) {
  std::string words = "partition:";
  for (const std::vector<std::string>& group : partition.groups) {
    if (&group != partition.groups.data()) words += " |";
    for (const std::string& name : group) ConcatTo(&words, " ", name);
  }
  return words;
}

class Reader {
 public:
  explicit Reader(bool has_times) { run_.has_times = has_times; }

  absl::Status Take(const TextLine& line) {
    line_before_ = std::exchange(line_, line.number);
    if (!line.problem.empty()) return Wrong(line.problem);
    absl::StatusOr<Json> json = json::ParseJson(line.text, json::kNestedLimits);
    if (!json.ok()) return Wrong(MessageOf(json.status()));
    if (!json->is_object()) return Wrong("expected an object, which is a message or a directive");
    for (auto& [name, value] : json->mutable_members()) {
      if (name != "roles" && !roles_.empty()) ResolveRoles(&value);
    }
    if (json->Find("src") == nullptr) return TakeDirective(*json);
    return TakeMessage(*json);
  }

  Run Finish() && {
    AddBands();
    std::stable_sort(run_.events.begin(), run_.events.end(),
                     [](const Event& a, const Event& b) { return a.at_us < b.at_us; });
    run_.states = std::move(states_).Take();
    FindStaleReads();
    PutNodesFirst(&run_);
    return std::move(run_);
  }

 private:
  absl::Status Wrong(std::string_view what) const {
    return absl::InvalidArgumentError(Concat(line_, ": ", what));
  }

  // --- Lanes ---

  int64_t LaneOf(const std::string& name, bool is_node) {
    const auto found = lanes_.find(name);
    if (found != lanes_.end()) return found->second;
    const auto lane = static_cast<int64_t>(run_.lanes.size());
    run_.lanes.push_back({name, is_node});
    lanes_.emplace(name, lane);
    if (!is_node) return lane;
    nodes_.emplace(name, lane);
    faults_.AddNode(name, Now());
    return lane;
  }
  bool IsNode(const std::string& name) const { return nodes_.contains(name); }

  // --- Time ---

  Time Now() const { return Time{now_us_}; }

  // Advances the clock so that events stay in order: by 1 ms if the file has no timestamps, else by
  // 1 microsecond.
  void Tick() { now_us_ += run_.has_times ? 1 : kMs; }

  void Advance(int64_t ms) {
    stated_us_ = std::min(stated_us_ + UsOfMs(ms), kLatestUs);
    if (run_.has_times) {
      now_us_ = std::max(now_us_, stated_us_);
    } else if (ms > 0) {
      Tick();
      AddWords(kNone, "note", Concat(ms, " ms pass"));
    }
  }

  // Sets the event's times from the "us" field, if present. Returns false if the field is
  // malformed.
  bool TakeTimes(const Json& json, Event* event) {
    const Json* const us = json.Find("us");
    if (us == nullptr) {
      Tick();
      event->sent_us = event->at_us = now_us_;
      return true;
    }
    const bool pair = us->is_array() && us->items().size() == 2;
    const std::optional<int64_t> sent = pair ? Integer(us->items()[0]) : Integer(*us);
    event->lost = pair && us->items()[1].is_null();
    const std::optional<int64_t> at = pair && !event->lost ? Integer(us->items()[1]) : sent;
    if (!sent || !at || *sent < 0 || *at < *sent) return false;
    event->sent_us = std::min(*sent, kLatestUs);
    event->at_us = std::min(*at, kLatestUs);
    now_us_ = std::max(now_us_, event->at_us);
    return true;
  }
  static std::optional<int64_t> Integer(const Json& json) {
    return json.is_number() ? json.AsInt64() : std::nullopt;
  }

  // --- Messages ---

  absl::Status TakeMessage(const Json& json) {
    const Json* const dest = json.Find("dest");
    const Json* const body = json.Find("body");
    if (!json.Find("src")->is_string()) return Wrong("\"src\" must be a string");
    if (dest == nullptr || !dest->is_string()) return Wrong("\"dest\" must be a string");
    if (body == nullptr || !(body->is_object() || transcript::IsAny(*body))) {
      return Wrong("\"body\" must be an object");
    }
    const std::string& from = json.Find("src")->string_value();
    const std::string& to = dest->string_value();
    // Without a `start` directive there is one node: the recipient of the first message.
    if (nodes_.empty()) LaneOf(to, true);
    Event event;
    if (!TakeTimes(json, &event)) {
      return Wrong("\"us\" must be a time, or two: when the message was sent and when it arrived");
    }
    event.from = LaneOf(from, false);
    event.to = LaneOf(to, false);
    event.kind = TextAt(*body, "type");
    event.text = body->Spaced();
    event.line = line_;
    if (IsNode(from) && IsNode(to)) {
      event.lost |= IsDown(to);
      StopAfter(event, from);
      states_.Infer(event, *body);
    } else if (IsNode(to) && !cluster::IsServiceName(from)) {
      Ask(event, {from, to, NumberAt(*body, "msg_id")}, *body);
    } else if (body->Find("in_reply_to") != nullptr) {
      Answer(event, {to, from, NumberAt(*body, "in_reply_to")}, cluster::NormalizeReply(*body));
    }
    EndHoldAfterRead(event, {from, to}, *body);
    run_.events.push_back(std::move(event));
    return absl::OkStatus();
  }

  using RequestName = std::tuple<std::string, std::string, uint64_t>;  // client, node, msg_id

  struct OpenRequest {
    size_t operation = 0;
    int64_t stated_us = 0;  // `stated_us_` when the request arrived
  };

  // Without timestamps, only the `advance_ms` directives tell that time has passed.
  std::string TimeTakenBy(const OpenRequest& request) const {
    const Operation& operation = run_.operations[request.operation];
    if (run_.has_times) return MillisText(operation.returned_us - operation.invoked_us);
    const int64_t stated = stated_us_ - request.stated_us;
    return stated == 0 ? "" : Concat("at least ", stated / kMs, " ms");
  }

  void Ask(const Event& event, RequestName name, const Json& body) {
    open_[std::move(name)] = {run_.operations.size(), stated_us_};
    Operation operation;
    operation.lane = event.from;
    operation.node = event.to;
    operation.invoked_us = event.at_us;
    operation.asked = AskedText(body);
    operation.keys = KeysOf(body);
    operation.writes = IsWrite(event.kind);
    operation.need = NeedOf(body);
    run_.operations.push_back(std::move(operation));
  }

  void Answer(const Event& event, const RequestName& name, const Json& body) {
    const auto found = open_.find(name);
    if (found == open_.end()) return;
    Operation& operation = run_.operations[found->second.operation];
    operation.returned_us = event.at_us;
    operation.service = ServiceOf(body, std::get<1>(name), TimeTakenBy(found->second));
    open_.erase(found);
    operation.outcome =
        event.kind == "error" ? Operation::Outcome::kFailed : Operation::Outcome::kOk;
    operation.answered = AnsweredText(body);
    operation.index = IndexOf(body, std::get<1>(name), operation.writes);
  }

  void FindStaleReads() {
    for (size_t i = 0; i < run_.operations.size(); ++i) {
      const std::string too_old = TooOld(run_.operations[i]);
      if (too_old.empty()) continue;
      run_.operations[i].wrong = true;
      run_.problems.push_back({"read-your-writes",
                               Concat(run_.operations[i].asked, ": ", too_old),
                               run_.operations[i].returned_us,
                               {i}});
    }
  }

  // --- Directives ---

  absl::Status TakeDirective(const Json& json) {
    if (json.members().empty()) return Wrong("an empty object is no directive");
    const std::string_view name = transcript::DirectiveIn(json);
    if (name.empty()) return absl::OkStatus();
    const Json& value = *json.Find(name);
    if (name == "advance_ms") {
      const std::optional<int64_t> ms = Integer(value);
      if (!ms || *ms < 0) return Wrong("\"advance_ms\" must be a number from 0");
      Advance(*ms);
      return absl::OkStatus();
    }
    if (name == "note") return TakeNote(value);
    if (name == "roles") return Roles(value, json.Find("among"));
    if (name == "start") return Start(json);
    if (name == "unanswered" || name == "show") return absl::OkStatus();
    Tick();
    if (name == "exit" && IsNode(TextAt(value, "node"))) {
      const std::string node = TextAt(value, "node");
      NoteStop(node, "ends");
      faults_.NoteExit(node, Now());
    }
    if (std::ranges::count(cluster::FaultDirectives(), name) == 0) return absl::OkStatus();
    json::ObjectReader fields(json);
    const absl::StatusOr<cluster::Fault> fault = cluster::ParseFault(name, fields);
    if (!fault.ok()) return Wrong(MessageOf(fault.status()));
    const std::string* const node = cluster::NodeOf(*fault);
    // Skip a fault whose target is not a known node, such as a variable that only a replay fills
    // in.
    if (node != nullptr && !IsNode(*node)) return absl::OkStatus();
    Announce(*fault);
    faults_.Apply(*fault, Now());
    return absl::OkStatus();
  }

  absl::Status Start(const Json& json) {
    for (const std::string_view list : {"nodes", "start"}) {
      const Json* const names = json.Find(list);
      if (names == nullptr) continue;
      if (!IsStrings(*names)) return Wrong(Concat("\"", list, "\" must be a list of names"));
      for (const Json& name : names->items()) LaneOf(name.string_value(), true);
    }
    return absl::OkStatus();
  }

  // Handles a `roles` directive, whose names stand for nodes. Assigns the names to the nodes in
  // order, as an example, because only a replay determines the real assignment.
  absl::Status Roles(const Json& roles, const Json* among) {
    if (!IsStrings(roles) || (among != nullptr && !IsStrings(*among))) {
      return Wrong(R"("roles" and "among" must be lists of names)");
    }
    std::vector<Json> nodes;
    nodes.reserve(nodes_.size());
    for (const auto& [node, lane] : nodes_) nodes.push_back(Json::String(node));
    if (among != nullptr) nodes.assign(among->items().begin(), among->items().end());
    std::string words = "roles, for example:";
    for (size_t i = 0; i < std::min(roles.items().size(), nodes.size()); ++i) {
      const std::string& role = roles.items()[i].string_value();
      roles_[role] = nodes[i];
      ConcatTo(&words, i == 0 ? " " : ", ", role, " = ", nodes[i].string_value());
    }
    Tick();
    AddWords(kNone, "note", std::move(words));
    return absl::OkStatus();
  }

  void ResolveRoles(Json* names) const {
    if (names->is_array()) {
      for (Json& name : names->mutable_items()) ResolveRoles(&name);
    } else if (names->is_string() && roles_.contains(names->string_value())) {
      *names = roles_.at(names->string_value());
    }
  }

  // Handles the start of the next test: ends all faults, and forgets node states and open requests.
  void Border(std::string_view words) {
    Tick();
    faults_.Apply(cluster::Heal{}, Now());
    faults_.Apply(cluster::Release{}, Now());
    for (const auto& [node, lane] : nodes_) {
      faults_.Apply(cluster::Restart{node}, Now());
      states_.Forget(now_us_, lane);
    }
    open_.clear();
    AddWords(kNone, "border", std::string(words));
  }

  // --- Faults ---

  bool IsDown(const std::string& node) const {
    using Condition = cluster::FaultState::Condition;
    return faults_.state().Is(node, Condition::kKilled) ||
           faults_.state().Is(node, Condition::kEnded);
  }

  // Returns whether a fault of this kind is in force on some link.
  bool HasLinks(cluster::FaultKind kind) const {
    for (const auto& [from, from_lane] : nodes_) {
      for (const auto& [to, to_lane] : nodes_) {
        const cluster::Link link(from, to);
        if (kind == cluster::FaultKind::kPartition
                ? faults_.state().IsCut(link)
                : faults_.state().HoldStateOf(link) != cluster::FaultState::HoldState::kNone)
          return true;
      }
    }
    return false;
  }

  // Adds an event that describes a fault. Call it before applying the fault.
  void Announce(const cluster::Fault& fault) {
    const auto at = [this](const std::string& node, std::string_view words) {
      AddWords(lanes_[node], "fault", Concat(node, words));
    };
    std::visit(
        Overloaded{
            [&](const cluster::Delay& delay) {
              AddFault(kNone,
                       Concat(MessagesOn(delay.link), " take ", delay.span.ToMillis(), " ms"));
            },
            [&](const cluster::Partition& partition) { AddFault(kNone, WordsFor(partition)); },
            [&](const cluster::Drop& drop) {
              AddFault(kNone, MessagesOn({drop.from, drop.to}) + " are dropped");
            },
            [&](const cluster::HoldEntries& hold) {
              at(hold.node, hold.until_read ? " is held until a read" : " is held");
            },
            [&](const cluster::Heal&) {
              if (HasLinks(cluster::FaultKind::kPartition)) AddFault(kNone, "the partition ends");
              for (const auto& [node, until_read] : faults_.state().entry_holds())
                AddWords(lanes_[node], "fault", "the hold ends");
            },
            [&](const cluster::Hold& hold) {
              AddWords(kNone, "fault", MessagesOn(hold.link) + " are held");
            },
            [&](const cluster::Overtake& overtake) {
              AddWords(kNone, "fault",
                       Concat("new ", MessagesOn(overtake.link), " overtake the held ones"));
            },
            [&](const cluster::Release& release) {
              if (HasLinks(cluster::FaultKind::kLag))
                AddWords(kNone, "fault", MessagesOn(release.link) + " are released");
            },
            [&](const cluster::Pause& pause) { at(pause.node, " is paused"); },
            [&](const cluster::Resume& resume) { at(resume.node, " resumes"); },
            [&](const cluster::Kill& kill) { NoteStop(kill.node, "is killed"); },
            [&](const cluster::Restart& restart) {
              AddFault(lanes_[restart.node], Concat(restart.node, " starts again"));
            },
        },
        fault);
  }

  // Ends the fault that withholds log entries from a node until a read, if `message` brings the
  // node entries or is its reply to a read. No transcript line marks that fault's end.
  void EndHoldAfterRead(const Event& message, const cluster::Link& link, const Json& body) {
    const auto& holds = faults_.state().entry_holds();
    if (holds.empty() || message.lost) return;
    const bool answers = message.kind.ends_with("read_ok") || NumberAt(body, "code") == 20;
    if (!answers && TextAt(body, "entries").size() <= std::string_view("[]").size()) return;
    const std::string& node = answers ? link.first : link.second;
    if (holds.contains(node) && holds.at(node)) faults_.EndEntryHold(node, Time{message.at_us});
  }

  // Records that `node` stops. Call just before applying the fault to `faults_`, because this saves
  // the index of the fault period that will be added next.
  void NoteStop(const std::string& node, std::string_view how) {
    states_.Restart(now_us_, lanes_[node]);
    AddFault(lanes_[node], Concat(node, " ", how));
    if (!IsDown(node)) stops_[node] = {run_.events.size() - 1, faults_.periods().size()};
  }

  // Moves the sender's stop to just after `message` if both fall in the same millisecond. Otherwise
  // a stopped node would seem to send, because transcripts round stop times to milliseconds.
  void StopAfter(const Event& message, const std::string& sender) {
    if (!run_.has_times || !IsDown(sender)) return;
    const auto [event, period] = stops_.at(sender);
    Event& stop = run_.events[event];
    if (message.sent_us < stop.at_us || message.sent_us / kMs != stop.at_us / kMs) return;
    late_stops_us_[period] = stop.sent_us = stop.at_us = message.sent_us + 1;
  }

  void AddBands() {
    for (size_t i = 0; i < faults_.periods().size(); ++i) {
      const cluster::FaultPeriod& period = faults_.periods()[i];
      if (period.label.empty() || !IsNode(period.node)) continue;
      run_.bands.push_back({late_stops_us_.contains(i) ? late_stops_us_[i] : period.from.us,
                            period.to == Time::Never() ? kNone : period.to.us, lanes_[period.node],
                            period.label});
    }
    std::ranges::stable_sort(run_.bands, {}, &Band::from_us);
  }

  // --- Notes ---

  absl::Status TakeNote(const Json& note) {
    if (note.is_object()) return TakeFact(note);
    if (!note.is_string()) return absl::OkStatus();
    const std::string_view words = WithoutTime(note.string_value());
    if (line_before_ == 0) run_.title = words;
    if (line_before_ != 0 && IsBorder(words)) {
      Border(words);
      return absl::OkStatus();
    }
    const bool fault = words.size() < note.string_value().size();
    const int64_t lane = LaneIn(words);
    const size_t logs = words.find(" logs: ");
    if (!fault && (lane == kNone || logs == std::string_view::npos)) {
      if (line_before_ == 0) return absl::OkStatus();
      AddWords(kNone, "note", std::string(words));
      return absl::OkStatus();
    }
    Tick();
    if (fault) fault_note_line_ = line_;
    if (const int64_t ms = LastsMs(words); fault && ms > 0) {
      run_.bands.push_back({now_us_, now_us_ + ms * kMs, lane, std::string(words)});
    }
    AddWords(lane, fault ? "fault" : "log", std::string(fault ? words : words.substr(logs + 7)));
    return absl::OkStatus();
  }

  // Handles a structured note in a recording: cut links, a violation, or a node's state.
  absl::Status TakeFact(const Json& fact) {
    if (const Json* const cut = fact.Find("cut"); cut != nullptr && cut->is_array()) {
      std::set<cluster::Link> links;
      for (const Json& link : cut->items()) {
        if (!IsStrings(link) || link.items().size() != 2) return Wrong("a link must be two names");
        links.emplace(link.items()[0].string_value(), link.items()[1].string_value());
      }
      faults_.CutOnly(links, Now());
    } else if (fact.Find("violation") != nullptr) {
      run_.problems.push_back(
          {TextAt(fact, "violation"), TextAt(fact, "text"), now_us_, std::vector<size_t>()});
    } else if (const auto node = nodes_.find(TextAt(fact, "node")); node != nodes_.end()) {
      states_.Know({now_us_, node->second, NumberAt(fact, "term"), TextAt(fact, "leads") == "true",
                    NumberAt(fact, "commit_index"), NumberAt(fact, "applied_index")});
    }
    return absl::OkStatus();
  }

  // Returns the lane of the first node that the words name; kNone if there is none.
  int64_t LaneIn(std::string_view words) const {
    while (!words.empty()) {
      const size_t end = std::min(words.find_first_of(" ,:"), words.size());
      const auto node = nodes_.find(std::string(words.substr(0, end)));
      if (node != nodes_.end()) return node->second;
      words.remove_prefix(std::min(end + 1, words.size()));
    }
    return kNone;
  }

  // Adds an event for a fault directive, unless the previous event already describes the same
  // fault.
  void AddFault(int64_t lane, std::string text) {
    const bool reported = !run_.events.empty() && run_.events.back().kind == "fault" &&
                          run_.events.back().line >= line_before_ && run_.events.back().to == lane;
    const bool same = reported && (run_.events.back().line == fault_note_line_ ||
                                   run_.events.back().text == text);
    if (!same) AddWords(lane, "fault", std::move(text));
  }

  void AddWords(int64_t lane, std::string_view kind, std::string text) {
    run_.events.push_back(
        {now_us_, now_us_, lane, lane, false, std::string(kind), std::move(text), line_});
  }

  Run run_;
  cluster::FaultLog faults_;
  States states_;
  std::map<std::string, int64_t> lanes_;
  std::map<std::string, int64_t> nodes_;
  std::map<std::string, Json> roles_;  // the node name for each role
  std::map<RequestName, OpenRequest> open_;
  // Each node's last stop, as indexes into `run_.events` and `faults_.periods()`.
  std::map<std::string, std::pair<size_t, size_t>> stops_;
  std::map<size_t, int64_t> late_stops_us_;  // stop times moved by StopAfter, by fault period
  size_t line_ = 0;
  size_t fault_note_line_ = 0;  // the line of the last note that describes a fault
  size_t line_before_ = 0;      // the number of the previous non-empty line
  int64_t now_us_ = 0;
  int64_t stated_us_ = 0;  // the sum of all advance_ms
};

// Returns whether the line has a "us" timestamp field. Searching for the substring first avoids
// most parsing, but is not enough, because a user's value may contain "us" too.
bool HasTime(const TextLine& line) {
  if (line.text.find(R"("us")") == std::string_view::npos) return false;
  const absl::StatusOr<Json> json = json::ParseJson(line.text, json::kNestedLimits);
  return json.ok() && json->is_object() && json->Find("us") != nullptr;
}

}  // namespace

absl::StatusOr<Run> ReadTranscript(std::string_view text) {
  const std::vector<TextLine> lines = TextLines(text);
  Reader reader(std::any_of(lines.begin(), lines.end(), HasTime));
  for (const TextLine& line : lines) {
    if (absl::Status status = reader.Take(line); !status.ok()) return status;
  }
  return std::move(reader).Finish();
}

}  // namespace tidemark::report
