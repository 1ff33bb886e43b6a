// The inputs and the output of one step of a read replica.
#ifndef TIDEMARK_NODE_REPLICA_IO_H_
#define TIDEMARK_NODE_REPLICA_IO_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/server/io.h"
#include "protocol/requests.h"

namespace tidemark::replica {

class LocalCopy;

// Identifies a connection to an upstream. Ids start at 1 and are never reused.
using ConnectionId = uint64_t;

// A reply from an upstream. `reply.to.msg_id` is the id of the request that it answers. Pass each
// connection's replies to the replica in order.
struct UpstreamReply {
  ConnectionId connection = 0;
  protocol::Reply reply;
  size_t compressed_bytes = 0;  // the size on the wire; zero if not compressed
};

// A connection to an upstream could not be opened, was closed, or delivered something other than a
// reply.
struct ConnectionLost {
  ConnectionId connection = 0;
  std::string reason;
  bool access_denied = false;  // the upstream has refused the replica's access token
  bool overloaded = false;     // the upstream closed the connection due to overload
};

// Part of a reply has arrived on a connection.
struct BytesArrived {
  ConnectionId connection = 0;
};

// The DNS result for an entry of Options::upstreams, with at least one address.
struct HostResolved {
  size_t upstream_index = 0;
  std::vector<std::string> addresses;
};

// Tells a stopping replica to send its last status report upstream.
struct SigningOff {};
// Tells the replica to end all long polls, because it will stop once its clients are answered.
struct Draining {};
// Tells the replica that it is about to stop. Each pending request is answered as if it had timed
// out.
struct Stopping {};

using Input = std::variant<protocol::ClientRequest, UpstreamReply, ConnectionLost, BytesArrived,
                           HostResolved, SigningOff, Draining, Stopping, server::ClientLeft>;

struct Connect {
  ConnectionId connection = 0;
  size_t upstream_index = 0;  // an index into Options::upstreams
  std::string address;        // a resolved address, or empty if there is none
};

// A request to send to an upstream, with its id in `request.from.msg_id`. Send it at most once,
// after the connection is open and authenticated.
struct UpstreamRequest {
  ConnectionId connection = 0;
  protocol::ClientRequest request;
};

struct Event {
  enum class Kind {
    kFollowing,      // the replica receives changes from an upstream
    kLoaded,         // a full copy has been loaded
    kUpstreamLost,   // an upstream or connection was dropped, perhaps temporarily
    kCopyDropped,    // for example, because of lost history or a shortage of memory
    kMisconfigured,  // an upstream is unusable until the operator acts
  };
  Kind kind = Kind::kFollowing;
  std::string text;  // may contain texts from the upstream
};

// The actions that result from one Replica::Step. The caller must perform them in the order of the
// fields.
struct Output {
  std::vector<Connect> connects;
  std::vector<UpstreamRequest> requests;
  std::vector<ConnectionId> closes;  // connections to close; some may be closed already
  std::vector<protocol::Reply> replies;
  std::vector<Event> events;
  // Old copies of the data. The caller frees them on another thread, so as not to block the event
  // loop.
  std::vector<std::shared_ptr<LocalCopy>> discarded_copies;
  // When Step must be called next, unless an input arrives first.
  Time deadline = Time::Never();
};

// The interface through which a replica's components send upstream requests, report events and set
// timers.
class OutputPort {
 public:
  explicit OutputPort(Output* out) : out_(*out) {}

  void BeginStep(Time now) {
    now_ = now;
    auto& [connects, requests, closes, replies, events, discarded_copies, deadline] = out_;
    connects.clear();
    requests.clear();
    closes.clear();
    replies.clear();
    events.clear();
    discarded_copies.clear();
    deadline = Time::Never();
  }
  Time now() const { return now_; }
  // Schedules a call of Step at `time`, if that is in the future. The timer is cleared at the start
  // of each step, so callers must set it again in every step.
  void WakeAt(Time time) {
    if (time > now_) out_.deadline = std::min(out_.deadline, time);
  }
  // Returns whether `time` has come. If not, schedules a step for that time.
  bool IsDue(Time time) {
    WakeAt(time);
    return now_ >= time;
  }

  ConnectionId OpenConnection(size_t upstream_index, const std::string& address) {
    return out_.connects.emplace_back(Connect{++last_connection_id_, upstream_index, address})
        .connection;
  }
  // Queues `request`, and returns its unique id, which the reply will carry.
  int64_t Send(ConnectionId connection, protocol::ClientRequest request) {
    request.from = {"", ++last_request_id_, request.from.has_session};
    out_.requests.push_back({connection, std::move(request)});
    return last_request_id_;
  }
  // Closes `*connection` and sets it to zero. Does nothing if it is zero already.
  void Close(ConnectionId* connection) {
    if (*connection != 0) out_.closes.push_back(std::exchange(*connection, 0));
  }
  void ReportEvent(Event::Kind kind, std::string text) {
    out_.events.push_back({kind, std::move(text)});
  }
  void DiscardCopy(std::shared_ptr<LocalCopy> copy) {
    if (copy != nullptr) out_.discarded_copies.push_back(std::move(copy));
  }

 private:
  Output& out_;
  Time now_;
  ConnectionId last_connection_id_ = 0;
  int64_t last_request_id_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_IO_H_
