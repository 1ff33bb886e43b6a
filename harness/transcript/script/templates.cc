#include "harness/transcript/script/templates.h"

#include <array>

namespace tidemark::transcript {
namespace {

constexpr std::string_view kOneNode =
    R"({"note": "Say here what this transcript shows."}
{"start": ["n1"]}
{"in_turn": true}

{"note": "A line to a node is sent to it. The line below it is what must come back."}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "hello"}}
{"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "echo": "hello", "...": "<any>"}}
)";

constexpr std::string_view kPartition =
    R"({"note": "Say here what this transcript shows."}
{"start": ["n1", "n2", "n3"]}
{"in_turn": true}
{"partition": [["n1"], ["n2", "n3"]]}

{"note": "Both sides still answer their clients. Replace these requests by some that need the other side."}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "alone"}}
{"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "echo": "alone", "...": "<any>"}}
{"src": "c2", "dest": "n2", "body": {"type": "echo", "msg_id": 1, "echo": "two of us"}}
{"src": "n2", "dest": "c2", "body": {"type": "echo_ok", "in_reply_to": 1, "echo": "two of us", "...": "<any>"}}

{"note": "After this, the nodes have 100 ms to find each other again."}
{"heal": true}
{"advance_ms": 100}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 2, "echo": "together"}}
{"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 2, "echo": "together", "...": "<any>"}}
)";

constexpr std::string_view kPeers =
    R"({"note": "Say here what this transcript shows."}
{"note": "Only n1 runs. This transcript plays n2 and n3: a line from them is sent to n1, a line to them must come."}
{"start": ["n1"], "nodes": ["n1", "n2", "n3"]}

{"note": "Replace this by what n2 tells its peers."}
{"src": "n2", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "hello"}}
{"src": "n1", "dest": "n2", "body": {"type": "echo_ok", "in_reply_to": 1, "echo": "hello", "...": "<any>"}}
)";

constexpr std::string_view kChecked =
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

constexpr std::array<Template, 4> kTemplates = {{
    {"one-node", "a node, a request and its answer", kOneNode},
    {"partition", "three nodes, one of which is cut off for a while", kPartition},
    {"peers", "one node, whose peers the transcript plays", kPeers},
    {"checked", "a read at a follower that is behind, for any correct key-value node", kChecked},
}};

}  // namespace

std::span<const Template> Templates() { return kTemplates; }

}  // namespace tidemark::transcript
