#include "cluster/fault.h"

#include <map>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/json.h"

namespace tidemark::cluster {
namespace {

using json::Json;
using ParseResult = absl::StatusOr<Fault>;

ParseResult ParseDelay(std::string_view name, json::ObjectReader& fields) {
  Delay delay = {Duration::Millis(fields.Natural(name))};
  if (!fields.Has("link")) return delay;
  delay.link = fields.Strings("link");
  if (delay.link.size() == 2) return delay;
  return absl::InvalidArgumentError(R"("link" must be two nodes: from, to)");
}

ParseResult ParsePartition(std::string_view name, json::ObjectReader& fields) {
  return Partition{fields.Groups(name)};
}

ParseResult ParseDrop(std::string_view name, json::ObjectReader& fields) {
  const std::vector<std::string> link = fields.Strings(name);
  if (link.size() == 2) return Drop{link[0], link[1]};
  return absl::InvalidArgumentError(R"("drop" must be two nodes: from, to)");
}

ParseResult ParseHeal(std::string_view name, json::ObjectReader& fields) {
  if (fields.Bool(name)) return Heal{};
  return absl::InvalidArgumentError(R"("heal" must be true)");
}

template <typename LinkFault>
ParseResult ParseLinkFault(std::string_view name, json::ObjectReader& fields) {
  if (fields.IsTrue(name)) return LinkFault{};
  if (fields.object().Find(name)->is_string()) return LinkFault{{fields.String(name)}};
  std::vector<std::string> link = fields.Strings(name);
  if (link.size() == 2 && link[0] != link[1]) return LinkFault{std::move(link)};
  return absl::InvalidArgumentError(Concat(
      "\"", name, "\" must be a node, a list of two nodes (from, to), or true for all links"));
}

template <typename NodeFault>
ParseResult ParseNodeFault(std::string_view name, json::ObjectReader& fields) {
  return NodeFault{fields.String(name)};
}

ParseResult ParseHoldEntries(std::string_view name, json::ObjectReader& fields) {
  return HoldEntries{fields.String(name), fields.Has("until_read") && fields.Bool("until_read")};
}

ParseResult ParseRestart(std::string_view name, json::ObjectReader& fields) {
  return Restart{fields.String(name), fields.Has("wipe") && fields.Bool("wipe")};
}

const auto& FaultParsers() {
  static const auto& parsers = *new std::map<std::string_view, decltype(&ParseDelay)>{
      {"delay_ms", ParseDelay},
      {"drop", ParseDrop},
      {"heal", ParseHeal},
      {"hold", ParseLinkFault<Hold>},
      {"hold_entries", ParseHoldEntries},
      {"kill", ParseNodeFault<Kill>},
      {"overtake", ParseLinkFault<Overtake>},
      {"partition", ParsePartition},
      {"pause", ParseNodeFault<Pause>},
      {"release", ParseLinkFault<Release>},
      {"restart", ParseRestart},
      {"resume", ParseNodeFault<Resume>},
  };
  return parsers;
}

Json NamesJson(const std::vector<std::string>& names) {
  Json list = Json::Array();
  for (const std::string& name : names) list.mutable_items().push_back(Json::String(name));
  return list;
}

Json LinksJson(const std::vector<std::string>& link) {
  if (link.empty()) return Json::Bool(true);
  return link.size() == 1 ? Json::String(link[0]) : NamesJson(link);
}

// Returns the JSON object {name: value}. If `has_flag`, it also has the member `flag` with the
// value true.
std::string DirectiveText(const char* name, Json value, const char* flag = "",
                          bool has_flag = false) {
  Json line = Json::Object({{name, std::move(value)}});
  if (has_flag) line.mutable_members().emplace_back(flag, Json::Bool(true));
  return line.ToMessageText();
}

}  // namespace

std::optional<FaultKind> KindOf(const Fault& fault) {
  using Kind = std::optional<FaultKind>;
  return std::visit(Overloaded{
                        [](const Delay&) -> Kind { return FaultKind::kLag; },
                        [](const Partition&) -> Kind { return FaultKind::kPartition; },
                        [](const Drop&) -> Kind { return FaultKind::kPartition; },
                        [](const HoldEntries&) -> Kind { return FaultKind::kLag; },
                        [](const Heal&) { return Kind(); },
                        [](const Hold&) -> Kind { return FaultKind::kLag; },
                        [](const Overtake&) -> Kind { return FaultKind::kLag; },
                        [](const Release&) { return Kind(); },
                        [](const Pause&) -> Kind { return FaultKind::kPause; },
                        [](const Resume&) { return Kind(); },
                        [](const Kill&) -> Kind { return FaultKind::kKill; },
                        [](const Restart&) -> Kind { return FaultKind::kRestart; },
                    },
                    fault);
}

const std::string* NodeOf(const Fault& fault) {
  return std::visit(
      [](const auto& alternative) -> const std::string* {
        if constexpr (requires { alternative.node; }) return &alternative.node;
        return nullptr;
      },
      fault);
}

std::vector<std::string*> NodeNamesIn(Fault* fault) {
  std::vector<std::string*> names;
  const auto add_names = [&](std::vector<std::string>& list) {
    for (std::string& name : list) names.push_back(&name);
  };
  std::visit(Overloaded{
                 [](Heal&) {},
                 [&](Drop& drop) { names = {&drop.from, &drop.to}; },
                 [&](Partition& partition) {
                   for (std::vector<std::string>& group : partition.groups) add_names(group);
                 },
                 [&](auto& alternative) {
                   if constexpr (requires { alternative.node; }) {
                     names.push_back(&alternative.node);
                   } else {
                     add_names(alternative.link);
                   }
                 },
             },
             *fault);
  return names;
}

std::vector<std::string_view> FaultDirectives() {
  std::vector<std::string_view> names;
  for (const auto& [name, parse] : FaultParsers()) names.push_back(name);
  return names;
}

absl::StatusOr<Fault> ParseFault(std::string_view name, json::ObjectReader& fields) {
  ParseResult fault = FaultParsers().at(name)(name, fields);
  if (fault.ok() && !fields.status().ok()) return fields.status();
  return fault;
}

std::string FormatFault(const Fault& fault) {
  return std::visit(
      Overloaded{
          [](const Delay& delay) {
            Json line = Json::Object({{"delay_ms", Json::Number(delay.duration.ToMillis())}});
            if (!delay.link.empty()) {
              line.mutable_members().emplace_back("link", NamesJson(delay.link));
            }
            return line.ToMessageText();
          },
          [](const Partition& partition) {
            Json groups = Json::Array();
            for (const auto& group : partition.groups) {
              groups.mutable_items().push_back(NamesJson(group));
            }
            return DirectiveText("partition", std::move(groups));
          },
          [](const Drop& drop) { return DirectiveText("drop", NamesJson({drop.from, drop.to})); },
          [](const HoldEntries& hold) {
            return DirectiveText("hold_entries", Json::String(hold.node), "until_read",
                                 hold.until_read);
          },
          [](const Heal&) { return DirectiveText("heal", Json::Bool(true)); },
          [](const Hold& hold) { return DirectiveText("hold", LinksJson(hold.link)); },
          [](const Overtake& overtake) {
            return DirectiveText("overtake", LinksJson(overtake.link));
          },
          [](const Release& release) { return DirectiveText("release", LinksJson(release.link)); },
          [](const Pause& pause) { return DirectiveText("pause", Json::String(pause.node)); },
          [](const Resume& resume) { return DirectiveText("resume", Json::String(resume.node)); },
          [](const Kill& kill) { return DirectiveText("kill", Json::String(kill.node)); },
          [](const Restart& restart) {
            return DirectiveText("restart", Json::String(restart.node), "wipe", restart.wipe);
          },
      },
      fault);
}

}  // namespace tidemark::cluster
