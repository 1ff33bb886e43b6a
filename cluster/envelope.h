// The part of a message that the network needs: its sender and its receiver. The body is left
// unparsed, because the receiver parses it anyway.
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
  // `body` and the result of type() point into the parsed line.
  std::string_view body;  // the JSON text of the body

  // These accessors read fields of the body. Each call scans the body again.
  // Returns the body's `type` field, without unescaping it; empty if there is none.
  std::string_view type() const;
  std::optional<int64_t> IntegerField(std::string_view member) const;
  bool HasItems(std::string_view member) const;  // whether the field is a non-empty list
};

// Returns nullopt if the line is not a message. The body is only delimited, not validated.
std::optional<Envelope> ParseEnvelope(std::string_view line);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_ENVELOPE_H_
