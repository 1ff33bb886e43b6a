#include "client_cli/parse/help.h"

#include <algorithm>
#include <span>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "common/text/word_wrap.h"

namespace tidemark::cli {
namespace {

struct HelpGroup {
  const char* heading;  // must contain "commands", by which packaging/manuals.py finds headings
  const char* label;
  const char* command_names;
};
constexpr HelpGroup kHelpGroups[] = {
    {"Everyday commands", "", "write get read delete use status help exit"},
    {"Commands for many keys", "many keys", "keys scan count mget watch delete-prefix"},
    {"Commands for atomic updates", "atomic updates", "cas increment take txn lock"},
    {"Commands that cause faults", "faults", "hold lag partition heal kill restart"},
    {"Commands for this session", "this session", "session fate record diagram clear"},
    {"Commands for operators", "operators",
     "health ping members replicas transfer limit backup export import"}};

constexpr std::string_view kSyntaxHelp =
    "A key or value that is JSON (1, true, null, \"a b\", {\"a\": 1}, [1, 2]) is taken\n"
    "as such, anything else (x, hello, 007) as a string. Blanks separate words, but\n"
    "not inside \"…\", {…} and […]. Single quotes keep anything together as one word.\n"
    "To write the string 1: \"1\". At a running cluster, a key must be a string.\n"
    "# begins a comment. The prompt shows the node in use and the index that this\n"
    "session has seen.\n"
    "Commands may be in capitals. --json, --raw or --fail-on-missing may follow one,\n"
    "and so may --trace, which shows the JSON that the command sends and receives.\n"
    "You can also type a request in that JSON. The client sends it with this session.\n"
    "help COMMAND or COMMAND --help explains one command.\n";

constexpr std::string_view kMoreHelpHint =
    "A key or value is JSON, such as 1 or \"a b\", or else a string.\n"
    "`help COMMAND` explains one command. `help all` describes them all.\n";

constexpr size_t kShortUsageWidth = 20;

std::string Padded(std::string_view text, size_t width) {
  return std::string(text).append(
      std::max(width, CountCodePoints(text) + 1) - CountCodePoints(text), ' ');
}

std::string FormatLongEntry(const CommandHelp& command) {
  constexpr size_t kUsageWidth = 36;
  return Concat("  ", Padded(command.usage, kUsageWidth), command.summary, "\n");
}

// Returns a help line without the options, or with only the name if the usage is long.
std::string FormatShortEntry(const CommandHelp& command) {
  std::string_view usage = command.usage.substr(0, command.usage.find(" [--"));
  if (CountCodePoints(usage) >= kShortUsageWidth) usage = command.name;
  return Concat("  ", Padded(usage, kShortUsageWidth), command.summary, "\n");
}

std::string FormatOverview(ClusterMode mode, std::string (*format_entry)(const CommandHelp&)) {
  return ListCommands([&](const CommandHelp& command) {
           return WorksInMode(command, mode) ? format_entry(command) : "";
         })
      .append(kSyntaxHelp);
}

std::vector<const CommandHelp*> FindCommands(const char* names) {
  std::vector<const CommandHelp*> commands;
  for (const absl::string_view name : absl::StrSplit(names, ' ')) {
    commands.push_back(FindCommand({name.data(), name.size()}));
  }
  return commands;
}

std::string FormatShortEntries(const char* names) {
  std::string text;
  for (const CommandHelp* command : FindCommands(names)) text += FormatShortEntry(*command);
  return text;
}

std::string FormatOneScreenHelp(ClusterMode mode) {
  std::string text =
      Concat(kHelpGroups[0].heading, ":\n", FormatShortEntries(kHelpGroups[0].command_names),
             "\nMore commands, for:\n");
  for (const HelpGroup& group : std::span(kHelpGroups).subspan(1)) {
    std::string names;
    for (const CommandHelp* command : FindCommands(group.command_names)) {
      if (WorksInMode(*command, mode)) ConcatTo(&names, " ", command->name);
    }
    if (!names.empty()) text += WrapWithLabel("  " + Padded(group.label, kShortUsageWidth), names);
  }
  return Concat(text, "\n", kMoreHelpHint);
}

std::string FormatCommandHelp(const CommandHelp& command) {
  std::string text = Concat(command.usage, "\n  ", command.summary, "\n");
  if (!command.details.empty()) ConcatTo(&text, command.details);
  std::string_view separator = "  Also: ";
  for (std::string_view alias : command.aliases) {
    ConcatTo(&text, separator, alias);
    separator = ", ";
  }
  if (!command.aliases.empty()) text += '\n';
  return text;
}

}  // namespace

const std::vector<CommandHelp>& AllCommands() {
  static const auto& commands = *new std::vector<CommandHelp>{
      {"write",
       {"set", "put"},
       "write KEY VALUE",
       "Write, and remember the index at which it is committed",
       "  The answer comes once a majority has stored the write and the leader has\n"
       "  applied it. Any node accepts it: a follower forwards it to the leader. If a\n"
       "  node dies or does not answer, the client sends the same write to the next\n"
       "  one; it still takes effect only once. If no node reports the outcome, the\n"
       "  client asks for it, as fate does. cas, delete and txn work in the same way.\n"
       "  Examples:\n"
       "    write x new    write x \"a b\"    write n 2    write x {\"a\": [1, null]}\n"
       "  After the value:\n"
       "    --ttl TIME     delete the key after this time (500ms, 30s, 5m, 2h, 7d),\n"
       "                   never earlier. A write without --ttl removes any expiry\n"
       "    --if-index N   write only if the key was last changed at this index, which\n"
       "                   get --meta shows; 0: only if it does not exist\n"
       "    --trace        show the JSON of the requests and of the replies\n"
       "  In place of the value (- is stdin):\n"
       "    --file FILE       the text of the file, as a string\n"
       "    --json-file FILE  the JSON in the file\n"},
      {"read",
       {},
       "read KEY",
       "Read the newest value (linearizable)",
       "  The leader first asks a majority whether it still leads, so a read takes a\n"
       "  round of messages and fails without a majority. get needs neither.\n"
       "    --meta         as for get\n"},
      {"get",
       {"ryw", "ryw_read"},
       "get KEY [--leader] [--explain] …",
       "Read what this session has seen, or something newer",
       "  The node in use answers if it has applied what this session has seen (the\n"
       "  index in the prompt), or if it has those entries in its log and the session's\n"
       "  token proves that they are committed. Otherwise it waits briefly, or forwards\n"
       "  the read to the leader.\n"
       "    --leader       let the leader answer (prefer_follower false)\n"
       "    --explain      show why the node served, delayed or forwarded the read\n"
       "    --trace        show the JSON of the request and of the reply\n"
       "    --last-write-index N\n"
       "                   send only this last_write_index, without the session's\n"
       "                   token. The node that answers must have applied it\n"
       "    --index N      short for --last-write-index\n"
       "    --max-wait MS  how long the node may wait for missing entries before it\n"
       "                   forwards the read (100)\n"
       "    --meta         show the index of the key's last change, and when it expires\n"
       "    --max-staleness TIME\n"
       "                   fail rather than miss any client's write that was\n"
       "                   acknowledged more than TIME ago; 0 is linearizable\n"
       "    --if-behind wait|redirect|fail\n"
       "                   what a follower should do if it lacks the entries\n"},
      {"mget",
       {"batch_read"},
       "mget KEY … [--meta] …",
       "Read up to 1000 keys atomically",
       "  Like get, it shows what this session has seen, or something newer. There is a\n"
       "  line for each key, in the order in which you name them.\n"
       "    --meta, --leader, --max-staleness TIME, --if-behind CHOICE: as for get\n"},
      {"keys",
       {},
       "keys [PREFIX] [--limit N] …",
       "List the keys that begin with PREFIX, or all",
       "  It takes the options of scan.\n"},
      {"scan",
       {},
       "scan [PREFIX] [--limit N] …",
       "List keys with their values",
       "  String keys come first, sorted by their bytes. Like get, it shows what this\n"
       "  session has seen, or something newer. A long list is read in pages, and each\n"
       "  page is at least as new as the one before.\n"
       "    --start KEY    in place of a prefix: from this key on\n"
       "    --end KEY      in place of a prefix: the keys before this one\n"
       "    --after KEY    go on after this key\n"
       "    --limit N      list at most N keys\n"
       "    --reverse      the last key first\n"
       "    --meta, --leader, --max-staleness TIME, --if-behind CHOICE: as for get\n"},
      {"count",
       {},
       "count [PREFIX] …",
       "Count the keys that begin with PREFIX, or all",
       "  A large count is made in several steps, so it is not atomic.\n"
       "    --start KEY, --end KEY, --after KEY: as for scan\n"
       "    --leader, --max-staleness TIME, --if-behind CHOICE: as for get\n"},
      {"watch",
       {},
       "watch [PREFIX] [--since TOKEN] …",
       "Show changes as they happen, until Ctrl-C",
       "  Each write, deletion and expiry is shown once, in the order of the log. If a\n"
       "  node fails or is cut off, the watch continues at another node. Nodes keep only\n"
       "  recent changes: if the next change is gone, the command fails with\n"
       "  `compacted`.\n"
       "    --key KEY      in place of a prefix: this key alone\n"
       "    --since TOKEN  start at the token of a session, a scan or another watch,\n"
       "                   instead of now. To see all changes after a write, use a token\n"
       "                   from before it. The token in the write's reply may already\n"
       "                   be past some of those changes\n"
       "    --limit N      end after N changes, but never within a transaction\n"
       "    --for TIME     end after this time\n"
       "    --keys-only    leave out the values\n"
       "    --max-staleness TIME  switch nodes if this one may be TIME behind (6s)\n"
       "    --if-behind CHOICE    as for get\n"},
      {"cas",
       {},
       "cas KEY FROM TO [--create]",
       "Write TO if the value is FROM",
       "    --create     write TO also if the key does not exist\n"},
      {"delete",
       {"del"},
       "delete KEY",
       "Delete a key; error 20 if it does not exist",
       "  In a script, a missing key is a failure only with --fail-on-missing.\n"
       "    --if-index N   only if the key was last changed at this index\n"},
      {"delete-prefix",
       {},
       "delete-prefix PREFIX",
       "Delete the keys that begin with PREFIX",
       "  It deletes page by page, so it is not atomic: readers see it half done, and\n"
       "  keys that are written meanwhile may remain.\n"},
      {"increment",
       {"incr"},
       "increment KEY [N] [--ttl TIME]",
       "Add 1 or N to an integer, and show the sum",
       "  A missing key counts as 0, and N may be negative. The key keeps its lifetime.\n"
       "    --ttl TIME     give the key this lifetime if it has none yet, which is\n"
       "                   useful for rate limits\n"},
      {"take",
       {},
       "take KEY",
       "Delete a key, and show its value",
       "  Of several clients, exactly one gets the value. For the others the key is\n"
       "  missing, which is a failure only with --fail-on-missing.\n"},
      {"txn",
       {},
       "txn r KEY | w KEY VALUE | append …",
       "Execute several operations at once",
       "  They succeed or fail together, at one place in the log. Write them as words\n"
       "  or as JSON:\n"
       "    txn r x w y 1 append z 2\n"
       "    txn [[\"r\", \"x\", null], [\"w\", \"y\", 1], [\"append\", \"z\", 2]]\n"
       "  Further operations:\n"
       "    w_keep_ttl KEY VALUE      write, and keep the key's lifetime\n"
       "    add KEY N                 add to an integer, and show the sum\n"
       "    delete KEY                delete the key, and show its value\n"
       "    set_ttl KEY TIME          give the key a lifetime; in JSON, a number of\n"
       "                              milliseconds\n"
       "    set_ttl_if_none KEY TIME  the same, unless the key already has a lifetime\n"
       "  With if_index KEY N, they are executed only if that key was last changed at\n"
       "  index N, or, for 0, does not exist:\n"
       "    txn if_index lock 17 w x 1\n"},
      {"lock",
       {},
       "lock NAME … -- COMMAND …",
       "Run a program under a lock (not at the prompt)",
       "  It waits for the lock, which is the key NAME, and renews it until the program\n"
       "  ends. The program finds its fencing token in TIDEMARK_FENCING_TOKEN, and its\n"
       "  exit status becomes the client's. If the lock may have been lost, the program\n"
       "  and its descendants are ended, and the status is 4.\n"
       "    --ttl TIME       the lock expires this long after the client dies (10s)\n"
       "    --max-wait TIME  fail if the lock is not free within TIME; 0 tries once\n"
       "    --conflict-exit-code N  the exit status of that failure (1)\n"},
      {"fate",
       {},
       "fate WRITER SEQ [TAG]",
       "Ask for the outcome of a write",
       "  If it is unknown whether a write happened (error 13), the error contains its\n"
       "  write_id. You can leave out the tag for writes of this session. The answer is\n"
       "  final. It says that the write was committed, was refused, is now cancelled, or\n"
       "  is no longer known. A cancelled write had not arrived, and is safe to repeat.\n"},
      {"backup",
       {},
       "backup [check] FILE",
       "Save the cluster's state in a file, or verify one",
       "  The backup has all writes that were acknowledged before it began, and needs\n"
       "  admin access. FILE is replaced only once the backup is complete. The\n"
       "  node's `restore` makes a new cluster from it. `backup check` needs no cluster.\n"
       "  FILE may be - for stdout or stdin.\n"
       "    --session TOKEN      with check: say whether a cluster restored from FILE\n"
       "                         would honour this session\n"
       "    --keep N             FILE is a directory: add a backup, and keep the newest\n"
       "                         N. Damaged backups always stay, and so do foreign\n"
       "                         ones, which have writes that this cluster lacks or are\n"
       "                         from another cluster\n"
       "    --metrics-file FILE  with --keep: write metrics for Prometheus' textfile\n"
       "                         collector\n"
       "    --fail-on-foreign    with --keep: exit with status 5 if any are foreign or\n"
       "                         damaged\n"
       "  Exit status 6 means that --keep made the backup, but could not prune or write\n"
       "  metrics.\n"},
      {"export",
       {},
       "export [FILE] [--prefix PREFIX]",
       "Write keys to a file or to stdout, as JSON Lines",
       "  A line is {\"key\": …, \"value\": …}. If the key expires, \"ttl_ms\" is the time\n"
       "  that it has left, and \"expires_at_ms\" its end in milliseconds since 1970. The\n"
       "  export has all writes that were acknowledged before it began, but is not the\n"
       "  state at one moment. FILE is replaced when the export is complete.\n"},
      {"import",
       {},
       "import [FILE] [--if-missing]",
       "Load keys from a file that export has written",
       "  Without FILE, it reads stdin, unless the commands come from there. Existing\n"
       "  keys are overwritten. A key ends at its \"expires_at_ms\", and is skipped if\n"
       "  that has passed. A \"ttl_ms\" counts from now. At a bad line the import stops,\n"
       "  and says how far it got. The objects may also be indented, or in an array.\n"
       "    --if-missing   keep the keys that exist, with their versions and lifetimes\n"},
      {"use",
       {},
       "use NODE",
       "Send requests to this node: a name, leader or follower",
       "  `use leader` and `use follower` choose a node that has this role now, unless\n"
       "  a node has that name. `status`, `transfer` and the faults take these two\n"
       "  words too, but `members` does not.\n"},
      {"status",
       {},
       "status [NODE]",
       "Show role, term and indexes of all nodes, or of one",
       "  last: the last index in the log; commit: the last one known to be committed;\n"
       "  applied: the last one that reads at this node see. The leader's row shows how\n"
       "  far each follower's log is known to reach. Members that are not among the\n"
       "  endpoints are named too.\n"},
      {"ping", {}, "ping", "Check that a node answers, and how fast", ""},
      {"health",
       {},
       "health",
       "Check all members, and whether one may be stopped",
       "  A member is ready if it answers a linearizable read. The command waits a few\n"
       "  seconds for each, and fails if one is not ready or has a full disk. Members\n"
       "  that are not among the endpoints are asked at their own addresses, and become\n"
       "  endpoints.\n"
       "  If the client has access only to a read replica, the command checks that the\n"
       "  replica reaches a quorum. It also warns of certificates that expire soon or\n"
       "  have expired.\n"},
      {"replicas",
       {},
       "replicas",
       "Show the tree of read replicas",
       "  It asks all members for what the replicas below them have reported, and fails\n"
       "  if a member does not answer. LAG is how many log entries a replica is behind\n"
       "  its upstream, AGE is an upper bound on how stale its copy is, and FORWARDED is\n"
       "  the share of reads that went to the upstream.\n"},
      {"members",
       {},
       "members [CHANGE NODE …]",
       "Show the members of the cluster, or change them",
       "    members add n4 HOST:PORT [CLIENTS:PORT] [--learner]\n"
       "    members replace n3 n4 HOST:PORT [CLIENTS:PORT]\n"
       "    members remove n3    members promote n3    members demote n3\n"
       "  The first address is where the other nodes reach the new one, the second\n"
       "  where clients do. A node that is already running reports both itself. In a\n"
       "  cluster that the client has started, add and replace also start the node, and\n"
       "  take no addresses.\n"
       "  replace, remove and demote wait until the change is complete, and add and\n"
       "  promote do not. `members` shows what is still to do. A removed node can join\n"
       "  again only without its data. In a local cluster, use `restart NODE --wipe`.\n"
       "    --wait       wait also for add and promote; without a change, wait for all\n"
       "                 pending changes\n"
       "    --no-wait    return as soon as the cluster has accepted the change\n"
       "    --if-missing with add: change nothing, and succeed, if the node is a member\n"
       "                 already\n"
       "    --learner    the node gets all data, but has no vote\n"
       "    --force      proceed even if most of the remaining voters do not answer\n"},
      {"transfer",
       {},
       "transfer [NODE]",
       "Let another voter lead, for example before a restart",
       ""},
      {"limit",
       {},
       "limit [BYTES|none]",
       "Show, set or remove the limit for the cluster's data",
       "  Each key counts as its own size plus its value's size plus 100 bytes. A write\n"
       "  that would take the data beyond the limit is refused. Deletions and all other\n"
       "  writes still work. BYTES may have a unit, such as 500MB or 2GiB.\n"},
      {"session",
       {},
       "session [TOKEN|INDEX|reset]",
       "Show this session, or continue another one",
       "  A session is a token, CLUSTER:INDEX:TERM:STAMP. A read with this token\n"
       "  returns nothing older, and is refused if the cluster has lost what the\n"
       "  session has seen. Each answer contains a token. The client may hold several\n"
       "  tokens until a node confirms that they belong to one history.\n"
       "    session TOKEN  add what another session has seen. A token of another cluster\n"
       "                   switches the session to that cluster\n"
       "    session INDEX  begin a new session with an index only: reads see everything\n"
       "                   up to it, but do not notice if the cluster has lost it\n"
       "    session reset  begin a new session with the data that the cluster has now\n"},
      {"kill",
       {},
       "kill NODE",
       "Kill a node's process (SIGKILL)",
       "  If this is the node in use, the client goes on with the next one that runs.\n",
       ClusterRequirement::kLocalCluster},
      {"restart",
       {},
       "restart NODE [--wipe]",
       "Start a node again, with the data it had on disk",
       "  A node that runs is killed first.\n"
       "    --wipe       delete its data first: it gets all data from the others, and\n"
       "                 counts toward no majority until then. If a majority is wiped\n"
       "                 at once, the cluster cannot recover: exit and start another\n"
       "                 one\n",
       ClusterRequirement::kLocalCluster},
      {"partition",
       {},
       "partition NODE … | NODE …",
       "Drop all messages between these groups until heal",
       "  Nodes that you do not name form another group. This replaces an earlier\n"
       "  partition. The client still reaches all nodes. Examples:\n"
       "    partition n1 | n2 n3    partition leader\n",
       ClusterRequirement::kLocalCluster},
      {"lag",
       {},
       "lag NODE MS",
       "Delay a node's messages until heal",
       "  Messages between this node and the others take MS ms longer, in each\n"
       "  direction. MS is at most 5000, and 0 ends the lag. The client's own messages\n"
       "  are not delayed. MS may have a unit, such as 2s.\n",
       ClusterRequirement::kLocalCluster},
      {"hold",
       {},
       "hold NODE [--until-read]",
       "Keep new entries from a node until heal",
       "  The follower still gets heartbeats, but no new entries. It forwards a `get`\n"
       "  that needs those entries to the leader. A linearizable `read` must wait there.\n"
       "  If no majority gets the entries, writes must wait too. A hold has no effect on\n"
       "  a leader.\n"
       "  With your own node program (--node), heartbeats that carry entries are held\n"
       "  too, which cuts the follower off.\n"
       "  In a transcript, this is the directive `hold_entries`. The directive `hold` is\n"
       "  different: it keeps back all messages.\n"
       "    --until-read  the entries arrive 50 ms after the next get or read at this\n"
       "                  node, so it waits for them and then answers itself\n",
       ClusterRequirement::kLocalCluster},
      {"heal",
       {},
       "heal",
       "End the partition, all lags and all holds",
       "",
       ClusterRequirement::kLocalCluster},
      {"record",
       {},
       "record FILE",
       "Write this session to a new file, as a test to replay",
       "  The file is a transcript of the whole session, from its first command to its\n"
       "  last. It has the faults, writes and reads, and the answers that do not depend\n"
       "  on timing. If the client was started with --replayable, it has every request\n"
       "  and every answer. Replay it with the command that `record` prints.\n"
       "  docs/golden.md explains it.\n",
       ClusterRequirement::kNewLocalCluster},
      {"diagram",
       {},
       "diagram [FILE]",
       "Draw this session so far, as a page for a browser",
       "  The page shows all messages, terms and faults. It replaces FILE\n"
       "  (session.html). The session is played again for it, which takes a while if it\n"
       "  is long. The client must have been started with --replayable.\n",
       ClusterRequirement::kVirtualTime},
      {"clear", {}, "clear", "Clear the screen (Ctrl-L)", ""},
      {"help",
       {"?", "\\?", "\\h"},
       "help [COMMAND]",
       "Show this list, or explain one command",
       "  At a terminal, the list has one screen, and `help all` shows the whole.\n"},
      {"exit",
       {"quit", "\\q"},
       "exit",
       "Exit and stop the nodes that the client started (Ctrl-D)",
       ""},
  };
  return commands;
}

std::string ListCommands(absl::FunctionRef<std::string(const CommandHelp&)> format_entry) {
  std::string text;
  for (const HelpGroup& group : kHelpGroups) {
    std::string entries;
    for (const CommandHelp* command : FindCommands(group.command_names)) {
      entries += format_entry(*command);
    }
    if (!entries.empty()) ConcatTo(&text, group.heading, ":\n", entries, "\n");
  }
  return text;
}

bool WorksInMode(const CommandHelp& command, ClusterMode mode) {
  switch (command.requirement) {
    case ClusterRequirement::kNone:
      break;
    case ClusterRequirement::kLocalCluster:
      return mode != ClusterMode::kRemote;
    case ClusterRequirement::kNewLocalCluster:
      return mode != ClusterMode::kRemote && mode != ClusterMode::kPersistent;
    case ClusterRequirement::kVirtualTime:
      return mode == ClusterMode::kAny || mode == ClusterMode::kReplayable;
  }
  return true;
}

const CommandHelp* FindCommand(std::string_view name) {
  const auto matches = [name](std::string_view candidate) {
    return candidate.size() == name.size() &&
           absl::EqualsIgnoreCase({candidate.data(), candidate.size()}, {name.data(), name.size()});
  };
  for (const CommandHelp& command : AllCommands()) {
    if (matches(command.name) || std::ranges::any_of(command.aliases, matches)) return &command;
  }
  return nullptr;
}

std::string HelpText(std::string_view topic, ClusterMode mode) {
  if (topic.empty() || topic == kAllTopics) return FormatOverview(mode, FormatLongEntry);
  const CommandHelp* command = FindCommand(topic);
  if (command == nullptr) return "";
  if (mode == ClusterMode::kPersistent && !WorksInMode(*command, mode)) {
    return Concat(command->usage, "\n  Not possible: ", kNoTranscriptWithDataDir, ".\n");
  }
  return FormatCommandHelp(*command);
}

std::string HelpForTerminal(std::string_view topic, ClusterMode mode) {
  if (topic.empty()) return FormatOneScreenHelp(mode);
  return topic == kAllTopics ? FormatOverview(mode, FormatShortEntry) : HelpText(topic, mode);
}

std::string HelpForThirdPartyNodes() {
  return Concat("Commands for nodes that have `write` and `ryw_read`:\n",
                FormatShortEntries(
                    "write get use hold lag partition heal kill restart session record help exit"),
                "\nName a node as n1, n2, …. The other commands need more of the nodes.\n",
                kMoreHelpHint);
}

std::string WrapWithLabel(std::string_view label, std::string_view words) {
  constexpr size_t kColumns = 79;
  return Concat(label, WrapWords(words, CountCodePoints(label), kColumns), "\n");
}

}  // namespace tidemark::cli
