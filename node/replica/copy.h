// A read replica's copy of the keys. At any time it is the upstream's state at position(), as far
// as the keys are loaded.
#ifndef TIDEMARK_NODE_REPLICA_COPY_H_
#define TIDEMARK_NODE_REPLICA_COPY_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "node/kv/keyspace.h"
#include "node/server/watches/change_history.h"
#include "protocol/feed.h"

namespace tidemark::replica {

class Copy : public kv::Keyspace {
 public:
  // Applies the next page of a feed, and records its changes in `changes` unless that is null.
  // Returns an error, and changes nothing, if no correct upstream sends such a page. DataLoss: a
  // delta does not fit this copy, which must be loaded again.
  absl::Status Apply(const protocol::FeedOk& page, server::ChangeHistory* changes);

  // REQUIRES: loaded().
  std::unique_ptr<Copy> Clone() const;

  // nullopt before the first page.
  const std::optional<protocol::Session>& position() const { return position_; }
  bool loaded() const { return loaded_; }
  // The last key that was loaded; empty if none was.
  const std::string& loaded_to() const { return loaded_to_; }
  // Whether `session` lies in the history of this copy, at or before its position.
  bool Covers(const protocol::Session& session) const {
    return position_ && history_.Judge(session, position_->index) == protocol::Verdict::kHolds;
  }

 private:
  absl::Status Check(const protocol::FeedOk& page, const kv::History& history) const;
  absl::Status CheckDeltas(const protocol::FeedOk& page) const;
  bool IsLoaded(std::string_view key) const;
  void ApplyDelta(const protocol::FeedChange& change);
  void Apply(const protocol::FeedChange& change);
  void Apply(const protocol::FeedTick& tick);

  std::optional<protocol::Session> position_;
  bool loaded_ = false;
  std::string loaded_to_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_COPY_H_
