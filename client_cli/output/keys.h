// Renders keys, values and what has happened to them, so that they cannot control a terminal.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_KEYS_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_KEYS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/query.h"

namespace tidemark::cli {

// Renders a key or a value.
std::string Shown(std::string_view canonical);

// Returns, for example, "mod_index 7, expires in 28.5 s".
std::string RenderMeta(const protocol::KeyMeta& meta);
// For a program: {"value": 1, "mod_index": 7, "ttl_ms": 28500}, or without `meta` the value alone.
std::string RenderBareValue(std::string_view value, const std::optional<protocol::KeyMeta>& meta);

// These return one line. `bare`: for a program, with tabs between the fields.
std::string RenderItem(const protocol::PageItem& item, bool bare);
std::string RenderChange(const protocol::Change& change, bool bare);

// Returns "1 key" or "2 keys".
std::string SoManyKeys(uint64_t count);

// Appends a line, after a newline unless it is the first.
void AddLine(const std::string& line, std::string* lines);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_KEYS_H_
