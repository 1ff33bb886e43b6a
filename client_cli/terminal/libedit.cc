#include "client_cli/terminal/libedit.h"

#include <dlfcn.h>

namespace tidemark::cli {

bool LoadLibedit() {
  // Debian installs libedit.so.2, and most other systems libedit.so.0.
  void* library = dlopen("libedit.so.2", RTLD_NOW);
  if (library == nullptr) library = dlopen("libedit.so.0", RTLD_NOW);
  if (library == nullptr) return false;
  bool has_all = true;
  const auto find = [&]<typename Function>(const char* name, Function** pointer) {
    *pointer = reinterpret_cast<Function*>(dlsym(library, name));
    has_all = has_all && *pointer != nullptr;
  };
#define TIDEMARK_FIND(name) find(#name, &(name));
  TIDEMARK_LIBEDIT_FUNCTIONS(TIDEMARK_FIND)
#undef TIDEMARK_FIND
  return has_all;
}

}  // namespace tidemark::cli
