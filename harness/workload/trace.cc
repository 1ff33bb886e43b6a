#include "harness/workload/trace.h"

#include <optional>

#include "cluster/envelope.h"
#include "common/text/one_line.h"

namespace tidemark::workload {

void Trace::Add(Time sent_at, Time arrived_at, std::string_view line) {
  constexpr size_t kMaxMessages = 50'000;
  constexpr size_t kMaxBodyBytes = 600;
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  if (!message) return;
  messages_.push_back({sent_at, arrived_at, message->src, message->dest,
                       OneLine(message->type(), 60), OneLine(message->body, kMaxBodyBytes)});
  if (messages_.size() <= kMaxMessages) return;
  messages_.pop_front();
  has_all_messages_ = false;
}

}  // namespace tidemark::workload
