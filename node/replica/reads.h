// The requests of a read replica's clients that its copy may be able to answer. One rule decides:
// answer what you can prove, and forward everything else.
#ifndef TIDEMARK_NODE_REPLICA_READS_H_
#define TIDEMARK_NODE_REPLICA_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "node/replica/coverage.h"
#include "node/replica/forwards.h"
#include "node/replica/freshness.h"
#include "node/replica/lazy_copy.h"
#include "node/replica/options.h"
#include "node/replica/read_decision.h"
#include "node/replica/upstreams.h"
#include "node/server/reads/change_history.h"
#include "node/server/reads/read_counters.h"
#include "node/server/reads/watched_keys.h"
#include "node/server/reply_port.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

class Reads {
 public:
  // All must outlive this object. `lazy` may be null.
  Reads(const Options* options, const server::StoreView* store,
        const server::ChangeHistory* changes, const server::ReplyPort& clients,
        const Upstreams* upstreams, Freshness* freshness, Forwards* forwards, LazyCopy* lazy);

  // Answers the request, lets it wait, or forwards it.
  void Add(OpenRequest&& open);
  // `page` was applied to the copy.
  void CopyAdvanced(const protocol::FeedOk& page);
  // Decides about all reads again.
  void DecideAll();
  // The same for those that wait for the upstream.
  void RouteChanged();
  // Decides about those for which something has changed.
  void Advance();
  // Ends the waits for changes of this client.
  void EndWatchesOf(const std::string& client);
  // Lets no request wait for a change from now on.
  void Drain();
  // Answers those that wait with an error.
  void Stop();

  // The earliest time at which Advance has work, if nothing else happens.
  Time deadline() const;
  size_t size() const { return waiting_.size(); }
  size_t bytes() const { return bytes_; }
  size_t watches() const { return watches_.size(); }
  // `redirected` counts the reads that were forwarded, of the kinds that a copy can answer.
  const server::ReadCounters& counters() const { return counters_; }
  // These also count `read` and `changes`.
  uint64_t total() const { return total_; }
  const ForwardCounts& forward_reasons() const { return forward_reasons_; }

 private:
  // What a read waits for. It is also decided again at `until`.
  struct Wait {
    enum class For { kIndex, kFreshness, kConfirmation, kChange, kBudget } what;
    Time until;
    Index index;
    Time fresh_as_of;
  };
  struct Read : OpenRequest {
    Index applied_at_first;
    // Of a request for changes: nothing that it selects has changed from its `since` to here.
    protocol::LogIndex quiet_to = 0;
    Wait wait{};
  };
  // When the fields of ReadSituation with these names become true.
  struct Deadlines {
    Time wait_over;
    Time max_wait_over;
    Time wait_expired;
  };
  using Table = std::map<uint64_t, Read>;

  // These return nullopt if the read has been answered or forwarded.
  std::optional<Wait> Decide(Read* read);
  std::optional<Wait> Serve(Read* read, const Demand& demand, Index need,
                            const protocol::ReadBounds& bounds);
  std::optional<Wait> ServeChanges(Read* read, Index need, protocol::Served&& served);
  std::optional<Wait> Forward(Read* read, ForwardReason reason);
  std::optional<Wait> Refuse(Read* read, protocol::Reason reason, const std::string& why,
                             std::optional<Index> need = {});
  Deadlines DeadlinesOf(const OpenRequest& read, const Demand& demand) const;
  ReadSituation SituationOf(const OpenRequest& read, const Demand& demand, Index need,
                            const Deadlines& deadlines);
  Wait Await(Wait::For what, Read* read, const Demand& demand, Index need,
             const Deadlines& deadlines);
  void Explain(protocol::Explanation::Decision decision, Index need, Read* read) const;
  bool IsLazy(const Demand& demand) const;
  // The state from which the read is served.
  const server::StoreView& StateFor(const Read& read, const Demand& demand, Index need);
  bool HasCopyFor(const Demand& demand) const;
  void RecallForwarded();
  void NotePosition(Read* poll) const;
  // Until when a request for changes waits for one.
  Time WatchEnds(const Read& read) const;
  bool IsCounted(const Read& read) const;

  void Enter(uint64_t number, Read&& read, const Wait& wait);
  Read Remove(uint64_t number);
  void DecideAgain(uint64_t number);

  const Options& options_;
  const server::StoreView& store_;
  const server::ChangeHistory& changes_;
  server::ReplyPort clients_;
  const Upstreams& upstreams_;
  Freshness& freshness_;
  Forwards& forwards_;
  LazyCopy* const lazy_;

  uint64_t next_number_ = 0;
  Table waiting_;
  std::set<std::pair<Time, uint64_t>> by_time_;
  std::set<std::pair<Index, uint64_t>> by_index_;
  std::set<std::pair<Time, uint64_t>> by_freshness_;
  std::set<std::pair<server::Moment, uint64_t>> by_confirmation_;
  server::WatchedKeys by_key_;
  server::PerClass<std::set<uint64_t>> postponed_;
  // The position up to which all that wait for a change have been told of the changes.
  protocol::LogIndex watched_to_ = 0;
  size_t bytes_ = 0;
  std::set<std::pair<std::string, uint64_t>> watches_;  // by client
  Time next_recall_;
  bool draining_ = false;
  server::ReadCounters counters_;
  uint64_t total_ = 0;
  ForwardCounts forward_reasons_{};
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_READS_H_
