#include "verification/simulation/checks/blame.h"

#include <string_view>

#include "common/base/concat.h"
#include "node/server/reads/read_requirements.h"

namespace tidemark::simulation {
namespace {

constexpr const char* kAnyUpstream = "the upstream";
constexpr const char* kReadIndexSubject = "a read index";

std::string SubjectOf(const server::Query& query) {
  const auto* const key_read = std::get_if<server::KeyRead>(&query);
  if (key_read != nullptr) return Concat("a read of ", *key_read->key);
  return server::WatchIn(query) != nullptr ? "a poll" : "a scan";
}

std::string SubjectOf(const protocol::RequestBody& body) {
  if (const std::optional<server::Read> read = server::ReadIn(body)) return SubjectOf(read->query);
  return std::holds_alternative<protocol::WriteRequest>(body) ? "a write" : "a request";
}

bool NeedsReadIndex(const protocol::ClientRequest& request) {
  const std::optional<server::Read> read = server::ReadIn(request.body);
  return request.seen_index || std::holds_alternative<protocol::BackupRequest>(request.body) ||
         (read && read->requirements.bounds->max_staleness == Duration());
}

// Returns an empty text if `process_name` blames nobody. A replica also passes on the errors of
// others.
std::string BlamedProcess(const std::string& process_name, const protocol::Error& error) {
  const auto blames = [&](std::string_view process) {
    return error.text.starts_with(Concat(process_name, ": ", process, " did not answer"));
  };
  if (blames(kAnyUpstream)) return kAnyUpstream;
  return blames(Concat("the leader, ", error.leader, ",")) ? error.leader : "";
}

}  // namespace

void BlameCheck::OnRequestArrived(const protocol::ClientRequest& request) {
  if (std::holds_alternative<protocol::FeedRequest>(request.body)) return;
  PendingRequest& pending = pending_[request.from];
  if (pending.copy_count == 0) {
    pending = {++arrival_count_, SubjectOf(request.body), NeedsReadIndex(request)};
  }
  ++pending.copy_count;
}

// A forwarded write does not count, because no error may say that nothing was done about that
// write.
void BlameCheck::OnSentToPeer(const server::PeerMessage& message) {
  const auto* const peer_request = std::get_if<server::PeerRequest>(&message.body);
  if (peer_request == nullptr) return;
  if (const auto* const read = std::get_if<server::ForwardRead>(&peer_request->body)) {
    arrival_count_at_last_send_[{message.header.to.id, SubjectOf(server::QueryIn(*read))}] =
        arrival_count_;
  } else if (std::holds_alternative<server::ReadIndexRequest>(peer_request->body)) {
    arrival_count_at_last_send_[{message.header.to.id, kReadIndexSubject}] = arrival_count_;
  }
}

void BlameCheck::OnSentUpstream(const protocol::ClientRequest& request) {
  if (request.replica_hops > 0) {
    arrival_count_at_last_send_[{kAnyUpstream, SubjectOf(request.body)}] = arrival_count_;
  }
}

bool BlameCheck::WasSent(const PendingRequest& pending, const std::string& to,
                         const std::string& subject) const {
  const auto last_send = arrival_count_at_last_send_.find({to, subject});
  return last_send != arrival_count_at_last_send_.end() &&
         last_send->second >= pending.arrival_number;
}

std::optional<check::Violation> BlameCheck::CheckReply(const std::string& process_name,
                                                       const protocol::Reply& reply) {
  const auto it = pending_.find(reply.to);
  if (it == pending_.end()) return std::nullopt;
  const PendingRequest pending = it->second;
  if (--it->second.copy_count == 0) pending_.erase(it);
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error == nullptr) return std::nullopt;
  const std::string blamed_process = BlamedProcess(process_name, *error);
  if (blamed_process.empty() || WasSent(pending, blamed_process, pending.subject) ||
      (pending.needs_read_index && WasSent(pending, blamed_process, kReadIndexSubject))) {
    return std::nullopt;
  }
  return check::Violation{
      "true causes", Concat(process_name, " never sent ", pending.subject, " to ", blamed_process,
                            ", but says: ", error->text)};
}

}  // namespace tidemark::simulation
