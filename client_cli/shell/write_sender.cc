#include "client_cli/shell/write_sender.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace tidemark::cli {

bool WriteSender::Send(const client::WriteRequest& request) {
  const std::optional<size_t> opens_at = finder_.WhereToOpen(sender_.InUse());
  Delivery::RunCall run;
  if (std::holds_alternative<client::ChangeMember>(request)) {
    run = [this](client::Call call) { return sender_.CallAtMember(std::move(call)); };
  }
  const ExitStatus status = delivery_->Deliver(std::string(typed_), request, sender_.Endpoints(),
                                               sender_.IsRouted(), opens_at, run);
  replies_->out()->RaiseExitStatus(status);
  if (status != kOk) return false;
  replies_->out()->NoteChange();
  return true;
}

}  // namespace tidemark::cli
