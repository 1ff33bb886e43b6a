// The coverage points of versions, expiry, scans, changes and bounds on staleness.
#include <algorithm>
#include <variant>

#include "verification/simulation/campaign/coverage_points.h"

namespace tidemark::simulation {
namespace {

const Call& AnsweredCall(const Observation& obs) {
  return *obs.view.clients.attempt(static_cast<uint32_t>(obs.reply->to.msg_id)).call;
}

template <typename Body, typename Predicate>
constexpr CoveragePoint ReplyPoint(const char* name, Predicate /*predicate*/) {
  return {name, CheckMoment::kReplySent, [](const Observation& obs) {
            const auto* body = std::get_if<Body>(&obs.reply->body);
            return body != nullptr && Predicate()(obs, *body);
          }};
}

bool WasRedirected(const Observation& obs, const protocol::ServedByNode& served) {
  const auto* leader = std::get_if<protocol::ServedByLeader>(&served);
  return leader != nullptr && leader->served_by != obs.machine.id;
}

bool WasProved(const protocol::ServedByNode& served) {
  const auto* follower = std::get_if<protocol::ServedByFollower>(&served);
  return follower != nullptr && follower->proved_index;
}

bool HasExpiringKeys(const Observation& obs) {
  return obs.machine.server->machine().expiring_count() > 0;
}

constexpr CoveragePoint kStorePoints[] = {
    ReplyPoint<protocol::ScanOk>("a page of a scan ended at the largest answer",
                                 [](const Observation& obs, const protocol::ScanOk& ok) {
                                   return !ok.page.next_key.empty() &&
                                          ok.page.count <
                                              StoreOptionsOf(AnsweredCall(obs)).scan.limit;
                                 }),
    ReplyPoint<protocol::ScanOk>("a scan was redirected",
                                 [](const Observation& obs, const protocol::ScanOk& ok) {
                                   return !ok.is_batch && WasRedirected(obs, ok.served);
                                 }),
    ReplyPoint<protocol::ChangesOk>(
        "a watcher that had waited was told of an expiry",
        [](const Observation& obs, const protocol::ChangesOk& ok) {
          return !ok.page.changes.empty() &&
                 ok.page.changes[0].kind == protocol::Change::Kind::kExpire &&
                 obs.view.now_us - AnsweredCall(obs).invoked_us > 50'000;
        }),
    ReplyPoint<protocol::ChangesOk>("an entry had more changes than a watcher's limit",
                                    [](const Observation& obs, const protocol::ChangesOk& ok) {
                                      return ok.page.changes.size() >
                                             StoreOptionsOf(AnsweredCall(obs)).watch.limit;
                                    }),
    ReplyPoint<protocol::ChangesOk>("an entry was too large for a watcher, and came without values",
                                    [](const Observation& obs, const protocol::ChangesOk& ok) {
                                      return !StoreOptionsOf(AnsweredCall(obs)).watch.keys_only &&
                                             !ok.page.changes.empty() &&
                                             ok.page.changes[0].value.empty() &&
                                             ok.page.changes[0].kind ==
                                                 protocol::Change::Kind::kWrite;
                                    }),
    ReplyPoint<protocol::ChangesOk>("a watcher at a follower got its changes from the leader",
                                    [](const Observation& obs, const protocol::ChangesOk& ok) {
                                      return !ok.page.changes.empty() &&
                                             WasRedirected(obs, ok.served);
                                    }),
    ReplyPoint<protocol::Error>("a watcher's position was beyond a node's history",
                                [](const Observation&, const protocol::Error& error) {
                                  return error.reason == protocol::Reason::kCompacted;
                                }),
    ReplyPoint<protocol::Error>("a watcher's position was refused",
                                [](const Observation& obs, const protocol::Error& error) {
                                  return RefusesSession(error) &&
                                         StoreOptionsOf(AnsweredCall(obs)).since_may_be_refused;
                                }),
    ReplyPoint<protocol::Error>("too many watchers waited at a node",
                                [](const Observation& obs, const protocol::Error& error) {
                                  return error.reason == protocol::Reason::kOverloaded &&
                                         AnsweredCall(obs).function == check::Function::kChanges;
                                }),
    ReplyPoint<protocol::Error>("a leader could not show that it was fresh enough for a read",
                                [](const Observation& obs, const protocol::Error& error) {
                                  return error.reason == protocol::Reason::kStale &&
                                         obs.raft().is_leader();
                                }),
    ReplyPoint<protocol::Error>("a write was refused for the stamp in its condition",
                                [](const Observation& obs, const protocol::Error& error) {
                                  return error.reason == protocol::Reason::kIndexMismatch &&
                                         error.mod_index ==
                                             StoreOptionsOf(AnsweredCall(obs)).condition.index;
                                }),
    ReplyPoint<protocol::RywReadOk>("a follower without a leader served a read within its bound",
                                    [](const Observation& obs, const protocol::RywReadOk& ok) {
                                      return ok.bounds.max_staleness && obs.raft().leader().empty();
                                    }),
    ReplyPoint<protocol::RywReadOk>("a read with a bound was redirected",
                                    [](const Observation& obs, const protocol::RywReadOk& ok) {
                                      return ok.bounds.max_staleness &&
                                             WasRedirected(obs, ok.served);
                                    }),
    ReplyPoint<protocol::RywReadOk>("a token proved the version of a key that expires",
                                    [](const Observation&, const protocol::RywReadOk& ok) {
                                      return ok.meta && ok.meta->ttl_ms && WasProved(ok.served);
                                    }),
    ReplyPoint<protocol::ScanOk>("a batch read was redirected",
                                 [](const Observation& obs, const protocol::ScanOk& ok) {
                                   return ok.is_batch && WasRedirected(obs, ok.served);
                                 }),
    ReplyPoint<protocol::ScanOk>("a batch read was served stale during an outage",
                                 [](const Observation&, const protocol::ScanOk& ok) {
                                   return ok.is_batch && ok.bounds.stale;
                                 }),
    ReplyPoint<protocol::RywReadOk>("a node that had never been fresh served a stale read",
                                    [](const Observation&, const protocol::RywReadOk& ok) {
                                      return ok.bounds.stale && !ok.bounds.stale->age;
                                    }),
    {"a node was elected while keys were to expire", CheckMoment::kElected, HasExpiringKeys},
    {"a snapshot with keys that expire was installed", CheckMoment::kSnapshotInstalled,
     HasExpiringKeys},
    {"a node started from a snapshot with keys that expire", CheckMoment::kNodeStarted,
     HasExpiringKeys},
    {"the level was raised in a cluster that had keys", CheckMoment::kAfterStep,
     [](const Observation& obs) {
       return obs.machine.server->machine().size() > 0 &&
              std::ranges::any_of(obs.out->events, [](const auto& event) {
                const auto* raft_event = std::get_if<raft::Event>(&event);
                return raft_event != nullptr &&
                       std::holds_alternative<raft::RaisingFeatureLevel>(*raft_event);
              });
     }},
};

}  // namespace

std::span<const CoveragePoint> StoreCoveragePoints() { return kStorePoints; }

}  // namespace tidemark::simulation
