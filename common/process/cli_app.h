// Declares CLI11's App, for headers that only point to one. CLI11 takes seconds to compile.
#ifndef TIDEMARK_COMMON_PROCESS_CLI_APP_H_
#define TIDEMARK_COMMON_PROCESS_CLI_APP_H_

namespace CLI {
class App;
}

#endif  // TIDEMARK_COMMON_PROCESS_CLI_APP_H_
