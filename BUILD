# Each program and library has a package of its own. The top level says who may use which.

# The insides of the node. Of the harness only `rerun` needs them.
package_group(
    name = "node_users",
    packages = [
        "//bench/...",
        "//docs/tests",
        "//harness",
        "//harness/recording",
        "//node/...",
        "//testdata/...",
        "//verification/...",
    ],
)

package_group(
    name = "harness_users",
    packages = [
        "//bench/...",
        "//harness/...",
        "//testdata/...",
        "//verification/...",
    ],
)

package_group(
    name = "verification_users",
    packages = [
        "//bench/...",
        "//harness",
        "//verification/...",
    ],
)

package_group(
    name = "protocol_users",
    packages = [
        "-//common/...",
        "//...",
    ],
)

# Their commands are tried (docs/tests/commands_test.py).
exports_files(
    [
        ".dockerignore",
        "CONTRIBUTING.md",
        "Dockerfile",
        "LICENSE",
        "README.md",
    ] + glob(["tools/*"]),
    visibility = ["//:__subpackages__"],
)

filegroup(
    name = "tool_files",
    srcs = glob(["tools/*"]),
    visibility = [
        "//docs/tests:__pkg__",
        "//packaging:__pkg__",
    ],
)
