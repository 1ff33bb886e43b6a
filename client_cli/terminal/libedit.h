// Loads libedit at run time, so that the client also runs where it is not installed.
//
// Each function has a pointer of the same name, which hides libedit's declaration in namespace
// tidemark::cli. Calling a function that is not in this list fails to link.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_LIBEDIT_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_LIBEDIT_H_

#include <histedit.h>

#define TIDEMARK_LIBEDIT_FUNCTIONS(F) \
  F(el_deletestr)                     \
  F(el_end)                           \
  F(el_get)                           \
  F(el_gets)                          \
  F(el_init)                          \
  F(el_insertstr)                     \
  F(el_line)                          \
  F(el_parse)                         \
  F(el_set)                           \
  F(el_wline)                         \
  F(el_wset)                          \
  F(history)                          \
  F(history_end)                      \
  F(history_init)                     \
  F(tok_end)                          \
  F(tok_init)                         \
  F(tok_str)

namespace tidemark::cli {

// Loads libedit and sets the function pointers. Returns false if the library or a function is
// missing.
bool LoadLibedit();

#define TIDEMARK_DECLARE(name) inline constinit decltype(&::name) name(nullptr);
TIDEMARK_LIBEDIT_FUNCTIONS(TIDEMARK_DECLARE)
#undef TIDEMARK_DECLARE

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_LIBEDIT_H_
