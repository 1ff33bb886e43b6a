// One real node, n1 of the cluster n1, n2 and n3. The test plays its peers, message by message.
#ifndef TIDEMARK_NODE_RAFT_TESTING_NODE_UNDER_TEST_H_
#define TIDEMARK_NODE_RAFT_TESTING_NODE_UNDER_TEST_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/random.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

inline constexpr ClusterId kCluster(0xabc);
inline const Member kN1{"n1", Incarnation(11)};
inline const Member kN2{"n2", Incarnation(22)};
inline const Member kN3{"n3", Incarnation(33)};

// n1's boot id.
inline constexpr BootId kBootId(0x1fe);

inline EntryRef Bootstrap() {
  ConfigurationEntry entry{{kCluster, {kN1, kN2, kN3}}, Stamp(1)};
  return std::make_shared<const Entry>(Entry{{Term(1), Index(1)}, entry});
}
inline EntryRef Noop(uint64_t term, uint64_t index) {
  return std::make_shared<const Entry>(
      Entry{{Term(term), Index(index)}, NoOp{Stamp(static_cast<uint32_t>(term))}});
}
// Returns a peer's answer, in `term`, to what n1 sent in that term and in `round`.
template <typename Result>
AppendReply Replied(Term term, uint64_t round, Result result) {
  return {term, {kBootId, term, round}, result};
}
inline LogPosition At(uint64_t term, uint64_t index) { return {Term(term), Index(index)}; }
// Returns a leader's message in its first round.
inline AppendEntries Append(uint64_t term, LogPosition prev, const std::vector<EntryRef>& entries,
                            uint64_t commit = 0) {
  return {Term(term), prev, {entries.begin(), entries.end()}, Index(commit), 1, kBootId};
}

using Events = std::vector<Event>;

class NodeUnderTest {
 public:
  // n1, with this log and in this term.
  NodeUnderTest(uint64_t term, std::vector<EntryRef> log)
      : NodeUnderTest(HardState{Term(term), {}}, std::move(log)) {}
  NodeUnderTest(HardState hard_state, std::vector<EntryRef> log, Member self = kN1)
      : NodeUnderTest(Restored{std::move(hard_state), {}, {}, std::move(log)}, Options(),
                      std::move(self)) {}
  explicit NodeUnderTest(Restored restored, const Options& options = {}, Member self = kN1)
      : self_(std::move(self)),
        random_(1),
        raft_({self_, {"n1", "n2", "n3"}, kBootId}, options, std::move(restored), &random_, now_) {
    Take();
  }

  void Hear(const Member& from, Body body) {
    // A founder belongs to no cluster yet.
    const bool bootstraps = std::holds_alternative<RequestBootstrap>(body);
    Hear(from, std::move(body), bootstraps ? ClusterId() : kCluster);
  }
  void Hear(const Member& from, Body body, ClusterId cluster) {
    const Header header{from, self_, cluster};
    if (raft_.Admit(now_, header, &body) == Admission::kAdmitted) {
      raft_.Receive(now_, header, std::move(body));
    }
    Take();
  }
  // Everything is on disk. The messages that waited for that are sent.
  void Persist() {
    raft_.Persisted(now_, sequence_);
    Append(std::exchange(held_, {}), &sent_);
    Take();
  }
  void Advance(int64_t ms) {
    now_ = now_ + Duration::Millis(ms);
    if (raft_.deadline() <= now_) raft_.PassDeadlines(now_);
    Take();
  }
  // Calls `what` with the node and the time.
  template <typename What>
  void Do(What what) {
    what(&raft_, now_);
    Take();
  }
  void Propose() {
    raft_.Propose(Payload("8 bytes."));
    Take();
  }
  uint64_t StartRead() {
    const uint64_t id = raft_.StartRead(now_);
    Take();
    return id;
  }
  // Makes the node start an election in the next term, with n2's pre-vote.
  void Campaign() {
    Advance(1'000);
    Hear(kN2, Vote{raft_.term(), ElectionKind::kPreVote, raft_.term().Next(), true});
  }
  // Makes the node leader in the next term, with n2's vote. The term's first entry is not on disk
  // yet.
  void Elect() {
    Campaign();
    Persist();
    Hear(kN2, Vote{raft_.term(), ElectionKind::kElection, raft_.term(), true});
    TM_ASSERT(raft_.leads());
  }

  // Returns the last message of this kind that was sent, or nullptr.
  template <typename T>
  const T* Sent() const {
    return LastOf<T>(sent_);
  }
  // The same, including messages that wait for the disk.
  template <typename T>
  const T* Last() const {
    return LastOf<T>(said_);
  }
  // Returns the number of messages of this kind since Forget.
  template <typename T>
  size_t Count() const {
    size_t count = 0;
    for (const Message& message : said_) count += std::holds_alternative<T>(message.body);
    return count;
  }
  // The number of messages since Forget, including those that wait for the disk.
  size_t said() const { return said_.size(); }
  void Forget() { said_.clear(); }
  // What the last step returned, and what it reported.
  const Ready& last() const { return last_; }
  const Events& events() const { return last_.events; }
  // The snapshots that the disk must keep.
  const std::vector<Snapshot>& kept() const { return kept_; }
  bool Confirmed(uint64_t read) const {
    for (const ConfirmedRead& confirmed : confirmed_) {
      if (confirmed.id == read) return true;
    }
    return false;
  }
  Raft& raft() { return raft_; }

 private:
  template <typename T>
  static const T* LastOf(const std::vector<Message>& messages) {
    for (auto it = messages.rbegin(); it != messages.rend(); ++it) {
      if (const auto* body = std::get_if<T>(&it->body)) return body;
    }
    return nullptr;
  }

  template <typename T>
  static void Append(const std::vector<T>& more, std::vector<T>* to) {
    to->insert(to->end(), more.begin(), more.end());
  }

  void Take() {
    last_ = std::exchange(*raft_.CollectReady(sequence_ + 1), Ready());
    if (!last_.records.empty()) ++sequence_;
    Append(last_.send_now, &said_);
    Append(last_.send_durable, &said_);
    Append(last_.send_now, &sent_);
    Append(last_.send_durable, &held_);
    Append(last_.confirmed_reads, &confirmed_);
    if (last_.kept_snapshots) kept_ = *last_.kept_snapshots;
  }

  const Member self_;
  Random random_;
  Time now_;
  uint64_t sequence_ = 0;
  Raft raft_;
  Ready last_;
  std::vector<Message> said_;
  std::vector<Message> sent_;
  std::vector<Message> held_;
  std::vector<ConfirmedRead> confirmed_;
  std::vector<Snapshot> kept_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TESTING_NODE_UNDER_TEST_H_
