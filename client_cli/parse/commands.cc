#include "client_cli/parse/commands.h"

#include <map>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "client_cli/parse/arguments.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/key_commands.h"
#include "client_cli/parse/pasted.h"
#include "client_cli/parse/txn_commands.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/base/status_text.h"
#include "common/net/address.h"

namespace tidemark::cli {
namespace {

constexpr uint64_t kMaxWaitMs = 86'400'000;  // a day, the most that nodes accept
// The largest `lag`. Messages stay in order, so a link remains slow for up to this long after
// `heal`.
constexpr uint64_t kMaxLagMs = 5'000;

using Parser = absl::StatusOr<Command> (*)(Arguments& arguments);

std::optional<uint64_t> TakeIfIndex(Arguments* arguments) {
  return arguments->TakeNumberOption("--if-index", "an index", client::kMaxIndex);
}

absl::StatusOr<Command> ParseWrite(Arguments& arguments) {
  Write write;
  arguments.TakeDashesBeforeValue({"--ttl", "--if-index"});
  arguments.TreatFirstAsValues(2, {"--ttl", "--if-index"});
  arguments.TreatFirstAsValues(1, {"--file", "--json-file", "--ttl", "--if-index"});
  std::optional<std::string> file = arguments.TakeTextOption("--json-file", "a file");
  const bool is_json = file.has_value();
  if (!is_json) file = arguments.TakeTextOption("--file", "a file");
  if (file == "") arguments.ReportError("the name of the file must not be empty");
  write.if_index = TakeIfIndex(&arguments);
  write.ttl = arguments.TakeDurationOption("--ttl");
  if (write.ttl && write.ttl->count() == 0) arguments.ReportError("--ttl must be at least 1ms");
  write.key = arguments.TakeKey();
  if (file) {
    return arguments.Finish(WriteFromFile{std::move(write), file == "-" ? "" : *file, is_json});
  }
  write.value = arguments.TakeValue("the value");
  return arguments.Finish(client::WriteRequest(std::move(write)));
}

absl::StatusOr<Command> ParseRead(Arguments& arguments) {
  // If --meta is the only argument, it is the key and not a flag.
  const bool meta = arguments.size() > 1 && arguments.TakeFlag("--meta");
  return arguments.Finish(client::ReadRequest(Read{arguments.TakeKey(), meta}));
}

absl::StatusOr<Command> ParseRywRead(Arguments& arguments) {
  RywRead read;
  const Word first_word = arguments.empty() ? Word() : *arguments.Peek();
  read.prefer_follower = !arguments.TakeFlag("--leader");
  read.explain = arguments.TakeFlag("--explain");
  read.index = arguments.TakeNumberOption("--index", "an index", client::kMaxIndex);
  if (const auto index =
          arguments.TakeNumberOption("--last-write-index", "an index", client::kMaxIndex)) {
    if (read.index) arguments.ReportError("--index and --last-write-index are the same option");
    read.index = index;
  }
  const auto max_wait =
      arguments.TakeNumberOption("--max-wait", "a wait in ms", kMaxWaitMs, BaseUnit::kMilliseconds);
  if (max_wait) read.max_wait = std::chrono::milliseconds(*max_wait);
  read.meta = arguments.TakeFlag("--meta");
  read.max_staleness = arguments.TakeDurationOption("--max-staleness");
  read.if_behind = TakeIfBehind(&arguments);
  // A first word that is none of these options is the key, unless another word could be the key.
  if (arguments.size() != 1 || *arguments.Peek() != first_word || first_word.text == "--version") {
    arguments.RejectUnknownOptions();
  }
  read.key = arguments.TakeKey();
  return arguments.Finish(client::ReadRequest(std::move(read)));
}

absl::StatusOr<Command> ParseCas(Arguments& arguments) {
  Cas cas;
  cas.create_if_not_exists = arguments.TakeFlag("--create");
  arguments.RejectUnknownOptions();
  cas.key = arguments.TakeKey();
  cas.from = arguments.TakeValue("FROM");
  cas.to = arguments.TakeValue("TO");
  return arguments.Finish(client::WriteRequest(std::move(cas)));
}

absl::StatusOr<Command> ParseDelete(Arguments& arguments) {
  arguments.TreatFirstAsValues(1, {"--if-index"});
  const std::optional<uint64_t> if_index = TakeIfIndex(&arguments);
  return arguments.Finish(client::WriteRequest(Delete{arguments.TakeKey(), if_index}));
}

absl::StatusOr<Command> ParseLock(Arguments& arguments) {
  LockAndRun lock;
  lock.argv = arguments.TakeProgram();
  arguments.TreatFirstAsValues(1, {"--ttl", "--max-wait", "--conflict-exit-code"});
  lock.ttl = arguments.TakeDurationOption("--ttl").value_or(lock.ttl);
  if (lock.ttl.count() < 100) arguments.ReportError("--ttl must be at least 100ms");
  lock.max_wait = arguments.TakeDurationOption("--max-wait");
  lock.conflict_exit_code =
      arguments.TakeNumberOption("--conflict-exit-code", "an exit status", 255);
  arguments.RejectUnknownOptions();
  lock.name = arguments.TakeText("the name");
  return arguments.Finish(std::move(lock));
}

absl::StatusOr<Command> ParseUse(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  return arguments.Finish(UseNode{arguments.TakeText("the node")});
}

absl::StatusOr<Command> ParseStatus(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  ShowStatus status;
  if (!arguments.empty()) status.node = arguments.TakeText("the node");
  return arguments.Finish(std::move(status));
}

absl::StatusOr<Command> ParseHealth(Arguments& arguments) { return arguments.Finish(ShowHealth{}); }

absl::StatusOr<Command> ParseReplicas(Arguments& arguments) {
  return arguments.Finish(ShowReplicas{});
}

std::string NormalizeAddress(const std::string& text, uint16_t default_port, Arguments* arguments) {
  if (text.find_first_of(",=") != std::string::npos) {
    arguments->ReportError(Concat("give one node with one address, not ", text));
  }
  const absl::StatusOr<net::Address> address = net::ParseAddress(text, default_port);
  if (!address.ok()) arguments->ReportError(MessageOf(address.status()));
  return address.ok() ? net::ToString(*address) : "";
}

// Consumes HOST[:PORT] if an argument is left. The port defaults to `default_port`.
std::string TakeAddress(Arguments* arguments, uint16_t default_port) {
  if (arguments->empty()) return "";
  return NormalizeAddress(arguments->TakeText("the address"), default_port, arguments);
}

absl::StatusOr<Command> ParseMembers(Arguments& arguments) {
  using Kind = client::ChangeMember::Kind;
  static const auto& kinds_by_action = *new std::map<std::string, Kind>{{"add", Kind::kAdd},
                                                                        {"remove", Kind::kRemove},
                                                                        {"replace", Kind::kReplace},
                                                                        {"promote", Kind::kPromote},
                                                                        {"demote", Kind::kDemote}};
  const bool wait = arguments.TakeFlag("--wait");
  if (arguments.empty()) return arguments.Finish(ShowMembers{wait});
  client::ChangeMember change;
  const bool no_wait = arguments.TakeFlag("--no-wait");
  if (wait && no_wait) arguments.ReportError("give either --wait or --no-wait");
  const bool if_missing = arguments.TakeFlag("--if-missing");
  change.force = arguments.TakeFlag("--force");
  if (arguments.TakeFlag("--learner")) change.role = client::Role::kLearner;
  arguments.RejectUnknownOptions();
  const std::string action = arguments.TakeText("add, remove, replace, promote or demote");
  const auto kind = kinds_by_action.find(absl::AsciiStrToLower(action));
  if (kind == kinds_by_action.end()) {
    arguments.ReportError(
        Concat("members can be added, removed, replaced, promoted and demoted, not ", action));
    return arguments.Finish(EmptyCommand{});
  }
  change.kind = kind->second;
  change.node = arguments.TakeText("the node");
  if (change.kind == Kind::kReplace) change.by = arguments.TakeText("the new node");
  if (change.kind == Kind::kReplace || change.kind == Kind::kAdd) {
    // The new node may be written as in --cluster: NAME=HOST[:PORT].
    std::string& name = change.kind == Kind::kAdd ? change.node : change.by;
    if (const size_t equals_offset = name.find('='); equals_offset != std::string::npos) {
      change.peer_address =
          NormalizeAddress(name.substr(equals_offset + 1), net::kPeerPort, &arguments);
      name.resize(equals_offset);
      if (name.empty()) arguments.ReportError("the new node needs a name before the =");
    } else {
      change.peer_address = TakeAddress(&arguments, net::kPeerPort);
    }
    change.client_address = TakeAddress(&arguments, net::kClientPort);
  }
  if (change.role == client::Role::kLearner && change.kind != Kind::kAdd) {
    arguments.ReportError(Concat("--learner is for new members; to make ", change.node,
                                 " a learner, use members demote"));
  }
  if (if_missing) {
    if (change.kind != Kind::kAdd) arguments.ReportError("--if-missing is only for members add");
    return arguments.Finish(AddMemberIfMissing{std::move(change), wait});
  }
  // After these changes, the operator may switch a machine off. `add` and `promote` do not wait,
  // because their node may be started later.
  const bool frees_a_node =
      change.kind == Kind::kRemove || change.kind == Kind::kReplace || change.kind == Kind::kDemote;
  if (wait || (frees_a_node && !no_wait)) {
    return arguments.Finish(ChangeMemberAndWait{std::move(change)});
  }
  return arguments.Finish(client::WriteRequest(std::move(change)));
}

absl::StatusOr<Command> ParseTransfer(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  TransferLeadership transfer;
  if (!arguments.empty()) transfer.target_node = arguments.TakeText("the node");
  return arguments.Finish(std::move(transfer));
}

absl::StatusOr<Command> ParseLimit(Arguments& arguments) {
  if (arguments.empty()) return arguments.Finish(ShowOrSetLimit{});
  if (arguments.TakeFlag("none")) return arguments.Finish(ShowOrSetLimit{0});
  const uint64_t bytes =
      arguments.TakeNumber("the limit", "a number of bytes", client::kMaxIndex, BaseUnit::kBytes);
  if (bytes == 0) arguments.ReportError("the limit must be at least 1; `limit none` removes it");
  return arguments.Finish(ShowOrSetLimit{bytes});
}

absl::StatusOr<Command> ParseFate(Arguments& arguments) {
  Fate fate;
  fate.writer = arguments.TakeNumber("the writer", "a writer");
  fate.seq = arguments.TakeNumber("the seq", "a seq");
  if (!arguments.empty()) {
    const std::string tag = arguments.TakeText("the tag");
    fate.tag = ParseHex(tag, 16);
    if (!fate.tag) {
      arguments.ReportError(Concat("a tag must have 16 hexadecimal digits, not ", tag));
    }
  }
  return arguments.Finish(fate);
}

absl::StatusOr<Command> ParseSession(Arguments& arguments) {
  if (arguments.empty()) return arguments.Finish(ShowSession{});
  if (absl::EqualsIgnoreCase(arguments.Peek()->text, "reset")) {
    arguments.TakeText("reset");
    return arguments.Finish(ResetSession{});
  }
  if (!arguments.Peek()->text.contains(':')) {
    return arguments.Finish(SetSession{arguments.TakeNumber("the index", "an index")});
  }
  const absl::StatusOr<client::SessionPosition> position =
      client::ParseToken(arguments.TakeText("the token"));
  if (!position.ok()) arguments.ReportError(MessageOf(position.status()));
  return arguments.Finish(SetSession{position.ok() ? *position : client::Token()});
}

absl::StatusOr<Command> ParseKill(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  return arguments.Finish(Kill{arguments.TakeText("the node")});
}

absl::StatusOr<Command> ParseRestart(Arguments& arguments) {
  Restart restart;
  restart.wipe = arguments.TakeFlag("--wipe");
  arguments.RejectUnknownOptions();
  restart.node = arguments.TakeText("the node");
  return arguments.Finish(std::move(restart));
}

// Accepts `n1|n2 n3` as well as `n1 | n2 n3`.
void AddToGroups(std::string_view text, std::vector<std::vector<std::string>>* groups) {
  while (true) {
    const size_t separator_offset = text.find('|');
    if (separator_offset != 0 && !text.empty()) {
      groups->back().emplace_back(text.substr(0, separator_offset));
    }
    if (separator_offset == std::string_view::npos) return;
    groups->emplace_back();
    text.remove_prefix(separator_offset + 1);
  }
}

absl::StatusOr<Command> ParsePartition(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  Partition partition;
  partition.groups.emplace_back();
  do {
    AddToGroups(arguments.TakeText("a node"), &partition.groups);
  } while (!arguments.empty());
  std::set<std::string> named_nodes;
  for (const auto& group : partition.groups) {
    if (group.empty()) arguments.ReportError("a group has no node");
    for (const std::string& node : group) {
      if (!named_nodes.insert(node).second) arguments.ReportError(Concat(node, " is named twice"));
    }
  }
  return arguments.Finish(std::move(partition));
}

absl::StatusOr<Command> ParseLag(Arguments& arguments) {
  Lag lag;
  arguments.RejectUnknownOptions();
  lag.node = arguments.TakeText("the node");
  lag.lag_ms =
      arguments.TakeNumber("the time in ms", "a lag in ms", kMaxLagMs, BaseUnit::kMilliseconds);
  return arguments.Finish(std::move(lag));
}

absl::StatusOr<Command> ParseHold(Arguments& arguments) {
  Hold hold;
  hold.until_read = arguments.TakeFlag("--until-read");
  arguments.RejectUnknownOptions();
  hold.node = arguments.TakeText("the node");
  return arguments.Finish(std::move(hold));
}

absl::StatusOr<Command> ParseHeal(Arguments& arguments) { return arguments.Finish(Heal{}); }

absl::StatusOr<Command> ParseRecord(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  return arguments.Finish(RecordSession{arguments.TakeText("the file")});
}

absl::StatusOr<Command> ParseDiagram(Arguments& arguments) {
  arguments.RejectUnknownOptions();
  return arguments.Finish(
      SaveDiagram{arguments.empty() ? "session.html" : arguments.TakeText("the file")});
}

absl::StatusOr<Command> ParseNewBackup(Arguments& arguments) {
  constexpr uint64_t kMaxKeptBackups = 10'000;
  const auto keep_count =
      arguments.TakeNumberOption("--keep", "a number of backups", kMaxKeptBackups);
  const auto metrics_file = arguments.TakeTextOption("--metrics-file", "a file");
  const bool fails_on_foreign = arguments.TakeFlag("--fail-on-foreign");
  arguments.RejectUnknownOptions();
  const std::string path = arguments.TakeText(keep_count ? "the directory" : "the file");
  arguments.RejectRemotePath(path);
  if (!keep_count) {
    if (metrics_file || fails_on_foreign) {
      arguments.ReportError("--metrics-file and --fail-on-foreign need --keep");
    }
    return arguments.Finish(TakeBackup{path});
  }
  if (*keep_count == 0) arguments.ReportError("--keep must be at least 1");
  if (metrics_file == "") arguments.ReportError("the name of the file must not be empty");
  if (path == "-") arguments.ReportError("--keep needs a directory, not stdout");
  return arguments.Finish(
      RotateBackups{path, *keep_count, metrics_file.value_or(""), fails_on_foreign});
}

absl::StatusOr<Command> ParseBackup(Arguments& arguments) {
  if (arguments.empty() || arguments.Peek()->text != "check") return ParseNewBackup(arguments);
  arguments.TakeText("check");
  CheckBackup check;
  if (const std::optional<std::string> text = arguments.TakeTextOption("--session", "a token")) {
    const absl::StatusOr<client::SessionPosition> position = client::ParseToken(*text);
    if (!position.ok()) arguments.ReportError(MessageOf(position.status()));
    if (position.ok()) check.session = *position;
  }
  arguments.RejectUnknownOptions();
  check.file = arguments.TakeText("the file");
  return arguments.Finish(std::move(check));
}

absl::StatusOr<Command> ParseHelp(Arguments& arguments) {
  Help help;
  if (!arguments.empty()) help.topic = arguments.TakeText("the command");
  if (!help.topic.empty() && help.topic != kAllTopics && FindCommand(help.topic) == nullptr) {
    arguments.ReportError(Concat("there is no command ", help.topic));
  }
  return arguments.Finish(std::move(help));
}

absl::StatusOr<Command> ParsePing(Arguments& arguments) { return arguments.Finish(Ping{}); }

absl::StatusOr<Command> ParseClear(Arguments& arguments) { return arguments.Finish(Clear{}); }

absl::StatusOr<Command> ParseExit(Arguments& arguments) { return arguments.Finish(Exit{}); }

Parser FindParser(std::string_view name) {
  static const auto& parsers = *new std::map<std::string_view, Parser>{
      {"write", ParseWrite},     {"read", ParseRead},
      {"get", ParseRywRead},     {"cas", ParseCas},
      {"delete", ParseDelete},   {"txn", ParseTxn},
      {"fate", ParseFate},       {"use", ParseUse},
      {"status", ParseStatus},   {"kill", ParseKill},
      {"restart", ParseRestart}, {"partition", ParsePartition},
      {"heal", ParseHeal},       {"help", ParseHelp},
      {"exit", ParseExit},       {"session", ParseSession},
      {"members", ParseMembers}, {"transfer", ParseTransfer},
      {"record", ParseRecord},   {"diagram", ParseDiagram},
      {"lag", ParseLag},         {"hold", ParseHold},
      {"keys", ParseKeys},       {"scan", ParseScan},
      {"count", ParseCount},     {"watch", ParseWatch},
      {"export", ParseExport},   {"import", ParseImport},
      {"health", ParseHealth},   {"replicas", ParseReplicas},
      {"backup", ParseBackup},   {"ping", ParsePing},
      {"clear", ParseClear},     {"limit", ParseLimit},
      {"mget", ParseBatchRead},  {"increment", ParseIncrement},
      {"take", ParseTake},       {"delete-prefix", ParseDeletePrefix},
      {"lock", ParseLock},
  };
  return parsers.at(name);
}

}  // namespace

absl::StatusOr<Command> ParseCommand(std::string_view line) {
  absl::StatusOr<std::vector<Word>> words = SplitWords(line);
  if (!words.ok()) return words.status();
  return ParseCommand(*std::move(words));
}

absl::StatusOr<Command> ParseCommand(std::vector<Word> words, WordSource source,
                                     Operands* operands) {
  if (words.empty()) return EmptyCommand{};
  if (words.front().text.starts_with('{')) return ParsePastedRequest(words);
  const CommandHelp* help = FindCommand(words.front().text);
  if (help == nullptr) {
    return absl::InvalidArgumentError(
        Concat("there is no command ", words.front().text, "; `help` lists all commands"));
  }
  // Accept --help only right after the command or subcommand, since after a key it may be a value.
  const bool has_subcommand =
      words.size() == 3 &&
      (help->name == "members" || (help->name == "backup" && words[1].text == "check"));
  if ((words.size() == 2 || has_subcommand) && words.back() == Word{"--help"}) {
    return Help{std::string(help->name)};
  }
  words.erase(words.begin());
  Arguments arguments(*help, std::move(words), source);
  absl::StatusOr<Command> command = FindParser(help->name)(arguments);
  if (operands != nullptr) *operands = arguments.ReleaseOperands();
  return command;
}

}  // namespace tidemark::cli
