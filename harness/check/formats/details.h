// Parses and writes the JSON fields of an operation that concern versions, expiry, staleness, scans
// and changes.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_DETAILS_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_DETAILS_H_

#include <string>

#include "harness/check/formats/json_fields.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Parses the optional fields that apply to the function and outcome of `op`.
// REQUIRES: the other fields of `op` are already parsed.
void ParseDetails(JsonFields* fields, History* history, Operation* op, OperationDetails* details);

// Appends the details of `op` as JSON fields, except a transaction's conditions, which are written
// with its steps.
void AppendDetails(const History& history, const Operation& op, std::string* out);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_DETAILS_H_
