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
constexpr int kNotWritten = 1;

}  // namespace

void TranscriptRecorder::Print(const std::string& line) {
  std::fprintf(out_, "%s\n", line.c_str());
}

void TranscriptRecorder::PrintMessage(std::string line, const std::string& us) {
  line.pop_back();  // the brace that closes the message
  Print(Concat(line, R"(, "us": )", us, "}"));
}

void TranscriptRecorder::Advance(int64_t now_us) {
  const int64_t ms = now_us / 1000;
  if (ms == now_ms_) return;
  Print(Concat(R"({"advance_ms": )", ms - now_ms_, "}"));
  now_ms_ = ms;
}

void TranscriptRecorder::Started(int nodes, size_t replicas) {
  std::string names;
  for (int i = 1; i <= nodes; ++i) ConcatTo(&names, i > 1 ? ", " : "", "\"n", i, "\"");
  for (size_t i = 1; i <= replicas; ++i) ConcatTo(&names, ", \"r", i, "\"");
  Print(Concat(R"({"start": [)", names, "]}"));
}

void TranscriptRecorder::Note(const std::string& text) {
  Print(Concat(R"({"note": )", json::Json::String(text).Canonical(), "}"));
}

void TranscriptRecorder::Requested(int64_t now_us, int node,
                                   const protocol::ClientRequest& request) {
  Advance(now_us);
  PrintMessage(protocol::RequestLine(EndpointName(node), request), Concat(now_us));
}

void TranscriptRecorder::Replied(int64_t now_us, int node, const protocol::Reply& reply) {
  Advance(now_us);
  std::string line;
  protocol::AppendReply(EndpointName(node), replies_[node]++, reply, /*stock=*/false, &line);
  PrintMessage(std::move(line), Concat(now_us));
}

void TranscriptRecorder::Sent(int64_t now_us, uint32_t number) { sent_us_[number] = now_us; }

void TranscriptRecorder::Delivered(int64_t now_us, uint32_t number,
                                   const server::PeerMessage& message) {
  Advance(now_us);
  std::string line;
  wire::AppendPeerMessage(message, &line);
  PrintMessage(std::move(line), Concat("[", sent_us_[number], ", ", now_us, "]"));
}

void TranscriptRecorder::Lost(int64_t now_us, const server::PeerMessage& message) {
  Advance(now_us);
  std::string line;
  wire::AppendPeerMessage(message, &line);
  PrintMessage(std::move(line), Concat("[", now_us, ", null]"));
}

void TranscriptRecorder::Stepped(int64_t now_us, int node, const NodeState& state) {
  if (states_[node] == state) return;
  states_[node] = state;
  Advance(now_us);
  Print(Concat(R"({"note": {"node": "n)", node + 1, R"(", "term": )", state.term, R"(, "leads": )",
               state.leads ? "true" : "false", R"(, "commit_index": )", state.commit_index,
               R"(, "applied_index": )", state.applied_index, "}}"));
}

void TranscriptRecorder::Noticed(int64_t now_us, int node, const server::Event& event) {
  Advance(now_us);
  const NodeId id = Concat("n", node + 1);
  Note(Concat(id, " logs: ", log_messages::NoticeFor(id, event).text));
}

void TranscriptRecorder::Happened(int64_t now_us, const std::string& text,
                                  const std::string& directive) {
  Advance(now_us);
  // A node that crashes may come back in the state that it had, and then its state is printed
  // again.
  if (!directive.empty()) states_.clear();
  Note(Concat("at ", now_us / 1000, " ms: ", text));
  if (!directive.empty()) Print(directive);
}

void TranscriptRecorder::LinksAreCut(const std::vector<std::pair<int, int>>& links) {
  if (cut_ == links) return;
  cut_ = links;
  std::string text;
  for (const auto& [from, to] : links) {
    ConcatTo(&text, text.empty() ? "" : ", ", R"(["n)", from + 1, R"(", "n)", to + 1, R"("])");
  }
  Print(Concat(R"({"note": {"cut": [)", text, "]}}"));
}

void TranscriptRecorder::Violated(const check::Violation& violation) {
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
    recorder.Note(title);
    const Plan plan = DrawPlan(settings);
    recorder.Started(plan.founders, plan.replicas.size());
    const Result result = Simulation(settings, &recorder).Run();
    if (result.violation) recorder.Violated(*result.violation);
    const bool written = std::ferror(out) == 0;
    _exit(std::fclose(out) == 0 && written ? 0 : kNotWritten);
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
  std::string text;
  check::AppendJsonl(simulation.history(), &text);
  return WriteFileAtomically(path, text);
}

}  // namespace tidemark::simulation
