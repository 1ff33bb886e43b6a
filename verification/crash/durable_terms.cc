#include "verification/crash/durable_terms.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "cluster/envelope.h"

namespace tidemark::crash {
namespace {

// A pre-vote is not a durable message, and it names a term that does not exist yet.
bool IsDurableMessage(const cluster::Envelope& message) {
  const std::string_view type = message.type();
  if (type == "append_reply") return true;
  return (type == "request_vote" || type == "vote") &&
         message.body.find("\"pre_vote\"") == std::string_view::npos;
}

}  // namespace

absl::Status DurableTerms::See(const cluster::Line& message) {
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(message.text);
  if (!envelope || !IsDurableMessage(*envelope)) return absl::OkStatus();
  const int64_t term = envelope->Integer("term").value_or(0);
  int64_t& promised = durable_[message.node];
  if (term < promised) {
    return absl::DataLossError(absl::StrCat(message.node, " has promised term ", promised,
                                            " but now sends term ", term, ": ", message.text));
  }
  promised = std::max(promised, term);
  return absl::OkStatus();
}

}  // namespace tidemark::crash
