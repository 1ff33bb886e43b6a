// Carries out the commands of a session and prints their results. Requests are in
// shell_requests.cc, shell_values.cc and shell_keys.cc, questions about the nodes in
// shell_nodes.cc, shell_status.cc and shell_health.cc, faults in shell_cluster.cc, files of keys in
// export/.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_
#define TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client/session_state.h"
#include "client_cli/cluster_control.h"
#include "client_cli/exit_status.h"
#include "client_cli/output/health.h"
#include "client_cli/output/printer.h"
#include "client_cli/output/render.h"
#include "client_cli/parse/commands.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/line.h"
#include "client_cli/shell/delivery.h"
#include "client_cli/shell/members_wait.h"
#include "client_cli/shell/read_ahead.h"
#include "client_cli/shell/roll_call.h"
#include "client_cli/terminal/input.h"
#include "client_cli/waiting_caller.h"
#include "common/base/time.h"

namespace tidemark::cli {

class BackupRotation;
class Importer;
class ProgressBar;

using MemberViews = std::map<size_t, protocol::MembersOk>;  // by endpoint

struct ShellOptions {
  OutputFormat format = OutputFormat::kText;
  bool raw = false;    // see Printer
  bool trace = false;  // each command shows its requests and replies
  Mode mode = Mode::kAny;
  bool any_program = false;      // the nodes may be of another program than Tidemark
  bool resumed = false;          // the cluster has data of an earlier start
  bool fail_on_missing = false;  // a read that finds no key fails
  std::optional<std::chrono::milliseconds> stale_if_error;  // see client::Call
  bool commands_from_stdin = false;
  bool terminal = false;     // a user can read news at once
  bool has_prompt = false;   // which shows the node in use
  bool one_command = false;  // no further command follows that would use the session
  bool watched = false;      // a user sees stderr
  Duration timeout;          // how long to wait for an answer, and after a write for its fate
  std::optional<Duration> change_timeout;   // for the end of a change of the members; for health
  std::optional<Duration> request_timeout;  // within which nodes answer every request, if known
  std::string node_program;                 // the value of --node
  // Called when the session has taken in an answer that came after its command had ended.
  std::function<void()> on_late_answer = [] {};
  // Called when the session has taken in the answer to a command, before that is printed.
  std::function<void()> on_answer = [] {};
};

class Shell final : public Host, private Reporter {
 public:
  // The session begins by using the first node.
  Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
        WaitingCaller* caller);

  // Carries out a line of the prompt and prints its result. Returns false after `exit`. A read
  // is sent together with those that follow it in `input`, whose lines must be carried out next.
  bool Execute(std::string_view line, const LineSource* input);
  // The same for a command that is split into words already.
  bool Execute(std::vector<Word> words);
  // Reads a key, which makes the cluster elect a leader if it has none. If none is elected in time,
  // that is printed, and the session starts anyway.
  void AwaitLeader();
  // Tells a new user what to type, as far as AwaitLeader has found that it works with these nodes.
  void SuggestFirstSteps() const;

  // The exit status after the commands so far.
  ExitStatus status() const { return out_.status(); }
  // Whether a command has changed something in the cluster.
  bool has_changed() const { return has_changed_; }

  std::string Prompt() const override;
  std::vector<std::string> TakeNodeEvents() override;
  const std::vector<std::string>& nodes() const override { return cluster_->nodes(); }
  Mode mode() const override { return options_.mode; }
  std::optional<KeyPage> KeysWith(const std::string& prefix) override;

 private:
  struct Page {
    const protocol::ScanOk& ok;
    const json::Json& body;
    const Asked& asked;
  };
  // May change the request for the next page, which has no `after` if there is none. Returns false
  // if it wants no more.
  using PageHandler = std::function<bool(const Page& page, client::Scan* next)>;
  // What commands have written to stdout, beside the printer's lines.
  enum class Streamed { kNothing, kText, kBackup };

  bool Execute(const Line& line);
  void Refuse(const Line& line);
  void SetTracing(bool traces);
  void Do(const Nothing&) {}
  void Do(const client::WriteRequest& request);
  void Do(const client::ReadRequest& request);
  void Do(const WriteFromFile& command);
  void Do(const Pasted& request);
  void Do(const Ping& ping);
  void Do(const Fate& fate);
  void Do(const Exchange& exchange);
  void Do(const client::BatchRead& request);
  void Do(const DeleteKeys& command);
  void Do(const LockAndRun& command);
  void Do(const ListKeys& list);
  void Do(const CountKeys& command);
  void Do(const WatchKeys& watch);
  void Do(const Export& command);
  void Do(const Import& command);
  void Do(const ShowHealth& health);
  void Do(const ShowReplicas& replicas);
  void Do(const TakeBackup& command);
  void Do(const RotateBackups& command);
  void Do(const CheckBackup& command);
  void Do(const Use& use);
  void Do(const ShowStatus& status);
  void Do(const ShowMembers& members);
  void Do(const CompleteChange& command);
  void Do(const AddIfMissing& command);
  void Do(const Transfer& transfer);
  void Do(const DataLimit& limit);
  void Do(const ShowSession& session);
  void Do(const SetSession& session);
  void Do(const ResetSession& reset);
  void Do(const Kill& kill);
  void Do(const Restart& restart);
  void Do(const Partition& partition);
  void Do(const Lag& lag);
  void Do(const Hold& hold);
  void Do(const Heal& heal);
  void Do(const Record& record);
  void Do(const Diagram& diagram);
  void Do(const Help& help);
  void Do(const Clear& clear);
  void Do(const Exit& exit);

  // Lets the session see all that a resumed cluster has, unless it has done so. Otherwise a node
  // could miss what was written before the last exit.
  absl::Status CatchUp();
  // Does the read of AwaitLeader in a way that any node understands, and finds out whether the
  // nodes are plain ones. These may ignore other requests, or crash on them.
  client::AttemptsResult ProbeNodes();
  // Reports that the read of AwaitLeader has got no answer. Restarts a node that the read has
  // ended.
  void ReportUnansweredStart(const client::AttemptsResult& attempts);
  bool SuggestsRecording() const;
  void HintAtSemicolon() const;
  // Returns whether the write has taken effect.
  bool Deliver(const client::WriteRequest& request);
  // Returns true only if a linearizable read has confirmed it.
  bool ClusterContains(const protocol::Session& history);
  // These three report a failure, and return nullopt then. If `out_of_space` is given, the error of
  // a full volume goes there instead.
  std::optional<protocol::BackupOk> DownloadBackup(const std::string& path,
                                                   absl::Status* out_of_space = nullptr);
  std::optional<protocol::BackupOk> DownloadDraft(BackupRotation* rotation);
  std::optional<protocol::MembersOk> CurrentMembers();
  void AwaitMembers(AwaitedMembers awaited);
  void ReportUnfinished(std::string_view reason, const MembersWait::Result& result);
  // Starts the node that `request` adds, if it is the client's to start. Returns false if that is
  // not possible, which is reported.
  bool StartNewNode(const client::WriteRequest& request);
  // Finds out which of the wiped nodes have become members again.
  void UpdateWiped();
  client::Call CallFor(std::string body, std::vector<size_t> endpoints, Duration timeout) const;
  client::Call Planned(client::Call call, std::vector<size_t> endpoints, Duration timeout) const;
  // A node answers every request within its own timeout, and would cut a longer wait short.
  bool WaitsTooLong(const client::ReadRequest& request) const;
  // Returns the calls for this read, and for those of the next lines that can go with it.
  std::vector<client::Call> CallsFrom(const client::ReadRequest& request) const;
  void Ask(client::Call call, uint64_t need);
  // For a request that changes something, but is no write. `doubt` says what may still happen if
  // its outcome is not known.
  void AskForChange(client::Call call, const std::string& doubt);
  void ReportChange(const client::AttemptsResult& attempts, const std::string& doubt);
  void Report(const client::AttemptsResult& attempts, uint64_t need);
  // If a prompt shows the node in use, or `use` has chosen it, requests that change nothing go to
  // this node only, so that a user sees what it knows.
  client::Call PlannedRead(client::Call call, Duration timeout) const;
  void ReportNoReply(const client::AttemptsResult& attempts, std::string_view doubt = "");
  void ReportReply(const Asked& asked, const client::Reply& reply) override;
  void ReportExchange(const Asked& asked, const protocol::TxnOk& ok, const json::Json& body);
  // Warns once for each command if a reply is stale.
  void NoteStaleness(const protocol::Reply& reply);
  void ReportFailure(std::string_view reason, const std::string& text,
                     const std::optional<client::WriteId>& unsettled) override;

  // Returns false if a request has failed, which is reported in place of `bar`.
  bool ForEachPage(client::Scan scan, bool counts, const PageHandler& handler,
                   ProgressBar* bar = nullptr);
  // Does what KeysWith does, within the prefixes that the refusal of a restricted token names.
  std::optional<KeyPage> AllowedKeysWith(const std::string& prefix, const json::Json& refusal);
  // Returns whether the user may want to go on from `request->since`.
  bool Follow(const WatchKeys& watch, client::Changes* request);
  client::AttemptsResult Poll(const client::Changes& request, std::optional<size_t> answered);
  void ReportTrouble(const client::AttemptsResult& attempts);
  void PrintChanges(const std::vector<protocol::Change>& changes, const json::Json& body);
  void ImportFrom(int fd, Importer* importer);
  // An empty name means stdin too.
  static bool IsStdin(const std::string& file);
  // If `path` is stdout, nothing else is printed there from now on. Returns false if earlier output
  // would spoil the file, which is reported.
  bool ClaimOutput(const std::string& path, bool is_backup);
  void RefuseStdout();

  // Sends `request` to all endpoints, and to the members that are not among them.
  Round AskMembers(const std::string& request);
  // Asks the endpoints for the names of their nodes, which far ones have not told at the start.
  // If `wanted` is a member without an endpoint, adds endpoints for the members. Returns the names
  // of all endpoints and members.
  std::vector<std::string> LearnNames(const std::string& wanted);
  // Returns a row for each member that has none. `rows` are those of all endpoints.
  std::vector<NodeStatus> OtherMembers(const std::vector<NodeStatus>& rows);

  void TakeOver(const client::Seen& other);
  void PrintSession(std::string_view first = "", Printer::Members more = {});

  void ReportSlow(const std::vector<size_t>& endpoints);
  // `attempts` are those to get the endpoint's status.
  std::string WhatItWaitsFor(const client::AttemptsResult& attempts);

  bool IsReadReplica(size_t endpoint);
  // For an administrative request. Passes over the read replicas, which refuse it.
  client::AttemptsResult RunAtMember(client::Call call);
  NodeStatus ToNodeStatus(size_t endpoint, const client::AttemptsResult& attempts);

  // Whether the client's router chooses the node in use. Otherwise it is `in_use_`.
  bool IsRouted() const;
  size_t InUse() const;
  const std::string& in_use() const { return nodes()[InUse()]; }
  // These three report a failure, and return nullopt then.
  std::optional<size_t> Find(const std::string& node);
  // Also takes "leader" and "follower", unless a node has that name.
  std::optional<size_t> FindByNameOrRole(const std::string& word);
  // A follower is none of `others`.
  std::optional<size_t> FindByRole(const std::string& role,
                                   const std::set<std::string>& others = {});
  // Whether `word` is "leader" or "follower", and no node has that name.
  bool IsRole(const std::string& word);
  // The members and the leader as each of these endpoints knows them. The silent ones are left out.
  // Returns nullopt if the user interrupts.
  std::optional<MemberViews> AskForViews(const std::vector<size_t>& endpoints);
  // Returns client::Call::opens_at for a write to this endpoint.
  std::optional<size_t> WhereToOpen(size_t endpoint);
  // Returns what may surprise a user who has just held this endpoint's node; may be empty.
  std::string RemarkOnHold(size_t endpoint);
  // Returns all nodes in their order, rotated so that `endpoint` is the first.
  std::vector<size_t> EndpointsFrom(size_t endpoint) const;
  // The same from the node in use. A call that is planned with these is routed, if IsRouted().
  std::vector<size_t> Endpoints() const { return EndpointsFrom(InUse()); }
  // Waits until the router has chosen a cluster. Call this before sending a write directly to the
  // shell's current node, bypassing the router. Otherwise the write might go to the wrong cluster.
  void ChooseCluster();
  // Takes the names that probes have found. Returns what to tell the user about a move; may be
  // empty.
  std::string FollowRouter();
  std::optional<size_t> AnotherThatRuns(size_t endpoint) const;
  // Returns advice for when the node in use cannot be reached.
  std::string WhatToDo() const;
  // Switches to another node that runs if the node in use is dead. Returns what to tell the user
  // about that; may be empty.
  std::string MoveOn();

  void PrintNodeEvents();

  const ShellOptions options_;
  Printer out_;
  client::SessionState* const session_;
  ClusterControl* const cluster_;
  WaitingCaller* const caller_;
  Delivery delivery_;
  ReadAhead ahead_;
  const LineSource* input_ = nullptr;  // of the command that is being carried out; may be null
  bool fails_on_missing_ = false;      // that command
  bool traces_ = false;                // that command
  bool bounds_staleness_ = false;      // that command
  bool has_if_behind_ = false;         // that command
  std::string with_semicolon_;         // see Line
  bool caught_up_ = !options_.resumed;
  size_t in_use_ = 0;
  size_t told_home_ = 0;       // where the user knows the router to be
  bool chosen_ = false;        // by `use`
  uint64_t committed_at_ = 0;  // the last write
  bool completes_change_ = false;
  bool exchanges_ = false;        // the command is an Exchange
  bool was_stale_ = false;        // a reply to this command
  bool expects_silence_ = false;  // a node is asked to wait
  bool probing_ = false;
  bool lacks_reads_ = false;  // no node has served the ryw_read of ProbeNodes
  bool has_changed_ = false;
  Streamed stdout_has_ = Streamed::kNothing;
  bool exit_ = false;
  std::string line_;  // the command that is being carried out
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_SHELL_H_
