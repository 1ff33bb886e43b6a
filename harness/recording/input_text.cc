#include "harness/recording/input_text.h"

#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/recorder/output_codec.h"
#include "node/wire/peer/peer_codec.h"
#include "protocol/request_codec.h"

namespace tidemark::recording {
namespace {

std::string NameOf(const raft::Snapshot& snapshot) {
  return Concat("the snapshot up to entry ", snapshot.last_included.index.value());
}

}  // namespace

std::string InputText(const NodeId& node, const server::Input& input) {
  return std::visit(
      Overloaded{
          [&](protocol::ClientRequest request) {
            request.from.client = recorder::ClientText(request.from.client);
            return protocol::RequestLine(node, request);
          },
          [](const server::PeerMessage& message) {
            std::string line;
            wire::AppendPeerMessage(message, &line);
            return line;
          },
          [](const server::PeerConnected& connected) {
            return Concat(connected.peer.node.id, " is connected");
          },
          [](const server::PeerDisconnected& ended) {
            return Concat(ended.peer, " is no longer connected");
          },
          [](const server::DeadlinePassed&) { return std::string("its deadline has passed"); },
          [](const server::Persisted& persisted) {
            return Concat("its records are on disk up to number ", persisted.sequence);
          },
          [](const server::FreeSpace& free_space) {
            return Concat("its disk has room for ", free_space.bytes, " bytes",
                          free_space.full ? ", and is full" : "");
          },
          [](const server::SliceAccepted&) {
            return std::string("the slice of its snapshot is written");
          },
          [](const server::SnapshotTaken& taken) {
            return taken.snapshot ? Concat(NameOf(*taken.snapshot), " is on disk")
                                  : std::string("its disk had no room for the snapshot");
          },
          [](const server::SnapshotBytes& read) {
            return Concat("its disk has read bytes ", read.chunk.offset, " to ", read.chunk.end(),
                          " of ", NameOf(read.chunk.snapshot));
          },
          [](const server::LogEntries& found) {
            return Concat("its disk has read ", found.entries.size(), " entries after entry ",
                          found.read.prev.index.value());
          },
          [](const server::ChunkWritten& written) {
            return Concat(NameOf(written.snapshot), " is written up to byte ", written.end,
                          written.had_space ? "" : ": there was no room");
          },
          [](const server::SnapshotReceived& installed) {
            return Concat(
                NameOf(installed.snapshot),
                installed.problem.empty() ? " is installed" : " is damaged: ", installed.problem);
          },
          [](const server::TransferLeadership& transfer) {
            return Concat("it is to hand over its leadership",
                          transfer.to.empty() ? "" : Concat(" to ", transfer.to));
          },
          [](const server::ClientLeft&) {
            return std::string("a client has closed its connection");
          },
          [](const server::SnapshotStored& stored) {
            return Concat(NameOf(stored.snapshot), " is stored, and does not fit into memory");
          },
          [](const server::Backpressure& pressure) {
            return std::string(pressure.on ? "writes must wait for its snapshot" : "writes go on");
          },
          [](const server::HistorySize& size) {
            return Concat("it may keep ", size.bytes, " bytes of changes");
          },
          [](const server::Fenced& fenced) {
            return std::string(fenced.reason.empty() ? "it is no longer fenced" : "it is fenced");
          },
          [](const server::Draining&) {
            return std::string("it is going to stop, and lets no request wait for a change");
          },
          [](const server::Stopping&) {
            return std::string("it is about to stop, and answers all open requests");
          }},
      input);
}

absl::Status AtStep(const std::string& path, uint64_t step, const absl::Status& error) {
  return absl::Status(error.code(),
                      Concat(path, ", step ", step, ": ", std::string(error.message())));
}

}  // namespace tidemark::recording
