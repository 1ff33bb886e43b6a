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

using Chunks = std::shared_ptr<protocol::BackupDownload>;

void RequestChunk(const Chunks& chunks, protocol::ClientRequest&& request, Exchange* exchange);

void SendChunk(const Chunks& chunks, const protocol::BackupOk& chunk, Exchange* exchange) {
  const absl::StatusOr<std::string> bytes = chunks->AcceptChunk(chunk);
  if (!bytes.ok()) {
    return exchange->Fail(ProblemOf({.code = protocol::ErrorCode::kUnavailable,
                                     .text = std::string(bytes.status().message())}));
  }
  if (!exchange->is_streaming_body()) {
    std::string last_position;
    protocol::AppendSessionText(chunk.last_position, &last_position);
    ConcatTo(exchange->headers(), "Tidemark-Index: ", chunk.last_position.index,
             "\r\nTidemark-Session: ", last_position, "\r\n");
    if (!exchange->BeginBody("application/octet-stream", chunk.file_bytes)) return;
  }
  exchange->Write(*bytes);
  if (chunks->is_complete()) return exchange->EndBody();
  exchange->WhenWritable([chunks](Exchange* resumed) {
    RequestChunk(chunks, {.body = chunks->next_request()}, resumed);
  });
}

void RequestChunk(const Chunks& chunks, protocol::ClientRequest&& request, Exchange* exchange) {
  exchange->Submit(std::move(request), [chunks](protocol::Reply&& reply, Exchange* resumed) {
    if (auto* const error = std::get_if<protocol::Error>(&reply.body)) {
      return resumed->Fail(ProblemOf(std::move(*error)));
    }
    SendChunk(chunks, std::get<protocol::BackupOk>(reply.body), resumed);
  });
}

}  // namespace

void GetBackup(Exchange* exchange) {
  std::optional<protocol::ClientRequest> first_request = TranslateRequest(exchange, "backup", {});
  if (!first_request) return;
  exchange->MarkLongRunning();
  RequestChunk(std::make_shared<protocol::BackupDownload>(), *std::move(first_request), exchange);
}

}  // namespace tidemark::http
