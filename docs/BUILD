load("//:tools/moved.bzl", "moved")

# Tests read these pages, or run their examples.
exports_files(
    [
        "backup.md",
        "errors.md",
        "golden.md",
        "internals/messages.md",
        "protocol.md",
        "transcripts.md",
        "tutorial.md",
    ],
    visibility = [
        "//client_cli:__pkg__",
        "//docs/tests:__pkg__",
        "//node/net/dev:__pkg__",
        "//verification/programs:__pkg__",
        "//verification/restore:__pkg__",
    ],
)

exports_files(
    [
        "internals/clients.md",
        "locks.md",
        "operations.md",
        "python.md",
        "watching.md",
    ],
    visibility = ["//clients:__pkg__"],
)

filegroup(
    name = "pages",
    srcs = glob(["**/*.md"]),
    visibility = ["//docs/tests:__pkg__"],
)

filegroup(
    name = "manual",
    srcs = [":pages"] + glob(["images/*"]),
    visibility = [
        "//bench/cluster:__pkg__",
        "//bench/compare:__pkg__",
        "//node/monitoring:__pkg__",
        "//node/net/http:__pkg__",
        "//packaging:__pkg__",
    ],
)

exports_files(
    ["any-language.md"],
    visibility = [
        "//clients:__pkg__",
        "//examples/go:__pkg__",
    ],
)

exports_files(
    [
        "javascript.md",
        "redis.md",
    ],
    visibility = ["//clients:__pkg__"],
)

moved(tests = {
    "new_case_test": "//docs/tests:new_case_test",
    "protocol_test": "//docs/tests:protocol_test",
})
