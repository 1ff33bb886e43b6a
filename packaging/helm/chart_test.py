#!/usr/bin/env python3
"""What the chart renders, and which mistakes it refuses."""
import re
import sys
import unittest

sys.path.insert(0, "packaging/helm/testing")
from helm import CHART, PAST, api_server, helm, in_hours, refusal, render

RESTORE = "backup.claim=backups,backup.restore=latest"
EVERYTHING = RESTORE + ",replicas.autoscaling.enabled=true,image.pullSecrets={pull}"
REPLICAS = "Deployment/tidemark-replicas"
SOON = f"bootstrapUntil={in_hours(1)}"


def advice(message):
    return ",".join(re.findall(r"^  --set (\S+)$", message, re.MULTILINE))


class WithoutACluster(unittest.TestCase):
    def test_lint_passes(self):
        for values in "", f"{EVERYTHING},{SOON},secretPrefix=tidemark":
            result = helm("lint", "--strict", CHART, f"--set={values}")
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_a_refusal_names_values_that_are_accepted(self):
        for values, reason in [
            ("voters.count=4", "must be odd"),
            ("bootstrapUntil=", "RFC 3339"),
            ("bootstrapUntil=2020-01-01T00:00:00", "RFC 3339"),
            (f"bootstrapUntil={in_hours(25)}", "more than a day"),
            ("secretPrefix=", "create secret tls tidemark-peer"),
            ("replicas.autoscaling.enabled=true,replicas.count=9", "With autoscaling"),
        ]:
            with self.subTest(values):
                message = refusal(values)
                self.assertIn(reason, message)
                render(f"{values},{advice(message)}")

    def test_unknown_and_dangerous_values_are_refused(self):
        for values, reason in [
            ("fullnameOverride=other", "fullnameOverride"),
            ("backup.restoreFrom=latest", "restoreFrom"),
            ("voters.memory=512m", "memory"),
            ("replicas.memory=512m", "memory"),
            ("maxConnectionAge=soon", "maxConnectionAge"),
            ("voters.survivor=tidemark-1", "must name a voter"),
            ("voters.survivor=tidemark-3:9f3a1c20", "must name a voter"),
            (f"voters.survivor=tidemark-1:9f3a1c20,{RESTORE}", "not from both"),
            ("backup.keep=0", "keep"),
            ("voters.storage=8Mi", "storage"),
            ("image.repository=r/t:0.5", "image.repository=r/t --set-string image.tag=0.5"),
            ("voters.extraArgs={--advertise-peer=x:1}", "Remove --advertise-peer=x:1 "),
            ("backup.restore=latest", "--set backup.claim="),
            ("voters.extraArgs={--bootstrap}", "Remove --bootstrap "),
            ("voters.extraArgs={--force-new-cluster=1}", "Remove --force-new-cluster=1 "),
        ]:
            with self.subTest(values):
                self.assertIn(reason, refusal(values))
        self.assertIn("a voter's volume", refusal("backup.claim=data-tidemark-0", release="tidemark"))
        self.assertIn("helm install tidemark-a-b", refusal("", release="a.b"))

    def test_long_release_names_fit_and_stay_apart(self):
        first, second = (render(EVERYTHING, release="x" * 52 + last) for last in "ab")
        self.assertFalse(first.keys() & second.keys())
        for one in first.values():
            self.assertIn("tidemark", one["metadata"]["name"])
            self.assertLessEqual(len(one["metadata"]["name"]), 52 if one["kind"] in ("CronJob", "StatefulSet") else 63)

    def test_the_voter_count_and_bootstrap_time_are_in_an_immutable_field(self):
        def immutable(values):
            return render(values)["StatefulSet/tidemark"]["spec"]["volumeClaimTemplates"]

        usual = immutable("")
        self.assertEqual(immutable(f"{EVERYTHING},image.tag=next"), usual)
        self.assertNotEqual(immutable("voters.count=5"), usual)
        self.assertNotEqual(immutable(SOON), usual)

    def test_only_voters_get_the_peer_key_and_replicas_get_no_admin_token(self):
        objects = render(EVERYTHING)
        self.assertEqual([name for name, one in objects.items() if "peer/tls.key" in str(one)], ["StatefulSet/tidemark"])
        self.assertNotIn("admin.token", str(objects["Deployment/tidemark-replicas"]))

    def test_the_autoscaler_alone_sets_the_number_of_replicas(self):
        objects = render(EVERYTHING)
        target = objects["HorizontalPodAutoscaler/tidemark-replicas"]["spec"]["scaleTargetRef"]
        self.assertNotIn("replicas", objects[f"{target['kind']}/{target['name']}"]["spec"])

    def test_replicas_get_the_memory_of_the_voters_unless_they_have_their_own(self):
        for values, memory in ("voters.memory=3Gi", "3Gi"), ("voters.memory=3Gi,replicas.memory=2Gi", "2Gi"):
            [container] = render(values)[REPLICAS]["spec"]["template"]["spec"]["containers"]
            self.assertEqual([amounts["memory"] for amounts in container["resources"].values()], [memory] * 2)

    def test_connections_have_a_maximum_age_even_with_the_values_of_an_older_chart(self):
        objects = render("maxConnectionAge=null")
        for name in "StatefulSet/tidemark", REPLICAS:
            [container] = objects[name]["spec"]["template"]["spec"]["containers"]
            self.assertIn({"name": "TIDEMARK_HTTP_MAX_CONNECTION_AGE_MS", "value": "30s"}, container["env"])

    def test_the_bootstrap_time_may_have_a_blank(self):
        self.assertEqual(render(f"{RESTORE},bootstrapUntil={PAST.replace('T', ' ')}"), render(RESTORE))


class WithACluster(unittest.TestCase):
    def setUp(self):
        secrets = {"peer": "tls.crt tls.key", "client": "tls.crt tls.key", "ca": "peer-ca.pem client-ca.pem",
                   "tokens": "tokens admin.token replica.token"}
        self.objects = {
            "Namespace/default": {},
            "PersistentVolumeClaim/backups": {"spec": {"accessModes": ["ReadWriteMany"]}},
            **{f"Secret/tidemark-{name}": {"data": dict.fromkeys(keys.split(), "eA==")} for name, keys in secrets.items()},
        }
        self.install = self.enterContext(api_server(self.objects))
        self.upgrade = *self.install, "--is-upgrade"

    def create(self, values):
        voters = self.objects["StatefulSet/tidemark"] = render(values)["StatefulSet/tidemark"] | {"status": {}}
        for i in range(voters["spec"]["replicas"]):
            metadata = voters["spec"]["volumeClaimTemplates"][0]["metadata"] | {"name": f"data-tidemark-{i}"}
            self.objects[f"PersistentVolumeClaim/{metadata['name']}"] = {"metadata": metadata}
        return voters

    def test_missing_secrets_and_keys_are_named(self):
        del self.objects["Secret/tidemark-peer"], self.objects["Secret/tidemark-tokens"]["data"]["replica.token"]
        self.assertIn("missing: replica.token in tidemark-tokens, tidemark-peer.", refusal(SOON, *self.install))
        render(f"{SOON},checkSecrets=false", *self.install)

    def test_an_upgrade_keeps_the_voter_count_and_bootstrap_time(self):
        self.create("")
        kept = advice(refusal(f"voters.count=5,{SOON}", *self.upgrade))
        self.assertEqual(kept, f"bootstrapUntil={PAST},voters.count=3")
        render(kept, *self.upgrade)

    def test_a_past_time_installs_only_on_all_the_old_volumes(self):
        self.assertIn("has passed", refusal("", *self.install))
        self.create("voters.count=5")
        del self.objects["StatefulSet/tidemark"]
        self.assertEqual(advice(refusal("", *self.install)), "voters.count=5")
        render("voters.count=5", *self.install)

    def test_an_upgrade_bootstraps_only_from_a_backup(self):
        self.assertIn("never bootstraps an empty", refusal(SOON, *self.upgrade))
        self.create("")
        del self.objects["StatefulSet/tidemark"]
        render("voters.count=5", *self.upgrade)
        render(f"backup.claim=backups,{advice(refusal(SOON, *self.upgrade))}", *self.upgrade)

    def test_a_restore_cannot_be_cleared_before_it_has_succeeded(self):
        voters = self.create(f"{SOON},{RESTORE}")
        self.assertIn("Keep backup.restore", refusal(SOON, *self.upgrade))
        voters["status"]["readyReplicas"] = 3
        render(SOON, *self.upgrade)

    def test_a_restore_needs_a_claim_that_all_voters_can_mount(self):
        self.assertIn("typo does not exist", refusal(f"{SOON},{RESTORE},backup.claim=typo", *self.install))
        self.objects["PersistentVolumeClaim/backups"]["spec"]["accessModes"] = ["ReadWriteOnce"]
        self.assertEqual(advice(refusal(f"{SOON},{RESTORE}", *self.install)), "voters.count=1")

    def test_an_upgrade_with_autoscaling_keeps_the_number_of_replicas(self):
        self.create("")
        owner = {"labels": {"app.kubernetes.io/managed-by": "Helm"},
                 "annotations": {f"meta.helm.sh/release-{field}": "tidemark" for field in ("name", "namespace")}}
        for operation, owned, kept in ("Apply", {"f:replicas": {}}, 6), ("Update", {}, 6), ("Apply", {}, None):
            owner["managedFields"] = [{"manager": "helm", "operation": operation, "fieldsV1": {"f:spec": owned}}]
            self.objects[REPLICAS] = {"metadata": owner, "spec": {"replicas": 6}}
            self.assertEqual(render("replicas.autoscaling.enabled=true", *self.upgrade)[REPLICAS]["spec"].get("replicas"), kept)

    def test_an_upgrade_does_not_let_the_voters_outgrow_the_replicas(self):
        self.create("voters.memory=1536Mi")
        render("voters.memory=1.5Gi,replicas.memory=1Gi", *self.upgrade)
        grown = "voters.memory=2Gi,replicas.memory=2G"
        for remedy in advice(refusal(grown, *self.upgrade)), "voters.extraArgs={--memory-guard=2GB}", "replicas.count=0":
            render(f"{grown},{remedy}", *self.upgrade)

    def test_a_survivor_never_runs_beside_the_old_cluster(self):
        survivor = "voters.survivor=tidemark-1:9f3a1c20"
        self.create("")
        self.assertIn("Stop all voters", refusal(survivor, *self.upgrade))
        del self.objects["StatefulSet/tidemark"], self.objects["PersistentVolumeClaim/data-tidemark-0"]
        self.assertIn("has no volume", refusal(survivor.replace("-1", "-0"), *self.upgrade))
        self.objects["StatefulSet/tidemark"] = render(survivor, *self.upgrade)["StatefulSet/tidemark"] | {"status": {}}
        render(survivor, *self.upgrade)
        self.assertIn("Stop all voters", refusal(survivor.replace("-1", "-2"), *self.upgrade))
        self.assertIn("data-tidemark-2 could bring the old cluster back", refusal("", *self.upgrade))
        del self.objects["PersistentVolumeClaim/data-tidemark-2"]
        render("", *self.upgrade)


if __name__ == "__main__":
    unittest.main()
