// The bearer tokens that clients may authenticate with.
//
// A token is ID.SECRET, where SECRET has 256 random bits. The node's file has a line per token: its
// id, what its holder may do, and the SHA-256 hash of the secret, so that the file gives nobody
// access. The secrets are random, so the hash needs no salt.
#ifndef TIDEMARK_NODE_NET_CLIENTS_TOKENS_H_
#define TIDEMARK_NODE_NET_CLIENTS_TOKENS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/mutex.h"
#include "node/net/clients/rights.h"

namespace tidemark::net {

class Tokens {
 public:
  // Counts the requests of one token id. It survives reloads as long as the id stays in the file.
  using Counter = std::shared_ptr<std::atomic<uint64_t>>;

  // A client that has presented a valid token.
  struct Holder {
    std::string id;    // the token's id
    std::string hash;  // SHA-256 of the token's secret
    Rights rights;
    Counter requests;

    void CountRequest() const { requests->fetch_add(1, std::memory_order_relaxed); }
  };

  struct Token {
    Rights rights;
    std::string hash;  // SHA-256 of the secret, in hexadecimal
    size_t line = 0;
    Counter requests = std::make_shared<std::atomic<uint64_t>>(0);
  };
  using Table = std::map<std::string, Token, std::less<>>;  // keyed by token id

  // Parses the contents of the file at `path`. Returns the same errors as Load.
  static absl::StatusOr<Table> Parse(const std::string& text, const std::string& path,
                                     std::vector<std::string>* warnings = nullptr);

  // Reads the file at `path`. Returns InvalidArgument, with the number of the line, if it is
  // malformed, and the system's error if it cannot be read.
  static absl::StatusOr<std::unique_ptr<Tokens>> Load(const std::string& path);

  // The following functions may be called by any thread.

  // Reads the file again. If that fails, the tokens stay as they are.
  absl::Status Reload();
  // Returns nullopt if `token` is not valid.
  std::optional<Holder> Check(std::string_view token) const;
  // Returns the holder's current rights, which are empty if its token was removed or replaced.
  Rights RightsOf(const Holder& holder) const;
  // Returns warnings about lines that are valid, but probably grant more than intended.
  std::vector<std::string> Warnings() const;
  std::shared_ptr<const Table> table() const;

 private:
  explicit Tokens(std::string path) : path_(std::move(path)) {}

  const std::string path_;
  mutable Mutex mutex_;
  std::shared_ptr<const Table> table_ TM_GUARDED_BY(mutex_) = std::make_shared<const Table>();
  std::vector<std::string> warnings_ TM_GUARDED_BY(mutex_);
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_TOKENS_H_
