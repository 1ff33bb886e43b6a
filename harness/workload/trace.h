// Records a run's messages and their delivery times, for the HTML report and the verdict.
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
    Time sent_at;
    Time arrived_at;  // Time::Never() if the message was lost
    std::string from;
    std::string to;
    std::string type;
    std::string body;
  };

  // Records a message. Truncates long bodies, and drops the oldest message when the trace is full.
  void Add(Time sent_at, Time arrived_at, std::string_view line);

  const std::deque<Message>& messages() const { return messages_; }
  bool has_all_messages() const { return has_all_messages_; }

 private:
  std::deque<Message> messages_;
  bool has_all_messages_ = true;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRACE_H_
