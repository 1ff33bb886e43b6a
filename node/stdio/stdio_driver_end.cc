// The StdioDriver methods that wait for pending work: after startup, before a read, and at the end
// of the input.
#include <cerrno>
#include <cstring>
#include <string>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/stdio/stdio_driver.h"

namespace tidemark::stdio {

// Finishes the requests read so far, even after a read error. `state` must not be kOpen.
host::ExitStatus StdioDriver::OnEndOfInput(LineReader::InputState state) {
  TM_ASSERT(state != LineReader::InputState::kOpen);
  const int read_errno = errno;
  StepPendingInputs();
  FinishAllRequests();
  // All writes are finished, so end the long polls: each one returns the current log position.
  if (node_ != nullptr && node_->server().pending_requests().watches > 0) {
    pending_inputs_.emplace_back(server::NodeDraining{});
    StepPendingInputs();
    is_draining_ = true;
    FinishAllRequests();
  }
  if (!exit_status_) ReportUnanswered();
  if (exit_status_ || state == LineReader::InputState::kEnded) {
    return exit_status_.value_or(host::kExitOk);
  }
  Log(logging::Level::kError,
      Concat("stdin cannot be read: ", std::strerror(read_errno),
             "; the node stops. It reads requests from a pipe, a file or a terminal"));
  return host::kExitStdinFailed;
}

bool StdioDriver::IsSoleVoter() const { return node_->server().raft().is_sole_voter(); }

// Lets a cluster with data from an older release raise its feature level (protocol version). stdin
// has no handshake, so assume that all members run this release.
void StdioDriver::AllowLevelUpgrade() {
  const raft::Raft& raft = node_->server().raft();
  const raft::FeatureLevel newest_level = options_.server.raft.newest_level;
  const raft::Configuration* configuration = raft.log().configuration();
  if (configuration == nullptr || configuration->level >= newest_level) return;
  for (const raft::ConfiguredMember& member : configuration->members) {
    if (member.node.id == raft.self().id) continue;
    pending_inputs_.emplace_back(server::PeerConnected{
        {member.node, member.peer_address, member.client_address, newest_level}});
  }
  StepPendingInputs();
}

void StdioDriver::FinishWrites() {
  const bool has_pending = has_pending_write_ || node_->server().pending_requests().writes > 0;
  if (!has_pending || !IsSoleVoter()) return;
  if (has_pending_write_) StepPendingInputs();
  while (!exit_status_ && CanWritesProgress()) AwaitDisk();
}

// Returns whether it is worth waiting for the pending writes of a single-node cluster. That is so
// while the disk is busy, or while the node leads and a real clock can time the writes out.
// Membership changes that wait for other nodes do not count, because stdin is not read meanwhile.
bool StdioDriver::CanWritesProgress() const {
  if (node_->server().pending_requests().writes == 0 || !IsSoleVoter()) return false;
  return node_->is_disk_busy() ||
         (node_->server().raft().is_leader() && !options_.gateway.virtual_clock);
}

void StdioDriver::FinishAllRequests() {
  const bool has_real_clock = !options_.gateway.virtual_clock;
  while (!exit_status_ && node_ != nullptr) {
    const server::PendingRequestCounts requests = node_->server().pending_requests();
    const bool has_pending = (is_draining_ ? requests.total() : requests.limited_total()) > 0;
    if (!node_->is_disk_busy() && !(has_pending && has_real_clock && IsSoleVoter())) return;
    AwaitDisk();
  }
}

void StdioDriver::ReportUnanswered() {
  if (node_ == nullptr) return;
  const server::PendingRequestCounts pending = node_->server().pending_requests();
  if (pending.total() == 0) return;
  const char* awaited = IsSoleVoter() ? "an `advance` of the virtual clock"
                                      : "other nodes, whose messages would come on stdin";
  std::string counts_text;
  const auto append_count = [&counts_text](size_t count, const char* noun) {
    if (count == 0) return;
    ConcatTo(&counts_text, counts_text.empty() ? "" : ", ", count, " ", noun,
             count == 1 ? "" : "s");
  };
  append_count(pending.writes, "write");
  append_count(pending.linearizable_reads, "linearizable read");
  append_count(pending.ryw_reads, "ryw_read");
  append_count(pending.watches, "long poll");
  append_count(pending.member_changes, "membership change");
  append_count(pending.transfers + pending.other_requests + pending.feeds, "other request");
  const bool is_single_request = pending.total() == 1;
  const bool write_may_take_effect =
      pending.writes > 0 && node_->server().raft().log().configuration() != nullptr;
  Log(logging::Level::kWarning,
      Concat(node_->server().node_id(), ": stdin has ended, and ", pending.total(),
             is_single_request ? " request is" : " requests are", " left unanswered (", counts_text,
             "): ", is_single_request ? "it waits" : "they wait", " for ", awaited,
             write_may_take_effect ? ". An unanswered write may still take effect" : "",
             TakeAdviceToRunAlone()));
}

}  // namespace tidemark::stdio
