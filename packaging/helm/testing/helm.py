"""Renders the chart with helm, alone or against a stand-in for the API server."""
import contextlib
import datetime
import http.server
import json
import os
import pathlib
import pwd
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading

CHART = "packaging/helm/tidemark"
# Bazel gives a test another HOME, and in a user namespace the test is another user. So the variable is passed on.
CACHE = os.environ["XDG_CACHE_HOME"] = os.environ.get("XDG_CACHE_HOME") or f"{pwd.getpwuid(os.getuid()).pw_dir}/.cache"
HELM = shutil.which(f"{CACHE}/tidemark/helm/bin/helm") or shutil.which("helm")
PAST_TIME = "2020-01-01T00:00:00Z"


def skip(reason):
    print(f"SKIPPED: {reason}")
    sys.exit()


try:
    import yaml
except ImportError:
    skip("the package python3-yaml is not installed")
if not HELM:
    skip("helm is not installed")


def timestamp_in_hours(hours):
    return (datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=hours)).strftime("%Y-%m-%dT%H:%M:%SZ")


def helm(*words):
    """The user's own cluster and settings stay out of reach."""
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as home:
        return subprocess.run([HELM, *words], env={"HOME": home}, text=True, capture_output=True, check=False)


def type_commands(commands, checkout, flags, installed=None):
    """Runs shell commands with the flags of `api_server`, and without Docker or kubectl. Returns Helm's new release."""
    server, *dry_run = flags
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as home:
        releases = pathlib.Path(home, "releases.json")
        releases.write_text(json.dumps([installed | {"info": {"status": "deployed"}}] if installed else []))
        functions = f"""docker() {{ :; }}; kubectl() {{ :; }}
            helm() {{ [ $1 = get ] || set -- "$@" {shlex.join(dry_run)} --output=json; {shlex.quote(HELM)} {server} "$@"; }}\n"""
        variables = {"HOME": home, "HELM_NAMESPACE": "tidemark", "HELM_DRIVER": "memory", "HELM_MEMORY_DRIVER_DATA": releases}
        done = subprocess.run(["bash", "-c", functions + commands], cwd=checkout, env=variables, text=True,
                              capture_output=True, check=False)
    assert done.returncode == 0, f"{commands}\n{done.stderr}"
    return json.loads(done.stdout)


def template(values, *flags, release="tidemark"):
    return helm("template", release, CHART, "--namespace=tidemark",
                f"--set=secretPrefix=tidemark,bootstrapUntil={PAST_TIME}", f"--set={values}", *flags)


def parse(text):
    return {f"{manifest['kind']}/{manifest['metadata']['name']}": manifest for manifest in yaml.safe_load_all(text) if manifest}


def render(*arguments, **options):
    """Returns the objects by KIND/NAME."""
    result = template(*arguments, **options)
    assert result.returncode == 0, result.stderr
    return parse(result.stdout)


def render_error(*arguments, **options):
    result = template(*arguments, **options)
    assert result.returncode != 0, f"the chart accepts {arguments}"
    return result.stderr


@contextlib.contextmanager
def api_server(objects):
    """Yields the flags with which the chart's `lookup` finds these objects, which are given by KIND/NAME."""
    kinds = {"": "ConfigMap Namespace PersistentVolumeClaim Secret Service", "apps": "Deployment StatefulSet",
             "batch": "CronJob", "policy": "PodDisruptionBudget", "autoscaling": "HorizontalPodAutoscaler"}
    versions = dict.fromkeys(kinds, "v1") | {"autoscaling": "v2"}
    groups = [{"name": group, "versions": [{"groupVersion": f"{group}/{version}", "version": version}]}
              for group, version in versions.items() if group]
    discovery = {"/version": {"gitVersion": "v1.30.0"}, "/api": {"versions": ["v1"]}, "/apis": {"groups": groups}}
    for group, names in kinds.items():
        resources = [{"name": kind.lower(), "kind": kind, "namespaced": kind != "Namespace"} for kind in names.split()]
        discovery[f"/apis/{group}/{versions[group]}" if group else "/api/v1"] = {"resources": resources}

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            path = self.path.partition("?")[0]
            body = discovery.get(path)
            for name, manifest in objects.items():
                if path.endswith(f"/{name.lower()}"):
                    body = {"apiVersion": "v1", "kind": name.partition("/")[0], **manifest}
            self.send_response_only(200 if body else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield (f"--kube-apiserver=http://127.0.0.1:{server.server_port}", "--dry-run=server",
                   "--disable-openapi-validation")
        finally:
            server.shutdown()
