#include "harness/transcript/match/assign.h"

#include <algorithm>

namespace tidemark::transcript {
namespace {

// Finds augmenting paths (Kuhn's algorithm).
class Assignment {
 public:
  Assignment(size_t lines, size_t messages, const MayPair& may_pair)
      : may_pair_(may_pair), line_of_(messages, kNoPartner), partners_(lines, kNoPartner) {}

  std::vector<size_t> Find() {
    for (size_t line = 0; line < partners_.size(); ++line) {
      tried_.assign(line_of_.size(), false);
      Place(line);
    }
    return partners_;
  }

 private:
  // Gives `line` a message. May move other lines to other messages for that.
  bool Place(size_t line) {
    for (size_t message = 0; message < line_of_.size(); ++message) {
      if (tried_[message] || !may_pair_(line, message)) continue;
      tried_[message] = true;
      if (line_of_[message] != kNoPartner && !Place(line_of_[message])) continue;
      line_of_[message] = line;
      partners_[line] = message;
      return true;
    }
    return false;
  }

  const MayPair& may_pair_;
  std::vector<size_t> line_of_;
  std::vector<size_t> partners_;
  std::vector<bool> tried_;
};

}  // namespace

std::vector<size_t> Assign(size_t lines, size_t messages, const MayPair& may_pair) {
  return Assignment(lines, messages, may_pair).Find();
}

void AssignRest(size_t messages, const MayPair& may_pair, std::vector<size_t>* partners) {
  for (size_t line = 0; line < partners->size(); ++line) {
    for (size_t message = 0; (*partners)[line] == kNoPartner && message < messages; ++message) {
      const bool used = std::count(partners->begin(), partners->end(), message) > 0;
      if (!used && may_pair(line, message)) (*partners)[line] = message;
    }
  }
}

}  // namespace tidemark::transcript
