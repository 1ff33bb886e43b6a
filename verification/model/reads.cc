#include "verification/model/reads.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace tidemark::model {
namespace {

constexpr size_t kQuorum = 2;

bool MessageLess(const Message& a, const Message& b) { return std::memcmp(&a, &b, sizeof a) < 0; }

void Send(ModelState* state, const Message& message) {
  auto& in_flight = state->in_flight;
  const auto position = std::ranges::lower_bound(in_flight, message, MessageLess);
  const bool is_in_flight = position != in_flight.end() && !MessageLess(message, *position);
  if (!is_in_flight) in_flight.insert(position, message);
}

void Append(Log* log, Entry entry) { log->entries[log->size++] = entry; }

// Carries out one step on `state`, by all rules except the one that is left out.
class Rules {
 public:
  Rules(ModelState* state, QuestionKind question_kind, OmittedRule omitted)
      : state_(*state), question_kind_(question_kind), omitted_(omitted) {}

  const char* violation() const { return violation_; }

  // Returns false if `voter` cannot elect `candidate`.
  bool Elect(size_t candidate, size_t voter) {
    Node& node = state_.nodes[candidate];
    Node& voter_node = state_.nodes[voter];
    const auto term = static_cast<uint8_t>(node.term + 1);
    const auto vote = static_cast<uint8_t>(candidate + 1);
    const bool may_vote =
        voter_node.term < term ||
        (voter_node.term == term && (voter_node.voted_for == 0 || voter_node.voted_for == vote));
    if (!may_vote || !node.log.AtLeastAsUpToDate(voter_node.log)) return false;
    if (node.log.size == kMaxEntries) return false;
    BecomeFollower(candidate, term);
    BecomeFollower(voter, term);
    node.voted_for = voter_node.voted_for = vote;
    node.is_leader = 1;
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
    ++state_.write_count;
    Broadcast(leader, Message::kEntries);
  }

  // A question waits until a quorum has answered a round that began after it came.
  void Ask(size_t leader) {
    Node& node = state_.nodes[leader];
    const bool begins_round = omitted_ != OmittedRule::kNewRound;
    if (begins_round) BeginRound(leader);
    // Everything that earlier leaders committed stands before this term's first entry.
    const uint8_t read_index = omitted_ == OmittedRule::kNoOp
                                   ? node.commit_index
                                   : std::max(node.commit_index, node.no_op_index);
    state_.question = {Question::kWaiting, static_cast<uint8_t>(leader), node.round,
                       read_index,         state_.acked_write_index,     state_.highest_committed};
    MaybeAnswerQuestion(leader);
  }

  void SendQuestion(size_t follower) {
    const Node& node = state_.nodes[follower];
    state_.question = {.phase = Question::kInFlight,
                       .acked_write_index = state_.acked_write_index,
                       .token_index = state_.highest_committed,
                       .from = static_cast<uint8_t>(follower),
                       .term = node.term,
                       .log = node.log};
  }

  // The leader and the follower are a quorum. Returns false if the question needs a round.
  bool AnswerWithoutRound(size_t leader) {
    const Node& node = state_.nodes[leader];
    Question question = state_.question;
    if (question.from == leader) return false;
    const bool sender_follows_leader =
        question.term == node.term && node.log.BeginsWith(question.log);
    if (!sender_follows_leader && omitted_ != OmittedRule::kSendersState) return false;
    const bool lost_entries = question.log.size < node.match_index[question.from];
    if (lost_entries && omitted_ != OmittedRule::kAcknowledged) return false;
    if (node.commit_index < node.no_op_index && omitted_ != OmittedRule::kNoOp) return false;
    if (omitted_ == OmittedRule::kNewQuestion) {
      question.acked_write_index = state_.acked_write_index;
      question.token_index = state_.highest_committed;
    }
    AnswerAndCheck(node, question);
    return true;
  }

  void Restart(size_t n) {
    Node& node = state_.nodes[n];
    StopLeading(n);
    ++node.boot_id;
    node.commit_index = 0;
    ++state_.restart_count;
  }

  void Deliver(const Message& message) {
    message.kind == Message::kReply ? OnReply(message) : OnAppend(message);
  }

 private:
  void StopLeading(size_t n) {
    Node& node = state_.nodes[n];
    const bool loses_question =
        state_.question.phase == Question::kWaiting && state_.question.leader == n;
    if (loses_question) state_.question = {.phase = Question::kFinished};
    node.is_leader = node.no_op_index = node.round = 0;
    node.acked_round = node.match_index = {};
  }

  void BecomeFollower(size_t n, uint8_t term) {
    Node& node = state_.nodes[n];
    if (node.term < term) node.voted_for = 0;
    node.term = std::max(node.term, term);
    StopLeading(n);
  }

  // A leader's message carries its boot id, its term and the round.
  void Broadcast(size_t leader, Message::Kind kind) {
    const Node& node = state_.nodes[leader];
    for (size_t to = 0; to < kNodeCount; ++to) {
      if (to == leader) continue;
      Send(&state_, {.kind = kind,
                     .from = static_cast<uint8_t>(leader),
                     .to = static_cast<uint8_t>(to),
                     .boot_id = node.boot_id,
                     .term = node.term,
                     .round = node.round,
                     .commit_index = node.commit_index,
                     .log = node.log});
    }
  }

  void OnAppend(const Message& append) {
    Node& node = state_.nodes[append.to];
    const Message echo{.kind = Message::kReply,
                       .from = append.to,
                       .to = append.from,
                       .boot_id = append.boot_id,
                       .term = append.term,
                       .round = append.round};
    if (append.term < node.term) return SendNewerTerm(append, echo);
    if (append.term > node.term) BecomeFollower(append.to, append.term);
    const bool has_entries = node.log.BeginsWith(append.log);
    if (!has_entries && append.kind == Message::kEntries) node.log = append.log;
    Message reply = echo;
    if (has_entries || append.kind == Message::kEntries) {
      Commit(append.to, append.commit_index);
      reply.match_index = append.log.size;
    }
    reply.replier_term = node.term;
    Send(&state_, reply);
  }

  // A node in a later term answers only with that term, without a round. That alone would keep the
  // old round from counting, even with one of the rules of OnReply left out. To show what those
  // two rules prevent, the round is echoed when one of them is left out.
  void SendNewerTerm(const Message& append, const Message& echo) {
    const bool echoes_round =
        omitted_ == OmittedRule::kAnswererTerm || omitted_ == OmittedRule::kMessageTerm;
    Message reply{.kind = Message::kReply, .from = append.to, .to = append.from};
    if (echoes_round) reply = echo;
    reply.replier_term = state_.nodes[append.to].term;
    Send(&state_, reply);
  }

  // An answer counts if it names this boot and this term of the leader, and if its sender is in
  // this term too.
  void OnReply(const Message& reply) {
    Node& node = state_.nodes[reply.to];
    if (node.is_leader == 0) return;
    const bool same_boot = reply.boot_id == node.boot_id;
    const bool same_term = reply.term == node.term;
    const bool replier_in_same_term = reply.replier_term == node.term;
    if (reply.replier_term > node.term && omitted_ != OmittedRule::kAnswererTerm) {
      return BecomeFollower(reply.to, reply.replier_term);
    }
    const bool is_counted = (same_boot || omitted_ == OmittedRule::kBootId) &&
                            (same_term || omitted_ == OmittedRule::kMessageTerm) &&
                            (replier_in_same_term || omitted_ == OmittedRule::kAnswererTerm);
    if (!is_counted || reply.round > node.round) return;
    uint8_t& acked = node.acked_round[reply.from];
    acked = std::max(acked, reply.round);
    // Only the counting of rounds is under test here, so acknowledgements of entries always obey
    // all rules.
    uint8_t& match = node.match_index[reply.from];
    if (same_boot && same_term && replier_in_same_term) match = std::max(match, reply.match_index);
    AdvanceCommit(reply.to);
    MaybeAnswerQuestion(reply.to);
  }

  // Commits up to an entry of the leader's own term that a majority has (figure 2 of the paper).
  void AdvanceCommit(size_t leader) {
    const Node& node = state_.nodes[leader];
    const uint8_t match = *std::ranges::max_element(node.match_index);
    if (match <= node.commit_index || node.log.entries[match - 1u].term != node.term) return;
    Commit(leader, match);
    for (uint8_t i = 0; i < match; ++i) {
      if (node.log.entries[i].is_write != 0) state_.acked_write_index = static_cast<uint8_t>(i + 1);
    }
  }

  // Marks `index` as committed at node n. From then on, n may serve a read whose token names it.
  void Commit(size_t n, uint8_t index) {
    Node& node = state_.nodes[n];
    node.commit_index = std::max(node.commit_index, index);
    state_.highest_committed = std::max(state_.highest_committed, node.commit_index);
    if (!SeesWrite(node, node.commit_index, state_.acked_write_index)) {
      violation_ = "a read with a token was served without a write that the token covers";
    }
  }

  static bool SeesWrite(const Node& node, uint8_t applied_index, uint8_t write_index) {
    return write_index == 0 || applied_index < write_index ||
           node.log.entries[write_index - 1u].is_write != 0;
  }

  void MaybeAnswerQuestion(size_t leader) {
    const Node& node = state_.nodes[leader];
    const Question question = state_.question;
    if (question.phase != Question::kWaiting || question.leader != leader) return;
    const auto ack_count = static_cast<size_t>(std::ranges::count_if(
        node.acked_round, [&](uint8_t round) { return round >= question.round; }));
    if (ack_count + 1 < kQuorum || node.commit_index < question.read_index) return;
    AnswerAndCheck(node, question);
  }

  // Ends the question with an answer from the commit index of `node`.
  void AnswerAndCheck(const Node& node, const Question& question) {
    state_.question = {.phase = Question::kFinished};
    const uint8_t write_index = question.acked_write_index;
    if (question_kind_ == QuestionKind::kToken && node.commit_index < question.token_index) {
      violation_ =
          "an index was called unknown although it was committed when the question arrived";
    }
    if (question_kind_ == QuestionKind::kRead &&
        (node.commit_index < write_index || !SeesWrite(node, node.commit_index, write_index))) {
      violation_ = "a read was served without a write that was acknowledged before it was sent";
    }
  }

  ModelState& state_;
  const QuestionKind question_kind_;
  const OmittedRule omitted_;
  const char* violation_ = nullptr;
};

bool MayLead(const ModelState& state, size_t n, const Bounds& bounds) {
  return state.nodes[n].term < bounds.max_term;
}

bool LeavesReceiverUnchanged(const ModelState& state, const Message& message) {
  const Node& node = state.nodes[message.to];
  if (message.kind == Message::kReply) return node.is_leader == 0;
  if (message.term != node.term) return message.term < node.term;
  const bool has_entries = node.log.BeginsWith(message.log);
  return has_entries ? message.commit_index <= node.commit_index
                     : message.kind == Message::kHeartbeat;
}

// A message that changes nothing at its receiver, but is answered, is answered at once. That loses
// no execution, because an answer that is under way may still arrive at any time or never.
void ReplyToNoOpMessages(ModelState* state, QuestionKind question_kind, OmittedRule omitted) {
  // Answers are sorted after all other messages, and only answers are added here.
  for (size_t m = 0; m < state->in_flight.size(); ++m) {
    const Message message = state->in_flight[m];
    if (message.kind == Message::kReply) return;
    if (LeavesReceiverUnchanged(*state, message)) {
      Rules(state, question_kind, omitted).Deliver(message);
    }
  }
}

// Terms and boot ids only grow, so an answer that names an earlier one can never count again.
void DropObsoleteReplies(ModelState* state, OmittedRule omitted) {
  const auto is_obsolete = [&](const Message& message) {
    const Node& to = state->nodes[message.to];
    if (message.kind != Message::kReply || message.replier_term > to.term) return false;
    return (message.term < to.term && omitted != OmittedRule::kMessageTerm) ||
           (message.boot_id < to.boot_id && omitted != OmittedRule::kBootId) ||
           (message.replier_term < to.term && omitted != OmittedRule::kAnswererTerm);
  };
  auto& in_flight = state->in_flight;
  std::erase_if(in_flight, is_obsolete);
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

ModelState BootstrappedState() {
  ModelState state;
  for (Node& node : state.nodes) {
    Append(&node.log, {1, 0});
    node.commit_index = 1;
    node.voted_for = 1;
  }
  state.highest_committed = 1;
  Node& leader = state.nodes[0];
  leader.is_leader = leader.no_op_index = leader.round = 1;
  leader.acked_round = leader.match_index = {0, 1, 1};
  return state;
}

ModelState LeaderRolledBackState() {
  ModelState state = BootstrappedState();
  Rules(&state, QuestionKind::kRead, OmittedRule::kNothing).Restart(0);
  Log log = state.nodes[0].log;
  Append(&log, {2, 0});
  for (uint8_t to = 1; to < kNodeCount; ++to) {
    state.nodes[to].term = 2;
    for (uint8_t round = 1; round <= 2; ++round) {
      Send(&state, {.kind = Message::kHeartbeat,
                    .to = to,
                    .term = 2,
                    .round = round,
                    .commit_index = 1,
                    .log = log});
    }
  }
  return state;
}

ModelState FollowerRolledBackState() {
  ModelState state = BootstrappedState();
  Node& n1 = state.nodes[0];
  Append(&n1.log, {1, 0});
  n1.commit_index = 2;
  n1.match_index = {0, 2, 2};
  Node& n2 = state.nodes[1];
  n2 = {.term = 2, .voted_for = 2, .commit_index = 4, .log = n1.log};
  Append(&n2.log, {2, 0});
  Append(&n2.log, {2, 1});
  state.write_count = 1;
  state.acked_write_index = state.highest_committed = 4;
  return state;
}

void ForEachStep(const ModelState& state, const Bounds& bounds, OmittedRule omitted,
                 const StepVisitor& visit) {
  // The search need not go on after the question is answered: whatever happens then also happens in
  // executions without the question.
  if (state.question.phase == Question::kFinished) return;
  const auto try_step = [&](const Step& step, auto action) {
    ModelState next_state = state;
    Rules rules(&next_state, bounds.question_kind, omitted);
    if (!action(&rules)) return;
    ReplyToNoOpMessages(&next_state, bounds.question_kind, omitted);
    DropObsoleteReplies(&next_state, omitted);
    visit(step, next_state, rules.violation());
  };
  const auto always_enabled = [](auto action) {
    return [action](Rules* rules) {
      action(rules);
      return true;
    };
  };
  for (size_t m = 0; m < state.in_flight.size(); ++m) {
    if (LeavesReceiverUnchanged(state, state.in_flight[m])) continue;
    try_step({Step::kDeliver, m},
             always_enabled([&](Rules* r) { r->Deliver(state.in_flight[m]); }));
  }
  for (size_t n = 0; n < kNodeCount; ++n) {
    const Node& node = state.nodes[n];
    for (size_t voter = 0; voter < kNodeCount; ++voter) {
      if (voter == n || !MayLead(state, n, bounds)) continue;
      try_step({Step::kElect, n, voter}, [&](Rules* r) { return r->Elect(n, voter); });
    }
    if (node.is_leader == 0 && bounds.asks_at_follower &&
        state.question.phase == Question::kNotAsked) {
      try_step({Step::kSendQuestion, n}, always_enabled([&](Rules* r) { r->SendQuestion(n); }));
    }
    if (node.is_leader == 0) continue;
    if (state.question.phase == Question::kInFlight) {
      try_step({Step::kAsk, n}, [&](Rules* r) { return r->AnswerWithoutRound(n); });
    }
    if (state.restart_count < bounds.max_restarts) {
      try_step({Step::kRestart, n}, always_enabled([&](Rules* r) { r->Restart(n); }));
    }
    if (node.round < bounds.max_rounds_per_term) {
      try_step({Step::kHeartbeat, n}, always_enabled([&](Rules* r) { r->BeginRound(n); }));
    }
    if (state.write_count < bounds.max_writes && node.log.size < kMaxEntries) {
      try_step({Step::kWrite, n}, always_enabled([&](Rules* r) { r->Write(n); }));
    }
    const bool may_ask =
        omitted == OmittedRule::kNewRound || node.round < bounds.max_rounds_per_term;
    if (state.question.phase == Question::kNotAsked && may_ask && !bounds.asks_at_follower) {
      try_step({Step::kAsk, n}, always_enabled([&](Rules* r) { r->Ask(n); }));
    }
  }
}

}  // namespace tidemark::model
