// Builds error messages that explain why endpoints have not answered.
#ifndef TIDEMARK_CLIENT_DESCRIBE_H_
#define TIDEMARK_CLIENT_DESCRIBE_H_

#include <string>
#include <string_view>
#include <vector>

#include "client/attempts.h"

namespace tidemark::client {

struct EndpointNames {
  std::vector<std::string> names;  // the endpoints' names, indexed by endpoint number
  std::string_view unreachable_phrase = "cannot be reached";
  std::string_view disconnected_phrase = "disconnected";
};

// Describes all endpoints that have not answered: "n2 and n3 have not answered within 300 ms, n1
// disconnected before it answered (Connection reset by peer)". If there was no final reply, also
// quotes the errors of the attempts. Empty if there is nothing to report.
std::string DescribeProblems(const AttemptsResult& result, const EndpointNames& endpoint_names);
// A shorter form of DescribeProblems, to show beside another endpoint's answer: "n1 disconnected,
// n2 did not answer".
std::string SummarizeProblems(const AttemptsResult& result, const EndpointNames& endpoint_names);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_DESCRIBE_H_
