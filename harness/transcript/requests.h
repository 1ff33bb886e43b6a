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
  bool lost = false;  // true if the node has exited or been killed since the request was sent
};

// A request and its reply. `sent` and `answered` are positions in the sequence of exchanged
// messages.
struct RoundTrip {
  static constexpr size_t kNever = SIZE_MAX;

  size_t line = 0;  // index in the script
  std::string request;
  size_t sent = 0;
  std::string reply = {};  // empty if none came
  size_t answered = kNever;
};

// Tracks unanswered requests. Requests are numbered from 0 in sending order.
class OpenRequests {
 public:
  // Returns the number of the request.
  size_t Add(Request request);
  // Removes the first request with that name, and returns it if there is one.
  std::optional<Request> Remove(const RequestName& name);
  // Closes the request that a reply answers. `name.dest` is the replying node. It may differ from
  // the node that was asked, if the request was forwarded. Returns the request's number, or nullopt
  // if the request was not open or its node has exited.
  std::optional<size_t> Answer(const RequestName& name);
  // Marks the open requests to `node` as lost. Call when the node exits.
  void Lose(const std::string& node);
  // Returns whether the request is unanswered and its node has not exited since.
  bool MayBeAnswered(size_t number) const;

  const std::map<size_t, Request>& all() const { return open_; }  // the open requests, by number
  size_t count() const { return count_; }  // all requests so far, answered or not

 private:
  std::optional<size_t> NumberOf(const RequestName& name) const;
  // Returns the oldest open request with this client and msg_id, whichever node was asked.
  std::optional<size_t> PassedOn(const RequestName& name) const;

  using Key = std::tuple<std::string, int64_t, std::string, size_t>;  // src, msg_id, dest, number

  std::map<size_t, Request> open_;
  std::set<Key> keys_;  // one key per open request
  // For each node, the numbers of the requests sent to it since it last exited.
  std::map<std::string, std::vector<size_t>> by_node_;
  std::set<RequestName> asked_;  // all requests so far
  size_t count_ = 0;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_
