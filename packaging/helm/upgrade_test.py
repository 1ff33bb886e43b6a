#!/usr/bin/env python3
"""What the helm commands of docs/containers.md change, and which image they ask for once `git pull` has brought a newer chart."""
import pathlib
import re
import shutil
import sys
import unittest

from rig.pages import examples
from rig.programs import temporary_folder

sys.path.insert(0, "packaging/helm/testing")
from helm import CHART, api_server, helm, parse, type_commands, yaml

PAGE = "docs/containers.md"
VERSION = yaml.safe_load(pathlib.Path(CHART, "Chart.yaml").read_text())["appVersion"]
NEXT = "99.0.0"
INSTALL, REPLICAS, UPGRADE, PIN = (examples(PAGE, "sh", heading)[0] for heading in (
    "Install on Kubernetes", "Replicas of a cluster elsewhere", "Upgrade with Helm", "Pin the image"))


def upgrades_in(block):
    return re.findall(r"helm upgrade [^&\n]*", block.replace("\\\n", ""))


OTHER_UPGRADES = [command for block in examples(PAGE, "sh") if block not in (UPGRADE, PIN) for command in upgrades_in(block)]


def images_of(release):
    return set(re.findall(r' image: "(.*)"', release["manifest"]))


def pushed_by(block):
    return set(re.findall(r"docker push (\S+)", block))


def secrets_of(release):
    return {name: one for name, one in parse(release["manifest"]).items() if one["kind"] == "Secret"}


def voters_of(release):
    return parse(release["manifest"])["StatefulSet/tidemark"]["spec"]


class WithCheckout(unittest.TestCase):
    def setUp(self):
        self.checkout = temporary_folder(self)
        shutil.copytree(CHART, self.checkout / CHART, copy_function=shutil.copyfile)
        self.objects = {"Namespace/default": {}, "PersistentVolumeClaim/backups": {"spec": {"accessModes": ["ReadWriteMany"]}}}
        self.flags = self.enterContext(api_server(self.objects))

    def type(self, commands, installed=None):
        return type_commands(commands, self.checkout, self.flags, installed)

    def install(self, commands=INSTALL):
        """Keeps the Secrets and the volumes, but not the StatefulSet, which several recipes delete first."""
        release = self.type(commands)
        for name, secret in secrets_of(release).items():
            secret["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "Helm"
            secret["metadata"]["annotations"] |= {f"meta.helm.sh/release-{field}": "tidemark" for field in ("name", "namespace")}
            self.objects[name] = secret
        self.create_volumes(release)
        return release

    def create_volumes(self, release):
        [claim] = voters_of(release)["volumeClaimTemplates"]
        self.objects.update({f"PersistentVolumeClaim/data-tidemark-{i}": claim for i in range(3)})


class Recipes(WithCheckout):
    def follow(self, heading, release, block=0):
        """Types only the upgrades of a block, because kubectl has no cluster here."""
        for command in upgrades_in(examples(PAGE, "sh", heading)[block]):
            release = self.type(f"id=9f3a1c20; {command}", release)
            self.create_volumes(release)  # after a restore, they have the new bootstrapUntil
        return release

    def test_an_application_gets_a_token(self):
        release = self.follow("Connect an application", self.install())
        self.assertIn("shop.token", secrets_of(release)["Secret/tidemark-tokens"]["data"])

    def test_prometheus_gets_a_monitor_and_rules(self):
        objects = parse(self.follow("Metrics and alerts", self.install())["manifest"])
        for name in "PodMonitor/tidemark", "PrometheusRule/tidemark":
            self.assertEqual(objects[name]["metadata"]["labels"]["release"], "prometheus")

    def test_the_voters_and_the_replicas_get_more_memory(self):
        objects = parse(self.follow("Operate the cluster", self.install())["manifest"])
        for name in "StatefulSet/tidemark", "Deployment/tidemark-replicas":
            [container] = objects[name]["spec"]["template"]["spec"]["containers"]
            self.assertEqual(container["resources"]["limits"]["memory"], "2Gi")

    def test_the_voters_grow_to_five_and_shrink_to_three(self):
        grown = self.follow("Change the number of voters", self.install())
        shrunk = self.follow("Change the number of voters", grown, block=1)
        self.assertEqual([voters_of(release)["replicas"] for release in (grown, shrunk)], [5, 3])

    def test_a_survivor_runs_alone_and_then_with_the_others(self):
        alone = self.follow("Recover from one surviving volume", self.install())
        joined = self.follow("Recover from one surviving volume", alone, block=1)
        self.assertEqual([voters_of(release)["replicas"] for release in (alone, joined)], [1, 3])

    def test_a_finished_restore_is_turned_off(self):
        release = self.follow("Restore a backup", self.follow("Scheduled backups", self.install()))
        self.assertNotIn("initContainers", voters_of(release)["template"]["spec"])


class AfterGitPull(WithCheckout):
    def pull(self):
        chart = self.checkout / CHART / "Chart.yaml"
        chart.write_text(chart.read_text().replace(VERSION, NEXT))

    def test_no_recipe_for_another_change_asks_for_the_new_image(self):
        release = self.install()
        self.pull()
        release = self.type(next(command for command in OTHER_UPGRADES if "backup.claim" in command), release)
        for command in OTHER_UPGRADES:
            with self.subTest(command):
                self.assertEqual(images_of(self.type(f"id=9f3a1c20; {command}", release)), pushed_by(INSTALL))

    def test_a_release_of_replicas_keeps_its_image_too(self):
        self.install()  # for the Secrets
        helm("package", CHART, "--destination", self.checkout)
        (self.checkout / f"tidemark-{VERSION}.tgz").rename(self.checkout / f"tidemark-chart-{VERSION}.tgz")
        release = self.type(REPLICAS[REPLICAS.index("helm install"):])
        self.pull()
        self.assertEqual(images_of(self.type(examples(PAGE, "sh", "Metrics and alerts")[0], release)), pushed_by(INSTALL))

    def test_the_upgrade_asks_for_the_pushed_image_and_keeps_the_secrets(self):
        release = self.install()
        self.pull()
        commands = UPGRADE.replace(VERSION, NEXT)
        upgraded = self.type(commands, release)
        self.assertEqual([images_of(upgraded), pushed_by(commands)], [{f"registry.example/tidemark:{NEXT}"}] * 2)
        self.assertEqual(secrets_of(upgraded), secrets_of(release))

    def test_an_installation_without_a_tag_is_pinned_to_its_own_image(self):
        release = self.install(INSTALL.replace(f",image.tag={VERSION}", ""))
        self.pull()
        self.assertNotEqual(images_of(self.type(OTHER_UPGRADES[0], release)), pushed_by(INSTALL))
        self.assertEqual(images_of(self.type(OTHER_UPGRADES[0], self.type(PIN, release))), pushed_by(INSTALL))


if __name__ == "__main__":
    unittest.main()
