#include "verification/simulation/checks/blame.h"

#include <string_view>

#include "common/base/concat.h"
#include "node/server/reads/read_requirements.h"

namespace tidemark::simulation {
namespace {

constexpr const char* kAnyUpstream = "the upstream";
constexpr const char* kReadIndexSubject = "a read index";

std::string SubjectOf(const server::Query& query) {
  const auto* const get = std::get_if<server::KeyRead>(&query);
  if (get != nullptr) return Concat("a read of ", *get->key);
  return server::WatchIn(query) != nullptr ? "a poll" : "a scan";
}

std::string SubjectOf(const protocol::RequestBody& body) {
  if (const std::optional<server::Read> read = server::ReadIn(body)) return SubjectOf(read->query);
  return std::holds_alternative<protocol::WriteRequest>(body) ? "a write" : "a request";
}

bool NeedsReadIndex(const protocol::ClientRequest& request) {
  const std::optional<server::Read> read = server::ReadIn(request.body);
  return request.seen_index || std::holds_alternative<protocol::BackupRequest>(request.body) ||
         (read && read->demand.bounds->max_staleness == Duration());
}

// Returns an empty text if `self` blames nobody. A replica also passes on the errors of others.
std::string BlamedBy(const std::string& self, const protocol::Error& error) {
  const auto says = [&](std::string_view who) {
    return error.text.starts_with(Concat(self, ": ", who, " did not answer"));
  };
  if (says(kAnyUpstream)) return kAnyUpstream;
  return says(Concat("the leader, ", error.leader, ",")) ? error.leader : "";
}

}  // namespace

void BlameCheck::Arrived(const protocol::ClientRequest& request) {
  if (std::holds_alternative<protocol::FeedRequest>(request.body)) return;
  Open& open = open_[request.from];
  if (open.copies == 0) open = {++arrivals_, SubjectOf(request.body), NeedsReadIndex(request)};
  ++open.copies;
}

// A forwarded write does not count, because no error may say that nothing was done about that
// write.
void BlameCheck::SentToPeer(const server::PeerMessage& message) {
  const auto* const peer_request = std::get_if<server::PeerRequest>(&message.body);
  if (peer_request == nullptr) return;
  if (const auto* const read = std::get_if<server::ForwardRead>(&peer_request->ask)) {
    sent_[{message.header.to.id, SubjectOf(server::QueryIn(*read))}] = arrivals_;
  } else if (std::holds_alternative<server::ReadIndexRequest>(peer_request->ask)) {
    sent_[{message.header.to.id, kReadIndexSubject}] = arrivals_;
  }
}

void BlameCheck::SentUpstream(const protocol::ClientRequest& request) {
  if (request.hops > 0) sent_[{kAnyUpstream, SubjectOf(request.body)}] = arrivals_;
}

bool BlameCheck::WasSent(const Open& open, const std::string& to,
                         const std::string& subject) const {
  const auto last = sent_.find({to, subject});
  return last != sent_.end() && last->second >= open.number;
}

std::optional<check::Violation> BlameCheck::Replied(const std::string& self,
                                                    const protocol::Reply& reply) {
  const auto found = open_.find(reply.to);
  if (found == open_.end()) return std::nullopt;
  const Open open = found->second;
  if (--found->second.copies == 0) open_.erase(found);
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error == nullptr) return std::nullopt;
  const std::string blamed = BlamedBy(self, *error);
  if (blamed.empty() || WasSent(open, blamed, open.subject) ||
      (open.needs_read_index && WasSent(open, blamed, kReadIndexSubject))) {
    return std::nullopt;
  }
  return check::Violation{"true causes", Concat(self, " never sent ", open.subject, " to ", blamed,
                                                ", but says: ", error->text)};
}

}  // namespace tidemark::simulation
