// The part of a message that the network needs: its sender and its receiver. The network does not
// parse the body, which the receiver does anyway.
#ifndef TIDEMARK_CLUSTER_ENVELOPE_H_
#define TIDEMARK_CLUSTER_ENVELOPE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::cluster {

struct Envelope {
  std::string src;
  std::string dest;
  // A view into the line, as is what type() returns.
  std::string_view body;  // the text of the object

  // Members of the body. Each call searches for them.
  std::string_view type() const;  // as spelled between its quotes; empty if there is none
  std::optional<int64_t> Integer(std::string_view member) const;
  bool HasItems(std::string_view member) const;  // it is a list that is not empty
};

// Returns nullopt if the line is no message. Only the extent of the body is determined, so the body
// need not be valid JSON.
std::optional<Envelope> ParseEnvelope(std::string_view line);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_ENVELOPE_H_
