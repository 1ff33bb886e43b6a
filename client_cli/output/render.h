// Renders the nodes' replies for the user, without a final newline. Most take one line.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_RENDER_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_RENDER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/token.h"
#include "client_cli/output/request_context.h"
#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::cli {

// Renders the answer to any request, including errors.
std::string RenderReply(const RequestContext& context, const protocol::Reply& reply);

// Returns the index at which a read was served, if that is below `context.min_index`. Only a faulty
// node replies like this.
std::optional<uint64_t> IndexOfStaleRead(const RequestContext& context, const json::Json& body);

// Returns `text`, followed by the node that served the read.
std::string RenderServed(std::string_view text, const RequestContext& context,
                         const protocol::ServedByNode& served_by_node);

// Returns `text`, followed by the write's commit index.
std::string RenderCommitted(std::string_view text, const RequestContext& context, Index index);

// Returns a line for each row, aligned in columns.
std::string RenderTable(const std::vector<std::vector<std::string>>& rows);

// One node's row of `status`: its reply, or the reason why there is none.
struct NodeStatus {
  std::string node;
  std::optional<protocol::Reply> reply;
  std::string no_reply_reason;  // shown if there is no reply, as in "not running"
};
// Returns a line for each row, aligned in columns.
std::string RenderStatus(const std::vector<NodeStatus>& rows);

// Renders only the result of a successful reply, for scripts. For a write that reads no values,
// that is the session's `token`.
std::string RenderBare(const RequestContext& context, const protocol::Reply& reply,
                       const std::string& token);

// Returns "voter", "learner" or "none".
std::string RenderRole(std::optional<MemberRole> role);

// Renders a session's token and its meaning, or says that there is none. `index` is the session's
// last_write_index.
std::string RenderSession(const std::optional<client::SessionPosition>& position, uint64_t index);

// Returns the groups of a partition as lists.
json::Json ToJson(const std::vector<std::vector<std::string>>& groups);
// Renders the groups of a partition: "n1 | n2 n3".
std::string RenderGroups(const std::vector<std::vector<std::string>>& groups);

// Renders a result of the client itself as JSON: {"type": "use_ok", "node": "n2"}.
std::string RenderClientJson(std::vector<json::Json::Member> fields);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_RENDER_H_
