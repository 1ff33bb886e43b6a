// All commands of the harness.
#ifndef TIDEMARK_HARNESS_COMMANDS_H_
#define TIDEMARK_HARNESS_COMMANDS_H_

namespace tidemark {

// Runs the command that the arguments of the program name, and returns its exit status. If they are
// wrong, says so on stderr and returns 2.
int RunCommand(int argc, char** argv);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_COMMANDS_H_
