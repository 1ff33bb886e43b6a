#include "harness/workload/trace.h"

#include <optional>
#include <utility>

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

void Trace::Begin(Fault fault, Time now, std::string node, std::string text,
                  std::string begin_lines, std::string end_lines) {
  spells_.push_back({fault, now, Time::Never(), std::move(node), std::move(text),
                     std::move(begin_lines), std::move(end_lines)});
}

void Trace::End(Fault fault, Time now, std::string_view words) {
  for (FaultPeriod& spell : spells_) {
    const bool meant = spell.fault == fault && spell.text.find(words) != std::string::npos;
    if (meant && spell.to == Time::Never()) spell.to = now;
  }
}

std::vector<const Trace::FaultPeriod*> Trace::During(Time from, Time to) const {
  std::vector<const FaultPeriod*> found;
  for (const FaultPeriod& spell : spells_) {
    if (spell.from <= to && spell.to >= from) found.push_back(&spell);
  }
  return found;
}

}  // namespace tidemark::workload
