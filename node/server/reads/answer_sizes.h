// Guesses how large the answer to a read will be, before the read is forwarded.
#ifndef TIDEMARK_NODE_SERVER_READS_ANSWER_SIZES_H_
#define TIDEMARK_NODE_SERVER_READS_ANSWER_SIZES_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "node/server/reads/query.h"

namespace tidemark::server {

struct AnswerSize {
  int64_t bytes = 0;  // that the answer has taken on its link, roughly
  int64_t changes = 0;
  bool is_refusal = false;  // then it says nothing about the size of the next answer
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
  };

  // The first that is known: the last answer to the same query, the value in `store`, and the
  // answers to similar queries.
  Guess GuessFor(const Query& query, const StoreView& store) const;
  void Note(Time now, const Guess& guess, int64_t bytes);

 private:
  struct Known {
    uint64_t hash = 0;
    int64_t bytes = 0;
    Time until;
  };

  std::optional<int64_t> Find(Time now, uint64_t hash) const;

  std::vector<Known> known_;  // a direct-mapped cache; empty until the first answer
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_ANSWER_SIZES_H_
