load("@rules_cc//cc:cc_binary.bzl", "cc_binary")

cc_binary(
    name = "throughput",
    srcs = ["throughput.cc"],
    args = ["$(location //node)"],
    data = ["//node"],
    visibility = [
        "//bench/cluster:__pkg__",
    ],
    deps = [
        "//common/base",
        "//third_party:absl",
    ],
)

# bazel run --config=opt //bench/node:state_machine_benchmark
cc_binary(
    name = "state_machine_benchmark",
    testonly = True,
    srcs = ["state_machine_benchmark.cc"],
    deps = [
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//protocol",
        "//third_party:benchmark_main",
    ],
)

# bazel run --config=opt //bench/node:store_benchmark
cc_binary(
    name = "store_benchmark",
    testonly = True,
    srcs = ["store_benchmark.cc"],
    deps = [
        "//common/base",
        "//node/kv",
        "//node/kv:store",
        "//protocol",
        "//third_party:benchmark_main",
    ],
)

# What one request costs: the top of the file says how to run it.
cc_binary(
    name = "server_benchmark",
    testonly = True,
    srcs = ["server_benchmark.cc"],
    deps = [
        "//common/base",
        "//node/server",
        "//node/server:interface",
        "//node/wire:gateway",
        "//protocol:codec",
        "//third_party:absl",
    ],
)

# Measured with: bazel run --config=opt //bench/node:append_benchmark
cc_binary(
    name = "append_benchmark",
    testonly = True,
    srcs = ["append_benchmark.cc"],
    deps = [
        "//common/base",
        "//node/storage",
        "//node/storage/testing:storage_testing",
        "//third_party:absl",
    ],
)

# bazel run --config=opt //bench/node:snapshot_benchmark -- DIR
cc_binary(
    name = "snapshot_benchmark",
    testonly = True,
    srcs = ["snapshot_benchmark.cc"],
    deps = [
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//node/storage/files",
        "//node/storage/snapshot",
        "//node/wire/disk",
        "//protocol",
        "//third_party:absl",
    ],
)

# Measured with: bazel run --config=opt //bench/node:codec_benchmark
cc_binary(
    name = "codec_benchmark",
    testonly = True,
    srcs = ["codec_benchmark.cc"],
    deps = [
        "//common/base",
        "//common/json",
        "//node/wire:gateway",
        "//node/wire/peer",
        "//protocol",
        "//protocol:codec",
        "//third_party:benchmark_main",
    ],
)

# Measured with: bazel run --config=opt //bench/node:state_benchmark
cc_binary(
    name = "state_benchmark",
    testonly = True,
    srcs = ["state_benchmark.cc"],
    deps = [
        "//common/base",
        "//node/kv",
        "//node/kv:command",
        "//node/wire/disk",
        "//protocol",
    ],
)
