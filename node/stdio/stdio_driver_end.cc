// How the driver finishes what is pending: after the start, before it answers a read, and at the
// end of the input.
#include <cerrno>
#include <cstring>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "node/stdio/stdio_driver.h"

namespace tidemark::stdio {

// Finishes everything that came before the end, even if reading has failed. `state` must not be
// kOpen.
host::ExitStatus StdioDriver::EndOfInput(LineReader::State state) {
  TM_ASSERT(state != LineReader::State::kOpen);
  const int why = errno;
  StepPending();
  FinishAll();
  // Those who wait for a change have seen all writes by now, and are told how far the log has come.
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

// If the directory is of an older release, all members are taken to have been started with this
// program. No hellos say so on stdin. A node that is alone raises the level before its first
// request.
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
  while (!stopped_ && Alone() && node_->disk_busy()) AwaitDisk();
}

void StdioDriver::FinishWrites() {
  const bool open = write_pending_ || node_->server().open_requests().writes > 0;
  if (!open || !Alone()) return;
  if (write_pending_) StepPending();
  while (!stopped_ && WritesGoOn()) AwaitDisk();
}

// Whether the open writes of a node that is alone can still make progress. If it leads, they are in
// its log, or wait for an id or for disk space: the disk completes them, or they time out. If it
// does not lead yet, the disk is busy writing its vote. A change that waits for other nodes is not
// among them: the messages of these come on stdin, which nobody reads meanwhile.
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
