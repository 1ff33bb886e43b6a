// Checks each transaction on its own.
#ifndef TIDEMARK_HARNESS_CHECK_TRANSACTIONS_H_
#define TIDEMARK_HARNESS_CHECK_TRANSACTIONS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Nothing happens between the steps of a transaction, so a read must find what the steps before it
// have read or left ("strict serializability"). No order of the operations can explain anything
// else, but a search would have to try them all.
std::vector<Violation> CheckTransactions(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_TRANSACTIONS_H_
