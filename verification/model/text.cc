// Describes the model's steps in words.
#include "verification/model/reads.h"

namespace tidemark::model {
namespace {

std::string NodeName(size_t n) { return "n" + std::to_string(n + 1); }

std::string TextOf(const Message& message) {
  const std::string link = NodeName(message.from) + "→" + NodeName(message.to);
  const std::string details = " term " + std::to_string(message.term) + ", round " +
                              std::to_string(message.round) + " of boot " +
                              std::to_string(message.boot_id);
  if (message.kind != Message::kReply) {
    return (message.kind == Message::kEntries ? "entries " : "heartbeat ") + link + details + ", " +
           std::to_string(message.log.size) + " entries, commit " +
           std::to_string(message.commit_index);
  }
  return "answer " + link + " to" + details + ", own term " + std::to_string(message.replier_term);
}

}  // namespace

std::string TextOf(const ModelState& before, const Step& step) {
  switch (step.kind) {
    case Step::kElect:
      return NodeName(step.subject) + " is elected by " + NodeName(step.voter);
    case Step::kHeartbeat:
      return NodeName(step.subject) + " sends a heartbeat";
    case Step::kWrite:
      return NodeName(step.subject) + " gets the write";
    case Step::kAsk:
      return NodeName(step.subject) + " gets the question";
    case Step::kSendQuestion:
      return NodeName(step.subject) + " sends the question";
    case Step::kRestart:
      return NodeName(step.subject) + " restarts";
    case Step::kDeliver:
      return "deliver " + TextOf(before.in_flight[step.subject]);
  }
  return "";
}

}  // namespace tidemark::model
