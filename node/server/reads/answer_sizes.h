// Guesses how large the answer to a read will be, before the read is forwarded.
#ifndef TIDEMARK_NODE_SERVER_READS_ANSWER_SIZES_H_
#define TIDEMARK_NODE_SERVER_READS_ANSWER_SIZES_H_

#include <cstdint>
#include <vector>

#include "node/server/reads/query.h"

namespace tidemark::server {

// A larger answer noticeably holds up the answers behind it.
inline constexpr int64_t kLargestSmallAnswer = 32 << 10;

struct AnswerSize {
  int64_t bytes = 0;  // the answer's approximate size on its link
  int64_t changes = 0;
  bool is_refusal = false;  // a refusal says nothing about the size of the next answer
};
AnswerSize SizeOnLink(const ReadServed& served);
AnswerSize SizeOnLink(const protocol::ReplyBody& reply);

class AnswerSizes {
 public:
  struct Guess {
    int64_t bytes = 0;
    // Hashes of the query, and of all queries of its kind whose keys begin with the same word.
    uint64_t query = 0;
    uint64_t family = 0;
    int64_t keys = 1;  // of a batch read
    bool may_be_large = false;
    bool is_blind = false;        // neither an answer nor the copy has shown the size
    bool awaits_similar = false;  // is_blind, and a similar query is under way
  };

  // Uses the first of these sizes that is known: the last answer to the same query, the value in
  // `store`, and the answers to similar queries.
  Guess GuessFor(const Query& query, const StoreView& store) const;
  void NoteAsked(Time now, const Guess& guess);
  void Note(Time now, const Guess& guess, int64_t bytes);

 private:
  struct Known {
    uint64_t hash = 0;
    int64_t bytes = 0;  // zero for a family whose first answer is awaited
    Time until;
    Time large_until;  // of a family that has had a large answer
  };

  const Known* Find(Time now, uint64_t hash) const;

  std::vector<Known> known_;  // a direct-mapped cache; empty until the first answer
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_ANSWER_SIZES_H_
