#!/usr/bin/env python3
"""Which image the helm commands of docs/containers.md ask for, once `git pull` has brought a newer chart."""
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
OTHER_UPGRADES = [command for block in examples(PAGE, "sh") if block not in (UPGRADE, PIN)
                  for command in re.findall(r"helm upgrade [^&\n]*", block.replace("\\\n", ""))]


def images_of(release):
    return set(re.findall(r' image: "(.*)"', release["manifest"]))


def pushed_by(block):
    return set(re.findall(r"docker push (\S+)", block))


def secrets_of(release):
    return {name: one for name, one in parse(release["manifest"]).items() if one["kind"] == "Secret"}


class AfterGitPull(unittest.TestCase):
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
        [claim] = parse(release["manifest"])["StatefulSet/tidemark"]["spec"]["volumeClaimTemplates"]
        self.objects.update({f"PersistentVolumeClaim/data-tidemark-{i}": claim for i in range(3)})
        return release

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
