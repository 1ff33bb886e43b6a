// Describes the requests of clients and their answers in a few words.
#ifndef TIDEMARK_HARNESS_REPORT_MESSAGE_SUMMARY_H_
#define TIDEMARK_HARNESS_REPORT_MESSAGE_SUMMARY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"

namespace tidemark::report {

// Returns the value under `key`: a string without its quotes, anything else as JSON; empty if there
// is none.
std::string FieldText(const json::Json& object, std::string_view key);
// Returns the number under `key`; 0 if there is none.
uint64_t FieldNumber(const json::Json& object, std::string_view key);

// Returns, for example, `write x = 3` for the body of a request.
std::string SummarizeRequest(const json::Json& body);
// Returns, for example, `"old"` or `error 20: …` for the body of an answer.
std::string SummarizeReply(const json::Json& body);
// Returns the keys that a request names.
std::vector<std::string> KeysOf(const json::Json& body);
// Returns whether a request of this type may change keys: write, cas, delete or txn.
bool IsWrite(std::string_view type);

// MinIndexOf returns the log index that a request demands. ReplyLogIndexOf returns the log index at
// which the reply of `node` says that a write took effect, or that a read was served. Both return 0
// if there is none.
uint64_t MinIndexOf(const json::Json& request);
uint64_t ReplyLogIndexOf(const json::Json& reply, const std::string& node, bool is_write);

// Returns, for example, `1 key` or `2 keys`.
std::string FormatCount(uint64_t count, std::string_view noun);
// Shortens a text in the middle. Never splits a character.
std::string ShortenMiddle(std::string_view text, size_t max_bytes = 60);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_MESSAGE_SUMMARY_H_
