// Lists all types and reasons that messages can have, for tests that check that none is missing.
#ifndef TIDEMARK_NODE_WIRE_TESTING_VOCABULARY_H_
#define TIDEMARK_NODE_WIRE_TESTING_VOCABULARY_H_

#include <string>
#include <vector>

namespace tidemark::wire {

// The types of requests (under a real clock), of replies, and of messages between nodes.
std::vector<std::string> RequestTypeNames();
std::vector<std::string> ReplyTypeNames();
std::vector<std::string> PeerMessageTypeNames();

// The `reason`s of replies.
std::vector<std::string> ReasonNames();

// What further fields of replies can say, as JSON, for example `"code": 20`.
std::vector<std::string> ReplyFields();

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_TESTING_VOCABULARY_H_
