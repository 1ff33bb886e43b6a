// Draws what clients ask for, and what they send with it.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "harness/check/operation.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;

// The keys in use change over time, so that no key's history grows without limit.
constexpr int64_t kKeyLifeUs = 5'000'000;
constexpr uint64_t kForgedBy = 1'000'000'000;

// Some requests limit how long they wait: not at all, less than a message takes, or longer than an
// election.
std::optional<Duration> MaxWaitOf(const Call& call) {
  constexpr int64_t kMillis[] = {0, 1, 20, 300, 3'000};
  if (call.ordinal % 5 != 2) return std::nullopt;
  return Duration::Millis(kMillis[call.ordinal / 5 % std::size(kMillis)]);
}

check::TxnStep::Kind StepKindOf(protocol::TxnOp::Kind kind) {
  using Op = protocol::TxnOp::Kind;
  using Step = check::TxnStep::Kind;
  switch (kind) {
    case Op::kRead:
      return Step::kRead;
    case Op::kWrite:
    case Op::kWriteKeepTtl:
      return Step::kWrite;
    case Op::kAppend:
      return Step::kAppend;
    case Op::kAdd:
      return Step::kAdd;
    case Op::kDelete:
      return Step::kDelete;
    case Op::kSetTtl:
      return Step::kSetTtl;
    case Op::kSetTtlIfNone:
      return Step::kSetTtlIfNone;
    case Op::kIfIndex:
      break;
  }
  TM_ASSERT(false && "a condition is no step");
  return Step::kRead;
}

}  // namespace

Call* Clients::Begin(uint32_t ordinal, int session, int64_t now_us) {
  Call& call = calls_.emplace_back();
  call.ordinal = ordinal;
  call.session = session;
  call.invoked_us = now_us;
  call.floor = acknowledged_;
  Session& own = SessionOf(call);
  const Session& memory = At(own.memory);
  call.in_session = own.carries_tokens;
  call.token = memory.token;
  call.of_lost_history = call.forged = memory.token && memory.token_lost;
  call.need = memory.tidemark;
  own.open = &call;
  if (WriterOf(call).busy++ > 0) ++counters_.together;
  ++counters_.invoked;
  return &call;
}

void Clients::DrawFunction(Random* random, Call* call) {
  const int64_t roll = random->Between(0, 99);
  if (roll < 35) {
    call->function = Function::kRywRead;
    const bool forges = random->Between(0, 199) == 0 && !call->in_session;
    if (forges) call->need += kForgedBy;
    call->forged = call->forged || forges;
  } else if (roll < 50) {
    call->function = Function::kRead;
  } else if (roll < 75) {
    call->function = Function::kWrite;
  } else if (roll < 87) {
    call->function = Function::kCas;
  } else if (roll < 90) {
    call->function = Function::kDelete;
  } else {
    call->function = Function::kTxn;
  }
}

void Clients::DrawKey(Random* random, Call* call, int64_t now_us) {
  const int64_t number = now_us / kKeyLifeUs * 100 + random->Between(0, plan_.keys - 1);
  const bool reads = !Writes(call->function);
  const bool list = call->function == Function::kTxn || (reads && random->Between(0, 3) == 0);
  call->key = absl::StrCat(list ? kListKeys + number : number);
  if (call->function != Function::kCas) return;
  auto newest = newest_.find(call->key);
  call->from = newest == newest_.end() ? "0" : newest->second;
}

// Gives a write an id if its session uses client ids. The session's first write opens a writer
// instead.
void Clients::DrawId(Call* call) {
  const Session& session = SessionOf(*call);
  if (!session.writes_once || !Writes(call->function) || call->forged) return;
  Session& owner = WriterOf(*call);
  if (owner.writer == 0) {
    call->opens = true;
    return;
  }
  const uint64_t seq = owner.next_seq++;
  uint64_t first = seq;
  // Some sessions abandon the open writes of another session that shares their writer.
  const bool careless = session.drops_outcomes && call->ordinal % 4 == 0;
  if (!owner.in_flight.empty() && !careless) first = *owner.in_flight.begin();
  if (!owner.given_up.empty() && !session.drops_outcomes) {
    first = std::min(first, *owner.given_up.begin());
  }
  owner.in_flight.insert(seq);
  call->once = protocol::WriteId{owner.writer, seq, first, owner.key};
  call->name = call->once->Tagged();
  by_name_[*call->name] = call;
  MemoryOf(*call).told = call->name;
}

// Guesses a name close to one that the session was told, with the tag of that name or a random one.
// No write has that name and tag.
void Clients::DrawGuess(Call* call) {
  const std::optional<protocol::TaggedWriteName>& told = MemoryOf(*call).told;
  if (plan_.guessing_permille == 0 || !told) return;
  Random random = Chance(settings_.seed, 15, call->ordinal);
  if (random.Between(0, 999) >= plan_.guessing_permille) return;
  call->guess = *told;
  call->guess->seq += static_cast<uint64_t>(random.Between(1, 4));
  if (random.Between(0, 1) == 0) call->guess->tag = random.Next();
  call->in_session = false;
  call->token.reset();
}

// Uses random numbers of its own, which depend on the call's number.
void Clients::DrawSize(Call* call) {
  const bool writes = call->function == Function::kWrite || call->function == Function::kCas;
  if (plan_.large_permille == 0 || !writes) return;
  Random random = Chance(settings_.seed, 13, call->ordinal);
  if (random.Between(0, 999) >= plan_.large_permille) return;
  call->large = static_cast<size_t>(random.Between(1, plan_.large_bytes));
  ++counters_.large;
}

std::string Clients::ValueOf(const Call& call) {
  if (call.large == 0) return absl::StrCat(call.ordinal);
  return absl::StrCat("\"", call.ordinal, " ", std::string(call.large, '.'), "\"");
}

// Draws a token that differs from what its session has seen. It may be valid by accident.
void Clients::DrawForgery(Random* random, Call* call) {
  if (!call->token || random->Between(0, foreign_session_ ? 9 : 49) != 0) return;
  call->forged = true;
  if (foreign_session_) {
    call->token = foreign_session_;
    return;
  }
  protocol::Session& token = *call->token;
  switch (random->Between(0, 5)) {
    case 0:
      token.stamp ^= 1u << random->Between(0, 31);
      return;
    case 1:
      token.term += random->Between(0, 1) == 0 ? 1 : token.term > 1 ? ~uint64_t{0} : 2;
      return;
    case 2:
      token.cluster ^= 1u << random->Between(0, 31);
      return;
    case 3:
      token.index += kForgedBy;
      return;
    case 4:
      token.index += static_cast<uint64_t>(random->Between(1, 3));
      return;
    default:
      break;
  }
  const uint64_t ahead = reference_->last_index() + static_cast<uint64_t>(random->Between(1, 3));
  token = safety_checker_->NotCommitted(ahead).value_or(
      protocol::Session{token.cluster, ahead, token.term, token.stamp});
}

void Clients::Record(Call* call) {
  check::Operation operation;
  operation.session = static_cast<uint32_t>(call->session);
  operation.function = call->function;
  const bool needs = !Writes(call->function) && call->function != Function::kRead;
  operation.need = needs && !call->forged ? call->need : 0;
  operation.invoked = NextMoment();
  operation.returned = check::kNever;
  if (call->function == Function::kTxn) {
    RecordTxn(*call, &operation);
  } else if (call->function != Function::kBatchRead) {
    operation.key = history_.Intern(call->key);
  }
  if (call->function == Function::kWrite || call->function == Function::kCas) {
    DrawSize(call);
    operation.value = history_.Intern(ValueOf(*call));
    newest_[call->key] = ValueOf(*call);
  }
  if (call->function == Function::kCas) {
    operation.from = history_.Intern(call->from);
    operation.create_if_not_exists = call->ordinal % 2 == 0;
  }
  if (call->extras != nullptr) RecordExtras(*call, &operation);
  call->in_history = history_.operations().size();
  history_.Add(operation);
}

void Clients::RecordTxn(const Call& call, check::Operation* operation) {
  const auto txn = std::get<protocol::Txn>(std::get<protocol::WriteRequest>(TxnOf(call)).operation);
  check::Transaction steps;
  for (const protocol::TxnOp& op : txn.ops) {
    if (op.kind == protocol::TxnOp::Kind::kIfIndex) continue;
    check::TxnStep step{StepKindOf(op.kind), history_.Intern(op.key)};
    if (!protocol::HasResult(op.kind)) step.value = history_.Intern(op.value);
    if (step.kind == check::TxnStep::Kind::kAdd) step.number = std::stoll(op.value);
    step.keeps_ttl = op.kind == protocol::TxnOp::Kind::kWriteKeepTtl;
    if (check::SetsTtl(step)) step.number = RecordedTtl(std::stoull(op.value));
    steps.push_back(step);
  }
  operation->txn = history_.AddTxn(std::move(steps));
}

// The transaction reads a register, then reads the list and appends to it.
protocol::RequestBody Clients::TxnOf(const Call& call) const {
  if (call.extras != nullptr) return protocol::WriteRequest{StoreTxnOf(call), call.once};
  using Op = protocol::TxnOp::Kind;
  int64_t number = 0;
  TM_ASSERT(absl::SimpleAtoi(call.key, &number));
  return protocol::WriteRequest{
      protocol::Txn{{{Op::kRead, absl::StrCat(number - kListKeys), ""},
                     {Op::kRead, call.key, ""},
                     {Op::kAppend, call.key, absl::StrCat(call.ordinal)}}},
      call.once};
}

protocol::RequestBody Clients::BodyOf(const Call& call) const {
  if (call.order) return OrderOf(call);
  const std::string value = ValueOf(call);
  const Extras& extras = ExtrasOf(call);
  // With a token, a bare index adds nothing, but some requests have both.
  const Index need(!call.in_session || call.ordinal % 8 == 0 ? call.need : 0);
  const bool prefer_follower = call.ordinal % 4 != 0;
  const bool explain = call.ordinal % 31 == 1;
  switch (call.function) {
    case Function::kRead:
      return protocol::ReadRequest{call.key, extras.meta};
    case Function::kRywRead:
      return protocol::RywReadRequest{call.key, need,        prefer_follower, MaxWaitOf(call),
                                      explain,  extras.meta, extras.bounds};
    case Function::kScan:
      return protocol::ScanRequest{extras.scan,     need,    prefer_follower,
                                   MaxWaitOf(call), explain, extras.bounds};
    case Function::kBatchRead:
      return protocol::ScanRequest{extras.batch,    need,    prefer_follower,
                                   MaxWaitOf(call), explain, extras.bounds};
    case Function::kChanges:
      return protocol::ChangesRequest{extras.watch, need, extras.waits, extras.bounds};
    case Function::kWrite:
      return protocol::WriteRequest{
          protocol::Write{call.key, value, extras.condition, extras.ttl_ms}, call.once};
    case Function::kCas:
      return protocol::WriteRequest{
          protocol::Cas{call.key, call.from, value, call.ordinal % 2 == 0}, call.once};
    case Function::kDelete:
      return protocol::WriteRequest{protocol::Delete{call.key, extras.condition}, call.once};
    case Function::kTxn:
      return TxnOf(call);
  }
  TM_ASSERT(false && "every function is one of these");
  return protocol::ReadRequest{};
}

protocol::ClientRequest Clients::Request(const Attempt& attempt) const {
  const Call& call = *attempt.call;
  protocol::ClientRequest request;
  request.from = {absl::StrCat("c", At(call.session).memory + 1), attempt.ordinal, call.in_session};
  if (call.opens) {
    request.from.in_session = false;
    request.body = protocol::WriteRequest{protocol::OpenClient{}, {}};
    return request;
  }
  if (call.guess) {
    request.body = protocol::WriteRequest{protocol::Fate{*call.guess}, {}};
    return request;
  }
  request.session = call.token;
  request.body = attempt.asks_fate
                     ? protocol::RequestBody(protocol::WriteRequest{protocol::Fate{*call.name}, {}})
                     : BodyOf(call);
  return request;
}

}  // namespace tidemark::simulation
