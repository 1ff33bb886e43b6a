#include "client/writer.h"

#include <algorithm>
#include <iterator>

#include "common/base/assert.h"
#include "protocol/request_codec.h"
#include "protocol/tag.h"

namespace tidemark::client {
namespace {

constexpr size_t kMaxKeys = 16;

}  // namespace

void Writer::Open(uint64_t client, uint64_t key) {
  TM_ASSERT(client != 0);
  Close(client_);
  client_ = client;
  keys_[client] = key;
  if (keys_.size() <= kMaxKeys) return;
  const auto lowest = keys_.begin();
  keys_.erase(lowest->first == client ? std::next(lowest) : lowest);
  TM_ASSERT(keys_.size() == kMaxKeys);
}

void Writer::Close(uint64_t client) {
  if (client != client_) return;
  client_ = 0;
  last_seq_ = deleting_seq_ = releasing_seq_ = 0;
  unanswered_.clear();
}

WriteId Writer::Begin() {
  TM_ASSERT(is_open());
  TM_ASSERT(keys_.contains(client_));
  if (releasing_seq_ == 0 && CanReleaseValues()) releasing_seq_ = last_seq_ + 1;
  const bool is_new = unanswered_.insert(++last_seq_).second;
  TM_ASSERT(is_new);
  return *Find(client_, last_seq_);
}

void Writer::Settle(const WriteId& id) {
  // Compare the whole id, including its tag, because after a restore a new client id may reuse an
  // old number.
  if (Find(client_, id.seq) == id) unanswered_.erase(id.seq);
}

void Writer::NoteSuccess(const WriteId& id, bool has_deleted) {
  if (Find(client_, id.seq) != id) return;
  if (has_deleted) {
    deleting_seq_ = std::max(deleting_seq_, id.seq);
    releasing_seq_ = 0;
  } else if (releasing_seq_ != 0 && id.seq >= releasing_seq_) {
    deleting_seq_ = releasing_seq_ = 0;
  }
}

bool Writer::CanReleaseValues() const {
  return deleting_seq_ != 0 && (unanswered_.empty() || *unanswered_.begin() > deleting_seq_);
}

void Writer::AppendOnce(const WriteId& id, std::string* out) const {
  TM_ASSERT(id.writer == client_);
  TM_ASSERT(unanswered_.contains(id.seq));
  protocol::AppendOnce({client_, id.seq, *unanswered_.begin(), keys_.at(client_)}, out);
}

std::optional<WriteId> Writer::Find(uint64_t writer, uint64_t seq) const {
  const auto key = keys_.find(writer);
  if (key == keys_.end()) return std::nullopt;
  return WriteId{writer, seq, protocol::TagOf(key->second, writer, seq)};
}

}  // namespace tidemark::client
