// Writes the keys of an import, and tracks its progress.
//
// Keys are batched into transactions, and the next batch is collected while one is in flight. On a
// high-latency link, several are in flight at once. Large values are written singly. So are the
// keys of a rejected transaction, to find the failing line.
//
// With --if-missing, each write requires that its key is absent. One existing key would fail a
// whole transaction, so a read first filters out such keys.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_IMPORTER_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_IMPORTER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/describe.h"
#include "client/session_state.h"
#include "client_cli/caller.h"
#include "client_cli/exit_status.h"
#include "client_cli/export/key_batch.h"
#include "client_cli/export/key_reader.h"
#include "client_cli/request_window.h"

namespace tidemark::cli {

class Importer {
 public:
  // `timeout`: how long one write may take. All pointers must outlive this object.
  Importer(Caller* caller, client::SessionState* session, const client::EndpointWords* words,
           std::vector<size_t> endpoints, Duration timeout, bool if_missing)
      : caller_(caller),
        session_(session),
        words_(*words),
        endpoints_(std::move(endpoints)),
        timeout_(timeout),
        if_missing_(if_missing),
        window_(kMaxSentBatches, timeout) {}

  // If true, the client's router chooses the endpoint until the first request succeeds.
  void set_routed(bool is_routed) { is_routed_ = is_routed; }
  // Parses one input object and queues its write. Does nothing if the import has failed.
  void Take(const KeyText& object);
  // Sends the current batch if it has been collecting keys for too long.
  void SendIfDue();
  // Fails the import because no more input can be read. Unsent keys are dropped.
  void Stop(std::string reason, std::string why);
  // Writes all queued keys and waits for the results. Take may be called again afterwards.
  void Finish();

  bool failed() const { return failure_.place.number != 0; }
  uint64_t imported() const { return before_ + after_; }
  uint64_t kept() const { return kept_; }  // objects skipped because their key exists
  uint64_t non_string_keys() const { return non_string_keys_; }  // among all objects so far
  ExitStatus status() const;
  // failed_line() and reason() require that the import has failed and Finish was called.
  size_t failed_line() const { return failure_.place.line; }
  const std::string& reason() const { return failure_.reason; }
  // Describes where and why the import failed, and which keys were imported.
  std::string Describe() const;

 private:
  // The most transactions in flight. When full, they total about as many bytes as the limit for
  // unbatched writes in flight.
  static constexpr size_t kMaxSentBatches = 4;

  using Place = KeyPlace;
  struct SentBatch {
    uint64_t call = 0;
    KeyBatch keys;
    size_t in_flight = 0;  // batches in flight just after this one was sent
    size_t repeats = 0;    // objects skipped as duplicates of a key in `keys`
  };
  struct Pending {
    uint64_t call = 0;
    Place place;
    client::Write write;
    size_t bytes = 0;
  };
  struct Failure {
    Place place;
    std::string reason;  // a short code for programs
    std::string text;
  };

  client::AttemptsPlan Plan() const;
  void SendBatch();
  client::BatchReadResult ReadKeys(std::vector<client::Json> keys, const Place& first);
  std::optional<KeyBatch> MissingOf(const KeyBatch& keys, size_t* repeats);
  void WriteSingly(const KeyBatch& keys);
  void AwaitBatches();
  void AwaitOldestBatch();
  void LearnFrom(const client::AttemptsResult& refusal);
  void StartWrite(const Place& place, client::Write write);
  void AwaitWrites();
  void AwaitOldest();
  void WriteAlone(const client::Write& write, const Place& place);
  void Succeed(const Place& place, size_t endpoint, size_t count = 1);
  void Keep(size_t endpoint, size_t count = 1);
  void Prefer(size_t endpoint);
  void FailWrite(const Place& place, const client::AttemptsResult& attempts,
                 const std::string& remark = "");
  void Fail(Failure failure);

  Caller* const caller_;
  client::SessionState* const session_;
  const client::EndpointWords& words_;
  std::vector<size_t> endpoints_;
  const Duration timeout_;
  const bool if_missing_;
  Window window_;
  bool is_routed_ = false;
  bool has_begun_ = false;  // whether a key was written or looked up successfully
  // The size limit of one transaction, initially half of a cluster's default limit. 0 means that
  // transactions cannot be used.
  size_t max_batch_bytes_ = size_t{1} << 19;
  KeyBatch collected_;
  Time collected_since_;
  std::deque<SentBatch> sent_;  // in flight; no key is in two batches, or also in `pending_`
  std::deque<Pending> pending_;
  std::set<std::string> pending_keys_;
  size_t pending_bytes_ = 0;
  Place last_;
  Failure failure_;       // the earliest failure in input order
  uint64_t before_ = 0;   // keys written; after a failure, only those before the failed object
  uint64_t after_ = 0;    // keys after the failed object that were written anyway
  uint64_t unknown_ = 0;  // writes that may have taken effect
  uint64_t kept_ = 0;
  uint64_t non_string_keys_ = 0;
  bool unreachable_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_IMPORTER_H_
