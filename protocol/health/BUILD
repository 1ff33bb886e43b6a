# The rule by which `tidemark health` and the live page judge a cluster.

load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:protocol_users"])

bundled_library(
    name = "health",
    srcs = sources(),
    deps = [
        "//common/base",
        "//common/net:address",
        "//common/text",
        "//protocol",
        "//third_party:absl",
    ],
)
