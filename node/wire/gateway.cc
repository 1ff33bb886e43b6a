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
using protocol::AcceptedRequestNames;
using protocol::AdvanceRequest;
using protocol::AuthRequest;
using protocol::ClientRef;
using protocol::DecodeClientRequest;
using protocol::DecodeConnectionRequest;
using protocol::ErrorCode;
using protocol::FindRequestType;
using protocol::InitRequest;
using protocol::IsForServer;
using protocol::RequestSource;
using protocol::RequestType;

namespace {

RequestSource SourceOf(const GatewayOptions& options) {
  if (options.is_client_connection) return RequestSource::kClientConnection;
  return options.virtual_clock ? RequestSource::kStdinWithVirtualClock : RequestSource::kStdin;
}

// How the errors begin that quote a line at other places than after "got".
constexpr std::string_view kMalformedJsonPrefix = "malformed JSON";
constexpr std::string_view kUnknownTypePrefix = "unknown request type";
constexpr std::string_view kUnexpectedReplyPrefix = "a reply that this node did not ask for";

constexpr size_t kExcerptBytes = 120;
// The most bytes that are reparsed with the slower JSON parser to get a better error message.
constexpr size_t kMaxReparsedBytes = size_t{16} << 10;

// Returns the string field `name` of a possibly malformed message, or "". `Value` is Json or
// JsonView.

template <typename Value>
std::string StringFieldOrEmpty(const Value& object, std::string_view name) {
  const Value* field = object.Find(name);
  return field != nullptr && field->is_string() ? std::string(field->string_value()) : "";
}

// Returns the `body` field of `message`, or null. A client with its own connection may omit the
// envelope: if `type` or `msg_id` is at the top level instead, returns `message` itself.
template <typename Value>
const Value* FindBody(const Value& message, const GatewayOptions& options) {
  const Value* const body = message.Find("body");
  if (body != nullptr || !options.is_client_connection) return body;
  return message.Find("type") != nullptr || message.Find("msg_id") != nullptr ? &message : nullptr;
}

// Returns the client to send an error about `message` to, if any. Replies are never answered, or
// two nodes could exchange errors forever.
template <typename Value>
std::optional<ClientRef> FindReplyAddress(const Value& message, const GatewayOptions& options) {
  std::string src = StringFieldOrEmpty(message, "src");
  const Value* body = FindBody(message, options);
  if (body == nullptr) return std::nullopt;
  const bool is_from_peer = src.empty() || IsPeerMessageType(StringFieldOrEmpty(*body, "type"));
  if (is_from_peer && !options.is_client_connection) return std::nullopt;
  if (body->Find("in_reply_to") != nullptr) return std::nullopt;
  const Value* msg_id = body->Find("msg_id");
  const std::optional<int64_t> id = msg_id == nullptr ? std::nullopt : msg_id->AsInt64();
  if (!id) return std::nullopt;
  return ClientRef{std::move(src), *id};
}

// This text of a syntax error is part of the protocol, because users' golden transcripts quote it.
void UseProtocolWording(std::string* text) {
  constexpr std::string_view kParserWording = "malformed JSON: invalid syntax";
  if (text->starts_with(kParserWording)) {
    text->replace(0, kParserWording.size(), "malformed JSON: this is no JSON");
  }
}

// Returns the start of an error's text, without the parts that quote the refused line. Those may be
// from a value, even if they are a field's name or a type.
std::string_view WithoutQuotedInput(std::string_view text) {
  for (const std::string_view prefix :
       {kMalformedJsonPrefix, kUnknownTypePrefix, kUnexpectedReplyPrefix}) {
    if (text.starts_with(prefix)) return prefix;
  }
  return text.substr(0, std::min(text.find(", got "), text.find("; got ")));
}

// More people may read the log of a server than may read its keys, so only stdin is quoted.
std::string FormatRefusalLog(std::string_view error, std::string_view line,
                             const GatewayOptions& options) {
  if (options.is_client_connection) error = WithoutQuotedInput(error);
  std::string log_text = Concat("refused a message: ", Escaped(MaskSecrets(error), 1000));
  if (options.is_client_connection) return log_text;
  // Look beyond the excerpt, to recognize an access token that begins at the excerpt's end.
  const std::string masked_excerpt = MaskSecrets(line.substr(0, 2 * kExcerptBytes));
  return Concat(log_text, "; it begins: ", Escaped(masked_excerpt, kExcerptBytes));
}

// Builds the refusal of `line`. `message` is the part of the line that could be parsed.
template <typename Value>
[[gnu::cold]] DecodedLine MakeRefusal(const Value& message, std::string_view line,
                                      protocol::Error error, const GatewayOptions& options) {
  TM_ASSERT(!error.text.empty());
  std::string log_text = FormatRefusalLog(error.text, line, options);
  UseProtocolWording(&error.text);
  return {StringFieldOrEmpty(message, "dest"),
          {},
          LineRefusal{FindReplyAddress(message, options), std::move(error), std::move(log_text)},
          FindBody(message, options) == &message};
}

protocol::Error MalformedError(std::string text) {
  protocol::Error error;
  error.code = ErrorCode::kMalformed;
  error.text = std::move(text);
  return error;
}

protocol::Error LineTooLongError(const GatewayOptions& options) {
  protocol::Error error = MalformedError(Concat(
      "the line is longer than ", options.max_line_bytes, " bytes, the limit (",
      NameOf(Limit::kLine), "); ", protocol::phrases::kNothingDone, " send a shorter message"));
  error.reason = protocol::Reason::kTooLarge;
  error.limit = {Limit::kLine, options.max_line_bytes};
  return error;
}

DecodedLine RefuseUnknownType(const JsonView& message, std::string_view line, std::string_view type,
                              const GatewayOptions& options) {
  const JsonView* const body = FindBody(message, options);
  TM_ASSERT(body != nullptr);
  protocol::Error error;
  if (body->Find("in_reply_to") != nullptr) {
    error = MalformedError(Concat(kUnexpectedReplyPrefix, ": \"", Shortened(type), "\""));
  } else {
    error.code = ErrorCode::kNotSupported;
    error.text = Concat(kUnknownTypePrefix, " \"", Shortened(type),
                        "\"; known: ", AcceptedRequestNames(SourceOf(options)));
  }
  return MakeRefusal(message, line, std::move(error), options);
}

using Message = decltype(DecodedLine::message);

Message DecodeRequest(const RequestType& type, const Checked& body, std::string_view src,
                      const GatewayOptions& options) {
  TM_ASSERT(body.ok());
  const int64_t msg_id = body.Field("msg_id").Int(std::numeric_limits<int64_t>::min(),
                                                  std::numeric_limits<int64_t>::max());
  if (IsForServer(type)) {
    return MakeVariant<Message>([&] {
      protocol::ClientRequest request = DecodeClientRequest(type, body, src, msg_id);
      // Stdin stays lenient, because Maelstrom's workloads and users' transcripts may add fields.
      if (options.is_client_connection) protocol::RejectUnknownFields(type, body);
      return request;
    });
  }
  return std::visit([](auto request) { return Message(std::move(request)); },
                    DecodeConnectionRequest(type, body, {std::string(src), msg_id}));
}

// Returns the `src` or `dest` in `field`. Both are optional on a client's own connection.
std::string_view ReadAddressField(const Checked& field, const GatewayOptions& options) {
  return options.is_client_connection && !field.present() ? "" : field.Text();
}

std::optional<uint64_t> EnvelopeIdOf(const JsonView& json) {
  const JsonView* const id = json.Find("id");
  const std::optional<int64_t> number = id == nullptr ? std::nullopt : id->AsInt64();
  return number && *number >= 0 ? std::optional(static_cast<uint64_t>(*number)) : std::nullopt;
}

// Decodes a line that is valid JSON.
DecodedLine DecodeMessage(const JsonView& json, std::string_view line,
                          const GatewayOptions& options) {
  Problem problem;
  Checked message(json, &problem);
  message.Object();
  const std::string_view src = ReadAddressField(message.Field("src"), options);
  const std::string_view dest = ReadAddressField(message.Field("dest"), options);
  const bool is_bare_body = options.is_client_connection && FindBody(json, options) == &json;
  const Checked body = is_bare_body ? message : message.Field("body");
  body.Object();
  const std::string_view type = body.Field("type").Text();
  const auto decode = [&]() -> Message {
    if (problem.found()) return LineRefusal();
    const bool is_reply = body.json()->Find("in_reply_to") != nullptr;
    const RequestType* const request_type =
        is_reply ? nullptr : FindRequestType(type, SourceOf(options));
    if (request_type != nullptr) return DecodeRequest(*request_type, body, src, options);
    if (!IsPeerMessageType(type) || options.is_client_connection) {
      return RefuseUnknownType(json, line, type, options).message;
    }
    return DecodePeerMessage(type, body, std::string(src), std::string(dest));
  };
  DecodedLine decoded_line{std::string(dest), std::nullopt, decode(), is_bare_body};
  if (problem.found()) {
    decoded_line = MakeRefusal(json, line, MalformedError(std::move(problem.text)), options);
  }
  decoded_line.id = EnvelopeIdOf(json);
  return decoded_line;
}

constexpr ParseLimits kClientParseLimits;

bool IsFromPeer(const JsonView& message, const GatewayOptions& options) {
  const JsonView* body = message.Find("body");
  return body != nullptr && !options.is_client_connection &&
         IsPeerMessageType(StringFieldOrEmpty(*body, "type"));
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
DecodedLine DecodeWithSlowParser(std::string_view line, size_t number_end,
                                 const GatewayOptions& options) {
  ParseError error;
  const absl::StatusOr<Json> json = ParseWithErrorMessage(line, kClientParseLimits, &error);
  if (json.ok()) return DecodeMessage(ViewsOf(*json).root(), line, options);
  // Drop a number that directly precedes the error, because it may be incomplete: "01" and "0-"
  // must not be read as msg_id 0.
  const size_t complete_bytes = WithoutLastNumber(line.substr(0, error.offset)).size();
  if (number_end > complete_bytes && number_end <= error.offset) DropLastNumber(&error.partial);
  return MakeRefusal(
      error.partial, line,
      MalformedError(Concat(kMalformedJsonPrefix, ": ", std::string(json.status().message()))),
      options);
}

// Returns how many bytes of the malformed `line` must be reparsed for a detailed error message:
// usually those up to the error.
size_t BytesToReparse(std::string_view line, const BrokenScan& broken_scan) {
  TM_ASSERT(broken_scan.offset <= line.size());
  const bool needs_whole_line = broken_scan.what.empty() || line.starts_with(kByteOrderMark);
  return needs_whole_line ? line.size() : broken_scan.offset;
}

// Builds the error for malformed JSON without reparsing the line. Only a line with the type of a
// peer message can be above the size limit here.
protocol::Error MalformedErrorFromScan(const BrokenScan& broken_scan, size_t line_bytes,
                                       const GatewayOptions& options) {
  if (line_bytes > options.max_line_bytes) {
    return MalformedError(Concat("malformed JSON, in a line of ", line_bytes,
                                 " bytes, which only messages of other nodes may have"));
  }
  if (broken_scan.what.empty()) {
    return MalformedError(Concat("malformed JSON: arrays and objects are nested deeper than ",
                                 kClientParseLimits.max_depth));
  }
  return MalformedError(
      Concat("malformed JSON: ", broken_scan.what, " at byte ", broken_scan.offset));
}

}  // namespace

bool IsBlank(std::string_view line) {
  return line.find_first_not_of(" \t\r") == std::string_view::npos;
}

// Refusing a line must take no longer than accepting it. Otherwise a few long lines could delay all
// other messages, including heartbeats.
DecodedLine DecodeLine(std::string_view line, bool is_truncated, const GatewayOptions& options) {
  BrokenScan broken_scan;
  const std::optional<JsonScan> scan = ScanJson(line, kNestedLimits.max_depth, &broken_scan);
  const JsonView& root = scan ? scan->root() : broken_scan.read->root();
  const bool is_too_long = line.size() > options.max_line_bytes;
  const bool within_client_limits =
      scan && !is_too_long && scan->depth <= kClientParseLimits.max_depth;
  // A line above the client limits must have a peer message type. Checking `src` is not enough: a
  // client could pose as a peer, and its request could make a log entry too long for other nodes.
  if (!is_truncated && (within_client_limits || (scan && IsFromPeer(root, options)))) {
    return DecodeMessage(root, line, options);
  }
  if (is_truncated || (scan && is_too_long)) {
    return MakeRefusal(root, line, LineTooLongError(options), options);
  }
  if (IsBlank(line)) return MakeRefusal(root, line, MalformedError("the line is empty"), options);
  if (is_too_long || BytesToReparse(line, broken_scan) > kMaxReparsedBytes) {
    return MakeRefusal(root, line, MalformedErrorFromScan(broken_scan, line.size(), options),
                       options);
  }
  return DecodeWithSlowParser(line, broken_scan.number_end, options);
}

std::string PeekMessageType(std::string_view line_prefix) {
  BrokenScan broken_scan;
  const std::optional<JsonScan> scan = ScanJson(line_prefix, kNestedLimits.max_depth, &broken_scan);
  const JsonView* const body = (scan ? scan->root() : broken_scan.read->root()).Find("body");
  return body == nullptr ? "" : StringFieldOrEmpty(*body, "type");
}

// A refused line may have no readable type or field names, so a token's secret is recognized by its
// shape: a word with a digit, which is either long or was shortened for an error's text.
std::string MaskSecrets(std::string_view text) {
  constexpr std::string_view kWordSeparators = " \"',.:[]{}";
  constexpr size_t kMinSecretLength = 21;  // longer than any 64-bit number
  const auto end_of_word = [&](size_t offset) {
    return std::min(text.find_first_of(kWordSeparators, offset), text.size());
  };
  std::string masked(text);
  for (size_t begin = 0; begin < text.size(); begin = end_of_word(begin) + 1) {
    const std::string_view word = text.substr(begin, end_of_word(begin) - begin);
    const bool has_digit = word.find_first_of("0123456789") != std::string_view::npos;
    const bool was_shortened = text.substr(begin + word.size()).starts_with("...");
    if (!has_digit || (word.size() < kMinSecretLength && !was_shortened)) continue;
    // A stray character may have split the token, so also mask the words that are that close.
    const size_t from = begin < 2 ? 0 : text.find_last_of(kWordSeparators, begin - 2) + 1;
    const size_t to = end_of_word(begin + word.size() + 1);
    for (size_t i = from; i < to; ++i) {
      if (!kWordSeparators.contains(text[i])) masked[i] = '*';
    }
  }
  return masked;
}

std::string WrongDestinationText(std::string_view node, std::string_view dest) {
  return Concat("dest: this is ", node, ", and the message is for \"", Shortened(dest), "\"");
}

ClientLine DecodeClientLine(std::string_view line, bool is_truncated,
                            const GatewayOptions& options) {
  TM_ASSERT(options.is_client_connection);
  DecodedLine decoded_line = DecodeLine(line, is_truncated, options);
  ClientLine client_line;
  client_line.dest = std::move(decoded_line.dest);
  client_line.is_bare_body = decoded_line.is_bare_body;
  const auto set_message = [&client_line](auto& message) {
    client_line.message.emplace<std::decay_t<decltype(message)>>(std::move(message));
  };
  const auto unreachable = [] { TM_ASSERT(!"no client's connection brings this"); };
  std::visit(
      Overloaded{[&](AuthRequest& auth) { set_message(auth); },
                 [&](protocol::ClientRequest& request) { set_message(request); },
                 [&](LineRefusal& refusal) { set_message(refusal); },
                 [&](InitRequest&) { unreachable(); }, [&](AdvanceRequest&) { unreachable(); },
                 [&](server::PeerMessage&) { unreachable(); }},
      decoded_line.message);
  return client_line;
}

}  // namespace tidemark::wire
