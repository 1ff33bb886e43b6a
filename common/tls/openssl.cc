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
  // Otherwise OpenSSL would shut down at exit, before the application's last calls.
  void* const initialize = dlsym(library, "OPENSSL_init_crypto");
  if (initialize == nullptr) Refuse();
  reinterpret_cast<decltype(&::OPENSSL_init_crypto)>(initialize)(OPENSSL_INIT_NO_ATEXIT, nullptr);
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
