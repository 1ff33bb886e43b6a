#include "protocol/environment.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <string_view>

#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::protocol {
namespace {

constexpr std::string_view kVariablePrefix = "TIDEMARK_";
// The names of the node's environment variables, one for each flag of `node serve` and `node
// replica`. Those shared with the client are in kClientVariables.
constexpr char kNodeVariables[] =
    "ADVERTISE_CLIENT ADVERTISE_PEER BOOTSTRAP CHANGE_HISTORY_BYTES MAX_WAITING_CHANGES "
    "CLIENT_CA CLIENT_CERT CLIENT_KEY "
    "CLIENT_KEY_PASSWORD_FILE CLIENT_LISTEN CLUSTER CONFIG DATA_DIR DEV ELECTION_TIMEOUT_MS "
    "FOLLOWER_WAIT_MS FORCE_NEW_CLUSTER HEARTBEAT_MS HTTP_HOSTS HTTP_LISTEN HTTP_MAX_STALENESS_MS "
    "HTTP_MAX_CONNECTION_AGE_MS ID INSECURE_NETWORK IN_MEMORY IO_THREADS NODES "
    "JOIN LEARNERS LOG_FORMAT LOG_LEVEL MAX_ANSWER_BYTES MAX_CONNECTIONS MAX_KEY_BYTES "
    "MAX_LINE_BYTES MAX_OPEN_BYTES MAX_VALUE_BYTES MAX_WAITING_READS ON_ROLLBACK PEER_CA "
    "PEER_CERT PEER_CERT_NAME PEER_KEY PEER_KEY_PASSWORD_FILE PEER_LISTEN PRINT_CONFIG READMIT "
    "RECORD RECORD_BYTES REQUEST_TIMEOUT_MS SEGMENT_BYTES SNAPSHOT_LOG_BYTES "
    "SNAPSHOT_SEND_BYTES_PER_S STALE_IF_ERROR_MS TOKENS FROM PREFIX "
    "MEMORY_GUARD REPLICAS LAZY_REPLICAS LAZY BOOTSTRAP_UNTIL MONITOR_LISTEN PREFER_LEADER";
constexpr char kClientVariables[] =
    "CA CERT CONNECT KEY KEY_PASSWORD_FILE ROUTE SESSION_FILE TOKEN_FILE";
constexpr char kPackageVariables[] = "URL";  // read by the Python and JavaScript clients
// Set for a command run under a lock.
constexpr char kLockVariables[] = "FENCING_TOKEN SESSION_TOKEN";

std::vector<std::string> SplitNames(const char* list) { return absl::StrSplit(list, ' '); }

bool ListContains(const char* list, std::string_view name) {
  return Concat(" ", list, " ").contains(Concat(" ", name, " "));
}

// Returns whether this looks like a variable that Kubernetes generates for a service, which may be
// named "tidemark" or "tidemark-peers": …_SERVICE_HOST, …_SERVICE_PORT_NAME, …_PORT,
// …_PORT_7411_TCP_ADDR.
bool IsKubernetesServiceVariable(std::string_view variable) {
  if (variable.ends_with("_SERVICE_HOST") || variable.ends_with("_PORT")) return true;
  if (variable.contains("_SERVICE_PORT_")) return true;
  constexpr std::string_view kPortInfix = "_PORT_";
  const size_t port_offset = variable.rfind(kPortInfix);
  if (port_offset == std::string_view::npos) return false;
  return variable.substr(port_offset + kPortInfix.size()).find_first_of("0123456789") == 0;
}

// Returns the length of the longest common subsequence, divided by the total length. Edit distance
// would rate TOKEN as closer to KEY than to TOKEN_FILE.
double Similarity(std::string_view unknown_name, std::string_view known_name) {
  // The LCS length for each prefix of `known_name`.
  std::vector<int> lcs_lengths(known_name.size() + 1);
  for (const unsigned char letter : unknown_name) {
    const std::vector<int> previous_row = lcs_lengths;
    for (size_t i = 0; i < known_name.size(); ++i) {
      lcs_lengths[i + 1] = std::toupper(letter) == known_name[i]
                               ? previous_row[i] + 1
                               : std::max(previous_row[i + 1], lcs_lengths[i]);
    }
  }
  return lcs_lengths.back() / static_cast<double>(unknown_name.size() + known_name.size());
}

}  // namespace

std::vector<std::string> UnknownVariableWarnings(ProgramKind program) {
  std::vector<std::string> warnings;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view setting = *entry;
    const std::string_view variable = setting.substr(0, setting.find('='));
    const bool is_set = setting.size() > variable.size() + 1;
    if (!variable.starts_with(kVariablePrefix) || !is_set ||
        IsKubernetesServiceVariable(variable)) {
      continue;
    }
    const std::string_view name = variable.substr(kVariablePrefix.size());
    if (ListContains(kNodeVariables, name) || ListContains(kClientVariables, name) ||
        ListContains(kPackageVariables, name)) {
      continue;
    }
    if (ListContains(kLockVariables, name)) continue;
    const std::vector<std::string> known_names =
        SplitNames(program == ProgramKind::kNode ? kNodeVariables : kClientVariables);
    const auto nearest_name = std::ranges::max_element(
        known_names,
        [name](const auto& a, const auto& b) { return Similarity(name, a) < Similarity(name, b); });
    warnings.push_back(Concat("the variable ", OneLine(variable, 100),
                              " is unknown and has no effect; the nearest name is ",
                              kVariablePrefix, *nearest_name));
  }
  return warnings;
}

}  // namespace tidemark::protocol
