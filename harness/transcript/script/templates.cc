#include "harness/transcript/script/templates.h"

#include <array>

#include "common/base/concat.h"
#include "common/process/workspace_path.h"

namespace tidemark::transcript {
namespace {

constexpr std::string_view kOneNodeTemplate =
    R"({"note": "Say here what this transcript shows."}
{"start": ["n1"]}
{"in_turn": true}

{"note": "A line to a node is sent to it. The line below it is what must come back."}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "hello"}}
{"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "echo": "hello", "...": "<any>"}}
)";

constexpr std::string_view kPartitionTemplate =
    R"({"note": "Say here what this transcript shows."}
{"start": ["n1", "n2", "n3"]}
{"in_turn": true}

{"note": "Keep a write above the partition: Tidemark forms its cluster at the first request, and needs all nodes for that."}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": "x", "value": "old"}}
{"src": "n1", "dest": "c1", "body": {"type": "write_ok", "in_reply_to": 1, "msg_id": 1, "commit_index": 3}}
{"advance_ms": 200}
{"partition": [["n1"], ["n2", "n3"]]}
{"advance_ms": 2000}

{"note": "Clients reach both sides, but only n2 and n3 are a majority. Replace these requests by your own."}
{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 2, "key": "x"}}
{"src": "n1", "dest": "c1", "body": {"type": "error", "in_reply_to": 2, "code": 11, "...": "<any>"}}
{"src": "c2", "dest": "n2", "body": {"type": "write", "msg_id": 1, "key": "x", "value": "new"}}
{"src": "n2", "dest": "c2", "body": {"type": "write_ok", "in_reply_to": 1, "msg_id": 1, "commit_index": 6}}

{"note": "After this, the nodes have two seconds to find each other again."}
{"heal": true}
{"advance_ms": 2000}
{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 3, "key": "x"}}
{"src": "n1", "dest": "c1", "body": {"type": "read_ok", "in_reply_to": 3, "msg_id": 3, "value": "new"}}
)";

constexpr std::string_view kPeersTemplate =
    R"({"note": "Say here what this transcript shows."}
{"note": "Only n1 runs. This transcript plays n2 and n3: a line from them is sent to n1, a line to them must come."}
{"start": ["n1"], "nodes": ["n1", "n2", "n3"]}

{"note": "Replace this by a message that n2 sends to its peers. docs/internals/messages.md has Tidemark's."}
{"src": "n2", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "hello"}}
{"src": "n1", "dest": "n2", "body": {"type": "echo_ok", "in_reply_to": 1, "echo": "hello", "...": "<any>"}}
)";

constexpr std::string_view kCheckedTemplate =
    R"({"note": "Say here what this transcript shows."}
{"start": ["n1", "n2", "n3"]}
{"check": "ryw"}
{"roles": ["$L", "$A", "$B"]}

{"note": "The checker judges the replies. The follower $A may wait, refuse or redirect, but must not return \"old\"."}
{"src": "c1", "dest": "$L", "body": {"type": "write", "key": "x", "value": "old"}}
{"hold": "$A"}
{"src": "c1", "dest": "$L", "body": {"type": "write", "key": "x", "value": "new"}}
{"src": "c1", "dest": "$A", "body": {"type": "ryw_read", "key": "x"}}
{"read_back": true}
)";

constexpr std::string_view kRywTemplate =
    R"({"note": "A client reads its own write at a follower that is behind."}
{"start": ["n1", "n2", "n3"]}
{"in_turn": true}

{"note": "A line to a node is sent to it. The line below it is what must come back."}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": "x", "value": "old"}}
{"src": "n1", "dest": "c1", "body": {"type": "write_ok", "in_reply_to": 1, "msg_id": 1, "commit_index": 3}}

{"note": "n2 gets no log entries until 50 ms after its next read. $index captures the index of the write that n2 misses."}
{"hold_entries": "n2", "until_read": true}
{"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 2, "key": "x", "value": "new"}}
{"src": "n1", "dest": "c1", "body": {"type": "write_ok", "in_reply_to": 2, "msg_id": 2, "commit_index": "$index"}}

{"note": "n2 waits until it has applied that index. Without until_read above, n2 redirects the read to the leader."}
{"src": "c1", "dest": "n2", "body": {"type": "ryw_read", "msg_id": 3, "key": "x", "last_write_index": "$index", "prefer_follower": true}}
{"src": "n2", "dest": "c1", "body": {"type": "ryw_read_ok", "in_reply_to": 3, "msg_id": 1, "value": "new", "served_by": "n2", "follower_applied_index": "$index", "waited_ms": 51}}
)";

constexpr std::string_view kExchangesTemplate =
    R"({"note": "A client reads its own write at a follower that waits, and then at one that redirects."}
{"start": ["n1", "n2", "n3"]}
{"note": "The harness fills in msg_id and last_write_index, and fails a read that misses the client's write."}
{"check": "ryw"}
{"note": "This waits for the election. $L is then the leader, and $A is a follower."}
{"roles": ["$L", "$A"]}

{"note": "First half: the follower waits. Delete this half if your node only redirects."}
{"note": "$A gets no log entries until 50 ms after the read. Your node must send them in a list called entries."}
{"hold_entries": "$A", "until_read": true}
{"src": "c1", "dest": "$L", "body": {"type": "write", "key": "x", "value": "old"}}
{"src": "c1", "dest": "$A", "body": {"type": "ryw_read", "key": "x"}}
{"note": "This reply must come. Any node may send it, and it may have more fields."}
{"src": "<any>", "dest": "c1", "body": {"value": "old", "served_by": "$A", "...": "<any>"}}

{"note": "Second half: the follower redirects. Delete this half if your node only waits."}
{"note": "Now $A gets no log entries at all, so the leader must serve the read."}
{"hold_entries": "$A"}
{"src": "c1", "dest": "$L", "body": {"type": "write", "key": "x", "value": "new"}}
{"src": "c1", "dest": "$A", "body": {"type": "ryw_read", "key": "x"}}
{"src": "<any>", "dest": "c1", "body": {"value": "new", "served_by": "$L", "...": "<any>"}}
)";

constexpr std::array<Template, 6> kTemplates = {{
    {"one-node", "a node, a request and its answer", kOneNodeTemplate},
    {"exchanges", "a write, a follower that waits and one that redirects, for any node",
     kExchangesTemplate, Template::Replies::kChecked},
    {"ryw", "a read that waits at a follower, with Tidemark's exact replies", kRywTemplate,
     Template::Replies::kTidemarkOnly},
    {"partition", "three nodes, one of which is cut off for a while", kPartitionTemplate,
     Template::Replies::kTidemarkOnly},
    {"peers", "one node, whose peers the transcript plays", kPeersTemplate},
    {"checked", "a read at a follower that is behind, for any correct key-value node",
     kCheckedTemplate, Template::Replies::kChecked},
}};

}  // namespace

std::span<const Template> Templates() { return kTemplates; }

std::string TemplateHint() {
  return Concat("For a transcript with a write, a wait and a redirect, run: ", HarnessCommand(),
                " new NAME --template exchanges");
}

}  // namespace tidemark::transcript
