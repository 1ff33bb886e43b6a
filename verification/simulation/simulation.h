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
#include <string>
#include <vector>

#include "absl/types/span.h"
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
struct Origin;

struct Result {
  std::optional<check::Violation> violation;
  // Counts the runs whose history the search could neither explain nor refute within its steps.
  // They have neither failed nor passed.
  uint64_t undecided = 0;
  uint64_t trace_hash = 0;  // of everything that happened, in order
  int64_t ended_us = 0;     // in simulated time
  Clients::Counters clients;
  ProgramCounters programs;
  ReplicaCounters replicas;
  uint64_t events = 0;
  uint64_t messages = 0;
  uint64_t elections = 0;
  uint64_t committed = 0;
  uint64_t faults = 0;
  uint64_t greedy_scans = 0;
  uint64_t lost = 0;  // runs in which no quorum that could recover was left
  std::array<uint64_t, kFaultKinds> played{};  // faults and what clients do, by their bits
  uint32_t operations = 0;                     // how many numbers were drawn so far
  RunCoverage reached;
  std::vector<Reseed> reseeds;  // of the settings and of the futures that it took
};

// Decides where a run continues in more than one future.
class ForkPolicy {
 public:
  virtual ~ForkPolicy() = default;
  // To be called when the run has just reached `coverage_points`. Returns nullopt if the run
  // continues as before, or a number if this is another future, which uses different random numbers
  // from here on.
  virtual std::optional<uint64_t> At(const Settings& settings, int64_t now_us,
                                     const CoveragePointSet& coverage_points) = 0;
};

class Simulation {
 public:
  // `recorder` and `fork_policy` may be null; otherwise they must outlive this object.
  explicit Simulation(const Settings& settings, Recorder* recorder = nullptr,
                      ForkPolicy* fork_policy = nullptr);
  ~Simulation();

  // Must be called only once. Stops at the first violation.
  Result Run();
  const Plan& plan() const { return plan_; }
  // What the clients did and saw. If another history replaced theirs, only the part before that.
  const check::History& history() const { return former_ ? *former_ : clients_.history(); }

 private:
  struct Answer {
    uint32_t ordinal = 0;
    int64_t sent_us = 0;
    protocol::Reply reply;
  };
  struct Injection {
    InjectionKind kind = InjectionKind::kPartition;
    int node = 0;
    uint64_t generation = 0;
    uint32_t nodes = 0;  // a bit for each node whose disk it filled
    bool halfway = false;
    int tries = 0;  // attempts at something that has to wait for the right moment
    server::WriterNumber writer_number;  // of the copy that replaced the disk
  };
  // The current directed fault.
  struct ActiveFault {
    uint32_t injection = 0;
    FaultScript script;
    Random random{0};
    Holds holds;
    size_t stage = 0;
    bool begun = false;
    int64_t until_us = 0;
    bool works = false;
    uint32_t asked = 0;
  };
  // The current fault that lets disks go back.
  struct Rewind {
    enum class Stage { kGoBack, kStart, kReturn };
    Stage next = Stage::kGoBack;
    Random random{0};
    std::vector<SimulatedDisk> copies;  // by machine
    std::array<bool, kMaxNodes> down{};
  };
  // The current fault that interrupts a change of the members.
  struct Interruption {
    uint32_t injection = 0;
    Random random{0};
    bool only_joint = false;  // it waits for a change of the voters
    int first = -1;           // the leaders that it has cut off
    int second = -1;
    int64_t until_us = 0;
  };

  // simulation.cc
  int64_t Launch();
  int64_t FaultsEndUs() const;
  void Dispatch(const Event& event);
  void Deliver(int node, uint32_t place);
  void TakeAnswer(const Answer& answer);
  void PassWake(const Event& event);
  void PassSync(Machine* machine, uint32_t boot_id);
  void PassWork(Machine* machine, uint32_t boot_id);
  void BeginRequest();
  void SendRequest(Attempt* attempt, Random* random);
  void Arrive(Attempt* attempt);
  void PassProgram(const Event& event);
  void Hand(int endpoint, protocol::ClientRequest&& request);
  bool Over() const { return safety_checker_.violation().has_value() || done_; }
  void FailLivelock();
  void EndMoment();
  void TakeCourse(uint64_t number);
  void Mix(uint64_t word);

  // machines.cc: what machines do
  storage::Owner OwnerOf(const Machine& machine) const;
  void Start(Machine* machine);
  void Stop(Machine* machine);
  void Feed(Machine* machine, server::Input&& input);
  void PlanInbox(Machine* machine, int64_t at_us);
  void TakeInbox(Machine* machine);
  void UpdateBackpressure(Machine* machine);
  void NotifyOfConnections(Machine* machine);
  class MachinePorts;

  void Step(Machine* machine, absl::Span<server::Input> inputs);
  // Called by the node's ports (MachinePorts): Watch looks at a step's output, and Submit carries
  // out what concerns the disk.
  void Watch(Machine* machine, const server::Output& out);
  void Submit(Machine* machine, server::Output* out);
  void BeginSync(Machine* machine);
  void Send(Machine* from, server::PeerMessage&& message);
  bool Launched(const Machine& machine) const;
  void Post(int64_t arrives_us, int to, server::PeerMessage&& message);
  void Reply(Machine* machine, protocol::Reply&& reply);
  void PostAnswer(protocol::Reply&& reply, int64_t sent_us);
  void PlanWake(Machine* machine);
  bool ThroughCodec(server::PeerMessage* message);

  // replica_clients.cc: requests at read replicas
  void AddReplicas();
  void ChooseReplica(Attempt* attempt);
  void ReplyOfReplica(int endpoint, protocol::Reply&& reply, const Origin& origin);
  std::array<bool, kMaxNodes> NodesThatFeed() const;

  // observe.cc: judges what a machine did
  void Observe(Machine* machine, const server::Output& out);
  void RecordStep(const Machine& machine);
  void ObserveVote(const Machine& machine, const raft::HardState& state);
  void ObserveAppend(Machine* machine, const raft::EntryRef& entry);
  void ObserveLeader(const Machine& machine);
  // `last_before`: the end of the log before this step.
  void ObserveCommits(Machine* machine, Index last_before);
  void CheckDurableCommit(const Machine& machine, raft::LogPosition at, Index last_before);
  void CheckCommitOfOwnTerm(const Machine& machine, raft::LogPosition at);
  void PlanHint(Machine* machine);
  void WriteHint(Machine* machine, uint32_t boot_id);
  void PlanWork(Machine* machine);
  void FeedAll(Machine* machine, std::vector<server::Input> inputs);
  bool OnDisk(const Member& member, raft::LogPosition at) const;
  bool VoteOnDisk(const Member& voter, const Member& leader, Term term) const;

  // histories.cc: where each log is in the tree of all histories
  void TraceStart(Machine* machine, const server::Recovered& recovered);
  void TraceStep(Machine* machine, const server::Output& out);
  void TraceBase(Machine* machine, Index base, const kv::StateMachine& state);
  void TraceEntry(Machine* machine, const raft::EntryRef& entry);

  // statuses.cc: the answers to `status`
  static Machine::Figures FiguresOf(const Machine& machine);
  void CheckStatus(const Machine& machine, const server::Output& out,
                   const protocol::StatusOk& status);

  // faults.cc: faults of machines and links
  void BeginInjection();
  void Do(uint32_t ordinal, InjectionKind kind, Random* random);
  void Undo(uint32_t ordinal);
  int64_t DrawInjectionSpan(Random* random, int64_t max_ms) const;
  void UndoAfter(int64_t span_us, uint32_t ordinal);
  void Crash(Machine* machine);
  void StartAgain(Machine* machine);
  void Restart(Machine* machine);
  void LaunchAfter(int64_t span_us, const Machine& machine);
  void DoCrash(Machine* machine, uint32_t ordinal, int64_t span_us);
  void DoWipe(Machine* machine, uint32_t ordinal, int64_t span_us);
  void DoClog(Machine* machine, Random* random);
  void DoPause(Machine* machine, int64_t span_us);
  void DoClock(Machine* machine, InjectionKind kind, Random* random);
  void DoSlowDisk(Machine* machine, int64_t span_us);
  void DoCatchUp(Machine* machine, uint32_t ordinal, int64_t span_us);
  void DoTransfer(Machine* successor, int leader, Random* random);
  void CountPlayed(Fault fault) { ++result_.played[Place(fault)]; }
  int Leader() const;
  void Emit(const std::string& text, const std::string& directive = "");

  // directed.cc: faults that know the protocol
  void DoDirect(uint32_t ordinal, Random* random);
  void PlayOn(uint32_t ordinal);
  void BeginStage();
  bool StageIsOver() const;
  void EndStage();
  void EndFaultScript();
  void Depose(Stage::How how);
  void LetCampaign(bool target_only);
  void BlockTarget(Stage::How how);
  void ReleaseHeld(bool from_target, bool in_order, int64_t span_us);
  void AskDirected();
  bool Leads(int node) const;

  // disk_faults.cc: disks that are full, hang, or are slow at the same time
  void DoFullDisk(int node, uint32_t ordinal, int64_t span_us, Random* random);
  void Fill(Machine* machine, uint32_t ordinal, uint64_t left);
  void FreeDisks(uint32_t nodes);
  void Look(Machine* machine);
  void DoHungDisk(int node, uint32_t ordinal, Random* random);
  void EndHang(Machine* machine);
  void DoSlowSyncs(int64_t span_us, Random* random);
  void DoFullTail(uint32_t ordinal, int64_t span_us, Random* random);
  void DeposeBehindFullDisks(uint32_t ordinal);
  void EndFullTail(const Injection& injection);

  // members.cc: changes of the members, and what the cluster can bear
  bool IsAble(const Member& member) const;
  bool IsMember(const Machine& machine) const;
  bool IsPerhapsMember(const Machine& machine) const;
  bool IsWanted(const Machine& machine) const;
  bool CanLose(const Machine& machine) const;
  void LoseDisk(Machine* machine);
  bool StartEmpty(Machine* machine);
  bool MayTakeVoteOf(const NodeId& id) const;
  protocol::RequestBody DrawOrder(Random* random) const;
  void DoMembers(int node, uint32_t ordinal, int64_t span_us, Random* random);
  // A machine that is added starts after `starts_us`.
  void Order(protocol::RequestBody order, int node, uint32_t ordinal, int64_t starts_us,
             Random* random);
  bool MembersMustChange() const;
  bool MembersMayChange() const;
  void EmptyRolledBack();
  void ReconcileMembers();

  // interruptions.cc: a change of the members loses two leaders
  void DoInterruption(uint32_t ordinal, Random* random);
  void AwaitInInterruption(int64_t span_us);
  void WatchInterruption(const Machine& machine, const server::Output& out);
  void CutFromMajority(const Machine& leader, int voters_percent, int learners_percent);
  void EndInterruption(uint32_t ordinal);

  // rewinds.cc: any disks go back
  void DoRewind(uint32_t ordinal, Random* random);
  void ContinueRewind(uint32_t ordinal);
  void GoBack();
  SimulatedDisk DrawPastDisk(const Machine& machine, Random* random);
  void Rejoin(Machine* machine);

  // moves.cc: processes at other addresses, and two under one name
  void DoMove(Machine* machine, Random* random);
  void ReplaceMachine(Machine* machine, int64_t span_us, Random* random);
  void StartDuplicate(const Machine& machine, Random* random);
  Machine* KeepFormer(Machine* machine, Random* random);
  Machine* TakeSpare(Random* random);
  void Retire(Machine* spare);
  void GiveHost(Machine* machine, bool knows_all, Random* random);
  void NotifyHosts(Machine* machine) const;
  void ReconcileSpares();
  void JudgeSpares();

  // upgrade.cc: a cluster that begins at level 1
  void Upgrade();

  // slowness.cc: links and disks that stay slow
  void SlowDown();
  bool MustKeepLeader() const;
  void FailSteadyLeader(const std::string& what);

  // greedy_readers.cc: scans that never let up
  void PlanGreedyReaders();
  void SendGreedyScans(uint32_t count);
  void TakeGreedyAnswer(Machine* machine);
  void CheckProgress(const Machine& machine);

  // kept_reads.cc: limits the memory for the read results that nodes keep to answer retries
  void LimitKeptReads(uint32_t ordinal);
  void CheckGuardsAnswer(const Machine& machine, const protocol::Reply& reply);

  // second_cluster.cc: a new cluster is forced on one disk, and the other members live
  bool MayForceSecond(const Machine& machine) const;
  void ForceSecond(Machine* machine, uint32_t ordinal, int64_t span_us);
  void EndSecond(Machine* machine);
  void JudgeSecond(const Machine& machine, const Attempt& attempt, const protocol::Reply& reply);

  // rolled_back.cc: a disk that is rolled back
  void DoRollBack(Machine* machine, uint32_t ordinal, int64_t span_us);
  void ContinueRollback(uint32_t ordinal);
  void TryAgain(Machine* machine, uint32_t ordinal);
  void PutCopyInPlace(Machine* machine, uint32_t ordinal);
  void PutRightDiskBack(Machine* machine, uint32_t ordinal);
  bool MayRollBack(const Machine& machine, const SimulatedDisk& copy) const;
  bool MayForget(const Machine& machine) const;
  static bool HasNoPart(const Machine& machine);
  static bool IsWhole(const Machine& machine, const SimulatedDisk& replaced,
                      server::WriterNumber copied);
  void AskAt(const Machine& machine, uint32_t ordinal);
  void GaveUp(Machine* machine);
  void BeginEmpty(Machine* machine);

  // diverged_state.cc: corrupted memory
  bool IsOdd(const Machine& machine) const;
  void DoOddState(Machine* machine, uint32_t ordinal, Random* random);
  void CutOffThird(const Machine& odd, uint32_t ordinal, Random* random);
  void ObserveQuarantine(Machine* machine);
  void CheckQuarantine(const Machine& machine, const protocol::Reply& reply);

  // replaced.cc: the history that clients have seen is replaced by another
  void CopyDisks(uint32_t ordinal, int64_t span_us);
  void RestoreDisks();
  void DoForce(Machine* survivor);
  bool MayReplaceHistory() const;
  void StopAll();
  void ReplaceHistory(safety::SafetyChecker&& safety_checker, safety::ReferenceExecutor&& reference,
                      uint64_t common);

  // healing.cc: who recovers after the faults
  // With `heals_last`, the majority is as small as possible, and does without that machine if it
  // can.
  void EndFaults(const Machine* heals_last = nullptr);
  void Recover(Machine* machine);
  void HealToo(Machine* machine);
  void KeepQuorumHealed();
  void ReplaceCorruptNodes();
  void HealAll();
  bool ToBeFoundOut(const Machine& machine) const;
  bool QuorumIsAble() const;
  void GiveUpAsLost();
  bool IsQuorum(const std::vector<int>& nodes) const;
  bool MayBeNeeded(const Machine& machine) const;
  std::vector<int> ChooseMajority(const Machine* last, Random* random) const;
  void BreakRest(const std::array<bool, kMaxNodes>& healed, Random* random);

  // recovery.cc: what is required of them
  int64_t Stretched(int64_t span_us, int64_t hops) const;
  void SendProbes();
  void JudgeProbes();
  void JudgeEnd();
  void JudgeMembers();
  bool Served(int node) const;
  bool StillCatchingUp();
  std::string WhatIsMissing(int node) const;

  Settings settings_;
  const Plan plan_;
  Recorder* const recorder_;
  ForkPolicy* const fork_policy_;
  int64_t now_us_ = 0;
  TrueTime true_time_{now_us_};
  bool done_ = false;
  EventQueue events_;
  Random chance_;  // for identities, disks and the choices of clients
  Network network_;
  std::vector<Machine> machines_;
  std::unique_ptr<Connections> connections_;  // null if nodes have no addresses
  // Wiped disks. The promises that they had made still count.
  std::vector<std::pair<Member, SimulatedDisk>> lost_disks_;
  // For disks that are rolled back, by fault: the copy that will replace the disk, and after that
  // the disk itself.
  std::map<uint32_t, SimulatedDisk> copies_;

  Slots<server::PeerMessage> post_;
  Slots<Answer> answers_;

  safety::SafetyChecker safety_checker_;
  safety::ReferenceExecutor reference_;
  Clients clients_;
  CoverageObserver coverage_observer_;
  safety::HistoryTree histories_;
  std::unique_ptr<Programs> programs_;  // null if the run has none
  std::unique_ptr<Replicas> replicas_;  // likewise
  size_t next_reseed_ = 0;
  uint32_t next_operation_ = 1;
  uint32_t next_injection_ = 0;
  std::vector<Injection> injections_;
  uint64_t partition_generation_ = 0;
  std::unique_ptr<ActiveFault> active_fault_;
  std::unique_ptr<Interruption> interruption_;
  std::unique_ptr<Rewind> rewind_;
  bool rewound_ = false;  // disks have gone back, so Raft's safety properties do not hold
  // A copy of all disks, and of what was known about the log at that moment.
  struct Copy {
    std::vector<SimulatedDisk> disks;
    std::vector<bool> was_odd;
    size_t lost_disks = 0;
    safety::SafetyChecker safety_checker;
    safety::ReferenceExecutor reference;
  };
  std::unique_ptr<Copy> copy_;
  std::optional<check::History> former_;
  int64_t replaced_at_us_ = 0;
  bool odd_states_ = false;     // whether there was one
  int64_t burst_until_us_ = 0;  // until then clients send many times as many requests

  enum class Phase { kFaults, kHealing, kSettling };
  Phase phase_ = Phase::kFaults;
  int64_t phase_began_us_ = 0;
  int64_t settles_since_us_ = 0;
  std::array<bool, kMaxNodes> healed_{};
  bool rest_heals_later_ = false;  // once the majority serves, so that the members can change
  std::array<bool, kMaxNodes> found_out_{};  // their states differ, and they must notice it
  std::array<bool, kMaxNodes> served_{};
  uint64_t progress_ = 0;  // the number of entries committed and applied by all healed nodes
  int64_t progress_at_us_ = 0;
  std::vector<uint32_t> probes_;

  Result result_;
};

// Judges what the clients saw and sets the violation, or `undecided`. With `search`, uses the
// search too, which tries at most `search_steps` operations.
void Judge(const check::History& history, bool search, uint64_t search_steps, Result* result);

// Runs `settings` once and judges the history too. Every hundredth seed is run twice, because it is
// a violation if the two runs differ. With `fork_policy`, the returned result may be that of
// another future, which its reseeds identify.
Result Simulate(const Settings& settings, ForkPolicy* fork_policy = nullptr);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SIMULATION_H_
