# Draws runs for people who look for a bug: as a page for a browser, as SVG and as text.

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("//:tools/bundle.bzl", "bundled_library", "bundled_tests", "sources")

package(default_visibility = ["//:harness_users"])

exports_files(
    ["testdata/stale_read.jsonl"],
    visibility = ["//tests:__subpackages__"],
)

# ES modules for the type checker. The page concatenates them in this order, so their top-level names must differ.
SCRIPTS = ["page/%s.js" % name for name in [
    "run",
    "scale",
    "shown",
    "layer",
    "labels",
    "axis",
    "lanes",
    "messages",
    "operations",
    "picture",
    "strip",
    "details",
    "view",
    "search",
    "controls",
]]

# Embeds the page's HTML, CSS and scripts as C++ constants.
cc_library(
    name = "page_files",
    srcs = ["page_files.cc"],
    hdrs = ["page_files.h"],
)

genrule(
    name = "make_page_files",
    srcs = [
        "page.html",
        "page.css",
    ] + SCRIPTS,
    outs = ["page_files.cc"],
    cmd = """
        constant() { echo "const std::string_view $$1 = R\\"~~~("; shift; sed '/^import /d; s/^export //' "$$@"; echo ')~~~";'; }
        {
          echo '// Made from the files of the page.'
          echo '#include "harness/report/page_files.h"'
          echo 'namespace tidemark::report {'
          constant kPageHtml $(location page.html)
          constant kPageCss $(location page.css)
          constant kPageJs %s
          echo '}  // namespace tidemark::report'
        } >$@
    """ % " ".join(["$(location %s)" % script for script in SCRIPTS]),
)

bundled_library(
    name = "report",
    srcs = sources(exclude = ["page_files.h"]),
    deps = [
        ":page_files",
        "//cluster",
        "//common/base",
        "//common/base:status_text",
        "//common/json",
        "//common/text",
        "//common/text:files",
        "//harness/check:checkers",
        "//harness/check/formats",
        "//harness/transcript",
        "//harness/workload",
        "//third_party:absl",
    ],
)

bundled_tests(
    name = "tests",
    size = "small",
    data = [
        "testdata/stale_read.jsonl",
        "//testdata/histories",
    ],
    deps = [
        ":report",
        "//cluster",
        "//cluster/testing:fake_node_path",
        "//common/base",
        "//common/base:status_text",
        "//common/text:files",
        "//common/text/testing:saved_forms",
        "//harness/transcript",
        "//third_party:absl",
        "//third_party:gtest_main",
    ],
)
