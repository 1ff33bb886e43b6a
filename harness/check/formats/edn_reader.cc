#include "harness/check/formats/edn_reader.h"

#include <cctype>
#include <cstdint>
#include <map>
#include <utility>

#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/base/utf8.h"
#include "common/json/json.h"

namespace tidemark::check {
namespace {

bool IsSpace(char c) { return c == ',' || std::isspace(static_cast<unsigned char>(c)) != 0; }

// Returns whether `c` cannot be part of an atom.
bool EndsAtom(char c) { return IsSpace(c) || std::string_view("()[]{}\";").contains(c); }

// Returns the UTF-16 code unit if `text` begins with \uNNNN.
std::optional<uint32_t> ParseCodeUnit(std::string_view text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  return ParseNumber<uint32_t>(text.substr(2, 4), 16);
}

Edn::Kind KindOfAtom(std::string_view atom) {
  if (atom == "nil") return Edn::Kind::kNil;
  if (atom == "true" || atom == "false") return Edn::Kind::kBool;
  if (atom.front() == ':') return Edn::Kind::kKeyword;
  const bool has_sign = atom.size() > 1 && (atom.front() == '-' || atom.front() == '+');
  const char first = atom[has_sign ? 1 : 0];
  const bool is_digit = std::isdigit(static_cast<unsigned char>(first)) != 0;
  return is_digit ? Edn::Kind::kNumber : Edn::Kind::kSymbol;
}

std::string ListAsJson(const std::vector<Edn>& items) {
  std::string json = "[";
  for (const Edn& item : items) ConcatTo(&json, json.size() == 1 ? "" : ",", item.ToJsonText());
  return json + "]";
}

// Sorts the keys, so that equal maps give the same JSON.
std::string MapAsJson(const std::vector<Edn>& items) {
  std::map<std::string, std::string> members;
  for (size_t i = 0; i + 1 < items.size(); i += 2) {
    // Quoting a key that has keys itself would double its backslashes at each level.
    const std::string key = items[i].ToJsonText();
    members.emplace(key, Concat(items[i].items.empty() ? json::Json::String(key).Canonical() : key,
                                ":", items[i + 1].ToJsonText()));
  }
  std::string json = "{";
  for (const auto& [key, member] : members) {
    ConcatTo(&json, json.size() == 1 ? "" : ",", member);
  }
  return json + "}";
}

}  // namespace

const Edn* Edn::Find(std::string_view keyword) const {
  if (kind != Kind::kMap) return nullptr;
  for (size_t i = 0; i + 1 < items.size(); i += 2) {
    if (items[i].is_name(keyword)) return &items[i + 1];
  }
  return nullptr;
}

std::string Edn::ToJsonText() const {
  switch (kind) {
    case Kind::kNil:
      return "null";
    case Kind::kBool:
    case Kind::kNumber:
      return text;
    case Kind::kKeyword:
      return json::Json::String(Concat(":", text)).Canonical();
    case Kind::kString:
    case Kind::kSymbol:
      return json::Json::String(text).Canonical();
    case Kind::kList:
    case Kind::kSet:
      return ListAsJson(items);
    case Kind::kMap:
      return MapAsJson(items);
  }
  return "null";
}

std::string Edn::LocationText() const { return Concat("line ", line, ", column ", column); }

absl::StatusOr<std::optional<Edn>> EdnReader::Next() {
  for (;;) {
    if (absl::Status status = SkipToForm(0); !status.ok()) return status;
    if (AtEnd()) {
      if (closing_bracket_ != 0) {
        return Error(Concat("expected '", std::string(1, closing_bracket_), "', got the end"));
      }
      return std::optional<Edn>();
    }
    const char c = Peek();
    if (closing_bracket_ == 0 && (c == '(' || c == '[')) {
      closing_bracket_ = c == '(' ? ')' : ']';
    } else if (closing_bracket_ != 0 && c == closing_bracket_) {
      closing_bracket_ = 0;
    } else {
      absl::StatusOr<Edn> form = ReadForm(0);
      if (!form.ok()) return form.status();
      return std::optional<Edn>(*std::move(form));
    }
    pending_tags_.clear();
    SkipChar();
  }
}

// Skips white space, comments and discarded forms, and records tags.
absl::Status EdnReader::SkipToForm(int depth) {
  while (!AtEnd()) {
    const std::string_view rest = text_.substr(offset_);
    if (IsSpace(rest[0])) {
      SkipChar();
    } else if (rest[0] == ';') {
      while (!AtEnd() && Peek() != '\n') SkipChar();
    } else if (rest.substr(0, 2) == "#_") {
      SkipChar();
      SkipChar();
      std::vector<std::string> tags = std::exchange(pending_tags_, {});
      if (absl::Status status = ReadForm(depth + 1).status(); !status.ok()) return status;
      pending_tags_ = std::move(tags);
    } else if (rest[0] == '#' && rest.substr(1, 1) != "{" && rest.substr(1, 1) != "#") {
      if (absl::Status status = ReadTag(); !status.ok()) return status;
    } else {
      break;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Edn> EdnReader::ReadForm(int depth) {
  if (depth > kMaxDepth) return Error(Concat("more than ", kMaxDepth, " levels"));
  if (absl::Status status = SkipToForm(depth); !status.ok()) return status;
  if (AtEnd()) return Error("expected a form, got the end");
  Edn edn;
  edn.line = line_;
  edn.column = column_;
  edn.tags = std::exchange(pending_tags_, {});
  absl::Status status;
  const bool is_set = Peek() == '#' && text_.substr(offset_, 2) == "#{";
  if (is_set) SkipChar();
  const char c = Peek();
  if (c == '(' || c == '[' || c == '{') {
    edn.kind = is_set ? Edn::Kind::kSet : c == '{' ? Edn::Kind::kMap : Edn::Kind::kList;
    status = ReadItems(c == '(' ? ')' : c == '[' ? ']' : '}', depth, &edn);
  } else if (c == '"') {
    status = ReadString(&edn);
  } else if (c == ')' || c == ']' || c == '}') {
    return Error(Concat("expected a form, got '", std::string(1, c), "'"));
  } else {
    ReadAtom(&edn);
  }
  if (!status.ok()) return status;
  return edn;
}

absl::Status EdnReader::ReadItems(char closer, int depth, Edn* edn) {
  for (SkipChar();;) {
    if (absl::Status status = SkipToForm(depth); !status.ok()) return status;
    if (AtEnd()) return Error(Concat("expected '", std::string(1, closer), "', got the end"));
    if (Peek() == closer) break;
    absl::StatusOr<Edn> item = ReadForm(depth + 1);
    if (!item.ok()) return item.status();
    edn->items.push_back(*std::move(item));
  }
  if (edn->kind == Edn::Kind::kMap && edn->items.size() % 2 != 0) {
    return Error("the map's last key has no value");
  }
  pending_tags_.clear();
  SkipChar();
  return absl::OkStatus();
}

absl::Status EdnReader::ReadTag() {
  SkipChar();
  if (AtEnd() || EndsAtom(Peek())) return Error("expected a tag's name after '#'");
  for (pending_tags_.emplace_back(); !AtEnd() && !EndsAtom(Peek()); SkipChar()) {
    pending_tags_.back() += Peek();
  }
  return absl::OkStatus();
}

absl::Status EdnReader::ReadString(Edn* edn) {
  edn->kind = Edn::Kind::kString;
  for (SkipChar(); !AtEnd() && Peek() != '"'; SkipChar()) {
    Peek() == '\\' ? ReadEscape(&edn->text) : edn->text.push_back(Peek());
  }
  if (AtEnd()) return Error("expected '\"', got the end");
  SkipChar();
  return absl::OkStatus();
}

// Decodes one backslash escape, and stops on its last character. A backslash that starts no valid
// escape is kept.
void EdnReader::ReadEscape(std::string* out) {
  const std::string_view rest = text_.substr(offset_);
  const size_t escape_index =
      rest.size() > 1 ? std::string_view("ntrbf\"\\/").find(rest[1]) : rest.npos;
  size_t length = 1;
  if (const std::optional<uint32_t> unit = ParseCodeUnit(rest)) {
    const uint32_t low_surrogate = ParseCodeUnit(rest.substr(6)).value_or(0);
    const bool is_surrogate_pair =
        *unit >> 10 == 0xD800 >> 10 && low_surrogate >> 10 == 0xDC00 >> 10;
    const uint32_t code =
        is_surrogate_pair ? 0x10000 + ((*unit & 0x3FF) << 10 | (low_surrogate & 0x3FF)) : *unit;
    char bytes[4];
    out->append(bytes, WriteUtf8(code, bytes));
    length = is_surrogate_pair ? 12 : 6;
  } else if (escape_index != rest.npos) {
    out->push_back("\n\t\r\b\f\"\\/"[escape_index]);
    length = 2;
  } else {
    out->push_back('\\');
  }
  while (--length > 0) SkipChar();
}

// Reads one unquoted token: nil, a boolean, a number, a keyword, or else a symbol. Character
// literals and ##Inf count as symbols.
void EdnReader::ReadAtom(Edn* edn) {
  // In a character literal such as `\(`, the character after the backslash may be a delimiter.
  const size_t begin = offset_;
  const bool is_character = Peek() == '\\';
  SkipChar();
  if (is_character && !AtEnd()) SkipChar();
  while (!AtEnd() && !EndsAtom(Peek())) SkipChar();
  edn->text = std::string(text_.substr(begin, offset_ - begin));
  edn->kind = KindOfAtom(edn->text);
  if (edn->kind == Edn::Kind::kKeyword) edn->text.erase(0, 1);
}

void EdnReader::SkipChar() {
  const bool is_newline = text_[offset_++] == '\n';
  line_ += is_newline ? 1 : 0;
  column_ = is_newline ? 1 : column_ + 1;
}

absl::Status EdnReader::Error(std::string_view message) const {
  return absl::InvalidArgumentError(Concat("line ", line_, ", column ", column_, ": ", message));
}

}  // namespace tidemark::check
