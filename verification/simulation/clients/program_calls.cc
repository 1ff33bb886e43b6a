// Draws what programs ask for, and checks the guarantee to a session: a request sees all that the
// session has seen, or is refused.
#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/token.h"
#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/clients.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int kMaxCallsPerSession = 6;  // in a session
constexpr int64_t kProgramKeyCount = 4;
constexpr int64_t kMaxIdleUs = 4 * kSecondUs;

template <typename Container>
auto& RandomElement(Container& elements, Random* random) {
  return elements[static_cast<size_t>(random->Between(0, std::ssize(elements) - 1))];
}

}  // namespace

void Programs::Invoke(uint32_t ordinal, Random* random) {
  Program& program = RandomElement(programs_, random);
  std::shared_ptr<Session>& session = RandomElement(program.sessions, random);
  if (session->calls_in_flight == kMaxCallsPerSession || context_.now_us < session->idle_until_us) {
    return;
  }
  if (ChancePermille(random, 20)) RenewSession(&session, random);
  // A session that rests keeps an old token, and its last replies are not followed by others.
  if (ChancePermille(random, 20)) {
    session->idle_until_us = context_.now_us + DrawBetween(random, 0, kMaxIdleUs);
  }
  ++counters_.invoked_calls;
  if (session->calls_in_flight++ > 0) ++counters_.concurrent_calls;
  PendingCall pending{
      .ordinal = ordinal, .session = session, .seen_positions = session->seen_positions};
  client::Call call = DrawCall(&pending, random);
  call.plan = DrawAttempts(random);
  const uint64_t call_id = program.core.Start(std::move(call), Time{context_.now_us});
  program.pending_calls.emplace(call_id, std::move(pending));
  ProcessOutput(&program);
}

// Replaces the session by one that continues another, of any program, by the text of its token.
void Programs::RenewSession(std::shared_ptr<Session>* session, Random* random) {
  const std::shared_ptr<Session> source =
      RandomElement(RandomElement(programs_, random).sessions, random);
  *session = std::make_shared<Session>();
  const std::optional<client::SessionPosition> position = source->state.position();
  if (!position) return;
  const std::string token_text = client::ToText(*position);
  const absl::StatusOr<client::SessionPosition> parsed = client::ParseToken(token_text);
  if (!parsed.ok()) {
    return context_.safety_checker->RecordViolation(
        "what is sent can be read", Concat("the token ", token_text, " is refused"));
  }
  (*session)->state.ContinueFrom(*parsed);
  (*session)->seen_positions = source->seen_positions;
}

client::Call Programs::DrawCall(PendingCall* pending, Random* random) const {
  Session& session = *pending->session;
  const client::Json key(Concat("k", random->Between(1, kProgramKeyCount)));
  pending->key = key.text();
  if (ChancePermille(random, context_.plan.programs.member_change_permille)) {
    using Kind = client::ChangeMember::Kind;
    const client::ChangeMember change{ChancePercent(random, 50) ? Kind::kPromote : Kind::kDemote,
                                      RandomElement(context_.machines, random).id};
    pending->function = Function::kChangeMember;
    return client::MakeCall(client::WriteRequest(change), &session.state);
  }
  const int64_t roll = random->Between(0, 99);
  if (session.unsettled_write && roll < 30) {
    const UnsettledWrite write = *std::exchange(session.unsettled_write, std::nullopt);
    pending->function = Function::kFate;
    pending->value = write.value;
    return client::MakeCall(client::Fate{write.id}, &session.state);
  }
  if (roll < 35) {
    const client::Json value(Concat("v", pending->ordinal));
    pending->function = Function::kWrite;
    pending->value = value.text();
    return client::MakeCall(client::WriteRequest(client::Write{key, value}), &session.state);
  }
  if (roll < 50) {
    pending->function = Function::kRead;
    return client::MakeCall(client::ReadRequest(client::Read{key}), &session.state);
  }
  if (roll < 90) {
    pending->function = Function::kRywRead;
    return client::MakeCall(client::ReadRequest(client::RywRead{key, roll % 8 != 0}),
                            &session.state);
  }
  client::Call status;
  status.body = R"({"type": "status"})";
  return status;
}

client::AttemptsPlan Programs::DrawAttempts(Random* random) const {
  const Plan& plan = context_.plan;
  std::vector<size_t> endpoints(static_cast<size_t>(plan.node_count));
  std::ranges::iota(endpoints, size_t{0});
  std::ranges::rotate(endpoints, endpoints.begin() + random->Between(0, plan.node_count - 1));
  for (size_t i = 0; i < plan.replicas.size() && ChancePercent(random, plan.replica_percent); ++i) {
    const auto replica =
        static_cast<size_t>(kMaxNodes + random->Between(1, std::ssize(plan.replicas)) - 1);
    if (std::ranges::count(endpoints, replica) == 0) endpoints.insert(endpoints.begin(), replica);
  }
  return {endpoints, Time{context_.now_us} + plan.client_timeout, plan.programs.attempt_timeout,
          /*should_retry=*/true};
}

void Programs::FinishCall(Program* program, const client::CallResult& result) {
  const PendingCall pending = std::move(program->pending_calls.extract(result.call_id).mapped());
  --pending.session->calls_in_flight;
  const client::AttemptsResult& attempts = result.attempts;
  if (!attempts.has_final_reply) {
    const bool is_write = result.write_id && pending.function == Function::kWrite;
    if (is_write) {
      pending.session->unsettled_write = UnsettledWrite{*result.write_id, pending.value};
    }
    return;
  }
  const protocol::Reply& reply = attempts.reply->decoded;
  if (client::IsTokenRejection(reply)) return OnSessionRefused(program, pending, reply);
  if (pending.function == Function::kStatus) {
    if (!client::IsError(reply)) ++counters_.status_replies;
    return;
  }
  // The leader refuses such a change by who answers it, before the state is looked at.
  if (client::IsError(reply) && client::FindError(reply)->reason == protocol::Reason::kNoQuorum) {
    return;
  }
  if (client::WasEvaluated(reply)) OnServed(pending, reply);
}

// Most sessions go on, since another node may still serve them.
void Programs::OnSessionRefused(Program* program, const PendingCall& pending,
                                const protocol::Reply& reply) {
  ++counters_.refused_calls;
  if (!allows_session_refusals_) {
    return Fail(pending, "true tokens are taken",
                Concat("got the error: ", client::ErrorTextOf(reply)));
  }
  if (!ChancePermille(context_.random_stream, 100)) return;
  std::ranges::replace(program->sessions, pending.session, std::make_shared<Session>());
}

void Programs::OnServed(const PendingCall& pending, const protocol::Reply& reply) {
  ++counters_.served_calls;
  const std::optional<client::Token>& token = reply.session;
  // A forced cluster tells the outcome of a write of its predecessor, whose session it refuses.
  const bool was_cluster_forced = allows_session_refusals_ && !context_.plan.has_rewinds;
  if (!token && was_cluster_forced && pending.function == Function::kWrite) return;
  if (!token) return Fail(pending, "answers carry sessions", "got an answer without a session");
  const std::optional<Position> position = context_.history_tree->Find(*token);
  if (!position) {
    return Fail(pending, "sessions are true",
                Concat("was given ", client::ToText(*token), ", which no log has had"));
  }
  for (const Position& seen : pending.seen_positions) {
    if (context_.history_tree->Extends(*position, seen)) continue;
    const bool is_older = context_.history_tree->Extends(seen, *position);
    return Fail(pending, is_older ? "sessions do not fall" : "sessions keep their history",
                Concat("was served as of ", client::ToText(*token),
                       ", which lacks the entry that its session had seen at index ", seen.index));
  }
  if (pending.function == Function::kRead || pending.function == Function::kRywRead) {
    CheckRead(pending, reply, *position);
  } else if (const uint64_t index = client::CommitIndexOf(reply); index != 0) {
    if (pending.function != Function::kChangeMember) CheckWrite(pending, index, *position);
  }
  AddSeenPosition(*position, &pending.session->seen_positions);
}

void Programs::CheckRead(const PendingCall& pending, const protocol::Reply& reply,
                         Position position) {
  std::string read_value = "missing";
  if (const auto* ok = std::get_if<protocol::ReadOk>(&reply.body)) read_value = ok->value;
  if (const auto* ok = std::get_if<protocol::RywReadOk>(&reply.body)) read_value = ok->value;
  const std::string expected = context_.history_tree->ExecutorFor(position)
                                   .ValueAt(pending.key, position.index)
                                   .value_or("missing");
  if (read_value == expected) return;
  Fail(pending, pending.function == Function::kRead ? "linearizability" : "read-your-writes",
       Concat("read ", read_value, " at index ", position.index,
              ", where the value in the history of its token was ", expected));
}

void Programs::CheckWrite(const PendingCall& pending, uint64_t index, Position position) {
  if (index >= 1 && index <= position.index) {
    const safety::ReferenceExecutor::EntryResult& entry =
        context_.history_tree->ExecutorFor(position).at(index);
    const std::string* const value =
        entry.took_effect ? ValueWrittenBy(entry.command->operation) : nullptr;
    if (value != nullptr && *value == pending.value) return;
  }
  Fail(pending,
       pending.function == Function::kFate ? "fates are true" : "acknowledged is committed",
       Concat("was told that ", pending.value, " was written at index ", index,
              ", but the history of its token does not have that"));
}

void Programs::AddSeenPosition(Position position, std::vector<Position>* seen_positions) const {
  const safety::HistoryTree& histories = *context_.history_tree;
  std::erase_if(*seen_positions,
                [&](Position before) { return histories.Extends(position, before); });
  const bool is_covered = std::ranges::any_of(
      *seen_positions, [&](Position later) { return histories.Extends(later, position); });
  if (!is_covered) seen_positions->push_back(position);
}

void Programs::Fail(const PendingCall& pending, const char* check,
                    const std::string& description) const {
  constexpr const char* kFunctionNames[] = {"write", "read",   "ryw_read",
                                            "fate",  "status", "change"};
  context_.safety_checker->RecordViolation(
      check, Concat(kFunctionNames[static_cast<int>(pending.function)], " ", pending.ordinal,
                    " of key ", pending.key, " by a program ", description));
}

}  // namespace tidemark::simulation
