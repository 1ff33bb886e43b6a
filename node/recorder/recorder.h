// Writes down everything that determines what a node does: how it was started, and the time, the
// inputs and the output of each step. harness/recording does the same steps again.
//
// A recording is a series of files, FILE.1, FILE.2 and so on. Each start of the node begins a new
// one, and so does a file that is full. A file begins with a line of text, which names the format.
// Then follow parts (codec.h), in the frames of the log on disk (node/storage/wal/frame.h), so an
// incomplete one at the end is recognized. The last part is an end mark, unless the process was
// killed. Without it, nobody could tell whether whole parts are missing.
#ifndef TIDEMARK_NODE_RECORDER_RECORDER_H_
#define TIDEMARK_NODE_RECORDER_RECORDER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/recorder/codec.h"
#include "node/recorder/options.h"
#include "node/server/io.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_store.h"

namespace tidemark::recorder {

// Collects what it is told until Save. Writes within its calls, so a node whose recording is on a
// slow disk is slow.
class Recorder {
 public:
  // `files` must outlive this object.
  Recorder(storage::FileSystem* files, const Options& options, NodeId node);
  ~Recorder() { EndFile(); }
  Recorder(const Recorder&) = delete;
  Recorder& operator=(const Recorder&) = delete;

  // A server begins with what storage gave back. `snapshots` contains recovered.snapshot.
  void Started(const Start& start, const server::Recovered& recovered,
               storage::SnapshotStore* snapshots);
  // To be called before each step of the server and after it.
  void StepBegins(Time now, absl::Span<const server::Input> inputs);
  void StepEnds(const server::Output& output);

  // Writes everything to the file. To be called before anything leaves the process that a step has
  // said, and before the process waits. Then only steps are lost with it that nobody knows of. An
  // assertion that fails in a step does the same, so the inputs that led to it are in the file.
  void Save();

  // Not OK once something could not be written. All calls do nothing from then on.
  const absl::Status& status() const { return status_; }

 private:
  // Appends what `append` appends to a string, in a frame.
  template <typename Append>
  void Add(const Append& append);
  // `bytes`: how much is to be written to it at once.
  void BeginFile(uint64_t bytes = 0);
  void EndFile();
  // Removes the oldest files until a new one of `bytes` has room.
  absl::Status MakeRoom(uint64_t bytes);
  absl::Status TooLarge(uint64_t bytes) const;
  absl::Status FindFiles();
  std::string PathOf(uint64_t number) const;
  void AddSnapshot(const raft::Snapshot& snapshot, storage::SnapshotStore* snapshots);
  void Check(const absl::Status& status);

  storage::FileSystem* const files_;
  const Options options_;
  const NodeId node_;
  std::string path_;                     // without the number
  std::map<uint64_t, uint64_t> others_;  // the sizes of the other files, by number
  uint64_t number_ = 0;                  // of the file that is being written
  std::unique_ptr<storage::File> file_;
  uint64_t written_ = 0;  // bytes of that file
  std::string buffer_;    // follows them
  absl::Status status_;
};

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_RECORDER_H_
