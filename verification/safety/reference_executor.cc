#include "verification/safety/reference_executor.h"

#include <algorithm>
#include <memory>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "harness/check/list_text.h"
#include "harness/check/state.h"
#include "node/kv/commands/command_bytes.h"

namespace tidemark::safety {

using check::IsList;
using check::OpenList;
using check::RankOf;

namespace {

std::string WithElement(const std::optional<std::string>& list, const std::string& element) {
  if (!list || *list == "[]") return Concat("[", element, "]");
  return Concat(OpenList(*list), ",", element, "]");
}

bool SetsTtl(const protocol::TxnOp& op) {
  using Kind = protocol::TxnOp::Kind;
  return op.kind == Kind::kSetTtl || op.kind == Kind::kSetTtlIfNone;
}

}  // namespace

const ReferenceExecutor::Entry& ReferenceExecutor::Commit(const raft::EntryRef& entry) {
  past_.Add(*entry);
  const uint64_t clock_ms = entries_.empty() ? 0 : entries_.back().clock_ms;
  entries_.emplace_back().clock_ms = clock_ms;
  if (const auto* configuration = ConfigurationIn(*entry)) {
    sizes_ = configuration->configuration.limits;
    level_ = configuration->configuration.level;
    const bool has_versions = level_ > raft::kFirstLevel;
    if (has_versions && versions_from_ == 0) versions_from_ = entries_.size();
    wanted_members_.Configure(entries_.size(), *configuration);
  }
  const auto* body = std::get_if<raft::Payload>(&entry->body);
  if (body == nullptr) return entries_.back();
  entries_.back().is_command = true;
  entries_.back().command = std::make_shared<const protocol::Command>(kv::CommandIn(*body));
  const protocol::Command& command = *entries_.back().command;
  if (const auto* opening = std::get_if<protocol::OpenWriter>(&command.operation)) {
    Open(entries_.size(), *opening);
  } else if (const auto* tick = std::get_if<protocol::Tick>(&command.operation)) {
    Pass(*tick);
  } else if (IsFirst(command)) {
    Execute(command, &entries_.back());
  }
  return entries_.back();
}

void ReferenceExecutor::Open(uint64_t index, const protocol::OpenWriter& opening) {
  for (auto& [name, writer] : writers_) {
    const bool same = !writer.forgotten && writer.node == opening.node &&
                      writer.incarnation == opening.incarnation;
    if (same && writer.number >= opening.number) return;  // has no effect
  }
  for (auto& [name, writer] : writers_) {
    if (writer.node == opening.node && writer.incarnation == opening.incarnation) {
      writer.closed = true;
    }
  }
  Writer& writer = writers_[index];
  writer.node = opening.node;
  writer.incarnation = opening.incarnation;
  writer.number = opening.number;
  ForgetOldest(/*of_client=*/false);
  writer.bits = opening.bits;
}

bool ReferenceExecutor::IsFirst(const protocol::Command& command) {
  const protocol::WriteId& id = command.id;
  auto at = writers_.find(id.writer);
  if (at == writers_.end() || at->second.of_client != command.has_clients_id) return false;
  if (at->second.forgotten) return false;
  Writer& writer = at->second;
  if (id.key != writer.bits) return false;
  writer.first_unanswered = std::max(writer.first_unanswered, id.first_unanswered);
  if (writer.closed || id.seq < writer.first_unanswered) return false;
  return Settle(&writer, id.seq, Settled{entries_.size()});
}

// A node remembers a limited number of writers of each kind and forgets the oldest first.
void ReferenceExecutor::ForgetOldest(bool of_client) {
  const size_t max = of_client ? limits_.max_clients : limits_.max_writers;
  if (writers_.size() <= max) return;
  size_t kept = 0;
  Writer* oldest = nullptr;
  for (auto& [index, writer] : writers_) {
    if (writer.of_client != of_client || writer.forgotten) continue;
    if (oldest == nullptr) oldest = &writer;
    ++kept;
  }
  if (kept > max) oldest->forgotten = true;
}

// Returns false if there is an outcome already; the first one counts. A limited number of outcomes
// is kept for each writer. The lowest seq is dropped first, and with it everything below.
bool ReferenceExecutor::Settle(Writer* writer, uint64_t seq, const Settled& settled) {
  if (!writer->settled.emplace(seq, settled).second) return false;
  if (limits_.max_outcomes >= kv::WriterLimits().max_outcomes) return true;
  writer->kept.insert(seq);
  writer->kept.erase(writer->kept.begin(), writer->kept.lower_bound(writer->first_unanswered));
  if (writer->kept.size() <= limits_.max_outcomes) return true;
  writer->first_unanswered = *writer->kept.begin() + 1;
  writer->kept.erase(writer->kept.begin());
  return true;
}

void ReferenceExecutor::Execute(const protocol::Command& command, Entry* entry) {
  if (command.session) entry->refusal = RefusedFor(*command.session);
  if (entry->refusal != protocol::Fated::Refusal::kNone) return;
  entry->executed = true;
  entry->refusal = Do(command.operation, entry);
  entry->took_effect = entry->refusal == protocol::Fated::Refusal::kNone;
}

protocol::Fated::Refusal ReferenceExecutor::RefusedFor(const protocol::Session& session) const {
  using Refusal = protocol::Fated::Refusal;
  switch (past_.Judge(session, entries_.size() - 1)) {
    case protocol::Verdict::kHolds:
      return Refusal::kNone;
    case protocol::Verdict::kOtherCluster:
      return Refusal::kOtherCluster;
    case protocol::Verdict::kLostHistory:
      return Refusal::kLostHistory;
    case protocol::Verdict::kFromFuture:
      return Refusal::kFromFuture;
  }
  return Refusal::kNone;
}

protocol::Fated::Refusal ReferenceExecutor::Do(const protocol::Operation& operation, Entry* entry) {
  using Refusal = protocol::Fated::Refusal;
  return std::visit(
      Overloaded{[&](const protocol::Write& write) { return Do(write); },
                 [&](const protocol::Cas& cas) { return Do(cas); },
                 [&](const protocol::Delete& deletion) { return Do(deletion); },
                 [&](const protocol::Txn& txn) { return ExecuteTxn(txn, &entry->read); },
                 [&](const protocol::Fate& fate) {
                   Decide(fate.of);
                   return Refusal::kNone;
                 },
                 [&](const protocol::OpenClient& opening) {
                   OpenClient(opening);
                   return Refusal::kNone;
                 },
                 [&](const protocol::ChangeMember& change) {
                   const bool done = wanted_members_.Change(entries_.size(), change);
                   return done ? Refusal::kNone : Refusal::kMembership;
                 },
                 [](const protocol::SetLimit&) {
                   TM_ASSERT(false && "no simulated client asks for one");
                   return Refusal::kNone;
                 },
                 [&](const protocol::LimitKeptReads&) {
                   TM_ASSERT(level_.value() >= kv::LevelOf(operation));
                   return Refusal::kNone;
                 },
                 [](const protocol::Tick&) {
                   TM_ASSERT(false && "it has no id: Commit sees to it");
                   return Refusal::kNone;
                 },
                 [](const protocol::OpenWriter&) {
                   TM_ASSERT(false && "it has no id: Commit sees to it");
                   return Refusal::kNone;
                 }},
      operation);
}

void ReferenceExecutor::OpenClient(const protocol::OpenClient& opening) {
  Writer& writer = writers_[entries_.size()];
  writer.of_client = true;
  writer.bits = opening.bits;
  ForgetOldest(/*of_client=*/true);
}

protocol::Fated::Refusal ReferenceExecutor::Do(const protocol::Write& write) {
  using Refusal = protocol::Fated::Refusal;
  if (TooLarge(write.key, write.value)) return Refusal::kTooLarge;
  if (!Holds(write.condition, VersionsOf(write.key).back())) return Refusal::kIndexMismatch;
  Put(write.key, write.value, write.ttl_ms.value_or(0));
  return Refusal::kNone;
}

protocol::Fated::Refusal ReferenceExecutor::Do(const protocol::Delete& deletion) {
  using Refusal = protocol::Fated::Refusal;
  if (!Holds(deletion.condition, VersionsOf(deletion.key).back())) return Refusal::kIndexMismatch;
  if (!Current(deletion.key)) return Refusal::kKeyMissing;
  Put(deletion.key, std::nullopt);
  return Refusal::kNone;
}

protocol::Fated::Refusal ReferenceExecutor::Do(const protocol::Cas& cas) {
  using Refusal = protocol::Fated::Refusal;
  if (TooLarge(cas.key, cas.to)) return Refusal::kTooLarge;
  const std::optional<std::string>& current = Current(cas.key);
  if (!current && !cas.create_if_not_exists) return Refusal::kKeyMissing;
  if (current && *current != cas.from) return Refusal::kCasMismatch;
  Put(cas.key, cas.to);
  return Refusal::kNone;
}

// If the fate of an unknown write is asked for, that write will never happen, provided that the
// client was told its name.
void ReferenceExecutor::Decide(const protocol::TaggedWriteName& told) {
  auto at = writers_.find(told.writer);
  if (at == writers_.end() || told.seq < at->second.first_unanswered) return;
  if (told.tag != protocol::TagOf(at->second.bits, told.writer, told.seq)) return;
  if (at->second.forgotten) return;
  Settle(&at->second, told.seq, Settled{entries_.size(), true});
}

bool ReferenceExecutor::IsNameHere(const protocol::TaggedWriteName& told) const {
  auto at = writers_.find(told.writer);
  return at != writers_.end() &&
         told.tag == protocol::TagOf(at->second.bits, told.writer, told.seq);
}

const ReferenceExecutor::Settled* ReferenceExecutor::Find(
    const protocol::TaggedWriteName& told) const {
  if (!IsNameHere(told)) return nullptr;
  auto at = writers_.find(told.writer);
  auto settled = at->second.settled.find(told.seq);
  return settled == at->second.settled.end() ? nullptr : &settled->second;
}

bool ReferenceExecutor::MayBeForgotten(const protocol::TaggedWriteName& told) const {
  constexpr size_t kKept = 65'536;  // the most that is kept for each writer
  if (!IsNameHere(told)) return true;
  auto at = writers_.find(told.writer);
  if (at->second.forgotten) return true;
  return told.seq < at->second.first_unanswered || at->second.settled.size() >= kKept;
}

bool ReferenceExecutor::TooLarge(const std::string& key, const std::string& value) const {
  return key.size() > sizes_.key || value.size() > sizes_.value;
}

protocol::Fated::Refusal ReferenceExecutor::ExecuteTxn(const protocol::Txn& txn,
                                                       std::vector<protocol::TxnOp>* read) {
  using Refusal = protocol::Fated::Refusal;
  for (const protocol::TxnOp& op : txn.ops) {
    if (op.kind != protocol::TxnOp::Kind::kIfIndex) continue;
    if (op.value != Concat(ModIndexOf(VersionsOf(op.key).back()))) return Refusal::kIndexMismatch;
  }
  uint64_t answer = 0;
  std::map<std::string, Version> versions;
  for (protocol::TxnOp op : txn.ops) {
    Version& version = versions.try_emplace(op.key, VersionsOf(op.key).back()).first->second;
    if (const Refusal refusal = Do(&op, &version); refusal != Refusal::kNone) return refusal;
    constexpr size_t kTtlBytes = 12;
    answer += AnswerBytesOf(op.key.size(), SetsTtl(op) ? kTtlBytes : op.value.size());
    if (answer > sizes_.answer) return Refusal::kTooLarge;
    read->push_back(std::move(op));
  }
  for (auto& [key, version] : versions) {
    if (version.since == last_index() && (version.value || Current(key)))
      Put(key, std::move(version));
  }
  return Refusal::kNone;
}

protocol::Fated::Refusal ReferenceExecutor::Do(protocol::TxnOp* op, Version* version) const {
  using Kind = protocol::TxnOp::Kind;
  using Refusal = protocol::Fated::Refusal;
  const uint64_t index = last_index();
  const std::optional<std::string> now = version->value;
  switch (op->kind) {
    case Kind::kIfIndex:
      return Refusal::kNone;
    case Kind::kRead:
      op->value = now.value_or("null");
      return Refusal::kNone;
    case Kind::kDelete:
      op->value = now.value_or("");
      *version = {index};
      return Refusal::kNone;
    case Kind::kSetTtl:
    case Kind::kSetTtlIfNone:
      if (now && (op->kind == Kind::kSetTtl || version->ttl_ms == 0)) {
        *version = {index, now, std::stoull(op->value), 0, index};
      }
      op->value = now ? Concat(*MetaAt(*version, index).ttl_ms) : "";
      return Refusal::kNone;
    case Kind::kWrite:
      *version = {index, op->value};
      break;
    case Kind::kWriteKeepTtl:
      version->value = op->value;
      version->since = index;
      break;
    case Kind::kAppend:
      if (op->key.size() > sizes_.key) return Refusal::kTooLarge;
      if (now && !IsList(*now)) return Refusal::kNotAList;
      *version = {index, WithElement(now, op->value)};
      break;
    case Kind::kAdd: {
      if (op->key.size() > sizes_.key) return Refusal::kTooLarge;
      const std::optional<int64_t> before = check::IntegerIn(now.value_or("0"));
      if (!before) return Refusal::kNotAnInteger;
      const int64_t added = std::stoll(op->value);
      if (added > 0 ? *before > INT64_MAX - added : *before < INT64_MIN - added) {
        return Refusal::kOverflow;
      }
      version->value = op->value = Concat(*before + added);
      version->since = index;
      break;
    }
  }
  return TooLarge(op->key, *version->value) ? Refusal::kTooLarge : Refusal::kNone;
}

const std::optional<std::string>& ReferenceExecutor::Current(const std::string& key) const {
  return VersionsOf(key).back().value;
}

void ReferenceExecutor::Put(const std::string& key, std::optional<std::string> value,
                            uint64_t ttl_ms) {
  Put(key, Version{last_index(), std::move(value), ttl_ms, 0, last_index()});
}

void ReferenceExecutor::Put(const std::string& key, Version version) {
  std::vector<Version>& versions = versions_[key];
  if (versions.empty()) {
    versions.emplace_back();
    by_rank_[RankOf(key)] = key;
  }
  entries_.back().changes.push_back(
      {key, version.value ? protocol::Change::Kind::kWrite : protocol::Change::Kind::kDelete});
  expiring_.erase(key);
  if (version.ttl_ms != 0) expiring_.insert(key);
  versions.push_back(std::move(version));
}

const std::vector<ReferenceExecutor::Version>& ReferenceExecutor::VersionsOf(
    const std::string& key) const {
  static const std::vector<Version>* const kNever = new std::vector<Version>(1);
  auto found = versions_.find(key);
  return found == versions_.end() ? *kNever : found->second;
}

const ReferenceExecutor::Version& ReferenceExecutor::VersionAt(const std::string& key,
                                                               uint64_t index) const {
  const std::vector<Version>& versions = VersionsOf(key);
  auto after = std::upper_bound(versions.begin(), versions.end(), index,
                                [](uint64_t i, const Version& v) { return i < v.since; });
  TM_ASSERT(after != versions.begin());
  return *std::prev(after);
}

}  // namespace tidemark::safety
