#include "node/net/access/rights.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "common/text/percent_escapes.h"
#include "protocol/key_order.h"

namespace tidemark::net {
namespace {

constexpr std::string_view kAllKeys = "*";

absl::Status InvalidRightError(std::string_view right, std::string_view reason) {
  return absl::InvalidArgumentError(Concat("\"", OneLine(right, 100), "\" ", reason));
}

// Rejects characters that are probably typos rather than part of a key prefix.
absl::Status CheckForTypos(std::string_view right, std::string_view prefix) {
  if (prefix.empty()) return InvalidRightError(right, "has no prefix; write * for all keys");
  if (OneLine(prefix) != prefix) {
    return InvalidRightError(right,
                             "has a control character or is not UTF-8; write such bytes as %XX");
  }
  if (prefix.contains('*')) {
    return InvalidRightError(right,
                             "has a *, but a prefix needs no wildcard; write an asterisk as %2A");
  }
  constexpr std::pair<std::string_view, std::string_view> kSuspiciousCharacters[] = {
      {" ", "%20"}, {"\u00A0", "%C2%A0"}, {"\"", "%22"}, {"'", "%27"}, {";", "%3B"}};
  for (const auto& [character, escaped] : kSuspiciousCharacters) {
    if (!prefix.contains(character)) continue;
    return InvalidRightError(right,
                             Concat("has the character (", character,
                                    "); if it is a part of the prefix, write it as ", escaped));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> DecodePrefix(std::string_view right, std::string_view prefix) {
  if (absl::Status status = CheckForTypos(right, prefix); !status.ok()) return status;
  std::string decoded;
  if (!DecodePercentEscapes(prefix, /*plus_is_space=*/false, &decoded)) {
    return InvalidRightError(right, "has a % without two hexadecimal digits; write a % as %25");
  }
  if (!json::ParseJson(json::Json::String(decoded).Canonical()).ok()) {
    return InvalidRightError(right, "is not UTF-8");
  }
  return decoded;
}

}  // namespace

// Every item of a list needs a prefix. Otherwise "read,write:shop/" would unexpectedly allow
// reading all keys.
absl::StatusOr<Rights> Rights::Parse(std::string_view text) {
  if (const std::optional<Access> access = ParseAccess(text)) return Rights(*access);
  struct ParsedRight {
    std::string right;
    Grant grant;  // an empty prefix means all keys
  };
  std::vector<ParsedRight> parsed_rights;
  for (std::string right : std::vector<std::string>(absl::StrSplit(std::string(text), ','))) {
    const size_t colon = right.find(':');
    const std::optional<Access> access = ParseAccess(right.substr(0, colon));
    if (colon == std::string::npos || (access != Access::kRead && access != Access::kWrite)) {
      return InvalidRightError(right,
                               "is no access: expected one of {read,write,admin}, or a list of "
                               "read:PREFIX and write:PREFIX as in write:shop/,read:flags/");
    }
    Grant grant{*access};
    if (const std::string prefix_text = right.substr(colon + 1); prefix_text != kAllKeys) {
      absl::StatusOr<std::string> prefix = DecodePrefix(right, prefix_text);
      if (!prefix.ok()) return prefix.status();
      grant.prefix = json::Json::String(*prefix).Canonical();
      ++prefix->back();
      grant.range_end = json::Json::String(*prefix).Canonical();
    }
    parsed_rights.push_back({std::move(right), std::move(grant)});
  }
  Rights rights;
  std::vector<Grant> grants;
  for (const auto& [right, grant] : parsed_rights) {
    // Reject a weaker right within a stronger one's prefix, as in "write:a/,read:a/b/". It would
    // not restrict access, although it does in other systems.
    for (const ParsedRight& wider : parsed_rights) {
      const std::string& prefix = wider.grant.prefix;
      if (wider.grant.access <= grant.access) continue;
      if (!prefix.empty() && !protocol::HasKeyPrefix(grant.prefix, prefix)) continue;
      return InvalidRightError(right, Concat("lies within \"", OneLine(wider.right, 100),
                                             "\", and one right cannot narrow another"));
    }
    rights.max_access_ = std::max(rights.max_access_, grant.access);
    if (grant.prefix.empty()) {
      rights.access_to_all_keys_ = grant.access;
    } else {
      grants.push_back(grant);
    }
  }
  std::ranges::sort(grants, protocol::KeyLess, &Grant::prefix);
  rights.grants_ = std::make_shared<const std::vector<Grant>>(std::move(grants));
  return rights;
}

const std::vector<Rights::Grant>& Rights::grants() const {
  static const auto* const kNoGrants = new std::vector<Grant>();
  return grants_ != nullptr ? *grants_ : *kNoGrants;
}

bool Rights::GrantsAllow(Access access, std::string_view key) const {
  return std::ranges::any_of(grants(), [&](const Grant& grant) {
    return grant.access >= access && protocol::HasKeyPrefix(key, grant.prefix);
  });
}

// Keys with a common prefix are contiguous, so checking the range's two ends suffices.
bool Rights::AllowsRange(std::string_view start, std::string_view end) const {
  if (access_to_all_keys_ >= Access::kRead || (!start.empty() && start == end)) return true;
  return std::ranges::any_of(grants(), [&](const Grant& grant) {
    return protocol::HasKeyPrefix(start, grant.prefix) &&
           (protocol::HasKeyPrefix(end, grant.prefix) || end == grant.range_end);
  });
}

bool Rights::CanReadAllOf(const Rights& other) const {
  if (other.access_to_all_keys_ >= Access::kRead) return access_to_all_keys_ >= Access::kRead;
  return std::ranges::all_of(
      other.grants(), [this](const Grant& grant) { return Allows(Access::kRead, grant.prefix); });
}

std::vector<std::string> Rights::GrantedPrefixes(Access access) const {
  std::vector<std::string> prefixes;
  for (const Grant& grant : grants()) {
    const bool is_nested =
        !prefixes.empty() && protocol::HasKeyPrefix(grant.prefix, prefixes.back());
    if (grant.access >= access && !is_nested) prefixes.push_back(grant.prefix);
  }
  return prefixes;
}

}  // namespace tidemark::net
