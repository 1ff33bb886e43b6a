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
  void ConfigureMembers(protocol::LogIndex index, const std::vector<WantedMember>& members,
                        bool founds);
  void ReachLevel(uint32_t level);
  std::optional<protocol::KeyMeta> MetaOf(const std::string& key) const;

  const std::map<std::string, std::string>& data() const { return data_; }
  Membership membership() const;
  // What the last entry has changed.
  const std::vector<std::pair<std::string, protocol::Change::Kind>>& changed() const {
    return changed_;
  }

 private:
  struct Kept {
    std::optional<protocol::Operation> operation;  // nullopt: any operation
    protocol::Outcome outcome;
  };
  struct ModelWriter {
    protocol::LogIndex index = 0;
    bool is_client = false;
    protocol::OpenWriter opened_as;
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
    protocol::LogIndex mod_index = 0;
    std::optional<uint64_t> ttl_ms;
    std::optional<uint64_t> fixed_at_ms;  // the clock after the first tick since it got ttl_ms
  };

  void Reach(protocol::LogIndex index);
  protocol::Verdict Judge(const protocol::Session& session, protocol::LogIndex end) const;
  protocol::Outcome Answer(protocol::LogIndex index, const protocol::Command& command,
                           protocol::Verdict verdict);
  protocol::Result Open(protocol::LogIndex index, const protocol::OpenWriter& opening);
  void Add(protocol::LogIndex index, bool is_client, const protocol::OpenWriter& opened_as);
  // The outcome if `command` must not be executed, otherwise nullopt.
  std::optional<protocol::Outcome> Known(protocol::LogIndex index,
                                         const protocol::Command& command);
  protocol::Result Execute(protocol::LogIndex index, const protocol::Command& command);
  protocol::Result ChangeMembers(protocol::LogIndex index, const protocol::ChangeMember& change);
  protocol::Result ChangeKeys(const protocol::Operation& operation);
  protocol::Result Do(const protocol::Operation& operation);
  // These two return the refusal, if there is one. `op` receives its result.
  std::optional<protocol::Result> Do(protocol::TxnOp* op);
  std::optional<protocol::Result> Put(const std::string& key, const std::string& value,
                                      const Version& lifetime);
  void Erase(const std::string& key, protocol::Change::Kind kind);
  std::optional<protocol::IndexMismatch> Mismatch(const protocol::Operation& operation) const;
  void Changed(const std::string& key, protocol::Change::Kind kind, const Version& lifetime);
  void Pass(uint64_t ms);
  protocol::Fated Decide(protocol::LogIndex index, const protocol::WriteName& own,
                         const protocol::TaggedWriteName& told);
  void Keep(const protocol::WriteName& name, const Kept& kept);
  void MakeRoom(const protocol::WriteName& name);
  ModelWriter* Find(protocol::LogIndex index);
  ModelWriter* Oldest(bool is_client);
  // Whether the outcome says what a transaction has read.
  static bool HasRead(const Kept& kept);
  // The outcome of the oldest transaction for which that is so, or nullptr.
  Kept* OldestReader(bool is_client);
  size_t Count(bool is_client) const;
  size_t Bytes(bool is_client) const;
  size_t BytesOfClientsReads() const;
  void Forget(protocol::LogIndex index);

  WriterLimits limits_;
  std::map<std::string, std::string> data_;
  bool has_versions_ = false;
  std::map<std::string, Version> versions_;
  uint64_t clock_ms_ = 0;
  uint64_t max_data_bytes_ = 0;
  uint64_t max_kept_read_bytes_ = 0;
  std::vector<std::pair<std::string, protocol::Change::Kind>> changed_;
  std::vector<ModelWriter> writers_;  // of both kinds, in the order of their openings
  std::vector<Place> places_;         // by index
  uint32_t cluster_ = 0;
  Limits cluster_limits_;
  protocol::LogIndex membership_changed_at_ = 0;
  std::map<std::string, WantedMember> members_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TESTING_REFERENCE_MODEL_H_
