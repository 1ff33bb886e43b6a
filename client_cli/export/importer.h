// Writes the keys of an import, and knows how far it has got.
//
// Keys go in transactions, and the next one is collected meanwhile. Over a long link, several are
// under way together. A key that is too large for that has a write of its own, and so has each key
// of a transaction that was refused: the failure is then that of one line.
//
// With --if-missing, every write has the condition that its key is missing. One key that exists
// would fail a whole transaction, so a read first takes such keys out of it.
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
#include "client_cli/window.h"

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

  // If true, the client's router chooses the endpoint for the first write.
  void set_routed(bool is_routed) { is_routed_ = is_routed; }
  // Does nothing if the import has failed.
  void Take(const KeyText& object);
  // Sends the keys that were taken, if they have waited long for others.
  void SendIfDue();
  // No further object can be read, and those that were not sent yet are dropped.
  void Stop(std::string reason, std::string why);
  // Writes all keys that were taken, and waits for that. More may be taken afterwards.
  void Finish();

  bool failed() const { return failure_.place.number != 0; }
  uint64_t imported() const { return before_ + after_; }
  uint64_t kept() const { return kept_; }  // objects that were left out because their key exists
  ExitStatus status() const;
  // These require that it has failed, and is finished.
  size_t failed_line() const { return failure_.place.line; }
  const std::string& reason() const { return failure_.reason; }
  // Says where it has failed and why, and which keys are imported.
  std::string Describe() const;

 private:
  static constexpr size_t kMaxSentBatches = 4;  // as many bytes as single writes have under way

  using Place = KeyPlace;
  struct SentBatch {
    uint64_t call = 0;
    KeyBatch keys;
    bool is_trial = false;  // it has lifetimes, and no such transaction has succeeded before
    size_t in_flight = 0;   // see Window
    size_t repeats = 0;     // objects that were left out because `keys` has their key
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
  bool has_begun_ = false;  // some endpoint has answered
  // Half of what a cluster with the default limits takes. 0: transactions do not work.
  size_t max_batch_bytes_ = size_t{1} << 19;
  bool has_set_lifetimes_ = false;  // in a transaction
  KeyBatch collected_;
  Time collected_since_;
  std::deque<SentBatch> sent_;  // share no key with each other, or with `pending_`
  std::deque<Pending> pending_;
  std::set<std::string> pending_keys_;
  size_t pending_bytes_ = 0;
  Place last_;
  Failure failure_;       // of the first object that has one
  uint64_t before_ = 0;   // writes of earlier objects
  uint64_t after_ = 0;    // writes of later objects, which were under way by then
  uint64_t unknown_ = 0;  // writes that may have taken effect
  uint64_t kept_ = 0;
  bool unreachable_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_IMPORTER_H_
