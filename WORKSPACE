# For Bazel 4.2 as Debian ships it. Later versions read MODULE.bazel instead. Nothing here is fetched: every repository is a folder of this
# machine (`tools/setup` puts them there) or is written on the spot.
workspace(name = "tidemark")

load("//third_party:shims.bzl", "bazel_shims")
load("//third_party:system_libraries.bzl", "system_libraries")

# What Bazel asks for on its own account.
bazel_shims()

# What we build with; BUILD files name it through //third_party.
system_libraries(name = "system")
