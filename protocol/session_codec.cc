#include "protocol/session_codec.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/checked.h"
#include "common/json/fields.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "common/json/view.h"
#include "protocol/command_fields.h"
#include "protocol/session.h"

namespace tidemark::protocol {

using json::Checked;
using json::JsonFieldReader;
using json::JsonFieldWriter;
using json::kMaxSafeInteger;
using json::ObjectWriter;

namespace {

void RejectMissingFields(const Checked& session) {
  std::string missing_keys;
  // Every token read runs this, and a key that is a constant is compared without a call.
#pragma GCC unroll 4
  for (std::string_view key : {"cluster", "index", "term", "stamp"}) {
    if (!session.Field(key).present()) {
      ConcatTo(&missing_keys, missing_keys.empty() ? "" : ", ", key);
    }
  }
  if (missing_keys.empty()) return;
  session.ReportError(Concat("expected cluster, index, term and stamp; missing: ", missing_keys));
}

}  // namespace

Session DecodeSession(const Checked& session, uint64_t max_count) {
  TM_ASSERT(max_count <= kMaxCount);
  session.Object();
  RejectMissingFields(session);
  Session decoded;
  JsonFieldReader fields(session, max_count);
  Describe(fields, decoded);
  return decoded;
}

std::optional<Session> DecodeOptionalSession(const Checked& session, uint64_t max_count) {
  if (!session.present()) return std::nullopt;
  return DecodeSession(session, max_count);
}

std::optional<Session> DecodeClientSession(const Checked& session) {
  if (!session.present()) return std::nullopt;
  if (session.json()->is_object() && session.json()->member_count() == 0) return std::nullopt;
  return DecodeSession(session, kMaxSafeInteger);
}

void AppendSession(const Session& session, std::string* out) {
  ObjectWriter object(out);
  JsonFieldWriter fields(&object);
  Describe(fields, session);
  object.Close();
}

void AppendClientSession(const std::optional<Session>& session, std::string* out) {
  if (session) return AppendSession(*session, out);
  out->append("{}");
}

}  // namespace tidemark::protocol
