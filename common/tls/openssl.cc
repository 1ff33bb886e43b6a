#include "common/tls/openssl.h"

#include <dlfcn.h>
#include <openssl/opensslv.h>

#include <cerrno>
#include <system_error>

#include "common/base/concat.h"

namespace tidemark::net {
namespace {

[[noreturn]] void Refuse() {
  throw std::system_error(ELIBACC, std::generic_category(), Concat("OpenSSL: ", dlerror()));
}

void* Load() {
  // libssl depends on libcrypto, so dlsym finds the functions of both through this handle.
  void* const library = dlopen(Concat("libssl.so.", OPENSSL_SHLIB_VERSION).c_str(), RTLD_NOW);
  if (library == nullptr) Refuse();
  return library;
}

}  // namespace

void* FindInOpenSsl(const char* name) {
  static void* const library = Load();
  void* const found = dlsym(library, name);
  if (found == nullptr) Refuse();
  return found;
}

}  // namespace tidemark::net
