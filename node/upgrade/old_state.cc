#include "node/upgrade/old_state.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "common/base/hash.h"
#include "common/base/overloaded.h"
#include "node/kv/hash.h"

namespace tidemark::upgrade::old {
namespace {

enum class PartKind : uint8_t { kHead = 1, kWriter, kOutcome, kKey };
// The tags of the result types that contain text.
constexpr uint8_t kTxnDone = 2;
constexpr uint8_t kCasMismatch = 4;
constexpr uint8_t kNotAList = 5;

uint64_t HashOf(const Operation& operation) {
  uint64_t state = HashStep(0, operation.index());
  const auto number = [&](uint64_t word) { state = HashStep(state, word); };
  const auto texts = [&](const auto&... text) { ((state = kv::HashText(state, text)), ...); };
  std::visit(Overloaded{[&](const Write& write) { texts(write.key, write.value); },
                        [&](const Cas& cas) {
                          texts(cas.key, cas.from, cas.to);
                          number(cas.creates ? 1 : 0);
                        },
                        [&](const Delete& deletion) { texts(deletion.key); },
                        [&](const Txn& txn) {
                          number(txn.ops.size());
                          for (const TxnOp& op : txn.ops) {
                            number(static_cast<uint64_t>(op.kind) - 1);
                            texts(op.key, op.value);
                          }
                        },
                        [](const OpenWriter&) {}, [](const OpenClient&) {},
                        [&](const Fate& fate) {
                          number(fate.writer);
                          number(fate.seq);
                        }},
             operation);
  return HashFinish(state);
}

size_t ResultBytes(std::string_view key, std::string_view value) {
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
  for (const TxnOp& op : ReadTxn(in).ops) bytes += ResultBytes(op.key, op.value);
  return bytes;
}

bool IsList(std::string_view value) { return value.starts_with('['); }

// Appends `element` to the JSON array `list`, which is an empty string for a missing key.
void AppendTo(std::string* list, std::string_view element) {
  if (list->size() <= 2) {
    *list = "[";
  } else {
    list->back() = ',';
  }
  list->append(element).push_back(']');
}

}  // namespace

absl::Status State::Restore(std::string* bytes) {
  size_t taken = 0;
  while (true) {
    ByteReader frame(std::string_view(*bytes).substr(taken));
    const uint8_t kind = frame.U8("part");
    ByteReader part(frame.View("part"));
    if (!frame.ok()) break;
    // RestorePart() may leave a part's trailing fields unread. That is safe, because checksums have
    // already verified them.
    RestorePart(kind, &part);
    if (!part.ok()) return part.Finish();
    taken += frame.taken();
  }
  bytes->erase(0, taken);
  return absl::OkStatus();
}

void State::RestorePart(uint8_t kind, ByteReader* in) {
  switch (static_cast<PartKind>(kind)) {
    case PartKind::kHead:
      return RestoreHead(in);
    case PartKind::kWriter:
      restored_is_client_ = in->Bool("client");
      restored_ = in->U64("writer");
      return (restored_is_client_ ? clients_ : nodes_)
          .Add(restored_,
               {ReadOpenWriter(in), in->Bool("closed"), ReadOptional("dropped", in), {}});
    case PartKind::kOutcome: {
      const uint64_t seq = in->U64("seq");
      const std::optional<uint64_t> hash = ReadOptional("hash", in);
      in->U64("index");
      return (restored_is_client_ ? clients_ : nodes_)
          .Remember(restored_, seq, {hash, ReadResultBytes(in)});
    }
    case PartKind::kKey: {
      std::string key = in->String("key");
      keys_[std::move(key)] = in->String("value");
      return;
    }
  }
  in->RefuseTag("part", kind);
}

void State::RestoreHead(ByteReader* in) {
  constexpr size_t kRunBytes = 20;
  in->U64("last_applied");
  cluster_ = in->U32("cluster");
  terms_.resize(in->Count("terms", kRunBytes));
  for (TermRun& run : terms_) run = {in->U64("first"), in->U64("term"), in->U32("stamp")};
}

void State::Apply(const Entry& entry) {
  std::visit(
      Overloaded{[&](const TermStart& start) { BeginTerm(entry.at, start.stamp); },
                 [&](const Configuration& configuration) {
                   BeginTerm(entry.at, configuration.stamp);
                   cluster_ = configuration.cluster;
                 },
                 [&](const Command& command) { ApplyCommand(entry.at.index.value(), command); }},
      entry.body);
}

void State::BeginTerm(const raft::LogPosition& at, uint32_t stamp) {
  if (!terms_.empty() && terms_.back().term == at.term.value()) return;
  terms_.push_back({at.index.value(), at.term.value(), stamp});
}

bool State::Holds(const Session& session, uint64_t index) const {
  if (session.cluster != cluster_ || session.index >= index) return false;
  const auto run = std::find_if(terms_.rbegin(), terms_.rend(),
                                [&](const TermRun& one) { return one.first <= session.index; });
  return run != terms_.rend() && run->term == session.term && run->stamp == session.stamp;
}

void State::ApplyCommand(uint64_t index, const Command& command) {
  // An OpenWriter command registers a source of writes, and has no write id itself, so it skips
  // deduplication.
  if (const auto* opening = std::get_if<OpenWriter>(&command.operation)) {
    return nodes_.OpenForNode(index, *opening);
  }
  Writers& writers = command.of_client ? clients_ : nodes_;
  const uint64_t hash = HashOf(command.operation);
  if (!writers.Admits(command, hash)) return;
  const bool is_refused = command.session && !Holds(*command.session, index);
  writers.Remember(command.writer, command.seq, {hash, is_refused ? 0 : Execute(index, command)});
}

size_t State::Execute(uint64_t index, const Command& command) {
  size_t text_bytes = 0;
  std::visit(
      Overloaded{[&](const Write& write) { keys_[write.key] = write.value; },
                 [&](const Cas& cas) { text_bytes = Swap(cas); },
                 [&](const Delete& deletion) { keys_.erase(deletion.key); },
                 [&](const Txn& txn) { text_bytes = Transact(txn); }, [](const OpenWriter&) {},
                 [&](const OpenClient&) { clients_.Add(index, {}); },
                 [&](const Fate& fate) {
                   if (fate.writer == command.writer && fate.seq == command.seq) return;
                   (nodes_.Has(fate.writer) ? nodes_ : clients_).Cancel(fate);
                 }},
      command.operation);
  return text_bytes;
}

size_t State::Swap(const Cas& cas) {
  const auto found = keys_.find(cas.key);
  if (found != keys_.end() && found->second != cas.from) return found->second.size();
  if (found != keys_.end() || cas.creates) keys_[cas.key] = cas.to;
  return 0;
}

size_t State::Transact(const Txn& txn) {
  // The whole transaction is a no-op if any append targets a value that is not a list.
  std::map<std::string_view, bool> wrote_a_list;
  for (const TxnOp& op : txn.ops) {
    if (op.kind == TxnOp::Kind::kWrite) wrote_a_list[op.key] = IsList(op.value);
    if (op.kind != TxnOp::Kind::kAppend) continue;
    const auto own = wrote_a_list.find(op.key);
    const auto found = keys_.find(op.key);
    const bool fits =
        own != wrote_a_list.end() ? own->second : found == keys_.end() || IsList(found->second);
    if (!fits) return op.key.size();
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
        AppendTo(&keys_[op.key], op.value);
        break;
    }
    text_bytes += ResultBytes(op.key, value);
  }
  return text_bytes;
}

}  // namespace tidemark::upgrade::old
