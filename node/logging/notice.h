// A message to the operator of a node.
#ifndef TIDEMARK_NODE_LOGGING_NOTICE_H_
#define TIDEMARK_NODE_LOGGING_NOTICE_H_

#include <string>

namespace tidemark::logging {

enum class Level { kDebug, kInfo, kWarning, kError };

struct Notice {
  Level level = Level::kInfo;
  std::string text;  // one line: what happened, to what, and what can be done
  // If it reports a state: of what, such as "leader". It outdates all earlier notices about that.
  std::string subject;
  bool recurs = false;  // it is given again and again while that state lasts
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_NOTICE_H_
