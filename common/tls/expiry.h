// Determines the expiry dates that matter for one side of TLS. The log, the metrics and `status`
// all report them.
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
  std::string what;  // what expires, such as "a CA in FILE"
};

// Returns the expiry dates of this side's certificate chain (`own`) and of the CAs in `trust` that
// it depends on, earliest first. `own` and `trust` may be null. A side that only connects passes
// certificates from its servers in `verified`, so that their CAs are included.
std::vector<Expiry> ExpiriesOf(const TlsFiles& files, Side side, const Identity* own,
                               const Trust* trust, std::vector<X509*> verified, std::time_t now);

// Returns a warning about the expiry. The text changes daily, even after the expiry, so that the
// warning is logged each day.
std::string WarningOf(const Expiry& expiry, std::time_t now);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_EXPIRY_H_
