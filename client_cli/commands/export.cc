#include "client_cli/commands/export.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/export/importer.h"
#include "client_cli/export/key_line.h"
#include "client_cli/export/key_reader.h"
#include "client_cli/export/time_of_day.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/printer.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/session/pages.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/input_reader.h"
#include "client_cli/terminal/output_watchdog.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// The factor 6 allows for an export that escapes each byte, as in \u007f.
constexpr size_t kMaxObjectBytes = 6 * (kMaxLimits.key_bytes + kMaxLimits.value_bytes);

// Returns the file's size, or 0 if it is unknown.
uint64_t FileSizeOf(int fd) {
  struct stat file = {};
  return fstat(fd, &file) == 0 && S_ISREG(file.st_mode) ? static_cast<uint64_t>(file.st_size) : 0;
}

bool IsInputIdle(int fd) {
  constexpr int kPauseMs = 5;
  pollfd input = {fd, POLLIN, 0};
  return poll(&input, 1, kPauseMs) == 0;
}

void ImportFrom(int fd, const ShellOptions& options, WaitingCaller* caller, Importer* importer) {
  ProgressBar progress_bar(options.is_stderr_terminal && isatty(fd) == 0, FileSizeOf(fd));
  KeyReader key_reader(kMaxObjectBytes);
  const KeyReader::Handler import_object = [importer](const ImportObjectText& object) {
    importer->ImportObject(object);
  };
  InputReader input(fd);
  const SlowCallScope no_slow_reports = caller->SuppressSlowCallReports();
  for (uint64_t bytes_read = 0; !importer->has_failed();) {
    // If the input pauses, write the keys read so far instead of waiting for more.
    if (IsInputIdle(fd)) importer->Flush();
    importer->SendIfDue();
    if (importer->has_failed()) break;
    if (!caller->AwaitReadable(fd)) {
      importer->Abort("interrupted", "interrupted");
      break;
    }
    const InputReader::Chunk chunk = input.Read();
    if (chunk.is_truncated || chunk.error != 0) {
      const std::string reason =
          Concat("cannot read it: ",
                 chunk.is_truncated ? kLineTruncatedMessage : std::strerror(chunk.error));
      importer->Flush();
      importer->Abort("cannot_read", reason);
      break;
    }
    key_reader.Feed(chunk.bytes, import_object);
    if (chunk.is_last) {
      key_reader.Finish(import_object);
      break;
    }
    bytes_read += chunk.bytes.size();
    progress_bar.Show(bytes_read,
                      FormatKeyCount(importer->imported_count() + importer->skipped_count()),
                      caller->Now());
  }
  importer->Flush();
}

}  // namespace

void RunExport(const Export& command, const ShellOptions& options, const Sender& sender,
               client::SessionState* session, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  // Without a file, the export shares stdout with the results of other commands.
  const std::string path = command.file.empty() ? "-" : command.file;
  const bool may_write = command.file.empty() ? out->BeginStreamingToStdout()
                                              : out->ClaimOutputFile(path, /*is_backup=*/false);
  if (!may_write) return;
  AtomicFile file(path, 0600);  // values may be secrets
  if (!file.status().ok()) return out->Fail("cannot_write", file.status());
  // A staleness bound of zero makes each page include all acknowledged writes.
  const client::Scan scan{.prefix = command.prefix,
                          .limit = 10'000,
                          .meta = true,
                          .max_staleness = std::chrono::milliseconds(0)};
  const bool shows_bar = options.is_stderr_terminal && isatty(file.fd()) == 0;
  uint64_t total_key_count = 0;
  const auto add_to_total = [&total_key_count](const ScanPage& count_page, client::Scan* /*next*/) {
    total_key_count += count_page.scan_ok.page.count;
    return true;
  };
  if (shows_bar &&
      !ForEachPage(scan, /*count_only=*/true, add_to_total, sender, session, reply_printer)) {
    return;
  }
  ProgressBar progress_bar(shows_bar, total_key_count);
  const SlowCallScope no_slow_reports = sender.caller()->SuppressSlowCallReports();
  uint64_t exported_count = 0;
  absl::Status write_status;
  const auto write_page = [&](const ScanPage& page, client::Scan* /*next*/) {
    const int64_t now_ms = TimeOfDayMs();
    std::string lines;
    for (const protocol::PageItem& item : page.scan_ok.page.items) {
      ConcatTo(&lines, ToKeyLine(item, now_ms), "\n");
    }
    write_status = WriteInterruptibly(&file, lines);
    exported_count += page.scan_ok.page.items.size();
    progress_bar.Show(exported_count, FormatKeyCount(exported_count), sender.Now());
    return write_status.ok();
  };
  if (!ForEachPage(scan, /*count_only=*/false, write_page, sender, session, reply_printer,
                   &progress_bar)) {
    return;
  }
  progress_bar.Erase();
  if (absl::IsCancelled(write_status)) return out->Fail("interrupted", write_status);
  file.Complete();
  if (!file.status().ok()) return out->Fail("cannot_write", file.status());
  if (command.file.empty() || SharesStderr(path)) return;
  const std::string summary =
      Concat("exported ", FormatKeyCount(exported_count), " to ", command.file);
  if (out->format() == OutputFormat::kBare) return out->PrintNote(summary);
  out->PrintResult(summary,
                   {TypeField("export_ok"), {"count", json::Json::Number(exported_count)}});
}

void RunImport(const Import& command, const ShellOptions& options, const Sender& sender,
               client::SessionState* session, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  const bool is_from_stdin = IsStdin(command.file);
  if (is_from_stdin && options.has_commands_on_stdin) {
    return out->Fail("syntax", "the commands come from stdin, so import needs a file");
  }
  const std::string input_name = is_from_stdin ? "stdin" : command.file;
  const int fd =
      is_from_stdin ? STDIN_FILENO : open(input_name.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) {
    return out->Fail("cannot_read", Concat("cannot read ", input_name, ": ", std::strerror(errno)));
  }
  const absl::Cleanup close_file = [fd, is_from_stdin] {
    if (!is_from_stdin) close(fd);
  };
  Importer importer(sender.caller(), session, &sender.endpoint_names(), sender.EndpointsInOrder(),
                    options.timeout, command.if_missing);
  importer.set_routed(sender.IsRouted());
  ImportFrom(fd, options, sender.caller(), &importer);
  if (importer.imported_count() > 0) out->MarkClusterChanged();
  reply_printer->SaveSession();
  out->RaiseExitStatus(importer.exit_status());
  std::vector<json::Json::Member> fields = {
      {"count", json::Json::Number(importer.imported_count())}};
  if (command.if_missing) fields.emplace_back("kept", json::Json::Number(importer.skipped_count()));
  const uint64_t expired_count = importer.expired_count();
  if (expired_count > 0) fields.emplace_back("expired", json::Json::Number(expired_count));
  if (importer.has_failed()) {
    fields.emplace(fields.begin(), "file_line",
                   json::Json::Number(uint64_t{importer.failed_line()}));
    return out->ReportError(importer.failure_reason(),
                            Concat(input_name, ", ", importer.DescribeFailure()),
                            std::move(fields));
  }
  std::string summary = Concat("imported ", FormatKeyCount(importer.imported_count()));
  if (command.if_missing) {
    ConcatTo(&summary, ", and kept ", FormatKeyCount(importer.skipped_count()), " that existed");
  }
  if (expired_count > 0) {
    ConcatTo(&summary, "; skipped ", FormatKeyCount(expired_count), " that had expired");
  }
  if (const uint64_t non_string_count = importer.non_string_key_count(); non_string_count > 0) {
    ConcatTo(&summary, "; ", FormatKeyCount(non_string_count),
             non_string_count == 1 ? " is not a string" : " are not strings",
             ", and Python and JavaScript see only strings");
    fields.emplace_back("non_string_keys", json::Json::Number(non_string_count));
  }
  const std::optional<client::SessionPosition> position = session->position();
  const std::string token = position ? client::ToText(*position) : "";
  if (out->format() != OutputFormat::kBare) {
    fields.insert(fields.begin(), TypeField("import_ok"));
    fields.push_back(TextField("token", token));
    return out->PrintResult(summary, std::move(fields));
  }
  out->PrintNote(summary);
  out->PrintLine(token);
}

}  // namespace tidemark::cli
