#include "node/upgrade/old_state.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <variant>

#include "common/base/hash.h"
#include "common/base/overloaded.h"
#include "node/kv/hash.h"

namespace tidemark::upgrade::old {
namespace {

enum class PartKind : uint8_t { kHeader = 1, kWriter, kOutcome, kKey };
// The tags of the result types that contain text.
constexpr uint8_t kTxnDone = 2;
constexpr uint8_t kCasMismatch = 4;
constexpr uint8_t kNotAList = 5;

uint64_t HashOperation(const Operation& operation) {
  uint64_t hash = HashStep(0, operation.index());
  const auto hash_number = [&](uint64_t word) { hash = HashStep(hash, word); };
  const auto hash_texts = [&](const auto&... text) { ((hash = kv::HashText(hash, text)), ...); };
  std::visit(Overloaded{[&](const Write& write) { hash_texts(write.key, write.value); },
                        [&](const Cas& cas) {
                          hash_texts(cas.key, cas.from, cas.to);
                          hash_number(cas.create_if_not_exists ? 1 : 0);
                        },
                        [&](const Delete& deletion) { hash_texts(deletion.key); },
                        [&](const Txn& txn) {
                          hash_number(txn.ops.size());
                          for (const TxnOp& op : txn.ops) {
                            hash_number(static_cast<uint64_t>(op.kind) - 1);
                            hash_texts(op.key, op.value);
                          }
                        },
                        [](const RegisterWriter&) {}, [](const RegisterClient&) {},
                        [&](const Fate& fate) {
                          hash_number(fate.writer);
                          hash_number(fate.seq);
                        }},
             operation);
  return HashFinish(hash);
}

size_t TxnOpResultBytes(std::string_view key, std::string_view value) {
  return 72 + key.size() + value.size();
}

std::optional<uint64_t> ReadOptional(std::string_view field, ByteReader* in) {
  return in->Bool(field) ? std::optional(in->U64(field)) : std::nullopt;
}

size_t ReadResultBytes(ByteReader* in) {
  const uint8_t kind = in->U8("result");
  if (kind == kCasMismatch || kind == kNotAList) return in->View("text").size();
  if (kind != kTxnDone) return 0;
  size_t bytes = 0;
  for (const TxnOp& op : ReadTxn(in).ops) bytes += TxnOpResultBytes(op.key, op.value);
  return bytes;
}

bool IsList(std::string_view value) { return value.starts_with('['); }

// Appends `element` to the JSON array `list`, which is an empty string for a missing key.
void AppendToList(std::string* list, std::string_view element) {
  if (list->size() <= 2) {
    *list = "[";
  } else {
    list->back() = ',';
  }
  list->append(element).push_back(']');
}

}  // namespace

absl::Status StateMachine::RestoreSnapshotParts(std::string* bytes) {
  size_t consumed_bytes = 0;
  while (true) {
    ByteReader frame(std::string_view(*bytes).substr(consumed_bytes));
    const uint8_t kind = frame.U8("part");
    ByteReader part(frame.View("part"));
    if (!frame.ok()) break;
    // RestorePart() may leave a part's trailing fields unread. That is safe, because checksums have
    // already verified them.
    RestorePart(kind, &part);
    if (!part.ok()) return part.Finish();
    consumed_bytes += frame.taken();
  }
  bytes->erase(0, consumed_bytes);
  return absl::OkStatus();
}

void StateMachine::RestorePart(uint8_t kind, ByteReader* in) {
  switch (static_cast<PartKind>(kind)) {
    case PartKind::kHeader:
      return RestoreHeader(in);
    case PartKind::kWriter:
      is_restoring_client_ = in->Bool("client");
      restoring_writer_ = in->U64("writer");
      return (is_restoring_client_ ? client_writers_ : node_writers_)
          .Add(restoring_writer_,
               {ReadRegisterWriter(in), in->Bool("closed"), ReadOptional("dropped", in), {}});
    case PartKind::kOutcome: {
      const uint64_t seq = in->U64("seq");
      const std::optional<uint64_t> hash = ReadOptional("hash", in);
      in->U64("index");
      return (is_restoring_client_ ? client_writers_ : node_writers_)
          .StoreOutcome(restoring_writer_, seq, {hash, ReadResultBytes(in)});
    }
    case PartKind::kKey: {
      std::string key = in->String("key");
      keys_[std::move(key)] = in->String("value");
      return;
    }
  }
  in->RefuseTag("part", kind);
}

void StateMachine::RestoreHeader(ByteReader* in) {
  constexpr size_t kTermRunBytes = 20;
  in->U64("last_applied");
  cluster_ = in->U32("cluster");
  terms_.resize(in->Count("terms", kTermRunBytes));
  for (TermRun& run : terms_) run = {in->U64("first"), in->U64("term"), in->U32("stamp")};
}

void StateMachine::Apply(const Entry& entry) {
  std::visit(Overloaded{[&](const TermStart& start) { BeginTerm(entry.position, start.stamp); },
                        [&](const Configuration& configuration) {
                          BeginTerm(entry.position, configuration.stamp);
                          cluster_ = configuration.cluster;
                        },
                        [&](const Command& command) {
                          ApplyCommand(entry.position.index.value(), command);
                        }},
             entry.body);
}

void StateMachine::BeginTerm(const raft::LogPosition& position, uint32_t stamp) {
  if (!terms_.empty() && terms_.back().term == position.term.value()) return;
  terms_.push_back({position.index.value(), position.term.value(), stamp});
}

bool StateMachine::IsValidToken(const Session& session, uint64_t index) const {
  if (session.cluster != cluster_ || session.index >= index) return false;
  const auto run = std::ranges::find_if(std::views::reverse(terms_), [&](const TermRun& candidate) {
    return candidate.first_index <= session.index;
  });
  return run != terms_.rend() && run->term == session.term && run->stamp == session.stamp;
}

void StateMachine::ApplyCommand(uint64_t index, const Command& command) {
  // A RegisterWriter command registers a source of writes, and has no write id itself, so it skips
  // deduplication.
  if (const auto* registration = std::get_if<RegisterWriter>(&command.operation)) {
    return node_writers_.RegisterNodeWriter(index, *registration);
  }
  WriterTable& writers = command.has_client_write_id ? client_writers_ : node_writers_;
  const uint64_t hash = HashOperation(command.operation);
  if (!writers.AdmitCommand(command, hash)) return;
  const bool is_refused = command.session && !IsValidToken(*command.session, index);
  writers.StoreOutcome(command.writer, command.seq,
                       {hash, is_refused ? 0 : Execute(index, command)});
}

size_t StateMachine::Execute(uint64_t index, const Command& command) {
  size_t text_bytes = 0;
  std::visit(
      Overloaded{
          [&](const Write& write) { keys_[write.key] = write.value; },
          [&](const Cas& cas) { text_bytes = ExecuteCas(cas); },
          [&](const Delete& deletion) { keys_.erase(deletion.key); },
          [&](const Txn& txn) { text_bytes = ExecuteTxn(txn); }, [](const RegisterWriter&) {},
          [&](const RegisterClient&) { client_writers_.Add(index, {}); },
          [&](const Fate& fate) {
            if (fate.writer == command.writer && fate.seq == command.seq) return;
            (node_writers_.Contains(fate.writer) ? node_writers_ : client_writers_).Cancel(fate);
          }},
      command.operation);
  return text_bytes;
}

size_t StateMachine::ExecuteCas(const Cas& cas) {
  const auto found = keys_.find(cas.key);
  if (found != keys_.end() && found->second != cas.from) return found->second.size();
  if (found != keys_.end() || cas.create_if_not_exists) keys_[cas.key] = cas.to;
  return 0;
}

size_t StateMachine::ExecuteTxn(const Txn& txn) {
  // The whole transaction is a no-op if any append targets a value that is not a list.
  std::map<std::string_view, bool> is_list_by_written_key;
  for (const TxnOp& op : txn.ops) {
    if (op.kind == TxnOp::Kind::kWrite) is_list_by_written_key[op.key] = IsList(op.value);
    if (op.kind != TxnOp::Kind::kAppend) continue;
    const auto earlier_write = is_list_by_written_key.find(op.key);
    const auto found = keys_.find(op.key);
    const bool can_append = earlier_write != is_list_by_written_key.end()
                                ? earlier_write->second
                                : found == keys_.end() || IsList(found->second);
    if (!can_append) return op.key.size();
  }
  size_t text_bytes = 0;
  for (const TxnOp& op : txn.ops) {
    std::string_view value = op.value;
    switch (op.kind) {
      case TxnOp::Kind::kRead: {
        const auto found = keys_.find(op.key);
        value = found == keys_.end() ? std::string_view("null") : found->second;
        break;
      }
      case TxnOp::Kind::kWrite:
        keys_[op.key] = op.value;
        break;
      case TxnOp::Kind::kAppend:
        AppendToList(&keys_[op.key], op.value);
        break;
    }
    text_bytes += TxnOpResultBytes(op.key, value);
  }
  return text_bytes;
}

}  // namespace tidemark::upgrade::old
