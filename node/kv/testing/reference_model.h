// A second implementation of the state machine, as simple as possible: it stores everything as it
// happened, searches linearly, and has no sums, hashes or forks. Tests expect the same results from
// both.
#ifndef TIDEMARK_NODE_KV_TESTING_REFERENCE_MODEL_H_
#define TIDEMARK_NODE_KV_TESTING_REFERENCE_MODEL_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/kv/writers.h"
#include "protocol/command.h"
#include "protocol/limits.h"
#include "protocol/membership.h"
#include "protocol/query.h"

namespace tidemark::kv {

class Twin {
 public:
  explicit Twin(const WriterLimits& limits) : limits_(limits) {}

  // These work as in StateMachine.
  ApplyResult Apply(LogIndex index, const Command& command);
  void BeginTerm(LogIndex index, uint64_t term, uint32_t stamp);
  void Configure(LogIndex index, uint32_t cluster, const Limits& limits);
  void ConfigureMembers(LogIndex index, const std::vector<WantedMember>& members, bool founds);
  void ReachLevel(uint32_t level);
  std::optional<KeyMeta> MetaOf(const std::string& key) const;

  const std::map<std::string, std::string>& data() const { return data_; }
  Membership membership() const;
  // What the last entry has changed.
  const std::vector<std::pair<std::string, Change::Kind>>& changed() const { return changed_; }

 private:
  struct Kept {
    std::optional<Operation> operation;  // nullopt: any operation
    Outcome outcome;
  };
  struct TwinWriter {
    LogIndex index = 0;
    bool is_client = false;
    OpenWriter opened_as;
    bool closed = false;
    std::map<uint64_t, Kept> kept;
    std::vector<uint64_t> claims;  // each first_unanswered that was received
    std::vector<uint64_t> dropped;

    bool Gone(uint64_t seq) const;
    void DropLowest();
  };
  struct Place {  // the term at each index
    uint64_t term = 0;
    uint32_t stamp = 0;
  };

  struct Version {
    LogIndex mod_index = 0;
    std::optional<uint64_t> ttl_ms;
    std::optional<uint64_t> fixed_at_ms;  // the clock after the first tick behind mod_index
  };

  void Reach(LogIndex index);
  Verdict Judge(const Session& session, LogIndex end) const;
  Outcome Answer(LogIndex index, const Command& command, Verdict verdict);
  Result Open(LogIndex index, const OpenWriter& opening);
  void Add(LogIndex index, bool is_client, const OpenWriter& opened_as);
  // The outcome if `command` must not be executed, otherwise nullopt.
  std::optional<Outcome> Known(LogIndex index, const Command& command);
  Result Execute(LogIndex index, const Command& command);
  Result ChangeMembers(LogIndex index, const ChangeMember& change);
  Result ChangeKeys(LogIndex index, const Operation& operation);
  std::optional<IndexMismatch> Mismatch(const Operation& operation) const;
  void Changed(const std::string& key, Change::Kind kind, const Version& version);
  void Pass(uint64_t ms);
  Fated Decide(LogIndex index, const WriteName& own, const ToldName& told);
  void Keep(const WriteName& name, const Kept& kept);
  void MakeRoom(const WriteName& name);
  TwinWriter* Find(LogIndex index);
  TwinWriter* Oldest(bool is_client);
  // Whether the outcome says what a transaction has read.
  static bool HasRead(const Kept& kept);
  // The outcome of the oldest transaction for which that is so, or nullptr.
  Kept* OldestReader(bool is_client);
  size_t Count(bool is_client) const;
  size_t Bytes(bool is_client) const;
  void Forget(LogIndex index);

  WriterLimits limits_;
  std::map<std::string, std::string> data_;
  bool has_versions_ = false;
  std::map<std::string, Version> versions_;
  uint64_t clock_ms_ = 0;
  uint64_t max_data_bytes_ = 0;
  std::vector<std::pair<std::string, Change::Kind>> changed_;
  std::vector<TwinWriter> writers_;  // of both kinds, in the order of their openings
  std::vector<Place> places_;        // by index
  uint32_t cluster_ = 0;
  Limits cluster_limits_;
  LogIndex membership_changed_at_ = 0;
  std::map<std::string, WantedMember> members_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_REFERENCE_MODEL_H_
