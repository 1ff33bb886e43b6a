// Combines a client's Router with the probes that measure the endpoints. Only calls trigger probes,
// so an idle client sends nothing. Does no I/O and has no clock.
#ifndef TIDEMARK_CLIENT_ROUTING_ROUTING_H_
#define TIDEMARK_CLIENT_ROUTING_ROUTING_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/routing/router.h"
#include "common/base/random.h"
#include "common/base/time.h"
#include "protocol/requests.h"

namespace tidemark::client {

// Methods with an `out` parameter append to it the connects, disconnects and messages for probe
// connections.
class Routing {
 public:
  Routing(size_t endpoint_count, Client::Route route, uint64_t seed);
  ~Routing();
  Routing(const Routing&) = delete;
  Routing& operator=(const Routing&) = delete;

  Router& router() { return router_; }
  const Router& router() const { return router_; }
  bool prefers_nearest() const { return prefers_nearest_; }
  // Returns the name of the node that has answered the endpoint's probe; empty if none has.
  const std::string& NodeNameAt(size_t endpoint) const { return probes_.at(endpoint).node_name; }
  // Whether a call must wait because the router has not yet chosen an endpoint. If `awaits_cluster`
  // is set, the call also waits until the router has chosen a cluster.
  bool MustDelayCall(bool awaits_cluster) const {
    return !router_.has_initial_endpoint() || (awaits_cluster && !router_.is_cluster_committed());
  }
  // Whether calls must wait for the first DNS look-up. This happens with Route::kNearest if the
  // client lists only one host, because that host may have several addresses to choose from.
  bool awaits_dns_lookup() const { return awaits_dns_lookup_; }

  // Returns a warning for each endpoint that was newly found to belong to another cluster.
  std::vector<std::string> TakeWarnings(const EndpointNames& endpoint_names);

  void OnEndpointFound(const EndpointFound& event, Time now, ClientCore::Output* out);
  // Reports that a call with this timeout is starting.
  void OnCallStarted(Duration timeout, bool awaits_cluster, Time now, ClientCore::Output* out);
  // Starts the probes that are due.
  void StartDueProbes(Time now, ClientCore::Output* out);
  // Reports that a host's DNS look-up is done. The caller infers that when a connection opens or
  // fails.
  void OnDnsLookupDone(Time now);
  // Reports the reply to a request sent at `sent_at`. `node_name` is the name of the node that
  // received the request, or empty if that is unknown.
  void OnReply(const Reply& reply, bool is_token_read, const std::string& node_name, Time sent_at,
               Time now);
  void OnStatus(size_t endpoint, const protocol::StatusOk& status, Time now);

  // REQUIRES: the event or line belongs to a probe connection.
  void OnEvent(const Connected& event, Time now, ClientCore::Output* out);
  void OnEvent(const Disconnected& event, Time now, ClientCore::Output* out);
  void OnLine(size_t link, std::string_view line, Time now, ClientCore::Output* out);
  // Must be called at NextDeadline().
  void ProcessTimeouts(Time now, ClientCore::Output* out);
  Time NextDeadline() const;

 private:
  // A probe sends two requests. `status` measures the round trip, because every node answers it
  // locally and at once. A read with a staleness bound then tests whether the node is ready. That
  // read is not timed, because it may wait for the leader or be forwarded. In between, a node
  // of another cluster is asked whether that is a successor.
  struct Probe {
    enum class Step { kIdle, kConnecting, kAwaitingStatus, kAwaitingSuccessorCheck, kAwaitingRead };
    Step step = Step::kIdle;
    LinkState link_state = LinkState::kDisconnected;
    Time step_started_at;  // when the current step began
    Time deadline;
    uint64_t last_msg_id = 0;  // the msg_id of the probe's last request
    ProbeResult result;        // what the current probe has found so far
    std::string node_name;
    uint64_t applied_index = 0;
    // Delays reconnecting after the access token was refused, because each try costs a handshake.
    Backoff denial_backoff{Duration::Millis(4'000)};
    ClusterId warned_about_cluster;
  };

  void SendProbeRequest(size_t endpoint, Probe::Step step, const std::string& json_fields, Time now,
                        ClientCore::Output* out);
  void OnProbeStatusReply(size_t endpoint, const protocol::Reply& reply, Time now,
                          ClientCore::Output* out);
  void FinishProbe(size_t endpoint, bool is_ready, Time now, ClientCore::Output* out);
  void CloseProbeConnection(size_t endpoint, ClientCore::Output* out);
  void MakeInitialChoicesIfDue(Time now);

  const bool prefers_nearest_;
  Random random_;
  Router router_;
  std::vector<Probe> probes_;  // indexed by endpoint number
  bool awaits_dns_lookup_;
  bool has_found_ready_endpoint_ = false;
  // When calls stop waiting for the first probe results. Never() if no call is waiting.
  Time endpoint_choice_deadline_ = Time::Never();
  // When the router must stop waiting for probes and choose a cluster. Never() unless a call, such
  // as a write, is waiting for that choice.
  Time cluster_choice_deadline_ = Time::Never();
  bool may_have_warnings_ = false;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_ROUTING_H_
