// Explains why a line that a node has printed is not a message.
#ifndef TIDEMARK_CLUSTER_BAD_LINE_H_
#define TIDEMARK_CLUSTER_BAD_LINE_H_

#include <string>
#include <string_view>

namespace tidemark::cluster {

// Returns a one-line explanation that is safe to print. If `line` is not JSON, the explanation has
// the parser's error, the text around the error, and the likely cause. Returns "" if `line` is a
// valid message.
std::string InvalidMessageReason(std::string_view line);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_BAD_LINE_H_
