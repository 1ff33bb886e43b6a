#include "harness/transcript/update/rewrite.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "common/json/nested_limits.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/lcs.h"
#include "harness/transcript/match/member_index.h"
#include "harness/transcript/update/roles.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Returns `expected` with every scalar except $captures replaced by null.
Json KeepOnlyCaptures(Json expected) {
  if (expected.is_object()) {
    for (auto& [key, value] : expected.mutable_members()) {
      value = KeepOnlyCaptures(std::move(value));
    }
  } else if (expected.is_array()) {
    for (Json& item : expected.mutable_items()) item = KeepOnlyCaptures(std::move(item));
  } else if (!expected.is_string() || CaptureName(expected.string_value()).empty()) {
    return Json();
  }
  return expected;
}

// Returns `expected` with only the patterns that `actual` may inherit. If the reply type has
// changed, wildcards are dropped, since they would leave the new reply unchecked. $captures stay
// because later lines use them, and so does a msg_id pattern.
Json InheritedPatterns(Json expected, const Json& actual) {
  const Json* const actual_body = actual.Find("body");
  for (auto& [name, body] : expected.mutable_members()) {
    if (name != "body" || !body.is_object() || actual_body == nullptr ||
        IsOfExpectedType(body, *actual_body)) {
      continue;
    }
    for (auto& [key, value] : body.mutable_members()) {
      if (key != "msg_id") value = KeepOnlyCaptures(std::move(value));
    }
  }
  return expected;
}

// Returns `with_roles`, a new line that uses role variables such as $L, with some fields restored.
// A field is restored if the user's old line (`user_line`) and the new line without roles
// (`without_roles`) agree on it.
Json RestoreUserWrittenFields(const Json& user_line, const Json& without_roles, Json with_roles) {
  if (user_line == without_roles) return without_roles;
  if (!user_line.is_object() || !without_roles.is_object()) return with_roles;
  const MemberIndex user_members(user_line), roleless_members(without_roles);
  for (auto& [key, value] : with_roles.mutable_members()) {
    const Json* const user_value = user_members.Find(key);
    const Json* const roleless_value = roleless_members.Find(key);
    if (user_value != nullptr && roleless_value != nullptr) {
      value = RestoreUserWrittenFields(*user_value, *roleless_value, std::move(value));
    }
  }
  return with_roles;
}

// Collects the replacement of each expected line, and the texts that are inserted after lines.
class ScriptRewriter {
 public:
  ScriptRewriter(const Script& script, MatchMode mode, const CapturesByLine& captures)
      : script_(script), mode_(mode), captures_(captures), writer_(script.source) {}

  void RewriteBlock(const OutputBlock& block) {
    // Output that arrived early may be inserted before the block.
    insert_after_line_ = last_covered_line_;
    block_start_line_ = BlockStartLine(block);
    size_t next_expected = 0, next_actual = 0;
    for (const auto& [matched_expected, matched_actual] : FindMatchingLines(block)) {
      RewriteUnmatchedRange(block, next_expected, matched_expected, next_actual, matched_actual);
      insert_after_line_ = block.expected_lines[matched_expected];
      next_expected = matched_expected + 1;
      next_actual = matched_actual + 1;
    }
    RewriteUnmatchedRange(block, next_expected, block.expected_lines.size(), next_actual,
                          block.actual_lines.size());
    last_covered_line_ =
        std::max(insert_after_line_,
                 block.expected_lines.empty() ? block.trigger_line : block.expected_lines.back());
  }

  RewriteResult Finish() {
    for (size_t i = 0; i < script_.lines.size(); ++i) EmitLine(i);
    result_.text = writer_.Finish(script_.ends_with_newline);
    return std::move(result_);
  }

 private:
  const Json& JsonOf(size_t line) const {
    return std::get<ExpectedLine>(script_.lines[line].step).json;
  }

  Captures CapturesAt(size_t line) const {
    const auto line_captures = captures_.find(line);
    return line_captures == captures_.end() ? Captures() : line_captures->second;
  }

  static std::vector<Json> ActualJsons(const OutputBlock& block, size_t begin, size_t end) {
    Lines texts;
    for (size_t i = begin; i < end; ++i) texts.push_back(block.actual_lines[i].text);
    return ParseLinesAsJson(texts);
  }

  // Returns the index pairs of the expected lines and received messages that match in order.
  IndexPairs FindMatchingLines(const OutputBlock& block) const {
    const auto matches = [&](size_t i, size_t j) {
      const size_t line = block.expected_lines[i];
      Captures captures = CapturesAt(line);
      return MatchesLine(ExpectedText(script_.lines[line]), JsonOf(line),
                         block.actual_lines[j].text, mode_, &captures);
    };
    return ApproximateLcs(block.expected_lines.size(), block.actual_lines.size(), matches, [&] {
      std::vector<Json> lines;
      lines.reserve(block.expected_lines.size());
      for (const size_t line : block.expected_lines) {
        lines.push_back(SubstituteCaptures(JsonOf(line), CapturesAt(line)));
      }
      return FindCandidates(lines, ActualJsons(block, 0, block.actual_lines.size()));
    });
  }

  // Replaces the expected lines between two matching lines by the received messages. A message
  // inherits a line's patterns only if both have the same envelope.
  void RewriteUnmatchedRange(const OutputBlock& block, size_t expected_begin, size_t expected_end,
                             size_t actual_begin, size_t actual_end) {
    const std::vector<Json> actual_jsons = ActualJsons(block, actual_begin, actual_end);
    std::vector<Json> expected_jsons;
    for (size_t i = expected_begin; i < expected_end; ++i) {
      expected_jsons.push_back(JsonOf(block.expected_lines[i]));
    }
    // Collect the expected lines whose request is answered by one of these messages. Such a line
    // pairs only with that reply. Otherwise a line without in_reply_to could take the reply to a
    // newly inserted request.
    std::set<std::optional<size_t>> answered_lines;
    for (size_t j = actual_begin; j < actual_end; ++j) {
      answered_lines.insert(block.actual_lines[j].expected_line);
    }
    const IndexPairs pairs = ApproximateLcs(
        expected_jsons.size(), actual_jsons.size(),
        [&](size_t i, size_t j) {
          const size_t line = block.expected_lines[expected_begin + i];
          return HasSameEnvelope(expected_jsons[i], actual_jsons[j]) &&
                 (!answered_lines.contains(line) ||
                  block.actual_lines[actual_begin + j].expected_line == line);
        },
        [&] { return FindEnvelopeCandidates(expected_jsons, actual_jsons); });
    size_t from_expected = expected_begin, from_actual = actual_begin;
    for (const auto& [paired_expected, paired_actual] : pairs) {
      RemoveAndInsert(block, from_expected, expected_begin + paired_expected, from_actual,
                      actual_begin + paired_actual);
      const size_t line = block.expected_lines[expected_begin + paired_expected];
      replacements_[line] =
          FormatReplacementLine(line, block.actual_lines[actual_begin + paired_actual].text);
      insert_after_line_ = line;
      from_expected = expected_begin + paired_expected + 1;
      from_actual = actual_begin + paired_actual + 1;
    }
    RemoveAndInsert(block, from_expected, expected_end, from_actual, actual_end);
  }

  void RemoveAndInsert(const OutputBlock& block, size_t expected, size_t expected_end,
                       size_t actual, size_t actual_end) {
    for (; expected < expected_end; ++expected) {
      removed_lines_.insert(block.expected_lines[expected]);
    }
    for (; actual < actual_end; ++actual) {
      insert_after_line_ = std::max(
          insert_after_line_, InsertionLineFor(block, block.actual_lines[actual].arrival_line));
      insertions_[insert_after_line_].push_back(&block.actual_lines[actual]);
    }
  }

  // Returns the script line after which to insert output that arrived while `line` was played. That
  // is `line` itself if it precedes the block, and otherwise the line that starts the block.
  size_t InsertionLineFor(const OutputBlock& block, size_t line) const {
    return line < block.trigger_line ? line : block_start_line_;
  }

  // Returns the line that the block's expected lines follow: `block.trigger_line`, or an
  // `any_order` directive after it.
  size_t BlockStartLine(const OutputBlock& block) const {
    size_t start_line = block.trigger_line;
    if (block.expected_lines.empty()) return start_line;
    for (size_t i = start_line + 1; i < block.expected_lines.front(); ++i) {
      if (std::holds_alternative<AnyOrderDirective>(script_.lines[i].step)) start_line = i;
    }
    return start_line;
  }

  // Returns whether `line` is an `any_order` directive whose group has become empty.
  bool IsEmptiedAnyOrderGroup(size_t line) const {
    const auto* const any_order = std::get_if<AnyOrderDirective>(&script_.lines[line].step);
    if (any_order == nullptr || !any_order->is_enabled || insertions_.contains(line)) return false;
    for (size_t i = line + 1; i < script_.lines.size(); ++i) {
      if (std::holds_alternative<NoOp>(script_.lines[i].step)) continue;
      if (!std::holds_alternative<ExpectedLine>(script_.lines[i].step)) break;
      if (!removed_lines_.contains(i) || insertions_.contains(i)) return false;
    }
    return true;
  }

  std::string FormatReplacementLine(size_t line, const std::string& actual) const {
    absl::StatusOr<Json> json = json::ParseJson(actual, json::kNestedLimits);
    if (!json.ok()) return actual;
    Captures captures = CapturesAt(line);
    const Json expected =
        KeepMatchingPatterns(InheritedPatterns(JsonOf(line), *json), *json, &captures);
    return SerializeExpectedLine(
        actual,
        RestoreUserWrittenFields(JsonOf(line), expected,
                                 role_substituter_.Apply(expected, actual, line)),
        *json);
  }

  std::string FormatInsertedLine(const std::string& actual, size_t line) const {
    absl::StatusOr<Json> json = json::ParseJson(actual, json::kNestedLimits);
    return json.ok()
               ? SerializeExpectedLine(
                     actual, role_substituter_.Apply(EscapeLiteral(*json), actual, line), *json)
               : actual;
  }

  // Serializes the new expected line, with the redactions applied. Keeps the bytes of `actual` if
  // that is a single line and needs no patterns.
  std::string SerializeExpectedLine(const std::string& actual, Json expected,
                                    const Json& json) const {
    expected = redactor_.Apply(std::move(expected));
    const Lines lines = SplitLines(actual);  // a CR between JSON tokens would split the line
    return expected == json && lines.size() == 1 ? std::string(lines[0]) : expected.ToMessageText();
  }

  void EmitLine(size_t line) {
    auto replacement = replacements_.find(line);
    if (replacement != replacements_.end()) {
      ++result_.lines_removed;
      EmitNewLine(replacement->second);
    } else if (removed_lines_.contains(line) || IsEmptiedAnyOrderGroup(line)) {
      ++result_.lines_removed;
    } else {
      writer_.CopyOldLine(line);
    }
    auto insertion = insertions_.find(line);
    if (insertion == insertions_.end()) return;
    for (const ActualLine* actual : insertion->second) {
      const bool has_moved =
          actual->expected_line && removed_lines_.contains(*actual->expected_line);
      EmitNewLine(has_moved ? FormatReplacementLine(*actual->expected_line, actual->text)
                            : FormatInsertedLine(actual->text, line));
    }
  }

  void EmitNewLine(const std::string& text) {
    ++result_.lines_added;
    writer_.AddLine(text);
  }

  const Script& script_;
  const MatchMode mode_;
  const CapturesByLine& captures_;
  LineWriter writer_;
  const Redactor redactor_{script_.redactions};
  const RoleSubstituter role_substituter_{script_, captures_};
  size_t block_start_line_ = 0;   // the line that starts the current block
  size_t insert_after_line_ = 0;  // the line after which the next text would be inserted
  size_t last_covered_line_ = 0;  // the last line covered by the blocks so far
  std::map<size_t, std::string> replacements_;
  std::set<size_t> removed_lines_;
  std::map<size_t, std::vector<const ActualLine*>> insertions_;
  RewriteResult result_;
};

}  // namespace

RewriteResult RewriteExpectedLines(const Script& script, const std::vector<OutputBlock>& blocks,
                                   MatchMode mode, const CapturesByLine& captures) {
  ScriptRewriter rewriter(script, mode, captures);
  for (const OutputBlock& block : blocks) rewriter.RewriteBlock(block);
  return rewriter.Finish();
}

}  // namespace tidemark::transcript
