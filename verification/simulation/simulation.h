// Simulates a whole cluster with its clients, disks, clocks and network, in one thread, from one
// seed and in virtual time. Equal settings give exactly the same run.
//
// Messages are passed as the core's own structs. A run checks the safety properties of Raft at each
// step (verification/safety), each answer against the state that the log produces (clients.h), and
// at the end the history of what clients saw (harness/check).
#ifndef TIDEMARK_VERIFICATION_SIMULATION_SIMULATION_H_
#define TIDEMARK_VERIFICATION_SIMULATION_SIMULATION_H_

#include <array>
#include <bit>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "harness/check/violation.h"
#include "verification/safety/history_tree.h"
#include "verification/safety/reference_executor.h"
#include "verification/safety/safety_checker.h"
#include "verification/simulation/campaign/coverage_observer.h"
#include "verification/simulation/campaign/run_coverage.h"
#include "verification/simulation/clients/clients.h"
#include "verification/simulation/clients/program_counters.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/faults/fault_script.h"
#include "verification/simulation/faults/message_holds.h"
#include "verification/simulation/machines/machine.h"
#include "verification/simulation/machines/network.h"
#include "verification/simulation/plan.h"
#include "verification/simulation/recorder.h"
#include "verification/simulation/replicas/replica_counters.h"
#include "verification/simulation/settings.h"
#include "verification/simulation/slots.h"

namespace tidemark::simulation {

class Connections;
class Programs;
class Replicas;
struct ReplyOrigin;

struct RunResult {
  std::optional<check::Violation> violation;
  // Counts the runs whose history the search could neither explain nor refute within its steps.
  // They have neither failed nor passed.
  uint64_t undecided_runs = 0;
  uint64_t trace_hash = 0;  // of everything that happened, in order
  int64_t ended_at_us = 0;  // in simulated time
  Clients::Counters clients;
  ProgramCounters programs;
  ReplicaCounters replicas;
  uint64_t event_count = 0;
  uint64_t message_count = 0;
  uint64_t election_count = 0;
  uint64_t committed_entries = 0;
  uint64_t injection_count = 0;
  uint64_t greedy_scans = 0;
  uint64_t runs_without_quorum = 0;  // runs in which no quorum that could recover was left
  std::array<uint64_t, kFaultKindCount> fault_counts{};  // by BitIndexOf; also those of clients
  uint32_t operation_count = 0;                          // how many numbers were drawn so far
  RunCoverage coverage;
  std::vector<Reseed> reseeds;  // of the settings and of the futures that it took
};

// Decides where a run continues in more than one future.
class ForkPolicy {
 public:
  virtual ~ForkPolicy() = default;
  // To be called when the run has just reached `coverage_points`. Returns nullopt if the run
  // continues as before, or a number if this is another future, which uses different random numbers
  // from here on.
  virtual std::optional<uint64_t> MaybeFork(const Settings& settings, int64_t now_us,
                                            const CoveragePointSet& coverage_points) = 0;
};

class Simulation {
 public:
  // `recorder` and `fork_policy` may be null; otherwise they must outlive this object.
  explicit Simulation(const Settings& settings, Recorder* recorder = nullptr,
                      ForkPolicy* fork_policy = nullptr);
  ~Simulation();

  // Must be called only once. Stops at the first violation.
  RunResult Run();
  const Plan& plan() const { return plan_; }
  // What the clients did and saw. If another history replaced theirs, only the part before that.
  const check::History& history() const {
    return replaced_history_ ? *replaced_history_ : clients_.history();
  }

 private:
  struct ReplyInFlight {
    uint32_t ordinal = 0;
    int64_t sent_us = 0;
    protocol::Reply reply;
  };
  struct Injection {
    InjectionKind kind = InjectionKind::kPartition;
    int node = 0;
    uint64_t partition_generation = 0;
    uint32_t filled_disk_mask = 0;  // a bit for each node whose disk it filled
    bool is_second_stage = false;
    int retry_count = 0;  // attempts at something that has to wait for the right moment
    server::WriterRegistrationRecord writer_registration;  // of the copy that replaced the disk
  };
  // The current directed fault.
  struct DirectedFault {
    uint32_t injection_ordinal = 0;
    FaultScript script;
    Random random{0};
    MessageHolds holds;
    size_t stage_index = 0;
    bool has_stage_begun = false;
    int64_t stage_deadline_us = 0;
    bool sends_requests = false;
    uint32_t request_count = 0;
  };
  // The current fault that lets disks go back.
  struct Rewind {
    enum class Stage { kRewindDisks, kStartRewound, kStartAll };
    Stage next_stage = Stage::kRewindDisks;
    Random random{0};
    std::vector<SimulatedDisk> disk_copies;  // by machine
    std::array<bool, kMaxNodes> stays_down{};
  };
  // The current fault that interrupts a change of the members.
  struct Interruption {
    uint32_t injection_ordinal = 0;
    Random random{0};
    bool waits_for_joint = false;  // it waits for a change of the voters
    int first_leader = -1;         // the leaders that it has cut off
    int second_leader = -1;
    int64_t deadline_us = 0;
  };

  // simulation.cc
  int64_t LaunchNodes();
  int64_t FaultsEndUs() const;
  void DispatchEvent(const Event& event);
  void DeliverMessage(int node, uint32_t slot);
  void DeliverReply(const ReplyInFlight& in_flight);
  void OnWake(const Event& event);
  void OnSyncDone(Machine* machine, uint32_t boot_id);
  void OnSnapshotWorkDone(Machine* machine, uint32_t boot_id);
  void BeginRequest();
  void SendRequest(Attempt* attempt, Random* random);
  void OnRequestArrived(Attempt* attempt);
  void OnProgramEvent(const Event& event);
  void DeliverRequest(int endpoint, protocol::ClientRequest&& request);
  bool IsOver() const { return safety_checker_.violation().has_value() || is_done_; }
  void FailLivelock();
  void MaybeReseed();
  void ApplyReseed(uint64_t number);
  void AddToTraceHash(uint64_t word);

  // machines.cc: what machines do
  storage::DirectoryOwner OwnerOf(const Machine& machine) const;
  void StartNode(Machine* machine);
  void StopNode(Machine* machine);
  void DeliverInput(Machine* machine, server::Input&& input);
  void ScheduleInboxDrain(Machine* machine, int64_t at_us);
  void DrainInbox(Machine* machine);
  void UpdateBackpressure(Machine* machine);
  void QueueConnectionInputs(Machine* machine);
  class MachinePorts;

  void StepNode(Machine* machine, std::span<server::Input> inputs);
  // Called by the node's ports (MachinePorts): InspectOutput looks at a step's output, and
  // SubmitToDisk carries out what concerns the disk.
  void InspectOutput(Machine* machine, const server::Output& out);
  void SubmitToDisk(Machine* machine, server::Output* out);
  void BeginSync(Machine* machine);
  void SendMessage(Machine* from, server::PeerMessage&& message);
  bool IsLaunched(const Machine& machine) const;
  void ScheduleMessage(int64_t arrives_us, int to, server::PeerMessage&& message);
  void RouteReply(Machine* machine, protocol::Reply&& reply);
  void ScheduleReply(protocol::Reply&& reply, int64_t sent_us);
  void ScheduleWake(Machine* machine);
  bool RoundTripThroughCodec(server::PeerMessage* message);

  // replica_clients.cc: requests at read replicas
  void AddReplicas();
  void MaybeChooseReplica(Attempt* attempt);
  void OnReplicaReply(int endpoint, protocol::Reply&& reply, const ReplyOrigin& origin);
  std::array<bool, kMaxNodes> HealthyUpstreamNodes() const;

  // observe.cc: checks what a machine did
  void ObserveStep(Machine* machine, const server::Output& out);
  void RecordStep(const Machine& machine);
  void ObserveVote(const Machine& machine, const raft::HardState& state);
  void ObserveAppend(Machine* machine, const raft::EntryRef& entry);
  void ObserveLeader(const Machine& machine);
  // `previous_last_index`: the end of the log before this step.
  void ObserveCommits(Machine* machine, Index previous_last_index);
  void CheckDurableCommit(const Machine& machine, raft::LogPosition position,
                          Index previous_last_index);
  void CheckCommitOfOwnTerm(const Machine& machine, raft::LogPosition position);
  void ScheduleCommitHint(Machine* machine);
  void WriteCommitHint(Machine* machine, uint32_t boot_id);
  void ScheduleSnapshotWork(Machine* machine);
  void DeliverInputs(Machine* machine, std::vector<server::Input> inputs);
  bool IsEntryOnDisk(const Member& member, raft::LogPosition position) const;
  bool IsVoteOnDisk(const Member& voter, const Member& leader, Term term) const;

  // histories.cc: where each log is in the tree of all histories
  void TrackRecoveredLog(Machine* machine, const server::RecoveredState& recovered);
  void TrackLogChanges(Machine* machine, const server::Output& out);
  void TrackLogBase(Machine* machine, Index base, const kv::StateMachine& state);
  void TrackLogEntry(Machine* machine, const raft::EntryRef& entry);

  // statuses.cc: the answers to `status`
  static Machine::LogProgress LogProgressOf(const Machine& machine);
  void CheckStatus(const Machine& machine, const server::Output& out,
                   const protocol::StatusOk& status);

  // faults.cc: faults of machines and links
  void BeginInjection();
  void Inject(uint32_t ordinal, InjectionKind kind, Random* random);
  void OnFaultTimer(uint32_t ordinal);
  int64_t DrawFaultDurationUs(Random* random, int64_t max_ms) const;
  void ScheduleFaultTimer(int64_t delay_us, uint32_t ordinal);
  void Crash(Machine* machine);
  void StartIfDown(Machine* machine);
  void CrashAndRestart(Machine* machine);
  void ScheduleRestart(int64_t delay_us, const Machine& machine);
  void InjectCrash(Machine* machine, uint32_t ordinal, int64_t duration_us);
  void InjectWipe(Machine* machine, uint32_t ordinal, int64_t duration_us);
  void InjectClog(Machine* machine, Random* random);
  void InjectPause(Machine* machine, int64_t duration_us);
  void InjectClockFault(Machine* machine, InjectionKind kind, Random* random);
  void InjectSlowDisk(Machine* machine, int64_t duration_us);
  void InjectCatchUp(Machine* machine, uint32_t ordinal, int64_t duration_us);
  void InjectTransfer(Machine* successor, int leader, Random* random);
  void CountFault(Fault fault) { ++result_.fault_counts[BitIndexOf(fault)]; }
  int FindLeader() const;
  void RecordFaultEvent(const std::string& text, const std::string& directive = "");

  // directed.cc: faults that know the protocol
  void InjectDirectedFault(uint32_t ordinal, Random* random);
  void ContinueFaultScript(uint32_t ordinal);
  void BeginStage();
  bool IsStageOver() const;
  void EndStage();
  void EndFaultScript();
  void DeposeTarget(Stage::DisruptionMethod method);
  void RestrictCampaigns(bool target_only);
  void BlockTarget(Stage::DisruptionMethod method);
  void ReleaseHeldMessages(bool from_target, bool in_order, int64_t duration_us);
  void SendDirectedRequests();
  bool IsLeader(int node) const;

  // disk_faults.cc: disks that are full, hang, or are slow at the same time
  void InjectFullDisk(int node, uint32_t ordinal, int64_t duration_us, Random* random);
  void FillDisk(Machine* machine, uint32_t ordinal, uint64_t free_bytes);
  void FreeDisks(uint32_t machine_mask);
  void PollFreeSpace(Machine* machine);
  void InjectHungDisk(int node, uint32_t ordinal, Random* random);
  void EndDiskHang(Machine* machine);
  void InjectSlowSyncs(int64_t duration_us, Random* random);
  void InjectFullTail(uint32_t ordinal, int64_t duration_us, Random* random);
  void DeposeBehindFullDisks(uint32_t ordinal);
  void EndFullTail(const Injection& injection);

  // members.cc: changes of the members, and what the cluster can bear
  bool IsIntact(const Member& member) const;
  bool IsMember(const Machine& machine) const;
  bool MayBeMember(const Machine& machine) const;
  bool IsTargetMember(const Machine& machine) const;
  bool CanTolerateLossOf(const Machine& machine) const;
  void WipeDisk(Machine* machine);
  bool StartEmptyIfNewOrRemoved(Machine* machine);
  bool MayRemoveVoter(const NodeId& id) const;
  protocol::RequestBody DrawOperatorRequest(Random* random) const;
  void InjectMemberChange(int node, uint32_t ordinal, int64_t duration_us, Random* random);
  // A machine that is added starts after `start_delay_us`.
  void SendOperatorRequest(protocol::RequestBody operator_request, int node, uint32_t ordinal,
                           int64_t start_delay_us, Random* random);
  bool MembersMustChange() const;
  bool MembersMayChange() const;
  void WipeRolledBackDisks();
  void ReconcileMembers();

  // interruptions.cc: a change of the members loses two leaders
  void InjectInterruption(uint32_t ordinal, Random* random);
  void SetInterruptionTimeout(int64_t duration_us);
  void AdvanceInterruption(const Machine& machine, const server::Output& out);
  void CutFromMajority(const Machine& leader, int voters_percent, int learners_percent);
  void EndInterruption(uint32_t ordinal);

  // rewinds.cc: any disks go back
  void InjectRewind(uint32_t ordinal, Random* random);
  void ContinueRewind(uint32_t ordinal);
  void RewindDisks();
  SimulatedDisk DrawPastDisk(const Machine& machine, Random* random);
  void WipeAndRejoin(Machine* machine);

  // moves.cc: processes at other addresses, and two under one name
  void InjectMove(Machine* machine, Random* random);
  void ReplaceMachine(Machine* machine, int64_t duration_us, Random* random);
  void StartDuplicate(const Machine& machine, Random* random);
  Machine* MoveDiskToSpare(Machine* machine, Random* random);
  Machine* TakeSpare(Random* random);
  void RetireSpare(Machine* spare);
  void AssignAddress(Machine* machine, bool knows_all_addresses, Random* random);
  void RefreshKnownAddresses(Machine* machine) const;
  void ReconcileSpares();
  void CheckSpares();

  // upgrade.cc: a cluster that begins at level 1
  void ContinueUpgrade();

  // slowness.cc: links and disks that stay slow
  void SlowDown();
  bool MustKeepLeader() const;
  void FailUnstableLeader(const std::string& description);

  // cluster_outages.cc: no majority runs for longer than keys live
  void InjectClusterOutage(uint32_t ordinal, Random* random);
  void CrashMajority(uint32_t ordinal, int64_t duration_us, Random* random);
  void CrashInOutage(Machine* machine);

  // greedy_readers.cc: scans that never let up
  void ScheduleGreedyReaders();
  void SendGreedyScans(uint32_t count);
  void OnGreedyReply(Machine* machine);
  void CheckProgressUnderScans(const Machine& machine);

  // kept_reads.cc: limits the memory for the read results that nodes keep to answer retries
  void LimitKeptReads(uint32_t ordinal);
  void CheckMemoryGuardReply(const Machine& machine, const protocol::Reply& reply);

  // second_cluster.cc: a new cluster is forced on one disk, and the other members live
  bool MayForceSecondCluster(const Machine& machine) const;
  void InjectSecondCluster(Machine* machine, uint32_t ordinal, int64_t duration_us);
  void EndSecondCluster(Machine* machine);
  void CheckSecondClusterReply(const Machine& machine, const Attempt& attempt,
                               const protocol::Reply& reply);

  // rolled_back.cc: a disk that is rolled back
  void InjectRollback(Machine* machine, uint32_t ordinal, int64_t duration_us);
  void ContinueRollback(uint32_t ordinal);
  void RetryRollbackLater(Machine* machine, uint32_t ordinal);
  void StartOnOlderCopy(Machine* machine, uint32_t ordinal);
  void StartOnOriginalDisk(Machine* machine, uint32_t ordinal);
  bool MayRollBack(const Machine& machine, const SimulatedDisk& disk_copy) const;
  bool IsSafeToForget(const Machine& machine) const;
  static bool CannotVote(const Machine& machine);
  static bool KeepsPromisesOf(const Machine& machine, const SimulatedDisk& older_disk,
                              server::WriterRegistrationRecord copied_registration);
  void SendWriteTo(const Machine& machine, uint32_t ordinal);
  void OnRollbackDetected(Machine* machine);
  void WipeAndStart(Machine* machine);

  // diverged_state.cc: corrupted memory
  bool IsDiverged(const Machine& machine) const;
  void InjectDivergedState(Machine* machine, uint32_t ordinal, Random* random);
  void CutOffThirdNode(const Machine& diverged, uint32_t ordinal, Random* random);
  void ObserveQuarantine(Machine* machine);
  void CheckQuarantine(const Machine& machine, const protocol::Reply& reply);

  // replaced.cc: the history that clients have seen is replaced by another
  void CopyDisks(uint32_t ordinal, int64_t duration_us);
  void RestoreDisks();
  void InjectForcedCluster(Machine* survivor);
  bool MayReplaceHistory() const;
  void StopAllNodes();
  void ReplaceHistory(safety::SafetyChecker&& safety_checker, safety::ReferenceExecutor&& reference,
                      uint64_t common_index);

  // healing.cc: who recovers after the faults
  // With `heals_last`, the majority is as small as possible, and does without that machine if it
  // can.
  void EndFaults(const Machine* heals_last = nullptr);
  void RecoverMachine(Machine* machine);
  void AddToHealed(Machine* machine);
  void KeepQuorumHealed();
  void ReplaceDivergedNodes();
  void HealAll();
  bool MustDetectDivergence(const Machine& machine) const;
  bool HasIntactQuorum() const;
  void EndWithoutQuorum();
  bool IsQuorum(const std::vector<int>& nodes) const;
  bool MayCountInQuorum(const Machine& machine) const;
  std::vector<int> ChooseMajority(const Machine* least_preferred, Random* random) const;
  void BreakUnhealedNodes(const std::array<bool, kMaxNodes>& is_healed, Random* random);

  // recovery.cc: what is required of them
  int64_t WithSlowHops(int64_t duration_us, int64_t hops) const;
  void SendProbes();
  void CheckProbes();
  void CheckFinalState();
  void CheckMembers();
  bool IsProbeSatisfied(int node) const;
  bool IsStillCatchingUp();
  std::string DescribeStall(int node) const;

  Settings settings_;
  const Plan plan_;
  Recorder* const recorder_;
  ForkPolicy* const fork_policy_;
  int64_t now_us_ = 0;
  TrueTime true_time_{now_us_};
  bool is_done_ = false;
  EventQueue events_;
  Random random_;  // for identities, disks and the choices of clients
  Network network_;
  std::vector<Machine> machines_;
  std::unique_ptr<Connections> connections_;  // null if nodes have no addresses
  // Wiped disks. The promises that they had made still count.
  std::vector<std::pair<Member, SimulatedDisk>> lost_disks_;
  // For disks that are rolled back, by fault: the copy that will replace the disk, and after that
  // the disk itself.
  std::map<uint32_t, SimulatedDisk> rollback_disks_;

  Slots<server::PeerMessage> messages_in_flight_;
  Slots<ReplyInFlight> replies_in_flight_;

  safety::SafetyChecker safety_checker_;
  safety::ReferenceExecutor reference_executor_;
  Clients clients_;
  CoverageObserver coverage_observer_;
  safety::HistoryTree history_tree_;
  std::unique_ptr<Programs> programs_;  // null if the run has none
  std::unique_ptr<Replicas> replicas_;  // likewise
  size_t next_reseed_index_ = 0;
  uint32_t next_operation_ = 1;
  uint32_t next_injection_ = 0;
  std::vector<Injection> injections_;
  uint64_t partition_generation_ = 0;
  std::unique_ptr<DirectedFault> directed_fault_;
  std::unique_ptr<Interruption> interruption_;
  std::unique_ptr<Rewind> rewind_;
  bool was_rewound_ = false;  // disks have gone back, so Raft's safety properties do not hold
  // A copy of all disks, and of what was known about the log at that moment.
  struct ClusterCopy {
    std::vector<SimulatedDisk> disks;
    std::vector<bool> has_diverged;
    size_t lost_disk_count = 0;
    safety::SafetyChecker safety_checker;
    safety::ReferenceExecutor reference;
  };
  std::unique_ptr<ClusterCopy> cluster_copy_;
  std::optional<check::History> replaced_history_;
  int64_t replaced_at_us_ = 0;
  bool has_diverged_states_ = false;
  int64_t burst_until_us_ = 0;  // until then clients send many times as many requests

  enum class Phase { kFaults, kHealing, kSettling };
  Phase phase_ = Phase::kFaults;
  int64_t phase_began_us_ = 0;
  int64_t settling_since_us_ = 0;
  std::array<bool, kMaxNodes> is_healed_{};
  bool defers_full_healing_ = false;  // once the majority serves, so that the members can change
  std::array<bool, kMaxNodes> must_detect_divergence_{};  // their states differ
  std::array<bool, kMaxNodes> served_probe_{};
  uint64_t progress_sum_ = 0;  // the number of entries committed and applied by all healed nodes
  int64_t last_progress_us_ = 0;
  std::vector<uint32_t> probe_ordinals_;

  RunResult result_;
};

// Checks what the clients saw and sets the violation, or `undecided_runs`. With `uses_search`, uses
// the search too, which tries at most `max_search_steps` operations.
void CheckClientHistory(const check::History& history, bool uses_search, uint64_t max_search_steps,
                        RunResult* result);

// Runs `settings` once and checks the history too. Every hundredth seed is run twice, because it is
// a violation if the two runs differ. With `fork_policy`, the returned result may be that of
// another future, which its reseeds identify.
RunResult Simulate(const Settings& settings, ForkPolicy* fork_policy = nullptr);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SIMULATION_H_
