// Decides which endpoints get a request, and when: the next one is asked if an endpoint fails, is
// silent for too long, or cannot carry the request out. Does no I/O and has no clock.
#ifndef TIDEMARK_CLIENT_ATTEMPTS_H_
#define TIDEMARK_CLIENT_ATTEMPTS_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/routing/router.h"
#include "common/base/time.h"
#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::client {

struct AttemptsPlan {
  std::vector<size_t> endpoints;  // in the order in which they are asked
  Time deadline;                  // for all endpoints together
  // How long the endpoint that was asked last may be silent before the next one is asked as well.
  // It is less if the remaining time would not be enough for all.
  Duration attempt_timeout;
  // Whether to ask an endpoint again, after a pause, if it failed or could not do it.
  bool repeat = false;
  // Whether an attempt without an answer may still have an effect. If there is one, a refusal by
  // another endpoint does not end the attempts.
  bool is_write = false;
  // Whether all other endpoints are asked after `endpoints`, also those that are found meanwhile.
  bool then_all = false;
  // The request asks nodes to wait until then, so their silence counts from there.
  Time quiet_until = {};
  // When the deadline was set, if that was before the call's start. The reported time counts from
  // here, so that a call that times out reports no less than its timeout.
  Time made_at = Time::Never();
  // If true, the router decides which endpoints to try, and learns which ones fail. In addition, a
  // refusal from one endpoint does not end the call while an earlier attempt may still succeed.
  bool is_routed = false;
  // If an endpoint no longer has the changes that the request asks for, the others are tried for
  // this long. Zero: each is tried once.
  Duration history_timeout = {};
  // Normally a call limits its parallel attempts while nodes are overloaded. If true, the call
  // ignores that limit. Meant for rare requests that cannot wait, such as the renewal of a lock.
  bool is_urgent = false;
};

struct Reply {
  size_t endpoint = 0;
  json::Json body;  // as it came, also with what only later releases know
  protocol::Reply typed;
  std::optional<json::Json> original = {};  // if `body` is a LineReceived::normalized

  const json::Json& as_sent() const { return original ? *original : body; }
};

// Why an endpoint has not answered.
struct Problem {
  enum class Kind {
    kUnreachable,   // it never got the request
    kDenied,        // it does not let this client in
    kDisconnected,  // the connection ended after the request was sent
    kSilent,
    kTooOld,  // its release does not know the request, so it did not get it
  };
  size_t endpoint = 0;
  Kind kind = Kind::kSilent;
  std::string detail;  // "Connection refused"; may be empty
  bool operator==(const Problem&) const = default;
};

// An error with which an endpoint has answered one attempt.
struct AttemptError {
  size_t endpoint = 0;
  std::optional<protocol::Reason> reason;
  std::string text;
};

struct AttemptsResult {
  // The reply that decides the request, or else the last one that says most about it.
  std::optional<Reply> reply;
  bool decided = false;
  bool cancelled = false;
  // Some attempt was sent, and it is not known whether it had or will have an effect.
  bool uncertain = false;
  int sent = 0;                   // number of attempts that were sent
  std::vector<Problem> problems;  // of endpoints that have not answered; at most one for each
  Duration took;
  // The latest error of each endpoint and reason, except for errors that decide the request.
  std::vector<AttemptError> errors = {};
};

class Attempts {
 public:
  // REQUIRES: the plan names at least one endpoint, and no endpoint twice. `router` is non-null
  // exactly if `plan.is_routed` is set. The router chooses every endpoint after the first.
  Attempts(AttemptsPlan plan, Time now, Router* router = nullptr, CallKind kind = CallKind::kRead);

  // Adds an endpoint that the call may try. REQUIRES: `endpoint` is new, or the plan is routed.
  void Add(size_t endpoint, Time now);
  // Returns an endpoint to which the request must be sent now, or nullopt if none is left. To be
  // called until it returns nullopt, after each of the following functions and at NextTime().
  std::optional<size_t> Next(Time now);
  // The request has been sent to an endpoint that Next returned.
  void OnSent(size_t endpoint);
  void OnReply(Reply reply, Time now);
  // The endpoint will not answer. `problem` is Problem::kind; after kDenied and kTooOld it is not
  // asked again. REQUIRES: the kind is not kSilent, and it is kDisconnected only if OnSent was
  // called.
  void OnFailure(Problem problem, Time now);

  bool IsOver(Time now) const;
  // Returns when Next or IsOver must be called again. REQUIRES: Next has returned nullopt.
  Time NextTime() const;
  // The endpoints whose replies are still awaited.
  std::vector<size_t> Awaited() const;
  // Ends the attempts. REQUIRES: it has not been called before.
  AttemptsResult Finish(Time now, bool cancelled);
  // The endpoints that were too slow or returned an error during this call. The client should close
  // its connections to them and reconnect.
  const std::vector<size_t>& to_renew() const { return to_renew_; }

 private:
  struct Candidate {
    size_t endpoint = 0;
    Time not_before;
    int failures = 0;
  };
  struct Asked {
    Candidate candidate;
    Time at;
    bool sent = false;
  };

  // Returns until when an endpoint may stay silent, if `sharers` endpoints share the remaining
  // time.
  Time EndOfShare(size_t sharers, Time now) const;
  // When the next endpoint is asked. REQUIRES: some have been asked, and have not answered.
  Time NextTurn() const;
  std::vector<Asked>::iterator Find(size_t endpoint);
  Asked TakeAsked(size_t endpoint, Time now);
  bool MayHaveEffect() const;
  void TakeLack(Reply reply, Time now);
  void TakeHeldRefusal();
  void Repeat(Candidate candidate, Duration pause, Time now);
  // Like Repeat, but also if the plan does not repeat.
  void AskAgain(Candidate candidate, Duration pause, Time now);
  void AddProblem(Problem problem);
  void NoteError(const Reply& reply);

  // The following functions need a router, and are defined in attempts_routing.cc.
  void FollowRouter(Time now);
  // Returns whether another attempt may start now. Always sets `next_turn_` to the time at which
  // the call should consider a further attempt.
  bool TakeRoutedTurn(Time now);
  Duration FifthOfTimeout() const;
  Time OverdueAt(const Asked& asked) const;
  void NoteReply(const Asked& asked, const protocol::Reply& reply, Time now);
  void NoteFailure(const Asked& asked, Problem::Kind kind, Time now);
  // Returns true if `reply` denies access and the call should ask another endpoint before reporting
  // the denial.
  bool DoubtDenial(const Reply& reply, Time now);
  bool AsksWitnesses() const;
  bool GivesUpOn(size_t unreachable, Time now) const;
  void NoteEnd(Time now);
  void Blame(size_t endpoint, Time asked_at, Router::Failure failure, Time now);

  AttemptsPlan plan_;
  const Time begun_at_;
  std::vector<Candidate> candidates_;
  std::vector<Candidate> given_up_;    // have failed, and the plan does not repeat
  std::optional<Reply> held_refusal_;  // decides, unless an earlier attempt does
  std::vector<Asked> asked_;  // have neither answered nor failed; the one asked last is the last
  Time next_turn_;            // when the next endpoint is asked although others have not answered
  AttemptsResult result_;

  Router* const router_;  // null unless the plan is routed
  const CallKind kind_;
  // Whether the call takes `candidates_` from the router. Most calls succeed at their first
  // endpoint, so a call asks the router only when it needs a second attempt.
  bool follows_router_ = false;
  // An "access denied" reply. It becomes the call's result unless another endpoint gives a final
  // answer.
  std::optional<Reply> denial_;
  Time denied_at_;  // when access was first denied
  // Set if one endpoint refuses a write while another attempt of the same write may still be
  // applied. The refusal becomes the call's result if all other attempts turn out to have had no
  // effect.
  std::optional<Reply> refusal_;
  // The endpoints that returned an error, each with the start time of its first failed attempt.
  std::map<size_t, Time> suspects_;
  std::vector<size_t> to_renew_;
  bool has_blamed_ = false;
  bool is_revoked_ = false;  // access was denied for good, so no other endpoint is asked
  int errors_ = 0;
  Time paused_until_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ATTEMPTS_H_
