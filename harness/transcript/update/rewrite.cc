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
Json OnlyCaptures(Json expected) {
  if (expected.is_object()) {
    for (auto& [key, value] : expected.mutable_members()) value = OnlyCaptures(std::move(value));
  } else if (expected.is_array()) {
    for (Json& item : expected.mutable_items()) item = OnlyCaptures(std::move(item));
  } else if (!expected.is_string() || CaptureName(expected.string_value()).empty()) {
    return Json();
  }
  return expected;
}

// Returns `expected` with only the patterns that `actual` may inherit. If the reply type has
// changed, wildcards are dropped, since they would leave the new reply unchecked. $captures stay
// because later lines use them, and so does a msg_id pattern.
Json InheritedPatterns(Json expected, const Json& actual) {
  const Json* const came = actual.Find("body");
  for (auto& [name, body] : expected.mutable_members()) {
    if (name != "body" || !body.is_object() || came == nullptr || IsOfExpectedType(body, *came))
      continue;
    for (auto& [key, value] : body.mutable_members()) {
      if (key != "msg_id") value = OnlyCaptures(std::move(value));
    }
  }
  return expected;
}

// Returns `with_roles`, a new line that uses role variables such as $L, with some fields restored.
// A field is restored if the user's old line (`typed`) and the new line without roles (`came`)
// agree on it.
Json KeepTyped(const Json& typed, const Json& came, Json with_roles) {
  if (typed == came) return came;
  if (!typed.is_object() || !came.is_object()) return with_roles;
  const MemberIndex typed_members(typed), came_members(came);
  for (auto& [key, value] : with_roles.mutable_members()) {
    const Json* const old = typed_members.Find(key);
    const Json* const now = came_members.Find(key);
    if (old != nullptr && now != nullptr) value = KeepTyped(*old, *now, std::move(value));
  }
  return with_roles;
}

// Collects the replacement of each expected line, and the texts that are inserted after lines.
class Editor {
 public:
  Editor(const Script& script, MatchMode mode, const KnownCaptures& captures)
      : script_(script), mode_(mode), captures_(captures), writer_(script.bytes) {}

  void Edit(const Block& block) {
    at_ = last_;  // output that arrived early may be inserted before the block
    anchor_ = AnchorOf(block);
    size_t expected = 0, actual = 0;
    for (const auto& [same_expected, same_actual] : CommonLines(block)) {
      EditGap(block, expected, same_expected, actual, same_actual);
      at_ = block.expected[same_expected];
      expected = same_expected + 1;
      actual = same_actual + 1;
    }
    EditGap(block, expected, block.expected.size(), actual, block.actual.size());
    last_ = std::max(at_, block.expected.empty() ? block.anchor : block.expected.back());
  }

  Rewritten Finish() {
    for (size_t i = 0; i < script_.lines.size(); ++i) EmitLine(i);
    out_.text = writer_.Finish(script_.ends_with_newline);
    return std::move(out_);
  }

 private:
  const Json& JsonOf(size_t line) const {
    return std::get<Expected>(script_.lines[line].step).json;
  }

  Captures CapturesAt(size_t line) const {
    const auto known = captures_.find(line);
    return known == captures_.end() ? Captures() : known->second;
  }

  static std::vector<Json> ActualJsons(const Block& block, size_t begin, size_t end) {
    Lines texts;
    for (size_t i = begin; i < end; ++i) texts.push_back(block.actual[i].text);
    return ParseLines(texts);
  }

  // Returns the index pairs of the expected lines and received messages that match in order.
  Pairs CommonLines(const Block& block) const {
    const auto matches = [&](size_t i, size_t j) {
      const size_t line = block.expected[i];
      Captures captures = CapturesAt(line);
      return Matches(ExpectedText(script_.lines[line]), JsonOf(line), block.actual[j].text, mode_,
                     &captures);
    };
    return LongCommon(block.expected.size(), block.actual.size(), matches, [&] {
      std::vector<Json> lines;
      lines.reserve(block.expected.size());
      for (const size_t line : block.expected)
        lines.push_back(WithValues(JsonOf(line), CapturesAt(line)));
      return FindCandidates(lines, ActualJsons(block, 0, block.actual.size()));
    });
  }

  // Replaces the expected lines between two matching lines by the received messages. A message
  // inherits a line's patterns only if both belong to the same exchange.
  void EditGap(const Block& block, size_t expected, size_t expected_end, size_t actual,
               size_t actual_end) {
    const std::vector<Json> jsons = ActualJsons(block, actual, actual_end);
    std::vector<Json> lines;
    for (size_t i = expected; i < expected_end; ++i) lines.push_back(JsonOf(block.expected[i]));
    // Collect the expected lines whose request is answered by one of these messages. Such a line
    // pairs only with that reply. Otherwise a line without in_reply_to could take the reply to a
    // newly inserted request.
    std::set<std::optional<size_t>> answered;
    for (size_t j = actual; j < actual_end; ++j) answered.insert(block.actual[j].expected);
    const Pairs pairs = LongCommon(
        lines.size(), jsons.size(),
        [&](size_t i, size_t j) {
          const size_t line = block.expected[expected + i];
          return SameExchange(lines[i], jsons[j]) &&
                 (!answered.contains(line) || block.actual[actual + j].expected == line);
        },
        [&] { return FindExchangeCandidates(lines, jsons); });
    size_t from_expected = expected, from_actual = actual;
    for (const auto& [same_expected, same_actual] : pairs) {
      RemoveAndInsert(block, from_expected, expected + same_expected, from_actual,
                      actual + same_actual);
      const size_t line = block.expected[expected + same_expected];
      replaced_[line] = Replacement(line, block.actual[actual + same_actual].text);
      at_ = line;
      from_expected = expected + same_expected + 1;
      from_actual = actual + same_actual + 1;
    }
    RemoveAndInsert(block, from_expected, expected_end, from_actual, actual_end);
  }

  void RemoveAndInsert(const Block& block, size_t expected, size_t expected_end, size_t actual,
                       size_t actual_end) {
    for (; expected < expected_end; ++expected) removed_.insert(block.expected[expected]);
    for (; actual < actual_end; ++actual) {
      at_ = std::max(at_, CauseOf(block, block.actual[actual].arrived));
      inserted_[at_].push_back(&block.actual[actual]);
    }
  }

  // Returns the script line after which to insert output that arrived while `line` was played. That
  // is `line` itself if it precedes the block, and otherwise the line that starts the block.
  size_t CauseOf(const Block& block, size_t line) const {
    return line < block.anchor ? line : anchor_;
  }

  // Returns the line that the block's expected lines follow: `block.anchor`, or an `any_order`
  // directive after it.
  size_t AnchorOf(const Block& block) const {
    size_t anchor = block.anchor;
    if (block.expected.empty()) return anchor;
    for (size_t i = anchor + 1; i < block.expected.front(); ++i) {
      if (std::holds_alternative<AnyOrder>(script_.lines[i].step)) anchor = i;
    }
    return anchor;
  }

  // Returns whether `line` is an `any_order` directive whose group has become empty.
  bool IsEmptied(size_t line) const {
    const auto* const any_order = std::get_if<AnyOrder>(&script_.lines[line].step);
    if (any_order == nullptr || !any_order->on || inserted_.contains(line)) return false;
    for (size_t i = line + 1; i < script_.lines.size(); ++i) {
      if (std::holds_alternative<Silent>(script_.lines[i].step)) continue;
      if (!std::holds_alternative<Expected>(script_.lines[i].step)) break;
      if (!removed_.contains(i) || inserted_.contains(i)) return false;
    }
    return true;
  }

  std::string Replacement(size_t line, const std::string& actual) const {
    absl::StatusOr<Json> json = json::ParseJson(actual, json::kNestedLimits);
    if (!json.ok()) return actual;
    Captures captures = CapturesAt(line);
    const Json expected = WithPatterns(InheritedPatterns(JsonOf(line), *json), *json, &captures);
    return Written(actual, KeepTyped(JsonOf(line), expected, roles_.Apply(expected, actual, line)),
                   *json);
  }

  std::string Insertion(const std::string& actual, size_t line) const {
    absl::StatusOr<Json> json = json::ParseJson(actual, json::kNestedLimits);
    return json.ok() ? Written(actual, roles_.Apply(EscapeLiteral(*json), actual, line), *json)
                     : actual;
  }

  // Serializes the new expected line, with the redactions applied. Keeps the bytes of `actual` if
  // that is a single line and needs no patterns.
  std::string Written(const std::string& actual, Json expected, const Json& json) const {
    expected = redactor_.Apply(std::move(expected));
    const Lines lines = SplitLines(actual);  // a CR between JSON tokens would split the line
    return expected == json && lines.size() == 1 ? std::string(lines[0]) : expected.Spaced();
  }

  void EmitLine(size_t i) {
    auto replacement = replaced_.find(i);
    if (replacement != replaced_.end()) {
      ++out_.removed;
      Add(replacement->second);
    } else if (removed_.contains(i) || IsEmptied(i)) {
      ++out_.removed;
    } else {
      writer_.Keep(i);
    }
    auto inserted = inserted_.find(i);
    if (inserted == inserted_.end()) return;
    for (const Actual* actual : inserted->second) {
      const bool has_moved = actual->expected && removed_.contains(*actual->expected);
      Add(has_moved ? Replacement(*actual->expected, actual->text) : Insertion(actual->text, i));
    }
  }

  void Add(const std::string& text) {
    ++out_.added;
    writer_.Add(text);
  }

  const Script& script_;
  const MatchMode mode_;
  const KnownCaptures& captures_;
  LineWriter writer_;
  const Redactor redactor_{script_.redactions};
  const RoleWriter roles_{script_, captures_};
  size_t anchor_ = 0;  // the line that starts the current block
  size_t at_ = 0;      // the line after which the next text would be inserted
  size_t last_ = 0;    // the last line covered by the blocks so far
  std::map<size_t, std::string> replaced_;
  std::set<size_t> removed_;
  std::map<size_t, std::vector<const Actual*>> inserted_;
  Rewritten out_;
};

}  // namespace

Rewritten Rewrite(const Script& script, const std::vector<Block>& blocks, MatchMode mode,
                  const KnownCaptures& captures) {
  Editor editor(script, mode, captures);
  for (const Block& block : blocks) editor.Edit(block);
  return editor.Finish();
}

}  // namespace tidemark::transcript
