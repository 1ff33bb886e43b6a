// libedit, which is loaded at run time so that the client also runs where it is not installed.
//
// Each function has a pointer of the same name here. In namespace tidemark::cli it hides libedit's
// declaration, so calls look as usual. A function that is not in the list does not link.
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

// Sets all the pointers. Returns false if the library cannot be loaded, or lacks a function.
bool LoadLibedit();

#define TIDEMARK_DECLARE(name) inline constinit decltype(&::name) name(nullptr);
TIDEMARK_LIBEDIT_FUNCTIONS(TIDEMARK_DECLARE)
#undef TIDEMARK_DECLARE

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_LIBEDIT_H_
