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
    for (size_t begin = 0; begin <= transcript.size(); begin += lines_.back().size() + 1) {
      lines_.emplace_back(transcript.substr(begin, transcript.find('\n', begin) - begin));
    }
  }

  std::string Rewrite() && {
    for (size_t line_index = 0; line_index < lines_.size(); ++line_index) {
      json::Json message = ParseMessageAt(line_index);
      json::Json* const body = MutableMember(&message, "body");
      const json::Json* const src = message.Find("src");
      // Skip a line that would change when serialized again. A replay must send the same bytes, and
      // --match=bytes accepts variables only in the format of ToMessageText.
      if (body == nullptr || src == nullptr || message.ToMessageText() != lines_[line_index]) {
        continue;
      }
      if (*src != json::Json::String(kClientName)) {
        RecordReplyValues(line_index, *body);
      } else {
        SubstituteCaptures(body);
        lines_[line_index] = message.ToMessageText();
      }
    }
    return absl::StrJoin(lines_, "\n");
  }

 private:
  struct ValueSource {
    size_t line_index = 0;
    std::string variable_name = {};  // the variable's name; empty until a request uses the value
  };

  json::Json ParseMessageAt(size_t line_index) const {
    return json::ParseJson(lines_[line_index], json::kNestedLimits).value_or(json::Json());
  }

  void RecordReplyValues(size_t line_index, const json::Json& body) {
    const auto record_field = [&](const std::string& field) {
      if (const json::Json* const value = body.Find(field)) {
        sources_by_value_[{field, value->Canonical()}] = {line_index};
      }
    };
    const json::Json* const type = body.Find("type");
    // Skip status replies, whose commit_index belongs to no write.
    if (type != nullptr && *type == json::Json::String("status_ok")) return;
    // Ignore an index of 0, which nodes in typed languages may print in every reply.
    const json::Json* const index = body.Find("commit_index");
    if (index != nullptr && index->is_number() && index->AsInt64() > 0) {
      record_field("commit_index");
    }
    if (type != nullptr && *type == json::Json::String("open_ok")) {
      record_field("client");
      record_field("key");
    }
    // Capture a session token from the first reply that has it. Later reads repeat a write's token,
    // but in an edited transcript they may return an older one.
    if (const json::Json* const token = body.Find("session")) {
      sources_by_value_.try_emplace({"session", token->Canonical()}, ValueSource{line_index});
    }
  }

  void SubstituteCaptures(json::Json* body) {
    for (const char* const field : {"last_write_index", "if_index"}) {
      SubstituteCapture("commit_index", "index", MutableMember(body, field));
    }
    for (const char* const field : {"session", "since"}) {
      SubstituteCapture("session", "session", MutableMember(body, field));
    }
    json::Json* const write_id = MutableMember(body, "once");
    SubstituteCapture("client", "client", MutableMember(write_id, "client"));
    SubstituteCapture("key", "client_key", MutableMember(write_id, "key"));
  }

  // If an earlier reply had `value` in `field`, replaces both with a variable. `value` may be null.
  void SubstituteCapture(const std::string& field, const std::string& name_prefix,
                         json::Json* value) {
    const auto found = value == nullptr ? sources_by_value_.end()
                                        : sources_by_value_.find({field, value->Canonical()});
    if (found == sources_by_value_.end()) return;
    ValueSource& source = found->second;
    if (source.variable_name.empty()) {
      source.variable_name = Concat("$", name_prefix, "_", ++counts_by_prefix_[name_prefix]);
      json::Json reply = ParseMessageAt(source.line_index);
      *MutableMember(MutableMember(&reply, "body"), field) =
          json::Json::String(source.variable_name);
      lines_[source.line_index] = reply.ToMessageText();
    }
    *value = json::Json::String(source.variable_name);
  }

  std::vector<std::string> lines_;
  // By field and value.
  std::map<std::pair<std::string, std::string>, ValueSource> sources_by_value_;
  std::map<std::string, int> counts_by_prefix_;  // the number of variables per name prefix
};

}  // namespace

std::string InsertCaptures(std::string_view transcript) {
  return CaptureWriter(transcript).Rewrite();
}

}  // namespace tidemark::cli
