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
  Start start;
  start.start = fields.Strings("start");
  start.nodes = fields.Has("nodes") ? fields.Strings("nodes") : start.start;
  if (fields.Has("args")) start.args = fields.Strings("args");
  if (fields.Has("services")) start.services = fields.Strings("services");
  for (const std::string& name : start.services) {
    if (cluster::IsServiceName(name)) continue;
    return absl::InvalidArgumentError(
        Concat("\"", name, "\" is not one of the services lin-kv, seq-kv, lww-kv and lin-tso"));
  }
  if (fields.Has("seed")) start.seed = fields.Natural("seed");
  if (fields.Has("init")) start.init = fields.Bool("init");
  return start;
}

absl::StatusOr<Step> ParseAdvance(Fields& fields) {
  return AdvanceMs{fields.Natural("advance_ms")};
}

absl::StatusOr<Step> ParseRetry(Fields& fields) { return RetryMs{fields.Natural("retry_ms")}; }

absl::StatusOr<Step> ParseFaultStep(Fields& fields) {
  absl::StatusOr<cluster::Fault> fault = cluster::ParseFault(DirectiveIn(fields.object()), fields);
  if (!fault.ok()) return fault.status();
  const auto* const drop = std::get_if<cluster::Drop>(&*fault);
  if (drop == nullptr) return Step(*std::move(fault));
  const bool once_elected = fields.Has("once_elected") && fields.Bool("once_elected");
  if (!fields.Has("after_writes"))
    return once_elected ? Step(DropAfterWrites{*drop, 0, true}) : Step(*std::move(fault));
  const int64_t writes = fields.Natural("after_writes");
  if (writes >= 1) return DropAfterWrites{*drop, writes, once_elected};
  return absl::InvalidArgumentError(R"("after_writes" must be at least 1)");
}

absl::StatusOr<Step> ParseInTurn(Fields& fields) { return InTurn{fields.Bool("in_turn")}; }

absl::StatusOr<Step> ParseRoles(Fields& fields) {
  Roles roles = {fields.Strings("roles"), {}};
  std::set<std::string_view> names;
  for (const std::string& role : roles.captures) {
    if (role.size() > 1 && CaptureName(role).size() + 1 == role.size()) names.insert(role);
  }
  if (names.empty() || names.size() != roles.captures.size()) {
    return absl::InvalidArgumentError(
        R"("roles" must be different captures, such as ["$L", "$A", "$B"])");
  }
  if (!fields.Has("among")) return roles;
  roles.among = fields.Strings("among");
  if (roles.among.size() >= names.size()) return roles;
  return absl::InvalidArgumentError(
      R"("among" must be a list with at least one node for each role)");
}

absl::StatusOr<Step> ParseAwait(Fields& fields) {
  const std::vector<std::string> link = fields.Strings("await");
  const bool only_new = fields.Has("new") && fields.Bool("new");
  if (link.size() == 2 && link[0] != link[1]) return Await{link[0], link[1], only_new};
  return absl::InvalidArgumentError(R"("await" must be two nodes: from, to)");
}

absl::StatusOr<Step> ParseAwaitLeader(Fields& fields) {
  return AwaitLeader{fields.String("await_leader")};
}

absl::StatusOr<Step> ParseAwaitStepDown(Fields& fields) {
  return AwaitStepDown{fields.String("await_step_down")};
}

absl::StatusOr<Step> ParseSplitVote(Fields& fields) {
  const std::vector<std::string> nodes = fields.Strings("split_vote");
  if (nodes.size() == 2 && nodes[0] != nodes[1]) return SplitVote{nodes[0], nodes[1]};
  return absl::InvalidArgumentError(R"("split_vote" must be two nodes)");
}

absl::StatusOr<Step> ParseElect(Fields& fields) { return Elect{fields.String("elect")}; }

absl::StatusOr<Step> ParseCheck(Fields& fields) {
  const std::string name = fields.String("check");
  for (const auto known : {workload::Workload::kRyw, workload::Workload::kLinKv}) {
    if (name == NameOf(known)) return CheckReplies{known};
  }
  return absl::InvalidArgumentError(R"("check" must be "ryw" or "lin-kv")");
}

absl::StatusOr<Step> ParseBurst(Fields& fields) {
  Burst burst = {fields.Natural("burst"), fields.String("to")};
  if (burst.count >= 1 && burst.count <= 1000) return burst;
  return absl::InvalidArgumentError(R"("burst" must be a number from 1 to 1000)");
}

absl::StatusOr<Step> ParseIfServed(Fields& fields) {
  return IfServed{fields.String("if_served"), fields.Has("else") ? fields.String("else") : ""};
}

absl::StatusOr<Step> ParseReadBack(Fields& fields) {
  if (fields.IsTrue("read_back")) return ReadBack{};
  ReadBack read_back = {fields.Strings("read_back")};
  if (!read_back.nodes.empty()) return read_back;
  return absl::InvalidArgumentError(R"("read_back" must be true, or a list of nodes)");
}

absl::StatusOr<Step> ParseShow(Fields& fields) {
  std::string what = fields.String("show");
  if (what != "raft" && what != "clients") {
    return absl::InvalidArgumentError(R"("show" must be "raft" or "clients")");
  }
  return Show{what == "raft"};
}

absl::StatusOr<Step> ParseCloseStdin(Fields& fields) {
  return CloseStdin{fields.String("close_stdin")};
}

absl::StatusOr<Step> ParseExit(Fields& fields) {
  Fields exit(fields.Object("exit"));
  exit.String("node");
  exit.Natural(exit.Has("signal") ? "signal" : "status");
  if (absl::Status status = exit.Finish(); !status.ok()) return status;
  return Expected{fields.object()};
}

absl::StatusOr<Step> ParseUnanswered(Fields& fields) {
  if (*fields.object().Find("unanswered") == Json::String("killed")) {
    fields.Anything("unanswered");
    return Unanswered{};
  }
  Fields of(fields.Object("unanswered"));
  const std::string src = of.String("src");
  const std::string dest = of.String("dest");
  const std::vector<int64_t> msg_ids = of.Integers("msg_ids");
  if (absl::Status status = of.Finish(); !status.ok()) return status;
  if (msg_ids.empty()) return absl::InvalidArgumentError("\"msg_ids\" names no request");
  Unanswered unanswered;
  for (int64_t msg_id : msg_ids) unanswered.requests.push_back({src, dest, msg_id});
  return unanswered;
}

absl::StatusOr<Step> ParseRaw(Fields& fields) {
  return Input{fields.String("to"), fields.String("raw")};
}

// Returns the value of a lowercase hexadecimal digit, or -1.
int HexDigit(char c) {
  const size_t at = std::string_view("0123456789abcdef").find(c);
  return at == std::string_view::npos ? -1 : static_cast<int>(at);
}

// Parses `raw_hex`, which sends bytes that a JSON string cannot contain.
absl::StatusOr<Step> ParseRawHex(Fields& fields) {
  Input input{fields.String("to"), ""};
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
  Input input{fields.String("to"), ""};
  Fields repeat(fields.Object("raw_repeat"));
  const std::string text = repeat.String("text");
  const int64_t count = repeat.Natural("count");
  if (repeat.Has("before")) input.bytes = repeat.String("before");
  const std::string after = repeat.Has("after") ? repeat.String("after") : "";
  if (absl::Status status = repeat.Finish(); !status.ok()) return status;
  if (count * static_cast<int64_t>(text.size() + 1) > kMaxBytes) {
    return absl::InvalidArgumentError("\"raw_repeat\" is more than 256 MiB");
  }
  for (int64_t i = 0; i < count; ++i) input.bytes += text;
  input.bytes += after;
  return input;
}

absl::StatusOr<Step> ParseAnyOrder(Fields& fields) { return AnyOrder{fields.Bool("any_order")}; }

absl::StatusOr<Step> ParseNever(Fields& fields) {
  const Json& message = fields.Object("never");
  if (absl::Status status = fields.Finish(); !status.ok()) return status;
  if (message.Find("src") == nullptr) {
    return absl::InvalidArgumentError(
        R"("never" must be a message: {"src": "n1", "dest": "c1", "body": {…}})");
  }
  return Never{message};
}

absl::StatusOr<Step> ParseRedact(Fields& fields) {
  Redact redact;
  for (const auto& [path, pattern] : fields.Object("redact").members()) {
    absl::StatusOr<Redaction> redaction =
        ParseRedaction(path, pattern.is_string() ? pattern.string_value() : pattern.Spaced());
    if (!redaction.ok()) return redaction.status();
    redact.redactions.push_back(*std::move(redaction));
  }
  return redact;
}

absl::StatusOr<Step> ParseNote(Fields& fields) {
  fields.Anything("note");
  return Silent{};
}

using DirectiveParser = absl::StatusOr<Step> (*)(Fields& fields);
using DirectiveParsers = std::map<std::string_view, DirectiveParser>;

DirectiveParsers AllParsers() {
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
  static const auto& parsers = *new DirectiveParsers(AllParsers());
  return parsers;
}

}  // namespace

std::string_view DirectiveIn(const Json& object) {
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
  const auto parser = Parsers().find(DirectiveIn(object));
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
  std::vector<std::string> known;
  for (const auto& [key, parse] : Parsers()) known.emplace_back(key);
  return absl::InvalidArgumentError(
      Concat("this is neither a message (it has no \"src\") nor a directive",
             object.members().empty() ? "" : DidYouMean(object.members()[0].first, known),
             "; directives are: ", absl::StrJoin(known, ", ")));
}

}  // namespace tidemark::transcript
