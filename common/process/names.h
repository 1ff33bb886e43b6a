// The names of Tidemark's programs for use in messages. Installed programs have different names
// than in a source checkout.
#ifndef TIDEMARK_COMMON_PROCESS_NAMES_H_
#define TIDEMARK_COMMON_PROCESS_NAMES_H_

#include <cstdint>
#include <string>

namespace tidemark {

enum class Program : uint8_t { kClient, kNode, kHarness };

// Records which program this is, for NameOf. Call it at the beginning of main, before there are
// threads.
void NameThisProgram(Program program);

// Returns the name of `program`. For the running program, that is the name by which it was started.
// Other programs get their installed name (tidemark, tidemark-node, tidemark-harness) if the
// running program's name begins with "tidemark", and otherwise their Bazel target's name. The
// string is safe to print, and is never freed.
const char* NameOf(Program program);

// Returns the prefix for the node's "error:" and "warning:" messages outside its log. That is the
// program's name, or "tidemark" if the name is `node`, which people would mistake for Node.js.
std::string NodePrefix();

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_NAMES_H_
