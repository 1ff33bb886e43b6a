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

constexpr int kScenarioNodeCount = 3;
constexpr std::string_view kRulePrefix = "Rule: ";

// Parses each non-empty line as JSON.
// REQUIRES: `text` is a valid transcript.
std::vector<Json> ParseJsonLines(std::string_view text) {
  std::vector<Json> lines;
  for (const std::string_view line : transcript::SplitLines(text)) {
    if (!line.empty()) lines.push_back(*json::ParseJson(line, json::kNestedLimits));
  }
  return lines;
}

// Returns what follows the prefix in a note that states a rule; empty for any other line.
std::string RuleOfLine(const Json& line) {
  const Json* const note = line.Find("note");
  if (note == nullptr || !note->is_string() || !note->string_value().starts_with(kRulePrefix)) {
    return "";
  }
  return OneLine(note->string_value().substr(kRulePrefix.size()));
}

std::string RuleOf(const std::vector<Json>& lines) {
  for (const Json& line : lines) {
    if (std::string rule = RuleOfLine(line); !rule.empty()) return rule;
  }
  return "";
}

std::string TitleOf(const std::vector<Json>& lines) {
  return lines[0].Find("note")->string_value();
}

// If the script's only network fault delays all of one node's messages until the end, replaces that
// fault with a partition, which tests nearly as much. Returns whether it did.
bool ReplaceHoldByPartition(transcript::Script* script) {
  transcript::ScriptLine* network_fault_line = nullptr;
  for (transcript::ScriptLine& line : script->lines) {
    const auto* const fault = std::get_if<cluster::Fault>(&line.step);
    if (fault == nullptr || NodeOf(*fault) != nullptr) continue;
    if (std::exchange(network_fault_line, &line) != nullptr) return false;
  }
  const auto* const hold =
      network_fault_line == nullptr
          ? nullptr
          : std::get_if<cluster::Hold>(&std::get<cluster::Fault>(network_fault_line->step));
  if (hold == nullptr || hold->link.size() != 1) return false;
  const cluster::Fault partition = cluster::Partition{{hold->link}};
  network_fault_line->text = FormatFault(partition);
  network_fault_line->step = partition;
  return true;
}

std::set<FaultKind> FaultsNeeded(const transcript::Script& script) {
  std::set<FaultKind> kinds;
  bool is_optional = false;
  for (const transcript::ScriptLine& line : script.lines) {
    // Treat the steps after an `if_served` without `else` as optional. They run only if a request
    // was served, and a correct node may leave it unserved. With an `else`, every implementation
    // should serve the request.
    const auto* const condition = std::get_if<transcript::IfServedDirective>(&line.step);
    is_optional |= condition != nullptr && condition->skip_reason.empty();
    const auto* const fault = std::get_if<cluster::Fault>(&line.step);
    const std::optional<FaultKind> kind = fault == nullptr ? std::nullopt : KindOf(*fault);
    // Count a restart among the optional steps as a mere kill, so that the scenario runs without
    // --durable. Those steps need a disk only if a node acknowledges a write that no other node
    // has.
    if (kind) kinds.insert(is_optional && kind == FaultKind::kRestart ? FaultKind::kKill : *kind);
    if (std::holds_alternative<transcript::DropAfterWritesDirective>(line.step) ||
        std::holds_alternative<transcript::ElectDirective>(line.step)) {
      kinds.insert(FaultKind::kPartition);
    }
    // `split_vote` holds messages back, so it counts as a lag fault. `await_step_down` also holds
    // messages back, but only briefly and during a partition, so it does not count as lag.
    if (std::holds_alternative<transcript::SplitVoteDirective>(line.step)) {
      kinds.insert(FaultKind::kLag);
    }
  }
  if (kinds.contains(FaultKind::kRestart)) kinds.erase(FaultKind::kKill);
  return kinds;
}

std::string ExclusionReason(const transcript::Script& script, const RunOptions& options) {
  for (const transcript::ScriptLine& line : script.lines) {
    const auto* const roles = std::get_if<transcript::RolesDirective>(&line.step);
    if (roles != nullptr && std::ssize(roles->captures) > options.node_count) {
      return Concat("it needs ", roles->captures.size(), " nodes");
    }
  }
  const std::set<FaultKind> needed_faults = FaultsNeeded(script);
  std::string missing_faults;
  for (const auto& [name, kind] : kFaultNames) {
    if (!needed_faults.contains(kind) || options.faults.contains(kind) ||
        !options.only_scenarios.empty()) {
      continue;
    }
    ConcatTo(&missing_faults, missing_faults.empty() ? "" : " and ", name);
  }
  if (missing_faults == "restart") return "it needs --durable";
  return missing_faults.empty() ? "" : Concat("--nemesis lacks ", missing_faults);
}

// Adapts a three-node scenario to `options.node_count`, with the extra nodes on the majority's
// side. Durations equal to the default --hold are replaced by that option's value.
std::string AdaptToClusterSize(std::vector<Json> lines, const RunOptions& options) {
  std::vector<Json> node_names, extra_roles;
  for (int i = 1; i <= options.node_count; ++i) {
    node_names.push_back(Json::String(Concat("n", i)));
    if (i > kScenarioNodeCount) extra_roles.push_back(Json::String(Concat("$N", i)));
  }
  std::string text;
  for (Json& line : lines) {
    if (!RuleOfLine(line).empty()) continue;  // keeps the generated regression test short
    for (auto& [key, value] : line.mutable_members()) {
      if (key == "start") value = Json::Array(node_names);
      if (value == Json::Number(RunOptions().hold_duration.ToMillis())) {
        value = Json::Number(options.hold_duration.ToMillis());
      }
      if (!value.is_array() || (key != "roles" && key != "among" && key != "read_back")) continue;
      value.mutable_items().insert(value.items().end(), extra_roles.begin(), extra_roles.end());
    }
    // In a built-in scenario, lines for n1, n2 and n3 stand for all nodes. So repeat n1's line for
    // every node, and drop the lines for n2 and n3.
    Json& first_value = line.mutable_members()[0].second;
    if (first_value == Json::String("n2") || first_value == Json::String("n3")) continue;
    for (const Json& target :
         first_value == node_names[0] ? node_names : std::vector{first_value}) {
      first_value = target;
      ConcatTo(&text, line.ToMessageText(), "\n");
    }
  }
  return text;
}

Scenario PrepareBuiltInScenario(const BuiltInScenario& built_in, const RunOptions& options) {
  transcript::Script script = *transcript::ParseScript(built_in.text);
  Scenario scenario = {std::string(built_in.name), "",
                       script.checked_workload.value_or(Workload::kRyw)};
  scenario.is_built_in = true;
  scenario.rerun_arguments = Concat("--only ", built_in.name);
  if (!options.faults.contains(FaultKind::kLag) && options.faults.contains(FaultKind::kPartition) &&
      ReplaceHoldByPartition(&script)) {
    scenario.rerun_arguments += " --nemesis partition";
  }
  for (const transcript::ScriptLine& line : script.lines) ConcatTo(&scenario.text, line.text, "\n");
  const std::vector<Json> lines = ParseJsonLines(scenario.text);
  scenario.text = AdaptToClusterSize(lines, options);
  // The title is the first note, a sentence. Lower-case its first letter, and remove its period.
  scenario.title = TitleOf(lines);
  scenario.title[0] = static_cast<char>(scenario.title[0] - 'A' + 'a');
  scenario.title.pop_back();
  scenario.rule = RuleOf(lines);
  scenario.exclusion_reason = ExclusionReason(script, options);
  return scenario;
}

absl::Status NoSuchScenarioError(const std::string& name) {
  std::vector<std::string> known_names;
  for (const BuiltInScenario& built_in : BuiltInScenarios()) {
    known_names.emplace_back(built_in.name);
  }
  return absl::NotFoundError(Concat("there is no scenario \"", name, "\"",
                                    DidYouMean(name, known_names),
                                    "; --list-scenarios shows their names, and --scenario adds a "
                                    "file, whose name is its whole path"));
}

absl::StatusOr<Scenario> LoadUserScenario(const std::string& path, const RunOptions& options) {
  const absl::StatusOr<std::string> text = ReadTextFile(WorkspacePath(path));
  if (!text.ok()) return text.status();
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(*text);
  if (!script.ok()) {
    return absl::InvalidArgumentError(Concat(path, ":", MessageOf(script.status())));
  }
  const std::optional<Workload> checked_workload = script->checked_workload;
  if (!checked_workload || !script->has_start_directive || script->has_expectations) {
    return absl::InvalidArgumentError(
        Concat(path, R"(: a scenario needs a "start" and a "check", and no expected lines. )",
               "`new NAME --template checked` writes one"));
  }
  if (checked_workload == Workload::kLinKv && options.workloads == std::vector{Workload::kRyw}) {
    return absl::InvalidArgumentError(
        Concat(path, ": it checks lin-kv, which --workload leaves out"));
  }
  Scenario scenario = {OneLine(path),
                       *text,
                       *checked_workload,
                       OneLine(path),
                       RuleOf(ParseJsonLines(*text)),
                       "",
                       Concat("--scenario ", ShellPath(path), " --only ", ShellPath(path))};
  for (const transcript::Warning& warning : script->warnings) {
    transcript::ReportError("run", Concat(path, ":", transcript::FormatWarning(warning)));
    scenario.warnings.push_back(ScenarioWarning(path, warning));
  }
  return scenario;
}

class RequestAdapter {
 public:
  RequestAdapter(Workload workload, const NodeFeatures& features, bool uses_new_keys)
      : is_ryw_(workload == Workload::kRyw),
        features_(features),
        key_base_(uses_new_keys ? NextKeyBase() : 0),
        last_used_msg_id_(uses_new_keys ? LastUsedMsgId() : 0) {}

  void Adapt(Json* body) {
    std::erase_if(body->mutable_members(), [this](const Json::Member& member) {
      if (member.first == "session") return !is_ryw_ || !features_.has_tokens;
      return member.first == "last_write_index" || (!is_ryw_ && member.first == "prefer_follower");
    });
    // The first request gets a msg_id, because the harness numbers all others from the highest one.
    if (last_used_msg_id_ != 0 && msg_id_numbers_.empty() && body->Find("msg_id") == nullptr) {
      body->mutable_members().emplace_back("msg_id", Json());
    }
    for (auto& [name, value] : body->mutable_members()) {
      if (name == "msg_id" && last_used_msg_id_ != 0) {
        value = Json::Number(last_used_msg_id_ + AssignNumber(value, &msg_id_numbers_));
      }
      if (name == "type" && !is_ryw_ && value == Json::String("ryw_read")) {
        value = Json::String("read");
      }
      if (name == "key") value = AdaptKey(value);
      if (!features_.uses_strings && (name == "value" || name == "from" || name == "to")) {
        value = IntegerFor(value);
      }
    }
  }

 private:
  using NumbersByValue = std::map<std::string, int64_t>;

  static int64_t AssignNumber(const Json& value, NumbersByValue* numbers) {
    return numbers->try_emplace(value.Canonical(), std::ssize(*numbers) + 1).first->second;
  }

  // Maps a value to an integer. 0 and "0" become 0, because Maelstrom also writes 0 and some nodes
  // mistake it for a missing value.
  Json IntegerFor(const Json& value) {
    Json zero = Json::Number(int64_t{0});
    if (value == zero || value == Json::String("0")) return zero;
    return Json::Number(AssignNumber(value, &value_numbers_));
  }

  Json AdaptKey(const Json& key) {
    const int64_t number = key_base_ + AssignNumber(key, &key_numbers_);
    if (!features_.uses_strings) return Json::Number(number);
    return key_base_ == 0 ? key : Json::String(Concat("k", number));
  }

  const bool is_ryw_;
  const NodeFeatures& features_;
  const int64_t key_base_;
  const int64_t last_used_msg_id_;
  NumbersByValue msg_id_numbers_;
  NumbersByValue key_numbers_;
  NumbersByValue value_numbers_;
};

}  // namespace

absl::StatusOr<std::vector<Scenario>> LoadScenarios(const RunOptions& options) {
  std::vector<Scenario> scenarios;
  std::map<std::string, size_t> index_by_name;  // indexes into `scenarios`
  for (const BuiltInScenario& built_in : BuiltInScenarios()) {
    index_by_name.emplace(built_in.name, scenarios.size());
    scenarios.push_back(PrepareBuiltInScenario(built_in, options));
  }
  for (std::string path : options.scenario_files) {
    if (ScenarioText(path).ok()) path.insert(0, "./");  // avoid a built-in scenario's name
    if (!index_by_name.emplace(OneLine(path), scenarios.size()).second) continue;
    absl::StatusOr<Scenario> scenario = LoadUserScenario(path, options);
    if (!scenario.ok()) return scenario.status();
    scenarios.push_back(*std::move(scenario));
  }
  if (options.only_scenarios.empty()) return scenarios;
  std::vector<Scenario> chosen_scenarios;
  for (const std::string& name :
       std::set(options.only_scenarios.begin(), options.only_scenarios.end())) {
    const auto entry = index_by_name.find(OneLine(name));
    if (entry == index_by_name.end()) return NoSuchScenarioError(name);
    Scenario* const named_scenario = &scenarios[entry->second];
    if (named_scenario->workload == Workload::kLinKv &&
        options.workloads == std::vector{Workload::kRyw}) {
      named_scenario->exclusion_reason = kOnlyForLinKvReason;
    }
    if (!named_scenario->exclusion_reason.empty()) {
      return absl::InvalidArgumentError(
          Concat(name, " cannot be played: ", named_scenario->exclusion_reason));
    }
    chosen_scenarios.push_back(*named_scenario);
  }
  return chosen_scenarios;
}

Warning ScenarioWarning(const std::string& name, const transcript::Warning& warning) {
  return {warning.kind, OneLine(Concat(name, ":", warning.line_number, ": ",
                                       transcript::ExpandWarningText(warning))) +
                            "\n"};
}

std::string FormatScenarioList() {
  size_t width = 0;
  for (const auto& [name, text] : BuiltInScenarios()) width = std::max(width, name.size());
  std::string list;
  for (const auto& [name, text] : BuiltInScenarios()) {
    ConcatTo(&list, name, std::string(width + 2 - name.size(), ' '), TitleOf(ParseJsonLines(text)),
             "\n");
  }
  return list;
}

absl::StatusOr<std::string_view> ScenarioText(const std::string& name) {
  for (const BuiltInScenario& built_in : BuiltInScenarios()) {
    if (built_in.name == name) return built_in.text;
  }
  return NoSuchScenarioError(name);
}

std::string AdaptScenario(const std::string& text, Workload workload, const NodeFeatures& features,
                          const RunOptions& options, bool uses_new_keys) {
  const int64_t latency_ms = options.latency.ToMillis();
  RequestAdapter adapter(workload, features, uses_new_keys);
  std::string adapted_text;
  for (Json& line : ParseJsonLines(text)) {
    if (transcript::IsKeyValueRequest(line)) adapter.Adapt(cluster::MutableMember(&line, "body"));
    if (Json* const check = cluster::MutableMember(&line, "check")) {
      *check = Json::String(std::string(NameOf(workload)));
    }
    for (const auto& [name, hops] : {std::pair("delay_ms", 1), std::pair("advance_ms", 2)}) {
      if (Json* const ms = cluster::MutableMember(&line, name)) {
        *ms = Json::Number(ms->AsInt64().value_or(0) + hops * latency_ms);
      }
    }
    ConcatTo(&adapted_text, line.ToMessageText(), "\n");
    if (latency_ms > 0 && line.Find("start") != nullptr) {
      ConcatTo(&adapted_text, R"({"delay_ms": )", latency_ms, "}\n");
    }
  }
  return adapted_text;
}

}  // namespace tidemark::run
