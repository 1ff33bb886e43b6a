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
struct KeyPlace {
  size_t number = 0;  // the object's number, from 1
  size_t line = 0;
  size_t item = 0;  // its position in a JSON array, from 1; 0 if there is no array
};

class KeyBatch {
 public:
  // Returns an upper bound on the bytes that `write` adds to the request or the reply.
  static size_t BytesOf(const client::Write& write);

  // REQUIRES: either all writes have an if_index of 0, or none has an if_index.
  void Add(const KeyPlace& place, const client::Write& write);

  bool empty() const { return keys_.empty(); }
  size_t size() const { return keys_.size(); }
  size_t bytes() const { return bytes_; }  // the sum of BytesOf
  const KeyPlace& place(size_t i) const { return keys_[i].place; }
  client::Write write(size_t i) const;
  std::string_view key(size_t i) const { return TextOf(keys_[i]); }
  bool SharesAKeyWith(const KeyBatch& other) const;

  // Builds the call for this transaction. The caller must set its `plan`.
  client::Call ToCall(client::SessionState* session) const;

 private:
  struct Key {
    KeyPlace place;
    size_t at = 0;  // the key's offset in `operations_`; a comma and the value follow the key
    size_t key_bytes = 0;
    size_t value_bytes = 0;
    int64_t ttl_ms = 0;  // 0: none
  };

  std::string_view TextOf(const Key& key) const {
    return std::string_view(operations_).substr(key.at, key.key_bytes);
  }

  std::string operations_;  // the operations as JSON text, ready for the request
  std::vector<Key> keys_;
  size_t bytes_ = 0;
  bool if_missing_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_KEY_BATCH_H_
