// A message to the operator of a node.
#ifndef TIDEMARK_NODE_LOGGING_NOTICE_H_
#define TIDEMARK_NODE_LOGGING_NOTICE_H_

#include <string>

namespace tidemark::logging {

enum class Level { kDebug, kInfo, kWarning, kError };

struct Notice {
  Level level = Level::kInfo;
  std::string text;  // one line: what happened, to what, and what can be done
  // The topic whose state this notice reports, such as "leader", or empty. The notice supersedes
  // earlier ones on the same topic.
  std::string subject;
  bool is_recurring = false;  // the notice is repeated while its state lasts
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_NOTICE_H_
