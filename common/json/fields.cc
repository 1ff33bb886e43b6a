#include "common/json/fields.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "common/base/concat.h"

namespace tidemark::json {

void JsonFieldReader::Bytes(std::string_view name, std::string& bytes, uint64_t max) {
  const Checked field = object_.Field(name);
  const bool is_text = field.present() && field.json()->is_string();
  const std::string_view text = is_text ? field.json()->string_value() : std::string_view();
  // Reject non-canonical base64, so that a message has only one encoding.
  if (!is_text || !absl::Base64Unescape({text.data(), text.size()}, &bytes) ||
      absl::Base64Escape(bytes) != text) {
    field.Refuse("a string of base64 with padding");
  } else if (bytes.size() > max) {
    field.Refuse(Concat("no more than the ", max, " bytes that the file has there"));
  }
}

}  // namespace tidemark::json
