#include "harness/transcript/script/warnings.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/text/spelling.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/fill_in.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {
namespace {

using json::Json;
using Warnings = std::vector<Warning>;

// --- Patterns ---

// Maps each $capture's name to the lines where it occurs.
using Occurrences = std::map<std::string, std::vector<const ScriptLine*>>;

// Removes the number or single letter that tells names apart, as in index_1, index_x, indexX and
// x_index.
std::string_view StemOf(std::string_view name) {
  if (name.size() > 2 && name[1] == '_') name.remove_prefix(2);
  if (name.size() > 2 && (name.rbegin()[1] == '_' || absl::ascii_isupper(name.back())))
    name.remove_suffix(1);
  return name.substr(0, name.find_last_not_of("_0123456789") + 1);
}

// Returns the JSON key under which the capture `name` occurs in `line`, followed by the name's
// stem. So $index_1 and $index_2 under the same key get the same result.
std::string SeriesOf(const std::string& name, const std::string& line) {
  const size_t key_end = line.rfind('"', line.find(Concat("\"$", name, "\"")) - 1);
  const size_t key = line.rfind('"', key_end - 1) + 1;
  return Concat(line.substr(key, key_end - key), " ", StemOf(name));
}

// Suggests a capture with a similar name, or returns "". Tolerates more typos than DidYouMean, to
// catch abbreviations such as $idx for $index.
std::string SuggestCapture(const std::string& name, const Occurrences& captures) {
  constexpr size_t kMaxName = 32;
  if (name.size() > kMaxName) return "";
  std::string suggestion;
  size_t fewest = kMaxName;
  for (const auto& [other, lines] : captures) {
    if (other.size() > 2 * kMaxName) continue;
    const size_t errors = TypingErrors(name, other);
    if (errors == 0 || errors >= fewest || 2 * errors > std::max(name.size(), other.size()))
      continue;
    const ScriptLine& own = *captures.at(name)[0];
    // One reply may define several related names, such as $client_1 and $client_key_1.
    if (lines[0] == &own && errors > 2) continue;
    if (SeriesOf(other, lines[0]->text) == SeriesOf(name, own.text)) continue;
    fewest = errors;
    suggestion = Concat(" (did you mean \"$", other, "\"?)");
  }
  return suggestion;
}

// Warns about $captures that occur only once. Such a capture matches any value, and may be a
// typo.
void WarnOfUnusedCaptures(const Script& script, Warnings* warnings) {
  Occurrences captures;
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<Silent>(line.step) || !MayHaveCaptures(line.text)) continue;
    const auto* const expected = std::get_if<Expected>(&line.step);
    ForEachString(expected != nullptr ? expected->json : ParseLines({line.text})[0],
                  [&](const std::string& text) {
                    const std::string name(CaptureName(text));
                    if (!name.empty()) captures[name].push_back(&line);
                  });
  }
  size_t comparisons = 0;  // Caps the work, because each suggestion scans all capture names.
  for (const auto& [name, lines] : captures) {
    if (lines.size() > 1 || !std::holds_alternative<Expected>(lines[0]->step)) continue;
    comparisons += captures.size();
    const std::string suggestion = comparisons <= 10'000 ? SuggestCapture(name, captures) : "";
    warnings->push_back({WarningKind::kLooseLine, lines[0]->number,
                         Concat("\"$", name, "\" is used nowhere else, so it matches any value",
                                suggestion, R"(. If you mean any value, write "<any>")"),
                         0, suggestion.empty() ? name : ""});
  }
}

void WarnOfLooseRegexes(const ScriptLine& line, const Json& expected, Warnings* warnings) {
  bool warned = false;
  ForEachString(expected, [&](const std::string& text) {
    if (warned || !MatchesEveryText(text)) return;
    warned = true;
    warnings->push_back({WarningKind::kLooseLine, line.number,
                         Concat("\"", text, "\" matches any value. Write a stricter ",
                                R"(pattern, or "<any>" if you mean any value)")});
  });
}

// --- Redactions ---

bool HidesWholeBody(const Redaction& redaction) {
  const std::vector<std::string>& path = redaction.path;
  return (redaction.pattern == "<any>" || MatchesEveryText(redaction.pattern)) &&
         (path[0] == "body" || path[0] == "*") &&
         (path.size() == 1 || (path.size() == 2 && path[1] == "*"));
}

void WarnOfRedaction(const ScriptLine& line, const Redaction& redaction, bool is_unused,
                     Warnings* warnings) {
  const std::string path = absl::StrJoin(redaction.path, ".");
  if (HidesWholeBody(redaction)) {
    warnings->push_back(
        {WarningKind::kLooseLine, line.number,
         Concat("the redaction of \"", path, "\" hides the whole body of every reply. ",
                R"(Name only the fields that vary, such as "body.msg_id")")});
  } else if (is_unused) {
    warnings->push_back(
        {WarningKind::kLooseLine, line.number,
         Concat("no expected line has the field \"", path, "\", so this redaction does ",
                R"(nothing. Write the field's whole path, such as "body.msg_id")")});
  }
}

void WarnOfRedactions(const Script& script, Warnings* warnings) {
  if (script.redactions.empty()) return;
  Lines texts;
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<Expected>(line.step)) texts.push_back(line.text);
  }
  const Redactor redactor(script.redactions);
  Redactor::Paths used;
  for (Json& message : ParseLines(texts)) redactor.Apply(std::move(message), &used);
  for (const ScriptLine& line : script.lines) {
    const auto* const redact = std::get_if<Redact>(&line.step);
    if (redact == nullptr) continue;
    for (const Redaction& one : redact->redactions)
      WarnOfRedaction(line, one, !texts.empty() && !used.contains(one.path), warnings);
  }
}

// --- The history checker ---

void WarnOfCheckedRequests(const Script& script, Warnings* warnings) {
  struct Written {
    Json value;
    int line = 0;
  };
  std::map<std::string, Written> last_writes;  // by key
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<CheckReplies>(line.step) && !HasCheckedRead(script)) {
      warnings->push_back({WarningKind::kLooseLine, line.number,
                           "nothing is read, so the checker cannot find a stale read or a "
                           "lost write. Add a read"});
    }
    const auto* const asked = std::get_if<CheckedRequest>(&line.step);
    if (asked == nullptr) continue;
    if (asked->has_index) {
      warnings->push_back({WarningKind::kLooseLine, line.number,
                           R"(with "check", this last_write_index is not sent. )"
                           "The harness sends the index of the client's last write instead"});
    }
    const workload::Request& request = asked->request;
    if (request.function == check::Function::kCas) last_writes.erase(request.key.Canonical());
    if (request.function != check::Function::kWrite) continue;
    Written& last = last_writes[request.key.Canonical()];
    if (last.value == request.value) {
      warnings->push_back(
          {WarningKind::kLooseLine, line.number,
           "line $0 writes the same value, so no read can show that this write is missing. "
           "Write a different value",
           last.line});
    }
    last = {request.value, line.number};
  }
}

}  // namespace

bool HasCheckedRead(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    const auto* const asked = std::get_if<CheckedRequest>(&line.step);
    return (asked != nullptr && asked->request.function != check::Function::kWrite) ||
           std::holds_alternative<ReadBack>(line.step);
  });
}

std::vector<Warning> FindWarnings(const Script& script) {
  Warnings warnings;
  WarnOfUnusedCaptures(script, &warnings);
  for (const ScriptLine& line : script.lines) {
    const auto* const expected = std::get_if<Expected>(&line.step);
    if (expected != nullptr && line.text.find("\"</") != std::string::npos)
      WarnOfLooseRegexes(line, expected->json, &warnings);
  }
  WarnOfRedactions(script, &warnings);
  WarnOfCheckedRequests(script, &warnings);
  return warnings;
}

}  // namespace tidemark::transcript
