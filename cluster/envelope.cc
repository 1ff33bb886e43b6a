#include "cluster/envelope.h"

#include <cstddef>

#include "absl/status/statusor.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "common/json/skip.h"

namespace tidemark::cluster {
namespace {

// Finds the members of one JSON object without parsing their values.
class ObjectScanner {
 public:
  explicit ObjectScanner(std::string_view text) : text_(text) {}

  // Calls visit(key, value) with the raw text of each member. Returns false if the text is not
  // exactly one object.
  template <typename Visitor>
  bool ForEachMember(const Visitor& visit) {
    if (!Consume('{')) return false;
    bool has_more = !Consume('}');
    while (has_more) {
      std::string_view key, value;
      if (!ReadKey(&key) || !Consume(':') || !ReadValue(&value)) return false;
      visit(key, value);
      has_more = Consume(',');
      if (!has_more && !Consume('}')) return false;
    }
    SkipSpace();
    return offset_ == text_.size();
  }

 private:
  void SkipSpace() {
    while (offset_ < text_.size() && IsSpace(text_[offset_])) ++offset_;
  }
  static bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\r'; }

  bool Consume(char c) {
    SkipSpace();
    if (offset_ >= text_.size() || text_[offset_] != c) return false;
    ++offset_;
    return true;
  }

  bool ReadKey(std::string_view* inside_quotes) {
    if (!ReadValue(inside_quotes) || !inside_quotes->starts_with('"')) return false;
    *inside_quotes = inside_quotes->substr(1, inside_quotes->size() - 2);
    return true;
  }

  bool ReadValue(std::string_view* value) {
    SkipSpace();
    const size_t end = json::SkipValue(text_, offset_);
    if (end == std::string_view::npos) return false;
    *value = text_.substr(offset_, end - offset_);
    offset_ = end;
    return !value->empty();
  }

  const std::string_view text_;
  size_t offset_ = 0;
};

// Returns what is between the quotes of a string; empty if the value is no string.
std::string_view Unquoted(std::string_view value) {
  return value.front() == '"' ? value.substr(1, value.size() - 2) : std::string_view();
}

// Returns a node's or client's name, unescaped, because many JSON libraries escape non-ASCII
// letters.
std::string UnescapeName(std::string_view value) {
  if (!value.contains('\\')) return std::string(Unquoted(value));
  const absl::StatusOr<json::Json> name = json::ParseJson(value);
  return name.ok() && name->is_string() ? name->string_value() : "";
}

// Returns the text of a member's value; empty if there is no such member.
std::string_view FindMember(std::string_view object, std::string_view name) {
  std::string_view member_value;
  ObjectScanner(object).ForEachMember([&](std::string_view key, std::string_view value) {
    if (key == name) member_value = value;
  });
  return member_value;
}

}  // namespace

std::string_view Envelope::type() const {
  const std::string_view value = FindMember(body, "type");
  return value.empty() ? value : Unquoted(value);
}

std::optional<int64_t> Envelope::IntegerField(std::string_view member) const {
  return ParseNumber<int64_t>(FindMember(body, member));
}

bool Envelope::HasItems(std::string_view member) const {
  const std::string_view text = FindMember(body, member);
  return text.starts_with('[') && text.find_first_not_of(" \t\r", 1) != text.size() - 1;
}

std::optional<Envelope> ParseEnvelope(std::string_view line) {
  Envelope envelope;
  const bool is_object =
      ObjectScanner(line).ForEachMember([&](std::string_view key, std::string_view value) {
        if (key == "src") envelope.src = UnescapeName(value);
        if (key == "dest") envelope.dest = UnescapeName(value);
        if (key == "body" && value.front() == '{') envelope.body = value;
      });
  if (!is_object || envelope.src.empty() || envelope.dest.empty() || envelope.body.empty()) {
    return std::nullopt;
  }
  return envelope;
}

}  // namespace tidemark::cluster
