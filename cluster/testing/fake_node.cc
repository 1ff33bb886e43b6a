// A fake node, for testing the harness without Tidemark's node: it speaks the protocol and stores
// nothing. Besides init, echo and advance it takes these requests:
//
//   remind {ms, echo, as?}    answers remind_ok {echo, at_ms} after `ms`, or with the type `as`
//   ask {peer, echo}          asks the peer and answers ask_ok {echo, answered_by, at_ms}
//   gossip {every_ms}         answers gossip_ok, then sends a message to each peer at that interval
//   heard                     answers heard_ok {gossip}, the number of those messages received
//   flood {lines, bytes}      sends `lines` flood_line {padding} of `bytes` bytes, then flood_ok
//   start                     answers start_ok {seed, starts, args}; `starts`, the number of
//                             starts, is kept in the data directory
//   say {line}                prints the line as it is
//   exit {status}             exits without an answer
//
// Messages have their keys in the usual order and are numbered like a node's replies. A line that
// is no message is reported on stderr. Without --clock=virtual, timers run by the steady clock.
#include <poll.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/envelope.h"
#include "common/json/json.h"
#include "common/text/line_splitter.h"

namespace tidemark {
namespace {

using json::Json;
using Members = std::vector<Json::Member>;

struct Message {
  std::string src;
  Json body;

  std::optional<int64_t> Integer(std::string_view member) const {
    const Json* value = body.Find(member);
    return value != nullptr && value->is_number() ? value->AsInt64() : std::nullopt;
  }
};

Json Text(std::string_view text) { return Json::String(std::string(text)); }

struct Flags {
  bool virtual_clock = false;
  std::string seed;
  std::string data_dir;
  std::vector<std::string> other_args;
};

Flags ParseFlags(int argc, char** argv) {
  Flags flags;
  for (int i = 1; i < argc; ++i) {
    const std::string_view arg = argv[i];
    if (arg == "--clock=virtual") {
      flags.virtual_clock = true;
    } else if (arg.substr(0, 7) == "--seed=") {
      flags.seed = arg.substr(7);
    } else if (arg == "--data-dir" && i + 1 < argc) {
      flags.data_dir = argv[++i];
    } else {
      flags.other_args.emplace_back(arg);
    }
  }
  return flags;
}

class FakeNode {
 public:
  explicit FakeNode(Flags flags) : flags_(std::move(flags)) {}

  int Run() {
    while (true) {
      if (!flags_.virtual_clock) AdvanceTo(RealMs());
      Flush();
      if (input_ended_) return 0;
      WaitForInput();
    }
  }

 private:
  using Handler = void (FakeNode::*)(const Message&);

  // --- Input and output ---

  void WaitForInput() {
    pollfd input = {STDIN_FILENO, POLLIN, 0};
    const int64_t timeout_ms = flags_.virtual_clock || timers_.empty()
                                   ? -1
                                   : std::max<int64_t>(0, timers_.begin()->first - RealMs());
    if (poll(&input, 1, static_cast<int>(timeout_ms)) > 0) ReadInput();
  }

  void ReadInput() {
    char buffer[1 << 16];
    const ssize_t bytes_read = read(STDIN_FILENO, buffer, sizeof buffer);
    input_ended_ = bytes_read == 0;
    std::string_view bytes(buffer, bytes_read > 0 ? static_cast<size_t>(bytes_read) : 0);
    while (const auto line = input_ended_ ? line_splitter_.Last() : line_splitter_.Next(&bytes)) {
      HandleLine(line->text);
    }
  }

  void Flush() {
    std::fwrite(output_buffer_.data(), 1, output_buffer_.size(), stdout);
    std::fflush(stdout);
    output_buffer_.clear();
  }

  void Send(std::string_view to, Members body) {
    Json::Object({{"src", Text(id_)}, {"dest", Text(to)}, {"body", Json::Object(std::move(body))}})
        .AppendMessageText(&output_buffer_);
    output_buffer_ += '\n';
  }

  void Reply(std::string_view to, int64_t msg_id, std::string_view type,
             Members extra_fields = {}) {
    Members body = {{"type", Text(type)},
                    {"in_reply_to", Json::Number(msg_id)},
                    {"msg_id", Json::Number(next_msg_id_++)}};
    for (Json::Member& member : extra_fields) body.push_back(std::move(member));
    Send(to, std::move(body));
  }
  void Reply(const Message& to, std::string_view type, Members extra_fields = {}) {
    Reply(to.src, to.Integer("msg_id").value_or(0), type, std::move(extra_fields));
  }

  static Json MemberOrNull(const Message& request, std::string_view key) {
    const Json* value = request.body.Find(key);
    return value == nullptr ? Json() : *value;
  }
  static std::string StringMember(const Message& request, std::string_view key) {
    const Json value = MemberOrNull(request, key);
    return value.is_string() ? value.string_value() : "";
  }

  // --- Time ---

  int64_t RealMs() const {
    auto elapsed = std::chrono::steady_clock::now() - started_at_;
    return std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
  }

  void AdvanceTo(int64_t ms) {
    while (!timers_.empty() && timers_.begin()->first <= ms) {
      auto timer = timers_.extract(timers_.begin());
      now_ms_ = std::max(now_ms_, timer.key());
      timer.mapped()();
    }
    now_ms_ = ms;
  }

  void RunAfter(int64_t ms, std::function<void()> callback) {
    timers_.emplace(now_ms_ + ms, std::move(callback));
  }

  // --- Requests ---

  void HandleLine(std::string_view line) {
    static const auto& handlers = *new std::map<std::string_view, Handler>{
        {"init", &FakeNode::HandleInit},       {"echo", &FakeNode::HandleEcho},
        {"advance", &FakeNode::HandleAdvance}, {"remind", &FakeNode::HandleRemind},
        {"ask", &FakeNode::HandleAsk},         {"question", &FakeNode::HandleQuestion},
        {"answer", &FakeNode::HandleAnswer},   {"gossip", &FakeNode::HandleGossip},
        {"rumour", &FakeNode::HandleRumour},   {"heard", &FakeNode::HandleHeard},
        {"flood", &FakeNode::HandleFlood},     {"start", &FakeNode::HandleStart},
        {"say", &FakeNode::HandleSay},         {"exit", &FakeNode::HandleExit},
    };
    std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(line);
    auto handler = envelope ? handlers.find(envelope->type()) : handlers.end();
    if (handler == handlers.end()) {
      const std::string excerpt(line.substr(0, 80));
      std::fprintf(stderr, "%s: not understood: %s\n", id_.c_str(), excerpt.c_str());
      return;
    }
    absl::StatusOr<Json> body = json::ParseJson(envelope->body);
    if (body.ok()) (this->*handler->second)({std::string(envelope->src), *std::move(body)});
  }

  void HandleInit(const Message& request) {
    id_ = StringMember(request, "node_id");
    const Json ids = MemberOrNull(request, "node_ids");
    for (const Json& id : ids.items()) {
      if (id.string_value() != id_) peers_.push_back(id.string_value());
    }
    start_count_ = IncrementStartCount();
    Reply(request, "init_ok");
  }

  int64_t IncrementStartCount() const {
    if (flags_.data_dir.empty()) return 1;
    const std::filesystem::path file = std::filesystem::path(flags_.data_dir) / id_ / "starts";
    std::filesystem::create_directories(file.parent_path());
    int64_t starts = 0;
    std::ifstream(file) >> starts;
    std::ofstream(file) << ++starts;
    return starts;
  }

  void HandleEcho(const Message& request) {
    Reply(request, "echo_ok", {{"echo", MemberOrNull(request, "echo")}});
  }

  void HandleAdvance(const Message& request) {
    AdvanceTo(now_ms_ + request.Integer("ms").value_or(0));
    Members body = {{"type", Text("advance_ok")},
                    {"in_reply_to", MemberOrNull(request, "msg_id")},
                    {"now_ms", Json::Number(now_ms_)}};
    if (!timers_.empty()) body.emplace_back("next_ms", Json::Number(timers_.begin()->first));
    Send(request.src, std::move(body));
  }

  void HandleRemind(const Message& request) {
    RunAfter(request.Integer("ms").value_or(0), [this, request] {
      const std::string reply_type = StringMember(request, "as");
      Reply(request, reply_type.empty() ? "remind_ok" : reply_type,
            {{"echo", MemberOrNull(request, "echo")}, {"at_ms", Json::Number(now_ms_)}});
    });
  }

  void HandleAsk(const Message& request) {
    Send(StringMember(request, "peer"), {{"type", Text("question")},
                                         {"echo", MemberOrNull(request, "echo")},
                                         {"client", Text(request.src)},
                                         {"client_msg_id", MemberOrNull(request, "msg_id")}});
  }

  void HandleQuestion(const Message& peer_request) {
    Send(peer_request.src, {{"type", Text("answer")},
                            {"echo", MemberOrNull(peer_request, "echo")},
                            {"client", MemberOrNull(peer_request, "client")},
                            {"client_msg_id", MemberOrNull(peer_request, "client_msg_id")}});
  }

  void HandleAnswer(const Message& answer) {
    Reply(StringMember(answer, "client"), answer.Integer("client_msg_id").value_or(0), "ask_ok",
          {{"echo", MemberOrNull(answer, "echo")},
           {"answered_by", Text(answer.src)},
           {"at_ms", Json::Number(now_ms_)}});
  }

  void HandleGossip(const Message& request) {
    GossipEvery(std::max<int64_t>(1, request.Integer("every_ms").value_or(1)));
    Reply(request, "gossip_ok");
  }

  void GossipEvery(int64_t ms) {
    RunAfter(ms, [this, ms] {
      for (const std::string& peer : peers_) Send(peer, {{"type", Text("rumour")}});
      GossipEvery(ms);
    });
  }

  void HandleRumour(const Message& /*message*/) { ++rumour_count_; }

  void HandleHeard(const Message& request) {
    Reply(request, "heard_ok", {{"gossip", Json::Number(rumour_count_)}});
  }

  void HandleFlood(const Message& request) {
    const std::string padding(static_cast<size_t>(request.Integer("bytes").value_or(0)), 'x');
    for (int64_t i = request.Integer("lines").value_or(0); i > 0; --i) {
      Send(request.src, {{"type", Text("flood_line")}, {"padding", Text(padding)}});
      Flush();
    }
    Reply(request, "flood_ok");
  }

  void HandleStart(const Message& request) {
    std::vector<Json> args;
    for (const std::string& arg : flags_.other_args) args.push_back(Text(arg));
    Reply(request, "start_ok",
          {{"seed", Text(flags_.seed)},
           {"starts", Json::Number(start_count_)},
           {"args", Json::Array(std::move(args))}});
  }

  void HandleSay(const Message& request) { output_buffer_ += StringMember(request, "line") + "\n"; }

  void HandleExit(const Message& request) {
    Flush();
    std::exit(static_cast<int>(request.Integer("status").value_or(0)));
  }

  const Flags flags_;
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  LineSplitter line_splitter_{/*max_bytes=*/SIZE_MAX};
  bool input_ended_ = false;
  std::string output_buffer_;
  std::string id_ = "?";
  std::vector<std::string> peers_;
  int64_t start_count_ = 0;
  int64_t next_msg_id_ = 0;
  int64_t now_ms_ = 0;
  int64_t rumour_count_ = 0;
  std::multimap<int64_t, std::function<void()>> timers_;
};

}  // namespace
}  // namespace tidemark

int main(int argc, char** argv) {
  return tidemark::FakeNode(tidemark::ParseFlags(argc, argv)).Run();
}
