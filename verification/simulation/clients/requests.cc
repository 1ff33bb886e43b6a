// Draws what clients ask for, and what they send with it.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/numbers.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "harness/check/operation.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;

// The keys in use change over time, so that no key's history grows without limit.
constexpr int64_t kKeyLifetimeUs = 5'000'000;
constexpr uint64_t kForgedIndexOffset = 1'000'000'000;

// Some requests limit how long they wait: not at all, less than a message takes, or longer than an
// election.
std::optional<Duration> MaxWaitOf(const Call& call) {
  constexpr int64_t kMaxWaitChoicesMs[] = {0, 1, 20, 300, 3'000};
  if (call.ordinal % 5 != 2) return std::nullopt;
  return Duration::Millis(kMaxWaitChoicesMs[call.ordinal / 5 % std::size(kMaxWaitChoicesMs)]);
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

Call* Clients::BeginCall(uint32_t ordinal, int session, int64_t now_us) {
  Call& call = calls_.emplace_back();
  call.ordinal = ordinal;
  call.session = session;
  call.invoked_us = now_us;
  call.acked_index_at_invoke = highest_acked_index_;
  Session& own_session = SessionOf(call);
  const Session& token_owner = SessionAt(own_session.token_owner);
  call.uses_token = own_session.carries_tokens;
  call.token = token_owner.token;
  call.has_lost_token = call.is_forged = token_owner.token && token_owner.has_lost_token;
  call.min_index = token_owner.highest_seen_index;
  own_session.pending_call = &call;
  if (WriterOwnerOf(call).writer_call_count++ > 0) ++counters_.concurrent_calls;
  ++counters_.invoked_calls;
  return &call;
}

void Clients::DrawFunction(Random* random, Call* call) {
  const int64_t roll = random->Between(0, 99);
  if (roll < 35) {
    call->function = Function::kRywRead;
    const bool forges_index = random->Between(0, 199) == 0 && !call->uses_token;
    if (forges_index) call->min_index += kForgedIndexOffset;
    call->is_forged = call->is_forged || forges_index;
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
  const int64_t key_number =
      now_us / kKeyLifetimeUs * 100 + random->Between(0, plan_.active_key_count - 1);
  const bool is_read = !IsUpdate(call->function);
  const bool is_list = call->function == Function::kTxn || (is_read && random->Between(0, 3) == 0);
  call->key = Concat(is_list ? kFirstListKey + key_number : key_number);
  if (call->function != Function::kCas) return;
  auto newest = newest_value_by_key_.find(call->key);
  call->cas_expected = newest == newest_value_by_key_.end() ? "0" : newest->second;
}

// Gives a write an id if its session uses client ids. The session's first write registers a writer
// instead.
void Clients::AssignWriteId(Call* call) {
  const Session& session = SessionOf(*call);
  if (!session.uses_write_ids || !IsUpdate(call->function) || call->is_forged) return;
  Session& owner = WriterOwnerOf(*call);
  if (owner.writer_id == 0) {
    call->is_registration = true;
    return;
  }
  const uint64_t seq = owner.next_seq++;
  uint64_t first_pending_seq = seq;
  // Some sessions abandon the pending writes of another session that shares their writer.
  const bool abandons_others = session.drops_outcomes && call->ordinal % 4 == 0;
  if (!owner.in_flight_seqs.empty() && !abandons_others) {
    first_pending_seq = *owner.in_flight_seqs.begin();
  }
  if (!owner.abandoned_seqs.empty() && !session.drops_outcomes) {
    first_pending_seq = std::min(first_pending_seq, *owner.abandoned_seqs.begin());
  }
  owner.in_flight_seqs.insert(seq);
  call->write_id = protocol::WriteId{owner.writer_id, seq, first_pending_seq, owner.writer_secret};
  call->write_name = call->write_id->WithTag();
  calls_by_write_name_[*call->write_name] = call;
  TokenOwnerOf(*call).last_write_name = call->write_name;
}

// Guesses a name close to one that the session was told, with the tag of that name or a random one.
// No write has that name and tag.
void Clients::MaybeGuessWriteName(Call* call) {
  const std::optional<protocol::TaggedWriteName>& known_name = TokenOwnerOf(*call).last_write_name;
  if (plan_.guessed_fate_permille == 0 || !known_name) return;
  Random random = MakeRandomStream(settings_.seed, 15, call->ordinal);
  if (random.Between(0, 999) >= plan_.guessed_fate_permille) return;
  call->guessed_name = *known_name;
  call->guessed_name->seq += static_cast<uint64_t>(random.Between(1, 4));
  if (random.Between(0, 1) == 0) call->guessed_name->tag = random.Next();
  call->uses_token = false;
  call->token.reset();
}

// Uses random numbers of its own, which depend on the call's number.
void Clients::DrawValueSize(Call* call) {
  const bool writes_value = call->function == Function::kWrite || call->function == Function::kCas;
  if (plan_.large_value_permille == 0 || !writes_value) return;
  Random random = MakeRandomStream(settings_.seed, 13, call->ordinal);
  if (random.Between(0, 999) >= plan_.large_value_permille) return;
  call->padding_bytes = static_cast<size_t>(random.Between(1, plan_.max_large_value_bytes));
  ++counters_.large_values;
}

std::string Clients::ValueOf(const Call& call) {
  if (call.padding_bytes == 0) return Concat(call.ordinal);
  return Concat("\"", call.ordinal, " ", std::string(call.padding_bytes, '.'), "\"");
}

// Draws a token that differs from what its session has seen. It may be valid by accident.
void Clients::MaybeForgeToken(Random* random, Call* call) {
  if (!call->token || random->Between(0, foreign_session_ ? 9 : 49) != 0) return;
  call->is_forged = true;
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
      token.index += kForgedIndexOffset;
      return;
    case 4:
      token.index += static_cast<uint64_t>(random->Between(1, 3));
      return;
    default:
      break;
  }
  const uint64_t uncommitted_index =
      reference_executor_->last_index() + static_cast<uint64_t>(random->Between(1, 3));
  token =
      safety_checker_->FindUncommitted(uncommitted_index)
          .value_or(protocol::Session{token.cluster, uncommitted_index, token.term, token.stamp});
}

void Clients::AddToHistory(Call* call) {
  check::Operation operation;
  operation.session = static_cast<uint32_t>(call->session);
  operation.function = call->function;
  const bool has_min_index = !IsUpdate(call->function) && call->function != Function::kRead;
  operation.min_index = has_min_index && !call->is_forged ? call->min_index : 0;
  operation.invoked = NextTimestamp();
  operation.returned = check::kNever;
  if (call->function == Function::kTxn) {
    RecordTxn(*call, &operation);
  } else if (call->function != Function::kBatchRead) {
    operation.key = history_.Intern(call->key);
  }
  if (call->function == Function::kWrite || call->function == Function::kCas) {
    DrawValueSize(call);
    operation.value = history_.Intern(ValueOf(*call));
    newest_value_by_key_[call->key] = ValueOf(*call);
  }
  if (call->function == Function::kCas) {
    operation.from = history_.Intern(call->cas_expected);
    operation.create_if_not_exists = call->ordinal % 2 == 0;
  }
  if (call->store_options != nullptr) RecordStoreOptions(*call, &operation);
  call->history_position = history_.operations().size();
  history_.Add(operation);
}

void Clients::RecordTxn(const Call& call, check::Operation* operation) {
  const auto txn = std::get<protocol::Txn>(std::get<protocol::WriteRequest>(TxnOf(call)).operation);
  check::Transaction steps;
  for (const protocol::TxnOp& op : txn.ops) {
    if (op.kind == protocol::TxnOp::Kind::kIfIndex) continue;
    check::TxnStep step{StepKindOf(op.kind), history_.Intern(op.key)};
    if (!protocol::HasResult(op.kind)) step.value = history_.Intern(op.value);
    if (step.kind == check::TxnStep::Kind::kAdd) step.operand = std::stoll(op.value);
    step.keeps_ttl = op.kind == protocol::TxnOp::Kind::kWriteKeepTtl;
    if (check::SetsTtl(step)) step.operand = RecordedTtl(std::stoull(op.value));
    steps.push_back(step);
  }
  operation->txn_id = history_.AddTxn(std::move(steps));
}

// The transaction reads a register, then reads the list and appends to it.
protocol::RequestBody Clients::TxnOf(const Call& call) const {
  if (call.store_options != nullptr) return protocol::WriteRequest{StoreTxnOf(call), call.write_id};
  using Op = protocol::TxnOp::Kind;
  int64_t key_number = 0;
  TM_ASSERT(absl::SimpleAtoi(call.key, &key_number));
  return protocol::WriteRequest{protocol::Txn{{{Op::kRead, Concat(key_number - kFirstListKey), ""},
                                               {Op::kRead, call.key, ""},
                                               {Op::kAppend, call.key, Concat(call.ordinal)}}},
                                call.write_id};
}

protocol::RequestBody Clients::BodyOf(const Call& call) const {
  if (call.operator_request) return OperatorRequestOf(call);
  const std::string value = ValueOf(call);
  const StoreOptions& options = StoreOptionsOf(call);
  // With a token, a bare index adds nothing, but some requests have both.
  const Index min_index(!call.uses_token || call.ordinal % 8 == 0 ? call.min_index : 0);
  const bool prefer_follower = call.ordinal % 4 != 0;
  const bool explain = call.ordinal % 31 == 1;
  switch (call.function) {
    case Function::kRead:
      return protocol::ReadRequest{call.key, options.wants_meta};
    case Function::kRywRead:
      return protocol::RywReadRequest{call.key,        min_index, prefer_follower,
                                      MaxWaitOf(call), explain,   options.wants_meta,
                                      options.bounds};
    case Function::kScan:
      return protocol::ScanRequest{options.scan,    min_index, prefer_follower,
                                   MaxWaitOf(call), explain,   options.bounds};
    case Function::kBatchRead:
      return protocol::ScanRequest{options.batch,   min_index, prefer_follower,
                                   MaxWaitOf(call), explain,   options.bounds};
    case Function::kChanges:
      return protocol::ChangesRequest{options.watch, min_index, options.max_wait, options.bounds};
    case Function::kWrite:
      return protocol::WriteRequest{
          protocol::Write{call.key, value, options.condition, options.ttl_ms}, call.write_id};
    case Function::kCas:
      return protocol::WriteRequest{
          protocol::Cas{call.key, call.cas_expected, value, call.ordinal % 2 == 0}, call.write_id};
    case Function::kDelete:
      return protocol::WriteRequest{protocol::Delete{call.key, options.condition}, call.write_id};
    case Function::kTxn:
      return TxnOf(call);
  }
  TM_ASSERT(false && "every function is one of these");
  return protocol::ReadRequest{};
}

protocol::ClientRequest Clients::MakeRequest(const Attempt& attempt) const {
  const Call& call = *attempt.call;
  protocol::ClientRequest request;
  request.from = {Concat("c", SessionAt(call.session).token_owner + 1), attempt.ordinal,
                  call.uses_token};
  if (call.is_registration) {
    request.from.has_session = false;
    request.body = protocol::WriteRequest{protocol::RegisterClient{}, {}};
    return request;
  }
  if (call.guessed_name) {
    request.body = protocol::WriteRequest{protocol::Fate{*call.guessed_name}, {}};
    return request;
  }
  request.session = call.token;
  request.body =
      attempt.is_fate_query
          ? protocol::RequestBody(protocol::WriteRequest{protocol::Fate{*call.write_name}, {}})
          : BodyOf(call);
  return request;
}

}  // namespace tidemark::simulation
