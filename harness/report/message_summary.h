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
std::string TextAt(const json::Json& object, std::string_view key);
// Returns the number under `key`; 0 if there is none.
uint64_t NumberAt(const json::Json& object, std::string_view key);

// Returns, for example, `write x = 3` for the body of a request.
std::string AskedText(const json::Json& body);
// Returns, for example, `"old"` or `error 20: …` for the body of an answer.
std::string AnsweredText(const json::Json& body);
// Returns the keys that a request names.
std::vector<std::string> KeysOf(const json::Json& body);
// Returns whether a request of this type may change keys: write, cas, delete or txn.
bool IsWrite(std::string_view type);

// NeedOf returns the log index that a request demands. IndexOf returns the log index at which the
// reply of `node` says that a write took effect, or that a read was served. Both return 0 if there
// is none.
uint64_t NeedOf(const json::Json& request);
uint64_t IndexOf(const json::Json& answer, const std::string& node, bool writes);

// Returns, for example, `1 key` or `2 keys`.
std::string Counted(uint64_t count, std::string_view thing);
// Shortens a text in the middle. Never splits a character.
std::string Shortened(std::string_view text, size_t max = 60);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_MESSAGE_SUMMARY_H_
