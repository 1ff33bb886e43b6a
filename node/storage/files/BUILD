# The file systems that storage works on: the machine's own, and one in memory.
load("//:tools/bundle.bzl", "bundled_library")

package(default_visibility = ["//:node_users"])

# The files that mutants are made from.
exports_files(
    glob(["*.cc"]),
    visibility = ["//verification/mutants:__pkg__"],
)

bundled_library(
    name = "files",
    srcs = [
        "memory_file_system.cc",
        "posix_file_system.cc",
        "system_error.cc",
    ],
    hdrs = [
        "bytes.h",
        "file_system.h",
        "memory_file_system.h",
        "system_error.h",
    ],
    deps = ["//third_party:absl"],
)
