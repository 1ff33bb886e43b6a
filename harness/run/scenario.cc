#include "harness/run/scenario.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/nested_limits.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"
#include "harness/run/built_in_scenarios.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/checked_request.h"
#include "harness/transcript/script/script.h"

namespace tidemark::run {
namespace {

using json::Json;

constexpr int kScenarioNodes = 3;

// The text must be a valid transcript.
std::vector<Json> JsonLines(std::string_view text) {
  std::vector<Json> lines;
  for (const std::string_view line : transcript::SplitLines(text)) {
    if (!line.empty()) lines.push_back(*json::ParseJson(line, json::kNestedLimits));
  }
  return lines;
}

Json* MemberOf(Json* object, std::string_view key) { return const_cast<Json*>(object->Find(key)); }

bool IsAllowed(const std::vector<Json>& lines, const Options& options) {
  std::map<std::string_view, FaultKind> faults = {{"partition", FaultKind::kPartition},
                                                  {"drop", FaultKind::kPartition},
                                                  {"hold", FaultKind::kLag},
                                                  {"delay_ms", FaultKind::kLag},
                                                  {"pause", FaultKind::kPause},
                                                  {"kill", FaultKind::kKill},
                                                  {"restart", FaultKind::kRestart}};
  const auto has = [&](std::string_view name) {
    return std::ranges::any_of(lines,
                               [name](const Json& line) { return line.Find(name) != nullptr; });
  };
  // A node need not keep anything on disk, unless it acknowledges a write that only it has.
  if (has("if_served")) faults["restart"] = FaultKind::kKill;
  if (has("restart")) faults.erase("kill");
  for (const auto& [name, fault] : faults) {
    if (has(name) && !options.faults.contains(fault)) return false;
  }
  return std::ranges::none_of(lines, [&](const Json& line) {
    return line.Find("roles") != nullptr && std::ssize(line.Find("roles")->items()) > options.nodes;
  });
}

// Further nodes are on the side of the majority. A wait as long as the default of --hold follows
// that option.
std::string Resized(std::vector<Json> lines, const Options& options) {
  std::vector<Json> names, further;
  for (int i = 1; i <= options.nodes; ++i) {
    names.push_back(Json::String(Concat("n", i)));
    if (i > kScenarioNodes) further.push_back(Json::String(Concat("$N", i)));
  }
  std::string text;
  for (Json& line : lines) {
    for (auto& [key, value] : line.mutable_members()) {
      if (key == "start") value = Json::Array(names);
      if (value == Json::Number(Options().hold.ToMillis()))
        value = Json::Number(options.hold.ToMillis());
      if (!value.is_array() || (key != "roles" && key != "among" && key != "read_back")) continue;
      value.mutable_items().insert(value.items().end(), further.begin(), further.end());
    }
    // Only faults of all nodes name them directly.
    Json& subject = line.mutable_members()[0].second;
    if (subject == Json::String("n2") || subject == Json::String("n3")) continue;
    for (const Json& each : subject == names[0] ? names : std::vector{subject}) {
      subject = each;
      ConcatTo(&text, line.Spaced(), "\n");
    }
  }
  return text;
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
        Concat(path, R"(: a scenario has a "start" and a "check", and no expected lines)"));
  }
  if (check == Workload::kLinKv && options.workloads == std::vector{Workload::kRyw}) {
    return absl::InvalidArgumentError(
        Concat(path, ": it checks lin-kv, which --workload leaves out"));
  }
  return Scenario{OneLine(path), *text, *check};
}

class RequestAdapter {
 public:
  RequestAdapter(Workload workload, const Dialect& dialect, bool new_keys)
      : ryw_(workload == Workload::kRyw),
        dialect_(dialect),
        first_key_(new_keys ? FirstKey() : 0) {}

  void Adapt(Json* body) {
    std::erase_if(body->mutable_members(), [this](const Json::Member& member) {
      if (member.first == "session") return !ryw_ || !dialect_.has_tokens;
      return member.first == "last_write_index" || (!ryw_ && member.first == "prefer_follower");
    });
    for (auto& [name, value] : body->mutable_members()) {
      if (name == "type" && !ryw_ && value == Json::String("ryw_read"))
        value = Json::String("read");
      if (name == "key") value = Key(value);
      if (!dialect_.strings && (name == "value" || name == "from" || name == "to"))
        value = Json::Number(NumberOf(value, &values_));
    }
  }

 private:
  using Numbers = std::map<std::string, int64_t>;

  static int64_t NumberOf(const Json& value, Numbers* numbers) {
    return numbers->try_emplace(value.Canonical(), std::ssize(*numbers) + 1).first->second;
  }

  Json Key(const Json& key) {
    const int64_t number = first_key_ + NumberOf(key, &keys_);
    if (!dialect_.strings) return Json::Number(number);
    return first_key_ == 0 ? key : Json::String(Concat("k", number));
  }

  const bool ryw_;
  const Dialect& dialect_;
  const int64_t first_key_;
  Numbers keys_;
  Numbers values_;
};

}  // namespace

absl::StatusOr<std::vector<Scenario>> LoadScenarios(const Options& options) {
  std::vector<Scenario> scenarios;
  for (const std::string_view text : BuiltInScenarios()) {
    const std::vector<Json> lines = JsonLines(text);
    if (!IsAllowed(lines, options)) continue;
    // The first note is a sentence that begins with a capital.
    std::string title = lines[0].Find("note")->string_value();
    title[0] = static_cast<char>(title[0] - 'A' + 'a');
    title.pop_back();
    scenarios.push_back({title, Resized(lines, options),
                         transcript::ParseScript(text)->check.value_or(Workload::kRyw)});
  }
  for (const std::string& path : options.scenario_files) {
    absl::StatusOr<Scenario> scenario = UsersScenario(path, options);
    if (!scenario.ok()) return scenario.status();
    scenarios.push_back(*std::move(scenario));
  }
  return scenarios;
}

std::string Adapted(const std::string& text, Workload workload, const Dialect& dialect,
                    const Options& options, bool new_keys) {
  const int64_t latency_ms = options.latency.ToMillis();
  RequestAdapter adapter(workload, dialect, new_keys);
  std::string adapted;
  for (Json& line : JsonLines(text)) {
    if (transcript::IsAboutKeys(line)) adapter.Adapt(MemberOf(&line, "body"));
    if (Json* const check = MemberOf(&line, "check"))
      *check = Json::String(std::string(NameOf(workload)));
    for (const auto& [name, hops] : {std::pair("delay_ms", 1), std::pair("advance_ms", 2)}) {
      if (Json* const ms = MemberOf(&line, name))
        *ms = Json::Number(ms->AsInt64().value_or(0) + hops * latency_ms);
    }
    ConcatTo(&adapted, line.Spaced(), "\n");
    if (latency_ms > 0 && line.Find("start") != nullptr)
      ConcatTo(&adapted, R"({"delay_ms": )", latency_ms, "}\n");
  }
  return adapted;
}

}  // namespace tidemark::run
