#include "node/wire/gateway.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/in_place.h"
#include "common/base/overloaded.h"
#include "common/json/checked.h"
#include "common/json/excerpt.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/json/parse.h"
#include "common/json/scan.h"
#include "common/json/view.h"
#include "node/wire/peer/peer_codec.h"
#include "protocol/error_phrases.h"
#include "protocol/request_codec.h"
#include "protocol/requests.h"

namespace tidemark::wire {

using json::BrokenScan;
using json::Checked;
using json::Escaped;
using json::Json;
using json::JsonScan;
using json::JsonView;
using json::kByteOrderMark;
using json::kNestedLimits;
using json::ParseError;
using json::ParseLimits;
using json::ParseWithErrorMessage;
using json::Problem;
using json::ScanJson;
using json::Shortened;
using json::ViewsOf;
using protocol::AdvanceRequest;
using protocol::AuthRequest;
using protocol::ClientRef;
using protocol::DecodeClientRequest;
using protocol::DecodeConnectionRequest;
using protocol::ErrorCode;
using protocol::FindRequest;
using protocol::InitRequest;
using protocol::IsForServer;
using protocol::KnownRequests;
using protocol::RequestType;
using protocol::Source;

namespace {

Source SourceOf(const GatewayOptions& options) {
  if (options.of_one_client) return Source::kClient;
  return options.virtual_clock ? Source::kStdinWithVirtualClock : Source::kStdin;
}

// How the errors begin that quote a line at other places than after "got".
constexpr std::string_view kMalformedJson = "malformed JSON";
constexpr std::string_view kUnknownType = "unknown request type";
constexpr std::string_view kUnaskedReply = "a reply that this node did not ask for";

constexpr size_t kExcerptBytes = 120;
// The most bytes that are reparsed with the slower JSON parser to get a better error message.
constexpr size_t kMaxDescribed = size_t{16} << 10;

// Returns the string field `name` of a possibly malformed message, or "". `Value` is Json or
// JsonView.

template <typename Value>
std::string StringIn(const Value& object, std::string_view name) {
  const Value* field = object.Find(name);
  return field != nullptr && field->is_string() ? std::string(field->string_value()) : "";
}

// Returns the `body` field of `message`, or null. A client with its own connection may omit the
// envelope: if `type` or `msg_id` is at the top level instead, returns `message` itself.
template <typename Value>
const Value* BodyIn(const Value& message, const GatewayOptions& options) {
  const Value* const body = message.Find("body");
  if (body != nullptr || !options.of_one_client) return body;
  return message.Find("type") != nullptr || message.Find("msg_id") != nullptr ? &message : nullptr;
}

// Returns the client to send an error about `message` to, if any. Replies are never answered, or
// two nodes could exchange errors forever.
template <typename Value>
std::optional<ClientRef> Answerable(const Value& message, const GatewayOptions& options) {
  std::string src = StringIn(message, "src");
  const Value* body = BodyIn(message, options);
  if (body == nullptr) return std::nullopt;
  const bool of_peer = src.empty() || IsPeerMessage(StringIn(*body, "type"));
  if (of_peer && !options.of_one_client) return std::nullopt;
  if (body->Find("in_reply_to") != nullptr) return std::nullopt;
  const Value* msg_id = body->Find("msg_id");
  const std::optional<int64_t> id = msg_id == nullptr ? std::nullopt : msg_id->AsInt64();
  if (!id) return std::nullopt;
  return ClientRef{std::move(src), *id};
}

// Rewords a JSON syntax error to the text of earlier releases, which users' test transcripts quote.
void KeepReleasedWords(std::string* text) {
  constexpr std::string_view kLogged = "malformed JSON: invalid syntax";
  if (text->starts_with(kLogged))
    text->replace(0, kLogged.size(), "malformed JSON: this is no JSON");
}

// Returns the start of an error's text, without the parts that quote the refused line. Those may be
// from a value, even if they are a field's name or a type.
std::string_view WithoutQuotations(std::string_view text) {
  for (const std::string_view start : {kMalformedJson, kUnknownType, kUnaskedReply}) {
    if (text.starts_with(start)) return start;
  }
  return text.substr(0, std::min(text.find(", got "), text.find("; got ")));
}

// More people may read the log of a server than may read its keys, so only stdin is quoted.
std::string LogText(std::string_view error, std::string_view line, const GatewayOptions& options) {
  if (options.of_one_client) error = WithoutQuotations(error);
  std::string log = Concat("refused a message: ", Escaped(WithoutSecrets(error), 1000));
  if (options.of_one_client) return log;
  // Look beyond the excerpt, to recognize an access token that begins at the excerpt's end.
  const std::string beginning = WithoutSecrets(line.substr(0, 2 * kExcerptBytes));
  return Concat(log, "; it begins: ", Escaped(beginning, kExcerptBytes));
}

// Builds the refusal of `line`. `message` is the part of the line that could be parsed.
template <typename Value>
[[gnu::cold]] Incoming Refuse(const Value& message, std::string_view line, protocol::Error error,
                              const GatewayOptions& options) {
  TM_ASSERT(!error.text.empty());
  std::string log = LogText(error.text, line, options);
  KeepReleasedWords(&error.text);
  return {StringIn(message, "dest"),
          {},
          Refused{Answerable(message, options), std::move(error), std::move(log)},
          BodyIn(message, options) == &message};
}

protocol::Error Malformed(std::string text) {
  protocol::Error error;
  error.code = ErrorCode::kMalformed;
  error.text = std::move(text);
  return error;
}

protocol::Error TooLong(const GatewayOptions& options) {
  protocol::Error error = Malformed(Concat(
      "the line is longer than ", options.max_line_bytes, " bytes, the limit (",
      NameOf(Limit::kLine), "); ", protocol::phrases::kNothingDone, " send a shorter message"));
  error.reason = protocol::Reason::kTooLarge;
  error.limit = {Limit::kLine, options.max_line_bytes};
  return error;
}

Incoming RefuseUnknown(const JsonView& message, std::string_view line, std::string_view type,
                       const GatewayOptions& options) {
  const JsonView* const body = BodyIn(message, options);
  TM_ASSERT(body != nullptr);
  protocol::Error error;
  if (body->Find("in_reply_to") != nullptr) {
    error = Malformed(Concat(kUnaskedReply, ": \"", Shortened(type), "\""));
  } else {
    error.code = ErrorCode::kNotSupported;
    error.text = Concat(kUnknownType, " \"", Shortened(type),
                        "\"; known: ", KnownRequests(SourceOf(options)));
  }
  return Refuse(message, line, std::move(error), options);
}

using Message = decltype(Incoming::message);

Message DecodeAsked(const RequestType& type, const Checked& body, std::string_view src) {
  TM_ASSERT(body.ok());
  const int64_t msg_id = body.Field("msg_id").Int(std::numeric_limits<int64_t>::min(),
                                                  std::numeric_limits<int64_t>::max());
  if (IsForServer(type)) {
    return MakeVariant<Message>([&] { return DecodeClientRequest(type, body, src, msg_id); });
  }
  return std::visit([](auto asked) { return Message(std::move(asked)); },
                    DecodeConnectionRequest(type, body, {std::string(src), msg_id}));
}

// Returns the `src` or `dest` in `field`. Both are optional on a client's own connection.
std::string_view NameIn(const Checked& field, const GatewayOptions& options) {
  return options.of_one_client && !field.present() ? "" : field.Text();
}

std::optional<uint64_t> IdOf(const JsonView& json) {
  const JsonView* const id = json.Find("id");
  const std::optional<int64_t> number = id == nullptr ? std::nullopt : id->AsInt64();
  return number && *number >= 0 ? std::optional(static_cast<uint64_t>(*number)) : std::nullopt;
}

// Decodes a line that is valid JSON.
Incoming DecodeMessage(const JsonView& json, std::string_view line, const GatewayOptions& options) {
  Problem problem;
  Checked message(json, &problem);
  message.Object();
  const std::string_view src = NameIn(message.Field("src"), options);
  const std::string_view dest = NameIn(message.Field("dest"), options);
  const bool bare = options.of_one_client && BodyIn(json, options) == &json;
  const Checked body = bare ? message : message.Field("body");
  body.Object();
  const std::string_view type = body.Field("type").Text();
  const auto decode = [&]() -> Message {
    if (problem.found()) return Refused();
    const bool replies = body.json()->Find("in_reply_to") != nullptr;
    const RequestType* const request = replies ? nullptr : FindRequest(type, SourceOf(options));
    if (request != nullptr) return DecodeAsked(*request, body, src);
    if (!IsPeerMessage(type) || options.of_one_client) {
      return RefuseUnknown(json, line, type, options).message;
    }
    return DecodePeerMessage(type, body, std::string(src), std::string(dest));
  };
  Incoming incoming{std::string(dest), std::nullopt, decode(), bare};
  if (problem.found()) incoming = Refuse(json, line, Malformed(std::move(problem.text)), options);
  incoming.id = IdOf(json);
  return incoming;
}

constexpr ParseLimits kClientLimits;

bool IsFromPeer(const JsonView& message, const GatewayOptions& options) {
  const JsonView* body = message.Find("body");
  return body != nullptr && !options.of_one_client && IsPeerMessage(StringIn(*body, "type"));
}

// Strips a trailing number. A syntax error may have cut that number short, so it must not be used
// as the msg_id.
std::string_view WithoutLastNumber(std::string_view line) {
  size_t last = line.find_last_not_of("0123456789+-.eE");
  return last == std::string_view::npos ? "" : line.substr(0, last + 1);
}

// Removes the number at the very end of `*partial`.
void DropLastNumber(Json* partial) {
  if (partial->is_array() && !partial->items().empty()) {
    DropLastNumber(&partial->mutable_items().back());
  } else if (partial->is_object() && !partial->members().empty()) {
    DropLastNumber(&partial->mutable_members().back().second);
  } else if (partial->is_number()) {
    *partial = Json();
  }
}

// Reparses `line` with the slower parser, to explain what is wrong. `number_end` is the end offset
// of the last number that was scanned.
Incoming DecodeUncertain(std::string_view line, size_t number_end, const GatewayOptions& options) {
  ParseError error;
  const absl::StatusOr<Json> json = ParseWithErrorMessage(line, kClientLimits, &error);
  if (json.ok()) return DecodeMessage(ViewsOf(*json).root(), line, options);
  // Drop a number that directly precedes the error, because it may be incomplete: "01" and "0-"
  // must not be read as msg_id 0.
  const size_t whole = WithoutLastNumber(line.substr(0, error.offset)).size();
  if (number_end > whole && number_end <= error.offset) DropLastNumber(&error.partial);
  return Refuse(error.partial, line,
                Malformed(Concat(kMalformedJson, ": ", std::string(json.status().message()))),
                options);
}

// Returns how many bytes of the malformed `line` must be reparsed for a detailed error message:
// usually those up to the error.
size_t BytesInWords(std::string_view line, const BrokenScan& broken) {
  TM_ASSERT(broken.offset <= line.size());
  const bool to_the_end = broken.what.empty() || line.starts_with(kByteOrderMark);
  return to_the_end ? line.size() : broken.offset;
}

// Builds the error for malformed JSON without reparsing the line. Only a line with the type of a
// peer message can be above the size limit here.
protocol::Error MalformedLate(const BrokenScan& broken, size_t size,
                              const GatewayOptions& options) {
  if (size > options.max_line_bytes) {
    return Malformed(Concat("malformed JSON, in a line of ", size,
                            " bytes, which only messages of other nodes may have"));
  }
  if (broken.what.empty()) {
    return Malformed(Concat("malformed JSON: arrays and objects are nested deeper than ",
                            kClientLimits.max_depth));
  }
  return Malformed(Concat("malformed JSON: ", broken.what, " at byte ", broken.offset));
}

}  // namespace

bool IsBlank(std::string_view line) {
  return line.find_first_not_of(" \t\r") == std::string_view::npos;
}

// Refusing a line must take no longer than accepting it. Otherwise a few long lines could delay all
// other messages, including heartbeats.
Incoming Decode(std::string_view line, bool truncated, const GatewayOptions& options) {
  BrokenScan broken;
  const std::optional<JsonScan> scan = ScanJson(line, kNestedLimits.max_depth, &broken);
  const JsonView& read = scan ? scan->root() : broken.read->root();
  const bool is_long = line.size() > options.max_line_bytes;
  const bool within_client_limits = scan && !is_long && scan->depth <= kClientLimits.max_depth;
  // A line above the client limits must have a peer message type. Checking `src` is not enough: a
  // client could pose as a peer, and its request could make a log entry too long for other nodes.
  if (!truncated && (within_client_limits || (scan && IsFromPeer(read, options)))) {
    return DecodeMessage(read, line, options);
  }
  if (truncated || (scan && is_long)) return Refuse(read, line, TooLong(options), options);
  if (IsBlank(line)) return Refuse(read, line, Malformed("the line is empty"), options);
  if (is_long || BytesInWords(line, broken) > kMaxDescribed) {
    return Refuse(read, line, MalformedLate(broken, line.size(), options), options);
  }
  return DecodeUncertain(line, broken.number_end, options);
}

std::string TypeIn(std::string_view beginning) {
  BrokenScan broken;
  const std::optional<JsonScan> scan = ScanJson(beginning, kNestedLimits.max_depth, &broken);
  const JsonView* const body = (scan ? scan->root() : broken.read->root()).Find("body");
  return body == nullptr ? "" : StringIn(*body, "type");
}

// A refused line may have no readable type or field names, so a token's secret is recognized by its
// shape: a word with a digit, which is either long or was shortened for an error's text.
std::string WithoutSecrets(std::string_view text) {
  constexpr std::string_view kBreaks = " \"',.:[]{}";
  constexpr size_t kLongWord = 21;  // longer than any 64-bit number
  const auto end_of_word = [&](size_t at) {
    return std::min(text.find_first_of(kBreaks, at), text.size());
  };
  std::string masked(text);
  for (size_t begin = 0; begin < text.size(); begin = end_of_word(begin) + 1) {
    const std::string_view word = text.substr(begin, end_of_word(begin) - begin);
    const bool has_digit = word.find_first_of("0123456789") != std::string_view::npos;
    const bool was_shortened = text.substr(begin + word.size()).starts_with("...");
    if (!has_digit || (word.size() < kLongWord && !was_shortened)) continue;
    // A stray character may have split the token, so also mask the words that are that close.
    const size_t from = begin < 2 ? 0 : text.find_last_of(kBreaks, begin - 2) + 1;
    const size_t to = end_of_word(begin + word.size() + 1);
    for (size_t i = from; i < to; ++i) {
      if (kBreaks.find(text[i]) == std::string_view::npos) masked[i] = '*';
    }
  }
  return masked;
}

std::string Misdirected(std::string_view node, std::string_view dest) {
  return Concat("dest: this is ", node, ", and the message is for \"", Shortened(dest), "\"");
}

ClientLine DecodeClientLine(std::string_view line, bool truncated, const GatewayOptions& options) {
  TM_ASSERT(options.of_one_client);
  Incoming incoming = Decode(line, truncated, options);
  ClientLine decoded;
  decoded.dest = std::move(incoming.dest);
  decoded.bare = incoming.bare;
  const auto take = [&decoded](auto& message) {
    decoded.message.emplace<std::decay_t<decltype(message)>>(std::move(message));
  };
  const auto impossible = [] { TM_ASSERT(!"no client's connection brings this"); };
  std::visit(Overloaded{[&](AuthRequest& auth) { take(auth); },
                        [&](protocol::ClientRequest& request) { take(request); },
                        [&](Refused& refused) { take(refused); },
                        [&](InitRequest&) { impossible(); }, [&](AdvanceRequest&) { impossible(); },
                        [&](server::PeerMessage&) { impossible(); }},
             incoming.message);
  return decoded;
}

}  // namespace tidemark::wire
