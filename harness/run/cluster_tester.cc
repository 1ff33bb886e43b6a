#include "harness/run/cluster_tester.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/run/dropped_requests.h"
#include "harness/run/nemesis.h"
#include "harness/run/node_stderr.h"
#include "harness/workload/read_back.h"

namespace tidemark::run {
namespace {

using json::Json;

// Even-numbered clients normally send plain requests. Odd-numbered ones send session tokens, if the
// node supports them.
constexpr size_t kPlainClient = 0;
constexpr size_t kTokenClient = 1;

std::string WhatCameOf(const Call& call) {
  return Concat("\n  to ", call.node, ":   ", call.request.Spaced(), "\n  answer:  ",
                call.reply
                    ? OneLine(call.reply->Spaced(), 300)
                    : "none. Does the node flush its output, and repeat msg_id as in_reply_to?");
}

}  // namespace

Schedule::Schedule(const Options& options, Workload workload, const Place& place, Dialect* dialect,
                   StatusLine* status)
    : options_(options),
      scratch_(place.scratch),
      dialect_(*dialect),
      status_(*status),
      bed_(options, place),
      trial_(workload, &bed_),
      pool_(&trial_, options, *dialect),
      probes_(&trial_, pool_.ModelWrite()) {
  trial_.on_progress = [this] {
    status_.Update(
        Concat(trial_.clients().calls().size(), " requests, ", trial_.served(), " served"));
  };
}

Schedule::~Schedule() = default;

bool Schedule::Begin(const std::string& step) {
  trial_.Judge();
  if (!trial_.over()) status_.Begin(step);
  return !trial_.over();
}

bool Schedule::Launch() {
  for (const std::string& name : bed_.names()) bed_.Launch(name);
  const bool ready = AwaitInits();
  init_time_ = bed_.Now() - Time();
  return ready;
}

bool Schedule::AwaitInits() {
  return trial_.Until([this] { return !bed_.AwaitsInit(); }, options_.init_limit * 2);
}

// --- Feature discovery ---

ProbeStage Schedule::Survey() {
  Begin(Concat("starting ", options_.nodes, options_.nodes == 1 ? " node" : " nodes",
               ", without faults"));
  if (!Launch()) return ProbeStage::kNotStarted;
  if (const ProbeStage reached = SurveyWrites(); reached != ProbeStage::kTested) return reached;
  if (const ProbeStage reached = IsRyw() ? SurveyRywReads() : SurveyLinKv();
      reached != ProbeStage::kTested)
    return reached;
  ReadMissingKey();
  probes_.AwaitLeader(bed_.names(), options_.ElectionLimit());
  pool_.SendRandomRequests(pool_.timeout(), 60, nullptr);
  if (dialect_.strings) WriteAndRead(Json::String(""));
  trial_.Judge();
  if (trial_.over()) return ProbeStage::kTested;
  if (dialect_.strings && !dialect_.stores_numbers.has_value()) {
    dialect_.stores_numbers = StoresNumbers();
    if (dialect_.stores_numbers == false) return ProbeStage::kNoNumbers;
  }
  if (!dialect_.strings || dialect_.stores_numbers == true) {
    WriteAndRead(Json::Number(int64_t{0}));
  } else {
    trial_.Note("The node seems to store only strings, so the value 0 was not tested.");
  }
  return ProbeStage::kTested;
}

ProbeStage Schedule::SurveyWrites() {
  const Duration limit = std::max(options_.init_limit, options_.ElectionLimit());
  // A node that remembers the clients of an earlier run must not take this write for a duplicate,
  // because its key later shows whether clusters share files.
  const Call& first =
      pool_.WriteSomewhere(pool_.Add(trial_.clients().Named(bed_.NewStranger())), limit);
  if (!first.ok) {
    bed_.Fail(Concat("No node acknowledged a write.\nThe last attempt:", WhatCameOf(first)));
    return ProbeStage::kNoWrite;
  }
  const Call& second = pool_.WriteSomewhere(kPlainClient, limit * 2);
  if (trial_.over()) return ProbeStage::kNoWrite;  // not kBadToken: no token was sent yet
  if (!second.ok) {
    bed_.Fail(Concat("One write was acknowledged, but no second one.\nThe last attempt:",
                     WhatCameOf(second)));
    return ProbeStage::kStalled;
  }
  pool_.AllowFor(second.ended - second.invoked);
  if (!IsRyw()) return ProbeStage::kTested;

  const bool has_index = first.Integer("commit_index").has_value();
  const bool optional = has_index && !dialect_.has_tokens;
  dialect_.has_tokens = dialect_.try_tokens && HasTokens(optional ? pool_.timeout() * 4 : limit);
  if (dialect_.try_tokens && !bed_.trouble().empty()) return ProbeStage::kBadToken;
  if (!has_index && !dialect_.has_tokens) {
    bed_.Fail(Concat("A write_ok needs an integer as its commit_index.", WhatCameOf(first)));
    return ProbeStage::kNotOffered;
  }
  // A node run with --stock-replies returns a log index only to requests with a session token. For
  // such a node, give every client a token.
  for (size_t who = 0; dialect_.has_tokens && who < ClientPool::kSize; ++who) {
    if (!pool_[who].token && (who % 2 == 1 || !has_index)) pool_[who].token = Json::Object();
  }
  trial_.Note(dialect_.has_tokens
                  ? "Session tokens and monotonic reads were tested too."
                  : "The node offers no session tokens, so monotonic reads were not demanded.");
  if (!dialect_.try_tokens) {
    trial_.Note(
        "The node crashed or misbehaved during a request with `session`, so no more were sent.");
  }
  return ProbeStage::kTested;
}

// Checks that ryw_read can read the newest write without any further write.
ProbeStage Schedule::SurveyRywReads() {
  const Duration limit = std::max(options_.init_limit, pool_.timeout() * 4);
  const auto write = [&](size_t who) {
    return !trial_.over() && pool_.WriteSomewhere(who, limit).ok;
  };
  bool serves_reads = false;
  // Read twice, to catch a follower that answers a read only when a new log entry arrives. The
  // preceding write can trigger the first reply, but not the second.
  const auto read_twice = [&](Duration patience) {
    const Call& first = pool_.ReadSomewhere(kPlainClient, patience);
    serves_reads |= first.ok;
    return first.ok && !trial_.over() ? &pool_.ReadSomewhere(kPlainClient, patience) : &first;
  };
  write(kPlainClient);
  const Call* read = read_twice(std::min(limit, options_.ElectionLimit()));
  // If the read failed, write again and retry: a newly elected leader may need a write to learn
  // what is committed.
  if (!read->ok && write(kPlainClient)) read = read_twice(limit);
  if (read->ok || trial_.violated()) return ProbeStage::kTested;

  if (write(kTokenClient) && pool_.ReadSomewhere(kPlainClient, pool_.timeout() * 4).ok) {
    bed_.Fail(Concat(
        "No node served a ryw_read of the newest write until another write followed.\n"
        "The last attempt before that write:",
        WhatCameOf(*read),
        "\nA node can serve a read once its applied index equals last_write_index. Look for > "
        "in place of >=, or for a commit_index that is too high."));
    return ProbeStage::kStalled;
  }
  bed_.Fail(Concat("No node served a ", serves_reads ? "further " : "",
                   "ryw_read.\nThe last attempt:", WhatCameOf(*read)));
  return serves_reads ? ProbeStage::kStalled : ProbeStage::kNotOffered;
}

ProbeStage Schedule::SurveyLinKv() {
  // A node need not know the requests of lin-kv, and may ignore them.
  const bool optional = options_.workloads.empty();
  const Duration limit = std::max(options_.init_limit, pool_.timeout() * 4);
  // For an optional workload, retry once, because the first attempt may coincide with an election.
  const auto twice = [&](const auto& attempt) {
    const Call* const first = attempt();
    return first->served || !optional || !pool_.WriteSomewhere(kPlainClient, limit).ok ? first
                                                                                       : attempt();
  };
  const Call* const read = twice(
      [&] { return &pool_.ReadSomewhere(kPlainClient, optional ? pool_.timeout() * 4 : limit); });
  if (!read->ok) {
    bed_.Fail(Concat("No node served a read.\nThe last attempt:", WhatCameOf(*read)));
    return ProbeStage::kNotOffered;
  }
  if (!optional) return ProbeStage::kTested;
  // Require cas too: without it the node is not a lin-kv store, and its `read` may promise less.
  const Call* const cas = twice([&] {
    const Call& call = pool_.Cas(kPlainClient, pool_.writer(), pool_.NewValue(), pool_.NewValue());
    trial_.Await(call);
    return &call;
  });
  if (cas->served) return ProbeStage::kTested;
  bed_.Fail(Concat("No node served a cas.", WhatCameOf(*cas)));
  return ProbeStage::kNotOffered;
}

// Tests how the nodes answer a read of a missing key. This catches a crash on such a read before
// LookFor can mistake it for a sign that clusters share files.
void Schedule::ReadMissingKey() {
  if (trial_.over()) return;
  const Json key = pool_.NewKey();
  std::vector<const Call*> reads;
  for (const std::string& node : bed_.names()) {
    reads.push_back(&trial_.clients().Ask(trial_.clients().Add(), node,
                                          {ReadOf(trial_.workload()), key}, pool_.timeout() * 4));
  }
  const auto ended = [&] { return std::ranges::none_of(reads, &Call::open); };
  const auto served = [&] { return std::ranges::any_of(reads, &Call::ok); };
  trial_.Until(ended, pool_.timeout());
  trial_.Until([&] { return ended() || served(); }, workload::kNoTimeout);
  dialect_.serves_missing_keys = served();
  if (!bed_.trouble().empty()) {
    occasion_ = Concat("\nThe last request was a ", IsRyw() ? "ryw_read" : "read",
                       " of a key that nobody has written. Answer that with error 20.");
  }
}

bool Schedule::HasTokens(Duration limit) {
  Client& client = pool_[kTokenClient];
  client.token = Json::Object();
  const Call& write = pool_.WriteSomewhere(kTokenClient, limit);
  if (write.Integer("commit_index") && client.token != Json::Object()) return true;
  client.token.reset();
  return false;
}

size_t Schedule::AddPlainClient() {
  const size_t who = pool_.Add(trial_.clients().Add());
  if (pool_[kPlainClient].token) pool_[who].token = Json::Object();
  return who;
}

// A node whose values are typed as strings may refuse a number, convert it, or crash.
bool Schedule::StoresNumbers() {
  const size_t who = AddPlainClient();
  const Duration limit = pool_.timeout() * 4;
  const Json number = Json::Number(int64_t{7});
  if (!pool_.WriteSomewhere(who, limit, number).ok || trial_.over()) return false;
  const Call& read = pool_.ReadSomewhere(who, limit);
  return read.found && read.reply && *read.reply->Find("value") == number && !trial_.over();
}

// Tests a value that many languages treat as false, so that a node may mistake it for a missing
// key.
void Schedule::WriteAndRead(const Json& falsy) {
  trial_.Judge();
  if (trial_.over()) return;
  const size_t who = AddPlainClient();
  const Duration limit = pool_.timeout() * 4;
  if (pool_.WriteSomewhere(who, limit, falsy).ok) {
    for (const std::string& node : bed_.names()) {
      if (!trial_.over()) trial_.Await(pool_.Read(who, who, node, pool_.timeout()));
    }
    if (!IsRyw() && !trial_.over()) trial_.Await(pool_.Cas(who, pool_.writer(), falsy, falsy));
  } else {
    trial_.Note(
        Concat("No write of ", falsy.Spaced(), " was acknowledged, so that value was not tested."));
  }
  if (!bed_.trouble().empty())
    occasion_ = Concat("\nThe last requests wrote and read the value ", falsy.Spaced(), ".");
}

Schedule::Found Schedule::LookFor(const Json& key) {
  if (!Launch()) return Found::kNotStarted;
  const size_t who = pool_.Add(trial_.clients().Named(bed_.NewStranger()));
  Client& client = pool_[who];
  if (IsRyw() && dialect_.has_tokens) client.token = Json::Object();
  for (int attempt = 0; attempt < 3 && pool_.WriteSomewhere(who, options_.RecoveryLimit()).ok;
       ++attempt) {
    const Call& read = trial_.clients().Ask(&client, pool_.writer(),
                                            {ReadOf(trial_.workload()), key}, pool_.timeout() * 4);
    if (trial_.Await(read)) return read.found ? Found::kYes : Found::kNo;
    // These nodes fail reads of missing keys, so a failed read means that the key is absent.
    if (!dialect_.serves_missing_keys) return Found::kNo;
  }
  return Found::kNoAnswer;
}

void Schedule::CheckSilence() {
  if (!Begin("looking for requests that get no answer")) return;
  SilenceCheck silence(options_, &trial_, &pool_, &probes_);
  if (IsRyw() && options_.nodes >= 3 && options_.faults.contains(FaultKind::kLag))
    dropped_read_ = silence.FindDroppedRead();
  if (!dropped_read_.empty()) return;
  for (std::string& text : silence.FindIgnoredRequests())
    warnings_.push_back({transcript::WarningKind::kIgnoredRequest, std::move(text)});
}

// --- Random faults ---

void Schedule::RandomFaults(bool must_recover) {
  using Kind = workload::ReadBackResult::Kind;
  if (!Begin(options_.faults.empty() ? "random requests" : "random requests and faults")) return;
  if (!options_.faults.empty()) trial_.clients().set_leader("");
  Nemesis nemesis(options_, &bed_);
  pool_.SendRandomRequests(options_.time_limit, SIZE_MAX, &nemesis);
  if (!Begin("reading all keys back")) return;
  nemesis.EndAll();
  if (!AwaitInits()) return;
  const workload::ReadBackResult read = ReadBack(
      &trial_, &probes_, bed_.names(),
      must_recover ? options_.RecoveryLimit() : options_.ElectionLimit(), options_.RecoveryLimit());
  if (trial_.over()) return;
  if (read.kind == Kind::kNoLeader && !must_recover) {
    return trial_.Note(
        "The nodes did not serve again after the random faults. Do they resend lost messages?");
  }
  if (read.kind != Kind::kRead) {
    return bed_.Fail(
        Concat("No answer was wrong, but too few requests were served to tell.\nAfter the random "
               "requests, ",
               read.why, "."));
  }
}

void Schedule::GoOnUntilServed(size_t count) {
  const Time end = bed_.Now() + options_.init_limit;
  while (trial_.served() < count && bed_.Now() < end && !trial_.over()) {
    pool_.SendRandomRequests(pool_.timeout() * 2, 100, nullptr);
  }
}

Outcome Schedule::Finish() {
  bed_.world().End();
  if (!bed_.services_used().empty()) {
    trial_.Note(
        Concat("The nodes used ", absl::StrJoin(bed_.services_used(), ", "),
               ". No service is ever stale here, but under Maelstrom seq-kv and lww-kv may be."));
  }
  Outcome outcome = {.result = trial_.Finish(),
                     .trouble = bed_.trouble().empty() ? dropped_read_ : bed_.trouble() + occasion_,
                     .scratch = scratch_,
                     .warnings = warnings_};
  outcome.exception = UncaughtException(outcome);
  return outcome;
}

}  // namespace tidemark::run
