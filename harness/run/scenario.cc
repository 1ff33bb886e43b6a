#include "harness/run/scenario.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "cluster/json_members.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/nested_limits.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "common/text/spelling.h"
#include "common/text/text_file.h"
#include "harness/run/built_in_scenarios.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/checked_request.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/terminal.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::run {
namespace {

using json::Json;

constexpr int kScenarioNodes = 3;
constexpr std::string_view kRulePrefix = "Rule: ";

// Parses each non-empty line as JSON.
// REQUIRES: `text` is a valid transcript.
std::vector<Json> JsonLines(std::string_view text) {
  std::vector<Json> lines;
  for (const std::string_view line : transcript::SplitLines(text)) {
    if (!line.empty()) lines.push_back(*json::ParseJson(line, json::kNestedLimits));
  }
  return lines;
}

// Returns what follows the prefix in a note that states a rule; empty for any other line.
std::string RuleIn(const Json& line) {
  const Json* const note = line.Find("note");
  if (note == nullptr || !note->is_string() || !note->string_value().starts_with(kRulePrefix))
    return "";
  return OneLine(note->string_value().substr(kRulePrefix.size()));
}

std::string RuleOf(const std::vector<Json>& lines) {
  for (const Json& line : lines) {
    if (std::string rule = RuleIn(line); !rule.empty()) return rule;
  }
  return "";
}

std::string TitleOf(const std::vector<Json>& lines) {
  return lines[0].Find("note")->string_value();
}

// If the script's only network fault delays all of one node's messages until the end, replaces that
// fault with a partition, which tests nearly as much. Returns whether it did.
bool PartitionInsteadOfHold(transcript::Script* script) {
  transcript::ScriptLine* only = nullptr;
  for (transcript::ScriptLine& line : script->lines) {
    const auto* const fault = std::get_if<cluster::Fault>(&line.step);
    if (fault == nullptr || NodeOf(*fault) != nullptr) continue;
    if (std::exchange(only, &line) != nullptr) return false;
  }
  const auto* const hold =
      only == nullptr ? nullptr : std::get_if<cluster::Hold>(&std::get<cluster::Fault>(only->step));
  if (hold == nullptr || hold->link.size() != 1) return false;
  const cluster::Fault partition = cluster::Partition{{hold->link}};
  only->text = FaultLine(partition);
  only->step = partition;
  return true;
}

std::set<FaultKind> FaultsNeeded(const transcript::Script& script) {
  std::set<FaultKind> kinds;
  bool conditional = false;
  for (const transcript::ScriptLine& line : script.lines) {
    // Treat the steps after an `if_served` without `else` as optional. They run only if a request
    // was served, and a correct node may leave it unserved. With an `else`, every implementation
    // should serve the request.
    const auto* const condition = std::get_if<transcript::IfServed>(&line.step);
    conditional |= condition != nullptr && condition->otherwise.empty();
    const auto* const fault = std::get_if<cluster::Fault>(&line.step);
    const std::optional<FaultKind> kind = fault == nullptr ? std::nullopt : KindOf(*fault);
    // Count a restart among the optional steps as a mere kill, so that the scenario runs without
    // --durable. Those steps need a disk only if a node acknowledges a write that no other node
    // has.
    if (kind) kinds.insert(conditional && kind == FaultKind::kRestart ? FaultKind::kKill : *kind);
    if (std::holds_alternative<transcript::DropAfterWrites>(line.step) ||
        std::holds_alternative<transcript::Elect>(line.step))
      kinds.insert(FaultKind::kPartition);
    // `split_vote` holds messages back, so it counts as a lag fault. `await_step_down` also holds
    // messages back, but only briefly and during a partition, so it does not count as lag.
    if (std::holds_alternative<transcript::SplitVote>(line.step)) kinds.insert(FaultKind::kLag);
  }
  if (kinds.contains(FaultKind::kRestart)) kinds.erase(FaultKind::kKill);
  return kinds;
}

std::string WhyLeftOut(const transcript::Script& script, const Options& options) {
  for (const transcript::ScriptLine& line : script.lines) {
    const auto* const roles = std::get_if<transcript::Roles>(&line.step);
    if (roles != nullptr && std::ssize(roles->captures) > options.nodes)
      return Concat("it needs ", roles->captures.size(), " nodes");
  }
  const std::set<FaultKind> needed = FaultsNeeded(script);
  std::string missing;
  for (const auto& [name, kind] : kFaultNames) {
    if (!needed.contains(kind) || options.faults.contains(kind) || !options.only.empty()) continue;
    ConcatTo(&missing, missing.empty() ? "" : " and ", name);
  }
  if (missing == "restart") return "it needs --durable";
  return missing.empty() ? "" : Concat("--nemesis lacks ", missing);
}

// Adapts a three-node scenario to `options.nodes`, with the extra nodes on the majority's side.
// Durations equal to the default --hold are replaced by that option's value.
std::string Resized(std::vector<Json> lines, const Options& options) {
  std::vector<Json> names, further;
  for (int i = 1; i <= options.nodes; ++i) {
    names.push_back(Json::String(Concat("n", i)));
    if (i > kScenarioNodes) further.push_back(Json::String(Concat("$N", i)));
  }
  std::string text;
  for (Json& line : lines) {
    if (!RuleIn(line).empty()) continue;  // keeps the generated regression test short
    for (auto& [key, value] : line.mutable_members()) {
      if (key == "start") value = Json::Array(names);
      if (value == Json::Number(Options().hold.ToMillis()))
        value = Json::Number(options.hold.ToMillis());
      if (!value.is_array() || (key != "roles" && key != "among" && key != "read_back")) continue;
      value.mutable_items().insert(value.items().end(), further.begin(), further.end());
    }
    // In a built-in scenario, lines for n1, n2 and n3 stand for all nodes. So repeat n1's line for
    // every node, and drop the lines for n2 and n3.
    Json& subject = line.mutable_members()[0].second;
    if (subject == Json::String("n2") || subject == Json::String("n3")) continue;
    for (const Json& each : subject == names[0] ? names : std::vector{subject}) {
      subject = each;
      ConcatTo(&text, line.Spaced(), "\n");
    }
  }
  return text;
}

Scenario Prepared(const BuiltInScenario& built_in, const Options& options) {
  transcript::Script script = *transcript::ParseScript(built_in.text);
  Scenario scenario = {std::string(built_in.name), "", script.check.value_or(Workload::kRyw)};
  scenario.built_in = true;
  scenario.arguments = Concat("--only ", built_in.name);
  if (!options.faults.contains(FaultKind::kLag) && options.faults.contains(FaultKind::kPartition) &&
      PartitionInsteadOfHold(&script)) {
    scenario.arguments += " --nemesis partition";
  }
  for (const transcript::ScriptLine& line : script.lines) ConcatTo(&scenario.text, line.text, "\n");
  const std::vector<Json> lines = JsonLines(scenario.text);
  scenario.text = Resized(lines, options);
  // The title is the first note, a sentence. Lower-case its first letter, and remove its period.
  scenario.title = TitleOf(lines);
  scenario.title[0] = static_cast<char>(scenario.title[0] - 'A' + 'a');
  scenario.title.pop_back();
  scenario.rule = RuleOf(lines);
  scenario.left_out = WhyLeftOut(script, options);
  return scenario;
}

absl::Status NoSuchScenario(const std::string& name) {
  std::vector<std::string> known;
  for (const BuiltInScenario& built_in : BuiltInScenarios()) known.emplace_back(built_in.name);
  return absl::NotFoundError(Concat("there is no scenario \"", name, "\"", DidYouMean(name, known),
                                    "; --list-scenarios shows their names, and --scenario adds a "
                                    "file, whose name is its whole path"));
}

absl::StatusOr<Scenario> UsersScenario(const std::string& path, const Options& options) {
  const absl::StatusOr<std::string> text = ReadTextFile(WorkspacePath(path));
  if (!text.ok()) return text.status();
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(*text);
  if (!script.ok())
    return absl::InvalidArgumentError(Concat(path, ":", MessageOf(script.status())));
  const std::optional<Workload> check = script->check;
  if (!check || !script->starts_itself || script->expects) {
    return absl::InvalidArgumentError(
        Concat(path, R"(: a scenario needs a "start" and a "check", and no expected lines. )",
               "`new NAME --template checked` writes one"));
  }
  if (check == Workload::kLinKv && options.workloads == std::vector{Workload::kRyw}) {
    return absl::InvalidArgumentError(
        Concat(path, ": it checks lin-kv, which --workload leaves out"));
  }
  Scenario scenario = {OneLine(path),
                       *text,
                       *check,
                       OneLine(path),
                       RuleOf(JsonLines(*text)),
                       "",
                       Concat("--scenario ", ShellPath(path), " --only ", ShellPath(path))};
  for (const transcript::Warning& warning : script->warnings) {
    transcript::ReportError("run", Concat(path, ":", transcript::Formatted(warning)));
    scenario.warnings.push_back(ScenarioWarning(path, warning));
  }
  return scenario;
}

class RequestAdapter {
 public:
  RequestAdapter(Workload workload, const Dialect& dialect, bool new_keys)
      : ryw_(workload == Workload::kRyw),
        dialect_(dialect),
        first_key_(new_keys ? FirstKey() : 0),
        last_used_id_(new_keys ? LastUsedMsgId() : 0) {}

  void Adapt(Json* body) {
    std::erase_if(body->mutable_members(), [this](const Json::Member& member) {
      if (member.first == "session") return !ryw_ || !dialect_.has_tokens;
      return member.first == "last_write_index" || (!ryw_ && member.first == "prefer_follower");
    });
    // The first request gets a msg_id, because the harness numbers all others from the highest one.
    if (last_used_id_ != 0 && ids_.empty() && body->Find("msg_id") == nullptr)
      body->mutable_members().emplace_back("msg_id", Json());
    for (auto& [name, value] : body->mutable_members()) {
      if (name == "msg_id" && last_used_id_ != 0)
        value = Json::Number(last_used_id_ + NumberOf(value, &ids_));
      if (name == "type" && !ryw_ && value == Json::String("ryw_read"))
        value = Json::String("read");
      if (name == "key") value = Key(value);
      if (!dialect_.strings && (name == "value" || name == "from" || name == "to"))
        value = IntegerFor(value);
    }
  }

 private:
  using Numbers = std::map<std::string, int64_t>;

  static int64_t NumberOf(const Json& value, Numbers* numbers) {
    return numbers->try_emplace(value.Canonical(), std::ssize(*numbers) + 1).first->second;
  }

  // Maps a value to an integer. 0 and "0" become 0, because Maelstrom also writes 0 and some nodes
  // mistake it for a missing value.
  Json IntegerFor(const Json& value) {
    Json zero = Json::Number(int64_t{0});
    if (value == zero || value == Json::String("0")) return zero;
    return Json::Number(NumberOf(value, &values_));
  }

  Json Key(const Json& key) {
    const int64_t number = first_key_ + NumberOf(key, &keys_);
    if (!dialect_.strings) return Json::Number(number);
    return first_key_ == 0 ? key : Json::String(Concat("k", number));
  }

  const bool ryw_;
  const Dialect& dialect_;
  const int64_t first_key_;
  const int64_t last_used_id_;
  Numbers ids_;
  Numbers keys_;
  Numbers values_;
};

}  // namespace

absl::StatusOr<std::vector<Scenario>> LoadScenarios(const Options& options) {
  std::vector<Scenario> scenarios;
  std::map<std::string, size_t> places;  // index in `scenarios`, by name
  for (const BuiltInScenario& built_in : BuiltInScenarios()) {
    places.emplace(built_in.name, scenarios.size());
    scenarios.push_back(Prepared(built_in, options));
  }
  for (std::string path : options.scenario_files) {
    if (ScenarioText(path).ok()) path.insert(0, "./");  // avoid a built-in scenario's name
    if (!places.emplace(OneLine(path), scenarios.size()).second) continue;
    absl::StatusOr<Scenario> scenario = UsersScenario(path, options);
    if (!scenario.ok()) return scenario.status();
    scenarios.push_back(*std::move(scenario));
  }
  if (options.only.empty()) return scenarios;
  std::vector<Scenario> chosen;
  for (const std::string& name : std::set(options.only.begin(), options.only.end())) {
    const auto place = places.find(OneLine(name));
    if (place == places.end()) return NoSuchScenario(name);
    Scenario* const found = &scenarios[place->second];
    if (found->workload == Workload::kLinKv && options.workloads == std::vector{Workload::kRyw})
      found->left_out = kNeedsLinKv;
    if (!found->left_out.empty())
      return absl::InvalidArgumentError(Concat(name, " cannot be played: ", found->left_out));
    chosen.push_back(*found);
  }
  return chosen;
}

Warning ScenarioWarning(const std::string& name, const transcript::Warning& warning) {
  return {warning.kind,
          OneLine(Concat(name, ":", warning.line, ": ", transcript::FullText(warning))) + "\n"};
}

std::string ScenarioList() {
  size_t width = 0;
  for (const auto& [name, text] : BuiltInScenarios()) width = std::max(width, name.size());
  std::string list;
  for (const auto& [name, text] : BuiltInScenarios()) {
    ConcatTo(&list, name, std::string(width + 2 - name.size(), ' '), TitleOf(JsonLines(text)),
             "\n");
  }
  return list;
}

absl::StatusOr<std::string_view> ScenarioText(const std::string& name) {
  for (const BuiltInScenario& built_in : BuiltInScenarios()) {
    if (built_in.name == name) return built_in.text;
  }
  return NoSuchScenario(name);
}

std::string Adapted(const std::string& text, Workload workload, const Dialect& dialect,
                    const Options& options, bool new_keys) {
  const int64_t latency_ms = options.latency.ToMillis();
  RequestAdapter adapter(workload, dialect, new_keys);
  std::string adapted;
  for (Json& line : JsonLines(text)) {
    if (transcript::IsAboutKeys(line)) adapter.Adapt(cluster::MutableMember(&line, "body"));
    if (Json* const check = cluster::MutableMember(&line, "check"))
      *check = Json::String(std::string(NameOf(workload)));
    for (const auto& [name, hops] : {std::pair("delay_ms", 1), std::pair("advance_ms", 2)}) {
      if (Json* const ms = cluster::MutableMember(&line, name))
        *ms = Json::Number(ms->AsInt64().value_or(0) + hops * latency_ms);
    }
    ConcatTo(&adapted, line.Spaced(), "\n");
    if (latency_ms > 0 && line.Find("start") != nullptr)
      ConcatTo(&adapted, R"({"delay_ms": )", latency_ms, "}\n");
  }
  return adapted;
}

}  // namespace tidemark::run
