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

inline EntryRef BootstrapEntry() {
  ConfigurationEntry entry{{kCluster, {kN1, kN2, kN3}}, TermStamp(1)};
  return std::make_shared<const Entry>(Entry{{Term(1), Index(1)}, entry});
}
inline EntryRef NoOpEntry(uint64_t term, uint64_t index) {
  return std::make_shared<const Entry>(
      Entry{{Term(term), Index(index)}, NoOp{TermStamp(static_cast<uint32_t>(term))}});
}
// Returns a peer's answer, in `term`, to what n1 sent in that term and in `round`.
template <typename Result>
AppendReply MakeAppendReply(Term term, uint64_t round, Result result) {
  return {term, {kBootId, term, round}, result};
}
inline LogPosition At(uint64_t term, uint64_t index) { return {Term(term), Index(index)}; }
// Returns a leader's message in its first round.
inline AppendEntries MakeAppendEntries(uint64_t term, LogPosition prev,
                                       const std::vector<EntryRef>& entries,
                                       uint64_t commit_index = 0) {
  return {Term(term), prev, {entries.begin(), entries.end()}, Index(commit_index), 1, kBootId};
}

using Events = std::vector<Event>;

class NodeUnderTest {
 public:
  // n1, with this log and in this term.
  NodeUnderTest(uint64_t term, std::vector<EntryRef> log)
      : NodeUnderTest(HardState{Term(term), {}}, std::move(log)) {}
  NodeUnderTest(HardState hard_state, std::vector<EntryRef> log, Member self = kN1)
      : NodeUnderTest(RestoredState{std::move(hard_state), {}, {}, std::move(log)}, Options(),
                      std::move(self)) {}
  explicit NodeUnderTest(RestoredState restored, const Options& options = {}, Member self = kN1)
      : self_(std::move(self)),
        random_(1),
        raft_({self_, {"n1", "n2", "n3"}, kBootId}, options, std::move(restored), &random_, now_) {
    CollectReady();
  }

  void Receive(const Member& from, Body body) {
    // A founder belongs to no cluster yet.
    const bool is_bootstrap = std::holds_alternative<RequestBootstrap>(body);
    Receive(from, std::move(body), is_bootstrap ? ClusterId() : kCluster);
  }
  void Receive(const Member& from, Body body, ClusterId cluster) {
    const Header header{from, self_, cluster};
    if (raft_.AdmitMessage(now_, header, &body) == MessageAdmission::kAdmitted) {
      raft_.HandleMessage(now_, header, std::move(body));
    }
    CollectReady();
  }
  // Everything is on disk. The messages that waited for that are sent.
  void Persist() {
    raft_.OnPersisted(now_, batch_number_);
    AppendAll(std::exchange(messages_awaiting_disk_, {}), &sent_messages_);
    CollectReady();
  }
  void AdvanceTime(int64_t ms) {
    now_ = now_ + Duration::Millis(ms);
    if (raft_.deadline() <= now_) raft_.ProcessTimeouts(now_);
    CollectReady();
  }
  // Calls `action` with the node and the time.
  template <typename Action>
  void Perform(Action action) {
    action(&raft_, now_);
    CollectReady();
  }
  void Propose() {
    raft_.Propose(Payload("8 bytes."));
    CollectReady();
  }
  uint64_t StartRead() {
    const uint64_t id = raft_.StartRead(now_);
    CollectReady();
    return id;
  }
  // Makes the node start an election in the next term, with n2's pre-vote.
  void Campaign() {
    AdvanceTime(1'000);
    Receive(kN2, Vote{raft_.term(), ElectionKind::kPreVote, raft_.term().Next(), true});
  }
  // Makes the node leader in the next term, with n2's vote. The term's first entry is not on disk
  // yet.
  void Elect() {
    Campaign();
    Persist();
    Receive(kN2, Vote{raft_.term(), ElectionKind::kElection, raft_.term(), true});
    TM_ASSERT(raft_.is_leader());
  }

  // Returns the last message of this kind that was sent, or nullptr.
  template <typename T>
  const T* LastSent() const {
    return FindLast<T>(sent_messages_);
  }
  // The same, including messages that wait for the disk.
  template <typename T>
  const T* LastMessage() const {
    return FindLast<T>(all_messages_);
  }
  // Returns the number of messages of this kind since ClearMessages.
  template <typename T>
  size_t CountMessages() const {
    size_t count = 0;
    for (const Message& message : all_messages_) count += std::holds_alternative<T>(message.body);
    return count;
  }
  // The number of messages since ClearMessages, including those that wait for the disk.
  size_t message_count() const { return all_messages_.size(); }
  void ClearMessages() { all_messages_.clear(); }
  // What the last step returned, and what it reported.
  const Ready& last_ready() const { return last_ready_; }
  const Events& events() const { return last_ready_.events; }
  // The snapshots that the disk must keep.
  const std::vector<Snapshot>& retained_snapshots() const { return retained_snapshots_; }
  bool IsReadConfirmed(uint64_t read_id) const {
    for (const ConfirmedRead& confirmed : confirmed_reads_) {
      if (confirmed.id == read_id) return true;
    }
    return false;
  }
  Raft& raft() { return raft_; }

 private:
  template <typename T>
  static const T* FindLast(const std::vector<Message>& messages) {
    for (auto it = messages.rbegin(); it != messages.rend(); ++it) {
      if (const auto* body = std::get_if<T>(&it->body)) return body;
    }
    return nullptr;
  }

  template <typename T>
  static void AppendAll(const std::vector<T>& items, std::vector<T>* to) {
    to->append_range(items);
  }

  void CollectReady() {
    last_ready_ = std::exchange(*raft_.CollectReady(batch_number_ + 1), Ready());
    if (!last_ready_.records.empty()) ++batch_number_;
    AppendAll(last_ready_.immediate_messages, &all_messages_);
    AppendAll(last_ready_.durable_messages, &all_messages_);
    AppendAll(last_ready_.immediate_messages, &sent_messages_);
    AppendAll(last_ready_.durable_messages, &messages_awaiting_disk_);
    AppendAll(last_ready_.confirmed_reads, &confirmed_reads_);
    if (last_ready_.retained_snapshots) retained_snapshots_ = *last_ready_.retained_snapshots;
  }

  const Member self_;
  Random random_;
  Time now_;
  uint64_t batch_number_ = 0;
  Raft raft_;
  Ready last_ready_;
  std::vector<Message> all_messages_;
  std::vector<Message> sent_messages_;
  std::vector<Message> messages_awaiting_disk_;
  std::vector<ConfirmedRead> confirmed_reads_;
  std::vector<Snapshot> retained_snapshots_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TESTING_NODE_UNDER_TEST_H_
