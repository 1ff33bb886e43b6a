// The clients: sessions that send each operation to another node and carry what they have seen,
// either as the highest index in an answer or as a token. Some write under client ids, and some ask
// for the fates of writes. Each answer is checked at once against the state that the log produces.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CLIENTS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CLIENTS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "common/base/random.h"
#include "harness/check/history.h"
#include "protocol/requests.h"
#include "verification/safety/reference_executor.h"
#include "verification/safety/safety_checker.h"
#include "verification/simulation/clients/call.h"
#include "verification/simulation/machines/clock.h"
#include "verification/simulation/plan.h"

namespace tidemark::simulation {

class Clients {
 public:
  struct Counters {
    uint64_t invoked = 0;
    uint64_t ok = 0;
    uint64_t failed = 0;
    uint64_t indeterminate = 0;
    uint64_t session_reads = 0;   // answered with a value or "no such key", and checked
    uint64_t follower_reads = 0;  // of those, served by a follower
    uint64_t proved_reads = 0;    // of those, ahead of what the follower had applied
    uint64_t linearizable_reads = 0;
    uint64_t tokens = 0;         // that came with answers
    uint64_t once_writes = 0;    // acknowledged writes under client ids
    uint64_t repetitions = 0;    // of writes, under the same id
    uint64_t fates = 0;          // that clients were told
    uint64_t cancellations = 0;  // of those
    uint64_t forged = 0;         // invented tokens that were answered
    uint64_t doubled = 0;        // requests that arrived twice
    uint64_t together = 0;  // begun while their session, or its writer, had other calls under way
    uint64_t large = 0;     // large values
    uint64_t guesses = 0;   // guessed names that were answered
    uint64_t pages = 0;     // of scans
    uint64_t changes = 0;   // that watchers were told
    uint64_t expiries = 0;
    uint64_t bounded = 0;     // answers with a bound on their staleness
    uint64_t mismatches = 0;  // conditions that failed
  };

  // `safety_checker` collects the violations.
  Clients(const Settings& settings, const Plan& plan, const safety::ReferenceExecutor* reference,
          safety::SafetyChecker* safety_checker, const TrueTime* time);

  // Draws operation `ordinal`: a new one, or another attempt at one that has no answer. Returns
  // null if every session is waiting.
  Attempt* Invoke(uint32_t ordinal, int64_t now_us);
  // Sends an operation to `node` in addition to the drawn ones, from one of the sessions that are
  // reserved for this. It is a read if `reads` is true, else a write. Returns null if every such
  // session is waiting.
  Attempt* Direct(uint32_t ordinal, int node, bool reads, int64_t now_us);
  // Sends an operator's request to `node`: a change of the members, a TransferRequest or a
  // MembersRequest. If an earlier change has no answer, repeats that one instead. Returns null if
  // every operator is waiting.
  Attempt* Operate(uint32_t ordinal, int node, protocol::RequestBody order, int64_t now_us);
  // Returns whether a change of the members that an operator has asked for may still take effect.
  bool MayChangeMembers() const;
  // Sends a write to `node` in addition to the drawn ones.
  Attempt* Probe(uint32_t ordinal, int node, int64_t now_us);
  Attempt& attempt(uint32_t ordinal) { return attempts_[at_.find(ordinal)->second]; }
  const Attempt& attempt(uint32_t ordinal) const { return attempts_[at_.find(ordinal)->second]; }
  // Returns whether the network may deliver the request twice, that is, whether repeating it is
  // harmless.
  bool MayBeDoubled(const Attempt& attempt) const;
  void Doubled(Attempt* attempt);
  // Returns the request that `attempt` sends to its node.
  protocol::ClientRequest Request(const Attempt& attempt) const;

  // To be called when the request of `attempt` reaches its node or replica.
  void Arrived(const Attempt& attempt);
  // To be called when `entry` was committed at `index`.
  void Committed(uint64_t index, const safety::ReferenceExecutor::Entry& entry);
  // To be called when the answer to `attempt` has reached the client.
  void Answered(const Attempt& attempt, const protocol::Reply& reply, int64_t sent_us);
  // Checks an answer from a replica's copy of the `former` history, at `index`. No client gets it.
  void CheckLostCopy(const Call& call, const safety::Past& former, uint64_t index);
  // To be called when the log was replaced by the one that the reference executor has now. Both
  // have the same entries up to `common`. Sessions keep what they were told and repeat the calls
  // that have no answer. REQUIRES: no answer is under way.
  void HistoryReplaced(uint64_t common);
  // This session belongs to another cluster. Clients present it by mistake from now on, until
  // ForgetForeignSession.
  void UseForeignSession(const protocol::Session& session) { foreign_session_ = session; }
  void ForgetForeignSession() { foreign_session_.reset(); }
  // The client stops waiting for answers; the outcome stays open.
  void GiveUp(Call* call);
  // Completes the history at the end of the run with what the log shows: the indexes of deletes
  // that took effect but were not acknowledged. (A delete writes no value by which it could be
  // recognised, so any delete of the key will do.)
  void Close();

  const check::History& history() const { return history_; }
  const Counters& counters() const { return counters_; }
  // Returns whether the log has the writer under which `call` has its name.
  bool IsNameHere(const Call& call) const {
    return call.name && reference_->IsNameHere(*call.name);
  }
  const std::deque<Attempt>& attempts() const { return attempts_; }

 private:
  struct Session {
    // Its habits, drawn once for the whole run.
    bool carries_tokens = false;
    bool writes_once = false;
    bool asks_fates = false;
    bool drops_outcomes = false;  // it never asks for the outcomes of what it gave up

    // The number of the session whose memory, and whose writer, it uses: its own or another one's.
    int memory = 0;
    int writes_as = 0;

    uint64_t tidemark = 0;
    std::optional<protocol::Session> token;
    bool token_lost = false;  // it belongs to another history than the log's
    uint64_t writer = 0;      // its client id; 0 if it has none
    uint64_t key = 0;         // the secret that goes with the client id
    uint64_t next_seq = 1;
    std::optional<protocol::TaggedWriteName> told;  // the last name of a write that it was told
    std::set<uint64_t> given_up;                    // seqs
    std::set<uint64_t> in_flight;                   // seqs
    Call* open = nullptr;
    int busy = 0;  // how many sessions that use its writer have a call under way
  };
  Session& At(int session) { return sessions_[static_cast<size_t>(session)]; }
  const Session& At(int session) const { return sessions_[static_cast<size_t>(session)]; }
  Session& SessionOf(const Call& call) { return At(call.session); }
  // MemoryOf has what the session of `call` has seen, and WriterOf has its writer.
  Session& MemoryOf(const Call& call) { return At(SessionOf(call).memory); }
  Session& WriterOf(const Call& call) { return At(SessionOf(call).writes_as); }

  static constexpr int kDirectedSessions = 12;
  static constexpr int kOperators = 4;
  // Without faults, no key expires and no watcher hears of a change later than this.
  static constexpr int64_t kCalmDelayUs = 200'000;

  // clients.cc
  void DrawClientBehavior();
  void DrawTies(int session, Random* random);
  int FreeSession(Random* random, int64_t now_us);
  // The number of the first session that is reserved for directed operations.
  int FirstDirected() const { return plan_.sessions + plan_.nodes; }
  // The number of the first session that belongs to an operator.
  int FirstOperator() const { return FirstDirected() + kDirectedSessions; }
  bool MayTryAgain(const Call& call) const;
  Attempt* Try(Call* call, uint32_t ordinal, int node, int64_t now_us);
  Attempt* TryAgain(Call* call, uint32_t ordinal, Random* random, int64_t now_us);
  void Finish(Call* call, check::Outcome outcome, uint64_t index);
  void NoteId(Call* call);
  Call* WrittenBy(const safety::ReferenceExecutor::Entry& entry);
  check::Operation& Recorded(const Call& call) { return history_.operations()[call.in_history]; }
  void Fail(const Call& call, const char* check, const std::string& text);
  int64_t NextMoment();
  // Returns whether there are no faults, not even at the end of the run.
  bool IsCalm() const { return settings_.faults == kNoFaults && !settings_.liveness; }

  // requests.cc
  Call* Begin(uint32_t ordinal, int session, int64_t now_us);
  void DrawFunction(Random* random, Call* call);
  void DrawKey(Random* random, Call* call, int64_t now_us);
  void DrawId(Call* call);
  void DrawSize(Call* call);
  void DrawGuess(Call* call);
  static std::string ValueOf(const Call& call);
  void DrawForgery(Random* random, Call* call);
  void Record(Call* call);
  void RecordTxn(const Call& call, check::Operation* operation);
  protocol::RequestBody TxnOf(const Call& call) const;
  protocol::RequestBody BodyOf(const Call& call) const;

  // store_requests.cc
  // Returns whether it has drawn the call's function and key. `reads` may say of which kind.
  bool DrawStore(Call* call, std::optional<bool> reads);
  std::string DrawStoreKey(Random* random) const;
  void DrawStoreRead(Random* random, Call* call);
  void DrawScan(Random* random, Extras* extras) const;
  void DrawWatch(Random* random, Call* call) const;
  void NotePosition(const protocol::Session& position);
  void DrawStoreWrite(Random* random, Call* call);
  protocol::Condition DrawCondition(Random* random, const Call& call) const;
  // Turns some calls into those of level 3, and lets some reads be stale during an outage.
  void DrawLevel3(Call* call) const;
  void DrawTxnOps(Random* random, Call* call) const;
  // Turns some writes into writes of long values, or into renewals of their lifetimes.
  void DrawLongValues(Call* call) const;
  void DrawKeptTtl(Call* call) const;
  static protocol::Txn StoreTxnOf(const Call& call);
  // Returns the time for which the history promises that such a lifetime lasts.
  int64_t RecordedTtl(uint64_t ttl_ms) const;
  void RecordExtras(const Call& call, check::Operation* operation);

  // operators.cc
  static protocol::RequestBody OrderOf(const Call& call);
  void MembersChanged(Call* call, const protocol::ChangeMemberOk& ok);
  void Advised(Call* call, const protocol::ReplyBody& body);

  // answers.cc
  // Returns the lowest index at which the call may be served.
  static uint64_t Min(const Call& call);
  void Opened(Call* call, const protocol::ReplyBody& body);
  void Guessed(Call* call, const protocol::ReplyBody& body);
  void Written(Call* call, uint64_t index);
  void TxnDone(Call* call, const protocol::TxnOk& reply);
  void ReadSaw(Call* call, const std::string* value,
               const std::optional<protocol::Session>& session);
  void SessionReadSaw(Call* call, const std::string* value, const protocol::Served& served,
                      const std::optional<protocol::Session>& session);
  void LeaderServed(Call* call, const std::string* value,
                    const std::optional<protocol::Session>& session);
  void FollowerServed(Call* call, const std::string* value,
                      const protocol::ServedByFollower& served);
  void CheckStateAt(const Call& call, const std::string* value, uint64_t index, uint64_t min,
                    const char* check);
  void CheckNewEnough(const Call& call, const std::string* value, uint64_t floor, const char* check,
                      uint64_t* position);
  void Failed(const Attempt& attempt, const protocol::Reply& reply, const protocol::Error& error);
  void NothingDone(const Attempt& attempt);
  void LeftOpen(const Attempt& attempt, const protocol::Error& error);
  void RefusedForGood(const Attempt& attempt, const protocol::Error& error);
  void CheckCode(const Attempt& attempt, const protocol::Error& error);
  bool NamesItsLimit(const protocol::Error& error) const;
  void CheckRefusal(const Call& call, bool missing);
  void CheckCalm(const Call& call, const protocol::Error& error);

  // versions.cc
  void CheckExpiry(uint64_t index, const std::string& key);
  // Returns whether an answer may have these bounds. The age of a stale one is its bound from now
  // on.
  bool TakeBounds(const Call& call, const protocol::ReadBounds& told);
  // Returns the index that an answer must reach to be within the call's bound at that time.
  uint64_t FreshIndex(const Call& call, int64_t as_of_us) const;
  void CheckFresh(const Call& call, uint64_t index, int64_t as_of_us);
  void CheckStoreRead(const Call& call, const protocol::Reply& reply);
  void CheckMeta(const Call& call, const std::optional<std::string>& value,
                 const protocol::KeyMeta& meta, uint64_t index);
  void RecordFound(const Call& call, uint64_t mod_index);
  void CheckMismatch(const Call& call, const protocol::Error& error);
  bool FitsExtras(const Call& call, const protocol::Error& error) const;

  // listings.cc
  // Returns whether the answer can be looked at further.
  bool CheckListed(const Call& call, check::Function function, const protocol::ReadBounds& bounds,
                   const protocol::Session& position);
  void CheckPresent(Call* call, const protocol::Session& position, const protocol::Reply& reply,
                    int64_t as_of_us);
  void PageSeen(Call* call, const protocol::ScanOk& ok, const protocol::Reply& reply);
  void BatchSeen(Call* call, const protocol::ScanOk& ok, const protocol::Reply& reply);
  void ChangesSeen(Call* call, const protocol::ChangesOk& ok, const protocol::Reply& reply,
                   int64_t sent_us);
  void CheckComplete(Call* call, const protocol::ChangesOk& ok, const protocol::Reply& reply,
                     int64_t sent_us);
  // Returns the index after which a poll without a position must have begun, given its `page`.
  uint64_t BeginningOf(const Call& poll, const protocol::ChangePage& page) const;
  void CheckChanges(const Call& call, const protocol::ChangePage& page);
  void CheckWait(const Call& call, const protocol::ChangePage& page, int64_t sent_us);
  void RecordItem(protocol::Change::Kind kind, const std::string& key, const std::string& value,
                  uint64_t index, check::Details* details);

  // tokens.cc
  void CheckSession(const Attempt& attempt, const protocol::Reply& reply);
  void Raise(const Call& call, const protocol::Reply& reply);
  void ForgedAnswered(Call* call, const protocol::Reply& reply);
  void LetGoOfLostToken(const Call& call, const protocol::Reply& reply);
  void CheckVerdict(const Call& call, const protocol::Error& error);
  void CheckForgedServed(const Call& call, const protocol::Reply& reply);

  // fates.cc
  void FateReported(const Attempt& attempt, const protocol::ReplyBody& body);
  void ReportedCommitted(Call* call, uint64_t index);
  void ReportedRefused(Call* call, protocol::Fated::Refusal refusal);
  void ReportedCancelled(Call* call);
  void CheckLate(const Call& call, const protocol::ReplyBody& body);

  const Settings& settings_;
  const Plan& plan_;
  const safety::ReferenceExecutor* const reference_;
  safety::SafetyChecker* const safety_checker_;
  const TrueTime& time_;
  std::vector<Session> sessions_;
  std::deque<Call> calls_;
  std::deque<Attempt> attempts_;
  std::vector<const Call*> arrivals_;
  absl::flat_hash_map<uint32_t, size_t> at_;              // indexes of attempts, by ordinal
  std::map<protocol::TaggedWriteName, Call*> by_name_;    // calls whose names are known
  absl::flat_hash_map<std::string, std::string> newest_;  // the last value written or tried, by key
  absl::flat_hash_set<uint64_t> known_deletes_;       // indexes of deletes whose calls are known
  std::optional<protocol::Session> foreign_session_;  // see UseForeignSession
  uint64_t acknowledged_ = 0;          // the highest index that any client was told of
  int64_t moment_ = 0;                 // of the clients' last action; no two have the same time
  std::vector<int64_t> committed_us_;  // when each entry was committed; the first has index 1
  std::deque<protocol::Session> positions_;  // the latest that scans and changes have returned
  check::History history_;
  Counters counters_;
};

// Returns, for example, "write 17 of c3", for messages.
std::string Describe(const Call& call);

bool Writes(check::Function function);
// Returns the value that `operation` writes, which identifies it; nullptr if it writes none.
const std::string* ValueWrittenBy(const protocol::Operation& operation);
// Returns the index in an acknowledgement; nullopt if `body` is none.
std::optional<uint64_t> CommitIndexIn(const protocol::ReplyBody& body);
// Returns whether `error` says that the request's session belongs to no history.
bool RefusesSession(const protocol::Error& error);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CLIENTS_H_
