// Writes a run in the notation of transcripts (docs/transcripts.md), for people to read: the
// requests of clients and the answers, the messages between nodes, what the nodes log, and the
// faults.
//
// The file cannot be replayed, because transcripts have neither random losses nor wrong clocks. To
// repeat a run, use its settings.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_TRANSCRIPT_H_
#define TIDEMARK_VERIFICATION_SIMULATION_TRANSCRIPT_H_

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "harness/check/violation.h"
#include "verification/simulation/recorder.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

class TranscriptRecorder final : public Recorder {
 public:
  // Writes JSON Lines to `out`, which stays open.
  explicit TranscriptRecorder(std::FILE* out) : out_(out) {}

  // Writes a note, or the line that starts the nodes.
  void WriteNote(const std::string& text);
  void WriteStart(int node_count, size_t replica_count);
  void OnRequest(int64_t now_us, int node, const protocol::ClientRequest& request) override;
  void OnReply(int64_t now_us, int node, const protocol::Reply& reply) override;
  void OnMessageSent(int64_t now_us, uint32_t message_id) override;
  void OnMessageDelivered(int64_t now_us, uint32_t message_id,
                          const server::PeerMessage& message) override;
  void OnMessageLost(int64_t now_us, const server::PeerMessage& message) override;
  void OnStep(int64_t now_us, int node, const NodeState& state) override;
  void OnNodeEvent(int64_t now_us, int node, const server::Event& event) override;
  void OnFaultEvent(int64_t now_us, const std::string& text, const std::string& directive) override;
  void OnCutLinks(const std::vector<std::pair<int, int>>& links) override;
  void WriteViolation(const check::Violation& violation);

 private:
  void WriteTimeAdvance(int64_t now_us);
  // Prints a message with its times, which harness/report/read_transcript.h describes.
  void PrintMessage(std::string line, const std::string& times_json);
  void Print(const std::string& line);

  std::FILE* const out_;
  int64_t now_ms_ = 0;
  std::map<int, int64_t> reply_counts_by_node_;
  std::map<uint32_t, int64_t> send_times_us_;  // of the messages on their way
  std::map<int, NodeState> states_by_node_;
  std::vector<std::pair<int, int>> cut_links_;
};

// Runs `settings` in a process of its own and writes what happens to `path`, after `title` as a
// note. If the run ends its process, the file has everything up to then. Errors: those of opening
// the file.
absl::Status WriteTranscript(const Settings& settings, const std::string& title,
                             const std::string& path);

// Runs `settings` and writes the history of its clients (docs/histories.md). Errors: the same.
absl::Status WriteHistory(const Settings& settings, const std::string& path);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_TRANSCRIPT_H_
