#!/usr/bin/env python3
"""What the chart renders, and which mistakes it refuses."""
import base64
import pathlib
import re
import sys
import unittest

sys.path.insert(0, "packaging/helm/testing")
from helm import (
    CHART,
    PAST_TIME,
    api_server,
    helm,
    render,
    render_error,
    timestamp_in_hours,
    yaml,
)

RESTORE = "backup.claim=backups,backup.restore=latest"
MONITORING = "podMonitor.enabled=true,prometheusRule.enabled=true"
EVERYTHING = RESTORE + ",replicas.autoscaling.enabled=true,image.pullSecrets={pull}," + MONITORING
REPLICAS = "Deployment/tidemark-replicas"
ONLY_REPLICAS = "voters.count=0,bootstrapUntil=,replicas.from={eu1.example,10.0.0.3:7511}"
SOON = f"bootstrapUntil={timestamp_in_hours(1)}"


def advice(message):
    return ",".join(re.findall(r"^  --set (\S+)$", message, re.MULTILINE))


def pod_templates(values):
    """Returns those of a voter, a backup and a replica."""
    objects = render(f"{RESTORE},{values}")
    workloads = objects["StatefulSet/tidemark"], objects["CronJob/tidemark-backup"]["spec"]["jobTemplate"], objects[REPLICAS]
    return [workload["spec"]["template"] for workload in workloads]


class WithoutACluster(unittest.TestCase):
    def test_lint_passes(self):
        for values in "", f"{EVERYTHING},{SOON},secretPrefix=tidemark", f"{ONLY_REPLICAS},secretPrefix=tidemark":
            result = helm("lint", "--strict", CHART, f"--set={values}")
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_a_refusal_names_values_that_are_accepted(self):
        for values, reason in [
            ("voters.count=4", "must be odd"),
            ("bootstrapUntil=", "RFC 3339"),
            ("bootstrapUntil=2020-01-01T00:00:00", "RFC 3339"),
            (f"bootstrapUntil={timestamp_in_hours(25)}", "more than a day"),
            ("secretPrefix=", "create secret tls tidemark-peer"),
            ("secretPrefix=", "--dry-run=server"),
            *((f"maxConnectionAge={age}", "up to one day") for age in ("1d1ms", "1w", "1M", "0.5ms")),
            ("accessTokens.shop=write", "generates no access tokens"),
            ("replicas.autoscaling.enabled=true,replicas.count=9", "With autoscaling"),
            ("replicas.from={eu1.example}", "another cluster than"),
            (f"{ONLY_REPLICAS},replicas.count=0", "nothing would run"),
            (f"{ONLY_REPLICAS},backup.claim=backups", "release that has the voters"),
            (f"{ONLY_REPLICAS},secretPrefix=", "would not accept generated Secrets"),
        ]:
            with self.subTest(values):
                message = render_error(values)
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
            ("voters.resources.limits.memory=512m", "memory"),
            (r"replicas.podLabels.app\.kubernetes\.io/component=voter", "from replicas.podLabels"),
            ("secretPrefix=,accessTokens.admin=read", "another name"),
            (r"secretPrefix=,accessTokens.a\.b=read", "another name"),
            ("secretPrefix=,accessTokens.shop=write:shop/*", "must be read, write"),
            ("secretPrefix=,accessTokens.shop=write:a read:b", "must be read, write"),
            (r"secretPrefix=,accessTokens.shop=read:a/b\,write:a/", "cannot narrow"),
            ("backup.keep=0", "keep"),
            ("voters.count=0", "need a cluster to follow"),
            ("voters.count=0,replicas.from={https://eu1.example}", "from"),
            ("trafficDistribution=nearest", "trafficDistribution"),
            ("voters.storage=8Mi", "storage"),
            ("image.repository=r/t:0.5", "image.repository=r/t --set-string image.tag=0.5"),
            ("voters.extraArgs={--advertise-peer=x:1}", "Remove --advertise-peer=x:1 "),
            ("backup.restore=latest", "--set backup.claim="),
            ("voters.extraArgs={--bootstrap}", "Remove --bootstrap "),
            ("voters.extraArgs={--force-new-cluster=1}", "Remove --force-new-cluster=1 "),
        ]:
            with self.subTest(values):
                self.assertIn(reason, render_error(values))
        self.assertIn("a voter's volume", render_error("backup.claim=data-tidemark-0", release="tidemark"))
        self.assertIn("helm install tidemark-a-b", render_error("", release="a.b"))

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
        self.assertEqual(immutable(f"{EVERYTHING},image.tag=next,voters.podLabels.team=a"), usual)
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

    def test_an_old_replica_stays_until_dns_caches_know_its_successor(self):
        spec = render("")[REPLICAS]["spec"]
        self.assertEqual(spec["strategy"]["rollingUpdate"]["maxUnavailable"], 0)
        self.assertGreaterEqual(spec["minReadySeconds"], 30)

    def test_replicas_get_the_memory_of_the_voters_unless_they_have_their_own(self):
        for values, memory in ("voters.memory=3Gi", "3Gi"), ("voters.memory=3Gi,replicas.memory=2Gi", "2Gi"):
            [container] = render(values)[REPLICAS]["spec"]["template"]["spec"]["containers"]
            self.assertEqual([amounts["memory"] for amounts in container["resources"].values()], [memory] * 2)

    def test_connections_have_a_maximum_age_even_with_the_values_of_an_older_chart(self):
        objects = render("maxConnectionAge=null")
        for name in "StatefulSet/tidemark", REPLICAS:
            [container] = objects[name]["spec"]["template"]["spec"]["containers"]
            self.assertIn({"name": "TIDEMARK_HTTP_MAX_CONNECTION_AGE_MS", "value": "30s"}, container["env"])

    def test_the_limit_on_connections_is_fixed_only_if_it_is_given(self):
        for values, expected in ("maxConnections=null", []), ("maxConnections=0", []), ("maxConnections=1000000", ["1000000"]):
            objects = render(values)
            for name in "StatefulSet/tidemark", REPLICAS:
                [container] = objects[name]["spec"]["template"]["spec"]["containers"]
                self.assertEqual([one["value"] for one in container["env"] if one["name"] == "TIDEMARK_MAX_CONNECTIONS"], expected)

    def test_the_maximum_age_is_written_as_for_prometheus_or_systemd(self):
        for age in "0s", "1d", "1h 30min", "1.1sec500msec":
            [container] = render(f"maxConnectionAge={age}")[REPLICAS]["spec"]["template"]["spec"]["containers"]
            self.assertIn({"name": "TIDEMARK_HTTP_MAX_CONNECTION_AGE_MS", "value": age}, container["env"])

    def test_every_pod_gets_its_limits_labels_and_priority(self):
        values = ",".join(f"{group}.{value}" for group in ("voters", "replicas")
                          for value in ("resources.limits.cpu=2", f"podLabels.team={group}", f"priorityClassName={group}"))
        for pod, group in zip(pod_templates(values), ("voters", "voters", "replicas"), strict=True):
            self.assertEqual((pod["metadata"]["labels"]["team"], pod["spec"]["priorityClassName"]), (group, group))
            for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", []):
                self.assertEqual(container["resources"]["limits"], {"cpu": 2, "memory": "1Gi"})
        self.assertNotIn("team", str([one["spec"].get("selector") for one in render(values).values()]))

    def test_defaults_never_put_a_request_above_its_limit(self):
        for value, cpu, request, limit in [("limits.cpu=0.2", "0.2", "1Gi", "1Gi"),
                                           ("limits.memory=512Mi", "500m", "512Mi", "512Mi"),
                                           ("requests.memory=512Mi", "500m", "512Mi", "1Gi"),
                                           ("requests.memory=2Gi", "500m", "2Gi", "2Gi")]:
            voter, _, replica = (pod["spec"]["containers"][0]["resources"] for pod in pod_templates(f"voters.resources.{value}"))
            self.assertEqual(voter["requests"], {"cpu": cpu, "memory": request})
            self.assertEqual((voter["limits"]["memory"], replica["limits"]["memory"]), (limit, limit))

    def test_openshift_assigns_the_ids(self):
        for pod in pod_templates("openShift=true"):
            self.assertCountEqual(pod["spec"]["securityContext"], ["fsGroupChangePolicy", "runAsNonRoot", "seccompProfile"])

    def test_the_rules_are_those_of_the_file_and_match_the_monitors_job(self):
        objects = render(f"{MONITORING},podMonitor.labels.release=a,prometheusRule.labels.release=b", release="kv")
        monitor, rules = objects["PodMonitor/kv-tidemark"], objects["PrometheusRule/kv-tidemark"]
        self.assertEqual([one["metadata"]["labels"]["release"] for one in (monitor, rules)], ["a", "b"])
        self.assertEqual(rules["spec"], yaml.safe_load(pathlib.Path(CHART, "alerts.yml").read_text()))
        job = monitor["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"]
        self.assertRegex(job, "^" + re.search(r'job=~"(.*?)"', str(rules))[1])
        self.assertNotIn("monitoring.coreos.com", str(render("")))

    def test_a_release_without_voters_has_only_replicas_which_follow_the_named_nodes(self):
        objects = render(ONLY_REPLICAS)
        self.assertCountEqual(objects, [REPLICAS, "PodDisruptionBudget/tidemark-replicas", "Service/tidemark-replicas",
                                        "Service/tidemark-stale", "Service/tidemark-all"])
        [container] = objects[REPLICAS]["spec"]["template"]["spec"]["containers"]
        self.assertIn("--from=eu1.example,10.0.0.3:7511", container["args"])

    def test_traffic_distribution_is_set_only_on_the_load_balancing_services(self):
        objects = render("trafficDistribution=PreferSameZone")
        self.assertCountEqual([name for name, one in objects.items() if one["spec"].get("trafficDistribution") == "PreferSameZone"],
                              ["Service/tidemark", "Service/tidemark-replicas"])
        self.assertIn("topology.kubernetes.io/zone", str(objects[REPLICAS]))
        of_an_older_chart = render("trafficDistribution=null,replicas.from=null")
        self.assertEqual(of_an_older_chart, render(""))
        self.assertNotIn("trafficDistribution", str(of_an_older_chart))

    def test_the_headless_service_selects_voters_and_replicas_but_not_backup_pods(self):
        objects = render(EVERYTHING)
        service = objects["Service/tidemark-all"]["spec"]
        self.assertEqual((service["clusterIP"], service["publishNotReadyAddresses"]), ("None", True))
        owners = objects["StatefulSet/tidemark"], objects[REPLICAS], objects["CronJob/tidemark-backup"]["spec"]["jobTemplate"]
        self.assertEqual([service["selector"].items() <= owner["spec"]["template"]["metadata"]["labels"].items()
                          for owner in owners], [True, True, False])

    def test_the_bootstrap_time_may_have_a_blank(self):
        self.assertEqual(render(f"{RESTORE},bootstrapUntil={PAST_TIME.replace('T', ' ')}"), render(RESTORE))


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
        self.assertIn("missing: replica.token in tidemark-tokens, tidemark-peer.", render_error(SOON, *self.install))
        render(f"{SOON},checkSecrets=false", *self.install)

    def test_replicas_alone_need_no_secrets_of_voters(self):
        del self.objects["Secret/tidemark-peer"], self.objects["Secret/tidemark-tokens"]["data"]["admin.token"]
        render(ONLY_REPLICAS, *self.install)
        render(ONLY_REPLICAS, *self.upgrade)
        del self.objects["Secret/tidemark-ca"]
        self.assertIn("missing: tidemark-ca. Run these lines in the folder", render_error(ONLY_REPLICAS, *self.install))

    def test_an_upgrade_does_not_take_the_voters_away(self):
        self.create("")
        self.assertIn("cannot change voters.count", render_error(ONLY_REPLICAS, *self.upgrade))

    def test_the_monitor_needs_its_token(self):
        self.assertIn("needs monitor.token in tidemark-tokens", render_error(f"{SOON},{MONITORING}", *self.install))

    def delete_secrets(self):
        for name in "peer", "client", "ca", "tokens":
            del self.objects[f"Secret/tidemark-{name}"]

    def generate(self, values, *flags):
        """Stores the Secrets as Helm does, and returns their contents."""
        contents = {}
        for name, one in render(f"{SOON},secretPrefix=,{values}", *flags).items():
            if one["kind"] == "Secret":
                self.assertEqual(one["metadata"]["annotations"]["helm.sh/resource-policy"], "keep")
                one["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "Helm"
                one["metadata"]["annotations"] |= {f"meta.helm.sh/release-{field}": "tidemark" for field in ("name", "namespace")}
                self.objects[name] = one
                contents |= {f"{name.rpartition('-')[2]}/{key}": base64.b64decode(data) for key, data in one["data"].items()}
        return contents

    def test_each_installation_generates_other_secrets(self):
        contents = set()
        for _ in range(2):
            self.delete_secrets()
            contents.update(self.generate("", *self.install).values())
        self.assertEqual(len(contents), 20)

    def test_generated_secrets_survive_upgrades_that_add_and_revoke_a_token(self):
        self.delete_secrets()
        first = self.generate("", *self.install)
        self.assertEqual(self.generate("", *self.install), first)
        self.create(SOON)
        added = self.generate(r"accessTokens.shop=write:my%20café/\,read:*", *self.upgrade)
        self.assertEqual({key for key, _ in added.items() ^ first.items()}, {"tokens/tokens", "tokens/shop.token"})
        self.assertEqual(self.generate("accessTokens.shop=", *self.upgrade), first)

    def test_taking_over_generated_secrets_changes_no_voter(self):
        self.delete_secrets()
        voters = render(f"{SOON},secretPrefix=", *self.install)["StatefulSet/tidemark"]
        self.generate("", *self.install)
        self.objects["StatefulSet/tidemark"] = voters | {"status": {"readyReplicas": 3}}
        self.assertEqual(render(f"{SOON},{advice(render_error(SOON, *self.upgrade))}",
                                *self.upgrade)["StatefulSet/tidemark"], voters)

    def test_keys_in_use_are_never_replaced(self):
        generated = f"{SOON},secretPrefix="
        self.assertEqual(advice(render_error(generated, *self.install)), "secretPrefix=tidemark")
        self.delete_secrets()
        self.assertIn("would lock out", render_error(generated, *self.upgrade))
        self.generate("", *self.install)
        del self.objects["Secret/tidemark-ca"]
        for flags in self.install, self.upgrade:
            self.assertIn("missing: tidemark-ca.", render_error(generated, *flags))

    def test_an_upgrade_keeps_the_voter_count_and_bootstrap_time(self):
        self.create("")
        kept = advice(render_error(f"voters.count=5,{SOON}", *self.upgrade))
        self.assertEqual(kept, f"bootstrapUntil={PAST_TIME},voters.count=3")
        render(kept, *self.upgrade)

    def test_a_past_time_installs_only_on_all_the_old_volumes(self):
        self.assertIn("has passed", render_error("", *self.install))
        self.create("voters.count=5")
        del self.objects["StatefulSet/tidemark"]
        self.assertEqual(advice(render_error("", *self.install)), "voters.count=5")
        render("voters.count=5", *self.install)

    def test_an_upgrade_bootstraps_only_from_a_backup(self):
        self.assertIn("never bootstraps an empty", render_error(SOON, *self.upgrade))
        self.create("")
        del self.objects["StatefulSet/tidemark"]
        render("voters.count=5", *self.upgrade)
        render(f"backup.claim=backups,{advice(render_error(SOON, *self.upgrade))}", *self.upgrade)

    def test_a_restore_cannot_be_cleared_before_it_has_succeeded(self):
        voters = self.create(f"{SOON},{RESTORE}")
        self.assertIn("Keep backup.restore", render_error(SOON, *self.upgrade))
        voters["status"]["readyReplicas"] = 3
        render(SOON, *self.upgrade)

    def test_a_restore_needs_a_claim_that_all_voters_can_mount(self):
        self.assertIn("typo does not exist", render_error(f"{SOON},{RESTORE},backup.claim=typo", *self.install))
        self.objects["PersistentVolumeClaim/backups"]["spec"]["accessModes"] = ["ReadWriteOnce"]
        self.assertEqual(advice(render_error(f"{SOON},{RESTORE}", *self.install)), "voters.count=1")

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
        for remedy in advice(render_error(grown, *self.upgrade)), "voters.extraArgs={--memory-guard=2GB}", "replicas.count=0":
            render(f"{grown},{remedy}", *self.upgrade)
        grown = "voters.resources.limits.memory=2Gi,replicas.resources.limits.memory=1Gi"
        render(f"{grown},{advice(render_error(grown, *self.upgrade))}", *self.upgrade)

    def test_a_survivor_never_runs_beside_the_old_cluster(self):
        survivor = "voters.survivor=tidemark-1:9f3a1c20"
        self.create("")
        self.assertIn("Stop all voters", render_error(survivor, *self.upgrade))
        del self.objects["StatefulSet/tidemark"], self.objects["PersistentVolumeClaim/data-tidemark-0"]
        self.assertIn("has no volume", render_error(survivor.replace("-1", "-0"), *self.upgrade))
        self.objects["StatefulSet/tidemark"] = render(survivor, *self.upgrade)["StatefulSet/tidemark"] | {"status": {}}
        render(survivor, *self.upgrade)
        self.assertIn("Stop all voters", render_error(survivor.replace("-1", "-2"), *self.upgrade))
        self.assertIn("data-tidemark-2 could bring the old cluster back", render_error("", *self.upgrade))
        del self.objects["PersistentVolumeClaim/data-tidemark-2"]
        render("", *self.upgrade)


if __name__ == "__main__":
    unittest.main()
