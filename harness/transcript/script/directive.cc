#include "harness/transcript/script/directive.h"

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "cluster/fault.h"
#include "cluster/service.h"
#include "common/base/concat.h"
#include "common/json/object_reader.h"
#include "common/text/spelling.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {
namespace {

using Fields = json::ObjectReader;
using json::Json;

absl::StatusOr<Step> ParseStart(Fields& fields) {
  StartDirective start;
  start.started_nodes = fields.Strings("start");
  start.cluster_nodes = fields.Has("nodes") ? fields.Strings("nodes") : start.started_nodes;
  if (fields.Has("args")) start.args = fields.Strings("args");
  if (fields.Has("services")) start.services = fields.Strings("services");
  for (const std::string& name : start.services) {
    if (cluster::IsServiceName(name)) continue;
    return absl::InvalidArgumentError(
        Concat("\"", name, "\" is not one of the services lin-kv, seq-kv, lww-kv and lin-tso"));
  }
  if (fields.Has("seed")) start.seed = fields.Natural("seed");
  if (fields.Has("init")) start.sends_init = fields.Bool("init");
  return start;
}

absl::StatusOr<Step> ParseAdvance(Fields& fields) {
  return AdvanceDirective{fields.Natural("advance_ms")};
}

absl::StatusOr<Step> ParseRetry(Fields& fields) {
  return RetryDirective{fields.Natural("retry_ms")};
}

absl::StatusOr<Step> ParseFaultStep(Fields& fields) {
  absl::StatusOr<cluster::Fault> fault =
      cluster::ParseFault(DirectiveNameOf(fields.object()), fields);
  if (!fault.ok()) return fault.status();
  const auto* const drop = std::get_if<cluster::Drop>(&*fault);
  if (drop == nullptr) return Step(*std::move(fault));
  const bool once_elected = fields.Has("once_elected") && fields.Bool("once_elected");
  if (!fields.Has("after_writes")) {
    return once_elected ? Step(DropAfterWritesDirective{*drop, 0, true}) : Step(*std::move(fault));
  }
  const int64_t write_count = fields.Natural("after_writes");
  if (write_count >= 1) return DropAfterWritesDirective{*drop, write_count, once_elected};
  return absl::InvalidArgumentError(R"("after_writes" must be at least 1)");
}

absl::StatusOr<Step> ParseInTurn(Fields& fields) { return InTurnDirective{fields.Bool("in_turn")}; }

absl::StatusOr<Step> ParseRoles(Fields& fields) {
  RolesDirective roles = {fields.Strings("roles"), {}};
  std::set<std::string_view> names;
  for (const std::string& role : roles.captures) {
    if (role.size() > 1 && CaptureName(role).size() + 1 == role.size()) names.insert(role);
  }
  if (names.empty() || names.size() != roles.captures.size()) {
    return absl::InvalidArgumentError(
        R"("roles" must be different captures, such as ["$L", "$A", "$B"])");
  }
  if (!fields.Has("among")) return roles;
  roles.candidate_nodes = fields.Strings("among");
  if (roles.candidate_nodes.size() >= names.size()) return roles;
  return absl::InvalidArgumentError(
      R"("among" must be a list with at least one node for each role)");
}

absl::StatusOr<Step> ParseAwait(Fields& fields) {
  const std::vector<std::string> link = fields.Strings("await");
  const bool only_new = fields.Has("new") && fields.Bool("new");
  if (link.size() == 2 && link[0] != link[1]) return AwaitDirective{link[0], link[1], only_new};
  return absl::InvalidArgumentError(R"("await" must be two nodes: from, to)");
}

absl::StatusOr<Step> ParseAwaitLeader(Fields& fields) {
  return AwaitLeaderDirective{fields.String("await_leader")};
}

absl::StatusOr<Step> ParseAwaitStepDown(Fields& fields) {
  return AwaitStepDownDirective{fields.String("await_step_down")};
}

absl::StatusOr<Step> ParseSplitVote(Fields& fields) {
  const std::vector<std::string> nodes = fields.Strings("split_vote");
  if (nodes.size() == 2 && nodes[0] != nodes[1]) return SplitVoteDirective{nodes[0], nodes[1]};
  return absl::InvalidArgumentError(R"("split_vote" must be two nodes)");
}

absl::StatusOr<Step> ParseElect(Fields& fields) { return ElectDirective{fields.String("elect")}; }

absl::StatusOr<Step> ParseCheck(Fields& fields) {
  const std::string name = fields.String("check");
  for (const auto known_workload : {workload::Workload::kRyw, workload::Workload::kLinKv}) {
    if (name == NameOf(known_workload)) return CheckDirective{known_workload};
  }
  return absl::InvalidArgumentError(R"("check" must be "ryw" or "lin-kv")");
}

absl::StatusOr<Step> ParseBurst(Fields& fields) {
  BurstDirective burst = {fields.Natural("burst"), fields.String("to")};
  if (burst.write_count >= 1 && burst.write_count <= 1000) return burst;
  return absl::InvalidArgumentError(R"("burst" must be a number from 1 to 1000)");
}

absl::StatusOr<Step> ParseIfServed(Fields& fields) {
  return IfServedDirective{fields.String("if_served"),
                           fields.Has("else") ? fields.String("else") : ""};
}

absl::StatusOr<Step> ParseReadBack(Fields& fields) {
  if (fields.IsTrue("read_back")) return ReadBackDirective{};
  ReadBackDirective read_back = {fields.Strings("read_back")};
  if (!read_back.nodes.empty()) return read_back;
  return absl::InvalidArgumentError(R"("read_back" must be true, or a list of nodes)");
}

absl::StatusOr<Step> ParseShow(Fields& fields) {
  std::string shown = fields.String("show");
  if (shown != "raft" && shown != "clients") {
    return absl::InvalidArgumentError(R"("show" must be "raft" or "clients")");
  }
  return ShowDirective{shown == "raft"};
}

absl::StatusOr<Step> ParseCloseStdin(Fields& fields) {
  return CloseStdinDirective{fields.String("close_stdin")};
}

absl::StatusOr<Step> ParseExit(Fields& fields) {
  Fields exit_fields(fields.Object("exit"));
  exit_fields.String("node");
  exit_fields.Natural(exit_fields.Has("signal") ? "signal" : "status");
  if (absl::Status status = exit_fields.Finish(); !status.ok()) return status;
  return ExpectedLine{fields.object()};
}

absl::StatusOr<Step> ParseUnanswered(Fields& fields) {
  if (*fields.object().Find("unanswered") == Json::String("killed")) {
    fields.Anything("unanswered");
    return UnansweredDirective{};
  }
  Fields request_fields(fields.Object("unanswered"));
  const std::string src = request_fields.String("src");
  const std::string dest = request_fields.String("dest");
  const std::vector<int64_t> msg_ids = request_fields.Integers("msg_ids");
  if (absl::Status status = request_fields.Finish(); !status.ok()) return status;
  if (msg_ids.empty()) return absl::InvalidArgumentError("\"msg_ids\" names no request");
  UnansweredDirective unanswered;
  for (int64_t msg_id : msg_ids) unanswered.requests.push_back({src, dest, msg_id});
  return unanswered;
}

absl::StatusOr<Step> ParseRaw(Fields& fields) {
  return NodeInput{fields.String("to"), fields.String("raw")};
}

// Returns the value of a lowercase hexadecimal digit, or -1.
int HexDigit(char c) {
  const size_t position = std::string_view("0123456789abcdef").find(c);
  return position == std::string_view::npos ? -1 : static_cast<int>(position);
}

// Parses `raw_hex`, which sends bytes that a JSON string cannot contain.
absl::StatusOr<Step> ParseRawHex(Fields& fields) {
  NodeInput input{fields.String("to"), ""};
  const std::string digits = fields.String("raw_hex");
  for (size_t i = 0; i < digits.size(); i += 2) {
    const int high = HexDigit(digits[i]);
    const int low = i + 1 < digits.size() ? HexDigit(digits[i + 1]) : -1;
    if (high < 0 || low < 0) {
      return absl::InvalidArgumentError("\"raw_hex\": expected pairs of hexadecimal digits");
    }
    input.bytes.push_back(static_cast<char>(high * 16 + low));
  }
  return input;
}

absl::StatusOr<Step> ParseRawRepeat(Fields& fields) {
  constexpr int64_t kMaxBytes = int64_t{1} << 28;
  NodeInput input{fields.String("to"), ""};
  Fields repeat_fields(fields.Object("raw_repeat"));
  const std::string text = repeat_fields.String("text");
  const int64_t count = repeat_fields.Natural("count");
  if (repeat_fields.Has("before")) input.bytes = repeat_fields.String("before");
  const std::string suffix = repeat_fields.Has("after") ? repeat_fields.String("after") : "";
  if (absl::Status status = repeat_fields.Finish(); !status.ok()) return status;
  if (count * static_cast<int64_t>(text.size() + 1) > kMaxBytes) {
    return absl::InvalidArgumentError("\"raw_repeat\" is more than 256 MiB");
  }
  for (int64_t i = 0; i < count; ++i) input.bytes += text;
  input.bytes += suffix;
  return input;
}

absl::StatusOr<Step> ParseAnyOrder(Fields& fields) {
  return AnyOrderDirective{fields.Bool("any_order")};
}

absl::StatusOr<Step> ParseNever(Fields& fields) {
  const Json& message = fields.Object("never");
  if (absl::Status status = fields.Finish(); !status.ok()) return status;
  if (message.Find("src") == nullptr) {
    return absl::InvalidArgumentError(
        R"("never" must be a message: {"src": "n1", "dest": "c1", "body": {…}})");
  }
  return NeverDirective{message};
}

absl::StatusOr<Step> ParseRedact(Fields& fields) {
  RedactDirective redact;
  for (const auto& [path, pattern] : fields.Object("redact").members()) {
    absl::StatusOr<Redaction> redaction = ParseRedaction(
        path, pattern.is_string() ? pattern.string_value() : pattern.ToMessageText());
    if (!redaction.ok()) return redaction.status();
    redact.redactions.push_back(*std::move(redaction));
  }
  return redact;
}

absl::StatusOr<Step> ParseNote(Fields& fields) {
  fields.Anything("note");
  return NoOp{};
}

using DirectiveParser = absl::StatusOr<Step> (*)(Fields& fields);
using DirectiveParsers = std::map<std::string_view, DirectiveParser>;

DirectiveParsers MakeParsers() {
  DirectiveParsers parsers = {
      {"advance_ms", ParseAdvance},
      {"any_order", ParseAnyOrder},
      {"await", ParseAwait},
      {"await_leader", ParseAwaitLeader},
      {"await_step_down", ParseAwaitStepDown},
      {"burst", ParseBurst},
      {"check", ParseCheck},
      {"close_stdin", ParseCloseStdin},
      {"elect", ParseElect},
      {"exit", ParseExit},
      {"if_served", ParseIfServed},
      {"in_turn", ParseInTurn},
      {"never", ParseNever},
      {"note", ParseNote},
      {"raw", ParseRaw},
      {"raw_hex", ParseRawHex},
      {"raw_repeat", ParseRawRepeat},
      {"read_back", ParseReadBack},
      {"redact", ParseRedact},
      {"retry_ms", ParseRetry},
      {"roles", ParseRoles},
      {"show", ParseShow},
      {"split_vote", ParseSplitVote},
      {"start", ParseStart},
      {"unanswered", ParseUnanswered},
  };
  for (const std::string_view name : cluster::FaultDirectives()) parsers[name] = ParseFaultStep;
  return parsers;
}

const DirectiveParsers& Parsers() {
  static const auto& parsers = *new DirectiveParsers(MakeParsers());
  return parsers;
}

}  // namespace

std::string_view DirectiveNameOf(const Json& object) {
  for (const auto& [key, value] : object.members()) {
    if (Parsers().contains(key)) return key;
  }
  return "";
}

absl::StatusOr<Step> ParseDirective(const Json& object) {
  if (object.Find("hold") != nullptr && object.Find("until_read") != nullptr) {
    return absl::InvalidArgumentError(
        R"("until_read" belongs to "hold_entries", which is what the prompt calls `hold`)");
  }
  const auto parser = Parsers().find(DirectiveNameOf(object));
  if (parser != Parsers().end()) {
    Fields fields(object);
    absl::StatusOr<Step> step = parser->second(fields);
    if (absl::Status status = fields.Finish(); step.ok() && !status.ok()) return status;
    return step;
  }
  if (object.Find("type") != nullptr) {
    return absl::InvalidArgumentError(
        R"(a request needs an envelope: {"src": "c1", "dest": "n1", "body": {"type": …}})");
  }
  std::vector<std::string> known_names;
  for (const auto& [key, parse] : Parsers()) known_names.emplace_back(key);
  return absl::InvalidArgumentError(
      Concat("this is neither a message (it has no \"src\") nor a directive",
             object.members().empty() ? "" : DidYouMean(object.members()[0].first, known_names),
             "; directives are: ", absl::StrJoin(known_names, ", ")));
}

}  // namespace tidemark::transcript
