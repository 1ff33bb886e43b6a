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

class Copy;

// Names a connection to an upstream. The replica counts them from 1, and uses no number twice.
using ConnectionId = uint64_t;

// `reply.to.request` is its `in_reply_to`. The replies of a connection must come in their order.
struct UpstreamReply {
  ConnectionId connection = 0;
  protocol::Reply reply;
  size_t compressed_bytes = 0;  // the size on the link; zero if not compressed
};

// The connection could not be opened, has ended, or has brought something that is no reply.
struct ConnectionLost {
  ConnectionId connection = 0;
  std::string why;
  bool access_denied = false;  // the upstream has refused the replica's access token
  bool overloaded = false;     // the upstream has closed the connection for lack of room
};

// Bytes of a reply have arrived, and its end has not.
struct BytesArrived {
  ConnectionId connection = 0;
};

// An entry of Options::upstreams is a name with these addresses now. There is at least one.
struct Resolved {
  size_t upstream = 0;
  std::vector<std::string> addresses;
};

// The replica has been told to stop, and sends its last report.
struct SigningOff {};
// The replica will stop when its clients are answered, so no request waits for a change any more.
struct Draining {};
// It is about to stop. Each open request is answered as if its time had passed.
struct Stopping {};

using Input = std::variant<protocol::ClientRequest, UpstreamReply, ConnectionLost, BytesArrived,
                           Resolved, SigningOff, Draining, Stopping, server::ClientLeft>;

struct Connect {
  ConnectionId connection = 0;
  size_t upstream = 0;  // its place in Options::upstreams
  std::string address;  // of Resolved; empty if there was none
};

// `request.from.request` is its `msg_id`. It must be sent at most once, after the connection is
// open and has authenticated.
struct UpstreamRequest {
  ConnectionId connection = 0;
  protocol::ClientRequest request;
};

// For the operator.
struct Event {
  enum class Kind {
    kFollows,        // an upstream feeds this replica
    kLoaded,         // a copy is complete
    kUpstreamLost,   // it or a connection to it was left, for a reason that may pass
    kCopyDropped,    // for example, because of lost history or a shortage of memory
    kMisconfigured,  // an upstream is of no use until the operator acts
  };
  Kind kind = Kind::kFollows;
  std::string text;  // may contain texts from the upstream
};

// The caller carries out the fields in their order.
struct Output {
  std::vector<Connect> connects;
  std::vector<UpstreamRequest> requests;
  std::vector<ConnectionId> closes;  // they may be closed already
  std::vector<protocol::Reply> replies;
  std::vector<Event> events;
  // To free a large copy takes too long for the thread that makes the steps.
  std::vector<std::shared_ptr<Copy>> discarded;
  // The time of the next step, unless an input comes first.
  Time deadline = Time::Never();
};

// How the parts of a replica reach upstreams, the operator and the timer.
class OutputPort {
 public:
  explicit OutputPort(Output* out) : out_(*out) {}

  void BeginStep(Time now) {
    now_ = now;
    auto& [connects, requests, closes, replies, events, discarded, deadline] = out_;
    connects.clear();
    requests.clear();
    closes.clear();
    replies.clear();
    events.clear();
    discarded.clear();
    deadline = Time::Never();
  }
  Time now() const { return now_; }
  // Asks for a step at `time`, if that is still to come. Each step has to ask again.
  void WakeAt(Time time) {
    if (time > now_) out_.deadline = std::min(out_.deadline, time);
  }
  // Returns whether `time` has come, and otherwise asks for a step then.
  bool IsDue(Time time) {
    WakeAt(time);
    return now_ >= time;
  }

  ConnectionId Open(size_t upstream, const std::string& address) {
    return out_.connects.emplace_back(Connect{++connections_, upstream, address}).connection;
  }
  // Returns the number that the reply will have. No two requests have the same one.
  int64_t Send(ConnectionId connection, protocol::ClientRequest request) {
    request.from = {"", ++requests_, request.from.in_session};
    out_.requests.push_back({connection, std::move(request)});
    return requests_;
  }
  // Sets `*connection` to zero. Does nothing if it is.
  void Close(ConnectionId* connection) {
    if (*connection != 0) out_.closes.push_back(std::exchange(*connection, 0));
  }
  void Report(Event::Kind kind, std::string text) {
    out_.events.push_back({kind, std::move(text)});
  }
  void Discard(std::shared_ptr<Copy> copy) {
    if (copy != nullptr) out_.discarded.push_back(std::move(copy));
  }

 private:
  Output& out_;
  Time now_;
  ConnectionId connections_ = 0;
  int64_t requests_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_IO_H_
