#include "harness/workload/trace.h"

#include <optional>

#include "cluster/envelope.h"
#include "common/text/one_line.h"

namespace tidemark::workload {

void Trace::Add(Time sent, Time arrived, std::string_view line) {
  constexpr size_t kMaxMessages = 50'000;
  constexpr size_t kMaxBody = 600;
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  if (!message) return;
  messages_.push_back({sent, arrived, message->src, message->dest, OneLine(message->type(), 60),
                       OneLine(message->body, kMaxBody)});
  if (messages_.size() <= kMaxMessages) return;
  messages_.pop_front();
  has_all_messages_ = false;
}

}  // namespace tidemark::workload
