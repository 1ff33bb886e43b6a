// Implements GET /v1/backup. The next chunk is read from disk only when the connection is not
// congested.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "node/net/http/problem.h"
#include "node/net/http/store.h"
#include "node/net/http/translation.h"
#include "protocol/backup_download.h"
#include "protocol/session_text.h"

namespace tidemark::http {
namespace {

using Pieces = std::shared_ptr<protocol::BackupPieces>;

void AskForPiece(const Pieces& pieces, protocol::ClientRequest&& request, Exchange* exchange);

void SendPiece(const Pieces& pieces, const protocol::BackupOk& piece, Exchange* exchange) {
  const absl::StatusOr<std::string> bytes = pieces->Take(piece);
  if (!bytes.ok()) {
    return exchange->Fail(ProblemOf({.code = protocol::ErrorCode::kUnavailable,
                                     .text = std::string(bytes.status().message())}));
  }
  if (!exchange->in_body()) {
    std::string covers;
    protocol::AppendSessionText(piece.covers, &covers);
    ConcatTo(exchange->headers(), "Tidemark-Index: ", piece.covers.index,
             "\r\nTidemark-Session: ", covers, "\r\n");
    if (!exchange->BeginBody("application/octet-stream", piece.bytes)) return;
  }
  exchange->Write(*bytes);
  if (pieces->complete()) return exchange->EndBody();
  exchange->WhenSent(
      [pieces](Exchange* again) { AskForPiece(pieces, {.body = pieces->request()}, again); });
}

void AskForPiece(const Pieces& pieces, protocol::ClientRequest&& request, Exchange* exchange) {
  exchange->Ask(std::move(request), [pieces](protocol::Reply&& reply, Exchange* again) {
    if (auto* const error = std::get_if<protocol::Error>(&reply.body)) {
      return again->Fail(ProblemOf(std::move(*error)));
    }
    SendPiece(pieces, std::get<protocol::BackupOk>(reply.body), again);
  });
}

}  // namespace

void GetBackup(Exchange* exchange) {
  std::optional<protocol::ClientRequest> first = Translate(exchange, "backup", {});
  if (!first) return;
  exchange->MayWaitLong();
  AskForPiece(std::make_shared<protocol::BackupPieces>(), *std::move(first), exchange);
}

}  // namespace tidemark::http
