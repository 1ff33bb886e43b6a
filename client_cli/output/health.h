// Renders a cluster's health as a table, or as JSON.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_

#include <string>
#include <vector>

#include "common/json/json.h"
#include "protocol/health/health.h"

namespace tidemark::cli {

using protocol::ClusterHealth;
using protocol::HealthProbe;

std::string RenderHealth(const ClusterHealth& health);
std::vector<json::Json::Member> HealthAsJson(const ClusterHealth& health);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_
