// The requests of a transcript that have no answer yet.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

struct Request {
  size_t line = 0;  // index in the script
  RequestName name;
  bool lost = false;  // its node has ended since, so no answer can come
};

class OpenRequests {
 public:
  void Add(size_t line, RequestName name) {
    asked_.insert(name);
    open_.push_back({line, std::move(name)});
  }
  // Removes the first request with that name. Returns false if there is none.
  bool Remove(const RequestName& name);
  // To be called with the node that answers. If it was not asked itself, another node has passed
  // the request on to it, as a follower of Maelstrom's tutorial does.
  void Answer(const RequestName& name);
  // To be called when a node ends: what it was asked will not be answered.
  void Lose(const std::string& node);
  // Returns whether a request can still be answered.
  bool MayBeAnswered() const;

  const std::vector<Request>& all() const { return open_; }  // in the order of their lines

 private:
  std::vector<Request> open_;
  std::set<RequestName> asked_;  // all requests so far
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REQUESTS_H_
