#include "harness/recording/input_text.h"

#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/recorder/output_codec.h"
#include "node/wire/peer/peer_codec.h"
#include "protocol/request_codec.h"

namespace tidemark::recording {
namespace {

std::string DescribeSnapshot(const raft::Snapshot& snapshot) {
  return Concat("the snapshot up to entry ", snapshot.last_included.index.value());
}

}  // namespace

std::string DescribeInput(const NodeId& node, const server::Input& input) {
  return std::visit(
      Overloaded{
          [&](protocol::ClientRequest request) {
            request.from.client = recorder::FormatClientName(request.from.client);
            return protocol::FormatRequestLine(node, request);
          },
          [](const server::PeerMessage& message) {
            std::string line;
            wire::AppendPeerMessage(message, &line);
            return line;
          },
          [](const server::PeerConnected& connected) {
            return Concat(connected.peer.node.id, " is connected");
          },
          [](const server::PeerDisconnected& disconnected) {
            return Concat(disconnected.peer, " is no longer connected");
          },
          [](const server::DeadlinePassed&) { return std::string("its deadline has passed"); },
          [](const server::BatchPersisted& persisted) {
            return Concat("its records are on disk up to number ", persisted.batch_number);
          },
          [](const server::FreeSpaceReport& free_space) {
            return Concat("its disk has room for ", free_space.bytes, " bytes",
                          free_space.is_full ? ", and is full" : "");
          },
          [](const server::SliceAccepted&) {
            return std::string("the slice of its snapshot is written");
          },
          [](const server::SnapshotTaken& taken) {
            return taken.snapshot ? Concat(DescribeSnapshot(*taken.snapshot), " is on disk")
                                  : std::string("its disk had no room for the snapshot");
          },
          [](const server::SnapshotChunkRead& read) {
            return Concat("its disk has read bytes ", read.chunk.offset, " to ",
                          read.chunk.end_offset(), " of ", DescribeSnapshot(read.chunk.snapshot));
          },
          [](const server::LogEntriesRead& log_read) {
            return Concat("its disk has read ", log_read.entries.size(), " entries after entry ",
                          log_read.read.prev.index.value());
          },
          [](const server::ChunkWritten& written) {
            return Concat(DescribeSnapshot(written.snapshot), " is written up to byte ",
                          written.end_offset, written.had_space ? "" : ": there was no room");
          },
          [](const server::SnapshotReceived& received) {
            return Concat(
                DescribeSnapshot(received.snapshot),
                received.problem.empty() ? " is installed" : " is damaged: ", received.problem);
          },
          [](const server::TransferLeadership& transfer) {
            return Concat("it is to hand over its leadership",
                          transfer.to.empty() ? "" : Concat(" to ", transfer.to));
          },
          [](const server::ClientLeft&) {
            return std::string("a client has closed its connection");
          },
          [](const server::SnapshotStored& stored) {
            return Concat(DescribeSnapshot(stored.snapshot),
                          " is stored, and does not fit into memory");
          },
          [](const server::Backpressure& pressure) {
            return std::string(pressure.is_on ? "writes must wait for its snapshot"
                                              : "writes go on");
          },
          [](const server::ChangeHistoryLimit& limit) {
            return Concat("it may keep ", limit.bytes, " bytes of changes");
          },
          [](const server::Fenced& fenced) {
            return std::string(fenced.reason.empty() ? "it is no longer fenced" : "it is fenced");
          },
          [](const server::NodeDraining&) {
            return std::string("it is going to stop, and lets no request wait for a change");
          },
          [](const server::NodeStopping&) {
            return std::string("it is about to stop, and answers all open requests");
          }},
      input);
}

absl::Status AnnotateWithStep(const std::string& path, uint64_t step, const absl::Status& error) {
  return absl::Status(error.code(),
                      Concat(path, ", step ", step, ": ", std::string(error.message())));
}

}  // namespace tidemark::recording
