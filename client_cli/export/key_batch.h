// Keys of an import that are written in one transaction.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_KEY_BATCH_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_KEY_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/core.h"
#include "client/requests.h"
#include "client/session_state.h"

namespace tidemark::cli {

// The position of an object in the import file.
struct ImportLocation {
  size_t object_number = 0;  // from 1
  size_t line = 0;
  size_t array_position = 0;  // its position in a JSON array, from 1; 0 if there is no array
};

class KeyBatch {
 public:
  // Returns an upper bound on the bytes that `write` adds to the request or the reply.
  static size_t EstimateBytes(const client::Write& write);

  // REQUIRES: either all writes have an if_index of 0, or none has an if_index.
  void Add(const ImportLocation& location, const client::Write& write);

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  size_t estimated_bytes() const { return estimated_bytes_; }  // the sum of EstimateBytes
  const ImportLocation& location(size_t i) const { return entries_[i].location; }
  client::Write write(size_t i) const;
  std::string_view key(size_t i) const { return KeyTextOf(entries_[i]); }
  bool SharesAKeyWith(const KeyBatch& other) const;

  // Builds the call for this transaction. The caller must set its `plan`.
  client::Call ToCall(client::SessionState* session) const;

 private:
  struct KeyEntry {
    ImportLocation location;
    // The position in `operations_json_`. A comma and the value follow the key.
    size_t key_offset = 0;
    size_t key_bytes = 0;
    size_t value_bytes = 0;
    int64_t ttl_ms = 0;  // 0: none
  };

  std::string_view KeyTextOf(const KeyEntry& entry) const {
    return std::string_view(operations_json_).substr(entry.key_offset, entry.key_bytes);
  }

  std::string operations_json_;  // the operations as JSON text, ready for the request
  std::vector<KeyEntry> entries_;
  size_t estimated_bytes_ = 0;
  bool if_missing_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_KEY_BATCH_H_
