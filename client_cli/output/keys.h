// Renders keys, values and changes, escaping terminal control characters.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_KEYS_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_KEYS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/query.h"

namespace tidemark::cli {

// Renders a key or a value.
std::string RenderJson(std::string_view canonical);

// Returns, for example, "mod_index 7, expires in 28.5 s".
std::string RenderMeta(const protocol::KeyMeta& meta);
// Renders for scripts: {"value": 1, "mod_index": 7, "ttl_ms": 28500}, or only the value without
// `meta`.
std::string RenderBareValue(std::string_view value, const std::optional<protocol::KeyMeta>& meta);

// These functions return one line. `is_bare` separates the fields with tabs, for scripts.
std::string RenderItem(const protocol::PageItem& item, bool is_bare);
std::string RenderChange(const protocol::Change& change, bool is_bare);

// Returns "1 key" or "2 keys".
std::string FormatKeyCount(uint64_t count);

// Appends a line, after a newline unless it is the first.
void AppendLine(const std::string& line, std::string* lines);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_KEYS_H_
