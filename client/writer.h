// Assigns ids to a client's writes, under a client id from the cluster. A write that is sent twice
// with the same id takes effect once (docs/protocol.md, Writes that happen once).
#ifndef TIDEMARK_CLIENT_WRITER_H_
#define TIDEMARK_CLIENT_WRITER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/client.h"

namespace tidemark::client {

class Writer {
 public:
  bool is_open() const { return client_ != 0; }
  // Starts to use the client id `client` (at least 1) that the cluster has assigned, with its
  // secret `key`. Stops tracking the unanswered writes of the previous id.
  void Open(uint64_t client, uint64_t key);
  // Stops using the client id `client`. Does nothing unless it is the current id.
  void Close(uint64_t client);

  // Returns the id for a new write. REQUIRES: is_open().
  WriteId Begin();
  // Must be called when the outcome of a write is known, or will never be known.
  void Settle(const WriteId& id);
  // Appends the JSON value of the request's `once` field, which identifies the write. REQUIRES:
  // Begin returned `id` after the last Open, and `id` is not settled.
  void AppendOnce(const WriteId& id, std::string* out) const;
  // Returns the full WriteId, including its tag, if `writer` is the current or a recent client id;
  // otherwise nullopt.
  std::optional<WriteId> Find(uint64_t writer, uint64_t seq) const;

  // Reports that a write has succeeded. `has_deleted` is true if its reply contains a deleted
  // value.
  void NoteSuccess(const WriteId& id, bool has_deleted);
  // Returns whether another write would let the cluster free the deleted values that it stores as
  // part of an earlier reply.
  bool CanReleaseValues() const;

 private:
  uint64_t client_ = 0;  // the current client id, or 0 if there is none
  uint64_t last_seq_ = 0;
  std::set<uint64_t> unanswered_;
  // Sequence number of the last write whose reply holds deleted values that are not yet freed, or
  // 0.
  uint64_t deleting_seq_ = 0;
  // The cluster stores the deleted values in the reply to write `deleting_seq_`. This is the
  // sequence number of the first write that lets it free them, or 0.
  uint64_t releasing_seq_ = 0;
  std::map<uint64_t, uint64_t> keys_;  // the secret key of each recent client id
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_WRITER_H_
