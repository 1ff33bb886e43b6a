#include "common/json/scan.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/assert.h"
#include "common/base/parse_number.h"
#include "common/base/utf8.h"
#include "common/json/canonical.h"
#include "common/json/eight_bytes.h"
#include "common/json/view.h"

namespace tidemark::json {
namespace {

// Longer texts go to the slow parser, because JsonView stores sizes and member positions in
// limited-width fields.
constexpr size_t kMaxBytes = size_t{1} << 30;

bool IsBlank(char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; }
bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Returns whether `c` is an ASCII character that a JSON string may contain unescaped.
bool IsPlain(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return byte >= 0x20 && byte < 0x80 && c != '"' && c != '\\';
}

// Returns the index of the first non-zero byte in the mask `marks`.
size_t BytesBefore(uint64_t marks) { return static_cast<size_t>(std::countr_zero(marks)) / 8; }

// --- UTF-8 ---------------------------------------------------------------------------------------

// Returns whether `second` may follow the UTF-8 lead byte `lead`. This rules out overlong
// encodings, surrogates and code points above U+10FFFF (RFC 3629, section 4).
bool MayFollow(unsigned char lead, unsigned char second) {
  switch (lead) {
    case 0xE0:
      return second >= 0xA0 && second <= 0xBF;
    case 0xED:
      return second >= 0x80 && second <= 0x9F;
    case 0xF0:
      return second >= 0x90 && second <= 0xBF;
    case 0xF4:
      return second >= 0x80 && second <= 0x8F;
    default:
      return second >= 0x80 && second <= 0xBF;
  }
}

size_t SizeByLead(unsigned char lead) {
  if (lead >= 0xC2 && lead <= 0xDF) return 2;
  if (lead >= 0xE0 && lead <= 0xEF) return 3;
  return lead >= 0xF0 && lead <= 0xF4 ? 4 : 0;
}

// Returns the length of the multi-byte UTF-8 character at `at`, or 0 if it is invalid.
size_t SizeOfCharacter(const char* at, const char* end) {
  TM_ASSERT(at != end);
  const auto lead = static_cast<unsigned char>(at[0]);
  const size_t size = SizeByLead(lead);
  if (size == 0 || static_cast<size_t>(end - at) < size) return 0;
  if (!MayFollow(lead, static_cast<unsigned char>(at[1]))) return 0;
  for (size_t i = 2; i < size; ++i) {
    if ((static_cast<unsigned char>(at[i]) & 0xC0) != 0x80) return 0;
  }
  return size;
}

// Skips eight bytes at a time. Stops at a quote, backslash, control or non-ASCII byte, or where
// fewer than eight bytes remain.
const char* SkipEights(const char* at, const char* end) {
  for (; end - at >= 8; at += 8) {
    const uint64_t marks = NotPlain(EightBytesAt(at));
    if (marks != 0) return at + BytesBefore(marks);
  }
  return at;
}

const char* SkipPlain(const char* at, const char* end) {
  at = SkipEights(at, end);
  while (at != end && IsPlain(*at)) ++at;
  return at;
}

// Skips everything that needs no escape. Returns the position of a quote, a backslash, an invalid
// byte, or the end.
const char* SkipText(const char* at, const char* end) {
  for (;;) {
    at = SkipPlain(at, end);
    if (at == end || static_cast<unsigned char>(*at) < 0x80) return at;
    do {
      const size_t size = SizeOfCharacter(at, end);
      if (size == 0) return at;
      at += size;
    } while (at != end && static_cast<unsigned char>(*at) >= 0x80);
  }
}

// --- Escapes -------------------------------------------------------------------------------------

// Returns the character that a backslash and this letter stand for, or 0 if there is none.
char MeaningOf(char letter) {
  switch (letter) {
    case '"':
    case '\\':
    case '/':
      return letter;
    case 'b':
      return '\b';
    case 'f':
      return '\f';
    case 'n':
      return '\n';
    case 'r':
      return '\r';
    case 't':
      return '\t';
    default:
      return 0;
  }
}

constexpr uint32_t kNoCode = ~uint32_t{0};

// Returns the UTF-16 code unit of the "\uXXXX" escape at `at`, or kNoCode if there is none.
uint32_t UnitAt(const char* at, const char* end) {
  if (end - at < 6 || at[0] != '\\' || at[1] != 'u') return kNoCode;
  return ParseNumber<uint32_t>({at + 2, 4}, 16).value_or(kNoCode);
}

bool IsFirstSurrogate(uint32_t unit) { return unit >= 0xD800 && unit <= 0xDBFF; }
bool IsSecondSurrogate(uint32_t unit) { return unit >= 0xDC00 && unit <= 0xDFFF; }

// Decodes the code point of a "\uXXXX" escape or surrogate pair at `*at`, and advances `*at` past
// it.
uint32_t TakeCode(const char** at, const char* end) {
  const uint32_t unit = UnitAt(*at, end);
  if (unit == kNoCode || IsSecondSurrogate(unit)) return kNoCode;
  *at += 6;
  if (!IsFirstSurrogate(unit)) return unit;
  const uint32_t second = UnitAt(*at, end);
  if (second == kNoCode || !IsSecondSurrogate(second)) return kNoCode;
  *at += 6;
  return 0x10000 + ((unit - 0xD800) << 10) + (second - 0xDC00);
}

// --- The text ------------------------------------------------------------------------------------

constexpr std::string_view kNoJson = "invalid syntax";
constexpr std::string_view kTooDeep = "arrays and objects are nested too deep";
constexpr std::string_view kTwice = "a key occurs twice in the object that ends";

// Returns the error message for a string that is invalid at `at`.
std::string_view WrongInString(const char* at, const char* end) {
  if (at == end || (*at == '\\' && at + 1 == end)) return "the text ends inside a string";
  if (static_cast<unsigned char>(*at) < ' ') return "a string has an unescaped control character";
  if (*at != '\\') return "a string is not UTF-8";
  return UnitAt(at, end) == kNoCode ? "a string has an invalid escape"
                                    : "a string has only half of a surrogate pair";
}

// A recursive-descent parser. Each Take… method parses the token at `at`, and returns the position
// after it, or null if the text may be invalid.
class Scanner {
 public:
  Scanner(std::string_view text, int max_depth, JsonScan* scan)
      : begin_(text.data()), end_(text.data() + text.size()), max_depth_(max_depth), scan_(scan) {}

  // Keeps the canonical values of members called `name` as text; see ScanJsonKeeping.
  void Keep(std::string_view name) { kept_name_ = name; }
  // Parses the whole text, and returns whether it is valid. On failure, the scan holds the partial
  // result.
  bool TakeAll();
  // Fills in all fields of `*broken` except `read`.
  void Describe(BrokenScan* broken) const;

 private:
  // Returns the character at `at`, or NUL (which is never valid) at the end of the text.
  char CharAt(const char* at) const { return at == end_ ? '\0' : *at; }
  // Moves `*at` to the next character that is not blank, and returns it.
  char Next(const char** at) const {
    const char c = CharAt(*at);
    if (static_cast<unsigned char>(c) > ' ') return c;  // the common case
    // Messages have one space after each comma and colon.
    if (c == ' ' && static_cast<unsigned char>(CharAt(++*at)) > ' ') return **at;
    *at = SkipBlanks(*at);
    return CharAt(*at);
  }
  // Skips white space, and returns whether the next character is `expected`.
  bool NextIs(char expected, const char** at) const {
    return CharAt(*at) == expected || Next(at) == expected;
  }
  [[gnu::noinline]] const char* SkipBlanks(const char* at) const {
    while (IsBlank(CharAt(at))) ++at;
    return at;
  }

  // Records an error at `at`. Returns null.
  [[gnu::noinline]] const char* Stop(const char* at, std::string_view what = kNoJson);
  // Closes or drops an array or object that an error has interrupted. Returns null.
  [[gnu::noinline]] const char* BreakOff(JsonView* begin, bool is_object);

  // Parses a value after optional white space. Strings without escapes and positive integers are
  // handled inline, because most message fields are of these kinds.
  [[gnu::always_inline]] inline const char* TakeValue(const char* at);
  [[gnu::noinline]] const char* TakeOtherValue(const char* at);
  bool IsKept(const char* value) const;
  [[gnu::noinline]] const char* TakeKept(const char* at);
  template <char kClose>
  [[gnu::noinline]] const char* TakeNested(const char* at);
  template <char kClose>
  const char* TakeParts(const char* at);
  [[gnu::always_inline]] inline const char* TakeMember(const char* at);
  [[gnu::noinline]] const char* TakeLiteral(const char* at, std::string_view literal,
                                            JsonView value);
  const char* TakeDigits(const char* at) const;
  [[gnu::noinline]] const char* TakeNumber(const char* begin);
  const char* EndNumber(const char* begin, const char* at);
  // Parses a string. `begin` is just after the opening quote.
  [[gnu::always_inline]] inline const char* TakeString(const char* begin);
  const char* EndPlain(const char* begin, const char* at);
  [[gnu::noinline]] const char* TakeRest(const char* begin, const char* at);
  const char* TakeEscapes(const char* begin, const char* at);
  const char* TakeEscape(const char* at, char** out) const;

  const char* const begin_;
  const char* const end_;
  const char* number_end_ = nullptr;
  const char* stopped_at_ = nullptr;
  std::string_view wrong_;
  std::string_view kept_name_;
  const int max_depth_;
  int depth_ = 0;
  JsonScan* const scan_;
  char* unescaped_end_ = nullptr;
};

bool Scanner::TakeAll() {
  const JsonView* const begin = scan_->views.end();
  const char* at = CharAt(begin_) == '{' ? TakeNested<'}'>(begin_) : TakeValue(begin_);
  if (at != nullptr) {
    Next(&at);
    if (at == end_) return true;
    Stop(at);
  }
  if (scan_->views.end() == begin) scan_->views.Add(JsonView::Null());
  return false;
}

void Scanner::Describe(BrokenScan* broken) const {
  broken->what = wrong_;
  if (stopped_at_ != nullptr) broken->offset = static_cast<size_t>(stopped_at_ - begin_);
  if (number_end_ != nullptr) broken->number_end = static_cast<size_t>(number_end_ - begin_);
}

// If the error directly follows a number, replace that number with null, because it may be
// incomplete: "01" and "0-" are not 0, and a truncated text may end in the middle of a number.
const char* Scanner::Stop(const char* at, std::string_view what) {
  TM_ASSERT(stopped_at_ == nullptr);
  const bool after_number = number_end_ != nullptr && at == number_end_;
  if (after_number && what != kTwice) scan_->views.end()[-1] = JsonView::Null();
  stopped_at_ = at;
  wrong_ = what;
  return nullptr;
}

const char* Scanner::BreakOff(JsonView* begin, bool is_object) {
  if (depth_-- > 2) {
    scan_->views.Drop(begin);
  } else if (is_object) {
    scan_->views.CloseBrokenObject(begin);
  } else {
    scan_->views.CloseArray(begin);
  }
  return nullptr;
}

const char* Scanner::TakeValue(const char* at) {
  const char first = Next(&at);
  if (first == '"') return TakeString(at + 1);
  if (first < '1' || first > '9') return TakeOtherValue(at);
  const char* const end = TakeDigits(at);
  const char behind = CharAt(end);
  return behind == ',' || behind == '}' ? EndNumber(at, end) : TakeNumber(at);
}

const char* Scanner::TakeOtherValue(const char* at) {
  switch (CharAt(at)) {
    case '[':
      return IsKept(at) ? TakeKept(at) : TakeNested<']'>(at);
    case '{':
      return IsKept(at) ? TakeKept(at) : TakeNested<'}'>(at);
    case 't':
      return TakeLiteral(at, "true", JsonView::Bool(true));
    case 'f':
      return TakeLiteral(at, "false", JsonView::Bool(false));
    case 'n':
      return TakeLiteral(at, "null", JsonView::Null());
    default:
      return TakeNumber(at);
  }
}

bool Scanner::IsKept(const char* value) const {
  if (kept_name_.empty() || depth_ == 0) return false;
  while (IsBlank(value[-1])) --value;
  return value[-1] == ':' && scan_->views.end()[-1].string_value() == kept_name_;
}

const char* Scanner::TakeKept(const char* at) {
  if (const size_t size = CanonicalPrefix({at, end_}, max_depth_ - depth_); size != 0) {
    scan_->views.Add(JsonView::Verbatim({at, size}));
    return at + size;
  }
  // The value is not canonical, so parse it normally. Disable `kept_name_` meanwhile, or each
  // nesting level would scan the same bytes again.
  const std::string_view name = std::exchange(kept_name_, {});
  at = TakeOtherValue(at);
  kept_name_ = name;
  return at;
}

// Reads an array or object, which ends with `kClose`.
template <char kClose>
const char* Scanner::TakeNested(const char* at) {
  if (depth_ >= max_depth_) return Stop(at, kTooDeep);
  scan_->depth = std::max(scan_->depth, ++depth_);
  JsonView* const begin = scan_->views.end();
  ++at;
  if (Next(&at) != kClose) at = TakeParts<kClose>(at);
  if (kClose == '}' && at != nullptr && !scan_->views.CloseObject(begin)) at = Stop(at, kTwice);
  if (at == nullptr) return BreakOff(begin, /*is_object=*/kClose == '}');
  if (kClose == ']') scan_->views.CloseArray(begin);
  --depth_;
  return at + 1;
}

// Parses the items of an array or the members of an object. Returns the position of `kClose`.
template <char kClose>
const char* Scanner::TakeParts(const char* at) {
  for (;; ++at) {
    at = kClose == '}' ? TakeMember(at) : TakeValue(at);
    if (at == nullptr) return nullptr;
    const char next = Next(&at);
    if (next == kClose) return at;
    if (next != ',') return Stop(at);
  }
}

const char* Scanner::TakeMember(const char* at) {
  if (!NextIs('"', &at)) return Stop(at);
  at = TakeString(at + 1);
  if (at == nullptr) return nullptr;
  return NextIs(':', &at) ? TakeValue(at + 1) : Stop(at);
}

const char* Scanner::TakeLiteral(const char* at, std::string_view literal, JsonView value) {
  if (static_cast<size_t>(end_ - at) < literal.size()) return Stop(at);
  if (std::memcmp(at, literal.data(), literal.size()) != 0) return Stop(at);
  scan_->views.Add(value);
  return at + literal.size();
}

const char* Scanner::TakeDigits(const char* at) const {
  if (!IsDigit(CharAt(at))) return nullptr;
  for (; end_ - at >= 8; at += 8) {
    const uint64_t marks = NoDigit(EightBytesAt(at));
    if (marks != 0) return at + BytesBefore(marks);
  }
  while (at != end_ && IsDigit(*at)) ++at;
  return at;
}

const char* Scanner::TakeNumber(const char* begin) {
  const char* at = CharAt(begin) == '-' ? begin + 1 : begin;
  at = CharAt(at) == '0' ? at + 1 : TakeDigits(at);
  if (at != nullptr && CharAt(at) == '.') at = TakeDigits(at + 1);
  if (at != nullptr && (CharAt(at) == 'e' || CharAt(at) == 'E')) {
    ++at;
    at = TakeDigits(CharAt(at) == '+' || CharAt(at) == '-' ? at + 1 : at);
  }
  return at == nullptr ? Stop(begin) : EndNumber(begin, at);
}

// Adds a number that ends before `at`.
const char* Scanner::EndNumber(const char* begin, const char* at) {
  number_end_ = at;
  scan_->views.Add(JsonView::Number({begin, static_cast<size_t>(at - begin)}));
  return at;
}

const char* Scanner::TakeString(const char* begin) {
  const char* const at = SkipEights(begin, end_);
  return CharAt(at) == '"' ? EndPlain(begin, at) : TakeRest(begin, at);
}

// Adds a string without escapes, whose closing quote is at `at`.
const char* Scanner::EndPlain(const char* begin, const char* at) {
  const std::string_view value(begin, static_cast<size_t>(at - begin));
  scan_->views.Add(JsonView::String(value, JsonView::Spelling::kPlain));
  return at + 1;
}

// Parses the rest of a string that has no escapes before `at`.
const char* Scanner::TakeRest(const char* begin, const char* at) {
  at = SkipText(at, end_);
  if (CharAt(at) == '"') return EndPlain(begin, at);
  return CharAt(at) == '\\' ? TakeEscapes(begin, at) : Stop(at, WrongInString(at, end_));
}

// Reads the rest of a string that began at `begin`, from its first backslash on.
const char* Scanner::TakeEscapes(const char* begin, const char* at) {
  if (scan_->unescaped == nullptr) {
    // Unescaping never makes a string longer, so this buffer is large enough.
    scan_->unescaped = std::make_unique_for_overwrite<char[]>(static_cast<size_t>(end_ - begin));
    unescaped_end_ = scan_->unescaped.get();
  }
  char* const value = unescaped_end_;
  char* out = std::copy(begin, at, value);
  while (CharAt(at) == '\\') {
    const char* const plain = TakeEscape(at, &out);
    if (plain == nullptr) return Stop(at, WrongInString(at, end_));
    at = SkipText(plain, end_);
    out = std::copy(plain, at, out);
  }
  if (CharAt(at) != '"') return Stop(at, WrongInString(at, end_));
  unescaped_end_ = out;
  scan_->views.Add(JsonView::String({value, static_cast<size_t>(out - value)},
                                    JsonView::Spelling::kWithEscapes));
  return at + 1;
}

// Decodes the escape at `at` into `*out`, and advances `*out`.
const char* Scanner::TakeEscape(const char* at, char** out) const {
  TM_ASSERT(CharAt(at) == '\\');
  if (end_ - at < 2) return nullptr;
  if (at[1] == 'u') {
    const uint32_t code = TakeCode(&at, end_);
    if (code == kNoCode) return nullptr;
    *out = WriteUtf8(code, *out);
    return at;
  }
  const char meaning = MeaningOf(at[1]);
  if (meaning == 0) return nullptr;
  *(*out)++ = meaning;
  return at + 2;
}

}  // namespace

std::optional<JsonScan> ScanJson(std::string_view text, int max_depth, BrokenScan* broken) {
  // Treat an oversized text as empty, so that the scan fails.
  const std::string_view read = text.size() > kMaxBytes ? "" : text;
  std::optional<JsonScan> scan(std::in_place, read.size());
  Scanner scanner(read, max_depth, &*scan);
  const bool valid = scanner.TakeAll();
  if (broken != nullptr) scanner.Describe(broken);
  if (valid) return scan;
  if (broken != nullptr) broken->read = std::move(scan);
  return std::nullopt;
}

std::optional<JsonScan> ScanJsonKeeping(std::string_view name, std::string_view text, int max_depth,
                                        std::span<JsonView> storage) {
  if (text.size() > kMaxBytes) return std::nullopt;
  std::optional<JsonScan> scan(std::in_place, text.size(), storage);
  Scanner scanner(text, max_depth, &*scan);
  scanner.Keep(name);
  if (!scanner.TakeAll()) scan.reset();
  return scan;
}

const char* SkipUnescaped(const char* at, const char* end) { return SkipText(at, end); }

}  // namespace tidemark::json
