#include "protocol/session_text.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/checked.h"
#include "common/json/excerpt.h"
#include "common/json/json.h"
#include "common/json/view.h"
#include "protocol/session.h"
#include "protocol/session_codec.h"

namespace tidemark::protocol {

using json::Checked;
using json::Json;
using json::JsonViews;
using json::kMaxSafeInteger;
using json::Problem;
using json::Shortened;
using json::ViewsOf;

namespace {

// Parses the leading digits of `*text` into `*number`, but at most 16, so that it cannot overflow.
// Removes the parsed digits from `*text`, and returns how many there were.
template <uint64_t kBase>
size_t ConsumeDigits(std::string_view* text, uint64_t* number) {
  constexpr size_t kMaxDigits = 16;
  const size_t max_digits = std::min(text->size(), kMaxDigits);
  uint64_t value = 0;
  size_t digit_count = 0;
  for (; digit_count < max_digits; ++digit_count) {
    const uint64_t c = static_cast<uint8_t>((*text)[digit_count]);
    const bool is_letter = kBase == 16 && c - 'a' < 6;
    if (c - '0' >= 10 && !is_letter) break;
    value = value * kBase + (is_letter ? c - 'a' + 10 : c - '0');
  }
  text->remove_prefix(digit_count);
  *number = value;
  return digit_count;
}

// Parses CLUSTER:INDEX:TERM:STAMP without allocating, because this runs for each read that has a
// token in this form.
std::optional<Session> TryParseSession(std::string_view text) {
  const auto consume_colon = [&text] {
    const bool has_colon = text.starts_with(':');
    text.remove_prefix(has_colon ? 1 : 0);
    return has_colon;
  };
  const auto consume_hex = [&text](uint64_t* number) {
    return ConsumeDigits<16>(&text, number) == 8;
  };
  const auto consume_decimal = [&text](uint64_t* number) {
    return !text.starts_with('0') && ConsumeDigits<10>(&text, number) > 0 &&
           *number <= uint64_t{kMaxSafeInteger};
  };
  uint64_t cluster = 0, index = 0, term = 0, stamp = 0;
  const bool is_valid = consume_hex(&cluster) && consume_colon() && consume_decimal(&index) &&
                        consume_colon() && consume_decimal(&term) && consume_colon() &&
                        consume_hex(&stamp);
  if (!is_valid || !text.empty() || cluster == 0) return std::nullopt;
  return Session{.cluster = static_cast<uint32_t>(cluster),
                 .index = index,
                 .term = term,
                 .stamp = static_cast<uint32_t>(stamp)};
}

std::vector<std::string_view> SplitAtColons(std::string_view text) {
  std::vector<std::string_view> parts;
  size_t begin = 0;
  for (size_t colon; (colon = text.find(':', begin)) != std::string_view::npos; begin = colon + 1) {
    parts.push_back(text.substr(begin, colon - begin));
  }
  parts.push_back(text.substr(begin));
  return parts;
}

// Returns `part` as a JSON number if it is digits without a leading zero, and otherwise as a JSON
// string.
Json ToJsonNumberOrString(std::string_view part) {
  bool is_all_digits = std::ranges::all_of(part, [](char c) { return c >= '0' && c <= '9'; });
  bool is_number = is_all_digits && !part.empty() && (part[0] != '0' || part.size() == 1);
  return is_number ? Json::NumberText(std::string(part)) : Json::String(std::string(part));
}

// Returns the position after the number that is at `begin`.
size_t EndOfNumber(std::string_view text, size_t begin) {
  return std::min(text.find_first_not_of("0123456789", begin), text.size());
}

// Parses a decimal index. Returns nullopt if it is not in canonical form, or exceeds 2^53-1.
std::optional<uint64_t> ParseIndex(std::string_view text) {
  const uint64_t index = ParseNumber<uint64_t>(text).value_or(0);
  return text == Concat(index) && index <= uint64_t{kMaxSafeInteger} ? std::optional(index)
                                                                     : std::nullopt;
}

absl::Status InvalidSessionError(std::string_view reason) {
  return absl::InvalidArgumentError(
      Concat("a session is written CLUSTER:INDEX:TERM:STAMP, as 9f3a1c20:12:2:5be1c09a; ", reason));
}

// Returns why `text` is not a valid token. Uses the JSON decoder, so that the text and JSON forms
// get the same errors.
absl::Status DiagnoseSessionText(std::string_view text) {
  const auto part_count = std::ranges::count(text, ':') + 1;
  if (part_count != 4) {
    return InvalidSessionError(Concat("got ", part_count, part_count == 1 ? " part: " : " parts: ",
                                      Shortened(Json::String(std::string(text)).Canonical())));
  }
  const std::vector<std::string_view> parts = SplitAtColons(text);
  const Json json = Json::Object({{"cluster", Json::String(std::string(parts[0]))},
                                  {"index", ToJsonNumberOrString(parts[1])},
                                  {"term", ToJsonNumberOrString(parts[2])},
                                  {"stamp", Json::String(std::string(parts[3]))}});
  const JsonViews views = ViewsOf(json);
  Problem problem;
  DecodeSession(Checked(views.root(), &problem), kMaxSafeInteger);
  return InvalidSessionError(problem.text);
}

}  // namespace

void AppendSessionText(const Session& session, std::string* out, uint64_t seen_index) {
  constexpr size_t kMaxDigits = 20;
  char text[5 * (kMaxDigits + 1)];
  char* end = WriteHex(session.cluster, 8, text);
  const auto append_number = [&end](char separator, uint64_t number) {
    *end++ = separator;
    end = std::to_chars(end, end + kMaxDigits, number).ptr;
  };
  append_number(':', session.index);
  if (seen_index > session.index) append_number('-', seen_index);
  append_number(':', session.term);
  *end++ = ':';
  end = WriteHex(session.stamp, 8, end);
  out->append(text, static_cast<size_t>(end - text));
}

absl::StatusOr<Session> ParseSessionText(std::string_view text) {
  if (const std::optional<Session> session = TryParseSession(text)) return *session;
  return DiagnoseSessionText(text);
}

absl::StatusOr<Session> ParseSessionText(std::string_view text, uint64_t* seen_index) {
  if (const std::optional<Session> session = TryParseSession(text)) return *session;
  const size_t dash_offset = EndOfNumber(text, text.find(':') + 1);
  if (!text.substr(dash_offset).starts_with('-')) return ParseSessionText(text);
  const size_t end = std::min(text.find(':', dash_offset), text.size());
  absl::StatusOr<Session> token =
      ParseSessionText(Concat(text.substr(0, dash_offset), text.substr(end)));
  if (!token.ok()) return token;
  const std::string_view after_dash = text.substr(dash_offset + 1, end - dash_offset - 1);
  *seen_index = ParseIndex(after_dash).value_or(0);
  if (*seen_index > token->index) return token;
  return absl::InvalidArgumentError(
      Concat("in a session such as 9f3a1c20:12-15:2:5be1c09a the second index must be a number "
             "above the first one, ",
             token->index, ", and at most 2^53-1, not ",
             Shortened(Json::String(std::string(after_dash)).Canonical())));
}

}  // namespace tidemark::protocol
