# Tests read these pages, or run their examples.

package(default_visibility = ["//:__subpackages__"])

PAGES = glob(["**/*.md"])

exports_files(
    PAGES,
    visibility = ["//:__subpackages__"],
)

filegroup(
    name = "pages",
    srcs = PAGES,
)

filegroup(
    name = "manual",
    srcs = PAGES + glob(["images/*"]),
)
