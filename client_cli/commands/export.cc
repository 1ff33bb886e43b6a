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
#include "client_cli/export/importer.h"
#include "client_cli/export/key_line.h"
#include "client_cli/export/key_reader.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/printer.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/shell/pages.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/input_reader.h"
#include "client_cli/terminal/output_watchdog.h"
#include "client_cli/waiting_caller.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// The factor 6 allows for an export that escapes each byte, as in \u007f.
constexpr size_t kMaxObjectBytes = 6 * (kMaxLimits.key + kMaxLimits.value);

// Returns the file's size, or 0 if it is unknown.
uint64_t BytesOfFile(int fd) {
  struct stat file = {};
  return fstat(fd, &file) == 0 && S_ISREG(file.st_mode) ? static_cast<uint64_t>(file.st_size) : 0;
}

bool IsPausing(int fd) {
  constexpr int kPauseMs = 5;
  pollfd input = {fd, POLLIN, 0};
  return poll(&input, 1, kPauseMs) == 0;
}

void ImportFrom(int fd, const ShellOptions& options, WaitingCaller* caller, Importer* importer) {
  ProgressBar bar(options.watched && isatty(fd) == 0, BytesOfFile(fd));
  KeyReader stream(kMaxObjectBytes);
  const KeyReader::Handler take = [importer](const KeyText& object) { importer->Take(object); };
  InputReader input(fd);
  const SlowCallScope quiet = caller->ExpectSlowCalls();
  for (uint64_t done = 0; !importer->failed();) {
    // If the input pauses, write the keys read so far instead of waiting for more.
    if (IsPausing(fd)) importer->Finish();
    importer->SendIfDue();
    if (importer->failed()) break;
    if (!caller->AwaitReadable(fd)) {
      importer->Stop("interrupted", "interrupted");
      break;
    }
    const InputReader::Piece piece = input.Read();
    if (piece.is_cut || piece.error != 0) {
      const std::string why =
          Concat("cannot read it: ", piece.is_cut ? kLineIsCut : std::strerror(piece.error));
      importer->Finish();
      importer->Stop("cannot_read", why);
      break;
    }
    stream.Take(piece.bytes, take);
    if (piece.is_last) {
      stream.End(take);
      break;
    }
    done += piece.bytes.size();
    bar.Show(done, SoManyKeys(importer->imported() + importer->kept()), caller->Now());
  }
  importer->Finish();
}

}  // namespace

void RunExport(const Export& command, const ShellOptions& options, const Sender& sender,
               client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  // Without a file, the export shares stdout with the results of other commands.
  const std::string path = command.file.empty() ? "-" : command.file;
  const bool may_write =
      command.file.empty() ? out->ShareStdout() : out->ClaimOutput(path, /*is_backup=*/false);
  if (!may_write) return;
  AtomicFile file(path, 0600);  // values may be secrets
  if (!file.status().ok()) return out->Fail("cannot_write", file.status());
  // A staleness bound of zero makes each page include all acknowledged writes.
  const client::Scan scan{.prefix = command.prefix,
                          .limit = 10'000,
                          .meta = true,
                          .max_staleness = std::chrono::milliseconds(0)};
  const bool shows_bar = options.watched && isatty(file.fd()) == 0;
  uint64_t total = 0;
  const auto add = [&total](const ScanPage& part, client::Scan* /*next*/) {
    total += part.ok.page.count;
    return true;
  };
  if (shows_bar && !ForEachPage(scan, /*counts=*/true, add, sender, session, replies)) return;
  ProgressBar bar(shows_bar, total);
  const SlowCallScope quiet = sender.caller()->ExpectSlowCalls();
  uint64_t count = 0;
  absl::Status written;
  const auto write = [&](const ScanPage& page, client::Scan* /*next*/) {
    std::string lines;
    for (const protocol::PageItem& item : page.ok.page.items)
      ConcatTo(&lines, ToKeyLine(item), "\n");
    written = WriteInterruptibly(&file, lines);
    count += page.ok.page.items.size();
    bar.Show(count, SoManyKeys(count), sender.Now());
    return written.ok();
  };
  if (!ForEachPage(scan, /*counts=*/false, write, sender, session, replies, &bar)) return;
  bar.Erase();
  if (absl::IsCancelled(written)) return out->Fail("interrupted", written);
  file.Complete();
  if (!file.status().ok()) return out->Fail("cannot_write", file.status());
  if (command.file.empty() || SharesStderr(path)) return;
  const std::string text = Concat("exported ", SoManyKeys(count), " to ", command.file);
  if (out->format() == OutputFormat::kBare) return out->PrintNote(text);
  out->Print(text, {TypeMember("export_ok"), {"count", json::Json::Number(count)}});
}

void RunImport(const Import& command, const ShellOptions& options, const Sender& sender,
               client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  const bool from_stdin = IsStdin(command.file);
  if (from_stdin && options.commands_from_stdin) {
    return out->Fail("syntax", "the commands come from stdin, so import needs a file");
  }
  const std::string name = from_stdin ? "stdin" : command.file;
  const int fd = from_stdin ? STDIN_FILENO : open(name.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) {
    return out->Fail("cannot_read", Concat("cannot read ", name, ": ", std::strerror(errno)));
  }
  const absl::Cleanup closes = [fd, from_stdin] {
    if (!from_stdin) close(fd);
  };
  Importer importer(sender.caller(), session, &sender.words(), sender.Endpoints(), options.timeout,
                    command.if_missing);
  importer.set_routed(sender.IsRouted());
  ImportFrom(fd, options, sender.caller(), &importer);
  if (importer.imported() > 0) out->NoteChange();
  replies->SaveSession();
  out->RaiseExitStatus(importer.status());
  std::vector<json::Json::Member> members = {{"count", json::Json::Number(importer.imported())}};
  if (command.if_missing) members.emplace_back("kept", json::Json::Number(importer.kept()));
  if (importer.failed()) {
    members.emplace(members.begin(), "file_line",
                    json::Json::Number(uint64_t{importer.failed_line()}));
    return out->ReportError(importer.reason(), Concat(name, ", ", importer.Describe()),
                            std::move(members));
  }
  std::string text = Concat("imported ", SoManyKeys(importer.imported()));
  if (command.if_missing)
    ConcatTo(&text, ", and kept ", SoManyKeys(importer.kept()), " that existed");
  if (const uint64_t others = importer.non_string_keys(); others > 0) {
    ConcatTo(&text, "; ", SoManyKeys(others), others == 1 ? " is not a string" : " are not strings",
             ", and Python and JavaScript see only strings");
    members.emplace_back("non_string_keys", json::Json::Number(others));
  }
  const std::optional<client::Seen> seen = session->seen();
  const std::string token = seen ? client::ToText(*seen) : "";
  if (out->format() != OutputFormat::kBare) {
    members.insert(members.begin(), TypeMember("import_ok"));
    members.push_back(TextMember("token", token));
    return out->Print(text, std::move(members));
  }
  out->PrintNote(text);
  out->PrintLine(token);
}

}  // namespace tidemark::cli
