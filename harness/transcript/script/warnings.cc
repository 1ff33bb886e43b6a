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
using LinesByCapture = std::map<std::string, std::vector<const ScriptLine*>>;

// Removes the number or single letter that tells names apart, as in index_1, index_x, indexX and
// x_index.
std::string_view StemOf(std::string_view name) {
  if (name.size() > 2 && name[1] == '_') name.remove_prefix(2);
  if (name.size() > 2 && (name.rbegin()[1] == '_' || absl::ascii_isupper(name.back()))) {
    name.remove_suffix(1);
  }
  return name.substr(0, name.find_last_not_of("_0123456789") + 1);
}

// Returns the JSON key under which the capture `name` occurs in `line`, followed by the name's
// stem. So $index_1 and $index_2 under the same key get the same result.
std::string CaptureFamilyKey(const std::string& name, const std::string& line) {
  const size_t key_end = line.rfind('"', line.find(Concat("\"$", name, "\"")) - 1);
  const size_t key_begin = line.rfind('"', key_end - 1) + 1;
  return Concat(line.substr(key_begin, key_end - key_begin), " ", StemOf(name));
}

// Suggests a capture with a similar name, or returns "". Tolerates more typos than DidYouMean, to
// catch abbreviations such as $idx for $index.
std::string SuggestCapture(const std::string& name, const LinesByCapture& captures) {
  constexpr size_t kMaxNameLength = 32;
  if (name.size() > kMaxNameLength) return "";
  std::string suggestion;
  size_t fewest_typos = kMaxNameLength;
  for (const auto& [other_name, lines] : captures) {
    if (other_name.size() > 2 * kMaxNameLength) continue;
    const size_t typo_count = TypingErrors(name, other_name);
    if (typo_count == 0 || typo_count >= fewest_typos ||
        2 * typo_count > std::max(name.size(), other_name.size())) {
      continue;
    }
    const ScriptLine& capture_line = *captures.at(name)[0];
    // One reply may define several related names, such as $client_1 and $client_key_1.
    if (lines[0] == &capture_line && typo_count > 2) continue;
    if (CaptureFamilyKey(other_name, lines[0]->text) == CaptureFamilyKey(name, capture_line.text)) {
      continue;
    }
    fewest_typos = typo_count;
    suggestion = Concat(" (did you mean \"$", other_name, "\"?)");
  }
  return suggestion;
}

// Warns about $captures that occur only once. Such a capture matches any value, and may be a
// typo.
void WarnOfUnusedCaptures(const Script& script, Warnings* warnings) {
  LinesByCapture captures;
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<NoOp>(line.step) || !MayHaveCaptures(line.text)) continue;
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    ForEachString(expected != nullptr ? expected->json : ParseLinesAsJson({line.text})[0],
                  [&](const std::string& text) {
                    const std::string name(CaptureName(text));
                    if (!name.empty()) captures[name].push_back(&line);
                  });
  }
  size_t comparison_count = 0;  // Caps the work, because each suggestion scans all capture names.
  for (const auto& [name, lines] : captures) {
    if (lines.size() > 1 || !std::holds_alternative<ExpectedLine>(lines[0]->step)) continue;
    comparison_count += captures.size();
    const std::string suggestion = comparison_count <= 10'000 ? SuggestCapture(name, captures) : "";
    warnings->push_back({WarningKind::kLooseLine, lines[0]->number,
                         Concat("\"$", name, "\" is used nowhere else, so it matches any value",
                                suggestion, R"(. If you mean any value, write "<any>")"),
                         0, suggestion.empty() ? name : ""});
  }
}

void WarnOfLooseRegexes(const ScriptLine& line, const Json& expected, Warnings* warnings) {
  bool has_warned = false;
  ForEachString(expected, [&](const std::string& text) {
    if (has_warned || !MatchesEveryText(text)) return;
    has_warned = true;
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
    if (std::holds_alternative<ExpectedLine>(line.step)) texts.push_back(line.text);
  }
  const Redactor redactor(script.redactions);
  Redactor::Paths matched_paths;
  for (Json& message : ParseLinesAsJson(texts)) redactor.Apply(std::move(message), &matched_paths);
  for (const ScriptLine& line : script.lines) {
    const auto* const redact = std::get_if<RedactDirective>(&line.step);
    if (redact == nullptr) continue;
    for (const Redaction& redaction : redact->redactions) {
      WarnOfRedaction(line, redaction, !texts.empty() && !matched_paths.contains(redaction.path),
                      warnings);
    }
  }
}

// --- The history checker ---

void WarnOfCheckedRequests(const Script& script, Warnings* warnings) {
  struct LastWrite {
    Json value;
    int line = 0;
  };
  std::map<std::string, LastWrite> last_write_by_key;  // by key
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<CheckDirective>(line.step) && !HasCheckedRead(script)) {
      warnings->push_back({WarningKind::kLooseLine, line.number,
                           "nothing is read, so the checker cannot find a stale read or a "
                           "lost write. Add a read"});
    }
    const auto* const checked_request = std::get_if<CheckedRequest>(&line.step);
    if (checked_request == nullptr) continue;
    const workload::Request& request = checked_request->request;
    if (checked_request->has_last_write_index && !checked_request->SendsOwnIndex()) {
      warnings->push_back({WarningKind::kLooseLine, line.number,
                           R"(with "check", this last_write_index is not sent. )"
                           "The harness sends the index of the client's last write instead"});
    }
    if (request.function == check::Function::kCas || request.function == check::Function::kDelete) {
      last_write_by_key.erase(request.key.Canonical());
    }
    if (request.function != check::Function::kWrite) continue;
    LastWrite& last_write = last_write_by_key[request.key.Canonical()];
    if (last_write.value == request.value && !checked_request->has_expected_line) {
      warnings->push_back(
          {WarningKind::kLooseLine, line.number,
           "line $0 writes the same value, so no read can show that this write is missing. "
           "Write a different value",
           last_write.line});
    }
    last_write = {request.value, line.number};
  }
}

}  // namespace

bool HasCheckedRead(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    const auto* const checked_request = std::get_if<CheckedRequest>(&line.step);
    return (checked_request != nullptr &&
            checked_request->request.function != check::Function::kWrite) ||
           std::holds_alternative<ReadBackDirective>(line.step);
  });
}

std::vector<Warning> FindWarnings(const Script& script) {
  Warnings warnings;
  WarnOfUnusedCaptures(script, &warnings);
  for (const ScriptLine& line : script.lines) {
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    if (expected != nullptr && line.text.contains("\"</")) {
      WarnOfLooseRegexes(line, expected->json, &warnings);
    }
  }
  WarnOfRedactions(script, &warnings);
  WarnOfCheckedRequests(script, &warnings);
  return warnings;
}

}  // namespace tidemark::transcript
