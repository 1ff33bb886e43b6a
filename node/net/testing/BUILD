package(default_visibility = [
    "//client_cli:__pkg__",
    "//harness:__subpackages__",
    "//node/net:__pkg__",
])

cc_library(
    name = "await",
    testonly = True,
    hdrs = ["await.h"],
    deps = [
        "//node/base",
        "//node/net:connection",
        "//third_party:absl",
    ],
)

cc_library(
    name = "client",
    testonly = True,
    srcs = ["client.cc"],
    hdrs = ["client.h"],
    deps = [
        ":await",
        "//node/base",
        "//node/net:sockets",
        "//node/net:tls",
    ],
)

cc_library(
    name = "next_release",
    testonly = True,
    srcs = ["next_release.cc"],
    hdrs = ["next_release.h"],
    deps = [
        "//node/base",
        "//node/net:hello",
        "//node/net:peers",
        "//node/server:interface",
        "//node/wire/peer:frame",
        "//node/wire/testing:sealed_frame",
        "//third_party:absl",
    ],
)

cc_library(
    name = "peer_node",
    testonly = True,
    srcs = ["peer_node.cc"],
    hdrs = ["peer_node.h"],
    deps = [
        ":await",
        "//node/net:peers",
        "//node/net:sockets",
    ],
)

exports_files(
    ["certificates.sh"],
    visibility = [
        "//harness/network:__pkg__",
        "//node/net:__pkg__",
    ],
)
