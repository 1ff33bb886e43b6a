// Which certificates of one side of TLS must not expire. The log, the metrics and `status` all
// report these.
#ifndef TIDEMARK_COMMON_TLS_EXPIRY_H_
#define TIDEMARK_COMMON_TLS_EXPIRY_H_

#include <ctime>
#include <string>
#include <vector>

#include "common/tls/certificates.h"
#include "common/tls/tls.h"

namespace tidemark::net {

struct Expiry {
  Validity validity;
  std::string what;  // "a CA in FILE"
};

// Returns the expiries that matter, the earliest first. `own` and `trust` may be null. `verified`
// has the certificates of servers for which a side that only connects has needed a CA.
std::vector<Expiry> ExpiriesOf(const TlsFiles& files, Side side, const Identity* own,
                               const Trust* trust, std::vector<X509*> verified, std::time_t now);

// The text changes once a day, also after the end, so that the warning is logged each day.
std::string WarningOf(const Expiry& expiry, std::time_t now);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_EXPIRY_H_
