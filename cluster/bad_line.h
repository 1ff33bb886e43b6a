// Explains why a line that a node has printed is not a message.
#ifndef TIDEMARK_CLUSTER_BAD_LINE_H_
#define TIDEMARK_CLUSTER_BAD_LINE_H_

#include <string>
#include <string_view>

namespace tidemark::cluster {

// Returns one line that is safe to print: the parser's reason, the text around the fault, and the
// likely cause. Returns an empty text if the line is a message.
std::string WhyNoMessage(std::string_view line);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_BAD_LINE_H_
