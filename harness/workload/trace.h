// What happened to the messages of a run, for its page and its verdict.
#ifndef TIDEMARK_HARNESS_WORKLOAD_TRACE_H_
#define TIDEMARK_HARNESS_WORKLOAD_TRACE_H_

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "common/base/time.h"

namespace tidemark::workload {

class Trace {
 public:
  struct Message {
    Time sent;
    Time arrived;  // Never: it was lost
    std::string from;
    std::string to;
    std::string type;
    std::string body;
  };

  // Keeps only the beginning of a long message, and of too many messages the latest.
  void Add(Time sent, Time arrived, std::string_view line);

  const std::deque<Message>& messages() const { return messages_; }
  bool has_all_messages() const { return has_all_messages_; }

 private:
  std::deque<Message> messages_;
  bool has_all_messages_ = true;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRACE_H_
