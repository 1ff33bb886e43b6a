// Renders a cluster's health as a table, or as JSON.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_

#include <string>
#include <vector>

#include "common/json/json.h"
#include "protocol/health/health.h"

namespace tidemark::cli {

using protocol::Health;
using protocol::Probe;

std::string RenderHealth(const Health& health);
std::vector<json::Json::Member> HealthAsJson(const Health& health);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_
