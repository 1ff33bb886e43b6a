#include "client_cli/terminal/libedit.h"

#include <dlfcn.h>

namespace tidemark::cli {

bool LoadLibedit() {
  // The first name is Debian's, and the second is that of most other systems.
  void* library = dlopen("libedit.so.2", RTLD_NOW);
  if (library == nullptr) library = dlopen("libedit.so.0", RTLD_NOW);
  if (library == nullptr) return false;
#define TIDEMARK_FIND(name)                                       \
  name = reinterpret_cast<decltype(name)>(dlsym(library, #name)); \
  if (name == nullptr) return false;
  TIDEMARK_LIBEDIT_FUNCTIONS(TIDEMARK_FIND)
#undef TIDEMARK_FIND
  return true;
}

}  // namespace tidemark::cli
