// Limits how many bytes one server step sends to clients, and to nodes that forward client
// requests, so that no kind of request can starve another (docs/internals/memory.md, What clients
// can make a node hold).
#ifndef TIDEMARK_NODE_SERVER_REPLY_BUDGET_H_
#define TIDEMARK_NODE_SERVER_REPLY_BUDGET_H_

#include <array>
#include <cstddef>
#include <optional>

#include "common/base/time.h"

namespace tidemark::server {

// Each class of requests has its own budget for replies, and its own queues.
enum class RequestClass {
  kRead,  // reads of one or a few keys, and all requests that are in no other class
  kWrite,
  kChanges,
  kScan,
  kFeed,
};
inline constexpr std::array kRequestClasses = {RequestClass::kRead, RequestClass::kWrite,
                                               RequestClass::kChanges, RequestClass::kScan,
                                               RequestClass::kFeed};

template <typename T>
class PerClass {
 public:
  T& operator[](RequestClass kind) { return values_[static_cast<size_t>(kind)]; }
  const T& operator[](RequestClass kind) const { return values_[static_cast<size_t>(kind)]; }

 private:
  std::array<T, kRequestClasses.size()> values_{};
};

class AnswerBudget {
 public:
  // `interleaves` is true if new inputs may arrive while replies wait for a later step. If it is
  // false, no request can starve, so all requests share one budget and are answered in order.
  AnswerBudget(size_t bytes_per_step, bool interleaves)
      : bytes_per_step_(bytes_per_step), interleaves_(interleaves) {}

  bool interleaves() const { return interleaves_; }
  // Returns the class whose budget and queues a request of `kind` uses.
  RequestClass Effective(RequestClass kind) const {
    return interleaves_ ? kind : RequestClass::kRead;
  }

  void BeginStep(Time now);
  void Spend(RequestClass kind, size_t bytes) { accounts_[Effective(kind)].spent += bytes; }
  // Marks the request class as active, for work that sends no bytes.
  void NoteActive(RequestClass kind) { accounts_[kind].active_at = now_; }
  // Gives the request class a fresh reply budget in this step.
  void Refill(RequestClass kind) { accounts_[kind].spent = 0; }

  // Returns true if the request class has used up this step's reply budget or is throttled. Replies
  // that contain a value must then wait for a later step.
  bool spent(RequestClass kind) const {
    const Account& account = accounts_[Effective(kind)];
    return account.spent >= bytes_per_step_ || account.throttled;
  }
  // Returns the earliest time at which postponed replies of this request class may be sent: when
  // its throttling ends, or else one microsecond from now.
  Time NextStep(RequestClass kind) const {
    return accounts_[kind].throttled ? accounts_[kind].throttled_until : now_ + Duration{1};
  }
  // Returns the number of steps in which the request class has used up its reply budget. Callers
  // use it to rotate which queue they serve first.
  size_t turn(RequestClass kind) const { return accounts_[kind].turn; }

 private:
  struct Account {
    size_t spent = 0;
    size_t turn = 0;
    std::optional<Time> active_at;
    Time throttled_until;
    bool throttled = false;
  };

  bool OthersAreActive(RequestClass kind) const;

  const size_t bytes_per_step_;
  const bool interleaves_;
  Time now_;
  PerClass<Account> accounts_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLY_BUDGET_H_
