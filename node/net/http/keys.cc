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
std::optional<Version> ParseETag(std::string_view tag) {
  if (!IsETag(tag)) return std::nullopt;
  tag.remove_prefix(tag.find('"') + 1);
  tag.remove_suffix(1);
  for (const std::string_view encoding : {"-gzip", "-deflate", "-br", "-zstd"}) {
    if (tag.ends_with(encoding)) tag.remove_suffix(encoding.size());
  }
  const bool has_stamp = tag.contains('-');
  const std::string_view index = TakeUntil('-', &tag);
  if (index.starts_with('0')) return std::nullopt;
  json::Problem problem;
  Version version{
      json::Checked(json::JsonView::Number(index), &problem).Uint(1, json::kMaxSafeInteger)};
  if (has_stamp) {
    version.stamp = static_cast<uint32_t>(json::Checked(JsonStringView(tag), &problem).Hex(8));
  }
  return problem.found() ? std::nullopt : std::optional(version);
}

bool ETagsMatch(std::string_view tags, const std::optional<protocol::KeyMeta>& meta) {
  if (tags == "*") return true;
  while (meta && !tags.empty()) {
    const std::string_view tag = TrimSpaces(TakeUntil(',', &tags));
    const std::optional<Version> version = IsPrintable(tag) ? ParseETag(tag) : std::nullopt;
    if (version && version->index == meta->mod_index &&
        version->stamp.value_or(meta->mod_stamp) == meta->mod_stamp) {
      return true;
    }
  }
  return false;
}

Problem VersionMismatchProblem(std::string text, std::optional<protocol::LogIndex> mod_index) {
  return ProblemOf({.code = protocol::ErrorCode::kPreconditionFailed,
                    .text = std::move(text),
                    .reason = protocol::Reason::kIndexMismatch,
                    .mod_index = mod_index});
}

// Adds If-Match or If-None-Match to `*condition`, which already holds any if_index parameter.
std::optional<Problem> ParseConditionHeaders(const Request& request,
                                             protocol::Condition* condition) {
  const std::optional<std::string_view> if_match = request.FindHeader(Header::kIfMatch);
  const std::optional<std::string_view> if_none_match = request.FindHeader(Header::kIfNoneMatch);
  if (if_match.has_value() + if_none_match.has_value() + !condition->empty() > 1) {
    return Malformed("a write takes only one of If-Match, If-None-Match and if_index");
  }
  if (if_none_match) {
    if (*if_none_match != "*") return Malformed("If-None-Match: a write takes only *");
    condition->index = 0;
  } else if (if_match == "*") {
    condition->must_exist = true;
  } else if (if_match) {
    if (!IsETag(*if_match) || !IsPrintable(*if_match)) {
      return Malformed(Concat("If-Match: expected * or one ETag with its quotes, as in ",
                              "\"12-5be1c09a\", got ", QuotedExcerpt(*if_match)));
    }
    const std::optional<Version> version = ParseETag(*if_match);
    if (!version) return VersionMismatchProblem("If-Match: no key has such an ETag", std::nullopt);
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
  const std::optional<std::string_view> if_match = exchange->request().FindHeader(Header::kIfMatch);
  if (if_match && !ETagsMatch(*if_match, meta)) {
    return exchange->Fail(
        VersionMismatchProblem("If-Match: the key has another version",
                               meta ? std::optional(meta->mod_index) : std::nullopt));
  }
  const std::optional<std::string_view> if_none_match =
      exchange->request().FindHeader(Header::kIfNoneMatch);
  if (if_none_match && ETagsMatch(*if_none_match, meta)) return exchange->Respond(304, "", "");
  RespondWithJson(std::move(value), exchange);
}

void RespondToRead(Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  auto& ok = std::get<protocol::RywReadOk>(reply.body);
  SetSessionHeader(reply, exchange);
  SetServedHeaders(ok.served, exchange);
  SetStaleHeader(ok.bounds, exchange);
  RespondWithValue(std::move(ok.value), ok.meta, exchange);
}

void RespondToBatchRead(Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const auto& ok = std::get<protocol::ScanOk>(reply.body);
  SetSessionHeader(reply, exchange, ok.since.index);
  SetServedHeaders(ok.served, exchange);
  SetStaleHeader(ok.bounds, exchange);
  const auto write_fields = [&ok](ReplyJson& fields) {
    fields.List("items", ok.page.items);
    fields.Count("index", ok.since.index);
    fields.Object("since", ok.since);
    fields.Name("served_by", ServingNodeOf(ok.served));
    DescribeStale(fields, ok.bounds);
  };
  RespondWithJson(BuildJsonObject(write_fields), exchange);
}

// --- Writes -------------------------------------------------------------------------------------

template <typename Ok>
void RespondToWrite(Reply&& reply, Exchange* exchange) {
  // This tells a client how long reads with an older session token may still miss the write.
  ConcatTo(exchange->headers(),
           "Tidemark-Max-Staleness-Ms: ", exchange->http_config().max_staleness.ToMillis(), "\r\n");
  if (RespondIfError(&reply, exchange)) return;
  const Ok& ok = std::get<Ok>(reply.body);
  const protocol::LogIndex index = ok.commit_index.value();
  SetSessionHeader(reply, exchange, index);
  if constexpr (std::is_same_v<Ok, protocol::WriteOk>) {
    // The ETag gets the session token's `stamp` (a random id of its term) only if the token points
    // to this write's log entry. After a retry it points to a later entry, perhaps of another term.
    const bool is_token_of_write = reply.session && reply.session->index == index;
    SetVersionHeaders(
        {index, is_token_of_write ? std::optional(reply.session->stamp) : std::nullopt}, exchange);
  }
  const auto write_fields = [&ok](ReplyJson& fields) {
    if constexpr (std::is_same_v<Ok, protocol::TxnOk>) fields.Rows("txn", ok.ops);
    fields.Count("commit_index", ok.commit_index);
  };
  RespondWithJson(BuildJsonObject(write_fields), exchange);
}

template <typename Operation, typename Ok>
void SubmitConditionalWrite(std::optional<protocol::ClientRequest> request, Exchange* exchange) {
  if (!request) return;
  auto& operation = std::get<Operation>(std::get<protocol::WriteRequest>(request->body).operation);
  if (const auto problem = ParseConditionHeaders(exchange->request(), &operation.condition)) {
    return exchange->Fail(*problem);
  }
  exchange->Submit(*std::move(request), RespondToWrite<Ok>);
}

// Refuses the request, and returns true, if it has If-Match or If-None-Match, which would otherwise
// be silently ignored.
bool RefuseConditionHeaders(Exchange* exchange) {
  const Request& request = exchange->request();
  if (!request.FindHeader(Header::kIfMatch) && !request.FindHeader(Header::kIfNoneMatch)) {
    return false;
  }
  exchange->Fail(Malformed(
      R"(If-Match and If-None-Match are for single keys; a txn has ["if_index", key, index])"));
  return true;
}

bool RefuseUnknownFields(const json::JsonView& body, std::string_view known_field,
                         Exchange* exchange) {
  for (size_t i = 0; i < body.member_count(); ++i) {
    const std::string_view name = body.key(i).string_value();
    if (!known_field.empty() && name == known_field) continue;
    exchange->Fail(
        Malformed(Concat("unknown field ", QuotedExcerpt(name), " in the body; known: ",
                         known_field.empty() ? "none" : known_field, AdviceForUnknownName(name))));
    return true;
  }
  return false;
}

}  // namespace

void GetKey(Exchange* exchange) {
  std::optional<protocol::ClientRequest> request = TranslateRequest(
      exchange, "ryw_read",
      {{"key", JsonStringView(exchange->key())}, {"meta", json::JsonView::Bool(true)}});
  if (request) exchange->Submit(*std::move(request), RespondToRead);
}

void PutKey(Exchange* exchange) {
  const std::optional<json::JsonScan> body =
      ParseJsonOrFail(exchange, "the body", exchange->request().body);
  if (!body) return;
  SubmitConditionalWrite<protocol::Write, protocol::WriteOk>(
      TranslateRequest(exchange, "write",
                       {{"key", JsonStringView(exchange->key())}, {"value", body->root()}}),
      exchange);
}

void DeleteKey(Exchange* exchange) {
  if (!exchange->request().body.empty()) {
    return exchange->Fail(Malformed("a DELETE takes no body; If-Match makes it conditional"));
  }
  SubmitConditionalWrite<protocol::Delete, protocol::DeleteOk>(
      TranslateRequest(exchange, "delete", {{"key", JsonStringView(exchange->key())}}), exchange);
}

void PostBatchRead(Exchange* exchange) {
  if (RefuseConditionHeaders(exchange)) return;
  const std::optional<json::JsonScan> body =
      ParseJsonOrFail(exchange, "the body", exchange->request().body);
  if (!body) return;
  const json::JsonView& root = body->root();
  if (root.is_object() && RefuseUnknownFields(root, "keys", exchange)) return;
  const json::JsonView* const keys = root.Find("keys");
  std::optional<protocol::ClientRequest> request =
      TranslateRequest(exchange, "batch_read", {{"keys", keys == nullptr ? root : *keys}});
  if (request) exchange->Submit(*std::move(request), RespondToBatchRead);
}

void PostTxn(Exchange* exchange) {
  if (RefuseConditionHeaders(exchange)) return;
  const std::optional<json::JsonScan> body =
      ParseJsonOrFail(exchange, "the body", exchange->request().body);
  if (!body) return;
  const json::JsonView& root = body->root();
  if (root.is_object() && RefuseUnknownFields(root, "txn", exchange)) return;
  const json::JsonView* const ops = root.Find("txn");
  std::optional<protocol::ClientRequest> request =
      TranslateRequest(exchange, "txn", {{"txn", ops == nullptr ? root : *ops}});
  if (request) exchange->Submit(*std::move(request), RespondToWrite<protocol::TxnOk>);
}

void PutLimit(Exchange* exchange) {
  if (RefuseConditionHeaders(exchange)) return;
  const std::optional<json::JsonScan> body =
      ParseJsonOrFail(exchange, "the body", exchange->request().body);
  if (!body) return;
  constexpr std::string_view kField = "max_data_bytes";
  const json::JsonView* const bytes = body->root().Find(kField);
  if (bytes == nullptr) {
    return exchange->Fail(Malformed(R"(the body must be {"max_data_bytes": N}; 0 means no limit)"));
  }
  if (RefuseUnknownFields(body->root(), kField, exchange)) return;
  std::optional<protocol::ClientRequest> request =
      TranslateRequest(exchange, "set_limit", {{kField, *bytes}});
  if (request) exchange->Submit(*std::move(request), RespondToWrite<protocol::SetLimitOk>);
}

void PostClient(Exchange* exchange) {
  if (RefuseConditionHeaders(exchange)) return;
  if (const std::string& text = exchange->request().body; !text.empty()) {
    const std::optional<json::JsonScan> body = ParseJsonOrFail(exchange, "the body", text);
    if (!body) return;
    if (!body->root().is_object()) {
      return exchange->Fail(Malformed("the body must be {}, or empty"));
    }
    if (RefuseUnknownFields(body->root(), "", exchange)) return;
  }
  std::optional<protocol::ClientRequest> request = TranslateRequest(exchange, "open");
  if (!request) return;
  exchange->Submit(*std::move(request), [](Reply&& reply, Exchange* resumed) {
    if (RespondIfError(&reply, resumed)) return;
    const auto& ok = std::get<protocol::OpenOk>(reply.body);
    RespondWithJson(BuildJsonObject([&ok](ReplyJson& fields) { Describe(fields, ok); }), resumed);
  });
}

}  // namespace tidemark::http
