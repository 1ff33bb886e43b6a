#include "verification/safety/term_history.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::safety {

std::optional<raft::Stamp> StampIn(const raft::Entry& entry) {
  using Stamp = std::optional<raft::Stamp>;
  return std::visit(Overloaded{[](const raft::NoOp& one) { return Stamp(one.stamp); },
                               [](const raft::ConfigurationEntry& one) { return Stamp(one.stamp); },
                               [](const raft::Payload&) { return Stamp(); }},
                    entry.body);
}

void Past::Add(const raft::Entry& entry) {
  Place place{entry.at.term.value(), 0};
  const bool begins = places_.empty() || places_.back().term != place.term;
  if (!begins) {
    place.stamp = places_.back().stamp;
  } else if (const auto stamp = StampIn(entry)) {
    place.stamp = stamp->value();
  }
  places_.push_back(place);
  if (const auto* configuration = ConfigurationIn(entry)) {
    cluster_ = configuration->configuration.cluster.value();
    clusters_.emplace_back(places_.size(), cluster_);
  }
}

protocol::Session Past::At(uint64_t index) const {
  const Place& place = places_[index - 1];
  return {cluster_, index, place.term, place.stamp};
}

bool Past::WasInForce(uint32_t cluster, uint64_t index) const {
  for (size_t i = 0; i < clusters_.size(); ++i) {
    const bool over = i + 1 < clusters_.size() && clusters_[i + 1].first <= index;
    if (!over && clusters_[i].second == cluster) return true;
  }
  return false;
}

bool Past::Held(const protocol::Session& session) const {
  protocol::Session now = session;
  now.cluster = cluster_;
  return WasInForce(session.cluster, session.index) && Holds(now);
}

bool Past::WasLost(const protocol::Session& session) const {
  protocol::Session now = session;
  now.cluster = cluster_;
  return WasInForce(session.cluster, session.index) &&
         Judge(now, last_index()) == protocol::Verdict::kLostHistory;
}

protocol::Verdict Past::Judge(const protocol::Session& session, uint64_t last) const {
  if (session.cluster != cluster_) return protocol::Verdict::kOtherCluster;
  if (session.index > last) return protocol::Verdict::kFromFuture;
  const bool stands = session.index != 0 && At(session.index) == session;
  return stands ? protocol::Verdict::kHolds : protocol::Verdict::kLostHistory;
}

}  // namespace tidemark::safety
