# The log on disk: segments, their records, and how a log is read at start.
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:node_users"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "wal",
    srcs = [
        "frame.cc",
        "highest_entry.h",
        "identity.cc",
        "prepared_file.cc",
        "prepared_file.h",
        "read_entries.cc",
        "read_log.cc",
        "record_replay.cc",
        "segment.cc",
        "segment_reader.cc",
        "segmented_log.cc",
    ],
    hdrs = [
        "format.h",
        "frame.h",
        "identity.h",
        "log_store.h",
        "read_entries.h",
        "read_log.h",
        "record_replay.h",
        "segment.h",
        "segment_reader.h",
        "segmented_log.h",
        "zeros.h",
    ],
    deps = [
        "//common/base",
        "//common/process",
        "//common/text:file_name",
        "//node/raft:types",
        "//node/server:interface",
        "//node/storage/files",
        "//node/wire/disk",
        "//third_party:absl",
        "//third_party:xxhash",
    ],
)
