// Writes the JSON of HTTP responses. It matches the line protocol's, except that session tokens are
// strings, and keys and values are written as stored.
#ifndef TIDEMARK_NODE_NET_HTTP_REPLY_JSON_H_
#define TIDEMARK_NODE_NET_HTTP_REPLY_JSON_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/object_writer.h"
#include "protocol/client_json.h"
#include "protocol/reply_fields.h"
#include "protocol/session_text.h"

namespace tidemark::http {

class ReplyJson : public protocol::VerbatimJsonWriter {
 public:
  using VerbatimJsonWriter::VerbatimJsonWriter;

  // Renames an error's `text` field to `detail`, as RFC 9457 requires.
  void Name(std::string_view name, std::string_view text) {
    object()->String(name == "text" ? "detail" : name, text);
  }
  using VerbatimJsonWriter::Object;
  void Object(std::string_view name, const protocol::Session& token) {
    std::string* const out = object()->Begin(name);
    out->push_back('"');
    protocol::AppendSessionText(token, out);
    out->push_back('"');
  }
  template <typename Part>
  void List(std::string_view name, const std::vector<Part>& parts, size_t /*low*/ = 0,
            size_t /*high*/ = 0) {
    WriteRowsWith<ReplyJson>(name, parts);
  }
};

// Adds the field that marks a reply as stale, if the read relied on stale_if_error_ms.
inline void DescribeStale(ReplyJson& fields, const protocol::ReadBounds& bounds) {
  protocol::DescribeEchoedBounds(fields, protocol::ReadBounds{.stale = bounds.stale});
}

// Returns a JSON object whose fields the callback `write_fields` adds to a ReplyJson.
std::string BuildJsonObject(const auto& write_fields) {
  std::string text;
  json::ObjectWriter object(&text);
  ReplyJson fields(&object);
  write_fields(fields);
  object.Close();
  return text;
}

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_REPLY_JSON_H_
