#include "harness/transcript/update/weakening.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/update/stale_reads.h"
#include "harness/transcript/update/weaker_lines.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Returns the named field of the message body, or JSON null if it is missing.
const Json& FieldOf(const Json& message, std::string_view name) {
  static const Json kNull;
  const Json* const body = message.Find("body");
  const Json* const field = body == nullptr ? nullptr : body->Find(name);
  return field == nullptr ? kNull : *field;
}

// Returns the message's commit_index, or 0 if it has none.
int64_t CommitIndexOf(const Json& message) {
  if (FieldOf(message, "commit_index").is_null()) return 0;
  const Json body = cluster::NormalizeReply(*message.Find("body"));
  const Json* const index = body.Find("commit_index");
  return index != nullptr && index->is_number() ? index->AsInt64().value_or(0) : 0;
}

// The expected lines that acknowledge a write, in one transcript version. They are looked up by
// position, because an edit may have left their in_reply_to wrong.
class Acknowledgements {
 public:
  explicit Acknowledgements(const Script& script)
      : script_(script), requests_(RequestLines(script)) {
    for (size_t i = 0; i < script.lines.size(); ++i) {
      const auto* const expected = std::get_if<Expected>(&script.lines[i].step);
      if (expected == nullptr) continue;
      const Json& type = FieldOf(expected->json, "type");
      if (type == Json::String("write_ok") ||
          (type != Json::String("status_ok") && !FieldOf(expected->json, "commit_index").is_null()))
        lines_.push_back(i);
    }
  }

  // Returns the acknowledgements to `client` between the requests `write` and `read`, which are
  // indexes into RequestLines.
  std::vector<const Json*> Between(size_t write, size_t read, const Json& client) const {
    std::vector<const Json*> found;
    for (const size_t line : std::span(std::ranges::upper_bound(lines_, requests_[write]),
                                       std::ranges::upper_bound(lines_, requests_[read]))) {
      const Json& message = std::get<Expected>(script_.lines[line].step).json;
      const Json* const dest = message.Find("dest");
      if (dest != nullptr && SameJson(*dest, client, nullptr)) found.push_back(&message);
    }
    return found;
  }

 private:
  const Script& script_;
  const std::vector<size_t> requests_;
  std::vector<size_t> lines_;
};

// Returns whether `read` sends the capture that holds the acknowledgement's commit_index or
// session.
bool SendsCaptureOf(const Json& acknowledgement, const Json& read) {
  const auto share_capture = [&](std::string_view given, std::string_view sent) {
    const Json& value = FieldOf(acknowledgement, given);
    return value.is_string() && !CaptureName(value.string_value()).empty() &&
           value == FieldOf(read, sent);
  };
  return share_capture("commit_index", "last_write_index") || share_capture("session", "session");
}

// Returns whether `read` must see the acknowledged write: it sends the acknowledgement's $capture,
// or an index of at least its commit_index.
bool AreTied(const Json& acknowledgement, const Json& read) {
  if (SendsCaptureOf(acknowledgement, read)) return true;
  const int64_t index = CommitIndexOf(acknowledgement);
  return index > 0 && NeededIndex(*read.Find("body")) >= index;
}

// `before` and `after` are two versions of a write's expected reply. Returns false if `read` had to
// see the write in `before` (AreTied), and the change alters the index or $capture on which that
// relied.
bool KeepsTie(const Json* before, const Json* after, const Json& read) {
  if (SendsCaptureOf(*before, read)) return SendsCaptureOf(*after, read);
  return !AreTied(*before, read) ||
         FieldOf(*before, "commit_index") == FieldOf(*after, "commit_index");
}

// Returns the keys that a write or `txn` request changes.
std::vector<Json> KeysWrittenBy(const Json& request) {
  const Json& operations = FieldOf(request, "txn");
  if (!operations.is_array()) return {FieldOf(request, "key")};
  std::vector<Json> keys;
  for (const Json& operation : operations.items()) {
    if (!operation.is_array() || operation.items().size() < 2) continue;
    const Json& kind = operation.items()[0];
    if (kind != Json::String("r") && kind != Json::String("if_index"))
      keys.push_back(operation.items()[1]);
  }
  return keys;
}

// Returns the keys of a ryw_read or batch_read request, and none for other requests.
std::vector<Json> KeysReadBy(const Json& request) {
  const Json& type = FieldOf(request, "type");
  if (type == Json::String("ryw_read")) return {FieldOf(request, "key")};
  const Json& keys = FieldOf(request, "keys");
  return type == Json::String("batch_read") && keys.is_array() ? keys.items() : std::vector<Json>();
}

struct AcknowledgedWrite {
  size_t line = 0;  // the request's script line index
  int64_t index = 0;
  Json msg_id;
  Json value;
};

// Calls `take(line, request, writes)` for each key of each read. `writes` has the acknowledged
// writes of that key which the read's client sent earlier. `take` may remove writes. With
// `broadly`, a scan counts as a read of every key that its client has written, and a read of
// another client counts as WritesAheadOfReads says.
template <typename Take>
void ForEachRead(const PlaybackResult& played, bool broadly, const Take& take) {
  std::map<int64_t, std::string> writers;  // by commit_index
  std::map<std::pair<std::string, std::string>, std::vector<AcknowledgedWrite>> writes;
  for (const RoundTrip& trip : played.round_trips) {
    const std::vector<Json> messages = ParseLines({trip.request, trip.reply});
    const Json& request = messages[0];
    const Json* const client = request.Find("src");
    if (client == nullptr) continue;
    if (const int64_t index = CommitIndexOf(messages[1]); index > 0) {
      const AcknowledgedWrite write = {trip.line, index, FieldOf(request, "msg_id"),
                                       FieldOf(request, "value")};
      writers[index] = client->Canonical();
      for (const Json& key : KeysWrittenBy(request))
        writes[{client->Canonical(), key.Canonical()}].push_back(write);
    }
    for (const Json& key : KeysReadBy(request)) {
      take(trip.line, request, writes[{client->Canonical(), key.Canonical()}]);
      if (!broadly) continue;
      const std::string& writer = writers[NeededIndex(*request.Find("body")).value_or(0)];
      std::vector<AcknowledgedWrite>& handed = writes[{writer, key.Canonical()}];
      if (!handed.empty() && handed.back().value != FieldOf(messages[1], "value"))
        take(trip.line, request, handed);
    }
    if (!broadly || FieldOf(request, "type") != Json::String("scan")) continue;
    for (auto& [client_and_key, of_key] : writes) {
      if (client_and_key.first == client->Canonical()) take(trip.line, request, of_key);
    }
  }
}

// Finds reads that had to see their client's last write in `before`, but no longer have to, because
// the index that they send is now too low. Returns warnings by line index in `settled.script`.
std::map<size_t, std::string> FindLostIndexes(const Script& before, const Script& after,
                                              const UpdatedTranscript& settled) {
  const std::vector<size_t> requests = RequestLines(settled.script);
  const Acknowledgements old_lines(before), new_lines(after);
  std::map<size_t, std::string> lost;
  ForEachRead(
      settled.played, /*broadly=*/false, [&](size_t line, const Json& read, const auto& writes) {
        const int64_t sent = NeededIndex(*read.Find("body")).value_or(0);
        if (writes.empty() || sent >= writes.back().index) return;
        const AcknowledgedWrite& write = writes.back();
        const Json typed = ParseLines({settled.script.lines[line].text})[0];
        const size_t from = std::ranges::lower_bound(requests, write.line) - requests.begin();
        const size_t to = std::ranges::lower_bound(requests, line) - requests.begin();
        const std::vector<const Json*> olds = old_lines.Between(from, to, *read.Find("src"));
        const auto tied =
            std::ranges::find_if(olds, [&](const Json* old) { return AreTied(*old, typed); });
        const auto keeps_tie = [&](const Json* old, const Json* now) {
          return KeepsTie(old, now, typed);
        };
        if (tied == olds.end() ||
            std::ranges::equal(olds, new_lines.Between(from, to, *read.Find("src")), keeps_tie))
          return;
        const Json& answered = FieldOf(**tied, "in_reply_to");
        lost[line] = Concat(
            "with the change, this read sends the index ", sent,
            ", but its client's last write of ", "that key (msg_id ", write.msg_id.Canonical(),
            ") has the index ", write.index, ", so the read no longer has to see that write. ",
            answered.is_number() && answered != write.msg_id
                ? "If you have renumbered requests, correct the in_reply_to of their replies. "
                  "Else capture"
                : "Capture",
            " the write's commit_index under a new name, and send that name with this read");
      });
  return lost;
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

}  // namespace

std::set<size_t> WritesAheadOfReads(const PlaybackResult& played) {
  std::set<size_t> lines;
  ForEachRead(played, /*broadly=*/true, [&](size_t, const Json& read, auto& writes) {
    for (const char* const field : {"last_write_index", "session"}) {
      const std::optional<int64_t> sent =
          NeededIndex(Json::Object({{field, FieldOf(read, field)}}));
      for (; sent && !writes.empty() && writes.back().index > *sent; writes.pop_back())
        lines.insert(writes.back().line);
    }
  });
  return lines;
}

bool ChangesReadValue(const Script& before, const Script& after) {
  return std::ranges::any_of(ChangedReplies(before, after), [](const ChangedReply& reply) {
    if (reply.before == nullptr || reply.after == nullptr) return false;
    std::string old, now;
    AppendReadValues(std::get<Expected>(reply.before->step).json, &old);
    AppendReadValues(std::get<Expected>(reply.after->step).json, &now);
    return old != now;
  });
}

std::vector<Warning> WeakenedReplies(const Script& before, const UpdatedTranscript& settled) {
  if (settled.text == before.bytes) return {};
  const Script after = *ParseScript(settled.text);
  const std::vector<size_t> requests = RequestLines(settled.script);
  const std::map<size_t, std::string> stale =
      FindStaleReads(settled.script, settled.played.round_trips);
  const std::string remedy =
      ". If you do not mean that, leave this change out, and check your edit and the node";
  std::map<size_t, Warning> of_reads;  // by line index
  const auto warn = [&](WarningKind kind, size_t line, std::string text) {
    of_reads.insert_or_assign(line,
                              Warning{kind, settled.script.lines[line].number, std::move(text)});
  };
  for (const auto& [line, text] : FindLostIndexes(before, after, settled))
    warn(WarningKind::kWeakerLine, line, text);
  for (const ChangedReply& reply : ChangedReplies(before, after)) {
    if (reply.before != nullptr && reply.after != nullptr &&
        std::get<Expected>(reply.before->step).json == std::get<Expected>(reply.after->step).json)
      continue;  // only the spacing changes
    const size_t line = requests[reply.position];
    if (stale.contains(line) && reply.after != nullptr) {
      warn(WarningKind::kStaleRead, line,
           Concat("the change records a stale read: ", stale.at(line), remedy));
    }
  }
  std::vector<Warning> weaker = WeakerLines(before, after, settled.script);
  for (Warning& warning : weaker) warning.text += remedy;
  std::vector<Warning> warnings;
  warnings.reserve(of_reads.size());
  for (const auto& [line, warning] : of_reads) warnings.push_back(warning);
  return Appended(warnings, weaker);
}

}  // namespace tidemark::transcript
