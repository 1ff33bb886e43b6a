#include "client_cli/flags/flags.h"

#include <unistd.h>

#include "CLI/CLI.hpp"
#include "client/client.h"
#include "client/environment.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/line.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/command_line.h"
#include "common/process/help_text.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/short_help.h"
#include "common/process/units.h"
#include "protocol/command.h"
#include "protocol/environment.h"
#include "protocol/version.h"

namespace tidemark::cli {
namespace {

constexpr char kShortHelp[] =
    R"(Tidemark's client. It sends the index of your last write with each read, as
last_write_index, so you read your own writes at any node.
Usage: $0 [OPTIONS] [COMMAND]

Examples:
  $0                        # a prompt, with three temporary nodes
  $0 --nodes 3 -c 'hold n2; write x new; use n2; get x'    # n2 redirects
  $0 --connect db1 get x    # one command at a running cluster

Everyday commands:
  write KEY VALUE           write, and remember the index
  get KEY                   read your own writes; takes --last-write-index N
  read KEY                  read everybody's latest writes (linearizable)
  use NODE|leader|follower  send the next requests to this node
  hold NODE, heal           keep entries from a temporary node; let it catch up
  status                    show each node's role and indexes

Everyday options:
  --connect HOST:PORT,…     use a running cluster
  -c 'A; B'                 run these commands, and exit
  --nodes N                 start temporary nodes (at a prompt, 3 by default)
  --node PROGRAM            start this program in place of Tidemark's node
  --session TOKEN           continue the session of another client
  --json                    print each result as a line of JSON
  --trace                   show the JSON of each request and reply on stderr

`$0 --help` lists all options, and `$0 help` all commands.
)";

// The help's footer has the program's name between kFooterBeforeName and kFooterAfterName.
constexpr char kFooterBeforeName[] =
    "With a command after the flags, the client executes it and exits:\n";
constexpr char kFooterAfterName[] =
    " --connect db1:7411,db2:7411 get x. Flags may also follow its last argument. Without\n"
    "--connect, it goes to `tidemark-node serve --dev` on this machine. `COMMAND --help` explains "
    "a\n"
    "command.\n\n"
    "Without a command, the client reads commands from stdin, one on each line; at a terminal it\n"
    "shows a prompt, by default for a temporary cluster. There, `hold` keeps entries from a\n"
    "follower, and `help` lists the other faults. A script must name its cluster: with --connect,\n"
    "with --data-dir, or with --nodes for a temporary one.\n\n"
    "If stdout is not a terminal, a single command prints only the value that was read, the\n"
    "session's token after a write, or the outcome after `fate`.\n\n"
    "Exit status: 0 if every command succeeded, which includes a read that finds no key. 1 if a\n"
    "command failed. 2 if the flags or a single command are malformed. 3 if the cluster does not\n"
    "start, or no node can be reached. 4 if the outcome is unknown or incomplete: for example, a\n"
    "write may have happened, its result or session token could not be saved, or a change of the\n"
    "members is still running. 8 if the system refuses memory or file descriptors. After several\n"
    "commands, it is the highest of their statuses. `help lock` and `help backup` explain others.";

[[noreturn]] void ThrowUsageError(const std::string& reason) {
  throw CLI::ValidationError(reason, CLI::ExitCodes::ValidationError);
}

client::Client::Route ParseRouteFlag(const std::string& text) {
  const absl::StatusOr<client::Client::Route> route =
      client::ParseRoute("--route (TIDEMARK_ROUTE)", text);
  if (!route.ok()) ThrowUsageError(MessageOf(route.status()));
  return *route;
}

void AddConnectionFlags(CLI::App* app, Flags* flags) {
  const char* const group = "A cluster that is already running";
  app->add_option("--connect", flags->endpoints,
                  "Use a running cluster, whose nodes listen for clients at these addresses. If "
                  "one fails, the client uses the next")
      ->delimiter(',')
      ->allow_extra_args(false)  // the words after the addresses are a command
      ->type_name("HOST:PORT,…")
      ->envname("TIDEMARK_CONNECT")
      ->group(group);
  app->add_option_function<std::string>(
         "--route", [flags](const std::string& text) { flags->route = ParseRouteFlag(text); },
         "Which address of --connect to use: the first one that works, or one of those that are "
         "ready and answer fastest [ordered]")
      ->type_name("ordered|nearest")
      ->envname("TIDEMARK_ROUTE")
      ->group(group);
  app->add_option("--ca", flags->ca_file,
                  "Use TLS, and accept only nodes whose certificates this CA has signed")
      ->type_name("FILE")
      ->envname("TIDEMARK_CA")
      ->group(group);
  app->add_option("--cert", flags->cert_file,
                  "The client's own certificate, if the nodes require one")
      ->type_name("FILE")
      ->envname("TIDEMARK_CERT")
      ->group(group);
  app->add_option("--key", flags->key_file, "The private key for --cert")
      ->type_name("FILE")
      ->envname("TIDEMARK_KEY")
      ->group(group);
  app->add_option("--key-password-file", flags->key_password_file,
                  "A file whose first line is the password of an encrypted --key")
      ->type_name("FILE")
      ->envname("TIDEMARK_KEY_PASSWORD_FILE")
      ->group(group);
  app->add_option("--token-file", flags->token_file,
                  "A file with the token that gives access to the cluster")
      ->type_name("FILE")
      ->envname("TIDEMARK_TOKEN_FILE")
      ->group(group);
  app->add_flag("--insecure-network", flags->insecure_network,
                "Send the access token without TLS, where anybody on the network can read it")
      ->envname("TIDEMARK_INSECURE_NETWORK")
      ->group(group);
}

void AddLocalClusterFlags(CLI::App* app, Flags* flags) {
  const char* const group =
      "Without --connect: a cluster that the client starts, and that stops with it";
  app->add_option(
         "--nodes", flags->node_count,
         "How many nodes to start without --connect: n1, n2, … [3, or those in --data-dir]")
      ->check(CLI::Range(1, kMaxInitialNodes))
      ->group(group);
  app->add_option("--data-dir", flags->data_dir,
                  "Keep the cluster's data in DIR, and resume the cluster if DIR has one [deleted "
                  "at the end]")
      ->type_name("DIR")
      ->group(group);
  app->add_option("--delay-ms", flags->delay_ms,
                  "How long a message takes from node to node; the nodes' timeouts grow with it")
      ->check(CLI::Range(int64_t{0}, int64_t{60'000}))
      ->capture_default_str()
      ->group(group);
  app->add_option("--node", flags->node_program,
                  "The node's program, which also verifies backups. For a local cluster, it may be "
                  "a command, such as \"python3 kv.py\" [the one that was built with this client]")
      ->type_name("PROGRAM")
      ->group(group);
  app->add_option("--log", flags->log_dir,
                  "Keep the nodes' logs in DIR/<node>.stderr [deleted at the end]")
      ->type_name("DIR")
      ->group(group);
  app->add_flag("--replayable", flags->replayable,
                "Give the nodes virtual time, so that `diagram` works and `record` is exact")
      ->group(group);
}

std::chrono::milliseconds ParseMaxAgeFlag(const std::string& text) {
  if (text == "any") return client::kAnyAge;
  const absl::StatusOr<uint64_t> ms = ParseQuantity(text, BaseUnit::kMilliseconds);
  if (!ms.ok() || *ms > protocol::kMaxTtlMs) {
    ThrowUsageError(
        "--stale-if-error-ms needs a number of milliseconds, a time such as 1h, or any, not " +
        text + RemarkOnDuration(text));
  }
  return std::chrono::milliseconds(*ms);
}

void AddSessionFlags(CLI::App* app, Flags* flags) {
  app->option_defaults()->group("Sessions and timeouts");
  app->add_option("--timeout-ms", flags->timeout_ms,
                  "How long to wait for an answer. If a write has none by then, the client spends "
                  "up to the same time asking for its outcome [12000; more if messages take long]. "
                  "It also limits `members … --wait`, which otherwise waits for ever")
      ->check(CLI::Range(int64_t{1}, int64_t{86'400'000}));
  app->add_option_function<std::string>(
         "--stale-if-error-ms",
         [flags](const std::string& text) { flags->stale_if_error = ParseMaxAgeFlag(text); },
         "While the cluster has no majority, reads with --max-staleness or without a session token "
         "accept data up to this age, with a warning on stderr")
      ->type_name("N|any");
  app->add_option("--session", flags->session_token,
                  "Continue the session with this token: read what it has seen, or something newer")
      ->type_name("TOKEN");
  app->add_option("--session-file", flags->session_file,
                  "Keep the session's token in FILE, which several clients can share")
      ->type_name("FILE")
      ->envname("TIDEMARK_SESSION_FILE");
  app->add_flag("--json", flags->json,
                "Print one JSON object on each line: the nodes' replies as they are, and the "
                "client's own, such as {\"type\": \"use_ok\", …}");
  app->add_flag("--trace", flags->trace,
                "Show the JSON of each command's requests and replies on stderr");
}

void AddScriptFlags(CLI::App* app, Flags* flags) {
  const char* const group = "For scripts";
  app->add_option(
         "-c", flags->scripts,
         "Carry out these commands, with semicolons between them, in place of those on stdin")
      ->allow_extra_args(false)
      ->type_name("'A; B'")
      ->group(group);
  app->add_flag("--raw", flags->raw,
                "Print only the results, and strings without quotes or escapes")
      ->excludes("--json")
      ->group(group);
  app->add_flag_function(
         "--stop-on-error", [flags](int64_t count) { flags->stop_on_error = count > 0; },
         "Stop a script at the first command that fails. That is the default unless the cluster is "
         "temporary; --stop-on-error=false goes on")
      ->group(group);
  app->add_flag("--fail-on-missing", flags->fail_on_missing,
                "Treat a missing key as a failure of a read, or of a script's `delete`")
      ->group(group);
}

// Lists the commands for --help, except those that need the prompt or a local cluster.
std::string FormatCommandList() {
  return ListCommands([](const CommandHelp& command) {
    const bool needs_prompt =
        command.name == "use" || command.name == "clear" || command.name == "exit";
    if (needs_prompt || !WorksInMode(command, ClusterMode::kRemote)) return std::string();
    return HelpEntry(command.name, command.summary);
  });
}

void AddAllFlags(CLI::App* app, Flags* flags) {
  app->set_help_flag("-h,--help", "Print a summary with examples (-h), or this complete help");
  AddConnectionFlags(app, flags);
  AddLocalClusterFlags(app, flags);
  AddSessionFlags(app, flags);
  AddScriptFlags(app, flags);
  app->prefix_command();
  app->footer(
      Concat(FormatCommandList(), kFooterBeforeName, NameOf(Program::kClient), kFooterAfterName));
  app->set_version_flag("--version", Concat("tidemark ", protocol::kVersion));
  // The help prints groups in the order of their first options. This group includes --help, so it
  // is printed first.
  for (const char* name :
       {"--help", "--connect", "-c", "--nodes", "--session", "--json", "--trace", "--version"}) {
    app->get_option(name)->group("Common options");
  }
}

// Rejects the flags that need TLS, if there is no --ca.
void CheckTlsFlags(const Flags& flags) {
  if (!flags.ca_file.empty()) return;
  if (!flags.cert_file.empty() || !flags.key_file.empty()) {
    ThrowUsageError(
        std::string(flags.cert_file.empty() ? "--key" : "--cert") +
        " needs --ca FILE, with the CA of the nodes' certificates: without it the connection is "
        "not encrypted");
  }
  if (flags.token_file.empty() || flags.insecure_network) return;
  ThrowUsageError(
      "the access token of --token-file or TIDEMARK_TOKEN_FILE is not sent without TLS: add --ca "
      "FILE, with the CA of the nodes' certificates, or on a network that you trust, "
      "--insecure-network");
}

// Rejects a flag written as `--name=` without a value. Skips the command's words, which may look
// like flags.
void CheckFlagsHaveValues(int argc, const char* const* argv, size_t command_word_count) {
  const std::string error = MissingValue(argc - static_cast<int>(command_word_count), argv);
  if (!error.empty()) ThrowUsageError(error);
}

std::vector<Word> ToWords(const std::vector<std::string>& command) {
  std::vector<Word> words;
  words.reserve(command.size());
  for (const std::string& word : command) words.push_back({word});
  return words;
}

// Returns the command line with trailing flags moved in front of the command.
std::vector<std::string> MoveFlagsBeforeCommand(int argc, char** argv) {
  std::vector<std::string> args(argv, argv + argc);
  CLI::App app;
  Flags scratch_flags;
  AddAllFlags(&app, &scratch_flags);
  GuardValues(&app, [](const std::string& /*warning*/) {});
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError&) {
    return args;  // the caller parses the line again and reports the error
  }
  const std::vector<std::string> command = app.remaining();
  std::vector<Word> words;
  const auto take_flags_except = [&](std::string_view excluded_flag) {
    words = ToWords(command);
    return TakeTrailingOptions(&words, [&](const std::string& name) -> std::optional<size_t> {
      const CLI::Option* const option = app.get_option_no_throw(name);
      // Do not move --help or --version, which would exit with status 0 without running the
      // command.
      const bool exits_early = option == app.get_help_ptr() || option == app.get_version_ptr();
      if (option == nullptr || exits_early || name == excluded_flag) return std::nullopt;
      return option->get_items_expected_max() == 0 ? 0 : 1;
    });
  };
  // `watch` has a --key of its own. The word is the client's flag only if the command has no use
  // for it, or if --cert follows the command too.
  std::vector<std::string> trailing_flags = take_flags_except("--key");
  const auto is_cert = [](const std::string& word) { return word.starts_with("--cert"); };
  if (!ParseCommand(words).ok() || std::ranges::any_of(trailing_flags, is_cert)) {
    trailing_flags = take_flags_except("");
  }
  if (trailing_flags.empty()) return args;
  args.resize(args.size() - command.size());
  args.append_range(trailing_flags);
  for (const Word& word : words) args.push_back(word.text);
  return args;
}

// Returns the first given flag that configures a temporary cluster, or null if there is none.
const char* FindLocalClusterFlag(const CLI::App& app, const Flags& flags) {
  const bool is_backup = !flags.command.empty() && flags.command.front() == "backup";
  for (const char* flag : {"--nodes", "--delay-ms", "--node", "--log", "--replayable"}) {
    const bool verifies_backup = is_backup && std::string_view(flag) == "--node";
    if (app.count(flag) > 0 && !verifies_backup) return flag;
  }
  return nullptr;
}

void ConnectByDefault(const CLI::App& app, Flags* flags) {
  if (const char* const flag = FindLocalClusterFlag(app, *flags)) {
    ThrowUsageError(
        Concat("with ", flag,
               ", a single command needs --data-dir, because a cluster that the client starts "
               "stops with it"));
  }
  const absl::StatusOr<std::string> endpoint = client::LocalEndpoint();
  if (!endpoint.ok()) ThrowUsageError(MessageOf(endpoint.status()));
  flags->endpoints = {*endpoint};
  flags->connects_by_default = true;
  CheckTlsFlags(*flags);
}

bool AsksForHelp(const std::vector<std::string>& command) {
  if (command.empty() || command.back() != "--help") return false;
  const absl::StatusOr<Command> parsed = ParseCommand(ToWords(command));
  return parsed.ok() && std::holds_alternative<Help>(*parsed);
}

// Sets `flags->command` from the remaining arguments. Throws if the flags conflict.
void TakeCommandAndValidate(const CLI::App& app, Flags* flags) {
  flags->command = app.remaining();
  const std::string command_name = flags->command.empty() ? "" : flags->command.front();
  if (command_name.starts_with('-')) ThrowUsageError("unknown flag " + command_name);
  if (const CommandHelp* const help = FindCommand(command_name)) {
    flags->command.front() = help->name;
  }
  if (!flags->command.empty() && !flags->scripts.empty()) {
    ThrowUsageError(Concat("unexpected argument ", command_name,
                           ": the commands of -c need quotes around them"));
  }
  if (app.count("--session") > 0 && flags->session_token.empty()) {
    ThrowUsageError("--session is empty, but needs the token that a write has printed");
  }
  flags->wants_command_help = AsksForHelp(flags->command);
  if (flags->wants_command_help || IsBackupCheck(flags->command)) return;
  const bool has_data_dir = !flags->data_dir.empty();
  if (!has_data_dir && app.count("--data-dir") > 0) {
    ThrowUsageError("--data-dir needs the name of a directory");
  }
  if (has_data_dir && !flags->endpoints.empty()) {
    ThrowUsageError(
        "--data-dir is for a cluster that the client starts, not with --connect or "
        "TIDEMARK_CONNECT");
  }
  if (has_data_dir && flags->replayable) {
    ThrowUsageError(
        "--replayable does not go with --data-dir, because a transcript begins with empty nodes");
  }
  if (!flags->endpoints.empty()) {
    if (const char* const flag = FindLocalClusterFlag(app, *flags)) {
      ThrowUsageError(
          Concat(flag,
                 " is for a cluster that the client starts, not with --connect or "
                 "TIDEMARK_CONNECT: leave out one of the two, as in `env -u TIDEMARK_CONNECT …`",
                 std::string_view(flag) == "--node"
                     ? ". To check backups with --node, run `backup` as a single command"
                     : ""));
    }
    return CheckTlsFlags(*flags);
  }
  if (!command_name.empty() && !has_data_dir) return ConnectByDefault(app, flags);
  if (IsLock(flags->command)) {
    ThrowUsageError(
        "lock does not go with --data-dir, because no other client can reach that cluster");
  }
  for (const char* flag : {"--ca", "--cert", "--key", "--key-password-file", "--token-file"}) {
    if (app.count(flag) > 0) ThrowUsageError(std::string(flag) + " needs --connect");
  }
  const bool names_cluster =
      has_data_dir || flags->node_count || !flags->node_program.empty() || flags->replayable;
  if (names_cluster || !IsScript(*flags)) return;
  ThrowUsageError(
      "a script must name its cluster: add --connect HOST or set TIDEMARK_CONNECT for a running "
      "one, as in --connect localhost, or add --nodes 3 for a temporary one, whose data ends with "
      "the script");
}

}  // namespace

bool IsScript(const Flags& flags) {
  return flags.command.empty() && (!flags.scripts.empty() || isatty(STDIN_FILENO) == 0);
}

std::optional<Flags> ReadCommandLine(int argc, char** argv, int* exit_status) {
  CLI::App app(
      "Tidemark's client. It sends the index of your last write with each read, as "
      "last_write_index,\n"
      "so you read your own writes at any node.",
      NameOf(Program::kClient));
  Flags flags;
  AddAllFlags(&app, &flags);
  GuardValues(&app);
  for (const std::string& warning :
       protocol::UnknownVariableWarnings(protocol::ProgramKind::kClient)) {
    WarnOnStderr(warning);
  }
  const std::vector<std::string> args = MoveFlagsBeforeCommand(argc, argv);
  std::vector<const char*> reordered_argv;
  reordered_argv.reserve(args.size());
  for (const std::string& word : args) reordered_argv.push_back(word.c_str());
  try {
    app.parse(argc, reordered_argv.data());
    CheckFlagsHaveValues(argc, reordered_argv.data(), app.remaining_size());
    TakeCommandAndValidate(app, &flags);
  } catch (const CLI::CallForHelp& help) {
    if (!PrintShortHelpIfAsked(argc, argv, Program::kClient, kShortHelp)) app.exit(help);
    *exit_status = kOk;
    return std::nullopt;
  } catch (const CLI::ParseError& error) {
    *exit_status = app.exit(error) == 0 ? kOk : kUsageError;
    return std::nullopt;
  }
  return flags;
}

}  // namespace tidemark::cli
