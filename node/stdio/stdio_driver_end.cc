// The StdioDriver methods that wait for pending work: after startup, before a read, and at the end
// of the input.
#include <cerrno>
#include <cstring>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "node/stdio/stdio_driver.h"

namespace tidemark::stdio {

// Finishes the requests read so far, even after a read error. `state` must not be kOpen.
host::ExitStatus StdioDriver::EndOfInput(LineReader::State state) {
  TM_ASSERT(state != LineReader::State::kOpen);
  const int why = errno;
  StepPending();
  FinishAll();
  // All writes are finished, so end the long polls: each one returns the current log position.
  if (node_ != nullptr && node_->server().open_requests().watches > 0) {
    pending_.emplace_back(server::Draining{});
    StepPending();
    drained_ = true;
    FinishAll();
  }
  if (!stopped_) ReportUnanswered();
  if (stopped_ || state == LineReader::State::kEnded) return stopped_.value_or(host::kExitOk);
  Log(logging::Level::kError,
      absl::StrCat("stdin cannot be read: ", std::strerror(why),
                   "; the node stops. It reads requests from a pipe, a file or a terminal"));
  return host::kExitInput;
}

bool StdioDriver::Alone() const { return node_->server().raft().alone(); }

// Lets a cluster with data from an older release raise its feature level (protocol version). stdin
// has no handshake, so assume that all members run this release.
void StdioDriver::LetLevelRise() {
  const raft::Raft& raft = node_->server().raft();
  const raft::Level newest = options_.server.raft.newest_level;
  const raft::Configuration* configuration = raft.log().configuration();
  if (configuration == nullptr || configuration->level >= newest) return;
  for (const raft::ConfiguredMember& member : configuration->members) {
    if (member.node.id == raft.self().id) continue;
    pending_.emplace_back(
        server::PeerConnected{{member.node, member.peer_address, member.client_address, newest}});
  }
  StepPending();
}

void StdioDriver::FinishWrites() {
  const bool open = write_pending_ || node_->server().open_requests().writes > 0;
  if (!open || !Alone()) return;
  if (write_pending_) StepPending();
  while (!stopped_ && WritesGoOn()) AwaitDisk();
}

// Returns whether it is worth waiting for the open writes of a single-node cluster. That is so
// while the disk is busy, or while the node leads and a real clock can time the writes out.
// Membership changes that wait for other nodes do not count, because stdin is not read meanwhile.
bool StdioDriver::WritesGoOn() const {
  if (node_->server().open_requests().writes == 0 || !Alone()) return false;
  return node_->disk_busy() || (node_->server().raft().leads() && !options_.gateway.virtual_clock);
}

void StdioDriver::FinishAll() {
  const bool passes = !options_.gateway.virtual_clock;
  while (!stopped_ && node_ != nullptr) {
    const server::OpenRequests requests = node_->server().open_requests();
    const bool open = (drained_ ? requests.all() : requests.limited()) > 0;
    if (!node_->disk_busy() && !(open && passes && Alone())) return;
    AwaitDisk();
  }
}

void StdioDriver::ReportUnanswered() {
  if (node_ == nullptr) return;
  const server::OpenRequests open = node_->server().open_requests();
  if (open.all() == 0) return;
  const char* why = Alone() ? "an `advance` of the virtual clock"
                            : "other nodes, whose messages would come on stdin";
  std::string kinds;
  const auto add = [&kinds](size_t count, const char* noun) {
    if (count == 0) return;
    absl::StrAppend(&kinds, kinds.empty() ? "" : ", ", count, " ", noun, count == 1 ? "" : "s");
  };
  add(open.writes, "write");
  add(open.reads, "linearizable read");
  add(open.ryw_reads, "ryw_read");
  add(open.watches, "long poll");
  add(open.changes, "membership change");
  add(open.transfers + open.others + open.feeds, "other request");
  const bool is_one = open.all() == 1;
  const bool may_happen =
      open.writes > 0 && node_->server().raft().log().configuration() != nullptr;
  Log(logging::Level::kWarning,
      absl::StrCat(node_->server().node_id(), ": stdin has ended, and ", open.all(),
                   is_one ? " request is" : " requests are", " left unanswered (", kinds,
                   "): ", is_one ? "it waits" : "they wait", " for ", why,
                   may_happen ? ". An unanswered write may still take effect" : "",
                   TakeAdviceToRunAlone()));
}

}  // namespace tidemark::stdio
