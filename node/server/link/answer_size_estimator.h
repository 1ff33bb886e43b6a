// Guesses how large the answer to a read will be, before the read is forwarded.
#ifndef TIDEMARK_NODE_SERVER_LINK_ANSWER_SIZE_ESTIMATOR_H_
#define TIDEMARK_NODE_SERVER_LINK_ANSWER_SIZE_ESTIMATOR_H_

#include <cstdint>
#include <vector>

#include "node/server/reads/query.h"

namespace tidemark::server {

// An answer larger than this noticeably delays the answers behind it on the same connection.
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
    // `query` is a hash of this exact query. `family` is a hash shared by similar queries: those of
    // the same kind whose keys begin with the same word.
    uint64_t query = 0;
    uint64_t family = 0;
    int64_t keys = 1;  // the number of keys, if the query is a batch read
    bool may_be_large = false;
    // True if neither earlier answers nor the local data give a basis for guessing the size. For a
    // scan, the local data alone is not a sufficient basis.
    bool is_blind = false;
    // True if the size cannot be guessed (`is_blind`), and a similar query has been sent but not
    // answered yet.
    bool awaits_similar = false;
  };

  // Bases the guess on the first available source: the last answer to the same query, the local
  // data in `store`, or the answers to similar queries. If the last two sources are both available
  // for a scan, the larger size is used.
  Guess GuessFor(const Query& query, const StoreView& store) const;
  void NoteAsked(Time now, const Guess& guess);
  void Note(Time now, const Guess& guess, int64_t bytes);

 private:
  struct Known {
    uint64_t hash = 0;
    // The expected answer size. Zero if a query was sent but no similar query has been answered
    // yet.
    int64_t bytes = 0;
    Time until;
    // Until this time, similar queries are assumed to have potentially large answers.
    Time large_until;
  };

  const Known* Find(Time now, uint64_t hash) const;

  std::vector<Known> known_;  // a direct-mapped cache, allocated on first use
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_ANSWER_SIZE_ESTIMATOR_H_
