// The client id under which a client's writes get their ids. A write that is sent twice with the
// same id takes effect once (docs/protocol.md, Writes that happen once).
#ifndef TIDEMARK_CLIENT_WRITER_H_
#define TIDEMARK_CLIENT_WRITER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/client.h"

namespace tidemark::client {

// Parses exactly 16 lower-case hexadecimal digits, as messages carry tags and keys.
std::optional<uint64_t> ParseHex16(std::string_view text);

class Writer {
 public:
  bool is_open() const { return client_ != 0; }
  // Starts to use a client id that the cluster has assigned. `client` is at least 1, and `key` is
  // the secret that belongs to it. Writes of earlier client ids no longer count as unanswered.
  void Open(uint64_t client, uint64_t key);
  // Stops using this client id, if it is in use.
  void Close(uint64_t client);

  // Returns a new id. REQUIRES: is_open().
  WriteId Begin();
  // Must be called when the outcome of a write is known, or will never be known.
  void Settle(const WriteId& id);
  // Appends the value of the request's member `once`. REQUIRES: the id was returned by Begin after
  // the last Open, and is not settled.
  void AppendOnce(const WriteId& id, std::string* out) const;
  // Returns the id of a write whose tag is not known, if it belongs to this or an earlier client
  // id; nullopt otherwise.
  std::optional<WriteId> Find(uint64_t writer, uint64_t seq) const;

  // A write has succeeded. `has_deleted`: its outcome contains a value that it has deleted.
  void NoteSuccess(const WriteId& id, bool has_deleted);
  // Whether the cluster remembers deleted values that it would forget at the next write.
  bool CanReleaseValues() const;

 private:
  uint64_t client_ = 0;  // 0: no client id
  uint64_t last_seq_ = 0;
  std::set<uint64_t> unanswered_;
  uint64_t deleting_seq_ = 0;   // the last write whose outcome has deleted values, or 0
  uint64_t releasing_seq_ = 0;  // the first write that lets the cluster forget that outcome, or 0
  std::map<uint64_t, uint64_t> keys_;  // of the last client ids
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_WRITER_H_
