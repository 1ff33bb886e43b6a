#include "verification/model/reads.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace tidemark::model {
namespace {

constexpr size_t kQuorum = 2;

bool Before(const Message& a, const Message& b) { return std::memcmp(&a, &b, sizeof a) < 0; }

void Send(State* state, const Message& message) {
  auto& all = state->in_flight;
  const auto at = std::lower_bound(all.begin(), all.end(), message, Before);
  const bool known = at != all.end() && !Before(message, *at);
  if (!known) all.insert(at, message);
}

void Append(Log* log, Entry entry) { log->entries[log->size++] = entry; }

// Carries out one step on `state`, by all rules except the one that is left out.
class Rules {
 public:
  Rules(State* state, Asks asks, Without without)
      : state_(*state), asks_(asks), without_(without) {}

  const char* broken() const { return broken_; }

  // Returns false if `voter` cannot elect `candidate`.
  bool Elect(size_t candidate, size_t voter) {
    Node& node = state_.nodes[candidate];
    Node& other = state_.nodes[voter];
    const auto term = static_cast<uint8_t>(node.term + 1);
    const auto vote = static_cast<uint8_t>(candidate + 1);
    const bool may_vote = other.term < term ||
                          (other.term == term && (other.voted_for == 0 || other.voted_for == vote));
    if (!may_vote || !node.log.AtLeastAsUpToDate(other.log)) return false;
    if (node.log.size == kMaxEntries) return false;
    Follow(candidate, term);
    Follow(voter, term);
    node.voted_for = other.voted_for = vote;
    node.leads = 1;
    Append(&node.log, {term, 0});
    node.no_op_index = node.log.size;
    node.round = 1;
    Broadcast(candidate, Message::kEntries);
    return true;
  }

  void BeginRound(size_t leader) {
    ++state_.nodes[leader].round;
    Broadcast(leader, Message::kHeartbeat);
  }

  void Write(size_t leader) {
    Node& node = state_.nodes[leader];
    Append(&node.log, {node.term, 1});
    ++state_.writes;
    Broadcast(leader, Message::kEntries);
  }

  // A question waits until a quorum has answered a round that began after it came.
  void Ask(size_t leader) {
    Node& node = state_.nodes[leader];
    const bool begins = without_ != Without::kNewRound;
    if (begins) BeginRound(leader);
    // Everything that earlier leaders committed stands before this term's first entry.
    const uint8_t covers =
        without_ == Without::kNoOp ? node.commit : std::max(node.commit, node.no_op_index);
    state_.question = {Question::kWaits, static_cast<uint8_t>(leader), node.round,
                       covers,           state_.acknowledged,          state_.committed};
    Answer(leader);
  }

  void SendQuestion(size_t follower) {
    const Node& node = state_.nodes[follower];
    state_.question = {.state = Question::kInFlight,
                       .acknowledged = state_.acknowledged,
                       .token = state_.committed,
                       .from = static_cast<uint8_t>(follower),
                       .term = node.term,
                       .log = node.log};
  }

  // The leader and the follower are a quorum. Returns false if the question needs a round.
  bool AnswerAtOnce(size_t leader) {
    const Node& node = state_.nodes[leader];
    Question question = state_.question;
    if (question.from == leader) return false;
    const bool follows = question.term == node.term && node.log.BeginsWith(question.log);
    if (!follows && without_ != Without::kSendersState) return false;
    const bool lost_entries = question.log.size < node.match[question.from];
    if (lost_entries && without_ != Without::kAcknowledged) return false;
    if (node.commit < node.no_op_index && without_ != Without::kNoOp) return false;
    if (without_ == Without::kNewQuestion) {
      question.acknowledged = state_.acknowledged;
      question.token = state_.committed;
    }
    Judge(node, question);
    return true;
  }

  void Restart(size_t n) {
    Node& node = state_.nodes[n];
    StopLeading(n);
    ++node.boot_id;
    node.commit = 0;
    ++state_.restarts;
  }

  void Deliver(const Message& message) {
    message.kind == Message::kAnswer ? TakeAnswer(message) : TakeAppend(message);
  }

 private:
  void StopLeading(size_t n) {
    Node& node = state_.nodes[n];
    const bool lost = state_.question.state == Question::kWaits && state_.question.leader == n;
    if (lost) state_.question = {.state = Question::kOver};
    node.leads = node.no_op_index = node.round = 0;
    node.acked_round = node.match = {};
  }

  void Follow(size_t n, uint8_t term) {
    Node& node = state_.nodes[n];
    if (node.term < term) node.voted_for = 0;
    node.term = std::max(node.term, term);
    StopLeading(n);
  }

  // A leader's message carries its boot id, its term and the round.
  void Broadcast(size_t leader, Message::Kind kind) {
    const Node& node = state_.nodes[leader];
    for (size_t to = 0; to < kNodes; ++to) {
      if (to == leader) continue;
      Send(&state_, {.kind = kind,
                     .from = static_cast<uint8_t>(leader),
                     .to = static_cast<uint8_t>(to),
                     .boot_id = node.boot_id,
                     .term = node.term,
                     .round = node.round,
                     .commit = node.commit,
                     .log = node.log});
    }
  }

  void TakeAppend(const Message& append) {
    Node& node = state_.nodes[append.to];
    const Message echo{.kind = Message::kAnswer,
                       .from = append.to,
                       .to = append.from,
                       .boot_id = append.boot_id,
                       .term = append.term,
                       .round = append.round};
    if (append.term < node.term) return SendNewerTerm(append, echo);
    if (append.term > node.term) Follow(append.to, append.term);
    const bool has = node.log.BeginsWith(append.log);
    if (!has && append.kind == Message::kEntries) node.log = append.log;
    Message answer = echo;
    if (has || append.kind == Message::kEntries) {
      Commit(append.to, append.commit);
      answer.match = append.log.size;
    }
    answer.answerer_term = node.term;
    Send(&state_, answer);
  }

  // A node in a later term answers only with that term, without a round. That alone would keep the
  // old round from counting, even with one of the rules of TakeAnswer left out. To show what those
  // two rules prevent, the round is echoed when one of them is left out.
  void SendNewerTerm(const Message& append, const Message& echo) {
    const bool echoes = without_ == Without::kAnswererTerm || without_ == Without::kMessageTerm;
    Message answer{.kind = Message::kAnswer, .from = append.to, .to = append.from};
    if (echoes) answer = echo;
    answer.answerer_term = state_.nodes[append.to].term;
    Send(&state_, answer);
  }

  // An answer counts if it names this boot and this term of the leader, and if its sender is in
  // this term too.
  void TakeAnswer(const Message& answer) {
    Node& node = state_.nodes[answer.to];
    if (node.leads == 0) return;
    const bool same_boot = answer.boot_id == node.boot_id;
    const bool same_term = answer.term == node.term;
    const bool follows = answer.answerer_term == node.term;
    if (answer.answerer_term > node.term && without_ != Without::kAnswererTerm) {
      return Follow(answer.to, answer.answerer_term);
    }
    const bool counts = (same_boot || without_ == Without::kBootId) &&
                        (same_term || without_ == Without::kMessageTerm) &&
                        (follows || without_ == Without::kAnswererTerm);
    if (!counts || answer.round > node.round) return;
    uint8_t& acked = node.acked_round[answer.from];
    acked = std::max(acked, answer.round);
    // Only the counting of rounds is under test here, so acknowledgements of entries always obey
    // all rules.
    uint8_t& match = node.match[answer.from];
    if (same_boot && same_term && follows) match = std::max(match, answer.match);
    AdvanceCommit(answer.to);
    Answer(answer.to);
  }

  // Commits up to an entry of the leader's own term that a majority has (figure 2 of the paper).
  void AdvanceCommit(size_t leader) {
    const Node& node = state_.nodes[leader];
    const uint8_t match = *std::max_element(node.match.begin(), node.match.end());
    if (match <= node.commit || node.log.entries[match - 1u].term != node.term) return;
    Commit(leader, match);
    for (uint8_t i = 0; i < match; ++i) {
      if (node.log.entries[i].is_write != 0) state_.acknowledged = static_cast<uint8_t>(i + 1);
    }
  }

  // Marks `index` as committed at node n. From then on, n may serve a read whose token names it.
  void Commit(size_t n, uint8_t index) {
    Node& node = state_.nodes[n];
    node.commit = std::max(node.commit, index);
    state_.committed = std::max(state_.committed, node.commit);
    if (!Sees(node, node.commit, state_.acknowledged)) {
      broken_ = "a read with a token was served without a write that the token covers";
    }
  }

  static bool Sees(const Node& node, uint8_t applied, uint8_t write) {
    return write == 0 || applied < write || node.log.entries[write - 1u].is_write != 0;
  }

  void Answer(size_t leader) {
    const Node& node = state_.nodes[leader];
    const Question question = state_.question;
    if (question.state != Question::kWaits || question.leader != leader) return;
    const auto followed =
        static_cast<size_t>(std::count_if(node.acked_round.begin(), node.acked_round.end(),
                                          [&](uint8_t round) { return round >= question.round; }));
    if (followed + 1 < kQuorum || node.commit < question.read_index) return;
    Judge(node, question);
  }

  // Ends the question with an answer from the commit index of `node`.
  void Judge(const Node& node, const Question& question) {
    state_.question = {.state = Question::kOver};
    const uint8_t write = question.acknowledged;
    if (asks_ == Asks::kToken && node.commit < question.token) {
      broken_ = "an index was called unknown although it was committed when the question arrived";
    }
    if (asks_ == Asks::kRead && (node.commit < write || !Sees(node, node.commit, write))) {
      broken_ = "a read was served without a write that was acknowledged before it was sent";
    }
  }

  State& state_;
  const Asks asks_;
  const Without without_;
  const char* broken_ = nullptr;
};

bool MayLead(const State& state, size_t n, const Bounds& bounds) {
  return state.nodes[n].term < bounds.terms;
}

bool ChangesNothing(const State& state, const Message& message) {
  const Node& node = state.nodes[message.to];
  if (message.kind == Message::kAnswer) return node.leads == 0;
  if (message.term != node.term) return message.term < node.term;
  const bool has = node.log.BeginsWith(message.log);
  return has ? message.commit <= node.commit : message.kind == Message::kHeartbeat;
}

// A message that changes nothing at its receiver, but is answered, is answered at once. That loses
// no execution, because an answer that is under way may still arrive at any time or never.
void AnswerWhatChangesNothing(State* state, Asks asks, Without without) {
  // Answers are sorted after all other messages, and only answers are added here.
  for (size_t m = 0; m < state->in_flight.size(); ++m) {
    const Message message = state->in_flight[m];
    if (message.kind == Message::kAnswer) return;
    if (ChangesNothing(*state, message)) Rules(state, asks, without).Deliver(message);
  }
}

// Terms and boot ids only grow, so an answer that names an earlier one can never count again.
void ForgetWhatNeverCounts(State* state, Without without) {
  const auto never = [&](const Message& message) {
    const Node& to = state->nodes[message.to];
    if (message.kind != Message::kAnswer || message.answerer_term > to.term) return false;
    return (message.term < to.term && without != Without::kMessageTerm) ||
           (message.boot_id < to.boot_id && without != Without::kBootId) ||
           (message.answerer_term < to.term && without != Without::kAnswererTerm);
  };
  auto& all = state->in_flight;
  all.erase(std::remove_if(all.begin(), all.end(), never), all.end());
}

}  // namespace

bool Log::BeginsWith(const Log& prefix) const {
  return prefix.size <= size &&
         std::equal(prefix.entries.begin(), prefix.entries.begin() + prefix.size, entries.begin());
}

bool Log::AtLeastAsUpToDate(const Log& other) const {
  const auto last = [](const Log& log) {
    return std::pair(log.entries[log.size - 1u].term, log.size);
  };
  return last(*this) >= last(other);
}

State Bootstrapped() {
  State state;
  for (Node& node : state.nodes) {
    Append(&node.log, {1, 0});
    node.commit = 1;
    node.voted_for = 1;
  }
  state.committed = 1;
  Node& leader = state.nodes[0];
  leader.leads = leader.no_op_index = leader.round = 1;
  leader.acked_round = leader.match = {0, 1, 1};
  return state;
}

State PutBack() {
  State state = Bootstrapped();
  Rules(&state, Asks::kRead, Without::kNothing).Restart(0);
  Log log = state.nodes[0].log;
  Append(&log, {2, 0});
  for (uint8_t to = 1; to < kNodes; ++to) {
    state.nodes[to].term = 2;
    for (uint8_t round = 1; round <= 2; ++round) {
      Send(&state, {.kind = Message::kHeartbeat,
                    .to = to,
                    .term = 2,
                    .round = round,
                    .commit = 1,
                    .log = log});
    }
  }
  return state;
}

State FollowerRolledBack() {
  State state = Bootstrapped();
  Node& n1 = state.nodes[0];
  Append(&n1.log, {1, 0});
  n1.commit = 2;
  n1.match = {0, 2, 2};
  Node& n2 = state.nodes[1];
  n2 = {.term = 2, .voted_for = 2, .commit = 4, .log = n1.log};
  Append(&n2.log, {2, 0});
  Append(&n2.log, {2, 1});
  state.writes = 1;
  state.acknowledged = state.committed = 4;
  return state;
}

void ForEachStep(const State& state, const Bounds& bounds, Without without, const Visit& visit) {
  // The search need not go on after the question is answered: whatever happens then also happens in
  // executions without the question.
  if (state.question.state == Question::kOver) return;
  const auto take = [&](const Step& step, auto what) {
    State next = state;
    Rules rules(&next, bounds.asks, without);
    if (!what(&rules)) return;
    AnswerWhatChangesNothing(&next, bounds.asks, without);
    ForgetWhatNeverCounts(&next, without);
    visit(step, next, rules.broken());
  };
  const auto always = [](auto what) {
    return [what](Rules* rules) {
      what(rules);
      return true;
    };
  };
  for (size_t m = 0; m < state.in_flight.size(); ++m) {
    if (ChangesNothing(state, state.in_flight[m])) continue;
    take({Step::kDeliver, m}, always([&](Rules* r) { r->Deliver(state.in_flight[m]); }));
  }
  for (size_t n = 0; n < kNodes; ++n) {
    const Node& node = state.nodes[n];
    for (size_t voter = 0; voter < kNodes; ++voter) {
      if (voter == n || !MayLead(state, n, bounds)) continue;
      take({Step::kElect, n, voter}, [&](Rules* r) { return r->Elect(n, voter); });
    }
    if (node.leads == 0 && bounds.at_follower && state.question.state == Question::kNotAsked) {
      take({Step::kSendQuestion, n}, always([&](Rules* r) { r->SendQuestion(n); }));
    }
    if (node.leads == 0) continue;
    if (state.question.state == Question::kInFlight) {
      take({Step::kAsk, n}, [&](Rules* r) { return r->AnswerAtOnce(n); });
    }
    if (state.restarts < bounds.restarts) {
      take({Step::kRestart, n}, always([&](Rules* r) { r->Restart(n); }));
    }
    if (node.round < bounds.rounds) {
      take({Step::kHeartbeat, n}, always([&](Rules* r) { r->BeginRound(n); }));
    }
    if (state.writes < bounds.writes && node.log.size < kMaxEntries) {
      take({Step::kWrite, n}, always([&](Rules* r) { r->Write(n); }));
    }
    const bool may_ask = without == Without::kNewRound || node.round < bounds.rounds;
    if (state.question.state == Question::kNotAsked && may_ask && !bounds.at_follower) {
      take({Step::kAsk, n}, always([&](Rules* r) { r->Ask(n); }));
    }
  }
}

}  // namespace tidemark::model
