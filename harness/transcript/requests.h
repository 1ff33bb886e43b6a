// The requests of a transcript that have no answer yet.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/time.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

struct Request {
  size_t line = 0;  // index in the script
  RequestName name;
  Time sent = {};
  bool lost = false;  // its node has ended since, so no answer can come
};

// A request as it was sent, and its reply. Positions count the exchanged messages.
struct RoundTrip {
  static constexpr size_t kNever = SIZE_MAX;

  size_t line = 0;  // index in the script
  std::string request;
  size_t sent = 0;
  std::string reply = {};  // empty if none came
  size_t answered = kNever;
};

// Requests are numbered from 0, in the order in which they were sent.
class OpenRequests {
 public:
  // Returns the number of the request.
  size_t Add(Request request);
  // Removes the first request with that name, and returns it if there is one.
  std::optional<Request> Remove(const RequestName& name);
  // To be called with the node that answers. If it was not asked itself, another node has passed
  // the request on to it, as a follower of Maelstrom's tutorial does. Returns the request's number,
  // if the request was open and not lost.
  std::optional<size_t> Answer(const RequestName& name);
  // To be called when a node ends: what it was asked will not be answered.
  void Lose(const std::string& node);
  // Returns whether the request is open, and not lost.
  bool MayBeAnswered(size_t number) const;

  const std::map<size_t, Request>& all() const { return open_; }  // by number
  size_t count() const { return count_; }                         // also of the answered ones

 private:
  std::optional<size_t> NumberOf(const RequestName& name) const;
  // Returns the oldest open request with this client and msg_id, whichever node was asked.
  std::optional<size_t> PassedOn(const RequestName& name) const;

  using Key = std::tuple<std::string, int64_t, std::string, size_t>;  // src, msg_id, dest, number

  std::map<size_t, Request> open_;
  std::set<Key> keys_;                                  // of the open requests
  std::map<std::string, std::vector<size_t>> by_node_;  // since the node's last end
  std::set<RequestName> asked_;                         // all requests so far
  size_t count_ = 0;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_
