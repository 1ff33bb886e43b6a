// Lets clients/testing/router_world.py drive a Router and a call's Attempts through stdin and
// stdout. The commands are described in router_world.py.
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "client/attempts.h"
#include "client/reply.h"
#include "client/routing/router.h"
#include "common/base/concat.h"

namespace tidemark::client {
namespace {

template <typename T>
T ReadWord(std::istream& args) {
  T word{};
  args >> word;
  return word;
}

Duration ReadDuration(std::istream& args) { return Duration::Millis(ReadWord<int64_t>(args)); }

ProbeResult ReadProbeResult(std::istream& args) {
  using Health = ProbeResult::Health;
  const std::map<std::string, Health> health_by_name = {{"ready", Health::kReady},
                                                        {"stale", Health::kStale},
                                                        {"unready", Health::kUnready},
                                                        {"silent", Health::kSilent}};
  ProbeResult result{.health = health_by_name.at(ReadWord<std::string>(args))};
  const Duration round_trip = ReadDuration(args);
  if (result.health != Health::kSilent) result.round_trip = round_trip;
  if (const auto cluster = ReadWord<std::string>(args); cluster != "-") {
    result.cluster = ClusterId(static_cast<uint32_t>(std::stoul(cluster, nullptr, 16)));
  }
  for (std::string flag; args >> flag;) {
    result.has_leader |= flag == "leader";
    result.is_replica |= flag == "replica";
  }
  return result;
}

protocol::ReplyBody ReplyBodyFor(const std::string& outcome) {
  using protocol::Error;
  using protocol::ErrorCode;
  using protocol::Reason;
  const std::map<std::string, protocol::ReplyBody> bodies = {
      {"served", protocol::WriteOk{}},
      {"busy", Error{.code = ErrorCode::kUnavailable}},
      {"unsent", Error{.code = ErrorCode::kUnavailable}},  // the attempt had no effect
      {"unknown", Error{.code = ErrorCode::kIndefinite}},
      {"lacks", Error{.code = ErrorCode::kUnavailable, .reason = Reason::kCompacted}},
      {"denied", Error{.code = ErrorCode::kNotSupported, .reason = Reason::kAccessDenied}},
      {"outside", Error{.code = ErrorCode::kNotSupported,
                        .text = "the key is outside the prefixes that the access token may read",
                        .reason = Reason::kAccessDenied}},
      {"refused", Error{.code = ErrorCode::kMalformed}}};
  return bodies.at(outcome);
}

std::string FormatEndpoints(const std::vector<size_t>& endpoints) {
  std::string text;
  for (const size_t endpoint : endpoints) ConcatTo(&text, " ", endpoint);
  return text;
}

class RouterDriver {
 public:
  // Returns nullopt if the line cannot be carried out.
  std::optional<std::string> ExecuteLine(const std::string& line) {
    std::istringstream args(line);
    now_ = Time{} + ReadDuration(args);
    const auto verb = ReadWord<std::string>(args);
    // If the previous command started an attempt, mark that attempt as sent now. Skip this if the
    // current command says that the attempt ended unsent.
    if (unsent_attempt_endpoint_ &&
        !line.ends_with(Concat("ended ", *unsent_attempt_endpoint_, " unsent"))) {
      attempts_->OnSent(*std::exchange(unsent_attempt_endpoint_, std::nullopt));
    }
    if (verb == "new") {
      const bool prefers_nearest = ReadWord<std::string>(args) == "nearest";
      next_random_ = 0;
      attempts_.reset();
      next_endpoint_id_ = ReadWord<size_t>(args);
      router_.emplace(next_endpoint_id_, prefers_nearest, [this] { return next_random_; });
    }
    if (!router_) return std::nullopt;
    std::optional<std::string> result = verb == "new" ? "" : RunQuery(verb, args);
    if (!result && ApplyCommand(verb, args)) result = "";
    if (!result) return std::nullopt;
    return Concat(router_->current_endpoint(), " ", NameOf(router_->switch_reason()), *result);
  }

 private:
  // Handles the commands that return a result. Returns nullopt for any other command.
  std::optional<std::string> RunQuery(const std::string& verb, std::istream& args) {
    if (verb == "due") return FormatEndpoints(router_->TakeDueProbes(now_));
    if (verb == "order") return FormatEndpoints(router_->RankEndpoints(now_));
    if (verb == "agreed") return FormatEndpoints({router_->is_cluster_committed()});
    if (verb == "needs_check") {
      return FormatEndpoints({router_->NeedsClusterCheck(ReadWord<size_t>(args), now_)});
    }
    if (verb == "silent_after") return Concat(" ", router_->ProbeTimeout(now_).ToMillis());
    if (verb == "verdict") return " " + TakeCallOutcome();
    if (verb == "next") {
      const std::optional<size_t> next_endpoint =
          attempts_ ? attempts_->TakeNextEndpoint(now_) : std::nullopt;
      if (next_endpoint) unsent_attempt_endpoint_ = next_endpoint;
      return next_endpoint ? FormatEndpoints({*next_endpoint}) : "";
    }
    if (verb == "add") {
      router_->AddEndpoint(next_endpoint_id_, ReadWord<size_t>(args), now_);
      return FormatEndpoints({next_endpoint_id_++});
    }
    if (verb != "probed") return std::nullopt;
    const auto endpoint_id = ReadWord<size_t>(args);
    return FormatEndpoints(router_->OnProbeResult(endpoint_id, ReadProbeResult(args), now_));
  }

  bool ApplyCommand(const std::string& verb, std::istream& args) {
    if (verb == "settle") {
      router_->ChooseInitialEndpoint(now_);
    } else if (verb == "agree") {
      router_->CommitToCluster();
    } else if (verb == "wrote") {
      router_->OnWriteFinished(now_);
    } else if (verb == "new_token") {
      router_->ResetAccessRecords();
    } else if (verb == "random") {
      next_random_ = ReadWord<double>(args) / 100;
    } else if (verb == "call") {
      is_write_ = ReadWord<std::string>(args) == "write";
      BeginCall(ReadDuration(args));
    } else {
      return RunEndpointCommand(ReadWord<size_t>(args), verb, args);
    }
    return true;
  }

  bool RunEndpointCommand(size_t endpoint_id, const std::string& verb, std::istream& args) {
    if (verb == "remove") {
      router_->RemoveEndpoint(endpoint_id, now_);
    } else if (verb == "rescued") {
      router_->OnCallRescued(endpoint_id, now_);
    } else if (verb == "stale") {
      router_->OnStaleReply(endpoint_id, now_);
    } else if (verb == "checked") {
      router_->OnClusterChecked(endpoint_id, ReadProbeResult(args), now_);
    } else if (verb == "ended") {
      EndAttempt(endpoint_id, ReadWord<std::string>(args));
    } else if (verb == "failed") {
      const std::map<std::string, Router::FailureKind> failures = {
          {"broken", Router::FailureKind::kBroken},
          {"slow", Router::FailureKind::kSlow},
          {"error", Router::FailureKind::kError}};
      const Router::FailureKind failure = failures.at(ReadWord<std::string>(args));
      router_->OnAttemptFailed(endpoint_id, Time{} + ReadDuration(args), failure, now_);
    } else if (verb == "read") {
      const Duration latency = ReadDuration(args);
      const Duration catch_up_wait = ReadDuration(args);
      router_->OnReadSampled(endpoint_id, latency, catch_up_wait,
                             ReadWord<std::string>(args) == "forwarded", now_);
    } else {
      return false;
    }
    return true;
  }

  void BeginCall(Duration timeout) {
    attempts_.emplace(AttemptsPlan{.endpoints = {router_->current_endpoint()},
                                   .deadline = now_ + timeout,
                                   .attempt_timeout = timeout / 5,
                                   .should_retry = true,
                                   .is_write = is_write_,
                                   .is_routed = true},
                      now_, &*router_, is_write_ ? CallKind::kWrite : CallKind::kRead);
  }

  void EndAttempt(size_t endpoint_id, const std::string& outcome) {
    if (std::exchange(unsent_attempt_endpoint_, std::nullopt)) {
      return attempts_->OnFailure({endpoint_id, EndpointProblem::Kind::kUnreachable, ""}, now_);
    }
    if (outcome == "cut") {
      return attempts_->OnFailure({endpoint_id, EndpointProblem::Kind::kDisconnected, ""}, now_);
    }
    attempts_->OnReply({endpoint_id, {}, {.body = ReplyBodyFor(outcome)}}, now_);
  }

  std::string TakeCallOutcome() {
    if (!attempts_->IsFinished(now_)) return "open";
    const AttemptsResult result = attempts_->Finish(now_, /*was_cancelled=*/false);
    attempts_.reset();
    if (result.has_final_reply) return IsError(result.reply->decoded) ? "refused" : "served";
    if (is_write_ && result.is_outcome_uncertain) return "unknown";
    return result.reply && IsDataMissingOnNode(result.reply->decoded) ? "lacks" : "unavailable";
  }

  Time now_;
  double next_random_ = 0;
  size_t next_endpoint_id_ = 0;
  std::optional<Router> router_;
  std::optional<Attempts> attempts_;
  bool is_write_ = false;
  std::optional<size_t> unsent_attempt_endpoint_;
};

}  // namespace
}  // namespace tidemark::client

int main() {
  tidemark::client::RouterDriver driver;
  for (std::string line; std::getline(std::cin, line);) {
    const std::optional<std::string> answer = driver.ExecuteLine(line);
    if (!answer) {
      std::cerr << "cannot do this: " << line << '\n';
      return 2;
    }
    std::cout << *answer << '\n' << std::flush;
  }
}
