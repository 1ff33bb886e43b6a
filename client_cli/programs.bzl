"""Programs without their data."""

def _programs_impl(ctx):
    return DefaultInfo(files = depset(ctx.files.srcs), runfiles = ctx.runfiles(ctx.files.srcs))

# Builds the programs in `srcs`, at their usual paths. A filegroup would also build their data.
programs = rule(implementation = _programs_impl, attrs = {"srcs": attr.label_list()})
