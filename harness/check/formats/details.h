// The members of a history's line about versions, expiry, staleness, scans and changes.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_DETAILS_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_DETAILS_H_

#include <string>

#include "harness/check/formats/json_fields.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Reads those that go with the function and the outcome of `op`, whose other members are read.
void ParseDetails(JsonFields* fields, History* history, Operation* op, Details* details);

// Appends them, except for the conditions of a transaction, which are among its steps.
void AppendDetails(const History& history, const Operation& op, std::string* out);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_DETAILS_H_
