#include "tests/crash/durable_terms.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "cluster/envelope.h"
#include "common/base/concat.h"

namespace tidemark::crash {
namespace {

// A pre-vote is not a durable message, and it names a term that does not exist yet.
bool IsDurableMessage(const cluster::Envelope& message) {
  const std::string_view type = message.type();
  if (type == "append_reply") return true;
  return (type == "request_vote" || type == "vote") && !message.body.contains("\"pre_vote\"");
}

}  // namespace

absl::Status DurableTerms::CheckMessage(const cluster::OutputLine& message) {
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(message.text);
  if (!envelope || !IsDurableMessage(*envelope)) return absl::OkStatus();
  const int64_t term = envelope->IntegerField("term").value_or(0);
  int64_t& promised_term = promised_terms_[message.node];
  if (term < promised_term) {
    return absl::DataLossError(Concat(message.node, " has promised term ", promised_term,
                                      " but now sends term ", term, ": ", message.text));
  }
  promised_term = std::max(promised_term, term);
  return absl::OkStatus();
}

}  // namespace tidemark::crash
