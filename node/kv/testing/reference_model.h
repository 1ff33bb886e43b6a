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

#include "node/kv/writers/writer_registry.h"
#include "protocol/command.h"
#include "protocol/limits.h"
#include "protocol/membership.h"
#include "protocol/query.h"

namespace tidemark::kv {

class ReferenceModel {
 public:
  explicit ReferenceModel(const WriterLimits& limits) : limits_(limits) {}

  // These work as in StateMachine.
  protocol::ApplyResult Apply(protocol::LogIndex index, const protocol::Command& command);
  void BeginTerm(protocol::LogIndex index, uint64_t term, uint32_t stamp);
  void Configure(protocol::LogIndex index, uint32_t cluster, const Limits& limits);
  void ConfigureMembers(protocol::LogIndex index, const std::vector<TargetMember>& members,
                        bool is_bootstrap);
  void RaiseLevel(uint32_t level);
  std::optional<protocol::KeyMeta> MetaOf(const std::string& key) const;

  const std::map<std::string, std::string>& data() const { return data_; }
  Membership membership() const;
  // What the last entry has changed.
  const std::vector<std::pair<std::string, protocol::Change::Kind>>& changed_keys() const {
    return changed_keys_;
  }

 private:
  struct StoredOutcome {
    std::optional<protocol::Operation> operation;  // nullopt: any operation
    protocol::Outcome outcome;
  };
  struct ModelWriter {
    protocol::LogIndex index = 0;
    bool is_client = false;
    protocol::RegisterWriter registration;
    bool is_closed = false;
    std::map<uint64_t, StoredOutcome> outcomes;
    std::vector<uint64_t> first_unanswered_seqs;  // each first_unanswered that was received
    std::vector<uint64_t> dropped_seqs;

    bool IsDropped(uint64_t seq) const;
    void DropLowest();
  };
  struct TermAndStamp {  // the term at each index
    uint64_t term = 0;
    uint32_t stamp = 0;
  };

  struct ModelKeyVersion {
    protocol::LogIndex mod_index = 0;
    std::optional<uint64_t> ttl_ms;
    std::optional<uint64_t> ttl_start_ms;  // the clock after the first tick since it got ttl_ms
  };

  void BeginEntry(protocol::LogIndex index);
  protocol::Verdict ValidateToken(const protocol::Session& session,
                                  protocol::LogIndex last_applied) const;
  protocol::Outcome DeduplicateAndExecute(protocol::LogIndex index,
                                          const protocol::Command& command,
                                          protocol::Verdict verdict);
  protocol::CommandResult RegisterNodeWriter(protocol::LogIndex index,
                                             const protocol::RegisterWriter& registration);
  void AddWriter(protocol::LogIndex index, bool is_client,
                 const protocol::RegisterWriter& registration);
  // The outcome if `command` must not be executed, otherwise nullopt.
  std::optional<protocol::Outcome> Deduplicate(protocol::LogIndex index,
                                               const protocol::Command& command);
  protocol::CommandResult Execute(protocol::LogIndex index, const protocol::Command& command);
  protocol::CommandResult ChangeMembers(protocol::LogIndex index,
                                        const protocol::ChangeMember& change);
  protocol::CommandResult ChangeKeys(const protocol::Operation& operation);
  protocol::CommandResult ApplyOperation(const protocol::Operation& operation);
  // These two return the refusal, if there is one. `op` receives its result.
  std::optional<protocol::CommandResult> ApplyOperation(protocol::TxnOp* op);
  std::optional<protocol::CommandResult> Put(const std::string& key, const std::string& value,
                                             const ModelKeyVersion& expiry);
  void Erase(const std::string& key, protocol::Change::Kind kind);
  std::optional<protocol::IndexMismatch> FindFailedCondition(
      const protocol::Operation& operation) const;
  void RecordChange(const std::string& key, protocol::Change::Kind kind,
                    const ModelKeyVersion& expiry);
  void AdvanceTime(uint64_t elapsed_ms);
  protocol::WriteFate ResolveFate(protocol::LogIndex index, const protocol::WriteName& asking_id,
                                  const protocol::TaggedWriteName& tagged_id);
  void StoreOutcome(const protocol::WriteName& name, const StoredOutcome& stored);
  void EvictToByteLimit(const protocol::WriteName& name);
  ModelWriter* FindWriter(protocol::LogIndex index);
  ModelWriter* OldestWriter(bool is_client);
  // Whether the outcome says what a transaction has read.
  static bool HasReadResults(const StoredOutcome& stored);
  // The outcome of the oldest transaction for which that is so, or nullptr.
  StoredOutcome* OldestOutcomeWithReads(bool is_client);
  size_t WriterCount(bool is_client) const;
  size_t TotalOutcomeBytes(bool is_client) const;
  size_t ClientTxnReadBytes() const;
  void EvictWriter(protocol::LogIndex index);

  WriterLimits limits_;
  std::map<std::string, std::string> data_;
  bool has_versions_ = false;
  std::map<std::string, ModelKeyVersion> versions_;
  uint64_t clock_ms_ = 0;
  uint64_t max_data_bytes_ = 0;
  uint64_t max_kept_read_bytes_ = 0;
  std::vector<std::pair<std::string, protocol::Change::Kind>> changed_keys_;
  std::vector<ModelWriter> writers_;  // of both kinds, in the order of their registration
  std::vector<TermAndStamp> terms_by_index_;
  uint32_t cluster_ = 0;
  Limits cluster_limits_;
  protocol::LogIndex membership_changed_at_ = 0;
  std::map<std::string, TargetMember> members_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_REFERENCE_MODEL_H_
