// What messages call our programs. They have other names when they are installed than in a
// checkout.
#ifndef TIDEMARK_COMMON_PROCESS_NAMES_H_
#define TIDEMARK_COMMON_PROCESS_NAMES_H_

#include <cstdint>
#include <string>

namespace tidemark {

enum class Program : uint8_t { kClient, kNode, kHarness };

// To be called at the beginning of main, before there are threads.
void NameThisProgram(Program program);

// For this program, returns the name by which it was started. Another one has its installed name
// (tidemark, tidemark-node, tidemark-harness) if this name begins with "tidemark", and otherwise
// that of its Bazel target. The text is safe to print, and is never freed.
const char* NameOf(Program program);

// Returns what stands before "error:" and "warning:" in those messages of the node that are no part
// of its log: its name, unless that is `node`, which people would take for Node.js.
std::string NodePrefix();

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_NAMES_H_
