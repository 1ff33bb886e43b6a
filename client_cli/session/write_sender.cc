#include "client_cli/session/write_sender.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace tidemark::cli {

bool WriteSender::Send(const client::WriteRequest& request) {
  const std::optional<size_t> registration_endpoint =
      node_finder_.FindRegistrationEndpoint(sender_.CurrentEndpoint());
  WriteDelivery::CallRunner run_call;
  if (std::holds_alternative<client::ChangeMember>(request)) {
    run_call = [this](client::Call call) { return sender_.CallAtMember(std::move(call)); };
  }
  const ExitStatus status =
      delivery_->Deliver(std::string(command_text_), request, sender_.EndpointsInOrder(),
                         sender_.IsRouted(), registration_endpoint, run_call);
  const bool had_nothing_to_delete =
      std::holds_alternative<client::Delete>(request) && delivery_->was_key_missing();
  if (had_nothing_to_delete && reply_printer_->may_delete_missing_key()) return false;
  reply_printer_->out()->RaiseExitStatus(status);
  if (status != kOk) return false;
  reply_printer_->out()->MarkClusterChanged();
  return true;
}

}  // namespace tidemark::cli
