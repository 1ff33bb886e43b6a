#include "harness/recording/read_boots.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/process/progress.h"
#include "common/text/text_file.h"
#include "common/text/whole_file.h"
#include "harness/recording/input_text.h"
#include "harness/recording/launch.h"
#include "harness/recording/message_text.h"
#include "harness/transcript/lines.h"
#include "node/recorder/codec.h"
#include "node/recorder/files.h"
#include "node/recorder/output_codec.h"
#include "node/wire/disk/binary.h"

namespace tidemark::recording {

using recorder::CanBeRecording;
using recorder::FindFiles;
using recorder::Part;
using recorder::ReadInputs;
using recorder::ReadRecordedFile;
using recorder::ReadStart;
using recorder::ReadStepOutput;
using recorder::RecordedFile;
using recorder::Start;
using recorder::StepInputs;
using recorder::StepOutput;

namespace {

// Clamps a timestamp, so that adding a few of them cannot overflow.
int64_t Plausible(int64_t us) { return std::clamp<int64_t>(us, 0, int64_t{1} << 56); }

// --- Files of `harness record` ------------------------------------------------------------------

void TakeInit(const json::Json& message, Boot* boot) {
  boot->node = NameInInit(message);
  if (boot->node.empty()) return;
  const json::Json* const id = message.Find("id");
  if (id != nullptr && id->is_number()) boot->init_id = id->AsUint64();
  const json::Json* const names = message.Find("body")->Find("node_ids");
  if (names == nullptr || !names->is_array()) return;
  for (const json::Json& name : names->items()) {
    if (name.is_string()) boot->cluster.push_back(name.string_value());
  }
}

// Returns whether `message` can only come from Tidemark's node. The program's name is no evidence,
// since Node.js and other implementations are also called `node`.
bool ShowsOwnNode(const json::Json& message, Boot* boot) {
  const json::Json* const body = message.Find("body");
  if (body == nullptr) return false;
  const std::string type = TextAt(*body, "type");
  const std::string incarnation = TextAt(*body, "incarnation");
  const bool of_peer = type == "request_bootstrap" || body->Find("to_incarnation") != nullptr;
  if (of_peer && incarnation.size() == 16) {
    boot->incarnation = ParseNumber<uint64_t>(incarnation, 16).value_or(0);
    return true;
  }
  // A single node sends no peer messages, so recognize it by its session token's format.
  if (const json::Json* const token = body->Find("session")) {
    return TextAt(*token, "cluster").size() == 8 && TextAt(*token, "stamp").size() == 8;
  }
  const json::Json* const number = body->Find("msg_id");
  return boot->cluster.size() == 1 && type == "init_ok" && number != nullptr &&
         number->Canonical() == "0" &&
         boot->launch.command.find(" --maelstrom") != std::string::npos;
}

std::string ProgramOf(const Boot& boot) {
  return boot.launch.command.substr(0, boot.launch.command.find(' '));
}

// Parses a `harness record` file. Adds the recorded program to `own` if it is Tidemark's node.
absl::StatusOr<Boot> ReadLines(const std::string& path, std::string_view text,
                               std::set<std::string>* own) {
  // Use CleanText only to validate: its result would hide whether the last line was truncated.
  if (const absl::StatusOr<std::string> clean = CleanText(text); !clean.ok()) {
    return absl::InvalidArgumentError(Concat(path, ":", std::string(clean.status().message())));
  }
  Boot boot;
  size_t number = 0;
  int64_t us = 0;
  for (const std::string_view line : transcript::SplitLines(text)) {
    ++number;
    if (line.empty()) continue;
    const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits);
    if (!json.ok() || !json->is_object()) {
      // Tolerate a truncated last line: the disk was full, or the process was killed.
      if (std::string_view(line.end(), text.end()).find_first_of("\r\n") == text.npos) break;
      return absl::DataLossError(Concat(path, ":", number, ": no line of a recording"));
    }
    if (boot.node.empty()) TakeInit(*json, &boot);
    const json::Json* const time = json->Find("us");
    if (time != nullptr && time->is_number()) us = Plausible(time->AsInt64().value_or(us));
    if (number == 1) boot.launch.command = TextAt(*json, "note");
    if (us == 0) continue;
    // Also count a line as sent if its `dest` is not this node, because a follower may forward a
    // request with the client still as `src`.
    const std::string dest = TextAt(*json, "dest");
    const bool passed_on = !dest.empty() && dest != boot.node;
    const bool sent = !boot.node.empty() && (TextAt(*json, "src") == boot.node || passed_on);
    if (sent && boot.incarnation == 0 && ShowsOwnNode(*json, &boot)) own->insert(ProgramOf(boot));
    boot.lines.push_back({us, sent, std::string(line)});
  }
  if (boot.node.empty() || boot.lines.empty()) {
    return absl::DataLossError(Concat(path, " has no init, which names the node"));
  }
  boot.began_us = boot.lines.front().us;
  boot.ended_us = std::max(boot.began_us, us);
  return boot;
}

// --- Recordings of `node --record` --------------------------------------------------------------

// Removes the placeholder msg_id from a reply, because the recording lacks the real one.
std::string WithoutNumber(std::string reply) {
  constexpr std::string_view kNumber = R"(, "msg_id": 0)";
  const size_t at = reply.find(kNumber);
  return at == reply.npos ? reply : reply.erase(at, kNumber.size());
}

// Returns whether a record that the node loaded at startup is a log entry. Only entries show that
// it had data, since even an empty store yields other records.
bool IsEntry(std::string_view bytes) {
  const absl::StatusOr<server::Record> record = wire::DecodeRecord(bytes);
  return record.ok() && std::holds_alternative<raft::EntryRef>(*record);
}

// Reads the files of one recording, in order.
class PartReader {
 public:
  explicit PartReader(std::vector<Boot>* boots) : boots_(*boots) {}

  // Reads one file of the recording. `follows` is true if it directly follows the last file read.
  absl::Status Read(const std::string& path, const RecordedFile& file, bool follows) {
    if (file.parts.empty()) return absl::OkStatus();
    const bool starts = static_cast<Part>(file.parts.front().front()) == Part::kStart;
    if (starts || !living_) {
      BeginBoot(file);
      boot().had_data = !starts;
    }
    if (!follows) clock_.reset();
    uint64_t steps = 0;
    for (const std::string_view part : file.parts) {
      const auto kind = static_cast<Part>(part.front());
      const std::string_view bytes = part.substr(1);
      absl::Status read;
      if (kind == Part::kStart) read = Take(file, ReadStart(bytes, file.format));
      boot().had_data |= kind == Part::kSnapshot || (kind == Part::kRecovered && IsEntry(bytes));
      if (kind == Part::kInputs) {
        ++steps;
        read = Take(file, ReadInputs(bytes, file.format));
      }
      if (kind == Part::kOutput) read = Take(ReadStepOutput(file.node, bytes, file.format, stock_));
      if (!read.ok()) return AtStep(path, steps, read);
    }
    boot().ended_itself = file.complete;
    return absl::OkStatus();
  }

 private:
  Boot& boot() { return boots_.back(); }

  void BeginBoot(const RecordedFile& file) {
    const int64_t us = Plausible(file.unix_us);
    boots_.push_back({.node = file.node, .launch = {.own = true}, .began_us = us, .ended_us = us});
    if (file.stdio_context) {
      boot().init_id = file.stdio_context->init_id;
      stock_ = file.stdio_context->stock_replies;
    }
    living_ = true;
    has_stepped_ = false;
    clock_.reset();
    held_.clear();
    persisted_ = 0;
  }

  // Converts the node's clock, whose origin is arbitrary, to Unix microseconds.
  int64_t UnixUs(const RecordedFile& file, Time now) {
    if (!clock_) clock_ = Plausible(file.unix_us) - Plausible(now.us);
    return std::max(boot().ended_us, *clock_ + Plausible(now.us));
  }

  absl::Status Take(const RecordedFile& file, const absl::StatusOr<Start>& start) {
    if (!start.ok()) return start.status();
    if (!file.stdio_context) stock_ = UnderMaelstrom(start->options);
    boot().launch = LaunchOf(start->options, stock_);
    boot().cluster = start->parameters.identity.node_ids;
    boot().incarnation = start->parameters.identity.self.incarnation.value();
    if (start->now == Time()) boot().virtual_seed = start->parameters.seed;
    boot().ended_us = UnixUs(file, start->now);
    return absl::OkStatus();
  }

  absl::Status Take(const RecordedFile& file, const absl::StatusOr<StepInputs>& step) {
    if (!step.ok()) return step.status();
    // A real clock can also read 0 at the start, but only a virtual one stands still until the
    // first step, which follows at once.
    if (!std::exchange(has_stepped_, true) && step->now != Time()) boot().virtual_seed.reset();
    boot().ended_us = UnixUs(file, step->now);
    for (const server::Input& input : step->inputs) {
      if (const auto* const done = std::get_if<server::Persisted>(&input)) {
        persisted_ = std::max(persisted_, done->sequence);
      }
      boot().connects |= std::holds_alternative<server::PeerConnected>(input);
      const bool shown = std::holds_alternative<protocol::ClientRequest>(input) ||
                         std::holds_alternative<server::PeerMessage>(input);
      if (shown) Add(false, InputText(file.node, input));
    }
    SendDurableMessages();
    return absl::OkStatus();
  }

  absl::Status Take(absl::StatusOr<StepOutput> output) {
    if (!output.ok()) return output.status();
    for (std::string& message : output->messages) Add(true, std::move(message));
    for (std::string& reply : output->replies) Add(true, WithoutNumber(std::move(reply)));
    for (std::string& promise : output->durable_messages)
      held_.emplace_back(output->sequence, promise);
    SendDurableMessages();
    boot().due_us = clock_.value_or(0) + Plausible(output->deadline.us);
    return absl::OkStatus();
  }

  // Adds to the node's sent messages those that waited for their log records to reach the disk, as
  // NodeHost does. Messages still waiting when the node was killed were never sent.
  void SendDurableMessages() {
    for (; !held_.empty() && held_.front().first <= persisted_; held_.pop_front()) {
      Add(true, std::move(held_.front().second));
    }
  }

  void Add(bool sent, std::string text) {
    boot().lines.push_back({boot().ended_us, sent, std::move(text)});
  }

  std::vector<Boot>& boots_;
  bool living_ = false;       // `boots_.back()` belongs to this recording
  bool has_stepped_ = false;  // a step of `boots_.back()` has been read
  bool stock_ = false;
  std::optional<int64_t> clock_;  // the offset from the node's clock to Unix time
  std::deque<std::pair<uint64_t, std::string>> held_;
  uint64_t persisted_ = 0;
};

using Files = std::map<uint64_t, std::string>;  // the paths of one recording's files, by number

absl::Status ReadParts(const Files& paths, Boots* to) {
  PartReader reader(&to->boots);
  std::optional<uint64_t> last;
  for (const auto& [number, path] : paths) {
    Progress::ReportPart(Concat("reads ", path));
    const auto file = ReadRecordedFile(storage::PosixFileSystem(), path);
    if (absl::IsDataLoss(file.status())) {
      to->left_out.emplace_back(file.status().message());
      continue;
    }
    if (!file.ok()) return file.status();
    if ((*file)->node.empty()) {
      to->left_out.push_back(Concat(path, " is empty, or ends in its first line"));
      continue;
    }
    absl::Status parts = reader.Read(path, **file, last == number - 1);
    if (!parts.ok()) return parts;
    last = number;
  }
  return absl::OkStatus();
}

// Returns whether `boot` and `kept` record the same node process: either they are copies, or `boot`
// is from `harness record` and `kept` from `node --record`.
bool Repeats(const Boot& boot, const Boot& kept) {
  if (boot.node != kept.node) return false;
  const bool outside = !boot.launch.command.empty();
  if (outside == !kept.launch.command.empty()) {
    return boot.began_us == kept.began_us && boot.virtual_seed == kept.virtual_seed;
  }
  // The recordings are of one process if `kept` begins within the time span of `boot`, and their
  // data directory ids do not conflict. (`node --record` starts between `init` and its reply.)
  const bool other = boot.incarnation != 0 && boot.incarnation != kept.incarnation;
  return outside && !other && boot.began_us <= kept.began_us && kept.began_us <= boot.ended_us;
}

// Removes duplicate recordings of a process. Prefers the one from `node --record`, which has more
// detail.
void LeaveOutRepeats(Boots* read) {
  std::ranges::stable_partition(read->boots,
                                [](const Boot& boot) { return boot.launch.command.empty(); });
  std::set<std::string> nodes;
  for (Boot& boot : std::exchange(read->boots, {})) {
    if (std::ranges::none_of(read->boots, [&](const Boot& kept) { return Repeats(boot, kept); })) {
      read->boots.push_back(std::move(boot));
    } else if (nodes.insert(boot.node).second) {
      read->left_out.push_back(Concat(boot.node, " has a second recording of the same time"));
    }
  }
}

// --- Paths --------------------------------------------------------------------------------------

// Splits "n1.2" into the name of a recording and the number of its file.
std::optional<std::pair<std::string, uint64_t>> Numbered(const std::string& path) {
  const size_t dot = path.rfind('.');
  if (dot == path.npos) return std::nullopt;
  const std::optional<uint64_t> number = ParseNumber<uint64_t>(path.substr(dot + 1));
  if (!number) return std::nullopt;
  return std::pair(path.substr(0, dot), *number);
}

// Returns the canonical absolute path, so that different spellings compare equal.
std::string Resolved(const std::string& path) {
  std::error_code error;
  const std::filesystem::path resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return error ? path : resolved.string();
}

Files FilesOf(const std::string& recording) {
  return FindFiles(*storage::PosixFileSystem(), recording).value_or(Files());
}

// Returns the paths in the folder `path`; nullopt if it is not a folder, or also names a recording.
std::optional<std::set<std::string>> PathsIn(const std::string& path) {
  const absl::StatusOr<std::vector<std::string>> names = storage::PosixFileSystem()->List(path);
  if (!names.ok() || !FilesOf(path).empty()) return std::nullopt;
  std::set<std::string> paths;
  for (const std::string& name : *names) {
    paths.insert(Concat(path, path.ends_with('/') ? "" : "/", name));
  }
  return paths;
}

class PathReader {
 public:
  absl::Status Add(const std::string& path) {
    const std::optional<std::set<std::string>> inside = PathsIn(path);
    if (!inside) return AddNamed(path);
    for (const std::string& file : *inside) {
      if (!Numbered(file) && !file.ends_with(".jsonl")) continue;
      // Skip other files in the folder, such as the one to which this command's output goes.
      const absl::StatusOr<std::string> text = ReadWholeFile(file);
      if (text.ok() && !Numbered(file) && (text->empty() || text->starts_with(R"({"start")")))
        continue;
      const absl::Status added = text.ok() ? AddFile(file, *text) : text.status();
      if (!added.ok()) read_.left_out.emplace_back(added.message());
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Boots> Finish(const std::string& first_path) && {
    for (const auto& [name, files] : recordings_) {
      if (absl::Status read = ReadParts(files, &read_); !read.ok()) return read;
    }
    for (Boot& boot : read_.boots) {
      if (!boot.launch.own && own_.contains(ProgramOf(boot)))
        boot.launch = LaunchOf(boot.launch.command);
    }
    LeaveOutRepeats(&read_);
    if (!read_.boots.empty()) return std::move(read_);
    return absl::DataLossError(Concat(first_path, " contains no recording",
                                      read_.left_out.empty() ? "" : ": " + read_.left_out[0]));
  }

 private:
  absl::Status AddNamed(const std::string& path) {
    if (Files files = FilesOf(path); !files.empty()) {
      recordings_[Resolved(path)].merge(files);
      return absl::OkStatus();
    }
    const absl::StatusOr<std::string> text = ReadWholeFile(path);
    if (!text.ok()) return text.status();
    absl::Status added = AddFile(path, *text);
    // Skip a file without `init` instead of failing: `harness record` leaves such a file if the
    // node is killed before its `init`.
    const bool unnamed = path.substr(path.rfind('/') + 1).starts_with("process-");
    const bool cut = text->starts_with(R"({"note")") && std::ranges::count(*text, '\n') <= 1;
    if (added.ok() || !(unnamed || cut)) return added;
    read_.left_out.emplace_back(added.message());
    return absl::OkStatus();
  }

  absl::Status AddFile(const std::string& path, std::string_view text) {
    if (CanBeRecording(text)) {
      const auto [name, number] = Numbered(path).value_or(std::pair(path, uint64_t{0}));
      recordings_[Resolved(name)][number] = path;
    } else if (lines_.insert(Resolved(path)).second) {
      Progress::ReportPart(Concat("reads ", path));
      absl::StatusOr<Boot> boot = ReadLines(path, text, &own_);
      if (!boot.ok()) return boot.status();
      read_.boots.push_back(*std::move(boot));
    }
    return absl::OkStatus();
  }

  std::map<std::string, Files> recordings_;
  std::set<std::string> lines_;  // the `harness record` files read so far
  std::set<std::string> own_;    // the recorded programs recognized as Tidemark's node
  Boots read_;
};

}  // namespace

absl::StatusOr<Boots> ReadBoots(const std::vector<std::string>& paths) {
  PathReader reader;
  for (const std::string& path : paths) {
    if (absl::Status added = reader.Add(path); !added.ok()) return added;
  }
  return std::move(reader).Finish(paths.front());
}

std::vector<std::string> RecordingsIn(const std::string& path, std::vector<std::string>* others) {
  std::map<std::string, bool> names;  // by name: whether any file starts like a recording
  for (const std::string& file : PathsIn(path).value_or(std::set<std::string>())) {
    const auto numbered = Numbered(file);
    if (!numbered) continue;
    std::ifstream stream(file, std::ios::binary);
    std::string beginning(64, '\0');
    beginning.resize(static_cast<size_t>(stream.read(beginning.data(), 64).gcount()));
    // Treat a file that cannot be opened as a recording, so that its error is reported later.
    names[numbered->first] |=
        !stream.is_open() || (!beginning.empty() && CanBeRecording(beginning));
  }
  std::vector<std::string> found;
  for (const auto& [name, recorded] : names) (recorded ? found : *others).push_back(name);
  if (found.empty()) return {path};
  return found;
}

}  // namespace tidemark::recording
