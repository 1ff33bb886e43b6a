#include "cluster/bad_line.h"

#include <algorithm>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"

namespace tidemark::cluster {
namespace {

constexpr std::string_view kOnlyMessagesAdvice =
    "a node may print only messages, and logs on stderr";

// Returns the text around `offset`. Quoting only the start of a long line could miss the error.
std::string TextAround(std::string_view line, size_t offset) {
  constexpr size_t kContextBytes = 40;
  const size_t begin = BoundaryAtOrBefore(line, offset - std::min(offset, kContextBytes));
  return Concat(begin > 0 ? "..." : "",
                OneLine(line.substr(begin), offset - begin + kContextBytes));
}

bool HasSeveralMessages(std::string_view line) {
  constexpr std::string_view kDestField = R"("dest")";
  return line.find(kDestField) != line.rfind(kDestField);
}

}  // namespace

std::string InvalidMessageReason(std::string_view line) {
  json::ParseError error;
  if (json::ParseJson(line, json::kNestedLimits, &error).ok()) {
    if (ParseEnvelope(line)) return "";
    return Concat("a message is a JSON object with the strings src and dest and the object body: ",
                  kOnlyMessagesAdvice);
  }
  // Detect two messages printed on one line. The first two conditions exclude a log line that
  // quotes messages, and a message with another nested inside.
  const bool has_joined_messages =
      line.starts_with('{') && !ParseEnvelope(line) && HasSeveralMessages(line);
  return Concat("this is not JSON (", OneLine(error.what), " at byte ", error.offset, ", near `",
                TextAround(line, error.offset), "`): ",
                has_joined_messages
                    ? "two messages seem to be on one line. If several threads print, each must "
                      "hold a lock while it prints a message and its newline"
                    : kOnlyMessagesAdvice);
}

}  // namespace tidemark::cluster
