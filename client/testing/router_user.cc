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
T Take(std::istream& words) {
  T word{};
  words >> word;
  return word;
}

Duration TakeDuration(std::istream& words) { return Duration::Millis(Take<int64_t>(words)); }

ProbeAnswer TakeAnswer(std::istream& words) {
  using Health = ProbeAnswer::Health;
  const std::map<std::string, Health> healths = {{"ready", Health::kReady},
                                                 {"stale", Health::kStale},
                                                 {"unready", Health::kUnready},
                                                 {"silent", Health::kSilent}};
  ProbeAnswer answer{.health = healths.at(Take<std::string>(words))};
  const Duration round_trip = TakeDuration(words);
  if (answer.health != Health::kSilent) answer.round_trip = round_trip;
  if (const auto cluster = Take<std::string>(words); cluster != "-") {
    answer.cluster = ClusterId(static_cast<uint32_t>(std::stoul(cluster, nullptr, 16)));
  }
  for (std::string flag; words >> flag;) {
    answer.has_leader |= flag == "leader";
    answer.is_replica |= flag == "replica";
  }
  return answer;
}

protocol::ReplyBody BodyFor(const std::string& outcome) {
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

std::string Listed(const std::vector<size_t>& endpoints) {
  std::string text;
  for (const size_t endpoint : endpoints) ConcatTo(&text, " ", endpoint);
  return text;
}

class User {
 public:
  // Returns nullopt if the line cannot be carried out.
  std::optional<std::string> Answer(const std::string& line) {
    std::istringstream words(line);
    now_ = Time{} + TakeDuration(words);
    const auto verb = Take<std::string>(words);
    // If the previous command started an attempt, mark that attempt as sent now. Skip this if the
    // current command says that the attempt ended unsent.
    if (just_asked_ && !line.ends_with(Concat("ended ", *just_asked_, " unsent"))) {
      attempts_->OnSent(*std::exchange(just_asked_, std::nullopt));
    }
    if (verb == "new") {
      const bool is_nearest = Take<std::string>(words) == "nearest";
      random_ = 0;
      attempts_.reset();
      next_endpoint_ = Take<size_t>(words);
      router_.emplace(next_endpoint_, is_nearest, [this] { return random_; });
    }
    if (!router_) return std::nullopt;
    std::optional<std::string> result = verb == "new" ? "" : Ask(verb, words);
    if (!result && Tell(verb, words)) result = "";
    if (!result) return std::nullopt;
    return Concat(router_->home(), " ", NameOf(router_->reason()), *result);
  }

 private:
  // Handles the commands that return a result. Returns nullopt for any other command.
  std::optional<std::string> Ask(const std::string& verb, std::istream& words) {
    if (verb == "due") return Listed(router_->Due(now_));
    if (verb == "order") return Listed(router_->Order(now_));
    if (verb == "agreed") return Listed({router_->is_agreed()});
    if (verb == "needs_check") return Listed({router_->NeedsCheck(Take<size_t>(words), now_)});
    if (verb == "silent_after") return Concat(" ", router_->SilentAfter(now_).ToMillis());
    if (verb == "verdict") return " " + Verdict();
    if (verb == "next") {
      const std::optional<size_t> next = attempts_ ? attempts_->Next(now_) : std::nullopt;
      if (next) just_asked_ = next;
      return next ? Listed({*next}) : "";
    }
    if (verb == "add") {
      router_->Add(next_endpoint_, Take<size_t>(words), now_);
      return Listed({next_endpoint_++});
    }
    if (verb != "probed") return std::nullopt;
    const auto at = Take<size_t>(words);
    return Listed(router_->Probed(at, TakeAnswer(words), now_));
  }

  bool Tell(const std::string& verb, std::istream& words) {
    if (verb == "settle") {
      router_->Settle(now_);
    } else if (verb == "agree") {
      router_->Agree();
    } else if (verb == "wrote") {
      router_->Wrote(now_);
    } else if (verb == "new_token") {
      router_->ForgetAccess();
    } else if (verb == "random") {
      random_ = Take<double>(words) / 100;
    } else if (verb == "call") {
      is_write_ = Take<std::string>(words) == "write";
      BeginCall(TakeDuration(words));
    } else {
      return TellOf(Take<size_t>(words), verb, words);
    }
    return true;
  }

  bool TellOf(size_t at, const std::string& verb, std::istream& words) {
    if (verb == "remove") {
      router_->Remove(at, now_);
    } else if (verb == "rescued") {
      router_->Rescued(at, now_);
    } else if (verb == "stale") {
      router_->FoundStale(at, now_);
    } else if (verb == "checked") {
      router_->Checked(at, TakeAnswer(words), now_);
    } else if (verb == "ended") {
      End(at, Take<std::string>(words));
    } else if (verb == "failed") {
      const std::map<std::string, Router::Failure> failures = {{"broken", Router::Failure::kBroken},
                                                               {"slow", Router::Failure::kSlow},
                                                               {"error", Router::Failure::kError}};
      const Router::Failure failure = failures.at(Take<std::string>(words));
      router_->Failed(at, Time{} + TakeDuration(words), failure, now_);
    } else if (verb == "read") {
      const Duration took = TakeDuration(words);
      const Duration waited = TakeDuration(words);
      router_->Sampled(at, took, waited, Take<std::string>(words) == "forwarded", now_);
    } else {
      return false;
    }
    return true;
  }

  void BeginCall(Duration timeout) {
    attempts_.emplace(AttemptsPlan{.endpoints = {router_->home()},
                                   .deadline = now_ + timeout,
                                   .attempt_timeout = timeout / 5,
                                   .repeat = true,
                                   .is_write = is_write_,
                                   .is_routed = true},
                      now_, &*router_, is_write_ ? CallKind::kWrite : CallKind::kRead);
  }

  void End(size_t at, const std::string& outcome) {
    if (std::exchange(just_asked_, std::nullopt)) {
      return attempts_->OnFailure({at, Problem::Kind::kUnreachable, ""}, now_);
    }
    if (outcome == "cut") return attempts_->OnFailure({at, Problem::Kind::kDisconnected, ""}, now_);
    attempts_->OnReply({at, {}, {.body = BodyFor(outcome)}}, now_);
  }

  std::string Verdict() {
    if (!attempts_->IsOver(now_)) return "open";
    const AttemptsResult result = attempts_->Finish(now_, /*cancelled=*/false);
    attempts_.reset();
    if (result.decided) return IsError(result.reply->typed) ? "refused" : "served";
    if (is_write_ && result.uncertain) return "unknown";
    return result.reply && IsLackOfOneNode(result.reply->typed) ? "lacks" : "unavailable";
  }

  Time now_;
  double random_ = 0;
  size_t next_endpoint_ = 0;
  std::optional<Router> router_;
  std::optional<Attempts> attempts_;
  bool is_write_ = false;
  std::optional<size_t> just_asked_;
};

}  // namespace
}  // namespace tidemark::client

int main() {
  tidemark::client::User user;
  for (std::string line; std::getline(std::cin, line);) {
    const std::optional<std::string> answer = user.Answer(line);
    if (!answer) {
      std::cerr << "cannot do this: " << line << '\n';
      return 2;
    }
    std::cout << *answer << '\n' << std::flush;
  }
}
