// Decides which endpoints get a request, and when. The next endpoint is tried if one fails, is
// silent for too long, or cannot execute the request. Does no I/O and has no clock.
#ifndef TIDEMARK_CLIENT_ATTEMPTS_H_
#define TIDEMARK_CLIENT_ATTEMPTS_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/reply.h"
#include "client/routing/router.h"
#include "client/small_vector.h"
#include "common/base/time.h"
#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::client {

using EndpointList = SmallVector<size_t, 4>;

struct AttemptsPlan {
  EndpointList endpoints;  // the endpoints to try, in order
  Time deadline;           // when the call gives up, for all endpoints together
  // How long to wait for the latest attempt before also trying the next endpoint. The wait is
  // shortened if the deadline would not leave time for every endpoint.
  Duration attempt_timeout;
  // Whether to retry an endpoint, after a pause, if it failed or could not serve the request.
  bool should_retry = false;
  // Whether the request is a write, so that an unanswered attempt may still take effect. While such
  // an attempt exists, a refusal by another endpoint does not end the call.
  bool is_write = false;
  // Whether to try all other endpoints after `endpoints`, including those found during the call.
  bool then_try_all_endpoints = false;
  // For a long poll, the time until which nodes may delay their reply. Attempt timeouts do not
  // start before then.
  Time long_poll_until = {};
  // When the caller's timeout began, if that was before the call started. The call's duration is
  // measured from this time, so that a call that times out reports at least its full timeout.
  Time timeout_started_at = Time::Never();
  // If true, the router decides which endpoints to try, and learns which ones fail. In addition, a
  // refusal from one endpoint does not end the call while an earlier attempt may still succeed.
  bool is_routed = false;
  // If an endpoint no longer has the changes that the request asks for, the other endpoints are
  // tried for this long. If zero, each endpoint is tried once.
  Duration change_history_timeout = {};
  // Normally a call limits its parallel attempts while nodes are overloaded. If true, the call
  // ignores that limit. Meant for rare requests that cannot wait, such as the renewal of a lock.
  bool is_urgent = false;
};

struct Reply {
  size_t endpoint = 0;
  std::string line;  // as received, but see ClientCore::DropReplyLines
  protocol::Reply decoded;
  std::optional<json::Json> normalized_body = {};  // as in LineReceived

  // These build a JSON tree, which also has the fields that only later releases know.
  json::Json ParseBody() const { return normalized_body ? *normalized_body : ParseReceivedBody(); }
  json::Json ParseReceivedBody() const { return ParseMessageBody(line).value_or(json::Json()); }
};

// Why an endpoint has not answered.
struct EndpointProblem {
  enum class Kind {
    kUnreachable,   // the endpoint never got the request
    kDenied,        // the endpoint denies this client access
    kDisconnected,  // the connection ended after the request was sent
    kSilent,
  };
  size_t endpoint = 0;
  Kind kind = Kind::kSilent;
  std::string detail;  // the cause, such as "Connection refused"; may be empty
  bool operator==(const EndpointProblem&) const = default;
};

// An error with which an endpoint has answered one attempt.
struct AttemptError {
  size_t endpoint = 0;
  std::optional<protocol::Reason> reason;
  std::string text;
};

struct AttemptsResult {
  // The reply that decided the call. If there is none, the most informative error reply (the
  // latest, among equals).
  std::optional<Reply> reply;
  bool has_final_reply = false;
  bool was_cancelled = false;
  // Some attempt was sent, and it is not known whether it had or will have an effect.
  bool is_outcome_uncertain = false;
  int sent_count = 0;                     // the number of attempts that were sent
  std::vector<EndpointProblem> problems;  // at most one for each endpoint that has not answered
  Duration duration;
  // The errors that did not decide the call. Only the latest is kept for each endpoint and reason.
  std::vector<AttemptError> errors = {};
};

class Attempts {
 public:
  // REQUIRES: the plan names at least one endpoint, and no endpoint twice. `router` is non-null
  // exactly if `plan.is_routed` is set. The router chooses every endpoint after the first.
  Attempts(AttemptsPlan&& plan, Time now, Router* router = nullptr,
           CallKind kind = CallKind::kRead);

  // Adds an endpoint that the call may try. REQUIRES: `endpoint` is new, or the plan is routed.
  void AddEndpoint(size_t endpoint, Time now);
  // Returns an endpoint to send the request to now, or nullopt. Call this until it returns nullopt,
  // after each OnSent, OnReply or OnFailure, and at NextWakeupTime().
  std::optional<size_t> TakeNextEndpoint(Time now);
  // Reports that the request was sent to an endpoint that TakeNextEndpoint returned.
  void OnSent(size_t endpoint);
  // Reports that the client has closed the connection of a sent request, and will send it again.
  void OnWithdrawn(size_t endpoint);
  // REQUIRES: no earlier reply has decided the call.
  void OnReply(Reply&& reply, Time now);
  // Reports that an endpoint will not answer. After kDenied, the endpoint is not retried.
  // REQUIRES: `problem.kind` is not kSilent, and is kDisconnected only if OnSent was called.
  void OnFailure(EndpointProblem problem, Time now);

  bool IsFinished(Time now) const;
  // Returns when TakeNextEndpoint or IsFinished must be called again. REQUIRES: TakeNextEndpoint
  // has returned nullopt.
  Time NextWakeupTime() const;
  // The endpoints whose replies are still awaited.
  std::vector<size_t> PendingEndpoints() const;
  // Ends the attempts. The result stays in this object until the caller moves it. REQUIRES: Finish
  // has not been called before.
  AttemptsResult&& Finish(Time now, bool was_cancelled);
  // The endpoints that this call has reported to the router for slowness or an error. The client
  // should close its connections to them and reconnect.
  const std::vector<size_t>& endpoints_to_reconnect() const { return endpoints_to_reconnect_; }

 private:
  struct Candidate {
    size_t endpoint = 0;
    Time not_before;
    int failure_count = 0;
  };
  struct PendingAttempt {
    Candidate candidate;
    Time started_at;
    bool was_sent = false;
  };

  // Divides the time until the deadline among `endpoint_count` endpoints, and returns when the
  // current attempt's share ends. The share is at most `plan_.attempt_timeout`.
  Time EndOfTimeShare(size_t endpoint_count, Time now) const;
  // Returns when to try the next endpoint. REQUIRES: an attempt is pending.
  Time NextAttemptTime() const;
  // Returns when some endpoint is ready to be tried, or Time::Never() if none is left.
  Time NextCandidateTime() const;
  bool MayStartAttempt(Time now) const;
  PendingAttempt* FindPendingAttempt(size_t endpoint);
  PendingAttempt TakePendingAttempt(size_t endpoint, Time now);
  bool WriteMayTakeEffect() const;
  void CountNodeError(Time now);
  void AcceptFinalReply(Reply&& reply);
  void KeepIfInformative(Reply&& reply);
  void OnRefusal(Reply&& reply, bool has_earlier_pending);
  void OnDataMissing(Reply&& reply, Time now);
  void MaybeAcceptDeferredRefusal();
  void ScheduleRetry(Candidate candidate, Duration min_delay, Time now);
  void AddProblem(EndpointProblem problem);
  void RecordError(const Reply& reply);

  // The following functions need a router, and are defined in attempts_routing.cc.
  void UpdateCandidatesFromRouter(Time now);
  bool NeedsSecondAttempt(Time now) const;
  void ReplaceCandidates(const std::vector<size_t>& ranked_endpoints, Time now);
  // Returns whether another attempt may start now. Always sets `next_attempt_at_` to the time at
  // which the call should consider a further attempt.
  bool TryStartRoutedAttempt(Time now);
  bool IsFirstHedge() const;
  Duration OneFifthOfTimeout() const;
  Time OverdueAt(const PendingAttempt& attempt) const;
  void ReportReplyToRouter(const PendingAttempt& attempt, const protocol::Reply& reply, Time now);
  void OnServed(const PendingAttempt& winner, Time now);
  void ReportConnectionFailure(const PendingAttempt& attempt, EndpointProblem::Kind kind, Time now);
  // Returns true if `reply` denies access and the call should ask another endpoint before reporting
  // the denial.
  bool TryConfirmDenial(const Reply& reply, Time now);
  bool HasUncertainWrite() const { return plan_.is_write && result_.is_outcome_uncertain; }
  bool IsConfirmingDenial() const;
  bool IsOnlyAwaitingConfirmation() const;
  Time ConfirmationDeadline() const;
  bool ShouldGiveUpOn(size_t endpoint, Time now) const;
  void ReportOverdueAttempts(Time now);
  void ReportFailure(size_t endpoint, Time started_at, Router::FailureKind failure, Time now);

  AttemptsPlan plan_;
  const Time started_at_;
  SmallVector<Candidate, 1> candidates_;
  // Endpoints that failed and are not retried, because `plan_.should_retry` is false.
  std::vector<Candidate> abandoned_candidates_;
  // A refusal that becomes the call's result, unless an earlier attempt that is still pending
  // decides the call.
  std::optional<Reply> deferred_refusal_;
  SmallVector<PendingAttempt, 1> pending_attempts_;  // oldest first
  Time next_attempt_at_;  // when to try the next endpoint even though attempts are pending
  AttemptsResult result_;

  Router* const router_;  // null unless `plan_.is_routed` is set
  const CallKind call_kind_;
  // Whether the call takes `candidates_` from the router. Most calls succeed at their first
  // endpoint, so a call asks the router only when it needs a second attempt.
  bool uses_router_candidates_ = false;
  // An "access denied" reply. It becomes the call's result, unless another endpoint gives a final
  // answer or the write may have taken effect.
  std::optional<Reply> denial_reply_;
  Time denied_at_;  // when the first "access denied" reply arrived
  // One endpoint's refusal of a write, kept while another attempt of that write may still be
  // applied. It becomes the call's result if all other attempts turn out to have had no effect.
  std::optional<Reply> inconclusive_refusal_;
  // The endpoints that were unavailable or denied access, each with the start time of its first
  // such attempt.
  std::map<size_t, Time> suspect_endpoints_;
  std::vector<size_t> endpoints_to_reconnect_;
  bool has_reported_failure_ = false;
  bool is_access_revoked_ = false;  // access was denied for good, so no other endpoint is asked
  int node_error_count_ = 0;
  Time paused_until_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ATTEMPTS_H_
