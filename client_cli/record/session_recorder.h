// Follows a local session with real clocks, and keeps its checked transcript in a file.
#ifndef TIDEMARK_CLIENT_CLI_RECORD_SESSION_RECORDER_H_
#define TIDEMARK_CLIENT_CLI_RECORD_SESSION_RECORDER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client_cli/record/session_log.h"
#include "cluster/world.h"

namespace tidemark::cli {

// Creates a new file for a transcript, and returns its descriptor. `current_path` is the file that
// the session is recorded in already, or empty. Errors: AlreadyExists, FailedPrecondition if there
// is such a file, and Unavailable.
absl::StatusOr<int> CreateTranscriptFile(const std::string& path, const std::string& current_path);

class SessionRecorder {
 public:
  SessionRecorder(const cluster::World* world, SessionLog log)
      : world_(world), log_(std::move(log)) {}

  // Call these for each event. Those outside a command are the client's own, and are ignored.
  void OnCommandTyped(std::string_view command);
  void OnFault(const cluster::Fault& fault);
  void OnRequest(const std::string& node, std::string_view line);
  void OnReply(std::string_view line);
  void OnPeerMessage(const cluster::Link& link, std::string_view line);
  // Ends the transcript here. `event` completes the sentence "the recording ends where".
  void EndAt(std::string_view event);

  // Errors: as CreateTranscriptFile.
  absl::Status StartRecordingTo(const std::string& path);
  // Call this after each command. Updates the file, if there is one, and returns what the user has
  // not been told yet.
  std::vector<std::string> Save(bool has_ended);
  bool has_failed() const { return has_failed_; }
  bool is_tidemark() const { return log_.is_tidemark; }

 private:
  bool AddEvent(SessionEvent event);
  absl::Status Write(const std::string& text) const;

  const cluster::World* const world_;
  SessionLog log_;
  size_t byte_count_ = 0;
  std::string leader_;
  std::map<std::string, std::string> last_receivers_;  // of each node's last message to a peer
  std::map<int64_t, size_t> pending_events_;           // by msg_id
  bool is_reading_ = false;                            // whether the last request was a read
  std::string end_note_;
  std::string path_;
  std::string saved_text_;
  std::set<std::string> told_;
  bool is_in_command_ = false;
  bool has_news_ = true;
  Time next_save_at_;
  bool has_failed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_RECORD_SESSION_RECORDER_H_
