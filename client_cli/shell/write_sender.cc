#include "client_cli/shell/write_sender.h"

#include <cstddef>
#include <optional>
#include <string>

namespace tidemark::cli {

bool WriteSender::Send(const client::WriteRequest& request) {
  const std::optional<size_t> opens_at = finder_.WhereToOpen(sender_.InUse());
  const ExitStatus status = delivery_->Deliver(std::string(typed_), request, sender_.Endpoints(),
                                               sender_.IsRouted(), opens_at);
  replies_->out()->RaiseExitStatus(status);
  if (status != kOk) return false;
  replies_->out()->NoteChange();
  replies_->HintAtSemicolon();
  return true;
}

}  // namespace tidemark::cli
