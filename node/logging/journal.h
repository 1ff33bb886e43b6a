// Priorities for systemd's journal, so that `journalctl -p warning` finds warnings and errors.
#ifndef TIDEMARK_NODE_LOGGING_JOURNAL_H_
#define TIDEMARK_NODE_LOGGING_JOURNAL_H_

#include <string>

#include "node/logging/notice.h"

namespace tidemark::logging {

// If `fd` is connected to the journal, returns `lines` with a prefix such as "<4>" on each line.
// The journal removes the prefix. Otherwise returns `lines` unchanged.
std::string WithJournalPriority(int fd, Level level, std::string lines);

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_JOURNAL_H_
