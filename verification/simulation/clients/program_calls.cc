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

constexpr int kMaxInFlight = 6;  // in a session
constexpr int64_t kProgramKeys = 4;
constexpr int64_t kMaxRestUs = 4 * kSecondUs;

template <typename Things>
auto& AnyOf(Things& things, Random* random) {
  return things[static_cast<size_t>(random->Between(0, std::ssize(things) - 1))];
}

}  // namespace

void Programs::Invoke(uint32_t ordinal, Random* random) {
  Program& program = AnyOf(programs_, random);
  std::shared_ptr<Session>& session = AnyOf(program.sessions, random);
  if (session->in_flight == kMaxInFlight || world_.now_us < session->rests_until_us) return;
  if (Roll(random, 20)) Renew(&session, random);
  // A session that rests keeps an old token, and its last replies are not followed by others.
  if (Roll(random, 20)) session->rests_until_us = world_.now_us + Draw(random, 0, kMaxRestUs);
  ++counters_.invoked;
  if (session->in_flight++ > 0) ++counters_.together;
  Pending pending{.ordinal = ordinal, .session = session, .seen = session->seen};
  client::Call call = DrawCall(&pending, random);
  call.plan = DrawAttempts(random);
  const uint64_t number = program.core.Start(std::move(call), Time{world_.now_us});
  program.pending.emplace(number, std::move(pending));
  CarryOut(&program);
}

// Replaces the session by one that continues another, of any program, by the text of its token.
void Programs::Renew(std::shared_ptr<Session>* session, Random* random) {
  const std::shared_ptr<Session> other = AnyOf(AnyOf(programs_, random).sessions, random);
  *session = std::make_shared<Session>();
  const std::optional<client::Seen> seen = other->state.seen();
  if (!seen) return;
  const std::string text = client::ToText(*seen);
  const absl::StatusOr<client::Seen> parsed = client::ParseToken(text);
  if (!parsed.ok()) {
    return world_.safety_checker->Fail("what is sent can be read",
                                       Concat("the token ", text, " is refused"));
  }
  (*session)->state.TakeOver(*parsed);
  (*session)->seen = other->seen;
}

client::Call Programs::DrawCall(Pending* pending, Random* random) const {
  Session& session = *pending->session;
  const client::Json key(Concat("k", random->Between(1, kProgramKeys)));
  pending->key = key.text();
  if (Roll(random, world_.plan.programs.change_permille)) {
    using Kind = client::ChangeMember::Kind;
    const client::ChangeMember change{ChancePercent(random, 50) ? Kind::kPromote : Kind::kDemote,
                                      AnyOf(world_.machines, random).id};
    pending->function = Function::kChange;
    return client::CallOf(client::WriteRequest(change), &session.state);
  }
  const int64_t roll = random->Between(0, 99);
  if (session.unsettled && roll < 30) {
    const Unsettled write = *std::exchange(session.unsettled, std::nullopt);
    pending->function = Function::kFate;
    pending->value = write.value;
    return client::CallOf(client::Fate{write.id}, &session.state);
  }
  if (roll < 35) {
    const client::Json value(Concat("v", pending->ordinal));
    pending->function = Function::kWrite;
    pending->value = value.text();
    return client::CallOf(client::WriteRequest(client::Write{key, value}), &session.state);
  }
  if (roll < 50) {
    pending->function = Function::kRead;
    return client::CallOf(client::ReadRequest(client::Read{key}), &session.state);
  }
  if (roll < 90) {
    pending->function = Function::kRywRead;
    return client::CallOf(client::ReadRequest(client::RywRead{key, roll % 8 != 0}), &session.state);
  }
  client::Call status;
  status.body = R"({"type": "status"})";
  return status;
}

client::AttemptsPlan Programs::DrawAttempts(Random* random) const {
  const Plan& plan = world_.plan;
  std::vector<size_t> nodes(static_cast<size_t>(plan.nodes));
  std::iota(nodes.begin(), nodes.end(), size_t{0});
  std::rotate(nodes.begin(), nodes.begin() + random->Between(0, plan.nodes - 1), nodes.end());
  for (size_t i = 0; i < plan.replicas.size() && ChancePercent(random, plan.replica_percent); ++i) {
    const auto replica =
        static_cast<size_t>(kMaxNodes + random->Between(1, std::ssize(plan.replicas)) - 1);
    if (std::ranges::count(nodes, replica) == 0) nodes.insert(nodes.begin(), replica);
  }
  return {std::move(nodes), Time{world_.now_us} + plan.client_timeout,
          plan.programs.attempt_timeout,
          /*repeat=*/true};
}

void Programs::Finish(Program* program, const client::CallResult& result) {
  const Pending pending = std::move(program->pending.extract(result.call).mapped());
  --pending.session->in_flight;
  const client::AttemptsResult& attempts = result.attempts;
  if (!attempts.decided) {
    const bool writes = result.write && pending.function == Function::kWrite;
    if (writes) pending.session->unsettled = Unsettled{*result.write, pending.value};
    return;
  }
  const protocol::Reply& reply = attempts.reply->typed;
  if (client::IsVerdict(reply)) return Refused(program, pending, reply);
  if (pending.function == Function::kStatus) {
    if (!client::IsError(reply)) ++counters_.statuses;
    return;
  }
  // The leader refuses such a change by who answers it, before the state is looked at.
  if (client::IsError(reply) && client::ErrorIn(reply)->reason == protocol::Reason::kNoQuorum)
    return;
  if (client::HasSeenTheState(reply)) Served(pending, reply);
}

// Most sessions go on, since another node may still serve them.
void Programs::Refused(Program* program, const Pending& pending, const protocol::Reply& reply) {
  ++counters_.refused;
  if (!may_be_refused_) {
    return Fail(pending, "true tokens are taken",
                Concat("got the error: ", client::ErrorTextIn(reply)));
  }
  if (!Roll(world_.chance, 100)) return;
  std::replace(program->sessions.begin(), program->sessions.end(), pending.session,
               std::make_shared<Session>());
}

void Programs::Served(const Pending& pending, const protocol::Reply& reply) {
  ++counters_.served;
  const std::optional<client::Token>& token = reply.session;
  // A forced cluster tells the outcome of a write of its predecessor, whose session it refuses.
  const bool forced = may_be_refused_ && !world_.plan.rewinds;
  if (!token && forced && pending.function == Function::kWrite) return;
  if (!token) return Fail(pending, "answers carry sessions", "got an answer without a session");
  const std::optional<Place> place = world_.histories->Find(*token);
  if (!place) {
    return Fail(pending, "sessions are true",
                Concat("was given ", client::ToText(*token), ", which no log has had"));
  }
  for (const Place& seen : pending.seen) {
    if (world_.histories->Continues(*place, seen)) continue;
    const bool older = world_.histories->Continues(seen, *place);
    return Fail(pending, older ? "sessions do not fall" : "sessions keep their history",
                Concat("was served as of ", client::ToText(*token),
                       ", which lacks the entry that its session had seen at index ", seen.index));
  }
  if (pending.function == Function::kRead || pending.function == Function::kRywRead) {
    CheckRead(pending, reply, *place);
  } else if (const uint64_t index = client::CommitIndexIn(reply); index != 0) {
    if (pending.function != Function::kChange) CheckWrite(pending, index, *place);
  }
  See(*place, &pending.session->seen);
}

void Programs::CheckRead(const Pending& pending, const protocol::Reply& reply, Place place) {
  std::string read = "missing";
  if (const auto* ok = std::get_if<protocol::ReadOk>(&reply.body)) read = ok->value;
  if (const auto* ok = std::get_if<protocol::RywReadOk>(&reply.body)) read = ok->value;
  const std::string then =
      world_.histories->Execute(place).ValueAt(pending.key, place.index).value_or("missing");
  if (read == then) return;
  Fail(pending, pending.function == Function::kRead ? "linearizability" : "read-your-writes",
       Concat("read ", read, " at index ", place.index,
              ", where the value in the history of its token was ", then));
}

void Programs::CheckWrite(const Pending& pending, uint64_t index, Place place) {
  if (index >= 1 && index <= place.index) {
    const safety::ReferenceExecutor::Entry& entry = world_.histories->Execute(place).at(index);
    const std::string* const value =
        entry.took_effect ? ValueWrittenBy(entry.command->operation) : nullptr;
    if (value != nullptr && *value == pending.value) return;
  }
  Fail(pending,
       pending.function == Function::kFate ? "fates are true" : "acknowledged is committed",
       Concat("was told that ", pending.value, " was written at index ", index,
              ", but the history of its token does not have that"));
}

void Programs::See(Place place, std::vector<Place>* seen) const {
  const safety::HistoryTree& histories = *world_.histories;
  std::erase_if(*seen, [&](Place before) { return histories.Continues(place, before); });
  const bool known = std::any_of(seen->begin(), seen->end(),
                                 [&](Place later) { return histories.Continues(later, place); });
  if (!known) seen->push_back(place);
}

void Programs::Fail(const Pending& pending, const char* check, const std::string& text) const {
  constexpr const char* kFunctions[] = {"write", "read", "ryw_read", "fate", "status", "change"};
  world_.safety_checker->Fail(
      check, Concat(kFunctions[static_cast<int>(pending.function)], " ", pending.ordinal,
                    " of key ", pending.key, " by a program ", text));
}

}  // namespace tidemark::simulation
