// The shell: reads, lists, counts, deletes and watches many keys.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "client/prefix_deletion.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/shell/shell.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using std::chrono::milliseconds;

void AddLine(const std::string& line, std::string* lines) {
  ConcatTo(lines, lines->empty() ? "" : "\n", line);
}

bool HasReader() { return std::ferror(stdout) == 0; }

// Whether the same request may succeed later.
bool IsPassing(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return ReasonOf(attempts) != "denied" && ReasonOf(attempts) != "too_old";
  const protocol::Error* const error = client::ErrorIn(attempts.reply->typed);
  return error != nullptr && (error->code == protocol::ErrorCode::kUnavailable ||
                              error->code == protocol::ErrorCode::kIndefinite);
}

bool RefusesAToken(const client::AttemptsResult& attempts) {
  const protocol::Error* const error =
      attempts.reply ? client::ErrorIn(attempts.reply->typed) : nullptr;
  return error != nullptr && (error->reason == protocol::Reason::kTokenLostHistory ||
                              error->reason == protocol::Reason::kTokenOtherCluster ||
                              error->reason == protocol::Reason::kTokenFromFuture);
}

}  // namespace

// The session takes in each page, so the next one is not older, whichever node serves it.
bool Shell::ForEachPage(client::Scan scan, bool counts, const PageHandler& handler,
                        ProgressBar* bar) {
  std::optional<size_t> answered;
  do {
    const uint64_t need = session_->index();
    client::Call call = PlannedRead(
        counts ? client::CountingCallOf(scan, session_) : client::CallOf(scan, session_),
        options_.timeout);
    if (answered && call.plan.endpoints.size() > 1) call.plan.endpoints = EndpointsFrom(*answered);
    call.plan.repeat = answered.has_value();  // an election does not end a list that has begun
    expects_silence_ = bar != nullptr;
    const client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
    expects_silence_ = false;
    const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
    if (ok == nullptr) {
      if (bar != nullptr) bar->Erase();
      Report(attempts, need);
      return false;
    }
    options_.on_answer();
    NoteStaleness(attempts.reply->typed);
    answered = attempts.reply->endpoint;
    scan.after.reset();
    if (!ok->page.next.empty()) scan.after = client::Json::FromText(ok->page.next);
    const Asked asked{.node = nodes()[*answered],
                      .need = need,
                      .took_ms = attempts.took.ToMillis(),
                      .bounds_staleness = bounds_staleness_};
    if (!handler({*ok, attempts.reply->body, asked}, &scan)) break;
  } while (scan.after);
  return true;
}

void Shell::Do(const ListKeys& list) {
  constexpr uint64_t kPage = 10'000;
  const uint64_t limit = list.limit.value_or(UINT64_MAX);
  const bool bare = out_.format() == OutputFormat::kBare;
  client::Scan scan = list.scan;
  scan.limit = std::min(kPage, limit);
  uint64_t count = 0;
  const bool listed =
      ForEachPage(scan, /*counts=*/false, [&](const Page& page, client::Scan* next) {
        count += page.ok.page.items.size();
        next->limit = std::min(kPage, limit - std::min(count, limit));
        const bool goes_on = next->after && count < limit;
        std::string lines;
        if (out_.format() == OutputFormat::kJson) {
          lines = page.body.Spaced();
        } else {
          for (const protocol::PageItem& item : page.ok.page.items)
            AddLine(RenderItem(item, bare), &lines);
        }
        if (out_.format() == OutputFormat::kText && !goes_on) {
          const std::string sum = SoManyKeys(count) + (next->after ? ", and more follow" : "");
          AddLine(RenderServed(sum, page.asked, page.ok.served), &lines);
        }
        if (!lines.empty()) out_.PrintLine(lines);
        return goes_on && HasReader();
      });
  if (!listed || count > 0 || !options_.has_prompt) return;
  HintAtSemicolon();
  if (list.scan.prefix.value_or("").find('*') != std::string::npos) {
    out_.Hint(
        "* is no wildcard: `keys` lists all keys, and `keys user` those that begin with user");
  }
}

void Shell::Do(const CountKeys& command) {
  uint64_t count = 0;
  std::optional<uint64_t> first_index;
  ForEachPage(command.scan, /*counts=*/true, [&](const Page& part, client::Scan* next) {
    count += part.ok.page.count;
    const uint64_t index = part.ok.since.index;
    if (!first_index) first_index = index;
    if (next->after) return true;
    std::string text = Concat(count);
    if (out_.format() == OutputFormat::kText) {
      text = RenderServed(text, part.asked, part.ok.served);
      if (index != first_index)
        ConcatTo(&text, "; counted in parts from index ", *first_index, " on");
    }
    out_.Print(text, {TypeMember("count_ok"),
                      {"count", json::Json::Number(count)},
                      {"first_index", json::Json::Number(*first_index)},
                      {"index", json::Json::Number(index)}});
    return false;
  });
}

void Shell::Do(const client::BatchRead& request) {
  const uint64_t need = session_->index();
  const client::AttemptsResult attempts =
      caller_->Run(PlannedRead(client::CallOf(request, session_), options_.timeout)).attempts;
  const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
  if (ok == nullptr) return Report(attempts, need);
  options_.on_answer();
  NoteStaleness(attempts.reply->typed);
  const bool bare = out_.format() == OutputFormat::kBare;
  std::string lines;
  uint64_t found = 0;
  for (const protocol::PageItem& item : ok->page.items) {
    const bool missing = item.value.empty();
    if (!missing) ++found;
    AddLine(missing ? Shown(item.key) + (bare ? "" : "   does not exist") : RenderItem(item, bare),
            &lines);
  }
  if (fails_on_missing_ && found < ok->page.items.size()) out_.RaiseExitStatus(kFailed);
  if (out_.format() == OutputFormat::kJson) return out_.PrintLine(attempts.reply->body.Spaced());
  const Asked asked{.node = nodes()[attempts.reply->endpoint],
                    .need = need,
                    .took_ms = attempts.took.ToMillis(),
                    .bounds_staleness = bounds_staleness_};
  if (!bare) AddLine(RenderServed(SoManyKeys(found), asked, ok->served), &lines);
  out_.PrintLine(lines);
}

void Shell::Do(const DeleteKeys& command) {
  std::optional<size_t> answered;
  client::AttemptsResult last;
  const auto run = [&](client::Call call) {
    call = Planned(std::move(call), answered ? EndpointsFrom(*answered) : Endpoints(),
                   options_.timeout);
    call.plan.repeat = answered.has_value();  // an election does not end what has begun
    client::CallResult result = caller_->Run(std::move(call));
    if (result.attempts.decided) answered = result.attempts.reply->endpoint;
    last = result.attempts;
    return result;
  };
  const client::DeletePrefixResult result = client::DeleteByPages(
      command.prefix,
      [&](const client::Scan& scan) {
        return client::ToScanResult(run(client::CallOf(scan, session_)), cluster_->words());
      },
      [&](const client::WriteRequest& write) {
        return client::ToWriteResult(run(client::CallOf(write, session_)), cluster_->words());
      });
  if (std::holds_alternative<client::Failure>(result)) return Report(last, 0);
  options_.on_answer();
  has_changed_ = true;
  if (const auto* part = std::get_if<client::PartlyDeleted>(&result)) {
    out_.RaiseExitStatus(kUnknown);
    return out_.ReportError("partly_deleted", part->text,
                            {{"count", json::Json::Number(part->count)}});
  }
  const uint64_t count = std::get<client::DeletePrefixOk>(result).count;
  out_.Print(out_.format() == OutputFormat::kBare ? Concat(count) : "deleted " + SoManyKeys(count),
             {TypeMember("delete_prefix_ok"), {"count", json::Json::Number(count)}});
}

std::optional<KeyPage> Shell::KeysWith(const std::string& prefix) {
  constexpr Duration kMax = Duration::Millis(900);  // before anything is said about a long wait
  if (!caught_up_ || delivery_.has_plain_nodes()) return std::nullopt;
  const client::Scan scan{.prefix = prefix, .limit = 100, .keys_only = true};
  const client::AttemptsResult attempts =
      caller_->Run(PlannedRead(client::CallOf(scan, session_), kMax)).attempts;
  const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
  if (ok == nullptr)
    return attempts.reply ? AllowedKeysWith(prefix, attempts.reply->body) : std::nullopt;
  options_.on_answer();
  KeyPage page{.more = !ok->page.next.empty()};
  for (const protocol::PageItem& item : ok->page.items) {
    if (auto key = client::Json::FromText(item.key).AsString())
      page.keys.push_back(*std::move(key));
  }
  return page;
}

std::optional<KeyPage> Shell::AllowedKeysWith(const std::string& prefix,
                                              const json::Json& refusal) {
  const json::Json* const allowed = refusal.Find("prefixes");
  if (allowed == nullptr || !allowed->is_array()) return std::nullopt;
  KeyPage all;
  for (const json::Json& one : allowed->items()) {
    const std::string longer(one.is_string() ? one.string_value() : "");
    if (longer.size() <= prefix.size() || !longer.starts_with(prefix)) continue;
    const std::optional<KeyPage> page = KeysWith(longer);
    if (!page) return std::nullopt;
    all.keys.insert(all.keys.end(), page->keys.begin(), page->keys.end());
    all.more = page->more;
    if (all.more) break;
  }
  return all;
}

// --- Watching ---

void Shell::Do(const WatchKeys& watch) {
  client::Changes request = watch.changes;
  if (!request.max_staleness) {  // far nodes need more, and the user waits longer for them
    request.max_staleness =
        std::max(client::kWatchStaleness, milliseconds(options_.timeout.ToMillis() / 2));
  }
  expects_silence_ = true;
  const bool resumable = Follow(watch, &request);
  expects_silence_ = false;
  if (resumable) out_.PrintNote(Concat("to go on from here: --since ", request.since));
}

// The first request does not wait. It fixes the position, which "from now on" would not do across a
// failover.
bool Shell::Follow(const WatchKeys& watch, client::Changes* request) {
  const Time begun = caller_->Now();
  const uint64_t limit = watch.limit.value_or(UINT64_MAX);
  std::optional<size_t> answered;
  bool troubled = false;
  for (uint64_t count = 0; count < limit && HasReader();) {
    const milliseconds left = watch.time.value_or(milliseconds::max()) -
                              milliseconds((caller_->Now() - begun).ToMillis());
    if (answered && left.count() <= 0) break;
    request->max_wait = answered ? std::min(client::kWatchPoll, left) : milliseconds(0);
    request->limit = std::min(protocol::kDefaultPageLimit, limit - count);
    const client::AttemptsResult attempts = Poll(*request, answered);
    if (attempts.cancelled && answered) {
      if (options_.terminal) out_.PrintLine("");  // the cursor stands after the echoed ^C
      break;
    }
    const auto* const ok = ReplyAs<protocol::ChangesOk>(attempts);
    if (!answered && !request->since.empty() && RefusesAToken(attempts)) {
      // It is the position that was refused if the session alone is accepted.
      const auto stop = [](const Page&, client::Scan*) { return false; };
      // Any access token may read an empty range.
      const client::Scan nothing{.start = 0, .end = 0};
      if (!ForEachPage(nothing, /*counts=*/false, stop)) return false;
      const std::string text =
          Concat(out_.Where(),
                 "--since is no position in the history of this cluster; "
                 "`scan` shows the present state, and `watch` without --since begins now");
      out_.RaiseExitStatus(kFailed);
      if (out_.format() == OutputFormat::kJson) out_.PrintLine(attempts.reply->body.Spaced());
      if (out_.format() == OutputFormat::kText) {
        out_.PrintLine(text, Tone::kError);
      } else {
        PrintError(text);
      }
      return false;
    }
    if (ok == nullptr && (!answered || !IsPassing(attempts))) {
      Report(attempts, 0);
      return false;
    }
    if (ok == nullptr) {
      if (!std::exchange(troubled, true)) ReportTrouble(attempts);
      if (caller_->PauseUntil(caller_->Now() + Duration::Millis(200))) continue;
      break;
    }
    options_.on_answer();
    request->since = client::ToText(ok->page.since);
    const std::string node = nodes()[attempts.reply->endpoint];
    if (!answered) {
      const std::string& from = watch.changes.since.empty() ? request->since : watch.changes.since;
      out_.PrintNote(
          Concat("watching at ", node, " since ", from, options_.terminal ? " (Ctrl-C ends)" : ""));
    } else if (std::exchange(troubled, false) || answered != attempts.reply->endpoint) {
      out_.PrintNote(Concat("watching at ", node, " now"));
    }
    answered = attempts.reply->endpoint;
    count += ok->page.changes.size();
    PrintChanges(ok->page.changes, attempts.reply->body);
    PrintNodeEvents();
  }
  if (troubled) out_.RaiseExitStatus(kFailed);  // the last changes may be missing
  return answered && HasReader();
}

// Unlike other reads, this one leaves the node in use.
client::AttemptsResult Shell::Poll(const client::Changes& request, std::optional<size_t> answered) {
  constexpr Duration kSilence = Duration::Millis(2'000);
  const size_t first = answered && !IsRouted() ? *answered : InUse();
  client::Call call =
      Planned(client::CallOf(request, session_), EndpointsFrom(first), options_.timeout);
  call.plan.attempt_timeout = kSilence;
  call.plan.repeat = answered.has_value();
  call.awaits_history = options_.mode == Mode::kRemote;  // local nodes do not return by themselves
  return caller_->Run(std::move(call)).attempts;
}

void Shell::ReportTrouble(const client::AttemptsResult& attempts) {
  out_.PrintNote(Concat("no node can tell the next changes: ",
                        attempts.reply ? client::ErrorTextIn(attempts.reply->typed)
                                       : client::DescribeProblems(attempts, cluster_->words()),
                        "; still trying"));
}

void Shell::PrintChanges(const std::vector<protocol::Change>& changes, const json::Json& body) {
  if (changes.empty()) return;
  if (out_.format() == OutputFormat::kJson) return out_.PrintLine(body.Spaced());
  std::string lines;
  for (const protocol::Change& change : changes) {
    AddLine(RenderChange(change, out_.format() == OutputFormat::kBare), &lines);
  }
  out_.PrintLine(lines);
}

}  // namespace tidemark::cli
