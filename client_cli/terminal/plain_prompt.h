// A prompt for machines without libedit. Only the terminal's own line editing works.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_PLAIN_PROMPT_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_PLAIN_PROMPT_H_

#include <optional>
#include <string>

#include "client_cli/terminal/input.h"
#include "client_cli/terminal/prompt_loop.h"

namespace tidemark::cli {

class PlainPrompt final : public LineSource {
 public:
  explicit PlainPrompt(PromptLoop* prompt_loop) : prompt_loop_(prompt_loop) {}
  Input Next(Host* host) override;

 private:
  // Returns nullopt if the line is not complete yet.
  std::optional<Input> Read();

  PromptLoop* const prompt_loop_;
  std::string line_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_PLAIN_PROMPT_H_
