// What happened to the messages and the nodes of a run, for its page and its verdict.
#ifndef TIDEMARK_HARNESS_WORKLOAD_TRACE_H_
#define TIDEMARK_HARNESS_WORKLOAD_TRACE_H_

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "harness/workload/workload.h"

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
  struct FaultPeriod {
    Fault fault;
    Time from;
    Time to;           // Never: it lasts
    std::string node;  // empty: it is about several
    std::string text;
    // The lines of a transcript that begin and end it; only for random faults.
    std::string begin_lines = {};
    std::string end_lines = {};
  };

  // Keeps only the beginning of a long message, and of too many messages the latest.
  void Add(Time sent, Time arrived, std::string_view line);

  void Begin(Fault fault, Time now, std::string node, std::string text,
             std::string begin_lines = "", std::string end_lines = "");
  // Ends the spells of this kind whose text contains `words`.
  void End(Fault fault, Time now, std::string_view words = "");
  // Returns the spells that touch this span of time.
  std::vector<const FaultPeriod*> During(Time from, Time to) const;

  const std::deque<Message>& messages() const { return messages_; }
  bool has_all_messages() const { return has_all_messages_; }
  const std::vector<FaultPeriod>& spells() const { return spells_; }

 private:
  std::deque<Message> messages_;
  bool has_all_messages_ = true;
  std::vector<FaultPeriod> spells_;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRACE_H_
