// The coverage points of versions, expiry, scans, changes and bounds on staleness.
#include <algorithm>
#include <variant>

#include "verification/simulation/campaign/coverage_points.h"

namespace tidemark::simulation {
namespace {

const Call& AnsweredCall(const Observation& s) {
  return *s.around.clients.attempt(static_cast<uint32_t>(s.reply->to.request)).call;
}

template <typename Body, typename Holds>
constexpr CoveragePoint Replied(const char* name, Holds /*holds*/) {
  return {name, When::kReplies, [](const Observation& s) {
            const auto* body = std::get_if<Body>(&s.reply->body);
            return body != nullptr && Holds()(s, *body);
          }};
}

bool WasRedirected(const Observation& s, const protocol::Served& served) {
  const auto* leader = std::get_if<protocol::ServedByLeader>(&served);
  return leader != nullptr && leader->served_by != s.machine.id;
}

bool WasProved(const protocol::Served& served) {
  const auto* follower = std::get_if<protocol::ServedByFollower>(&served);
  return follower != nullptr && follower->proved_index;
}

bool HasExpiringKeys(const Observation& s) { return s.machine.server->machine().expiring() > 0; }

constexpr CoveragePoint
    kOfTheStore[] =
        {
            Replied<protocol::ScanOk>("a page of a scan ended at the largest answer",
                                      [](const Observation& s, const protocol::ScanOk& ok) {
                                        return !ok.page.next.empty() &&
                                               ok.page.count < ExtrasOf(AnsweredCall(s)).scan.limit;
                                      }),
            Replied<protocol::ScanOk>("a scan was redirected",
                                      [](const Observation& s, const protocol::ScanOk& ok) {
                                        return !ok.is_batch && WasRedirected(s, ok.served);
                                      }),
            Replied<protocol::ChangesOk>(
                "a watcher that had waited was told of an expiry",
                [](const Observation& s, const protocol::ChangesOk& ok) {
                  return !ok.page.changes.empty() &&
                         ok.page.changes[0].kind == protocol::Change::Kind::kExpire &&
                         s.around.now_us - AnsweredCall(s).invoked_us > 50'000;
                }),
            Replied<protocol::ChangesOk>("an entry had more changes than a watcher's limit",
                                         [](const Observation& s, const protocol::ChangesOk& ok) {
                                           return ok.page.changes.size() >
                                                  ExtrasOf(AnsweredCall(s)).watch.limit;
                                         }),
            Replied<protocol::ChangesOk>(
                "an entry was too large for a watcher, and came without values",
                [](const Observation& s, const protocol::ChangesOk& ok) {
                  return !ExtrasOf(AnsweredCall(s)).watch.keys_only && !ok.page.changes.empty() &&
                         ok.page.changes[0].value.empty() &&
                         ok.page.changes[0].kind == protocol::Change::Kind::kWrite;
                }),
            Replied<protocol::ChangesOk>("a watcher at a follower got its changes from the leader",
                                         [](const Observation& s, const protocol::ChangesOk& ok) {
                                           return !ok.page.changes.empty() &&
                                                  WasRedirected(s, ok.served);
                                         }),
            Replied<protocol::Error>("a watcher's position was beyond a node's history",
                                     [](const Observation&, const protocol::Error& error) {
                                       return error.reason == protocol::Reason::kCompacted;
                                     }),
            Replied<protocol::Error>("a watcher's position was refused",
                                     [](const Observation& s, const protocol::Error& error) {
                                       return RefusesSession(error) &&
                                              ExtrasOf(AnsweredCall(s)).since_may_be_refused;
                                     }),
            Replied<protocol::Error>("too many watchers waited at a node",
                                     [](const Observation& s, const protocol::Error& error) {
                                       return error.reason == protocol::Reason::kOverloaded &&
                                              AnsweredCall(s).function == check::Function::kChanges;
                                     }),
            Replied<protocol::Error>("a leader could not show that it was fresh enough for a read",
                                     [](const Observation& s, const protocol::Error& error) {
                                       return error.reason == protocol::Reason::kStale &&
                                              s.raft().leads();
                                     }),
            Replied<protocol::Error>("a write was refused for the stamp in its condition",
                                     [](const Observation& s, const protocol::Error& error) {
                                       return error.reason == protocol::Reason::kIndexMismatch &&
                                              error.mod_index ==
                                                  ExtrasOf(AnsweredCall(s)).condition.index;
                                     }),
            Replied<protocol::RywReadOk>(
                "a follower without a leader served a read within its bound",
                [](const Observation& s, const protocol::RywReadOk& ok) {
                  return ok.bounds.max_staleness && s.raft().leader().empty();
                }),
            Replied<protocol::RywReadOk>("a read with a bound was redirected",
                                         [](const Observation& s, const protocol::RywReadOk& ok) {
                                           return ok.bounds.max_staleness &&
                                                  WasRedirected(s, ok.served);
                                         }),
            Replied<protocol::RywReadOk>("a token proved the version of a key that expires",
                                         [](const Observation&, const protocol::RywReadOk& ok) {
                                           return ok.meta && ok.meta->ttl_ms &&
                                                  WasProved(ok.served);
                                         }),
            Replied<protocol::ScanOk>("a batch read was redirected",
                                      [](const Observation& s, const protocol::ScanOk& ok) {
                                        return ok.is_batch && WasRedirected(s, ok.served);
                                      }),
            Replied<protocol::ScanOk>("a batch read was served stale during an outage",
                                      [](const Observation&, const protocol::ScanOk& ok) {
                                        return ok.is_batch && ok.bounds.stale;
                                      }),
            Replied<protocol::RywReadOk>("a node that had never been fresh served a stale read",
                                         [](const Observation&, const protocol::RywReadOk& ok) {
                                           return ok.bounds.stale && !ok.bounds.stale->age;
                                         }),
            {"a node was elected while keys were to expire", When::kElected, HasExpiringKeys},
            {"a snapshot with keys that expire was installed", When::kInstalled, HasExpiringKeys},
            {"a node started from a snapshot with keys that expire", When::kStarts,
             HasExpiringKeys},
            {"the level was raised in a cluster that had keys", When::kSteps,
             [](const Observation& s) {
               return s.machine.server->machine().size() > 0 &&
                      std::any_of(s.out->events.begin(), s.out->events.end(),
                                  [](const auto& event) {
                                    const auto* of_raft = std::get_if<raft::Event>(&event);
                                    return of_raft != nullptr &&
                                           std::holds_alternative<raft::RaisesLevel>(*of_raft);
                                  });
             }},
};

}  // namespace

absl::Span<const CoveragePoint> StoreCoveragePoints() { return kOfTheStore; }

}  // namespace tidemark::simulation
