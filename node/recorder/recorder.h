// Records everything that determines a node's behavior: its start parameters, and the time, inputs
// and output of each step. harness/recording replays the steps.
//
// A recording is a series of files, FILE.1, FILE.2 and so on. A new file begins at each node start
// and when a file is full. Each file has a text line that names the format, followed by parts
// (codec.h). Parts are framed like WAL records (node/storage/wal/frame.h), so a torn last part is
// detected. A file that was closed normally ends with PartType::kEnd, which shows that no whole
// parts are missing.
#ifndef TIDEMARK_NODE_RECORDER_RECORDER_H_
#define TIDEMARK_NODE_RECORDER_RECORDER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/recorder/codec.h"
#include "node/recorder/options.h"
#include "node/server/io.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_store.h"

namespace tidemark::recorder {

// Buffers a node's steps and writes them to the recording. Writes are synchronous, so a slow disk
// slows the node down.
class Recorder {
 public:
  // `files` must outlive this object.
  Recorder(storage::FileSystem* files, const Options& options, NodeId node);
  ~Recorder() { EndFile(); }
  Recorder(const Recorder&) = delete;
  Recorder& operator=(const Recorder&) = delete;

  // Records a server's start and the data recovered from storage. `snapshots` must contain
  // recovered.snapshot.
  void RecordStart(const ServerStart& start, const server::RecoveredState& recovered,
                   storage::SnapshotStore* snapshots);
  // Call RecordInputs() before each step of the server, and RecordOutput() after it.
  void RecordInputs(Time now, std::span<const server::Input> inputs);
  void RecordOutput(const server::Output& output);

  // Writes the buffer to the file. Call it before any output of a step leaves the process, and
  // before the process blocks, so that a crash loses only steps without visible effects. A failed
  // assertion in a step also flushes, so the inputs that caused it are recorded.
  void Flush();

  // The first recording error, or OK. After an error, the recorder writes nothing more.
  const absl::Status& status() const { return status_; }

 private:
  // Adds one framed part to the buffer. `append` writes the part's payload.
  template <typename Append>
  void AddPart(const Append& append);
  // Starts the next file. `needed_bytes` is the size of the data about to be written to it.
  void BeginFile(uint64_t needed_bytes = 0);
  void EndFile();
  // Removes the oldest files until `needed_bytes` more fit within Options::max_bytes.
  absl::Status RemoveOldFilesToFit(uint64_t needed_bytes);
  absl::Status TooLargeError(uint64_t bytes) const;
  absl::Status ScanExistingFiles();
  std::string PathOf(uint64_t number) const;
  void AddSnapshot(const raft::Snapshot& snapshot, storage::SnapshotStore* snapshots);
  void UpdateStatus(const absl::Status& status);

  storage::FileSystem* const files_;
  const Options options_;
  const NodeId node_;
  std::string path_prefix_;                      // the files' path, without the number at the end
  std::map<uint64_t, uint64_t> old_file_sizes_;  // the sizes of the other files, by number
  uint64_t file_number_ = 0;                     // number of the current file
  std::unique_ptr<storage::File> file_;
  uint64_t written_bytes_ = 0;  // bytes written to `file_`
  std::string buffer_;          // bytes not yet written to `file_`
  absl::Status status_;
};

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_RECORDER_H_
