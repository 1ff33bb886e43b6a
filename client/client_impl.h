// Runs a ClientCore with real connections, in a thread of its own.
#ifndef TIDEMARK_CLIENT_CLIENT_IMPL_H_
#define TIDEMARK_CLIENT_CLIENT_IMPL_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "client/alarm.h"
#include "client/client.h"
#include "client/core.h"
#include "client/describe.h"
#include "client/lock_table.h"
#include "client/network.h"
#include "client/session_state.h"
#include "common/base/mutex.h"
#include "common/base/time.h"
#include "common/net/io_thread.h"

namespace tidemark::client {

class ClientImpl {
 public:
  // Exactly one of them is called, in the client's thread. When `done` is called, the session has
  // taken in the reply.
  struct Callbacks {
    std::function<void(const CallResult&)> done;
    std::function<void(Failure)> refuse;  // the call cannot even begin
  };

  // If `options` is an error, each call fails with it. `token_file`: see Network::Create.
  ClientImpl(const absl::StatusOr<Options>& options, const std::string& token_file,
             Client::Route route);
  // See Client::~Client.
  ~ClientImpl();

  // Starts a call. Overwrites every field of `call.plan` except `is_urgent`. A `timeout` of zero
  // means Options::timeout. `session` is kept alive until the call has ended.
  void Start(Call call, std::chrono::milliseconds timeout, std::shared_ptr<SessionState> session,
             Callbacks callbacks);
  // Returns how long a call with this timeout may take.
  std::chrono::milliseconds TimeFor(std::chrono::milliseconds timeout) const;
  // To be read in the client's thread only.
  const EndpointWords& words() const { return words_; }
  // Whether the calling thread is the client's own, which must not wait for calls.
  bool IsInCallback() const { return std::this_thread::get_id() == thread_id_; }
  LockTable* locks() { return &locks_; }
  // See Client.
  Client::RouteInUse route() const;
  void OnRouteChange(std::function<void(const Client::RouteInUse&)> on_change);
  void OnWarning(std::function<void(const std::string&)> on_warning);

 private:
  struct Pending {
    size_t bytes = 0;
    std::shared_ptr<SessionState> session;
    Callbacks callbacks;
  };

  // Returns why a further call cannot begin; the text is empty if it can.
  Failure Refusal() const;
  void End(std::function<void()> done);
  void StartNow(Call call, Duration timeout, Pending pending);
  void OnEvent(Event event);
  void HandleEvents();
  void CarryOut();
  void Finish(const CallResult& result);
  // Carries out a ReleaseCall.
  void ReleaseValues(const std::function<void()>& done);
  void ReleaseValuesSoon();
  void Release(size_t bytes);
  void Refuse(const std::function<void(Failure)>& refuse, Failure why);
  void PublishRoute();

  const Options options_;
  std::atomic<size_t> unfinished_ = 0;  // calls whose callbacks have not returned yet
  std::atomic<size_t> calls_ = 0;       // those of them that were not refused
  std::atomic<size_t> request_bytes_ = 0;
  std::string problem_;  // why no call can be made; empty if there is no reason
  std::atomic<std::thread::id> thread_id_;
  LockTable locks_;
  mutable Mutex mutex_;
  Client::RouteInUse route_ TM_GUARDED_BY(mutex_);

  net::IoThread thread_;

  // For the client's thread only.
  EndpointWords words_;
  ClientCore core_;
  Alarm alarm_;                       // rings when core_ has something to do
  std::unique_ptr<Network> network_;  // null if there is a problem
  std::map<uint64_t, Pending> pending_;
  std::vector<Event> events_;
  bool ends_ = false;              // the destructor has begun
  bool refuses_for_good_ = false;  // a caller is being told so
  bool releases_soon_ = false;
  uint64_t successes_ = 0;  // of calls; without one, a release is not repeated
  std::function<void(const Client::RouteInUse&)> on_route_change_;
  std::function<void(const std::string&)> on_warning_;
  size_t published_home_ = 0;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_CLIENT_IMPL_H_
