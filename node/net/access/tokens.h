// The bearer tokens that clients may authenticate with.
//
// A token is ID.SECRET, where SECRET has 256 random bits. The node's file has a line per token: its
// id, what its holder may do, and the SHA-256 hash of the secret, so that the file gives nobody
// access. The secrets are random, so the hash needs no salt.
#ifndef TIDEMARK_NODE_NET_ACCESS_TOKENS_H_
#define TIDEMARK_NODE_NET_ACCESS_TOKENS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/mutex.h"
#include "common/base/time.h"
#include "common/tls/watched_files.h"
#include "node/net/access/file_snapshot.h"
#include "node/net/access/rights.h"

namespace tidemark::net {

class Tokens {
 public:
  // Counts the requests of one token id. It survives reloads as long as the id stays in the file.
  using RequestCounter = std::shared_ptr<std::atomic<uint64_t>>;

  // A client that has presented a valid token.
  struct Holder {
    std::string id;           // the token's id
    std::string secret_hash;  // SHA-256 of the token's secret
    Rights rights;
    RequestCounter request_count;

    void CountRequest() const { request_count->fetch_add(1, std::memory_order_relaxed); }
  };

  struct Token {
    Rights rights;
    std::string secret_hash;  // SHA-256 of the secret, in hexadecimal
    RequestCounter request_count = std::make_shared<std::atomic<uint64_t>>(0);
  };
  using Table = std::map<std::string, Token, std::less<>>;  // keyed by token id

  // What a tokens file says.
  struct ParsedFile {
    // Returns whether it is unclear if the tokens with this id should be valid.
    bool IsSuspended(std::string_view id) const { return is_unreadable || bad_ids.contains(id); }

    Table table;                                 // has none of `bad_ids`
    std::set<std::string, std::less<>> bad_ids;  // the ids on bad lines, and repeated ids
    bool is_unreadable = false;
    absl::Status problem;  // names the first bad line, or says why the file is unreadable
  };

  // Parses the bytes of the file at `path`.
  static ParsedFile Parse(std::string_view bytes, const std::string& path);

  // Reads the file at `path`. Returns InvalidArgument, with the number of the line, if it has a bad
  // line, and the system's error if it cannot be read.
  static absl::StatusOr<std::unique_ptr<Tokens>> Load(const std::string& path);

  // Reads the file again, if it has changed, if the last call had a problem, or if `force`. A clean
  // file counts at once. One that has a bad line, has no token or is unreadable may be half
  // written, so it counts once it has stayed the same for two seconds. A problem says which tokens
  // are valid meanwhile. Call this from one thread only.
  Reloaded Reload(bool force, Time now);

  // The following functions may be called by any thread.

  // Returns Unauthenticated if `token` is not valid. Returns Unavailable if its id is suspended
  // until the file is repaired, so that a replica keeps its copy, and a client tries another node.
  absl::StatusOr<Holder> Authenticate(std::string_view token) const;
  // Returns the holder's current rights, or an error as Authenticate does.
  absl::StatusOr<Rights> RightsOf(const Holder& holder) const;
  std::shared_ptr<const Table> table() const;

 private:
  explicit Tokens(std::string path) : path_(std::move(path)) {}

  ParsedFile ParseSnapshot(const FileSnapshot& file) const;
  void Activate(FileSnapshot file, ParsedFile new_contents);

  const std::string path_;
  FileSnapshot active_file_;
  std::optional<FileSnapshot> pending_file_;  // a file that does not count yet
  bool last_reload_failed_ = false;
  mutable Mutex mutex_;
  std::shared_ptr<const ParsedFile> contents_ TM_GUARDED_BY(mutex_) =
      std::make_shared<const ParsedFile>();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_ACCESS_TOKENS_H_
