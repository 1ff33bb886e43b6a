// A model of rounds, reads and tokens (docs/internals/consensus.md): what nodes send and do, in one
// page and without the product's code. A checker goes through all of its executions.
//
// The theorem: a read that is served saw every write that was acknowledged before the read was
// sent; and an index is reported to be from the future only if no node had committed it when the
// question was asked.
//
// There are three nodes. Elections are abstract: a candidate and one other node are a majority, and
// they vote in one step. A message that was sent stays under way forever: it may arrive late, more
// than once, in any order, or never.
#ifndef TIDEMARK_VERIFICATION_MODEL_READS_H_
#define TIDEMARK_VERIFICATION_MODEL_READS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace tidemark::model {

constexpr size_t kNodeCount = 3;
constexpr size_t kMaxEntries = 4;

// The rule that is left out, to show that it is needed.
enum class OmittedRule {
  kNothing,
  kBootId,        // an answer counts for any boot of the leader
  kMessageTerm,   // … for any term of the message that is answered
  kAnswererTerm,  // … for any term of the node that answers
  kNewRound,      // the round that is already under way confirms a question too
  kNoOp,          // a question is answered by the commit index, even below the term's first entry
  // The next three are rules for a follower's question, which is answered without a round.
  kNewQuestion,   // the answer also counts for a read that arrived after the question was sent
  kSendersState,  // neither the sender's term nor its log is compared with the leader's
  kAcknowledged,  // the sender may lack entries that it has acknowledged
};

// The question that is asked, once in an execution: a read, or whether the index of a token exists.
// The token names the greatest index that any node has committed by then.
enum class QuestionKind { kRead, kToken };

// Limits on how much happens in one execution.
struct Bounds {
  QuestionKind question_kind = QuestionKind::kRead;
  uint8_t max_term = 3;
  uint8_t max_rounds_per_term = 2;
  uint8_t max_writes = 1;
  uint8_t max_restarts = 1;
  // A follower asks, and gets an answer without a round or none. A round would only do what it does
  // for a question that is asked at the leader at that later moment.
  bool asks_at_follower = false;
};

struct Entry {
  uint8_t term = 0;
  uint8_t is_write = 0;
  bool operator==(const Entry&) const = default;
};

struct Log {
  uint8_t size = 0;
  std::array<Entry, kMaxEntries> entries = {};

  bool BeginsWith(const Log& prefix) const;
  bool AtLeastAsUpToDate(const Log& other) const;  // §5.4.1 of the paper
};

// Consists of bytes only, so that equal states have equal bytes.
struct Node {
  uint8_t term = 1;
  uint8_t voted_for = 0;  // a node's number plus one; 0: no vote
  uint8_t boot_id = 0;    // how often the node was restarted
  uint8_t commit_index = 0;
  Log log;
  // The rest is a leader's; zeros at other nodes.
  uint8_t is_leader = 0;
  uint8_t no_op_index = 0;  // the index of the term's first entry
  uint8_t round = 0;        // the last one that has begun
  std::array<uint8_t, kNodeCount> acked_round = {};
  std::array<uint8_t, kNodeCount> match_index = {};
};

struct Message {
  enum Kind : uint8_t {
    kEntries,    // carries the whole log, which the receiver takes
    kHeartbeat,  // names the log; the receiver answers the round even if it lacks the log
    kReply,
  } kind = kEntries;
  uint8_t from = 0;
  uint8_t to = 0;
  // The leader's; an answer echoes them.
  uint8_t boot_id = 0;
  uint8_t term = 0;
  uint8_t round = 0;
  // Only in the leader's messages.
  uint8_t commit_index = 0;
  Log log;
  // Only in answers.
  uint8_t replier_term = 0;
  uint8_t match_index = 0;
};

// A client's read at a leader, or a follower's question about a token. Both wait for the same
// conditions.
struct Question {
  enum : uint8_t { kNotAsked, kWaiting, kFinished, kInFlight } phase = kNotAsked;
  uint8_t leader = 0;
  uint8_t round = 0;
  uint8_t read_index = 0;
  // The index of the write if it had been acknowledged when this was asked; else 0.
  uint8_t acked_write_index = 0;
  uint8_t token_index = 0;
  // While a follower's question is in flight: that node, and its state when it asked.
  uint8_t from = 0;
  uint8_t term = 0;
  Log log;
};

struct ModelState {
  std::array<Node, kNodeCount> nodes;
  Question question;
  uint8_t write_count = 0;
  uint8_t restart_count = 0;
  uint8_t acked_write_index = 0;  // the write's index; 0: not yet acknowledged
  uint8_t highest_committed = 0;  // the greatest index that any node has ever taken for committed
  std::vector<Message> in_flight = {};  // without duplicates, sorted
};

struct Step {
  enum Kind {
    kElect,         // node a is elected by node b
    kHeartbeat,     // leader a begins a round
    kWrite,         // at leader a
    kAsk,           // at leader a
    kRestart,       // node a
    kDeliver,       // the message at position a of `in_flight`
    kSendQuestion,  // follower a
  } kind = kElect;
  size_t subject = 0;
  size_t voter = 0;
};
// Describes a step that is taken from `before`.
std::string TextOf(const ModelState& before, const Step& step);

// Returns a state in which n1 leads in term 1, and every node has and knows all that n1 has
// committed.
ModelState BootstrappedState();
// Returns a state in which n1 has led in term 2 and then its disk was put back to what it had in
// term 1. The others had elected it, and its heartbeats to them are under way, but its entry of
// term 2 reached no other node.
ModelState LeaderRolledBackState();
// Returns a state in which n3 has elected n2, they have committed the write, and n3's disk was then
// rolled back to before its last acknowledgement to n1. n1 still leads in term 1.
ModelState FollowerRolledBackState();

// Calls `visit` for every step that is possible next. `violation` is the part of the theorem that
// the step breaks, or null.
using StepVisitor =
    std::function<void(const Step& step, const ModelState& next, const char* violation)>;
void ForEachStep(const ModelState& state, const Bounds& bounds, OmittedRule omitted,
                 const StepVisitor& visit);

}  // namespace tidemark::model

#endif  // TIDEMARK_VERIFICATION_MODEL_READS_H_
