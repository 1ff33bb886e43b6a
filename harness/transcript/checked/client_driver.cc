#include "harness/transcript/checked/client_driver.h"

#include <algorithm>
#include <deque>
#include <span>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "harness/transcript/lines.h"
#include "harness/workload/read_back.h"

namespace tidemark::transcript {
namespace {

using json::Json;
using workload::Call;

// Returns a template for the writes that the harness adds to a transcript. The template's key and
// value have the same JSON types as the transcript's, because a node may support only integers or
// only strings. If the keys are integers, the template has the transcript's largest key.
workload::Request MakeWriteTemplate(const Script& script) {
  workload::Request write;
  for (const ScriptLine& line : script.lines) {
    if (!std::holds_alternative<NodeInput>(line.step) &&
        !std::holds_alternative<CheckedRequest>(line.step)) {
      continue;
    }
    const absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
    const Json* const body = message.ok() ? message->Find("body") : nullptr;
    const Json* const key = body == nullptr ? nullptr : body->Find("key");
    if (key == nullptr) continue;
    const bool is_larger_key =
        key->is_number() && write.key.is_number() && key->AsInt64() > write.key.AsInt64();
    if (write.key.is_null() || is_larger_key) write.key = *key;
    if (write.value.is_null() && body->Find("value") != nullptr) write.value = *body->Find("value");
  }
  if (write.value.is_null()) write.value = write.key;
  return write;
}

// Returns whether `call` is an acknowledged write that gave its client no index for a ryw_read.
bool LacksCommitIndex(const Call& call) {
  return call.succeeded && !call.IsRead() && !call.ReplyInteger("commit_index");
}

// Returns a write of the transcript that a read-back had to leave out for lack of an index, or
// null. The read-back's calls begin at `first_call_index`. Returns null if no read at all was
// served, because that has its own warning.
const Call* FindUnreadWrite(const std::deque<Call>& calls, size_t first_call_index,
                            const workload::Probes& probes) {
  if (std::ranges::none_of(calls,
                           [](const Call& call) { return call.IsRead() && call.was_served; })) {
    return nullptr;
  }
  std::set<std::pair<std::string, std::string>> read_keys;
  for (size_t i = first_call_index; i < calls.size(); ++i) {
    if (calls[i].IsRead()) read_keys.emplace(calls[i].client, calls[i].key().Canonical());
  }
  const auto unread_write = std::ranges::find_if(calls, [&](const Call& call) {
    return LacksCommitIndex(call) && !probes.IsProbeClient(call.client) &&
           !read_keys.contains({call.client, call.key().Canonical()});
  });
  return unread_write == calls.end() ? nullptr : &*unread_write;
}

}  // namespace

ClientDriver::ClientDriver(Playback* playback)
    : playback_(*playback),
      script_(playback->script()),
      options_(playback->options()),
      world_(playback->world()),
      trace_(playback->tracer().trace()),
      node_names_(script_.started_nodes.begin(), script_.started_nodes.end()),
      trial_(script_.checked_workload.value_or(workload::Workload::kLinKv), this),
      probes_(&trial_, MakeWriteTemplate(script_)),
      elections_(playback, &trial_, &probes_) {
  playback_.intercept_message = [this](const cluster::OutputLine& line,
                                       const ReceivedOutput& output) {
    if (!OnNodeMessage(line)) return false;
    if (script_clients_.contains(line.to)) playback_.CheckProhibitions(output);
    return true;
  };
  int64_t max_msg_id = 0;
  for (const ScriptLine& line : script_.lines) {
    if (const auto* input = std::get_if<NodeInput>(&line.step);
        input != nullptr && input->request_id) {
      script_clients_.insert(input->request_id->src);
      max_msg_id = std::max(max_msg_id, std::min(input->request_id->msg_id, json::kMaxSafeInteger));
    } else if (const auto* checked_request = std::get_if<CheckedRequest>(&line.step)) {
      script_clients_.insert(checked_request->client);
      max_msg_id = std::max(max_msg_id, checked_request->request.msg_id.value_or(0));
    }
  }
  trial_.clients().ReserveMsgIds(max_msg_id);
  trial_.CheckLongHistoriesInBatches();
}

ClientDriver::~ClientDriver() { playback_.intercept_message = nullptr; }

// --- Messages ---

std::string ClientDriver::NewClientName() {
  std::string name;
  do {
    name = Concat("c", ++last_client_number_);
  } while (script_clients_.contains(name) || script_.started_nodes.contains(name));
  return name;
}

Time ClientDriver::Send(const std::string& client, const std::string& node, const Json& body) {
  const std::string line =
      Json::Object({{"src", Json::String(client)}, {"dest", Json::String(node)}, {"body", body}})
          .ToMessageText();
  const Time now = Now();
  const size_t line_index = std::min(playback_.line_index(), script_.lines.size() - 1);
  line_index_by_call_.push_back(line_index);
  harness_requests_[{client, body.Find("msg_id")->AsInt64().value_or(0)}] = {
      script_.lines[line_index].number, world_.faults().applied_faults().size()};
  playback_.message_log().RecordSent(now, line, true);
  trace_.Add(now, world_.IsRunning(node) ? now : Time::Never(), line);
  world_.Send(node, line).IgnoreError();  // a client just gets no reply from a dead node
  return now;
}

bool ClientDriver::OnNodeMessage(const cluster::OutputLine& line) {
  const absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  const Json* const id = body == nullptr ? nullptr : body->Find("in_reply_to");
  if (id == nullptr || !id->is_number() || world_.HasStarted(line.to)) return false;
  trace_.Add(line.time, line.time, line.text);
  on_reply({line.to, line.node, *body, line.time});
  // A transcript need not list replies to the requests that this class sent. With a `check`
  // directive, it also need not list replies to unknown clients. A restarted node may send those
  // while it replays its log, which may even stem from an earlier cluster.
  const auto sent_request = harness_requests_.find({line.to, id->AsInt64().value_or(-1)});
  if (sent_request == harness_requests_.end()) {
    return script_.checked_workload && !script_clients_.contains(line.to);
  }
  if (script_.checked_workload) WarnOfConflictingReply(*body, &sent_request->second);
  return true;
}

// The history checker judges only a request's first reply, so a later reply that differs gets a
// warning. A restart is an excuse, because a node may reply again while it replays its log.
void ClientDriver::WarnOfConflictingReply(const Json& reply, HarnessRequest* sent_request) {
  std::string reply_summary;
  for (const char* field : {"type", "code", "value"}) {
    ConcatTo(&reply_summary, reply.Find(field) != nullptr ? reply.Find(field)->Canonical() : "",
             " ");
  }
  if (sent_request->first_reply_summary.empty()) sent_request->first_reply_summary = reply_summary;
  std::vector<Warning>& warnings = playback_.result().warnings;
  if (reply_summary == sent_request->first_reply_summary ||
      std::ranges::count(warnings, sent_request->line_number, &Warning::line_number) > 0) {
    return;
  }
  for (const auto& [time, fault] :
       std::span(world_.faults().applied_faults()).subspan(sent_request->earlier_fault_count)) {
    if (std::holds_alternative<cluster::Restart>(fault)) return;
  }
  warnings.push_back(
      {WarningKind::kConflictingReply, sent_request->line_number,
       Concat("a request of this line got a second, different reply, "
              "which the checker does not judge: ",
              Shortened(reply.ToMessageText(), 200), ". Let the node answer each request once")});
}

// --- The script's requests ---

absl::Status ClientDriver::SendCheckedRequest(const CheckedRequest& step, const std::string& node) {
  LastRequest& last_request = last_request_by_client_[step.client];
  AwaitReply(last_request);
  if (step.request.function != check::Function::kWrite) AwaitHeldCommit(node);
  trial_.MaybeCheckHistory();
  if (trial_.is_over()) return absl::OkStatus();
  if (trial_.workload() == workload::Workload::kRyw && last_request.call != nullptr &&
      LacksCommitIndex(*last_request.call)) {
    return absl::UnavailableError(
        Concat(step.client,
               " has no index to send, because its write_ok had no integer as its commit_index"));
  }
  workload::Client* const client = trial_.clients().GetOrCreate(step.client);
  if (!client->session_token && (step.has_session || probes_.needs_tokens())) {
    client->session_token = Json::Object();
  }
  workload::Request request = step.request;
  if (!step.SendsOwnIndex()) request.min_index.reset();
  const Call& call = trial_.clients().SendRequest(client, node, request, workload::kNoTimeout);
  last_request = {&call, call.invoked_at + (step.wait_ms ? Duration::Millis(*step.wait_ms)
                                                         : probes_.reply_timeout())};
  awaited_clients_.insert(step.client);
  if (step.has_expected_line) {
    harness_requests_.erase({step.client, call.request.Find("msg_id")->AsInt64().value_or(0)});
  }
  return absl::OkStatus();
}

void ClientDriver::SendBurst(int64_t count, const std::string& node) {
  std::vector<std::string> probe_values;
  for (int64_t i = 0; i < count; ++i) {
    probe_values.push_back(probes_.NextProbeValue());
    probes_.SendWrite(node);
  }
  elections_.RecordBurst(node, std::move(probe_values));
}

void ClientDriver::AwaitReply(const LastRequest& last_request) {
  if (last_request.call != nullptr) {
    trial_.AwaitCall(*last_request.call, last_request.wait_until - Now());
  }
}

// Many leaders announce a commit only with their next heartbeat. If that is slower than the
// follower's wait for an index, the entries that `until_read` releases could not be applied in
// time. So the read waits until the leader has sent the entries once more, together with their
// commit.
void ClientDriver::AwaitHeldCommit(const std::string& node) {
  constexpr Duration kSlowHeartbeat = Duration::Millis(2000);
  const cluster::EntryHolds& holds = world_.network().entry_holds();
  if (!holds.WithholdsMessagesUntilRead(node)) return;
  const uint64_t held_count = holds.WithheldCount(node);
  trial_.RunUntil([&] { return holds.WithheldCount(node) > held_count; }, kSlowHeartbeat);
}

void ClientDriver::AwaitReplies() {
  for (const std::string& client : std::exchange(awaited_clients_, {})) {
    AwaitReply(last_request_by_client_[client]);
  }
}

bool ClientDriver::WasLastRequestServed(const std::string& client) const {
  const auto last_request = last_request_by_client_.find(client);
  return last_request != last_request_by_client_.end() && last_request->second.call != nullptr &&
         last_request->second.call->was_served;
}

absl::Status ClientDriver::CheckAnyServed() {
  const Call* last_refused_call = nullptr;
  for (const Call& call : trial_.clients().calls()) {
    if (!call.IsRead() && probes_.IsProbeClient(call.client)) continue;
    if (call.was_served) return absl::OkStatus();
    if (call.reply) last_refused_call = &call;
  }
  return absl::UnavailableError(
      Concat("no request was served, so the checker had nothing to judge",
             last_refused_call != nullptr && last_refused_call->reply
                 ? Concat(". The last reply was ", last_refused_call->reply->ToMessageText())
                 : ""));
}

// --- Reading back ---

// Returns whether the nodes are required to serve requests after the faults have ended. Otherwise
// they could hide a lost write by never answering again.
//
// Recovery is not required while a node is dead. Nor is it required after a partition, because a
// simple design without elections need not survive lost messages. A partition is no excuse,
// however, if there was also a restart or a change of leader.
bool ClientDriver::IsRecoveryRequired() const {
  return std::ranges::all_of(node_names_,
                             [this](const std::string& node) { return world_.IsRunning(node); }) &&
         (world_.faults().HadFault(cluster::FaultKind::kRestart) || elections_.LeaderHasChanged() ||
          !world_.faults().HadFault(cluster::FaultKind::kPartition));
}

absl::Status ClientDriver::ReadBack(const std::vector<std::string>& nodes) {
  using Kind = workload::ReadBackResult::Kind;
  const bool must_recover = nodes.empty() && IsRecoveryRequired();
  const size_t first_call_index = trial_.clients().calls().size();
  const workload::ReadBackResult result =
      workload::ReadBack(&trial_, &probes_, nodes.empty() ? node_names_ : nodes,
                         must_recover ? options_.startup_timeout : options_.election_timeout,
                         options_.startup_timeout);
  if (!result.leader.empty()) elections_.RecordLeader(result.leader);
  // A read without an index may rightly be stale, so such a write can be neither read nor failed.
  const Call* const unread_write =
      trial_.workload() == workload::Workload::kRyw && result.kind == Kind::kAllRead
          ? FindUnreadWrite(trial_.clients().calls(), first_call_index, probes_)
          : nullptr;
  if (unread_write != nullptr) {
    playback_.result().warnings.push_back(
        {WarningKind::kLooseLine, playback_.current_line().number,
         Concat("a write of ", unread_write->client,
                " was not read back, because its write_ok had no integer as its commit_index. Let "
                R"(the node send one, or add "session": {} to the write if the node needs that)")});
  }
  const absl::Status unavailable_error = absl::UnavailableError(
      Concat(world_.faults().HadFault(cluster::FaultKind::kRestart) ? "after a restart, "
                                                                    : "after the faults, ",
             result.reason));
  switch (result.kind) {
    case Kind::kAllRead:
      return absl::OkStatus();
    case Kind::kNoLeader:
      return must_recover ? unavailable_error : absl::DeadlineExceededError(result.reason);
    case Kind::kReadUnsupported:  // the nodes lack the workload's read, which only `ryw` requires
      return script_.checked_workload == workload::Workload::kRyw
                 ? unavailable_error
                 : absl::DeadlineExceededError(result.reason);
    case Kind::kSomeUnread:
      break;
  }
  return nodes.empty() ? unavailable_error : absl::DeadlineExceededError(result.reason);
}

}  // namespace tidemark::transcript
