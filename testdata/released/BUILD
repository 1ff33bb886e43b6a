# What the releases have stored and offered. See README.md.

package(default_visibility = ["//tests:__subpackages__"])

exports_files([
    "2ea0cca/cluster.tar.xz",
    "3293cd5b/cluster.tar.xz",
])

filegroup(
    name = "released",
    srcs = glob(["*/**"]),
)
