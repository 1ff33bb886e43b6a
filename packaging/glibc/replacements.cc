// Replaces the functions that glibc 2.34 (RHEL 9) lacks, and that the archives and the headers of a
// newer system call. The linker's option --wrap=NAME sends each call of NAME to __wrap_NAME.
#include <dlfcn.h>
#include <link.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>

// For std::random_device. Like glibc's, it ends the process rather than return a predictable
// number.
extern "C" uint32_t __wrap_arc4random() {
  uint32_t number = 0;
  if (getentropy(&number, sizeof number) != 0) {
    perror("cannot get random numbers from the kernel");
    abort();
  }
  return number;
}

// Since glibc 2.38, the headers rename these functions. The new ones also accept the prefix 0b.
#define BEFORE_C23(Integer, name, Text, End)                                \
  extern "C" Integer Original_##name(Text, End, int) asm(#name);            \
  extern "C" Integer __wrap___isoc23_##name(Text text, End end, int base) { \
    return Original_##name(text, end, base);                                \
  }
BEFORE_C23(long, strtol, const char*, char**)
BEFORE_C23(long long, strtoll, const char*, char**)
BEFORE_C23(unsigned long, strtoul, const char*, char**)
BEFORE_C23(unsigned long long, strtoull, const char*, char**)
BEFORE_C23(long, wcstol, const wchar_t*, wchar_t**)
#undef BEFORE_C23

#ifdef DLFO_EH_SEGMENT_TYPE  // since glibc 2.35

extern "C" int __real__dl_find_object(void* address, dl_find_object* result);

// When an exception is thrown, libgcc asks this for the unwind tables of the code at `address`.
extern "C" int __wrap__dl_find_object(void* address, dl_find_object* result) {
#if DLFO_STRUCT_HAS_EH_DBASE || DLFO_STRUCT_HAS_EH_COUNT
  return __real__dl_find_object(address, result);  // some 32-bit processors need more fields
#else
  struct Search {
    uintptr_t address;
    uintptr_t tables;
  } search = {reinterpret_cast<uintptr_t>(address), 0};
  const auto has_address = [](dl_phdr_info* object, size_t, void* data) -> int {
    Search& wanted = *static_cast<Search*>(data);
    bool found = false;
    wanted.tables = 0;
    for (int i = 0; i < object->dlpi_phnum; ++i) {
      const auto& segment = object->dlpi_phdr[i];
      const uintptr_t start = object->dlpi_addr + segment.p_vaddr;
      if (segment.p_type == PT_LOAD && wanted.address - start < segment.p_memsz) found = true;
      if (segment.p_type == DLFO_EH_SEGMENT_TYPE) wanted.tables = start;
    }
    return found;
  };
  if (dl_iterate_phdr(has_address, &search) == 0) return -1;
  *result = {};  // libgcc reads no other field
  result->dlfo_eh_frame = reinterpret_cast<void*>(search.tables);
  return 0;
#endif
}

#endif
