// Runs one real node with simulated peers. Their messages are valid and usually fit what the node
// has sent. They may arrive late, twice or out of order, and some of them are false. The fuzzer
// looks for failed assertions, steps that do not end, and memory that grows.
#ifndef TIDEMARK_VERIFICATION_FUZZ_PEERS_FUZZER_H_
#define TIDEMARK_VERIFICATION_FUZZ_PEERS_FUZZER_H_

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "common/base/random.h"
#include "common/base/time.h"
#include "node/host/node_host.h"
#include "node/server/io.h"
#include "node/server/server.h"
#include "node/server/testing/memory_disk.h"
#include "verification/fuzz_peers/peers_log.h"
#include "verification/fuzz_peers/requests.h"

namespace tidemark::fuzz_peers {

// Counts what the run has reached.
struct CoverageCounts {
  uint64_t steps = 0;
  uint64_t clusters_started = 0;
  uint64_t times_bootstrapped = 0;  // by the node itself
  uint64_t times_elected = 0;
  uint64_t times_deposed = 0;
  uint64_t committed_as_leader = 0;
  uint64_t snapshots_taken = 0;
  uint64_t snapshots_installed = 0;
  uint64_t snapshots_sent = 0;   // completely
  uint64_t unlisted_starts = 0;  // starts as an unlisted incarnation that caught up
  uint64_t times_state_distrusted = 0;
  uint64_t times_quarantined = 0;
  uint64_t times_rolled_back = 0;
  uint64_t restarts = 0;
  uint64_t false_messages = 0;
  uint64_t malformed_messages = 0;  // invalid messages of the peers, which the gateway refused
  uint64_t ok_replies = 0;
  uint64_t error_replies = 0;
  uint64_t messages_sent = 0;  // of the node
  uint64_t max_step_output = 0;
};

class Fuzzer {
 public:
  explicit Fuzzer(uint64_t seed);
  ~Fuzzer();
  // Gives the node one input or one batch of inputs.
  void Step();
  const CoverageCounts& counts() const { return counts_; }

 private:
  // How the peers behave for a while.
  enum class PeerPhase { kFollow, kLead, kIgnoreNode, kIdle };
  enum class HashBehavior { kHonest, kOneDiffers, kAllDiffer, kNodeDiffers };
  struct SnapshotTransfer {
    PeersLog::SnapshotFile file;
    uint64_t offset = 0;
  };

  class NodePorts;

  // fuzzer.cc: the node and its disk
  void BeginCluster();
  void StartNode();
  void Restart(bool wipe);
  void DeliverInput(server::Input input);
  void StepNode(std::vector<server::Input> inputs);
  void BeforeStep(std::span<const server::Input> inputs);
  void AfterStep(const server::Output& out);
  void RunNextEvent();
  void DeliverRandomMessage();
  void DrawPhase();
  int64_t RandomBelow(int64_t limit) { return random_.Between(0, limit - 1); }
  bool ChancePercent(int64_t percent) { return RandomBelow(100) < percent; }

  // peers.cc: what the peers do on their own
  void SendToNode(size_t peer, server::PeerBody body);
  void SendWithHeader(size_t peer, server::PeerBody body, Member to, ClusterId cluster);
  void BecomeLeader();
  void BootstrapByPeers();
  void Propose();
  void Commit(Index index);
  void StepPeerLeader();
  void SendEntries();
  void SendCommitNotice();
  void SendSnapshotChunk();
  void SendVoteRequest();
  void SendPeerRequest();
  void SendFalseMessage();
  Term DrawNearTerm();
  Term DrawFarTerm();
  raft::Payload DrawCommand();
  size_t RandomPeer() { return static_cast<size_t>(RandomBelow(2)); }
  bool IsPeerLeading() const { return phase_ == PeerPhase::kLead && leader_term_ != Term(); }

  // reactions.cc: how the peers react to the node's messages
  void OnMessage(const server::PeerMessage& message);
  void OnMessage(size_t peer, const raft::Body& body);
  void OnMessage(size_t peer, const server::PeerRequest& peer_request);
  server::ReadAnswer ServeRead(const server::ForwardRead& read);
  void OnMessage(size_t peer, const server::PeerReply& peer_reply);
  void OnMessage(size_t peer, const server::StateHash& node_hash);
  void OnMessage(size_t peer, const raft::RequestVote& request);
  void OnMessage(size_t peer, const raft::RequestBootstrap& request);
  void OnMessage(size_t peer, const raft::Vote& vote);
  void OnMessage(size_t peer, const raft::AppendEntries& append);
  void OnMessage(size_t peer, const raft::AppendReply& reply);
  void OnMessage(size_t peer, const raft::CommitNotice& notice);
  void OnMessage(size_t peer, const raft::NewerTerm& newer);
  void OnMessage(size_t peer, const raft::UnlistedNotice& unlisted);
  void OnMessage(size_t peer, const raft::RollbackNotice& rollback);
  void OnMessage(size_t peer, const raft::TimeoutNow& timeout);
  void OnMessage(size_t peer, const raft::RemovalNotice& removed);
  void OnMessage(size_t peer, const raft::Ping& ping);
  void OnMessage(size_t peer, const raft::Pong& pong);
  void OnMessage(size_t peer, const raft::BootstrapWanted& wanted);
  void OnMessage(size_t peer, const raft::WrongIncarnation& wrong);
  void OnMessage(size_t peer, const raft::WrongCluster& wrong);
  void OnMessage(size_t peer, const raft::InstallSnapshot& install);
  void OnMessage(size_t peer, const raft::InstallReply& reply);
  void AdoptEntries(const raft::AppendEntries& append);
  // Of what the node sent, mostly.
  raft::RoundEcho MaybeCorruptEcho(raft::RoundEcho echo);

  const uint64_t seed_;
  Random random_;
  CoverageCounts counts_;
  Time now_;

  // The node.
  Member self_;
  server::Options options_;
  server::testing::MemoryDisk disk_{Incarnation()};
  std::unique_ptr<host::Ports> ports_;
  std::unique_ptr<host::NodeHost> host_;
  const server::Server* node_ = nullptr;  // host_'s
  std::deque<server::Input> disk_results_;
  bool is_unlisted_learner_ = false;  // counted once a start
  struct StateBeforeStep {
    bool was_leader = false;
    bool was_state_trusted = false;
    bool was_quarantined = false;
    Index commit_index;
  };
  StateBeforeStep before_step_;
  uint64_t cluster_end_step_ = 0;

  // Its peers.
  std::array<Member, 2> peers_;
  ClusterId cluster_id_;
  std::unique_ptr<PeersLog> peers_log_;
  Term highest_term_;
  PeerPhase phase_ = PeerPhase::kIdle;
  uint64_t phase_end_step_ = 0;
  bool leader_proposes_ = false;  // while a peer leads
  HashBehavior hash_behavior_ = HashBehavior::kHonest;
  Term leader_term_;  // the term of the peer that leads; zero if none does
  size_t leading_peer_ = 0;
  Index next_index_;  // the next entry that it sends
  Index match_index_;
  uint64_t round_ = 0;
  std::optional<SnapshotTransfer> snapshot_transfer_;
  std::map<Index, std::pair<size_t, server::PeerRequest>> forwarded_writes_by_index_;
  std::array<uint64_t, 2> snapshot_bytes_written_{};  // of the snapshot that the node sends
  bool second_peer_is_empty_ = false;
  std::array<uint64_t, 2> peer_boot_ids_{};
  protocol::LogIndex writer_id_ = 0;
  uint64_t writer_secret_ = 0;
  uint64_t next_seq_ = 1;
  uint64_t next_request_number_ = 1;
  std::multimap<Time, server::PeerMessage> in_flight_;
  RequestGenerator request_generator_;
};

}  // namespace tidemark::fuzz_peers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PEERS_FUZZER_H_
