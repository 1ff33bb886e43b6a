"""Makes the targets of a folder in tests/."""

load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "STRAY")
load("//:tools/python_test.bzl", "python_test")

# buildifier: disable=unnamed-macro
def script_tests(data = [], imports = [], special = {}):
    """Makes a test of each *_test.py and *_test.sh. If both have the same name, the shell script must start the other.

    Args:
      data: what each test gets, besides the rig and the folder's files that are no tests
      imports: see python_test
      special: more arguments for some tests, by name. Their `data` is added. With `src`, a file gets a further target
    """
    files = native.glob(["**/*_test.py", "**/*_test.sh"], exclude = STRAY, allow_empty = True)
    helpers = native.glob(["**"], exclude = STRAY + files + ["BUILD", "**/__pycache__/**"], allow_empty = True)
    tests = {file.rpartition(".")[0]: {"src": file} for file in sorted(files)}
    for name, arguments in special.items():
        tests.setdefault(name, {}).update(arguments)
    for name, arguments in tests.items():
        src = arguments.pop("src", None) or fail("There is neither %s.py nor %s.sh." % (name, name))
        all_data = depset(["//tests/rig"] + helpers + data + arguments.pop("data", [])).to_list()
        if src.endswith(".py"):
            python_test(name = name, src = src, data = all_data, imports = imports, **arguments)
        else:
            started = [file for file in files if file == src.rpartition(".")[0] + ".py"]
            args = ["$(location %s)" % file for file in started] + arguments.pop("args", [])
            sh_test(name = name, srcs = [src], args = args, data = all_data + started, **arguments)
