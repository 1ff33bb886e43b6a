// OpenSSL's errors in plain words.
#ifndef TIDEMARK_COMMON_TLS_PROBLEMS_H_
#define TIDEMARK_COMMON_TLS_PROBLEMS_H_

#include <string>

namespace tidemark::net {

// Describes why the other side's certificate failed verification. `host` is the name that the
// certificate must have.
std::string DescribeCertificateError(long error, const std::string& ca, const std::string& host);

// Describes the first error in this thread's queue, and clears the queue.
std::string TakeProblem();

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_PROBLEMS_H_
