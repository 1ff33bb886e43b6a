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
using check::SortKeyOf;
using check::WithoutClosingBracket;

namespace {

std::string WithElement(const std::optional<std::string>& list, const std::string& element) {
  if (!list || *list == "[]") return Concat("[", element, "]");
  return Concat(WithoutClosingBracket(*list), ",", element, "]");
}

bool SetsTtl(const protocol::TxnOp& op) {
  using Kind = protocol::TxnOp::Kind;
  return op.kind == Kind::kSetTtl || op.kind == Kind::kSetTtlIfNone;
}

}  // namespace

const ReferenceExecutor::EntryResult& ReferenceExecutor::Commit(const raft::EntryRef& entry) {
  term_history_.Add(*entry);
  const uint64_t clock_ms = entries_.empty() ? 0 : entries_.back().clock_ms;
  entries_.emplace_back().clock_ms = clock_ms;
  if (const auto* configuration = ConfigurationIn(*entry)) {
    size_limits_ = configuration->configuration.limits;
    level_ = configuration->configuration.level;
    const bool has_versions = level_ > raft::kFirstLevel;
    if (has_versions && versions_start_index_ == 0) versions_start_index_ = entries_.size();
    target_membership_.ApplyConfiguration(entries_.size(), *configuration);
  }
  const auto* body = std::get_if<raft::Payload>(&entry->body);
  if (body == nullptr) return entries_.back();
  entries_.back().is_command = true;
  entries_.back().command = std::make_shared<const protocol::Command>(kv::DecodeTrusted(*body));
  const protocol::Command& command = *entries_.back().command;
  if (const auto* registration = std::get_if<protocol::RegisterWriter>(&command.operation)) {
    RegisterWriter(entries_.size(), *registration);
  } else if (const auto* tick = std::get_if<protocol::Tick>(&command.operation)) {
    ApplyTick(*tick);
  } else if (AdmitIfFirst(command)) {
    Execute(command, &entries_.back());
  }
  return entries_.back();
}

void ReferenceExecutor::RegisterWriter(uint64_t index,
                                       const protocol::RegisterWriter& registration) {
  for (auto& [name, writer] : writers_) {
    const bool is_same_node = !writer.is_forgotten && writer.node == registration.node &&
                              writer.incarnation == registration.incarnation;
    if (is_same_node && writer.registration_number >= registration.number) return;  // has no effect
  }
  for (auto& [name, writer] : writers_) {
    if (writer.node == registration.node && writer.incarnation == registration.incarnation) {
      writer.is_closed = true;
    }
  }
  Writer& writer = writers_[index];
  writer.node = registration.node;
  writer.incarnation = registration.incarnation;
  writer.registration_number = registration.number;
  ForgetOldestWriter(/*is_client_writer=*/false);
  writer.secret = registration.secret;
}

bool ReferenceExecutor::AdmitIfFirst(const protocol::Command& command) {
  const protocol::WriteId& id = command.id;
  auto it = writers_.find(id.writer);
  if (it == writers_.end() || it->second.is_client_writer != command.has_client_write_id) {
    return false;
  }
  if (it->second.is_forgotten) return false;
  Writer& writer = it->second;
  if (id.secret != writer.secret) return false;
  writer.first_unanswered = std::max(writer.first_unanswered, id.first_unanswered);
  if (writer.is_closed || id.seq < writer.first_unanswered) return false;
  return RecordWrite(&writer, id.seq, WriteRecord{entries_.size()});
}

// A node remembers a limited number of writers of each kind and forgets the oldest first.
void ReferenceExecutor::ForgetOldestWriter(bool is_client_writer) {
  const size_t max_writers =
      is_client_writer ? writer_limits_.max_client_writers : writer_limits_.max_node_writers;
  if (writers_.size() <= max_writers) return;
  size_t remembered_count = 0;
  Writer* oldest = nullptr;
  for (auto& [index, writer] : writers_) {
    if (writer.is_client_writer != is_client_writer || writer.is_forgotten) continue;
    if (oldest == nullptr) oldest = &writer;
    ++remembered_count;
  }
  if (remembered_count > max_writers) oldest->is_forgotten = true;
}

// Returns false if there is an outcome already; the first one counts. A limited number of outcomes
// is kept for each writer. The lowest seq is dropped first, and with it everything below.
bool ReferenceExecutor::RecordWrite(Writer* writer, uint64_t seq, const WriteRecord& record) {
  if (!writer->writes_by_seq.emplace(seq, record).second) return false;
  if (writer_limits_.max_outcomes_per_writer >= kv::WriterLimits().max_outcomes_per_writer) {
    return true;
  }
  writer->retained_seqs.insert(seq);
  writer->retained_seqs.erase(writer->retained_seqs.begin(),
                              writer->retained_seqs.lower_bound(writer->first_unanswered));
  if (writer->retained_seqs.size() <= writer_limits_.max_outcomes_per_writer) return true;
  writer->first_unanswered = *writer->retained_seqs.begin() + 1;
  writer->retained_seqs.erase(writer->retained_seqs.begin());
  return true;
}

void ReferenceExecutor::Execute(const protocol::Command& command, EntryResult* entry) {
  if (command.session) entry->refusal = RefusalForSession(*command.session);
  if (entry->refusal != protocol::WriteFate::Refusal::kNone) return;
  entry->was_executed = true;
  entry->refusal = Apply(command.operation, entry);
  entry->took_effect = entry->refusal == protocol::WriteFate::Refusal::kNone;
}

protocol::WriteFate::Refusal ReferenceExecutor::RefusalForSession(
    const protocol::Session& session) const {
  using Refusal = protocol::WriteFate::Refusal;
  switch (term_history_.Validate(session, entries_.size() - 1)) {
    case protocol::Verdict::kValid:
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

protocol::WriteFate::Refusal ReferenceExecutor::Apply(const protocol::Operation& operation,
                                                      EntryResult* entry) {
  using Refusal = protocol::WriteFate::Refusal;
  return std::visit(
      Overloaded{[&](const protocol::Write& write) { return Apply(write); },
                 [&](const protocol::Cas& cas) { return Apply(cas); },
                 [&](const protocol::Delete& deletion) { return Apply(deletion); },
                 [&](const protocol::Txn& txn) { return ExecuteTxn(txn, &entry->txn_results); },
                 [&](const protocol::Fate& fate) {
                   CancelIfUnknown(fate.write_id);
                   return Refusal::kNone;
                 },
                 [&](const protocol::RegisterClient& registration) {
                   RegisterClient(registration);
                   return Refusal::kNone;
                 },
                 [&](const protocol::ChangeMember& change) {
                   const bool is_accepted = target_membership_.ApplyChange(entries_.size(), change);
                   return is_accepted ? Refusal::kNone : Refusal::kMembership;
                 },
                 [](const protocol::SetLimit&) {
                   TM_ASSERT(false && "no simulated client asks for one");
                   return Refusal::kNone;
                 },
                 [&](const protocol::LimitKeptReads&) {
                   TM_ASSERT(level_.value() >= kv::RequiredLevel(operation));
                   return Refusal::kNone;
                 },
                 [](const protocol::Tick&) {
                   TM_ASSERT(false && "it has no id: Commit sees to it");
                   return Refusal::kNone;
                 },
                 [](const protocol::RegisterWriter&) {
                   TM_ASSERT(false && "it has no id: Commit sees to it");
                   return Refusal::kNone;
                 }},
      operation);
}

void ReferenceExecutor::RegisterClient(const protocol::RegisterClient& registration) {
  Writer& writer = writers_[entries_.size()];
  writer.is_client_writer = true;
  writer.secret = registration.secret;
  ForgetOldestWriter(/*is_client_writer=*/true);
}

protocol::WriteFate::Refusal ReferenceExecutor::Apply(const protocol::Write& write) {
  using Refusal = protocol::WriteFate::Refusal;
  if (IsTooLarge(write.key, write.value)) return Refusal::kTooLarge;
  if (!ConditionHolds(write.condition, VersionsOf(write.key).back())) {
    return Refusal::kIndexMismatch;
  }
  Put(write.key, write.value, write.ttl_ms.value_or(0));
  return Refusal::kNone;
}

protocol::WriteFate::Refusal ReferenceExecutor::Apply(const protocol::Delete& deletion) {
  using Refusal = protocol::WriteFate::Refusal;
  if (!ConditionHolds(deletion.condition, VersionsOf(deletion.key).back())) {
    return Refusal::kIndexMismatch;
  }
  if (!CurrentValue(deletion.key)) return Refusal::kKeyMissing;
  Put(deletion.key, std::nullopt);
  return Refusal::kNone;
}

protocol::WriteFate::Refusal ReferenceExecutor::Apply(const protocol::Cas& cas) {
  using Refusal = protocol::WriteFate::Refusal;
  if (IsTooLarge(cas.key, cas.to)) return Refusal::kTooLarge;
  const std::optional<std::string>& current = CurrentValue(cas.key);
  if (!current && !cas.create_if_not_exists) return Refusal::kKeyMissing;
  if (current && *current != cas.from) return Refusal::kCasMismatch;
  Put(cas.key, cas.to);
  return Refusal::kNone;
}

// If the fate of an unknown write is asked for, that write will never happen, provided that the
// client was told its name.
void ReferenceExecutor::CancelIfUnknown(const protocol::TaggedWriteName& name) {
  auto it = writers_.find(name.writer);
  if (it == writers_.end() || name.seq < it->second.first_unanswered) return;
  if (name.tag != protocol::ComputeWriteTag(it->second.secret, name.writer, name.seq)) return;
  if (it->second.is_forgotten) return;
  RecordWrite(&it->second, name.seq, WriteRecord{entries_.size(), true});
}

bool ReferenceExecutor::HasWriterOf(const protocol::TaggedWriteName& name) const {
  auto it = writers_.find(name.writer);
  return it != writers_.end() &&
         name.tag == protocol::ComputeWriteTag(it->second.secret, name.writer, name.seq);
}

const ReferenceExecutor::WriteRecord* ReferenceExecutor::FindWrite(
    const protocol::TaggedWriteName& name) const {
  if (!HasWriterOf(name)) return nullptr;
  auto it = writers_.find(name.writer);
  auto record = it->second.writes_by_seq.find(name.seq);
  return record == it->second.writes_by_seq.end() ? nullptr : &record->second;
}

bool ReferenceExecutor::MayBeForgotten(const protocol::TaggedWriteName& name) const {
  constexpr size_t kMaxOutcomes = 65'536;  // the most that is kept for each writer
  if (!HasWriterOf(name)) return true;
  auto it = writers_.find(name.writer);
  if (it->second.is_forgotten) return true;
  return name.seq < it->second.first_unanswered || it->second.writes_by_seq.size() >= kMaxOutcomes;
}

bool ReferenceExecutor::IsTooLarge(const std::string& key, const std::string& value) const {
  return key.size() > size_limits_.key_bytes || value.size() > size_limits_.value_bytes;
}

protocol::WriteFate::Refusal ReferenceExecutor::ExecuteTxn(const protocol::Txn& txn,
                                                           std::vector<protocol::TxnOp>* results) {
  using Refusal = protocol::WriteFate::Refusal;
  for (const protocol::TxnOp& op : txn.ops) {
    if (op.kind != protocol::TxnOp::Kind::kIfIndex) continue;
    if (op.value != Concat(ModIndexOf(VersionsOf(op.key).back()))) return Refusal::kIndexMismatch;
  }
  uint64_t answer_bytes = 0;
  std::map<std::string, Version> versions;
  for (protocol::TxnOp op : txn.ops) {
    Version& version = versions.try_emplace(op.key, VersionsOf(op.key).back()).first->second;
    if (const Refusal refusal = Apply(&op, &version); refusal != Refusal::kNone) return refusal;
    constexpr size_t kTtlBytes = 12;
    answer_bytes += TxnOpAnswerBytes(op.key.size(), SetsTtl(op) ? kTtlBytes : op.value.size());
    if (answer_bytes > size_limits_.answer_bytes) return Refusal::kTooLarge;
    results->push_back(std::move(op));
  }
  for (auto& [key, version] : versions) {
    if (version.since_index == last_index() && (version.value || CurrentValue(key))) {
      Put(key, std::move(version));
    }
  }
  return Refusal::kNone;
}

protocol::WriteFate::Refusal ReferenceExecutor::Apply(protocol::TxnOp* op, Version* version) const {
  using Kind = protocol::TxnOp::Kind;
  using Refusal = protocol::WriteFate::Refusal;
  const uint64_t index = last_index();
  const std::optional<std::string> old_value = version->value;
  switch (op->kind) {
    case Kind::kIfIndex:
      return Refusal::kNone;
    case Kind::kRead:
      op->value = old_value.value_or("null");
      return Refusal::kNone;
    case Kind::kDelete:
      op->value = old_value.value_or("");
      *version = {index};
      return Refusal::kNone;
    case Kind::kSetTtl:
    case Kind::kSetTtlIfNone:
      if (old_value && (op->kind == Kind::kSetTtl || version->ttl_ms == 0)) {
        *version = {index, old_value, std::stoull(op->value), 0, index};
      }
      op->value = old_value ? Concat(*MetaAt(*version, index).ttl_ms) : "";
      return Refusal::kNone;
    case Kind::kWrite:
      *version = {index, op->value};
      break;
    case Kind::kWriteKeepTtl:
      version->value = op->value;
      version->since_index = index;
      break;
    case Kind::kAppend:
      if (op->key.size() > size_limits_.key_bytes) return Refusal::kTooLarge;
      if (old_value && !IsList(*old_value)) return Refusal::kNotAList;
      *version = {index, WithElement(old_value, op->value)};
      break;
    case Kind::kAdd: {
      if (op->key.size() > size_limits_.key_bytes) return Refusal::kTooLarge;
      const std::optional<int64_t> old_number = check::ParseInteger(old_value.value_or("0"));
      if (!old_number) return Refusal::kNotAnInteger;
      const int64_t increment = std::stoll(op->value);
      if (increment > 0 ? *old_number > INT64_MAX - increment
                        : *old_number < INT64_MIN - increment) {
        return Refusal::kOverflow;
      }
      version->value = op->value = Concat(*old_number + increment);
      version->since_index = index;
      break;
    }
  }
  return IsTooLarge(op->key, *version->value) ? Refusal::kTooLarge : Refusal::kNone;
}

const std::optional<std::string>& ReferenceExecutor::CurrentValue(const std::string& key) const {
  return VersionsOf(key).back().value;
}

void ReferenceExecutor::Put(const std::string& key, std::optional<std::string> value,
                            uint64_t ttl_ms) {
  Put(key, Version{last_index(), std::move(value), ttl_ms, 0, last_index()});
}

void ReferenceExecutor::Put(const std::string& key, Version version) {
  std::vector<Version>& versions = versions_by_key_[key];
  if (versions.empty()) {
    versions.emplace_back();
    keys_by_sort_key_[SortKeyOf(key)] = key;
  }
  entries_.back().changes.push_back(
      {key, version.value ? protocol::Change::Kind::kWrite : protocol::Change::Kind::kDelete});
  expiring_keys_.erase(key);
  if (version.ttl_ms != 0) expiring_keys_.insert(key);
  versions.push_back(std::move(version));
}

const std::vector<ReferenceExecutor::Version>& ReferenceExecutor::VersionsOf(
    const std::string& key) const {
  static const std::vector<Version>* const kNeverWritten = new std::vector<Version>(1);
  auto found = versions_by_key_.find(key);
  return found == versions_by_key_.end() ? *kNeverWritten : found->second;
}

const ReferenceExecutor::Version& ReferenceExecutor::VersionAt(const std::string& key,
                                                               uint64_t index) const {
  const std::vector<Version>& versions = VersionsOf(key);
  auto after = std::ranges::upper_bound(versions, index, {}, &Version::since_index);
  TM_ASSERT(after != versions.begin());
  return *std::prev(after);
}

}  // namespace tidemark::safety
