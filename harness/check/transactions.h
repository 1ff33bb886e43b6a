// Checks each transaction on its own.
#ifndef TIDEMARK_HARNESS_CHECK_TRANSACTIONS_H_
#define TIDEMARK_HARNESS_CHECK_TRANSACTIONS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Checks that each read in a transaction agrees with the transaction's earlier steps ("strict
// serializability"). SearchForOrder would find such a fault only after trying every order.
std::vector<Violation> CheckTransactions(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_TRANSACTIONS_H_
