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
bool EndsAtom(char c) {
  return IsSpace(c) || std::string_view("()[]{}\";").find(c) != std::string_view::npos;
}

// Returns the UTF-16 code unit if `text` begins with \uNNNN.
std::optional<uint32_t> CodeUnit(std::string_view text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  return ParseNumber<uint32_t>(text.substr(2, 4), 16);
}

Edn::Kind KindOf(std::string_view atom) {
  if (atom == "nil") return Edn::Kind::kNil;
  if (atom == "true" || atom == "false") return Edn::Kind::kBool;
  if (atom.front() == ':') return Edn::Kind::kKeyword;
  const bool sign = atom.size() > 1 && (atom.front() == '-' || atom.front() == '+');
  const char first = atom[sign ? 1 : 0];
  const bool digit = std::isdigit(static_cast<unsigned char>(first)) != 0;
  return digit ? Edn::Kind::kNumber : Edn::Kind::kSymbol;
}

std::string ListAsJson(const std::vector<Edn>& items) {
  std::string json = "[";
  for (const Edn& item : items) ConcatTo(&json, json.size() == 1 ? "" : ",", item.AsJson());
  return json + "]";
}

// Sorts the keys, so that equal maps give the same JSON.
std::string MapAsJson(const std::vector<Edn>& items) {
  std::map<std::string, std::string> members;
  for (size_t i = 0; i + 1 < items.size(); i += 2) {
    // Quoting a key that has keys itself would double its backslashes at each level.
    const std::string key = items[i].AsJson();
    members.emplace(key, Concat(items[i].items.empty() ? json::Json::String(key).Canonical() : key,
                                ":", items[i + 1].AsJson()));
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

std::string Edn::AsJson() const {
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

std::string Edn::Place() const { return Concat("line ", line, ", column ", column); }

absl::StatusOr<std::optional<Edn>> EdnReader::Next() {
  for (;;) {
    if (absl::Status status = Skip(0); !status.ok()) return status;
    if (AtEnd()) {
      if (close_ != 0) return Error(Concat("expected '", std::string(1, close_), "', got the end"));
      return std::optional<Edn>();
    }
    const char c = Peek();
    if (close_ == 0 && (c == '(' || c == '[')) {
      close_ = c == '(' ? ')' : ']';
    } else if (close_ != 0 && c == close_) {
      close_ = 0;
    } else {
      absl::StatusOr<Edn> form = Form(0);
      if (!form.ok()) return form.status();
      return std::optional<Edn>(*std::move(form));
    }
    tags_.clear();
    Advance();
  }
}

// Skips white space, comments and discarded forms, and notes tags.
absl::Status EdnReader::Skip(int depth) {
  while (!AtEnd()) {
    const std::string_view rest = text_.substr(at_);
    if (IsSpace(rest[0])) {
      Advance();
    } else if (rest[0] == ';') {
      while (!AtEnd() && Peek() != '\n') Advance();
    } else if (rest.substr(0, 2) == "#_") {
      Advance();
      Advance();
      std::vector<std::string> tags = std::exchange(tags_, {});
      if (absl::Status status = Form(depth + 1).status(); !status.ok()) return status;
      tags_ = std::move(tags);
    } else if (rest[0] == '#' && rest.substr(1, 1) != "{" && rest.substr(1, 1) != "#") {
      if (absl::Status status = Tag(); !status.ok()) return status;
    } else {
      break;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Edn> EdnReader::Form(int depth) {
  if (depth > kDeepest) return Error(Concat("more than ", kDeepest, " levels"));
  if (absl::Status status = Skip(depth); !status.ok()) return status;
  if (AtEnd()) return Error("expected a form, got the end");
  Edn edn;
  edn.line = line_;
  edn.column = column_;
  edn.tags = std::exchange(tags_, {});
  absl::Status status;
  const bool set = Peek() == '#' && text_.substr(at_, 2) == "#{";
  if (set) Advance();
  const char c = Peek();
  if (c == '(' || c == '[' || c == '{') {
    edn.kind = set ? Edn::Kind::kSet : c == '{' ? Edn::Kind::kMap : Edn::Kind::kList;
    status = Items(c == '(' ? ')' : c == '[' ? ']' : '}', depth, &edn);
  } else if (c == '"') {
    status = String(&edn);
  } else if (c == ')' || c == ']' || c == '}') {
    return Error(Concat("expected a form, got '", std::string(1, c), "'"));
  } else {
    Atom(&edn);
  }
  if (!status.ok()) return status;
  return edn;
}

absl::Status EdnReader::Items(char close, int depth, Edn* edn) {
  for (Advance();;) {
    if (absl::Status status = Skip(depth); !status.ok()) return status;
    if (AtEnd()) return Error(Concat("expected '", std::string(1, close), "', got the end"));
    if (Peek() == close) break;
    absl::StatusOr<Edn> item = Form(depth + 1);
    if (!item.ok()) return item.status();
    edn->items.push_back(*std::move(item));
  }
  if (edn->kind == Edn::Kind::kMap && edn->items.size() % 2 != 0) {
    return Error("the map's last key has no value");
  }
  tags_.clear();
  Advance();
  return absl::OkStatus();
}

absl::Status EdnReader::Tag() {
  Advance();
  if (AtEnd() || EndsAtom(Peek())) return Error("expected a tag's name after '#'");
  for (tags_.emplace_back(); !AtEnd() && !EndsAtom(Peek()); Advance()) tags_.back() += Peek();
  return absl::OkStatus();
}

absl::Status EdnReader::String(Edn* edn) {
  edn->kind = Edn::Kind::kString;
  for (Advance(); !AtEnd() && Peek() != '"'; Advance()) {
    Peek() == '\\' ? Escape(&edn->text) : edn->text.push_back(Peek());
  }
  if (AtEnd()) return Error("expected '\"', got the end");
  Advance();
  return absl::OkStatus();
}

// Decodes one backslash escape, and stops on its last character. A backslash that starts no valid
// escape is kept.
void EdnReader::Escape(std::string* out) {
  const std::string_view rest = text_.substr(at_);
  const size_t letter = rest.size() > 1 ? std::string_view("ntrbf\"\\/").find(rest[1]) : rest.npos;
  size_t length = 1;
  if (const std::optional<uint32_t> unit = CodeUnit(rest)) {
    const uint32_t low = CodeUnit(rest.substr(6)).value_or(0);
    const bool pair = *unit >> 10 == 0xD800 >> 10 && low >> 10 == 0xDC00 >> 10;
    const uint32_t code = pair ? 0x10000 + ((*unit & 0x3FF) << 10 | (low & 0x3FF)) : *unit;
    char bytes[4];
    out->append(bytes, WriteUtf8(code, bytes));
    length = pair ? 12 : 6;
  } else if (letter != rest.npos) {
    out->push_back("\n\t\r\b\f\"\\/"[letter]);
    length = 2;
  } else {
    out->push_back('\\');
  }
  while (--length > 0) Advance();
}

// Reads one unquoted token: nil, a boolean, a number, a keyword, or else a symbol. Character
// literals and ##Inf count as symbols.
void EdnReader::Atom(Edn* edn) {
  // In a character literal such as `\(`, the character after the backslash may be a delimiter.
  const size_t begin = at_;
  const bool character = Peek() == '\\';
  Advance();
  if (character && !AtEnd()) Advance();
  while (!AtEnd() && !EndsAtom(Peek())) Advance();
  edn->text = std::string(text_.substr(begin, at_ - begin));
  edn->kind = KindOf(edn->text);
  if (edn->kind == Edn::Kind::kKeyword) edn->text.erase(0, 1);
}

void EdnReader::Advance() {
  const bool newline = text_[at_++] == '\n';
  line_ += newline ? 1 : 0;
  column_ = newline ? 1 : column_ + 1;
}

absl::Status EdnReader::Error(std::string_view what) const {
  return absl::InvalidArgumentError(Concat("line ", line_, ", column ", column_, ": ", what));
}

}  // namespace tidemark::check
