# Health, metrics and the live page (docs/monitor.md).

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "sources")

package(default_visibility = ["//:node_users"])

genrule(
    name = "make_page_files",
    srcs = [
        "live.css",
        "live.html",
        "live.js",
    ],
    outs = ["page_files.cc"],
    cmd = """
        constant() { printf 'const std::string_view %s = R"~~~(' $$1; cat $$2; echo ')~~~";'; }
        {
          echo '#include "node/monitoring/page_files.h"'
          echo 'namespace tidemark::monitoring {'
          constant kLiveHtml $(location live.html)
          constant kLiveCss $(location live.css)
          constant kLiveJs $(location live.js)
          echo '}  // namespace tidemark::monitoring'
        } >$@
    """,
)

cc_library(
    name = "page_files",
    srcs = ["page_files.cc"],
    hdrs = ["page_files.h"],
)

bundled_library(
    name = "monitoring",
    srcs = sources(exclude = ["page_files.h"]),
    deps = [
        ":page_files",
        "//common/base",
        "//common/json",
        "//common/net:connection",
        "//common/process",
        "//common/text",
        "//common/text:files",
        "//node/host",
        "//node/memory",
        "//node/net",
        "//node/net/http",
        "//node/raft",
        "//node/replica",
        "//node/server",
        "//node/server:interface",
        "//protocol",
        "//protocol:codec",
        "//protocol/health",
        "//protocol/replica_tree",
        "//third_party:absl",
    ],
)
