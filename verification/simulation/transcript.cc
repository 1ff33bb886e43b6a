#include "verification/simulation/transcript.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/atomic_file.h"
#include "harness/check/formats/jsonl.h"
#include "node/log_messages/server_notices.h"
#include "node/wire/peer/peer_codec.h"
#include "protocol/reply_codec.h"
#include "protocol/request_codec.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

// The exit status of a process that could not write its transcript.
constexpr int kWriteFailedExitCode = 1;

}  // namespace

void TranscriptRecorder::Print(const std::string& line) {
  std::fprintf(out_, "%s\n", line.c_str());
}

void TranscriptRecorder::PrintMessage(std::string line, const std::string& times_json) {
  line.pop_back();  // the brace that closes the message
  Print(Concat(line, R"(, "us": )", times_json, "}"));
}

void TranscriptRecorder::WriteTimeAdvance(int64_t now_us) {
  const int64_t ms = now_us / 1000;
  if (ms == now_ms_) return;
  Print(Concat(R"({"advance_ms": )", ms - now_ms_, "}"));
  now_ms_ = ms;
}

void TranscriptRecorder::WriteStart(int node_count, size_t replica_count) {
  std::string names;
  for (int i = 1; i <= node_count; ++i) ConcatTo(&names, i > 1 ? ", " : "", "\"n", i, "\"");
  for (size_t i = 1; i <= replica_count; ++i) ConcatTo(&names, ", \"r", i, "\"");
  Print(Concat(R"({"start": [)", names, "]}"));
}

void TranscriptRecorder::WriteNote(const std::string& text) {
  Print(Concat(R"({"note": )", json::Json::String(text).Canonical(), "}"));
}

void TranscriptRecorder::OnRequest(int64_t now_us, int node,
                                   const protocol::ClientRequest& request) {
  WriteTimeAdvance(now_us);
  PrintMessage(protocol::FormatRequestLine(EndpointName(node), request), Concat(now_us));
}

void TranscriptRecorder::OnReply(int64_t now_us, int node, const protocol::Reply& reply) {
  WriteTimeAdvance(now_us);
  std::string line;
  protocol::AppendReply(EndpointName(node), reply_counts_by_node_[node]++, reply,
                        /*maelstrom_fields_only=*/false, &line);
  PrintMessage(std::move(line), Concat(now_us));
}

void TranscriptRecorder::OnMessageSent(int64_t now_us, uint32_t message_id) {
  send_times_us_[message_id] = now_us;
}

void TranscriptRecorder::OnMessageDelivered(int64_t now_us, uint32_t message_id,
                                            const server::PeerMessage& message) {
  WriteTimeAdvance(now_us);
  std::string line;
  wire::AppendPeerMessage(message, &line);
  PrintMessage(std::move(line), Concat("[", send_times_us_[message_id], ", ", now_us, "]"));
}

void TranscriptRecorder::OnMessageLost(int64_t now_us, const server::PeerMessage& message) {
  WriteTimeAdvance(now_us);
  std::string line;
  wire::AppendPeerMessage(message, &line);
  PrintMessage(std::move(line), Concat("[", now_us, ", null]"));
}

void TranscriptRecorder::OnStep(int64_t now_us, int node, const NodeState& state) {
  if (states_by_node_[node] == state) return;
  states_by_node_[node] = state;
  WriteTimeAdvance(now_us);
  Print(Concat(R"({"note": {"node": "n)", node + 1, R"(", "term": )", state.term, R"(, "leads": )",
               state.is_leader ? "true" : "false", R"(, "commit_index": )", state.commit_index,
               R"(, "applied_index": )", state.applied_index, "}}"));
}

void TranscriptRecorder::OnNodeEvent(int64_t now_us, int node, const server::Event& event) {
  WriteTimeAdvance(now_us);
  const NodeId id = Concat("n", node + 1);
  WriteNote(Concat(id, " logs: ", log_messages::NoticeFor(id, event).text));
}

void TranscriptRecorder::OnFaultEvent(int64_t now_us, const std::string& text,
                                      const std::string& directive) {
  WriteTimeAdvance(now_us);
  // A node that crashes may come back in the state that it had, and then its state is printed
  // again.
  if (!directive.empty()) states_by_node_.clear();
  WriteNote(Concat("at ", now_us / 1000, " ms: ", text));
  if (!directive.empty()) Print(directive);
}

void TranscriptRecorder::OnCutLinks(const std::vector<std::pair<int, int>>& links) {
  if (cut_links_ == links) return;
  cut_links_ = links;
  std::string links_json;
  for (const auto& [from, to] : links) {
    ConcatTo(&links_json, links_json.empty() ? "" : ", ", R"(["n)", from + 1, R"(", "n)", to + 1,
             R"("])");
  }
  Print(Concat(R"({"note": {"cut": [)", links_json, "]}}"));
}

void TranscriptRecorder::WriteViolation(const check::Violation& violation) {
  Print(Concat(R"({"note": {"violation": )", json::Json::String(violation.check).Canonical(),
               R"(, "text": )", json::Json::String(violation.text).Canonical(), "}}"));
}

absl::Status WriteTranscript(const Settings& settings, const std::string& title,
                             const std::string& path) {
  AtomicFile file(path, 0644);
  if (!file.status().ok()) return file.status();
  std::FILE* const out = fdopen(dup(file.fd()), "w");
  if (out == nullptr) {
    return absl::InternalError(Concat("cannot write ", path, ": ", std::strerror(errno)));
  }
  std::setvbuf(out, nullptr, _IOLBF, 0);
  const pid_t pid = fork();
  if (pid == 0) {
    TranscriptRecorder recorder(out);
    recorder.WriteNote(title);
    const Plan plan = DrawPlan(settings);
    recorder.WriteStart(plan.founder_count, plan.replicas.size());
    const RunResult result = Simulation(settings, &recorder).Run();
    if (result.violation) recorder.WriteViolation(*result.violation);
    const bool is_written = std::ferror(out) == 0;
    _exit(std::fclose(out) == 0 && is_written ? 0 : kWriteFailedExitCode);
  }
  std::fclose(out);
  if (pid < 0) return absl::InternalError("cannot start a process");
  int status = 0;
  waitpid(pid, &status, 0);
  // A process that died of an assertion has written down what led to it.
  if (WIFEXITED(status) && WEXITSTATUS(status) != 0) {
    return absl::InternalError(Concat("cannot write all of ", path));
  }
  file.Complete();
  return file.status();
}

absl::Status WriteHistory(const Settings& settings, const std::string& path) {
  Simulation simulation(settings);
  simulation.Run();
  std::string jsonl;
  check::AppendJsonl(simulation.history(), &jsonl);
  return WriteFileAtomically(path, jsonl);
}

}  // namespace tidemark::simulation
