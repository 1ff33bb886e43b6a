#include "client_cli/local/session_captures.h"

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "client_cli/local/local_nodes.h"
#include "cluster/json_members.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"

namespace tidemark::cli {
namespace {

using cluster::MutableMember;

class CaptureWriter {
 public:
  explicit CaptureWriter(std::string_view transcript) {
    for (size_t begin = 0; begin <= transcript.size(); begin += lines_.back().size() + 1)
      lines_.emplace_back(transcript.substr(begin, transcript.find('\n', begin) - begin));
  }

  std::string Write() && {
    for (size_t line = 0; line < lines_.size(); ++line) {
      json::Json message = MessageIn(line);
      json::Json* const body = MutableMember(&message, "body");
      const json::Json* const src = message.Find("src");
      // Skip a line that would change when serialized again. A replay must send the same bytes, and
      // --match=bytes accepts variables only in the Spaced format.
      if (body == nullptr || src == nullptr || message.Spaced() != lines_[line]) continue;
      if (*src != json::Json::String(kClientName)) {
        NoteReply(line, *body);
      } else {
        UseCaptures(body);
        lines_[line] = message.Spaced();
      }
    }
    return absl::StrJoin(lines_, "\n");
  }

 private:
  struct Source {
    size_t line = 0;
    std::string capture = {};  // the variable's name; empty until a request uses the value
  };

  json::Json MessageIn(size_t line) const {
    return json::ParseJson(lines_[line], json::kNestedLimits).value_or(json::Json());
  }

  void NoteReply(size_t line, const json::Json& body) {
    const auto note = [&](const std::string& field) {
      if (const json::Json* const value = body.Find(field))
        sources_[{field, value->Canonical()}] = {line};
    };
    const json::Json* const type = body.Find("type");
    // Skip status replies, whose commit_index belongs to no write.
    if (type != nullptr && *type == json::Json::String("status_ok")) return;
    // Ignore an index of 0, which nodes in typed languages may print in every reply.
    const json::Json* const index = body.Find("commit_index");
    if (index != nullptr && index->is_number() && index->AsInt64() > 0) note("commit_index");
    if (type != nullptr && *type == json::Json::String("open_ok")) {
      note("client");
      note("key");
    }
    // Capture a session token from the first reply that has it. Later reads repeat a write's token,
    // but in an edited transcript they may return an older one.
    if (const json::Json* const token = body.Find("session"))
      sources_.try_emplace({"session", token->Canonical()}, Source{line});
  }

  void UseCaptures(json::Json* body) {
    for (const char* const field : {"last_write_index", "if_index"})
      Use("commit_index", "index", MutableMember(body, field));
    for (const char* const field : {"session", "since"})
      Use("session", "session", MutableMember(body, field));
    json::Json* const once = MutableMember(body, "once");
    Use("client", "client", MutableMember(once, "client"));
    Use("key", "client_key", MutableMember(once, "key"));
  }

  // If an earlier reply had `value` in `field`, replaces both with a variable. `value` may be null.
  void Use(const std::string& field, const std::string& stem, json::Json* value) {
    const auto found =
        value == nullptr ? sources_.end() : sources_.find({field, value->Canonical()});
    if (found == sources_.end()) return;
    Source& source = found->second;
    if (source.capture.empty()) {
      source.capture = Concat("$", stem, "_", ++counts_[stem]);
      json::Json reply = MessageIn(source.line);
      *MutableMember(MutableMember(&reply, "body"), field) = json::Json::String(source.capture);
      lines_[source.line] = reply.Spaced();
    }
    *value = json::Json::String(source.capture);
  }

  std::vector<std::string> lines_;
  std::map<std::pair<std::string, std::string>, Source> sources_;  // by field and value
  std::map<std::string, int> counts_;  // the number of variables per name prefix
};

}  // namespace

std::string WithCaptures(std::string_view transcript) { return CaptureWriter(transcript).Write(); }

}  // namespace tidemark::cli
