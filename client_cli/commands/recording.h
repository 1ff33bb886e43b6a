// `record` and `diagram`: save the session as a transcript or as a picture.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_RECORDING_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_RECORDING_H_

#include "client_cli/calls/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"

namespace tidemark::cli {

void RunRecord(const RecordSession& record, ClusterControl* cluster, Printer* out);
void RunDiagram(const SaveDiagram& diagram, ClusterControl* cluster, Printer* out);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_RECORDING_H_
