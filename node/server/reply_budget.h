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
class PerRequestClass {
 public:
  T& operator[](RequestClass request_class) { return values_[static_cast<size_t>(request_class)]; }
  const T& operator[](RequestClass request_class) const {
    return values_[static_cast<size_t>(request_class)];
  }

 private:
  std::array<T, kRequestClasses.size()> values_{};
};

class ReplyBudget {
 public:
  // `allows_interleaving` is true if new inputs may arrive while replies wait for a later step. If
  // it is false, no request can starve, so all requests share one budget and are answered in order.
  ReplyBudget(size_t bytes_per_step, bool allows_interleaving)
      : bytes_per_step_(bytes_per_step), interleaves_inputs_(allows_interleaving) {}

  bool interleaves_inputs() const { return interleaves_inputs_; }
  // Returns the class whose budget and queues a request of `request_class` uses.
  RequestClass EffectiveClass(RequestClass request_class) const {
    return interleaves_inputs_ ? request_class : RequestClass::kRead;
  }

  void BeginStep(Time now);
  void Spend(RequestClass request_class, size_t bytes) {
    budgets_[EffectiveClass(request_class)].spent_bytes += bytes;
  }
  // Marks the request class as active, for work that sends no bytes.
  void MarkActive(RequestClass request_class) { budgets_[request_class].last_active_at = now_; }
  // Gives the request class a fresh reply budget in this step.
  void Refill(RequestClass request_class) { budgets_[request_class].spent_bytes = 0; }

  // Returns true if the request class has used up this step's reply budget or is throttled. Replies
  // that contain a value must then wait for a later step.
  bool IsExhausted(RequestClass request_class) const {
    const ClassBudget& budget = budgets_[EffectiveClass(request_class)];
    return budget.spent_bytes >= bytes_per_step_ || budget.is_throttled;
  }
  // Returns the earliest time at which postponed replies of this request class may be sent: when
  // its throttling ends, or else one microsecond from now.
  Time NextReplyTime(RequestClass request_class) const {
    return budgets_[request_class].is_throttled ? budgets_[request_class].throttled_until
                                                : now_ + Duration{1};
  }
  // Returns the number of steps in which the request class has used up its reply budget. Callers
  // use it to rotate which queue they serve first.
  size_t exhausted_steps(RequestClass request_class) const {
    return budgets_[request_class].exhausted_steps;
  }

 private:
  struct ClassBudget {
    size_t spent_bytes = 0;
    size_t exhausted_steps = 0;
    std::optional<Time> last_active_at;
    Time throttled_until;
    bool is_throttled = false;
  };

  bool IsOtherClassActive(RequestClass request_class) const;

  const size_t bytes_per_step_;
  const bool interleaves_inputs_;
  Time now_;
  PerRequestClass<ClassBudget> budgets_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLY_BUDGET_H_
