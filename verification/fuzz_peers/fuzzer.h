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
#include <vector>

#include "absl/types/span.h"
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
struct Counts {
  uint64_t steps = 0;
  uint64_t clusters = 0;      // how many began
  uint64_t bootstrapped = 0;  // by the node itself
  uint64_t led = 0;
  uint64_t deposed = 0;
  uint64_t committed_as_leader = 0;
  uint64_t taken = 0;      // snapshots
  uint64_t installed = 0;  // snapshots
  uint64_t sent = 0;       // snapshots that the node has sent completely
  uint64_t learned = 0;    // starts as an unlisted incarnation that caught up
  uint64_t doubted = 0;
  uint64_t quarantined = 0;
  uint64_t rolled_back = 0;
  uint64_t restarts = 0;
  uint64_t lies = 0;
  uint64_t refused = 0;  // invalid messages of the peers, which the gateway refused
  uint64_t answered_ok = 0;
  uint64_t answered_error = 0;
  uint64_t messages = 0;  // of the node
  uint64_t longest_output = 0;
};

class Fuzzer {
 public:
  explicit Fuzzer(uint64_t seed);
  ~Fuzzer();
  // Gives the node one input or one batch of inputs.
  void Step();
  const Counts& counts() const { return counts_; }

 private:
  // How the peers behave for a while.
  enum class Phase { kFollow, kLead, kDeaf, kIdle };
  enum class Words { kHonest, kOneDiffers, kAllDiffer, kAccuse };
  struct Transfer {
    PeersLog::File file;
    uint64_t offset = 0;
  };

  class NodePorts;

  // fuzzer.cc: the node and its disk
  void BeginCluster();
  void Start();
  void Restart(bool wipe);
  void Feed(server::Input input);
  void Run(std::vector<server::Input> inputs);
  void BeforeStep(absl::Span<const server::Input> inputs);
  void AfterStep(const server::Output& out);
  void NextEvent();
  void DeliverAny();
  void DrawPhase();
  int64_t Below(int64_t limit) { return random_.Between(0, limit - 1); }
  bool Chance(int64_t percent) { return Below(100) < percent; }

  // peers.cc: what the peers do on their own
  void Post(size_t peer, server::PeerBody body);
  void Send(size_t peer, server::PeerBody body, Member to, ClusterId cluster);
  void BecomeLeader();
  void FoundByPeer();
  void Propose();
  void Commit(Index index);
  void LeadOn();
  void SendEntries();
  void SendNotice();
  void SendChunk();
  void Stand();
  void Ask();
  void Lie();
  Term NearTerm();
  Term FarTerm();
  raft::Payload PeersCommand();
  size_t AnyPeer() { return static_cast<size_t>(Below(2)); }
  bool PeersLead() const { return phase_ == Phase::kLead && lead_term_ != Term(); }

  // reactions.cc: how the peers react to the node's messages
  void Hear(const server::PeerMessage& message);
  void Hear(size_t peer, const raft::Body& body);
  void Hear(size_t peer, const server::PeerRequest& peer_request);
  server::ReadServed Serve(const server::ForwardRead& read);
  void Hear(size_t peer, const server::PeerReply& answer);
  void Hear(size_t peer, const server::StateHash& hash_of_peer);
  void Hear(size_t peer, const raft::RequestVote& ask);
  void Hear(size_t peer, const raft::RequestBootstrap& ask);
  void Hear(size_t peer, const raft::Vote& vote);
  void Hear(size_t peer, const raft::AppendEntries& append);
  void Hear(size_t peer, const raft::AppendReply& reply);
  void Hear(size_t peer, const raft::CommitNotice& notice);
  void Hear(size_t peer, const raft::NewerTerm& newer);
  void Hear(size_t peer, const raft::Unlisted& unnamed);
  void Hear(size_t peer, const raft::Rollback& word);
  void Hear(size_t peer, const raft::TimeoutNow& timeout);
  void Hear(size_t peer, const raft::Removed& removed);
  void Hear(size_t peer, const raft::Ping& ping);
  void Hear(size_t peer, const raft::Pong& pong);
  void Hear(size_t peer, const raft::BootstrapWanted& wanted);
  void Hear(size_t peer, const raft::WrongIncarnation& wrong);
  void Hear(size_t peer, const raft::WrongCluster& wrong);
  void Hear(size_t peer, const raft::InstallSnapshot& install);
  void Hear(size_t peer, const raft::InstallReply& reply);
  void Adopt(const raft::AppendEntries& append);
  // Of what the node sent, mostly.
  raft::RoundEcho Echo(raft::RoundEcho echo);

  const uint64_t seed_;
  Random random_;
  Counts counts_;
  Time now_;

  // The node.
  Member self_;
  server::Options options_;
  server::testing::MemoryDisk disk_{Incarnation()};
  std::unique_ptr<host::Ports> ports_;
  std::unique_ptr<host::NodeHost> host_;
  const server::Server* node_ = nullptr;  // host_'s
  std::deque<server::Input> news_;        // results of its disk
  bool learns_ = false;                   // counted once a start
  // The values before the current step.
  struct Before {
    bool led = false;
    bool sound = false;
    bool quarantined = false;
    Index committed;
  };
  Before before_;
  uint64_t cluster_ends_ = 0;

  // Its peers.
  std::array<Member, 2> peers_;
  ClusterId cluster_;
  std::unique_ptr<PeersLog> log_;
  Term term_;  // the highest term so far
  Phase phase_ = Phase::kIdle;
  uint64_t phase_ends_ = 0;
  bool proposes_ = false;  // while a peer leads
  Words words_ = Words::kHonest;
  Term lead_term_;  // the term of the peer that leads; zero if none does
  size_t leader_ = 0;
  Index next_;  // the next entry that it sends
  Index match_;
  uint64_t round_ = 0;
  std::optional<Transfer> transfer_;
  std::map<Index, std::pair<size_t, server::PeerRequest>> requesters_;
  std::array<uint64_t, 2> written_{};  // of the snapshot that the node sends
  bool lacks_ = false;                 // the second peer has an empty log
  std::array<uint64_t, 2> boot_id_{};
  protocol::LogIndex writer_ = 0;
  uint64_t writer_key_ = 0;
  uint64_t next_seq_ = 1;
  uint64_t next_number_ = 1;
  std::multimap<Time, server::PeerMessage> post_;
  Requests requests_;
};

}  // namespace tidemark::fuzz_peers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PEERS_FUZZER_H_
