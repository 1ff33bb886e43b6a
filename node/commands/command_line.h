#ifndef TIDEMARK_NODE_COMMANDS_COMMAND_LINE_H_
#define TIDEMARK_NODE_COMMANDS_COMMAND_LINE_H_

namespace tidemark {

// Runs a subcommand, or the node on stdin and stdout. Returns the process's exit status.
int RunCommandLine(int argc, char** argv);

}  // namespace tidemark

#endif  // TIDEMARK_NODE_COMMANDS_COMMAND_LINE_H_
