// Writes the keys of an import, and tracks its progress.
//
// Keys are batched into transactions, and the next batch is collected while one is in flight. On a
// high-latency link, several are in flight at once. Large values are written singly. So are the
// keys of a rejected transaction, to find the failing line.
//
// With --if-missing, each write requires that its key is absent. One existing key would fail a
// whole transaction, so a read first filters out such keys.
//
// A key's TTL is worked out just before the key is sent, so that waiting adds nothing to its life.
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
#include "client_cli/calls/caller.h"
#include "client_cli/calls/request_window.h"
#include "client_cli/export/key_batch.h"
#include "client_cli/export/key_reader.h"
#include "client_cli/output/exit_status.h"

namespace tidemark::cli {

class Importer {
 public:
  // `timeout`: how long one write may take. All pointers must outlive this object.
  Importer(Caller* caller, client::SessionState* session,
           const client::EndpointNames* endpoint_names, std::vector<size_t> endpoints,
           Duration timeout, bool if_missing)
      : caller_(caller),
        session_(session),
        endpoint_names_(*endpoint_names),
        endpoints_(std::move(endpoints)),
        timeout_(timeout),
        if_missing_(if_missing),
        window_(kMaxBatchesInFlight, timeout) {}

  // If true, the client's router chooses the endpoint until the first request succeeds.
  void set_routed(bool is_routed) { is_routed_ = is_routed; }
  // Parses one input object and queues its write. Does nothing if the import has failed.
  void ImportObject(const ImportObjectText& object);
  // Sends the current batch if it has been collecting keys for too long.
  void SendIfDue();
  // Fails the import because no more input can be read. Unsent keys are dropped.
  void Abort(std::string reason, std::string message);
  // Writes all queued keys and waits for the results. ImportObject may be called again afterwards.
  void Flush();

  bool has_failed() const { return first_failure_.location.object_number != 0; }
  uint64_t imported_count() const { return count_before_failure_ + count_after_failure_; }
  // Counts the objects whose key existed already.
  uint64_t skipped_count() const { return skipped_count_; }
  // Counts the objects whose key had expired before it could be written.
  uint64_t expired_count() const { return expired_count_; }
  // Counts among all objects so far.
  uint64_t non_string_key_count() const { return non_string_key_count_; }
  ExitStatus exit_status() const;
  // failed_line() and failure_reason() require that the import has failed and Flush was called.
  size_t failed_line() const { return first_failure_.location.line; }
  const std::string& failure_reason() const { return first_failure_.reason; }
  // Describes where and why the import failed, and which keys were imported.
  std::string DescribeFailure() const;

 private:
  // The most transactions in flight. When full, they total about as many bytes as the limit for
  // unbatched writes in flight.
  static constexpr size_t kMaxBatchesInFlight = 4;

  using Location = ImportLocation;
  struct SentBatch {
    uint64_t call_id = 0;
    KeyBatch keys;
    size_t in_flight_count = 0;  // batches in flight just after this one was sent
    size_t duplicate_count = 0;  // objects skipped as duplicates of a key in `keys`
  };
  struct PendingWrite {
    uint64_t call_id = 0;
    Location location;
    ImportedKey imported;
    size_t bytes = 0;
  };
  struct Failure {
    Location location;
    std::string reason;  // a short code for programs
    std::string message;
  };

  client::AttemptsPlan MakePlan() const;
  void SendBatch();
  client::BatchReadResult ReadAndCountExisting(std::vector<client::Json> keys,
                                               const Location& first_location);
  std::optional<KeyBatch> FilterMissingKeys(const KeyBatch& keys, size_t* duplicate_count);
  void WriteKeysOneByOne(const KeyBatch& keys);
  void AwaitBatches();
  void AwaitOldestBatch();
  void ShrinkBatchesAfter(const client::AttemptsResult& refusal);
  void StartWrite(const Location& location, ImportedKey imported);
  void AwaitWrites();
  void AwaitOldestWrite();
  void WriteOversizedValue(const ImportedKey& imported, const Location& location);
  void RecordImported(const Location& location, size_t endpoint, size_t count = 1);
  void RecordSkipped(size_t endpoint, size_t count = 1);
  void PreferEndpoint(size_t endpoint);
  void RecordWriteFailure(const Location& location, const client::AttemptsResult& attempts,
                          const std::string& remark = "");
  void RecordFailure(Failure failure);

  Caller* const caller_;
  client::SessionState* const session_;
  const client::EndpointNames& endpoint_names_;
  std::vector<size_t> endpoints_;
  const Duration timeout_;
  const bool if_missing_;
  RequestWindow window_;
  bool is_routed_ = false;
  bool has_any_success_ = false;  // whether a key was written or looked up successfully
  // The size limit of one transaction, initially half of a cluster's default limit. 0 means that
  // transactions cannot be used.
  size_t max_batch_bytes_ = size_t{1} << 19;
  KeyBatch next_batch_;
  Time next_batch_started_at_;
  // No key is in two batches, or also in `pending_writes_`.
  std::deque<SentBatch> batches_in_flight_;
  std::deque<PendingWrite> pending_writes_;
  std::set<std::string> pending_keys_;
  size_t pending_bytes_ = 0;
  Location last_location_;
  Failure first_failure_;              // the earliest failure in input order
  uint64_t count_before_failure_ = 0;  // all keys written, if nothing has failed
  uint64_t count_after_failure_ = 0;   // keys after the failed object that were written anyway
  uint64_t in_doubt_count_ = 0;        // writes that may have taken effect
  uint64_t skipped_count_ = 0;
  uint64_t expired_count_ = 0;
  uint64_t non_string_key_count_ = 0;
  bool was_unreachable_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_IMPORTER_H_
