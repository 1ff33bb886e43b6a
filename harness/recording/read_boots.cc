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
using recorder::FindRecordingFiles;
using recorder::PartType;
using recorder::ReadInputs;
using recorder::ReadRecordedFile;
using recorder::ReadStart;
using recorder::ReadStepOutput;
using recorder::RecordedFile;
using recorder::ServerStart;
using recorder::StepInputs;
using recorder::StepOutput;

namespace {

// Clamps a timestamp, so that adding a few of them cannot overflow.
int64_t ClampTimestamp(int64_t us) { return std::clamp<int64_t>(us, 0, int64_t{1} << 56); }

// --- Files of `harness record` ------------------------------------------------------------------

void ReadInitFields(const json::Json& message, Boot* boot) {
  boot->node = NodeIdInInit(message);
  if (boot->node.empty()) return;
  const json::Json* const id = message.Find("id");
  if (id != nullptr && id->is_number()) boot->init_id = id->AsUint64();
  const json::Json* const names = message.Find("body")->Find("node_ids");
  if (names == nullptr || !names->is_array()) return;
  for (const json::Json& name : names->items()) {
    if (name.is_string()) boot->node_ids.push_back(name.string_value());
  }
}

// Returns whether `message` can only come from Tidemark's node. The program's name is no evidence,
// since Node.js and other implementations are also called `node`.
bool RecognizeTidemarkNode(const json::Json& message, Boot* boot) {
  const json::Json* const body = message.Find("body");
  if (body == nullptr) return false;
  const std::string type = StringField(*body, "type");
  const std::string incarnation = StringField(*body, "incarnation");
  const bool is_peer_message =
      type == "request_bootstrap" || body->Find("to_incarnation") != nullptr;
  if (is_peer_message && incarnation.size() == 16) {
    boot->incarnation = ParseNumber<uint64_t>(incarnation, 16).value_or(0);
    return true;
  }
  // A single node sends no peer messages, so recognize it by its session token's format.
  if (const json::Json* const token = body->Find("session")) {
    return StringField(*token, "cluster").size() == 8 && StringField(*token, "stamp").size() == 8;
  }
  const json::Json* const msg_id = body->Find("msg_id");
  return boot->node_ids.size() == 1 && type == "init_ok" && msg_id != nullptr &&
         msg_id->Canonical() == "0" && boot->launch.command.contains(" --maelstrom");
}

std::string ProgramOf(const Boot& boot) {
  return boot.launch.command.substr(0, boot.launch.command.find(' '));
}

// Parses a `harness record` file. Adds the recorded program to `tidemark_programs` if it is
// Tidemark's node.
absl::StatusOr<Boot> ParseLineRecording(const std::string& path, std::string_view text,
                                        std::set<std::string>* tidemark_programs) {
  // Use CleanText only to validate: its result would hide whether the last line was truncated.
  if (const absl::StatusOr<std::string> clean_text = CleanText(text); !clean_text.ok()) {
    return absl::InvalidArgumentError(
        Concat(path, ":", std::string(clean_text.status().message())));
  }
  Boot boot;
  size_t line_number = 0;
  int64_t time_us = 0;
  for (const std::string_view line : transcript::SplitLines(text)) {
    ++line_number;
    if (line.empty()) continue;
    const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits);
    if (!json.ok() || !json->is_object()) {
      // Tolerate a truncated last line: the disk was full, or the process was killed.
      if (std::string_view(line.end(), text.end()).find_first_of("\r\n") == text.npos) break;
      return absl::DataLossError(Concat(path, ":", line_number, ": no line of a recording"));
    }
    if (boot.node.empty()) ReadInitFields(*json, &boot);
    const json::Json* const time_field = json->Find("us");
    if (time_field != nullptr && time_field->is_number()) {
      time_us = ClampTimestamp(time_field->AsInt64().value_or(time_us));
    }
    if (line_number == 1) boot.launch.command = StringField(*json, "note");
    if (time_us == 0) continue;
    // Also count a line as sent if its `dest` is not this node, because a follower may forward a
    // request with the client still as `src`.
    const std::string dest = StringField(*json, "dest");
    const bool is_forwarded = !dest.empty() && dest != boot.node;
    const bool is_outgoing =
        !boot.node.empty() && (StringField(*json, "src") == boot.node || is_forwarded);
    if (is_outgoing && boot.incarnation == 0 && RecognizeTidemarkNode(*json, &boot)) {
      tidemark_programs->insert(ProgramOf(boot));
    }
    boot.lines.push_back({time_us, is_outgoing, std::string(line)});
  }
  if (boot.node.empty() || boot.lines.empty()) {
    return absl::DataLossError(Concat(path, " has no init, which names the node"));
  }
  boot.started_at_us = boot.lines.front().time_us;
  boot.ended_at_us = std::max(boot.started_at_us, time_us);
  return boot;
}

// --- Recordings of `node --record` --------------------------------------------------------------

// Removes the placeholder msg_id from a reply, because the recording lacks the real one.
std::string WithoutMsgId(std::string reply) {
  constexpr std::string_view kPlaceholderMsgId = R"(, "msg_id": 0)";
  const size_t offset = reply.find(kPlaceholderMsgId);
  return offset == reply.npos ? reply : reply.erase(offset, kPlaceholderMsgId.size());
}

// Returns whether a record that the node loaded at startup is a log entry. Only entries show that
// it had data, since even an empty store yields other records.
bool IsLogEntryRecord(std::string_view bytes) {
  const absl::StatusOr<server::Record> record = wire::DecodeRecord(bytes);
  return record.ok() && std::holds_alternative<raft::EntryRef>(*record);
}

// Reads the files of one recording, in order.
class PartReader {
 public:
  explicit PartReader(std::vector<Boot>* boots) : boots_(*boots) {}

  // Reads one file of the recording. `follows_previous` is true if it directly follows the last
  // file read.
  absl::Status Read(const std::string& path, const RecordedFile& file, bool follows_previous) {
    if (file.parts.empty()) return absl::OkStatus();
    const bool begins_with_start =
        static_cast<PartType>(file.parts.front().front()) == PartType::kStart;
    if (begins_with_start || !has_boot_) {
      BeginBoot(file);
      current_boot().had_data = !begins_with_start;
    }
    if (!follows_previous) clock_offset_us_.reset();
    uint64_t step_count = 0;
    for (const std::string_view part : file.parts) {
      const auto kind = static_cast<PartType>(part.front());
      const std::string_view bytes = part.substr(1);
      absl::Status status;
      if (kind == PartType::kStart) status = HandlePart(file, ReadStart(bytes, file.format));
      current_boot().had_data |=
          kind == PartType::kSnapshot || (kind == PartType::kRecovered && IsLogEntryRecord(bytes));
      if (kind == PartType::kInputs) {
        ++step_count;
        status = HandlePart(file, ReadInputs(bytes, file.format));
      }
      if (kind == PartType::kOutput) {
        status = HandlePart(ReadStepOutput(file.node, bytes, file.format, maelstrom_fields_only_));
      }
      if (!status.ok()) return AnnotateWithStep(path, step_count, status);
    }
    current_boot().exited_cleanly = file.is_complete;
    return absl::OkStatus();
  }

 private:
  Boot& current_boot() { return boots_.back(); }

  void BeginBoot(const RecordedFile& file) {
    const int64_t start_us = ClampTimestamp(file.unix_us);
    boots_.push_back({.node = file.node,
                      .launch = {.is_tidemark = true},
                      .started_at_us = start_us,
                      .ended_at_us = start_us});
    if (file.stdio_context) {
      current_boot().init_id = file.stdio_context->init_id;
      maelstrom_fields_only_ = file.stdio_context->maelstrom_fields_only;
    }
    has_boot_ = true;
    has_stepped_ = false;
    clock_offset_us_.reset();
    messages_awaiting_disk_.clear();
    persisted_batch_ = 0;
  }

  // Converts the node's clock, whose origin is arbitrary, to Unix microseconds.
  int64_t ToUnixUs(const RecordedFile& file, Time now) {
    if (!clock_offset_us_) clock_offset_us_ = ClampTimestamp(file.unix_us) - ClampTimestamp(now.us);
    return std::max(current_boot().ended_at_us, *clock_offset_us_ + ClampTimestamp(now.us));
  }

  absl::Status HandlePart(const RecordedFile& file, const absl::StatusOr<ServerStart>& start) {
    if (!start.ok()) return start.status();
    if (!file.stdio_context) maelstrom_fields_only_ = IsUnderMaelstrom(start->options);
    current_boot().launch = ToLaunchOptions(start->options, maelstrom_fields_only_);
    current_boot().node_ids = start->parameters.identity.node_ids;
    current_boot().incarnation = start->parameters.identity.self.incarnation.value();
    if (start->now == Time()) current_boot().virtual_seed = start->parameters.seed;
    current_boot().ended_at_us = ToUnixUs(file, start->now);
    return absl::OkStatus();
  }

  absl::Status HandlePart(const RecordedFile& file, const absl::StatusOr<StepInputs>& step) {
    if (!step.ok()) return step.status();
    // A real clock can also read 0 at the start, but only a virtual one stands still until the
    // first step, which follows at once.
    if (!std::exchange(has_stepped_, true) && step->now != Time()) {
      current_boot().virtual_seed.reset();
    }
    current_boot().ended_at_us = ToUnixUs(file, step->now);
    for (const server::Input& input : step->inputs) {
      if (const auto* const persisted = std::get_if<server::BatchPersisted>(&input)) {
        persisted_batch_ = std::max(persisted_batch_, persisted->batch_number);
      }
      current_boot().uses_connections |= std::holds_alternative<server::PeerConnected>(input);
      const bool is_message = std::holds_alternative<protocol::ClientRequest>(input) ||
                              std::holds_alternative<server::PeerMessage>(input);
      if (is_message) AddLine(false, DescribeInput(file.node, input));
    }
    SendDurableMessages();
    return absl::OkStatus();
  }

  absl::Status HandlePart(absl::StatusOr<StepOutput> output) {
    if (!output.ok()) return output.status();
    for (std::string& message : output->messages) AddLine(true, std::move(message));
    for (std::string& reply : output->replies) AddLine(true, WithoutMsgId(std::move(reply)));
    for (std::string& durable_message : output->durable_messages) {
      messages_awaiting_disk_.emplace_back(output->batch_number, durable_message);
    }
    SendDurableMessages();
    current_boot().next_deadline_us =
        clock_offset_us_.value_or(0) + ClampTimestamp(output->deadline.us);
    return absl::OkStatus();
  }

  // Adds to the node's sent messages those that waited for their log records to reach the disk, as
  // NodeHost does. Messages still waiting when the node was killed were never sent.
  void SendDurableMessages() {
    for (; !messages_awaiting_disk_.empty() &&
           messages_awaiting_disk_.front().first <= persisted_batch_;
         messages_awaiting_disk_.pop_front()) {
      AddLine(true, std::move(messages_awaiting_disk_.front().second));
    }
  }

  void AddLine(bool is_outgoing, std::string text) {
    current_boot().lines.push_back({current_boot().ended_at_us, is_outgoing, std::move(text)});
  }

  std::vector<Boot>& boots_;
  bool has_boot_ = false;     // `boots_.back()` belongs to this recording
  bool has_stepped_ = false;  // a step of `boots_.back()` has been read
  bool maelstrom_fields_only_ = false;
  std::optional<int64_t> clock_offset_us_;  // the offset from the node's clock to Unix time
  std::deque<std::pair<uint64_t, std::string>> messages_awaiting_disk_;
  uint64_t persisted_batch_ = 0;
};

using PathsByNumber = std::map<uint64_t, std::string>;  // the files of one recording

absl::Status ReadParts(const PathsByNumber& paths, BootList* boot_list) {
  PartReader reader(&boot_list->boots);
  std::optional<uint64_t> previous_number;
  for (const auto& [number, path] : paths) {
    Progress::ReportPart(Concat("reads ", path));
    const auto file = ReadRecordedFile(storage::PosixFileSystem(), path);
    if (absl::IsDataLoss(file.status())) {
      boot_list->skip_reasons.emplace_back(file.status().message());
      continue;
    }
    if (!file.ok()) return file.status();
    if ((*file)->node.empty()) {
      boot_list->skip_reasons.push_back(Concat(path, " is empty, or ends in its first line"));
      continue;
    }
    absl::Status status = reader.Read(path, **file, previous_number == number - 1);
    if (!status.ok()) return status;
    previous_number = number;
  }
  return absl::OkStatus();
}

// Returns whether `boot` and `earlier` record the same node process: either they are copies, or
// `boot` is from `harness record` and `earlier` from `node --record`.
bool IsSameProcess(const Boot& boot, const Boot& earlier) {
  if (boot.node != earlier.node) return false;
  const bool is_line_recording = !boot.launch.command.empty();
  if (is_line_recording == !earlier.launch.command.empty()) {
    return boot.started_at_us == earlier.started_at_us && boot.virtual_seed == earlier.virtual_seed;
  }
  // The recordings are of one process if `earlier` begins within the time span of `boot`, and their
  // data directory ids do not conflict. (`node --record` starts between `init` and its reply.)
  const bool incarnations_differ = boot.incarnation != 0 && boot.incarnation != earlier.incarnation;
  return is_line_recording && !incarnations_differ && boot.started_at_us <= earlier.started_at_us &&
         earlier.started_at_us <= boot.ended_at_us;
}

// Removes duplicate recordings of a process. Prefers the one from `node --record`, which has more
// detail.
void RemoveDuplicateBoots(BootList* boot_list) {
  std::ranges::stable_partition(boot_list->boots,
                                [](const Boot& boot) { return boot.launch.command.empty(); });
  std::set<std::string> reported_nodes;
  for (Boot& boot : std::exchange(boot_list->boots, {})) {
    if (std::ranges::none_of(boot_list->boots,
                             [&](const Boot& earlier) { return IsSameProcess(boot, earlier); })) {
      boot_list->boots.push_back(std::move(boot));
    } else if (reported_nodes.insert(boot.node).second) {
      boot_list->skip_reasons.push_back(
          Concat(boot.node, " has a second recording of the same time"));
    }
  }
}

// --- Paths --------------------------------------------------------------------------------------

// Splits "n1.2" into the name of a recording and the number of its file.
std::optional<std::pair<std::string, uint64_t>> SplitNumberSuffix(const std::string& path) {
  const size_t dot = path.rfind('.');
  if (dot == path.npos) return std::nullopt;
  const std::optional<uint64_t> number = ParseNumber<uint64_t>(path.substr(dot + 1));
  if (!number) return std::nullopt;
  return std::pair(path.substr(0, dot), *number);
}

// Returns the canonical absolute path, so that different spellings compare equal.
std::string CanonicalPath(const std::string& path) {
  std::error_code error;
  const std::filesystem::path resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return error ? path : resolved.string();
}

PathsByNumber FilesOf(const std::string& recording) {
  return FindRecordingFiles(*storage::PosixFileSystem(), recording).value_or(PathsByNumber());
}

// Returns the paths in the folder `path`; nullopt if it is not a folder, or also names a recording.
std::optional<std::set<std::string>> ListFolder(const std::string& path) {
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
  absl::Status AddPath(const std::string& path) {
    const std::optional<std::set<std::string>> folder_entries = ListFolder(path);
    if (!folder_entries) return AddExplicitPath(path);
    for (const std::string& file : *folder_entries) {
      if (!SplitNumberSuffix(file) && !file.ends_with(".jsonl")) continue;
      // Skip other files in the folder, such as the one to which this command's output goes.
      const absl::StatusOr<std::string> text = ReadWholeFile(file);
      if (text.ok() && !SplitNumberSuffix(file) &&
          (text->empty() || text->starts_with(R"({"start")"))) {
        continue;
      }
      const absl::Status add_status = text.ok() ? AddFile(file, *text) : text.status();
      if (!add_status.ok()) boot_list_.skip_reasons.emplace_back(add_status.message());
    }
    return absl::OkStatus();
  }

  absl::StatusOr<BootList> Finish(const std::string& first_path) && {
    for (const auto& [name, files] : recordings_) {
      if (absl::Status status = ReadParts(files, &boot_list_); !status.ok()) return status;
    }
    for (Boot& boot : boot_list_.boots) {
      if (!boot.launch.is_tidemark && tidemark_programs_.contains(ProgramOf(boot))) {
        boot.launch = ToLaunchOptions(boot.launch.command);
      }
    }
    RemoveDuplicateBoots(&boot_list_);
    if (!boot_list_.boots.empty()) return std::move(boot_list_);
    return absl::DataLossError(
        Concat(first_path, " contains no recording",
               boot_list_.skip_reasons.empty() ? "" : ": " + boot_list_.skip_reasons[0]));
  }

 private:
  absl::Status AddExplicitPath(const std::string& path) {
    if (PathsByNumber files = FilesOf(path); !files.empty()) {
      recordings_[CanonicalPath(path)].merge(files);
      return absl::OkStatus();
    }
    const absl::StatusOr<std::string> text = ReadWholeFile(path);
    if (!text.ok()) return text.status();
    absl::Status add_status = AddFile(path, *text);
    // Skip a file without `init` instead of failing: `harness record` leaves such a file if the
    // node is killed before its `init`.
    const bool has_temporary_name = path.substr(path.rfind('/') + 1).starts_with("process-");
    const bool is_truncated =
        text->starts_with(R"({"note")") && std::ranges::count(*text, '\n') <= 1;
    if (add_status.ok() || !(has_temporary_name || is_truncated)) return add_status;
    boot_list_.skip_reasons.emplace_back(add_status.message());
    return absl::OkStatus();
  }

  absl::Status AddFile(const std::string& path, std::string_view text) {
    if (CanBeRecording(text)) {
      const auto [name, number] = SplitNumberSuffix(path).value_or(std::pair(path, uint64_t{0}));
      recordings_[CanonicalPath(name)][number] = path;
    } else if (line_files_read_.insert(CanonicalPath(path)).second) {
      Progress::ReportPart(Concat("reads ", path));
      absl::StatusOr<Boot> boot = ParseLineRecording(path, text, &tidemark_programs_);
      if (!boot.ok()) return boot.status();
      boot_list_.boots.push_back(*std::move(boot));
    }
    return absl::OkStatus();
  }

  std::map<std::string, PathsByNumber> recordings_;
  std::set<std::string> line_files_read_;    // the `harness record` files read so far
  std::set<std::string> tidemark_programs_;  // the recorded programs recognized as Tidemark's node
  BootList boot_list_;
};

}  // namespace

absl::StatusOr<BootList> ReadBoots(const std::vector<std::string>& paths) {
  PathReader reader;
  for (const std::string& path : paths) {
    if (absl::Status add_status = reader.AddPath(path); !add_status.ok()) return add_status;
  }
  return std::move(reader).Finish(paths.front());
}

std::vector<std::string> FindRecordings(const std::string& path,
                                        std::vector<std::string>* ignored_names) {
  // A name counts if any of its files starts like a recording.
  std::map<std::string, bool> is_recording_by_name;
  for (const std::string& file : ListFolder(path).value_or(std::set<std::string>())) {
    const auto name_and_number = SplitNumberSuffix(file);
    if (!name_and_number) continue;
    std::ifstream stream(file, std::ios::binary);
    std::string file_prefix(64, '\0');
    file_prefix.resize(static_cast<size_t>(stream.read(file_prefix.data(), 64).gcount()));
    // Treat a file that cannot be opened as a recording, so that its error is reported later.
    is_recording_by_name[name_and_number->first] |=
        !stream.is_open() || (!file_prefix.empty() && CanBeRecording(file_prefix));
  }
  std::vector<std::string> recording_names;
  for (const auto& [name, is_recording] : is_recording_by_name) {
    (is_recording ? recording_names : *ignored_names).push_back(name);
  }
  if (recording_names.empty()) return {path};
  return recording_names;
}

}  // namespace tidemark::recording
