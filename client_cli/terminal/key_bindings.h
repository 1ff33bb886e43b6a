// The prompt's key bindings.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_KEY_BINDINGS_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_KEY_BINDINGS_H_

#include <histedit.h>

namespace tidemark::cli {

// Binds Tab to the function `completion_function`, and the editing keys of a shell. Then applies
// the user's $EDITRC or ~/.editrc.
void BindKeys(EditLine* edit, const char* completion_function);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_KEY_BINDINGS_H_
