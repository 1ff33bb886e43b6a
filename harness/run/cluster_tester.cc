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
constexpr size_t kDefaultClient = 0;
constexpr size_t kTokenClient = 1;

std::string FormatRequestAndReply(const Call& call) {
  return Concat("\n  to ", call.node, ":   ", call.request.ToMessageText(), "\n  answer:  ",
                call.reply
                    ? OneLine(call.reply->ToMessageText(), 300)
                    : "none. Does the node flush its output, and repeat msg_id as in_reply_to?");
}

}  // namespace

ClusterTester::ClusterTester(const RunOptions& options, Workload workload,
                             const ClusterFolders& folders, NodeFeatures* features,
                             StatusLine* status_line)
    : options_(options),
      scratch_dir_(folders.scratch_dir),
      features_(*features),
      status_line_(*status_line),
      testbed_(options, folders),
      trial_(workload, &testbed_),
      pool_(&trial_, options, *features),
      probes_(&trial_, pool_.MakeWriteTemplate()) {
  trial_.on_progress = [this] {
    status_line_.ShowProgress(
        Concat(trial_.clients().calls().size(), " requests, ", trial_.served_count(), " served"));
  };
}

ClusterTester::~ClusterTester() = default;

bool ClusterTester::TryBeginStep(const std::string& step) {
  trial_.MaybeCheckHistory();
  if (!trial_.is_over()) status_line_.BeginStep(step);
  return !trial_.is_over();
}

bool ClusterTester::LaunchNodes() {
  for (const std::string& name : testbed_.node_names()) testbed_.LaunchNode(name);
  const bool are_nodes_ready = AwaitInits();
  init_time_ = testbed_.Now() - Time();
  return are_nodes_ready;
}

bool ClusterTester::AwaitInits() {
  return trial_.RunUntil([this] { return !testbed_.AwaitsInit(); }, options_.init_timeout * 2);
}

// --- Feature discovery ---

FeatureCheckResult ClusterTester::CheckFeatures() {
  TryBeginStep(Concat("starting ", options_.node_count,
                      options_.node_count == 1 ? " node" : " nodes", ", without faults"));
  if (!LaunchNodes()) return FeatureCheckResult::kNotStarted;
  if (const FeatureCheckResult feature_result = CheckWrites();
      feature_result != FeatureCheckResult::kSupported) {
    return feature_result;
  }
  if (const FeatureCheckResult feature_result = IsRyw() ? CheckRywReads() : CheckLinKv();
      feature_result != FeatureCheckResult::kSupported) {
    return feature_result;
  }
  ReadMissingKey();
  probes_.AwaitLeader(testbed_.node_names(), options_.ElectionTimeout());
  pool_.SendRandomRequests(pool_.timeout(), 60, nullptr);
  if (features_.uses_strings) TestFalsyValue(Json::String(""));
  trial_.MaybeCheckHistory();
  if (trial_.is_over()) return FeatureCheckResult::kSupported;
  if (features_.uses_strings && !features_.stores_numbers.has_value()) {
    features_.stores_numbers = ProbeNumberSupport();
    if (features_.stores_numbers == false) return FeatureCheckResult::kNumbersUnsupported;
  }
  if (!features_.uses_strings || features_.stores_numbers == true) {
    TestFalsyValue(Json::Number(int64_t{0}));
  } else {
    trial_.AddNote("The node seems to store only strings, so the value 0 was not tested.");
  }
  return FeatureCheckResult::kSupported;
}

FeatureCheckResult ClusterTester::CheckWrites() {
  const Duration time_limit = std::max(options_.init_timeout, options_.ElectionTimeout());
  // A node that remembers the clients of an earlier run must not take this write for a duplicate,
  // because its key later shows whether clusters share files.
  const Call& first_write = pool_.WriteAtAnyNode(
      pool_.AddClient(trial_.clients().GetOrCreate(testbed_.NewRandomClientName())), time_limit);
  if (!first_write.succeeded) {
    testbed_.SetSetupError(Concat("No node acknowledged a write.\nThe last attempt:",
                                  FormatRequestAndReply(first_write)));
    return FeatureCheckResult::kNoWrite;
  }
  const Call& second_write = pool_.WriteAtAnyNode(kDefaultClient, time_limit * 2);
  if (trial_.is_over()) {
    return FeatureCheckResult::kNoWrite;  // not kBadToken: no token was sent yet
  }
  if (!second_write.succeeded) {
    testbed_.SetSetupError(
        Concat("One write was acknowledged, but no second one.\nThe last attempt:",
               FormatRequestAndReply(second_write)));
    return FeatureCheckResult::kStalled;
  }
  pool_.ExtendTimeoutFor(second_write.ended_at - second_write.invoked_at);
  if (!IsRyw()) return FeatureCheckResult::kSupported;

  const bool has_index = first_write.ReplyInteger("commit_index").has_value();
  const bool is_optional = has_index && !features_.has_tokens;
  features_.has_tokens = features_.should_try_tokens &&
                         ProbeTokenSupport(is_optional ? pool_.timeout() * 4 : time_limit);
  if (features_.should_try_tokens && !testbed_.setup_error().empty()) {
    return FeatureCheckResult::kBadToken;
  }
  if (!has_index && !features_.has_tokens) {
    testbed_.SetSetupError(Concat("A write_ok needs an integer as its commit_index.",
                                  FormatRequestAndReply(first_write)));
    return FeatureCheckResult::kFeatureMissing;
  }
  // A node run with --stock-replies returns a log index only to requests with a session token. For
  // such a node, give every client a token.
  for (size_t client_index = 0;
       features_.has_tokens && client_index < ClientPool::kRandomClientCount; ++client_index) {
    if (!pool_[client_index].session_token && (client_index % 2 == 1 || !has_index)) {
      pool_[client_index].session_token = Json::Object();
    }
  }
  trial_.AddNote(features_.has_tokens
                     ? "Session tokens and monotonic reads were tested too."
                     : "The node offers no session tokens, so monotonic reads were not demanded.");
  if (!features_.should_try_tokens) {
    trial_.AddNote(
        "The node crashed or misbehaved during a request with `session`, so no more were sent.");
  }
  return FeatureCheckResult::kSupported;
}

// Checks that ryw_read can read the newest write without any further write.
FeatureCheckResult ClusterTester::CheckRywReads() {
  const Duration time_limit = std::max(options_.init_timeout, pool_.timeout() * 4);
  const auto try_write = [&](size_t client_index) {
    return !trial_.is_over() && pool_.WriteAtAnyNode(client_index, time_limit).succeeded;
  };
  bool serves_reads = false;
  // Read twice, to catch a follower that answers a read only when a new log entry arrives. The
  // preceding write can trigger the first reply, but not the second.
  const auto read_twice = [&](Duration timeout) {
    const Call& first_read = pool_.ReadAtAnyNode(kDefaultClient, timeout);
    serves_reads |= first_read.succeeded;
    return first_read.succeeded && !trial_.is_over() ? &pool_.ReadAtAnyNode(kDefaultClient, timeout)
                                                     : &first_read;
  };
  try_write(kDefaultClient);
  const Call* read = read_twice(std::min(time_limit, options_.ElectionTimeout()));
  // If the read failed, write again and retry: a newly elected leader may need a write to learn
  // what is committed.
  if (!read->succeeded && try_write(kDefaultClient)) read = read_twice(time_limit);
  if (read->succeeded || trial_.has_violation()) return FeatureCheckResult::kSupported;

  if (try_write(kTokenClient) &&
      pool_.ReadAtAnyNode(kDefaultClient, pool_.timeout() * 4).succeeded) {
    testbed_.SetSetupError(Concat(
        "No node served a ryw_read of the newest write until another write followed.\n"
        "The last attempt before that write:",
        FormatRequestAndReply(*read),
        "\nA node can serve a read once its applied index equals last_write_index. Look for > "
        "in place of >=, or for a commit_index that is too high."));
    return FeatureCheckResult::kStalled;
  }
  testbed_.SetSetupError(Concat("No node served a ", serves_reads ? "further " : "",
                                "ryw_read.\nThe last attempt:", FormatRequestAndReply(*read)));
  return serves_reads ? FeatureCheckResult::kStalled : FeatureCheckResult::kFeatureMissing;
}

FeatureCheckResult ClusterTester::CheckLinKv() {
  // A node need not know the requests of lin-kv, and may ignore them.
  const bool is_optional = options_.workloads.empty();
  const Duration time_limit = std::max(options_.init_timeout, pool_.timeout() * 4);
  // For an optional workload, retry once, because the first attempt may coincide with an election.
  const auto try_twice = [&](const auto& attempt) {
    const Call* const first_attempt = attempt();
    return first_attempt->was_served || !is_optional ||
                   !pool_.WriteAtAnyNode(kDefaultClient, time_limit).succeeded
               ? first_attempt
               : attempt();
  };
  const Call* const read = try_twice([&] {
    return &pool_.ReadAtAnyNode(kDefaultClient, is_optional ? pool_.timeout() * 4 : time_limit);
  });
  if (!read->succeeded) {
    testbed_.SetSetupError(
        Concat("No node served a read.\nThe last attempt:", FormatRequestAndReply(*read)));
    return FeatureCheckResult::kFeatureMissing;
  }
  if (!is_optional) return FeatureCheckResult::kSupported;
  // Require cas too: without it the node is not a lin-kv store, and its `read` may promise less.
  const Call* const cas = try_twice([&] {
    const Call& call =
        pool_.SendCas(kDefaultClient, pool_.last_writer_node(), pool_.NewValue(), pool_.NewValue());
    trial_.AwaitCall(call);
    return &call;
  });
  if (cas->was_served) return FeatureCheckResult::kSupported;
  testbed_.SetSetupError(Concat("No node served a cas.", FormatRequestAndReply(*cas)));
  return FeatureCheckResult::kFeatureMissing;
}

// Tests how the nodes answer a read of a missing key. This catches a crash on such a read before
// LookUpEarlierKey can mistake it for a sign that clusters share files.
void ClusterTester::ReadMissingKey() {
  if (trial_.is_over()) return;
  const Json key = pool_.NewKey();
  std::vector<const Call*> reads;
  for (const std::string& node : testbed_.node_names()) {
    reads.push_back(&trial_.clients().SendRequest(trial_.clients().AddClient(), node,
                                                  {ReadFunctionOf(trial_.workload()), key},
                                                  pool_.timeout() * 4));
  }
  const auto all_ended = [&] { return std::ranges::none_of(reads, &Call::is_pending); };
  const auto any_served = [&] { return std::ranges::any_of(reads, &Call::succeeded); };
  trial_.RunUntil(all_ended, pool_.timeout());
  trial_.RunUntil([&] { return all_ended() || any_served(); }, workload::kNoTimeout);
  features_.serves_missing_keys = any_served();
  if (!testbed_.setup_error().empty()) {
    error_context_ = Concat("\nThe last request was a ", IsRyw() ? "ryw_read" : "read",
                            " of a key that nobody has written. Answer that with error 20.");
  }
}

bool ClusterTester::ProbeTokenSupport(Duration time_limit) {
  Client& client = pool_[kTokenClient];
  client.session_token = Json::Object();
  const Call& write = pool_.WriteAtAnyNode(kTokenClient, time_limit);
  if (write.ReplyInteger("commit_index") && client.session_token != Json::Object()) return true;
  client.session_token.reset();
  return false;
}

size_t ClusterTester::AddDefaultClient() {
  const size_t client_index = pool_.AddClient(trial_.clients().AddClient());
  if (pool_[kDefaultClient].session_token) pool_[client_index].session_token = Json::Object();
  return client_index;
}

// A node whose values are typed as strings may refuse a number, convert it, or crash.
bool ClusterTester::ProbeNumberSupport() {
  const size_t client_index = AddDefaultClient();
  const Duration time_limit = pool_.timeout() * 4;
  const Json number = Json::Number(int64_t{7});
  if (!pool_.WriteAtAnyNode(client_index, time_limit, number).succeeded || trial_.is_over()) {
    return false;
  }
  const Call& read = pool_.ReadAtAnyNode(client_index, time_limit);
  return read.found_value && read.reply && *read.reply->Find("value") == number &&
         !trial_.is_over();
}

// Tests a value that many languages treat as false, so that a node may mistake it for a missing
// key.
void ClusterTester::TestFalsyValue(const Json& falsy) {
  trial_.MaybeCheckHistory();
  if (trial_.is_over()) return;
  const size_t client_index = AddDefaultClient();
  const Duration time_limit = pool_.timeout() * 4;
  if (pool_.WriteAtAnyNode(client_index, time_limit, falsy).succeeded) {
    for (const std::string& node : testbed_.node_names()) {
      if (!trial_.is_over()) {
        trial_.AwaitCall(pool_.SendRead(client_index, client_index, node, pool_.timeout()));
      }
    }
    if (!IsRyw() && !trial_.is_over()) {
      trial_.AwaitCall(pool_.SendCas(client_index, pool_.last_writer_node(), falsy, falsy));
    }
  } else {
    trial_.AddNote(Concat("No write of ", falsy.ToMessageText(),
                          " was acknowledged, so that value was not tested."));
  }
  if (!testbed_.setup_error().empty()) {
    error_context_ =
        Concat("\nThe last requests wrote and read the value ", falsy.ToMessageText(), ".");
  }
}

ClusterTester::KeyLookup ClusterTester::LookUpEarlierKey(const Json& key) {
  if (!LaunchNodes()) return KeyLookup::kNotStarted;
  const size_t client_index =
      pool_.AddClient(trial_.clients().GetOrCreate(testbed_.NewRandomClientName()));
  Client& client = pool_[client_index];
  if (IsRyw() && features_.has_tokens) client.session_token = Json::Object();
  for (int attempt = 0;
       attempt < 3 && pool_.WriteAtAnyNode(client_index, options_.RecoveryTimeout()).succeeded;
       ++attempt) {
    const Call& read =
        trial_.clients().SendRequest(&client, pool_.last_writer_node(),
                                     {ReadFunctionOf(trial_.workload()), key}, pool_.timeout() * 4);
    if (trial_.AwaitCall(read)) return read.found_value ? KeyLookup::kPresent : KeyLookup::kAbsent;
    // These nodes fail reads of missing keys, so a failed read means that the key is absent.
    if (!features_.serves_missing_keys) return KeyLookup::kAbsent;
  }
  return KeyLookup::kNoAnswer;
}

void ClusterTester::CheckForDroppedRequests() {
  if (!TryBeginStep("looking for requests that get no answer")) return;
  DroppedRequestFinder finder(options_, &trial_, &pool_, &probes_);
  if (IsRyw() && options_.node_count >= 3 && options_.faults.contains(FaultKind::kLag)) {
    dropped_read_error_ = finder.FindDroppedRead();
  }
  if (!dropped_read_error_.empty()) return;
  for (std::string& text : finder.FindIgnoredRequests()) {
    warnings_.push_back({transcript::WarningKind::kIgnoredRequest, std::move(text)});
  }
}

// --- Random faults ---

void ClusterTester::RunRandomFaults(bool must_recover) {
  using Kind = workload::ReadBackResult::Kind;
  if (!TryBeginStep(options_.faults.empty() ? "random requests" : "random requests and faults")) {
    return;
  }
  if (!options_.faults.empty()) trial_.clients().set_leader("");
  Nemesis nemesis(options_, &testbed_);
  pool_.SendRandomRequests(options_.time_limit, SIZE_MAX, &nemesis);
  if (!TryBeginStep("reading all keys back")) return;
  nemesis.EndAllFaults();
  if (!AwaitInits()) return;
  const workload::ReadBackResult read_back =
      ReadBack(&trial_, &probes_, testbed_.node_names(),
               must_recover ? options_.RecoveryTimeout() : options_.ElectionTimeout(),
               options_.RecoveryTimeout());
  if (trial_.is_over()) return;
  if (read_back.kind == Kind::kNoLeader && !must_recover) {
    return trial_.AddNote(
        "The nodes did not serve again after the random faults. Do they resend lost messages?");
  }
  if (read_back.kind != Kind::kAllRead) {
    return testbed_.SetSetupError(
        Concat("No answer was wrong, but too few requests were served to tell.\nAfter the random "
               "requests, ",
               read_back.reason, "."));
  }
}

void ClusterTester::SendUntilServed(size_t count) {
  const Time deadline = testbed_.Now() + options_.init_timeout;
  while (trial_.served_count() < count && testbed_.Now() < deadline && !trial_.is_over()) {
    pool_.SendRandomRequests(pool_.timeout() * 2, 100, nullptr);
  }
}

ClusterOutcome ClusterTester::Finish() {
  testbed_.world().StopAll();
  if (!testbed_.services_used().empty()) {
    trial_.AddNote(
        Concat("The nodes used ", absl::StrJoin(testbed_.services_used(), ", "),
               ". No service is ever stale here, but under Maelstrom seq-kv and lww-kv may be."));
  }
  ClusterOutcome outcome = {.trial_result = trial_.Finish(),
                            .setup_error = testbed_.setup_error().empty()
                                               ? dropped_read_error_
                                               : testbed_.setup_error() + error_context_,
                            .scratch_dir = scratch_dir_,
                            .warnings = warnings_};
  outcome.uncaught_exception = FindUncaughtException(outcome);
  return outcome;
}

}  // namespace tidemark::run
