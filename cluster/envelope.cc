#include "cluster/envelope.h"

#include <cstddef>

#include "absl/status/statusor.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "common/json/skip.h"

namespace tidemark::cluster {
namespace {

// Finds the members of one JSON object without parsing their values.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : text_(text) {}

  // Calls member(key, value) with the raw text of each member. Returns false if the text is not
  // exactly one object.
  template <typename Member>
  bool Object(const Member& member) {
    if (!Take('{')) return false;
    bool more = !Take('}');
    while (more) {
      std::string_view key, value;
      if (!Key(&key) || !Take(':') || !Value(&value)) return false;
      member(key, value);
      more = Take(',');
      if (!more && !Take('}')) return false;
    }
    SkipSpace();
    return at_ == text_.size();
  }

 private:
  void SkipSpace() {
    while (at_ < text_.size() && IsSpace(text_[at_])) ++at_;
  }
  static bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\r'; }

  bool Take(char c) {
    SkipSpace();
    if (at_ >= text_.size() || text_[at_] != c) return false;
    ++at_;
    return true;
  }

  bool Key(std::string_view* inside_quotes) {
    if (!Value(inside_quotes) || !inside_quotes->starts_with('"')) return false;
    *inside_quotes = inside_quotes->substr(1, inside_quotes->size() - 2);
    return true;
  }

  bool Value(std::string_view* value) {
    SkipSpace();
    const size_t end = json::SkipValue(text_, at_);
    if (end == std::string_view::npos) return false;
    *value = text_.substr(at_, end - at_);
    at_ = end;
    return !value->empty();
  }

  const std::string_view text_;
  size_t at_ = 0;
};

// Returns what is between the quotes of a string; empty if the value is no string.
std::string_view Unquoted(std::string_view value) {
  return value.front() == '"' ? value.substr(1, value.size() - 2) : std::string_view();
}

// Returns a node's or client's name, unescaped, because many JSON libraries escape non-ASCII
// letters.
std::string NameIn(std::string_view value) {
  if (value.find('\\') == value.npos) return std::string(Unquoted(value));
  const absl::StatusOr<json::Json> name = json::ParseJson(value);
  return name.ok() && name->is_string() ? name->string_value() : "";
}

// Returns the text of a member's value; empty if there is no such member.
std::string_view Find(std::string_view object, std::string_view wanted) {
  std::string_view found;
  Scanner(object).Object([&](std::string_view key, std::string_view value) {
    if (key == wanted) found = value;
  });
  return found;
}

}  // namespace

std::string_view Envelope::type() const {
  const std::string_view value = Find(body, "type");
  return value.empty() ? value : Unquoted(value);
}

std::optional<int64_t> Envelope::Integer(std::string_view member) const {
  return ParseNumber<int64_t>(Find(body, member));
}

bool Envelope::HasItems(std::string_view member) const {
  const std::string_view text = Find(body, member);
  return text.starts_with('[') && text.find_first_not_of(" \t\r", 1) != text.size() - 1;
}

std::optional<Envelope> ParseEnvelope(std::string_view line) {
  Envelope envelope;
  const bool is_object = Scanner(line).Object([&](std::string_view key, std::string_view value) {
    if (key == "src") envelope.src = NameIn(value);
    if (key == "dest") envelope.dest = NameIn(value);
    if (key == "body" && value.front() == '{') envelope.body = value;
  });
  if (!is_object || envelope.src.empty() || envelope.dest.empty() || envelope.body.empty()) {
    return std::nullopt;
  }
  return envelope;
}

}  // namespace tidemark::cluster
