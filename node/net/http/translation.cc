#include "node/net/http/translation.h"

#include <algorithm>
#include <cstdint>
#include <variant>

#include "absl/strings/ascii.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/checked.h"
#include "common/json/json.h"
#include "common/text/text_file.h"
#include "node/net/http/head_text.h"
#include "node/net/http/header_values.h"
#include "node/net/http/url.h"
#include "protocol/request_codec.h"
#include "protocol/session_text.h"

namespace tidemark::http {
namespace {

using json::JsonView;

// Caps a request's max_wait. Proxies time out after 60 s (nginx) or 50 s (Debian's haproxy.cfg),
// and then mark the node as failed.
constexpr Duration kMaxWait = Duration::Millis(45'000);

// Returns `text` as a JSON number if it is all digits. Otherwise returns a string, for which the
// decoder reports the type error.
JsonView JsonNumberView(std::string_view text) {
  const bool is_all_digits = !text.empty() && text.find_first_not_of("0123456789") == text.npos;
  return is_all_digits ? JsonView::Number(text) : JsonStringView(text);
}

// Converts a query parameter to a JSON value. "flag=" is refused as ambiguous: some clients send it
// for a missing value, and others for a bare "flag".
JsonView ParameterToJson(const Parameter& parameter) {
  const auto& [name, value, has_value] = parameter;
  if (name.ends_with("_ms") || name == "limit" || name == "if_index") return JsonNumberView(value);
  constexpr std::string_view kFlags[] = {"reverse", "keys_only",       "count_only",
                                         "meta",    "prefer_follower", "linearizable"};
  if (std::ranges::contains(kFlags, name)) {
    if (value == "true" || value == "1" || !has_value) return JsonView::Bool(true);
    if (value == "false" || value == "0") return JsonView::Bool(false);
  }
  return JsonStringView(value);
}

size_t QuotedBytes(std::string_view text) {
  size_t bytes = text.size() + 2;
  for (const char c : text) {
    if (c == '"' || c == '\\') bytes += 1;
    if (static_cast<uint8_t>(c) < ' ') bytes += 5;  // worst case: \u00XX
  }
  return bytes;
}

size_t MaxQuotedBytes(std::string_view text) { return 6 * text.size() + 2; }

size_t EquivalentLineBytes(Exchange* exchange, size_t (*quoted_bytes)(std::string_view)) {
  size_t bytes = exchange->request().body.size();
  if (!exchange->key().empty()) bytes += quoted_bytes(exchange->key());
  for (const Parameter& parameter : exchange->parameters()) bytes += quoted_bytes(parameter.value);
  return bytes;
}

// Refuses a request above the line protocol's size limit, because log entries and peer messages are
// sized for that limit.
bool CheckRequestSize(Exchange* exchange) {
  const uint64_t max_bytes = exchange->max_line_bytes();
  if (EquivalentLineBytes(exchange, MaxQuotedBytes) <= max_bytes ||
      EquivalentLineBytes(exchange, QuotedBytes) <= max_bytes) {
    return true;
  }
  Problem problem = Malformed(Concat("key, parameters and body together are longer than ",
                                     max_bytes, " bytes, the limit (", NameOf(Limit::kLine), ")"),
                              413);
  problem.error.reason = protocol::Reason::kTooLarge;
  problem.error.limit = {Limit::kLine, max_bytes};
  exchange->Fail(problem);
  return false;
}

struct SessionHeader {
  bool in_session = false;
  std::optional<protocol::Session> token;
  uint64_t seen_index = 0;
};

// Parses the Tidemark-Session header into `session_header`. Returns an error message, or an empty
// string.
std::string ParseSessionHeader(std::string_view text, SessionHeader* session_header) {
  session_header->in_session = true;
  if (text == "new") return "";
  const absl::StatusOr<protocol::Session> token =
      protocol::ParseSessionText(text, &session_header->seen_index);
  if (token.ok()) {
    session_header->token = *token;
    return "";
  }
  if (!IsPrintable(text)) {
    return Concat("expected a session token or new, got ", QuotedExcerpt(text));
  }
  if (protocol::HasSeveralTokens(text)) {
    return "a request takes one session token: send each of these in a read, oldest first";
  }
  return Concat(std::string(token.status().message()), ". To begin one, send new");
}

// Parses the Tidemark-Once header, and adds it to `views` as the field "once". Returns false if it
// is malformed.
bool AddWriteId(std::string_view text, json::JsonViews* views) {
  const auto colon_count = std::ranges::count(text, ':');
  if (!IsPrintable(text) || colon_count < 2 || colon_count > 3) return false;
  views->Add(JsonStringView("once"));
  JsonView* const begin = views->end();
  for (const std::string_view name : {"client", "seq", "key", "first_unanswered"}) {
    if (name == "first_unanswered" && colon_count == 2) break;
    const std::string_view part = TakeUntil(':', &text);
    views->Add(JsonStringView(name));
    views->Add(name == "key" ? JsonStringView(part) : JsonNumberView(part));
  }
  return views->CloseObject(begin);
}

// Sets the session and the staleness bound. A read without a Tidemark-Session header is
// linearizable whatever bound it names, so that a client that lost its token reads no stale value.
void ApplySessionAndBounds(const SessionHeader& session_header, bool linearizable,
                           const HttpConfig& http_config, protocol::ClientRequest* request) {
  request->session = session_header.token;
  const auto set_bounds = [&](auto& read) {
    if constexpr (requires { read.bounds; }) {
      std::optional<Duration>& max_staleness = read.bounds.max_staleness;
      // Apply the default stale_if_error only if the request has no staleness bound. Older clients
      // cannot tell when a reply exceeds their bound.
      if (!max_staleness && !read.bounds.stale_if_error) {
        read.bounds.stale_if_error = http_config.stale_if_error;
      }
      max_staleness = session_header.in_session && !linearizable
                          ? max_staleness.value_or(http_config.max_staleness)
                          : Duration();
    }
  };
  std::visit(set_bounds, request->body);
  protocol::AddSeenIndex(session_header.seen_index, request);
}

void CapMaxWait(protocol::ClientRequest* request) {
  const auto cap_wait = [](auto& read) {
    if constexpr (requires { read.max_wait; }) {
      if (read.max_wait > kMaxWait) read.max_wait = kMaxWait;
    }
  };
  std::visit(cap_wait, request->body);
}

// Returns a hint about why `text` is not valid JSON, or an empty string.
std::string_view InvalidJsonHint(std::string_view text) {
  if (text.starts_with("\x1F\x8B")) return ". It is compressed with gzip: send it as plain UTF-8";
  if (!WideEncodingProblem(text).empty()) {
    return ". Its encoding is UTF-16 or UTF-32: send it as UTF-8";
  }
  // JSON begins with an ASCII character, and has no zero bytes.
  if (!IsUtf8(text) || text.substr(0, 2).contains('\0')) {
    return ". Its encoding is not UTF-8: send it as UTF-8";
  }
  const bool is_word = !text.empty() && absl::ascii_isalpha(static_cast<uint8_t>(text[0]));
  return is_word ? ". A string needs its quotes" : "";
}

}  // namespace

bool IsPrintable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

std::optional<protocol::ClientRequest> TranslateRequest(Exchange* exchange, std::string_view type,
                                                        std::initializer_list<Field> fields) {
  const auto refuse = [exchange](std::string_view text) {
    exchange->Fail(Malformed(std::string(text)));
    return std::nullopt;
  };
  if (!CheckRequestSize(exchange)) return std::nullopt;
  SessionHeader session_header;
  if (const std::optional<std::string_view> text =
          exchange->request().FindHeader(Header::kSession)) {
    const std::string error = ParseSessionHeader(*text, &session_header);
    if (!error.empty()) return refuse(Concat(NameOf(Header::kSession), ": ", error));
  }

  constexpr size_t kExtraValueCount = 20;
  json::JsonViews views(2 * (fields.size() + exchange->parameters().size()) + kExtraValueCount);
  JsonView* const begin = views.end();
  for (const auto& [name, value] : fields) {
    views.Add(JsonStringView(name));
    views.Add(value);
  }
  for (const Parameter& parameter : exchange->parameters()) {
    if (std::ranges::contains(fields, parameter.name, &Field::first)) continue;
    views.Add(JsonStringView(parameter.name));
    views.Add(ParameterToJson(parameter));
  }
  // Give every request a session, so that its reply has a session token.
  views.Add(JsonStringView("session"));
  views.CloseObject(views.end());
  const std::optional<std::string_view> write_id = exchange->request().FindHeader(Header::kOnce);
  if (write_id && !AddWriteId(*write_id, &views)) {
    return refuse(Concat(NameOf(Header::kOnce), ": expected CLIENT:SEQ:KEY[:FIRST_UNANSWERED]"));
  }
  const bool has_unique_keys = views.CloseObject(begin);
  TM_ASSERT(has_unique_keys);

  json::Problem problem;
  const json::Checked body(views.root(), &problem);
  const protocol::RequestType* const request_type =
      protocol::FindRequestType(type, protocol::RequestSource::kClientConnection);
  TM_ASSERT(request_type != nullptr);
  protocol::ClientRequest request = protocol::DecodeClientRequest(*request_type, body, "", 0);
  const bool linearizable = body.Field("linearizable").BoolOr(false);
  if (problem.text.starts_with("once")) problem.text.replace(0, 4, NameOf(Header::kOnce));
  if (problem.found()) return refuse(problem.text);
  CapMaxWait(&request);
  if (request.from.has_session) {
    ApplySessionAndBounds(session_header, linearizable, exchange->http_config(), &request);
    request.accept_restored = true;
  }
  return request;
}

std::optional<json::JsonScan> ParseJsonOrFail(Exchange* exchange, std::string_view source_name,
                                              std::string_view text) {
  // Allow one nesting level less than the default. A line-protocol request uses a level to wrap its
  // values, and peer messages must not get deeper values from HTTP.
  constexpr int kMaxDepth = json::ParseLimits().max_depth - 1;
  // Editors and shells on Windows write a byte-order mark (RFC 8259, section 8.1).
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  const size_t skipped_bytes = text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  text.remove_prefix(skipped_bytes);
  json::BrokenScan scan_error;
  std::optional<json::JsonScan> scan = json::ScanJson(text, kMaxDepth, &scan_error);
  if (scan) return scan;
  exchange->Fail(Malformed(Concat(source_name, " is malformed JSON: ", scan_error.what, " at byte ",
                                  skipped_bytes + scan_error.offset, "; it begins ",
                                  QuotedExcerpt(text), InvalidJsonHint(text))));
  return std::nullopt;
}

void SetSessionHeader(const protocol::Reply& reply, Exchange* exchange,
                      std::optional<protocol::LogIndex> index) {
  std::string* const headers = exchange->headers();
  if (reply.session) {
    headers->append("Tidemark-Session: ");
    protocol::AppendSessionText(*reply.session, headers);
    AppendAtOnce(headers, "\r\nTidemark-Index: ", index.value_or(reply.session->index), "\r\n");
  } else if (index) {
    AppendAtOnce(headers, "Tidemark-Index: ", *index, "\r\n");
  }
}

const NodeId& ServingNodeOf(const protocol::ServedByNode& served) {
  return std::visit([](const auto& by) -> const NodeId& { return by.served_by; }, served);
}

void SetServedHeaders(const protocol::ServedByNode& served, Exchange* exchange) {
  std::string* const headers = exchange->headers();
  headers->append("Tidemark-Served-By: ");
  AppendPercentEncoded(ServingNodeOf(served), headers);
  const auto* const follower = std::get_if<protocol::ServedByFollower>(&served);
  AppendAtOnce(headers, "\r\nTidemark-Waited-Ms: ", follower == nullptr ? 0 : follower->waited_ms,
               "\r\n");
  if (ServingNodeOf(served) != exchange->http_config().node) {
    headers->append("Tidemark-Forwarded: true\r\n");
  }
  if (exchange->http_config().is_lazy) headers->append("Tidemark-Lazy: true\r\n");
  if (exchange->http_config().prefix.empty()) return;
  headers->append("Tidemark-Prefix: ");
  AppendPercentEncoded(exchange->http_config().prefix, headers);
  headers->append("\r\n");
}

void SetStaleHeader(const protocol::ReadBounds& bounds, Exchange* exchange) {
  if (!bounds.stale) return;
  const std::optional<Duration>& age = bounds.stale->age;
  ConcatTo(exchange->headers(), "Tidemark-Stale: ", age ? Concat(age->ToMillis()) : "unknown",
           "\r\n");
}

bool RespondIfError(protocol::Reply* reply, Exchange* exchange) {
  auto* const error = std::get_if<protocol::Error>(&reply->body);
  if (error == nullptr) return false;
  SetSessionHeader(*reply, exchange);
  if (error->served) SetServedHeaders(*error->served, exchange);
  SetStaleHeader(error->bounds, exchange);
  exchange->Fail(ProblemOf(std::move(*error)));
  return true;
}

void RespondWithJson(std::string json, Exchange* exchange) {
  json.push_back('\n');
  exchange->Respond(200, kJsonContentType, json);
}

}  // namespace tidemark::http
