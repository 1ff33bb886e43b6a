// Helpers that format transcript directives as JSON, without a trailing newline.
#ifndef TIDEMARK_HARNESS_RECORDING_DIRECTIVE_TEXT_H_
#define TIDEMARK_HARNESS_RECORDING_DIRECTIVE_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "common/json/json.h"

namespace tidemark::recording {

inline std::string JsonText(std::string_view text) {
  std::string quoted;
  json::AppendQuoted(text, &quoted);
  return quoted;
}

template <typename Texts>
std::string ListOf(const Texts& texts) {
  std::string items;
  for (const std::string& text : texts) ConcatTo(&items, items.empty() ? "" : ", ", JsonText(text));
  return Concat("[", items, "]");
}

inline std::string AdvanceLine(int64_t ms) { return Concat(R"({"advance_ms": )", ms, "}"); }
inline std::string NoteLine(std::string_view text) {
  return Concat(R"({"note": )", JsonText(text), "}");
}

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_DIRECTIVE_TEXT_H_
