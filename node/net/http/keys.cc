// The HTTP routes that read and write keys.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/json/checked.h"
#include "node/net/http/head_text.h"
#include "node/net/http/header_values.h"
#include "node/net/http/reply_json.h"
#include "node/net/http/store.h"
#include "node/net/http/translation.h"

namespace tidemark::http {
namespace {

using protocol::Reply;

// --- Versions -----------------------------------------------------------------------------------

struct Version {
  protocol::LogIndex index = 0;
  std::optional<uint32_t> stamp;
};

void SetVersionHeaders(const Version& version, Exchange* exchange) {
  std::string* const headers = exchange->headers();
  if (!version.stamp) return AppendAtOnce(headers, "ETag: \"", version.index, "\"\r\n");
  std::array<char, 8> stamp;
  WriteHex(*version.stamp, stamp.size(), stamp.data());
  AppendAtOnce(headers, "ETag: \"", version.index, "-", stamp, "\"\r\n");
}

bool IsETag(std::string_view tag) {
  if (tag.starts_with("W/")) tag.remove_prefix(2);
  return tag.starts_with('"') && tag.find('"', 1) == tag.size() - 1;
}

// Parses an ETag, or returns nullopt if no node could have issued it. Accepts the changes of
// compressing proxies, which make an ETag weak (nginx, haproxy) or append the encoding (Apache,
// Caddy).
std::optional<Version> VersionIn(std::string_view tag) {
  if (!IsETag(tag)) return std::nullopt;
  tag.remove_prefix(tag.find('"') + 1);
  tag.remove_suffix(1);
  for (const std::string_view encoding : {"-gzip", "-deflate", "-br", "-zstd"}) {
    if (tag.ends_with(encoding)) tag.remove_suffix(encoding.size());
  }
  const bool has_stamp = tag.find('-') != std::string_view::npos;
  const std::string_view index = TakeUntil('-', &tag);
  if (index.starts_with('0')) return std::nullopt;
  json::Problem problem;
  Version version{
      json::Checked(json::JsonView::Number(index), &problem).Uint(1, json::kMaxSafeInteger)};
  if (has_stamp) {
    version.stamp = static_cast<uint32_t>(json::Checked(TextView(tag), &problem).Hex(8));
  }
  return problem.found() ? std::nullopt : std::optional(version);
}

bool ListsVersion(std::string_view tags, const std::optional<protocol::KeyMeta>& meta) {
  if (tags == "*") return true;
  while (meta && !tags.empty()) {
    const std::string_view tag = WithoutSpaces(TakeUntil(',', &tags));
    const std::optional<Version> version = IsPrintable(tag) ? VersionIn(tag) : std::nullopt;
    if (version && version->index == meta->mod_index &&
        version->stamp.value_or(meta->mod_stamp) == meta->mod_stamp) {
      return true;
    }
  }
  return false;
}

Problem OtherVersion(std::string text, std::optional<protocol::LogIndex> mod_index) {
  return ProblemOf({.code = protocol::ErrorCode::kPreconditionFailed,
                    .text = std::move(text),
                    .reason = protocol::Reason::kIndexMismatch,
                    .mod_index = mod_index});
}

// Adds If-Match or If-None-Match to `*condition`, which already holds any if_index parameter.
std::optional<Problem> ReadCondition(const Request& request, protocol::Condition* condition) {
  const std::optional<std::string_view> match = request.Find(Header::kIfMatch);
  const std::optional<std::string_view> none_match = request.Find(Header::kIfNoneMatch);
  if (match.has_value() + none_match.has_value() + !condition->empty() > 1) {
    return Malformed("a write takes only one of If-Match, If-None-Match and if_index");
  }
  if (none_match) {
    if (*none_match != "*") return Malformed("If-None-Match: a write takes only *");
    condition->index = 0;
  } else if (match == "*") {
    condition->exists = true;
  } else if (match) {
    if (!IsETag(*match) || !IsPrintable(*match)) {
      return Malformed(Concat("If-Match: expected * or one ETag with its quotes, as in ",
                              "\"12-5be1c09a\", got ", Excerpt(*match)));
    }
    const std::optional<Version> version = VersionIn(*match);
    if (!version) return OtherVersion("If-Match: no key has such an ETag", std::nullopt);
    condition->index = version->index;
    condition->stamp = version->stamp;
  }
  return std::nullopt;
}

// --- Reads --------------------------------------------------------------------------------------

void RespondWithValue(std::string value, const std::optional<protocol::KeyMeta>& meta,
                      Exchange* exchange) {
  if (meta) SetVersionHeaders({meta->mod_index, meta->mod_stamp}, exchange);
  if (meta && meta->ttl_ms) {
    AppendAtOnce(exchange->headers(), "Tidemark-Ttl-Ms: ", *meta->ttl_ms, "\r\n");
  }
  const std::optional<std::string_view> match = exchange->request().Find(Header::kIfMatch);
  if (match && !ListsVersion(*match, meta)) {
    return exchange->Fail(OtherVersion("If-Match: the key has another version",
                                       meta ? std::optional(meta->mod_index) : std::nullopt));
  }
  const std::optional<std::string_view> known = exchange->request().Find(Header::kIfNoneMatch);
  if (known && ListsVersion(*known, meta)) return exchange->Respond(304, "", "");
  RespondWithJson(std::move(value), exchange);
}

void AnswerRead(Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  auto& ok = std::get<protocol::RywReadOk>(reply.body);
  SetSessionHeader(reply, exchange);
  SetServedHeaders(ok.served, exchange);
  SetStaleHeader(ok.bounds, exchange);
  RespondWithValue(std::move(ok.value), ok.meta, exchange);
}

void AnswerBatchRead(Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const auto& ok = std::get<protocol::ScanOk>(reply.body);
  SetSessionHeader(reply, exchange, ok.since.index);
  SetServedHeaders(ok.served, exchange);
  SetStaleHeader(ok.bounds, exchange);
  const auto write = [&ok](ReplyJson& fields) {
    fields.List("items", ok.page.items);
    fields.Count("index", ok.since.index);
    fields.Object("since", ok.since);
    fields.Name("served_by", NodeOf(ok.served));
    DescribeStale(fields, ok.bounds);
  };
  RespondWithJson(JsonObject(write), exchange);
}

// --- Writes -------------------------------------------------------------------------------------

template <typename Ok>
void AnswerWrite(Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const Ok& ok = std::get<Ok>(reply.body);
  const protocol::LogIndex index = ok.commit_index.value();
  SetSessionHeader(reply, exchange, index);
  if constexpr (std::is_same_v<Ok, protocol::WriteOk>) {
    // The ETag gets the session token's `stamp` (a random id of its term) only if the token points
    // to this write's log entry. After a retry it points to a later entry, perhaps of another term.
    const bool names_write = reply.session && reply.session->index == index;
    SetVersionHeaders({index, names_write ? std::optional(reply.session->stamp) : std::nullopt},
                      exchange);
  }
  const auto write = [&ok](ReplyJson& fields) {
    if constexpr (std::is_same_v<Ok, protocol::TxnOk>) fields.Rows("txn", ok.ops);
    fields.Count("commit_index", ok.commit_index);
  };
  RespondWithJson(JsonObject(write), exchange);
}

template <typename Operation, typename Ok>
void WriteIfConditionHolds(std::optional<protocol::ClientRequest> request, Exchange* exchange) {
  if (!request) return;
  auto& operation = std::get<Operation>(std::get<protocol::WriteRequest>(request->body).operation);
  if (const auto problem = ReadCondition(exchange->request(), &operation.condition)) {
    return exchange->Fail(*problem);
  }
  exchange->Ask(*std::move(request), AnswerWrite<Ok>);
}

// Refuses the request, and returns true, if it has If-Match or If-None-Match, which would otherwise
// be silently ignored.
bool RefuseConditions(Exchange* exchange) {
  const Request& request = exchange->request();
  if (!request.Find(Header::kIfMatch) && !request.Find(Header::kIfNoneMatch)) return false;
  exchange->Fail(Malformed(
      R"(If-Match and If-None-Match are for single keys; a txn has ["if_index", key, index])"));
  return true;
}

bool RefuseOtherFields(const json::JsonView& body, std::string_view known, Exchange* exchange) {
  for (size_t i = 0; i < body.member_count(); ++i) {
    const std::string_view name = body.key(i).string_value();
    if (!known.empty() && name == known) continue;
    exchange->Fail(Malformed(Concat("unknown field ", Excerpt(name), " in the body; known: ",
                                    known.empty() ? "none" : known, AdviceForUnknown(name))));
    return true;
  }
  return false;
}

}  // namespace

void GetKey(Exchange* exchange) {
  std::optional<protocol::ClientRequest> request =
      Translate(exchange, "ryw_read",
                {{"key", TextView(exchange->key())}, {"meta", json::JsonView::Bool(true)}});
  if (request) exchange->Ask(*std::move(request), AnswerRead);
}

void PutKey(Exchange* exchange) {
  const std::optional<json::JsonScan> body =
      ReadJson(exchange, "the body", exchange->request().body);
  if (!body) return;
  WriteIfConditionHolds<protocol::Write, protocol::WriteOk>(
      Translate(exchange, "write", {{"key", TextView(exchange->key())}, {"value", body->root()}}),
      exchange);
}

void DeleteKey(Exchange* exchange) {
  if (!exchange->request().body.empty()) {
    return exchange->Fail(Malformed("a DELETE takes no body; If-Match makes it conditional"));
  }
  WriteIfConditionHolds<protocol::Delete, protocol::DeleteOk>(
      Translate(exchange, "delete", {{"key", TextView(exchange->key())}}), exchange);
}

void PostBatchRead(Exchange* exchange) {
  if (RefuseConditions(exchange)) return;
  const std::optional<json::JsonScan> body =
      ReadJson(exchange, "the body", exchange->request().body);
  if (!body) return;
  const json::JsonView& root = body->root();
  if (root.is_object() && RefuseOtherFields(root, "keys", exchange)) return;
  const json::JsonView* const keys = root.Find("keys");
  std::optional<protocol::ClientRequest> request =
      Translate(exchange, "batch_read", {{"keys", keys == nullptr ? root : *keys}});
  if (request) exchange->Ask(*std::move(request), AnswerBatchRead);
}

void PostTxn(Exchange* exchange) {
  if (RefuseConditions(exchange)) return;
  const std::optional<json::JsonScan> body =
      ReadJson(exchange, "the body", exchange->request().body);
  if (!body) return;
  const json::JsonView& root = body->root();
  if (root.is_object() && RefuseOtherFields(root, "txn", exchange)) return;
  const json::JsonView* const ops = root.Find("txn");
  std::optional<protocol::ClientRequest> request =
      Translate(exchange, "txn", {{"txn", ops == nullptr ? root : *ops}});
  if (request) exchange->Ask(*std::move(request), AnswerWrite<protocol::TxnOk>);
}

void PutLimit(Exchange* exchange) {
  if (RefuseConditions(exchange)) return;
  const std::optional<json::JsonScan> body =
      ReadJson(exchange, "the body", exchange->request().body);
  if (!body) return;
  constexpr std::string_view kField = "max_data_bytes";
  const json::JsonView* const bytes = body->root().Find(kField);
  if (bytes == nullptr) {
    return exchange->Fail(Malformed(R"(the body must be {"max_data_bytes": N}; 0 means no limit)"));
  }
  if (RefuseOtherFields(body->root(), kField, exchange)) return;
  std::optional<protocol::ClientRequest> request =
      Translate(exchange, "set_limit", {{kField, *bytes}});
  if (request) exchange->Ask(*std::move(request), AnswerWrite<protocol::SetLimitOk>);
}

void PostClient(Exchange* exchange) {
  if (RefuseConditions(exchange)) return;
  if (const std::string& text = exchange->request().body; !text.empty()) {
    const std::optional<json::JsonScan> body = ReadJson(exchange, "the body", text);
    if (!body) return;
    if (!body->root().is_object())
      return exchange->Fail(Malformed("the body must be {}, or empty"));
    if (RefuseOtherFields(body->root(), "", exchange)) return;
  }
  std::optional<protocol::ClientRequest> request = Translate(exchange, "open");
  if (!request) return;
  exchange->Ask(*std::move(request), [](Reply&& reply, Exchange* again) {
    if (RespondIfError(&reply, again)) return;
    const auto& ok = std::get<protocol::OpenOk>(reply.body);
    RespondWithJson(JsonObject([&ok](ReplyJson& fields) { Describe(fields, ok); }), again);
  });
}

}  // namespace tidemark::http
