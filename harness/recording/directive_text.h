// Helpers that format transcript directives as JSON, without a trailing newline.
#ifndef TIDEMARK_HARNESS_RECORDING_DIRECTIVE_TEXT_H_
#define TIDEMARK_HARNESS_RECORDING_DIRECTIVE_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "common/json/json.h"

namespace tidemark::recording {

inline std::string QuoteJson(std::string_view text) {
  std::string quoted;
  json::AppendQuoted(text, &quoted);
  return quoted;
}

template <typename Texts>
std::string ToJsonList(const Texts& texts) {
  std::string items;
  for (const std::string& text : texts) {
    ConcatTo(&items, items.empty() ? "" : ", ", QuoteJson(text));
  }
  return Concat("[", items, "]");
}

inline std::string AdvanceLine(int64_t ms) { return Concat(R"({"advance_ms": )", ms, "}"); }
inline std::string NoteLine(std::string_view text) {
  return Concat(R"({"note": )", QuoteJson(text), "}");
}

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_DIRECTIVE_TEXT_H_
