#!/usr/bin/env python3
"""Starts voters, replicas, the sidecar and the backup Job from the rendered command lines, files and probes."""
import base64
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import unittest

sys.path.insert(0, "packaging/helm/testing")
from helm import api_server, parse, render, render_error, timestamp_in_hours, yaml
from pods import Namespace, Pod, enter_namespaces, wait_for

SOON = f"bootstrapUntil={timestamp_in_hours(1)}"
VOTERS, REPLICAS = "StatefulSet/tidemark", "Deployment/tidemark-replicas"
KEY = "/v1/keys/shop/cart"


class Pods(unittest.TestCase):
    def setUp(self):
        self.namespace = self.enterContext(Namespace())

    def create_secrets(self, values="", release="tidemark", then="tidemark-node token tokens shop write:shop/ >shop.token"):
        """Types the lines that the chart prints when it has no Secrets."""
        folder = self.namespace.dir
        lines = [line for line in render_error(f"secretPrefix=,{values}".strip(","), release=release).splitlines()
                 if line.startswith("  ") and "--set" not in line]
        script = ['kubectl() { echo "$*" >>created; }', *lines, then]
        subprocess.run(["/bin/sh", "-ec", "\n".join(script)], cwd=folder, env={"PATH": str(folder / "bin")}, check=True)
        for line in (folder / "created").read_text().splitlines():
            kind, name, *flags = line.partition("create secret")[2].split()
            flags = dict(flag.split("=") for flag in flags)
            files = ({"tls.crt": flags["--cert"], "tls.key": flags["--key"]} if kind == "tls" else
                     {os.path.basename(file): file for file in flags["--from-file"].split(",")})
            self.namespace.secrets[name] = {key: folder / file for key, file in files.items()}
        self.namespace.secrets["tidemark-tokens"]["shop.token"] = folder / "shop.token"

    def apply(self, values, *flags):
        self.objects = render(values, *flags)
        for secret in (one for one in self.objects.values() if one["kind"] == "Secret"):
            name = secret["metadata"]["name"]
            self.namespace.secrets[name] = {key: self.namespace.dir / f"{name}-{key}" for key in secret["data"]}
            for key, file in self.namespace.secrets[name].items():
                file.write_bytes(base64.b64decode(secret["data"][key]))
        self.namespace.services = [one for one in self.objects.values() if one["kind"] == "Service"]

    def start(self, name, ordinals=None, *, wait=True):
        workload = self.objects[name]
        first = workload["spec"].get("ordinals", {}).get("start", 0)
        pods = [Pod(self.namespace, f"{workload['metadata']['name']}-{i}", workload)
                for i in ordinals or range(first, first + workload["spec"]["replicas"])]
        for pod in pods:
            pod.start()
        for pod in pods if wait else []:
            pod.wait_until_ready()
        return pods

    def lose(self, *voters):
        for voter in voters:
            voter.kill()
            shutil.rmtree(voter.volumes["data"])

    def test_a_write_is_read_with_its_token_at_the_replicas_and_the_sidecar(self):
        self.create_secrets()
        self.apply(SOON)
        voters, replicas = self.start(VOTERS), self.start(REPLICAS)
        self.assertEqual((len(voters), len(replicas)), (3, 2))
        session = voters[0].tidemark("write", "shop/cart", "7")
        access = (self.namespace.dir / "shop.token").read_text().strip()
        for replica in replicas:
            status, headers, body = replica.request(
                "HTTPS", 7410, f"{KEY}?if_behind=wait&max_wait_ms=9000&max_staleness_ms=600000",
                headers={"Authorization": f"Bearer {access}", "Tidemark-Session": session})
            self.assertEqual((status, body.strip(), headers["Tidemark-Served-By"]), (200, "7", replica.name))
        for pod in voters + replicas:
            self.assertEqual(pod.request("HTTPS", 7410, KEY)[0], 401)

        self.objects |= parse(pathlib.Path("packaging/helm/sidecar.yaml").read_text())
        [shop] = self.start("Deployment/shop", [0])
        self.assertEqual(shop.tidemark("--connect=127.0.0.1", "--session", session, "get", "shop/cart"), "7")

    def test_a_release_without_voters_follows_the_cluster_of_another_release(self):
        self.create_secrets()
        self.apply(f"{SOON},voters.count=1")
        [voter] = self.start(VOTERS)
        values = "voters.count=0,replicas.count=1,replicas.from={tidemark.tidemark.svc}"
        self.create_secrets(values, "far-tidemark", then="")
        self.objects = render(f"{values},secretPrefix=far-tidemark", release="far-tidemark")
        self.namespace.services += [one for one in self.objects.values() if one["kind"] == "Service"]
        [replica] = self.start("Deployment/far-tidemark-replicas")
        session = voter.tidemark("--connect=far-tidemark-replicas", "write", "shop/cart", "7")
        answer = voter.tidemark("--connect=far-tidemark-replicas", "--json", "--session", session, "get", "shop/cart",
                                "--if-behind=wait", "--max-wait=9s")
        self.assertRegex(answer, f'"value": 7, .*"served_by": "{replica.name}"')

    def run_application(self, pod):
        shutil.copytree("clients/python/tidemark", self.namespace.dir / "bin/python/tidemark", dirs_exist_ok=True)
        script = "import tidemark; db = tidemark.Client(); db.put('shop/cart', 7); print(db.get('shop/cart'))"
        self.assertEqual(pod.run(pod.spec["containers"][0], "PYTHONPATH=/bin/python", "/usr/bin/python3", "-c", script), "7")

    def test_generated_secrets_serve_the_cluster_an_application_and_prometheus(self):
        with api_server({"Namespace/default": {}}) as flags:
            self.apply(f"{SOON},secretPrefix=,accessTokens.shop=write:shop/,replicas.count=1", *flags)
        pods, secrets = self.start(VOTERS) + self.start(REPLICAS), self.namespace.secrets
        secrets["shop-tidemark"] = secrets["tidemark-ca"] | secrets["tidemark-tokens"]
        application = parse(pathlib.Path("packaging/helm/application.yaml").read_text())["Pod/shop"]
        shop = Pod(self.namespace, "shop", {"spec": {"template": application}})
        self.run_application(shop)
        shop.spec["containers"][0]["env"][0]["value"] = "https://tidemark-peers.tidemark.svc:7410"
        self.run_application(shop)
        self.assertEqual(pods[0].tidemark("read", "shop/cart"), "7")

        [scrape] = render("podMonitor.enabled=true")["PodMonitor/tidemark"]["spec"]["podMetricsEndpoints"]
        ca, token = (secrets[one["name"]][one["key"]]
                     for one in (scrape["tlsConfig"]["ca"]["secret"], scrape["authorization"]["credentials"]))
        tls = ssl.create_default_context(cafile=ca)
        tls.verify_flags |= ssl.VERIFY_X509_STRICT  # the default since Python 3.13
        access = {"Authorization": f"Bearer {token.read_text()}"}
        for pod in pods:
            tls.wrap_socket(socket.create_connection((pod.address, 7410)), server_hostname=scrape["tlsConfig"]["serverName"]).close()
            for path, headers, status in ("/metrics", access, 200), ("/metrics", {}, 401), (KEY, access, 403):
                self.assertEqual(pod.request("HTTPS", 7410, path, headers=headers)[0], status)

    def test_the_services_of_the_compose_file_reach_the_store_by_its_name(self):
        self.namespace.services = [{"metadata": {"name": "tidemark", "namespace": "shop"}, "spec": {"selector": {"is": "tidemark"}}}]
        pods = {}
        for name, service in yaml.safe_load(pathlib.Path("packaging/compose.yaml").read_text())["services"].items():
            container = {"command": ["/usr/bin/env", "-C", "/var/lib/tidemark", *service.get("entrypoint", ["tidemark-node"])],
                         "args": service.get("command", []),
                         "env": [{"name": key, "value": value} for key, value in service.get("environment", {}).items()],
                         "ports": [{"name": "http", "containerPort": 7410}],
                         "readinessProbe": {"httpGet": {"port": "http", "path": "/readyz"}},
                         "volumeMounts": [{"name": "data", "mountPath": "/var/lib/tidemark"}]}
            template = {"metadata": {"labels": {"is": name}}, "spec": {"containers": [container], "volumes": [{"name": "data"}]}}
            pods[name] = Pod(self.namespace, name, {"spec": {"template": template}})
        pods["tidemark"].start().wait_until_ready()
        pods["app"].run(pods["app"].spec["containers"][0])
        self.run_application(pods["app"])

    def test_lost_volumes_are_refilled_from_the_peers_or_else_from_a_backup(self):
        self.create_secrets()
        self.apply(f"{SOON},backup.claim=backups")
        voters = self.start(VOTERS)
        session = voters[0].tidemark("write", "shop/cart", "7")
        job = Pod(self.namespace, "backup", self.objects["CronJob/tidemark-backup"]["spec"]["jobTemplate"])
        job.run(job.spec["containers"][0])

        self.lose(*voters)
        self.apply(f"{SOON},backup.claim=backups,backup.restore=typo")
        self.assertRaises(subprocess.CalledProcessError, self.start, VOTERS)
        self.apply(f"{SOON},backup.claim=backups,backup.restore=latest")
        voters = self.start(VOTERS)
        self.assertEqual(voters[1].tidemark("--session", session, "get", "shop/cart"), "7")

        # The restore is still set, and must not bring the old value back.
        voters[0].tidemark("write", "shop/cart", "8")
        voters[2].kill()
        [voters[2]] = self.start(VOTERS, [2])
        for i in range(3):
            self.lose(voters[i])
            [voters[i]] = self.start(VOTERS, [i])
        self.assertEqual(voters[0].tidemark("read", "shop/cart"), "8")

    def test_stale_reads_bridge_an_outage_and_one_volume_brings_the_cluster_back(self):
        self.create_secrets()
        self.apply(f"{SOON},replicas.count=1")
        voters, [replica] = self.start(VOTERS), self.start(REPLICAS)
        session = voters[1].tidemark("write", "shop/cart", "7")
        read = "--session", session, "get", "shop/cart", "--if-behind=wait", "--max-wait=9s", "--max-staleness=1s"
        for host in "tidemark-1.tidemark-peers.tidemark.svc", "tidemark-replicas":
            self.assertEqual(voters[1].tidemark("--connect", host, *read), "7")
        self.lose(voters[0], voters[2])
        wait_for(lambda: not replica.passes_probe("readinessProbe"))
        replica.is_ready = False
        self.namespace.write_hosts_file()
        self.assertEqual(voters[1].tidemark("--connect=tidemark-replicas,tidemark-stale", "--stale-if-error-ms=1h", *read), "7")

        voters[1].kill()
        self.apply(f"voters.survivor=tidemark-1:{session.partition(':')[0]}")
        [survivor] = self.start(VOTERS)
        for pod in "tidemark-0", "tidemark-2":
            survivor.tidemark("members", "add", pod, f"{pod}.tidemark-peers.tidemark.svc", "--if-missing")
        survivor.kill()
        self.apply("")
        voters = self.start(VOTERS)
        self.lose(voters[1])
        self.assertEqual(voters[0].tidemark("read", "shop/cart"), "7")

    def test_an_empty_voter_bootstraps_nothing_after_the_time(self):
        self.apply("insecure=true,voters.count=1")
        [voter] = self.start(VOTERS, wait=False)
        voter.wait_for_probe("startupProbe")
        self.assertRaises(subprocess.CalledProcessError, voter.tidemark, "--timeout-ms=1000", "read", "x")
        self.assertFalse(voter.passes_probe("readinessProbe"))

    def test_an_insecure_release_needs_no_secrets_and_answers_to_its_service_names(self):
        self.apply(f"{SOON},insecure=true,secretPrefix=,voters.count=1,replicas.count=1")
        [voter], [replica] = self.start(VOTERS), self.start(REPLICAS)
        self.assertEqual(replica.request("HTTP", 7410, KEY, "PUT", "7", {"Host": "tidemark-replicas:7410"})[0], 200)
        self.assertEqual(voter.tidemark("read", "shop/cart"), "7")


if __name__ == "__main__":
    enter_namespaces()
    unittest.main()
