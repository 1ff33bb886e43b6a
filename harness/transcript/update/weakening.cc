#include "harness/transcript/update/weakening.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/update/weaker_lines.h"
#include "harness/transcript/update/wrong_replies.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

using json::Json;

constexpr std::string_view kChangeAdvice =
    ". If you do not mean that, leave this change out, and check your edit and the node";

// Returns the named field of the message body, or JSON null if it is missing.
const Json& BodyFieldOrNull(const Json& message, std::string_view name) {
  static const Json kNull;
  const Json* const body = message.Find("body");
  const Json* const field = body == nullptr ? nullptr : body->Find(name);
  return field == nullptr ? kNull : *field;
}

// Returns the message's commit_index, or 0 if it has none.
int64_t CommitIndexOf(const Json& message) {
  if (BodyFieldOrNull(message, "commit_index").is_null()) return 0;
  const Json body = cluster::NormalizeReply(*message.Find("body"));
  const Json* const index = body.Find("commit_index");
  return index != nullptr && index->is_number() ? index->AsInt64().value_or(0) : 0;
}

// The expected lines that acknowledge a write, in one transcript version. They are looked up by
// position, because an edit may have left their in_reply_to wrong.
class WriteAckLines {
 public:
  explicit WriteAckLines(const Script& script)
      : script_(script), request_lines_(RequestLines(script)) {
    for (size_t i = 0; i < script.lines.size(); ++i) {
      const auto* const expected = std::get_if<ExpectedLine>(&script.lines[i].step);
      if (expected == nullptr) continue;
      const Json& type = BodyFieldOrNull(expected->json, "type");
      if (type == Json::String("write_ok") ||
          (type != Json::String("status_ok") &&
           !BodyFieldOrNull(expected->json, "commit_index").is_null())) {
        ack_lines_.push_back(i);
      }
    }
  }

  // Returns the acknowledgements to `client` between the requests `write_position` and
  // `read_position`, which are indexes into RequestLines.
  std::vector<const Json*> AcksBetween(size_t write_position, size_t read_position,
                                       const Json& client) const {
    std::vector<const Json*> acks;
    for (const size_t line :
         std::span(std::ranges::upper_bound(ack_lines_, request_lines_[write_position]),
                   std::ranges::upper_bound(ack_lines_, request_lines_[read_position]))) {
      const Json& message = std::get<ExpectedLine>(script_.lines[line].step).json;
      const Json* const dest = message.Find("dest");
      if (dest != nullptr && MatchesJson(*dest, client, nullptr)) acks.push_back(&message);
    }
    return acks;
  }

 private:
  const Script& script_;
  const std::vector<size_t> request_lines_;
  std::vector<size_t> ack_lines_;
};

// Returns whether `read` sends the capture that holds the acknowledgement's commit_index or
// session.
bool SendsCaptureOf(const Json& acknowledgement, const Json& read) {
  const auto shares_capture = [&](std::string_view ack_field, std::string_view read_field) {
    const Json& value = BodyFieldOrNull(acknowledgement, ack_field);
    return value.is_string() && !CaptureName(value.string_value()).empty() &&
           value == BodyFieldOrNull(read, read_field);
  };
  return shares_capture("commit_index", "last_write_index") || shares_capture("session", "session");
}

// Returns whether `read` must see the acknowledged write: it sends the acknowledgement's $capture,
// or an index of at least its commit_index.
bool ReadMustSeeWrite(const Json& acknowledgement, const Json& read) {
  if (SendsCaptureOf(acknowledgement, read)) return true;
  const int64_t index = CommitIndexOf(acknowledgement);
  return index > 0 && MinIndexOf(*read.Find("body")) >= index;
}

// `before` and `after` are two versions of a write's expected reply. Returns false if `read` had to
// see the write in `before` (ReadMustSeeWrite), and the change alters the index or $capture on
// which that relied.
bool PreservesReadDependency(const Json* before, const Json* after, const Json& read) {
  if (SendsCaptureOf(*before, read)) return SendsCaptureOf(*after, read);
  return !ReadMustSeeWrite(*before, read) ||
         BodyFieldOrNull(*before, "commit_index") == BodyFieldOrNull(*after, "commit_index");
}

// Returns the keys that a write or `txn` request changes.
std::vector<Json> KeysWrittenBy(const Json& request) {
  const Json& operations = BodyFieldOrNull(request, "txn");
  if (!operations.is_array()) return {BodyFieldOrNull(request, "key")};
  std::vector<Json> keys;
  for (const Json& operation : operations.items()) {
    if (!operation.is_array() || operation.items().size() < 2) continue;
    const Json& kind = operation.items()[0];
    if (kind != Json::String("r") && kind != Json::String("if_index")) {
      keys.push_back(operation.items()[1]);
    }
  }
  return keys;
}

// Returns the keys of a ryw_read or batch_read request, and none for other requests.
std::vector<Json> KeysReadBy(const Json& request) {
  const Json& type = BodyFieldOrNull(request, "type");
  if (type == Json::String("ryw_read")) return {BodyFieldOrNull(request, "key")};
  const Json& keys = BodyFieldOrNull(request, "keys");
  return type == Json::String("batch_read") && keys.is_array() ? keys.items() : std::vector<Json>();
}

struct AcknowledgedWrite {
  size_t line = 0;  // the request's script line index
  int64_t commit_index = 0;
  Json msg_id;
  Json value;
};

// Calls `visit(line, request, writes)` for each key of each read. `writes` has the acknowledged
// writes of that key which the read's client sent earlier. `visit` may remove writes. With
// `include_indirect_reads`, a scan counts as a read of every key that its client has written, and a
// read of another client counts as FindWritesAheadOfReads says.
template <typename Visitor>
void ForEachRead(const PlaybackResult& playback_result, bool include_indirect_reads,
                 const Visitor& visit) {
  std::map<int64_t, std::string> writer_by_index;
  std::map<std::pair<std::string, std::string>, std::vector<AcknowledgedWrite>> writes;
  for (const RoundTrip& round_trip : playback_result.round_trips) {
    const std::vector<Json> messages = ParseLinesAsJson({round_trip.request, round_trip.reply});
    const Json& request = messages[0];
    const Json* const client = request.Find("src");
    if (client == nullptr) continue;
    if (const int64_t index = CommitIndexOf(messages[1]); index > 0) {
      const AcknowledgedWrite write = {round_trip.line_index, index,
                                       BodyFieldOrNull(request, "msg_id"),
                                       BodyFieldOrNull(request, "value")};
      writer_by_index[index] = client->Canonical();
      for (const Json& key : KeysWrittenBy(request)) {
        writes[{client->Canonical(), key.Canonical()}].push_back(write);
      }
    }
    for (const Json& key : KeysReadBy(request)) {
      visit(round_trip.line_index, request, writes[{client->Canonical(), key.Canonical()}]);
      if (!include_indirect_reads) continue;
      const std::string& writer = writer_by_index[MinIndexOf(*request.Find("body")).value_or(0)];
      std::vector<AcknowledgedWrite>& other_clients_writes = writes[{writer, key.Canonical()}];
      if (!other_clients_writes.empty() &&
          other_clients_writes.back().value != BodyFieldOrNull(messages[1], "value")) {
        visit(round_trip.line_index, request, other_clients_writes);
      }
    }
    if (!include_indirect_reads || BodyFieldOrNull(request, "type") != Json::String("scan")) {
      continue;
    }
    for (auto& [client_and_key, key_writes] : writes) {
      if (client_and_key.first == client->Canonical()) {
        visit(round_trip.line_index, request, key_writes);
      }
    }
  }
}

// Finds reads that had to see their client's last write in `before`, but no longer have to, because
// the index that they send is now too low. Returns warnings by line index in `updated.script`.
std::map<size_t, std::string> FindReadsWithTooLowIndex(const Script& before, const Script& after,
                                                       const UpdatedTranscript& updated) {
  const std::vector<size_t> request_lines = RequestLines(updated.script);
  const WriteAckLines old_ack_lines(before), new_ack_lines(after);
  std::map<size_t, std::string> warnings;
  ForEachRead(
      updated.playback_result, /*include_indirect_reads=*/false,
      [&](size_t line, const Json& read, const auto& writes) {
        const int64_t sent_index = MinIndexOf(*read.Find("body")).value_or(0);
        if (writes.empty() || sent_index >= writes.back().commit_index) return;
        const AcknowledgedWrite& write = writes.back();
        const Json scripted_read = ParseLinesAsJson({updated.script.lines[line].text})[0];
        const size_t write_position =
            std::ranges::lower_bound(request_lines, write.line) - request_lines.begin();
        const size_t read_position =
            std::ranges::lower_bound(request_lines, line) - request_lines.begin();
        const std::vector<const Json*> old_acks =
            old_ack_lines.AcksBetween(write_position, read_position, *read.Find("src"));
        const auto required_ack = std::ranges::find_if(old_acks, [&](const Json* old_ack) {
          return ReadMustSeeWrite(*old_ack, scripted_read);
        });
        const auto preserves_dependency = [&](const Json* old_ack, const Json* new_ack) {
          return PreservesReadDependency(old_ack, new_ack, scripted_read);
        };
        if (required_ack == old_acks.end() ||
            std::ranges::equal(
                old_acks,
                new_ack_lines.AcksBetween(write_position, read_position, *read.Find("src")),
                preserves_dependency)) {
          return;
        }
        const Json& in_reply_to = BodyFieldOrNull(**required_ack, "in_reply_to");
        warnings[line] = Concat(
            "with the change, this read sends the index ", sent_index,
            ", but its client's last write of ", "that key (msg_id ", write.msg_id.Canonical(),
            ") has the index ", write.commit_index,
            ", so the read no longer has to see that write. ",
            in_reply_to.is_number() && in_reply_to != write.msg_id
                ? "If you have renumbered requests, correct the in_reply_to of their replies. "
                  "Else capture"
                : "Capture",
            " the write's commit_index under a new name, and send that name with this read");
      });
  return warnings;
}

// Appends the members called `value` at any depth, as in the items of a batch_read.
void AppendReadValues(const Json& json, std::string* values) {
  if (json.is_array()) {
    for (const Json& item : json.items()) AppendReadValues(item, values);
  } else if (const Json* const value = json.Find("value")) {
    ConcatTo(values, value->Canonical(), ",");
  } else if (json.is_object()) {
    for (const auto& [name, member] : json.members()) AppendReadValues(member, values);
  }
}

std::string ReportedIndexOf(const Json& reply) {
  return Concat(BodyFieldOrNull(reply, "follower_applied_index").Canonical(), " ",
                BodyFieldOrNull(reply, "proved_index").Canonical());
}

// Returns the script line index in `updated.script` of each request for which `after` expects a
// reply whose `aspect` is new. That may be the request's first reply or a later one.
std::set<size_t> FindRequestsWithNew(std::string (*aspect)(const Json&), const Script& before,
                                     const Script& after, const UpdatedTranscript& updated) {
  const auto aspect_of = [&](const ScriptLine* line) {
    return line == nullptr ? "" : aspect(std::get<ExpectedLine>(line->step).json);
  };
  const std::vector<size_t> request_lines = RequestLines(updated.script);
  std::set<size_t> lines;
  for (const ChangedReply& reply : ChangedReplies(before, after)) {
    if (reply.new_reply != nullptr && aspect_of(reply.old_reply) != aspect_of(reply.new_reply)) {
      lines.insert(request_lines[reply.request_index]);
    }
  }
  const auto aspects_by_id = [&](const Script& script) {
    std::map<std::string, std::multiset<std::string>> aspects;
    for (const ScriptLine& line : script.lines) {
      if (const auto* const expected = std::get_if<ExpectedLine>(&line.step)) {
        aspects[BodyFieldOrNull(expected->json, "in_reply_to").Canonical()].insert(
            aspect_of(&line));
      }
    }
    return aspects;
  };
  auto old_aspects = aspects_by_id(before), new_aspects = aspects_by_id(after);
  for (const RoundTrip& trip : updated.playback_result.round_trips) {
    if (trip.later_replies.empty()) continue;
    const std::string id =
        BodyFieldOrNull(ParseLinesAsJson({trip.request})[0], "msg_id").Canonical();
    if (!std::ranges::includes(old_aspects[id], new_aspects[id])) lines.insert(trip.line_index);
  }
  return lines;
}

// Returns whether the line that matches `reply` leaves its data to "<any>" or to the member "...".
bool AcceptsAnyData(const Json& expected, const Json& reply) {
  const Json *const expected_body = expected.Find("body"), *const body = reply.Find("body");
  if (expected_body == nullptr || body == nullptr) return false;
  return std::ranges::any_of(std::array{"value", "txn", "items"}, [&](const char* field) {
    const Json* const data = expected_body->Find(field);
    return data != nullptr ? IsAny(*data) : body->Find(field) != nullptr;
  });
}

// A wrong reply that `before` already expects needs --accept-weaker, because one that was typed on
// purpose looks just like one that an edit of the requests has made wrong. A line that accepts any
// data does not, because it names no wrong value.
std::vector<Warning> WarnOfWrongReplies(const Script& before, const Script& after,
                                        const UpdatedTranscript& updated) {
  const std::set<size_t> new_results = FindRequestsWithNew(ResultOf, before, after, updated),
                         new_indexes = FindRequestsWithNew(ReportedIndexOf, before, after, updated);
  // A changed result may contradict a later one that stays, as when a refused write is now
  // acknowledged but still has no effect.
  const std::vector<size_t> request_lines = RequestLines(updated.script);
  std::set<size_t> changed_results;
  for (const ChangedReply& reply : ChangedReplies(before, after)) {
    const size_t line = request_lines[reply.request_index];
    if (reply.old_reply != nullptr && new_results.contains(line)) changed_results.insert(line);
  }
  WrongReplies wrong = FindWrongReplies(updated.script, updated.playback_result.round_trips,
                                        new_results, changed_results);
  std::map<size_t, std::string_view> replies;
  for (const RoundTrip& trip : updated.playback_result.round_trips) {
    replies[trip.line_index] = trip.reply;
  }
  for (const auto& [reply, request] : PairReplies(updated.script).request_by_reply) {
    const Json& expected = std::get<ExpectedLine>(updated.script.lines[reply].step).json;
    const bool is_new = new_results.contains(request) || new_indexes.contains(request);
    if (is_new || !wrong.by_line.contains(request)) continue;
    if (AcceptsAnyData(expected, ParseLinesAsJson({replies[request]})[0])) {
      wrong.by_line.erase(request);
    }
  }
  std::vector<Warning> warnings;
  for (const auto& [line, reply] : wrong.by_line) {
    Warning warning = {reply.kind, updated.script.lines[line].number,
                       Concat("the change records ", reply.text, kChangeAdvice),
                       reply.cited_line ? updated.script.lines[*reply.cited_line].number : 0};
    if (!(reply.has_right_value ? new_indexes : new_results).contains(line)) {
      // A reply that an unknown request may explain is questioned only along with new results.
      const bool is_in_doubt =
          reply.kind == WarningKind::kSuspiciousLine && reply.cited_line && !new_results.empty();
      if (reply.kind != WarningKind::kStaleRead && !is_in_doubt) continue;
      warning.kind = WarningKind::kSuspiciousLine;
      warning.text =
          Concat("the transcript already accepts ", reply.text,
                 ". Check your edit and the node. If you mean that reply, add --accept-weaker");
    }
    warnings.push_back(std::move(warning));
  }
  if (!wrong.is_complete && !new_results.empty() && MaxSeverity(warnings) == Severity::kAdvice) {
    warnings.push_back({WarningKind::kSuspiciousLine,
                        updated.script.lines[*new_results.begin()].number,
                        Concat("the change records replies that could not be judged, because too "
                               "many requests overlap",
                               kChangeAdvice)});
  }
  return warnings;
}

}  // namespace

std::set<size_t> FindWritesAheadOfReads(const PlaybackResult& playback_result) {
  std::set<size_t> lines;
  ForEachRead(playback_result, /*include_indirect_reads=*/true,
              [&](size_t, const Json& read, auto& writes) {
                for (const char* const field : {"last_write_index", "session"}) {
                  const std::optional<int64_t> sent_index =
                      MinIndexOf(Json::Object({{field, BodyFieldOrNull(read, field)}}));
                  for (; sent_index && !writes.empty() && writes.back().commit_index > *sent_index;
                       writes.pop_back()) {
                    lines.insert(writes.back().line);
                  }
                }
              });
  return lines;
}

bool ChangesReadValue(const Script& before, const Script& after) {
  return std::ranges::any_of(ChangedReplies(before, after), [](const ChangedReply& reply) {
    if (reply.old_reply == nullptr || reply.new_reply == nullptr) return false;
    std::string old_values, new_values;
    AppendReadValues(std::get<ExpectedLine>(reply.old_reply->step).json, &old_values);
    AppendReadValues(std::get<ExpectedLine>(reply.new_reply->step).json, &new_values);
    return old_values != new_values;
  });
}

std::vector<Warning> WarnOfWeakenedReplies(const Script& before, const UpdatedTranscript& updated) {
  const Script after = *ParseScript(updated.text);
  std::vector<Warning> warnings = WarnOfWrongReplies(before, after, updated);
  if (updated.text == before.source) return warnings;
  for (const auto& [line, text] : FindReadsWithTooLowIndex(before, after, updated)) {
    warnings.push_back({WarningKind::kWeakerLine, updated.script.lines[line].number, text});
  }
  for (Warning& warning : WarnOfWeakenedLines(before, after, updated.script)) {
    warning.text += kChangeAdvice;
    warnings.push_back(std::move(warning));
  }
  return warnings;
}

}  // namespace tidemark::transcript
