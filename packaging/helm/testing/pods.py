"""Runs pod templates without Kubernetes. Each pod has its own network, and a read-only root with its volumes."""
import http.client
import itertools
import os
import pathlib
import re
import shlex
import shutil
import ssl
import subprocess
import sys

from helm import skip
from loopback import NODE, TIMEOUT, Stack, wait_for

PROGRAMS = {"tidemark-node": NODE, "tidemark": os.environ.get("CLIENT_PROGRAM", "client_cli/client_cli")}
ADDRESSES = (f"10.77.0.{i}" for i in itertools.count(2))


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def enter_namespaces():
    """Starts this test again in namespaces of its own, with a bridge for the pods."""
    if sys.argv[1:2] == ["--inside"]:
        del sys.argv[1]
        shell("mount -t tmpfs none /run; ip link set lo up")
        shell("ip link add pods up type bridge; ip address add 10.77.0.1/24 dev pods")
        return
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    unshare = ["unshare", "--map-root-user", "--net", "--mount"]
    if subprocess.run([*unshare, "ip", "link", "add", "type", "veth"], check=False).returncode:
        skip("this needs user namespaces and the package iproute2")
    os.execvp("unshare", [*unshare, sys.executable, sys.argv[0], "--inside", *sys.argv[1:]])


class Namespace(Stack):
    """The Secrets, claims and Services that pods share."""

    def __init__(self):
        super().__init__()
        self.secrets, self.services, self.pods = {}, [], {}
        (self.dir / "bin").mkdir()
        for name, program in PROGRAMS.items():
            shutil.copy(program, self.dir / "bin" / name)

    def claim_directory(self, name):
        (self.dir / name / "lost+found").mkdir(mode=0, parents=True, exist_ok=True)
        return self.dir / name

    def write_hosts_file(self):
        """Writes the pods' /etc/hosts in place of DNS. A Service stands for the addresses of its pods."""
        lines = []
        for service, pod in itertools.product(self.services, self.pods.values()):
            name, spec = service["metadata"]["name"], service["spec"]
            host = f"{name}.{service['metadata']['namespace']}.svc"
            if (spec["selector"].items() <= pod.labels.items()
                    and (pod.is_ready or spec.get("publishNotReadyAddresses"))):
                lines.append(f"{pod.address} {name} {host} {f'{pod.name}.{host}' if pod.subdomain == name else ''}\n")
        # In place and at a fixed length, because running pods have the file mounted.
        (self.dir / "hosts").touch()
        with (self.dir / "hosts").open("r+") as file:
            file.write("".join(lines).ljust(4096, "\n"))


class Pod:
    def __init__(self, namespace, name, workload):
        """`workload` is a StatefulSet, a Deployment or a Job."""
        self.namespace, self.name, self.address, self.is_ready = namespace, name, next(ADDRESSES), False
        workload_spec = workload["spec"]
        self.spec, self.labels = workload_spec["template"]["spec"], workload_spec["template"]["metadata"]["labels"]
        self.subdomain = workload_spec.get("serviceName")
        self.dir = namespace.dir / self.address
        (self.dir / "root/etc").mkdir(parents=True)
        (self.dir / "root/etc/hosts").touch()
        (self.dir / "root/etc/host.conf").write_text("multi on\n")
        self.volumes = {volume["name"]: self._create_volume(volume) for volume in self.spec["volumes"]}
        for claim in workload_spec.get("volumeClaimTemplates", []):
            self.volumes[claim["metadata"]["name"]] = namespace.claim_directory(f"{claim['metadata']['name']}-{name}")
        net = self.address
        shell(f"ip netns add {net}; ip link add v{net} up master pods type veth peer name eth0 netns {net};"
              f"ip -n {net} address add {net}/24 dev eth0; ip -n {net} link set eth0 up; ip -n {net} link set lo up")
        namespace.pods[name] = self
        namespace.write_hosts_file()

    def _create_volume(self, volume):
        if "persistentVolumeClaim" in volume:
            return self.namespace.claim_directory(volume["persistentVolumeClaim"]["claimName"])
        folder = self.dir / volume["name"]
        folder.mkdir()
        if "secret" in volume:
            for key, file in self.namespace.secrets[volume["secret"]["secretName"]].items():
                shutil.copyfile(file, folder / key)
        for source in volume.get("projected", {}).get("sources", []):
            for item in source["secret"]["items"]:
                file = folder / item["path"]
                file.parent.mkdir(exist_ok=True)
                shutil.copyfile(self.namespace.secrets[source["secret"]["name"]][item["key"]], file)
                file.chmod(0o644)
        return folder

    def _container_command(self, container, words=()):
        fields = {"metadata.name": self.name}
        env = {item["name"]: item.get("value") or fields[item["valueFrom"]["fieldRef"]["fieldPath"]]
               for item in container.get("env", [])}
        words = words or [re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], word)
                          for word in container["command"] + container["args"]]
        root = self.dir / "root"
        mounts = [(path, path, "rbind") for path in ("/usr", "/lib", "/lib64", "/proc", "/dev") if os.path.exists(path)]
        mounts += [(self.namespace.dir / "bin", "/bin", "bind"), (self.namespace.dir / "hosts", "/etc/hosts", "bind")]
        mounts += [(self.volumes[item["name"]], item["mountPath"], "bind,ro" if item.get("readOnly") else "bind")
                   for item in container["volumeMounts"]]
        steps = [["mount", "-o", "bind,ro", root, root]]
        for source, path, options in mounts:
            if os.path.isdir(source):
                pathlib.Path(f"{root}{path}").mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "-o", options, source, f"{root}{path}"])
        steps.append(["exec", "chroot", root, "setpriv", "--bounding-set=-all", "env", "-i", "PATH=/bin",
                      *map("=".join, env.items()), *words])
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        return ["nsenter", f"--net=/run/netns/{self.address}", "unshare", "--mount", "sh", "-ec", script]

    def run(self, container, *words):
        """Runs a container to its end, or else these words in it, and returns the output."""
        return subprocess.check_output(self._container_command(container, words), text=True, timeout=TIMEOUT).strip()

    def start(self):
        """Runs the init containers, and starts the first container that keeps running."""
        self.container = self.spec["containers"][0]
        for container in self.spec.get("initContainers", []):
            if container.get("restartPolicy") == "Always":
                self.container = container
                break
            self.run(container)
        self.process = subprocess.Popen(self._container_command(self.container))
        self.namespace.callback(self.kill)
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def tidemark(self, *words):
        return self.run(self.container, "tidemark", *words)

    def request(self, scheme, port, path, method="GET", body=None, headers=None):
        """Returns the status, the headers and the body. Like a kubelet, it verifies no certificate."""
        connection = http.client.HTTPConnection(self.address, port, TIMEOUT)
        if scheme == "HTTPS":
            connection = http.client.HTTPSConnection(self.address, port, timeout=TIMEOUT,
                                                     context=ssl._create_unverified_context())
        try:
            connection.request(method, path, body, headers or {})
            reply = connection.getresponse()
            return reply.status, reply.headers, reply.read().decode()
        finally:
            connection.close()

    def passes_probe(self, probe):
        assert self.process.poll() is None, f"{self.name} has ended"
        http_get = self.container[probe]["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        try:
            return self.request(http_get.get("scheme"), ports[http_get["port"]], http_get["path"])[0] == 200
        except OSError:
            return False

    def wait_for_probe(self, probe):
        wait_for(lambda: self.passes_probe(probe), f"the {probe} of {self.name}")

    def wait_until_ready(self):
        for probe in "startupProbe", "livenessProbe", "readinessProbe":
            if probe in self.container:
                self.wait_for_probe(probe)
        self.is_ready = True
        self.namespace.write_hosts_file()
