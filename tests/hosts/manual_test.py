"""Types the operator's pages on separate hosts, while an application writes and reads.

What a reader types comes from the pages, through `block`, `section`, `linked` and `inline`. Commands that are written
out here only observe, cause a fault, or do what a sentence describes. If a recipe needs another command, correct the page.
"""

import datetime
import json
import re
import shlex
import subprocess
import unittest

from deployment import (
    EXAMPLE_CLUSTER,
    Deployment,
    as_tidemark,
    copy_dist,
    dist,
    earlier_dist,
)
from loopback import wait_for
from manual import block, filled, inline, linked, section
from rig import hosts

CURL = 'curl -fsS --cacert certs/client-ca.pem -H "Authorization: Bearer $(cat admin.token)"'
NO_CHANGE = "true"


def appending(text):
    return f'printf %s {shlex.quote(text)} >>"$1"'


def program_of(host, service):
    return host.type(f"sudo readlink /proc/$(sudo systemctl show --value -p MainPID {service})/exe").strip()


def in_terminal(host, text):
    """Starts a command that stays in the foreground. Its output goes to the journal, which a failed test prints."""
    return host.start(f"({text}\n) 2>&1 | systemd-cat", stderr=subprocess.DEVNULL)


class Running(Deployment):
    def test_a_cluster_is_monitored_grown_rotated_and_upgraded(self):
        self.dist = earlier_dist()
        self.install_cluster("10.0.0.21")
        self.monitor_and_balance()
        self.try_a_local_replica()
        replica = self.add_replicas()
        self.rotate_the_token(replica)
        self.renew_the_certificates()
        self.upgrade(replica)
        replica.power_off()
        self.revoke_a_certificate()
        self.change_the_cas()
        self.finish()

    def monitor_and_balance(self):
        own, proxy = self.own, self.host("proxy", "10.0.0.9")
        self.assertIn('"n1"', own.type(section("monitor#")))
        own.type(block("monitor#probing-without-curl", "https"))
        own.type(block("monitor#metrics", "curl"))

        # Debian's packages of Prometheus and haproxy make these folders.
        proxy.type("sudo install -d -o prometheus /var/lib/prometheus; sudo mkdir /run/haproxy")
        own.copy("certs/client-ca.pem monitor.token", proxy)
        proxy.type_and_edit(block("monitor#metrics", "sudoedit"), '>"$1"; ' + appending(block("monitor#metrics", "job_name")))

        proxy.type_and_edit(block("proxies#haproxy", "sudoedit"), appending(block("proxies#haproxy", "listen tidemark")))
        three_connections = CURL + " -H Connection:close https://10.0.0.9:7410/readyz" * 3
        wait_for(lambda: len(set(re.findall(r'"n\d"', own.attempt(three_connections)[1]))) == 3, "haproxy")

        proxy.type("sudo systemctl stop haproxy; sudo systemctl start nginx")  # as Debian's package of nginx does
        own.type(block("proxies#nginx", "certs certs"))
        own.copy("certs/proxy-client.* certs/client-ca.pem", proxy)
        proxy.type_and_edit(block("proxies#nginx", "sudoedit"), NO_CHANGE)
        self.await_output(own, f"{CURL} https://10.0.0.9:7410/v1/keys/x", '"new"')
        proxy.type_and_edit(block("proxies#nginx", "sudoedit"), 'sed -i \\$d "$1"; ' + appending(block("proxies#under-a-path") + "}"))
        self.await_output(own, f"{CURL} https://10.0.0.9:7410/kv/v1/key?key=x", '"new"')

        self.await_output(proxy, "curl -s localhost:9090/api/v1/query -d 'query=count(tidemark_keys > 1)'", '"3"]')
        self.assertIn("TidemarkReloadFailed", proxy.type("curl -s localhost:9090/api/v1/rules"))
        proxy.power_off()

    def try_a_local_replica(self):
        in_terminal(self.own, inline("growing#", "serve --dev"))
        in_terminal(self.own, block("growing#", "replica"))
        wait_for(lambda: self.own.succeeds("curl -fs 127.0.0.1:7510/readyz"), "the local replica")
        self.assertEqual(self.own.type(block("growing#", "write theme")), '"dark"\n')
        self.own.type(block("monitor#probing-without-curl", "member=true"))
        self.own.reboot()

    def add_replicas(self):
        own, web, replica = self.own, self.host("web", "10.0.0.30"), self.host("r1", "10.0.0.21")
        own.type(block("growing#a-sidecar", "umask"))
        self.install_tokens("replica.token")
        own.copy("certs/client-ca.pem replica.token", web)
        in_terminal(web, block("growing#a-sidecar", "--from"))
        wait_for(lambda: web.succeeds("curl -fs 127.0.0.1:7410/readyz"), "the sidecar")
        self.assertIn("commit_index", web.type(block("growing#a-sidecar", "curl")))

        own.type(block("growing#a-replica-for-other-machines", "certs certs"))
        own.copy("certs/r1-client.* certs/client-ca.pem replica.token tokens", replica)
        for editor in 'sed -i \'/^from/c from = "10.0.0.100"\' "$1"', NO_CHANGE:  # the first attempt has a wrong address
            replica.type_and_edit(block("growing#a-replica-for-other-machines", "systemctl"), editor)
        self.check_service(replica, "tidemark-replica")
        self.shop.works_at(replica)

        in_terminal(web, block("growing#tiers"))
        in_terminal(web, block("growing#only-some-keys"))
        for port in 7410, 7610, 7710:
            read = f"curl -fs -w %header{{Tidemark-Served-By}} -H Tidemark-Session:new 127.0.0.1:{port}/v1/keys/flags/beta"
            self.await_output(web, read + " | tr -d '\\n'", "trueweb")
        self.await_output(own, block("monitor#replicas"), "4 ok")
        web.power_off()
        return replica

    def rotate_the_token(self, replica):
        self.own.type(block("security#rotating-an-access-token", "shop-2"))
        self.install_tokens("shop.token.new", replica)
        self.own.copy("shop.token.new", self.shop.host)
        self.shop.host.type(block("security#rotating-an-access-token", "mv "))
        self.own.type(block("security#rotating-an-access-token", "sed "))
        self.install_tokens("shop.token", replica, is_valid=False)
        self.shop.works_at(*self.nodes.values(), replica)

        self.own.type(block("security#certificates-and-access-tokens", "umask"))
        self.install_tokens("shop.token", replica)
        self.own.type("tidemark write x old")
        self.own.type(block("security#certificates-and-access-tokens", "--connect"))
        self.assertEqual(self.own.type("tidemark get x"), '"new"\n')

    def renew_the_certificates(self):
        tokens = self.own.type("cat tokens")
        for renew in (block("install#certificates-and-access-tokens", "certs certs"),
                      block("security#certificates-and-access-tokens", "certs certs")):
            former = self.own.type("cat certs/n1-client.pem")
            self.own.type(renew)
            self.assertNotEqual(self.own.type("cat certs/n1-client.pem"), former)
        self.assertEqual(self.own.type("cat tokens"), tokens)
        self.install_certificates(*self.nodes)

    def revoke_a_certificate(self):
        self.own.type(block("security#creating-a-revocation-list"))
        self.assertIn("revoked", self.own.attempt("openssl verify -crl_check -CAfile certs/client-ca.pem certs/admin.pem")[1])

    def change_the_cas(self):
        own = self.own
        own.type("cp -r certs former")
        own.type(block("security#changing-a-ca", "certs new"))
        self.roll_out_a_step()

        own.type(block("members#a-fourth-node-with-tls", "certs certs"))  # n4's certificates are from the old CAs
        own.type(block("security#changing-a-ca", "cp "))
        own.type(block("install#certificates-and-access-tokens", "certs certs"))  # a renewal during the change
        self.roll_out_a_step()

        own.type(filled(block("security#changing-a-ca", "sed "), {" n3=": " n4=10.0.0.4 n3="}))
        self.roll_out_a_step()
        own.type("openssl verify -CAfile certs/peer-ca.pem certs/n4.pem")
        self.assertFalse(own.succeeds("tidemark --ca former/client-ca.pem members"))
        for ca, certificate in ("client-ca", "write"), ("peer-ca", "n1"):
            own.type(f"openssl verify -CAfile former/{ca}.pem former/{certificate}.pem")
            self.assertFalse(own.succeeds(f"openssl verify -CAfile certs/{ca}.pem former/{certificate}.pem"))

    def roll_out_a_step(self):
        """The cluster must work while only one node has the step's files, and when all nodes and clients have them."""
        self.install_certificates("n1")
        self.restart("n1")  # open connections would hide a wrong CA
        self.install_certificates("n2", "n3")
        self.own.copy("certs/client-ca.pem", self.shop.host)
        self.restart("n3")

    def restart(self, node):
        self.nodes[node].type(inline("install#the-service", "restart"))
        self.await_health()

    def install_certificates(self, *nodes):
        for node in nodes:
            host = self.nodes[node]
            self.own.copy(f"certs/peer-ca.pem certs/{node}.* certs/{node}-client.*", host)
            host.type(filled(block("security#renewing-and-revoking", "certs/"), {"id=n1": f"id={node}"}))
            host.type(inline("install#the-service", "reload"))
            renewed = self.own.type(f"openssl x509 -in certs/{node}-client.pem")
            self.await_output(self.own, f"openssl s_client {host.address}:7410", renewed)
        self.check_secrets()

    def upgrade(self, replica):
        recipe = section("upgrading#with-the-debian-package")
        services = {**dict.fromkeys(self.nodes.values(), "tidemark"), replica: "tidemark-replica"}
        for host in services:
            copy_dist(dist(), host)  # beside the earlier package
            self.own.copy("certs/client-ca.pem monitor.token", host)
        self.nodes["n3"].type("sudo systemctl stop tidemark")
        self.shop.works_at(self.nodes["n1"], self.nodes["n2"])
        self.assertIn("degraded", self.nodes["n1"].type(recipe, status=1))
        self.assertRegex(program_of(self.nodes["n1"], "tidemark"), r"\(deleted\)$")
        self.nodes["n3"].type(inline("install#the-service", "systemctl start"))
        self.await_health()

        for host, service in services.items():
            self.assertRegex(host.type(recipe), r"\nhealthy(.*\n)+healthy.*\n\Z")  # before and after the restart
            self.assertEqual(program_of(host, service), "/usr/bin/tidemark-node")
        self.shop.works_at(replica)


class Members(Deployment):
    def test_machines_are_added_removed_replaced_and_moved(self):
        self.install_cluster("10.0.0.4", "10.0.0.5", "10.0.0.6")
        self.assertIn("n2  voter  nodes 10.0.0.2:7412  clients 10.0.0.2:7411", self.own.type(block("members#")))
        self.replace_with_an_empty_node()
        self.move_with_the_data()
        self.add_remove_and_replace()
        self.finish()

    def prepare_machine_for_n3(self, name, address):
        self.own.type(filled(block("members#with-an-empty-node-of-the-same-name", "certs"), {"10.0.0.5": address}))
        self.configure("n3", self.host(name, address), linked("members#with-an-empty-node-of-the-same-name", "configure"),
                       EXAMPLE_CLUSTER.replace("10.0.0.3", address))
        return self.nodes["n3"]

    def replace_with_an_empty_node(self):
        old = self.nodes["n3"]
        old.power_off()
        self.prepare_machine_for_n3("db5", "10.0.0.5").type(block("members#with-an-empty-node-of-the-same-name", "systemctl"))
        self.await_health()
        old.boot()
        for endpoints in "10.0.0.1,10.0.0.2,10.0.0.3", "10.0.0.3,10.0.0.5":
            self.assertRegex(self.own.type(f"tidemark --connect {endpoints} health"), "taken its place\nhealthy: 3 of 3")
        old.type("sudo systemctl stop tidemark")

    def move_with_the_data(self):
        old, new = self.nodes["n3"], self.prepare_machine_for_n3("db6", "10.0.0.6")
        old.type(block("members#move-a-node-with-its-data", "umask"))
        self.assertFalse(new.succeeds(block("members#move-a-node-with-its-data", "enable")))  # the copy was forgotten
        old.copy("n3.tar", new)
        new.type(block("members#move-a-node-with-its-data", "enable"))
        new.type("test ! -e n3.tar")
        self.await_health()
        old.reboot()
        self.assertEqual(old.attempt("sudo systemctl is-active tidemark")[1], "inactive\n")
        old.copy("n3.tar", new)  # a second attempt must not roll the node back
        self.assertIn("File exists", new.type(block("members#move-a-node-with-its-data", "enable"), status=1))
        old.type(inline("members#move-a-node-with-its-data", "sudo rm"))
        old.type("test ! -e n3.tar && sudo test ! -e /var/lib/tidemark/n3")

    def add_remove_and_replace(self):
        own, fourth = self.own, self.host("db4", "10.0.0.4")
        own.type(block("members#a-fourth-node-with-tls", "certs certs"))
        self.copy_node_files("n4", fourth)
        fourth.type(block("members#a-fourth-node-with-tls", "systemctl"))
        self.assertRegex(own.type(block("members#a-fourth-node-with-tls", "members add")), r"(?s)n4 +voter +ready.*\nhealthy")
        self.check_service(fourth)
        self.shop.works_at(fourth)

        own.type(filled(block("members#remove-a-node"), {"n3": "n4"}))
        self.assertNotRegex(own.type("tidemark members"), r"n4 +voter")
        fourth.type(inline("members#remove-a-node", "systemctl"))
        self.assertEqual(fourth.attempt("sudo systemctl is-active tidemark")[1], "inactive\n")
        fourth.type(filled(linked("members#remove-a-node", "move its data"), {"id=n1": "id=n4"}))
        fourth.type(block("members#a-fourth-node-with-tls", "systemctl"))
        own.type(block("members#with-a-new-node"))
        self.nodes.pop("n3").type(inline("members#remove-a-node", "systemctl"))
        self.nodes["n4"] = fourth


class Backups(Deployment):
    def test_a_restore_under_systemd_loses_only_the_writes_after_the_backup(self):
        self.dist = earlier_dist()
        self.install_cluster()
        self.take_backups_by_hand()
        kept = self.shop.written()
        vault = self.schedule_backups()
        self.shop.works_at(*self.nodes.values())

        # Two machines are lost, and the third is used again.
        for node in "n1", "n2":
            self.nodes[node].power_off()
        self.dist = dist()
        self.nodes |= {f"n{number}": self.host(f"new{number}", f"10.0.0.{number}") for number in "12"}
        of_old_cluster = self.shop.written()
        for node in "n1", "n2":  # the old n3 was forgotten, and still runs
            self.prepare_restore(node, vault)
            self.restore(node)
        self.await_output(self.nodes["n1"], "sudo journalctl -u tidemark", "connected to n3")
        self.nodes["n3"].type(inline("backup#restore-it", "disable"))
        self.nodes["n3"].type(filled(linked("backup#restore-it", "move its data"), {"id=n1": "id=n3"}))
        self.prepare_restore("n3", vault)
        for host in self.nodes.values():
            host.type("sudo systemctl stop tidemark")
        for node in self.nodes:
            self.restore(node)
        self.await_health()
        self.assertEqual(self.own.type(f"tidemark --session {kept[max(kept)]} get x"), '"new"\n')
        lost_token = of_old_cluster[max(of_old_cluster)]
        self.assertIn("token_lost_history", self.own.type(f"tidemark --json --session {lost_token} get x", status=1))
        self.nodes["n3"].reboot()
        self.finish(may_be_lost=of_old_cluster.keys() - kept.keys())

    def prepare_restore(self, node, vault):
        host = self.nodes[node]
        self.configure(node, host, linked("backup#restore-it", "Configure"))
        self.assertFalse(host.succeeds("sudo systemctl is-active tidemark"), "a node runs before its restore")
        vault.copy("tidemark.backup", host)

    def restore(self, node):
        self.nodes[node].type(filled(block("backup#restore-it", "systemctl"), {"id=n1": f"id={node}"}))

    def take_backups_by_hand(self):
        own, (number, token) = self.own, min(self.shop.written().items())
        for recipe in block("backup#"), block("backup#take-a-backup", "gzip"), block("backup#take-a-backup", "curl"):
            self.assertIn("is intact", own.type(recipe))
        self.assertRegex(own.type("echo tidemark-*.backup*"), r"\Atidemark-\w+\.backup(\.gz)? tidemark-\w+\.backup(\.gz)?\n\Z")
        self.assertIn("/var/backups/tidemark/tidemark-", own.type(block("backup#scheduled-backups")))
        self.assertIn("will be honoured", own.type(filled(block("backup#check-a-backup"), {"$TOKEN": token})))
        own.type(f"tidemark delete shop/{number}")
        self.assertEqual(self.lost_writes(), {number})
        own.type(block("backup#bring-back-deleted-keys"))
        self.assertEqual(self.lost_writes(), set())

    def schedule_backups(self):
        vault = self.host("vault", "10.0.0.40")
        self.own.copy("certs/client-ca.pem admin.token", vault)
        vault.type(section("install#scheduled-backups"))
        vault.type("sudo systemctl is-active tidemark-backup.timer")
        self.check_service(vault, "tidemark-backup.timer")
        folder = vault.files / "var/lib/tidemark-backup"
        (first,) = folder.glob("*.backup")
        vault.type_and_edit("sudoedit /etc/tidemark/backup.env", appending("BACKUP_KEEP=1\n"))
        self.shop.works_at(self.nodes["n1"])
        vault.type(inline("install#scheduled-backups", "restart"))
        (second,) = folder.glob("*.backup")
        self.assertNotEqual(first, second)
        self.assertIn("tidemark_backup_last_success_timestamp_seconds", vault.type("cat /var/lib/tidemark-backup/backup.prom"))
        vault.type(filled(inline("backup#restore-it", "sudo install"), {"FILE": second.name}))
        return vault

    def test_a_cluster_from_the_archive_is_started_and_restored_without_systemd(self):
        self.uses_systemd = False
        self.prepare_own_machine()
        for number in "123":
            host = self.bare_host(f"db{number}", f"10.0.0.{number}")
            copy_dist(dist(), host)
            host.type(inline("install#without-the-package", "sudo tar"))
            host.type(section("install#without-the-package"))
            self.configure(f"n{number}", host, filled(section("install#on-each-machine"), {"/usr/": "/usr/local/"}))
            in_terminal(host, as_tidemark(block("operations#a-cluster-on-a-network")))
        self.use_cluster()

        in_an_hour = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
        at_every_start = filled(block("backup#before-every-start") + block("recover#all-data-is-lost"),
                                {"2030-01-31T12:00:00Z": f"{in_an_hour:%FT%TZ}"})
        may_be_lost = set()
        for recipe in block("backup#restore-it", "serve"), at_every_start:
            kept = self.shop.written()
            self.own.type(block("backup#"))
            for host in self.nodes.values():
                host.reboot()
                host.type("sudo find /var/lib/tidemark -mindepth 1 -delete")
                self.own.copy("tidemark.backup", host)
                host.type("for folder in /tmp /backups; do sudo install -D -o tidemark -t $folder tidemark.backup; done")
            may_be_lost |= self.shop.written().keys() - kept.keys()
            for node, host in self.nodes.items():
                in_terminal(host, as_tidemark(filled(recipe, {"--id n1": f"--id {node}"})))
            self.await_health()
        self.finish(may_be_lost)


class Recovery(Deployment):
    """Each recipe begins with a disabled service, as on a new machine, and must enable it."""

    def test_a_cluster_recovers_from_a_wrong_address_from_lost_data_and_from_one_survivor(self):
        self.prepare_own_machine()
        machines = {f"n{number}": self.host(f"db{number}", f"10.0.0.{number}") for number in "123"}
        for cluster in EXAMPLE_CLUSTER.replace("10.0.0.3", "10.0.0.100"), EXAMPLE_CLUSTER:
            for node, host in machines.items():
                self.configure(node, host, section("install#on-each-machine"), cluster)
                host.type(section("install#the-first-start"))
        self.use_cluster()
        self.assertIn("leader", self.own.type(block("recover#")))
        self.put_a_directory_back()
        self.empty_a_node()
        self.begin_again_from_one_survivor()
        self.finish()

    def put_a_directory_back(self):
        host = self.nodes["n1"]
        host.type("sudo systemctl disable --now tidemark; sudo mkdir /backup; sudo cp -r /var/lib/tidemark/n1 /backup")
        host.type(inline("install#the-service", "tidemark-node check"))
        self.assertIn("File exists", host.type(block("recover#putting-a-directory-back"), status=1))
        host.type(linked("recover#putting-a-directory-back", "move the existing"))
        self.assertIn("last entry", host.type(block("recover#putting-a-directory-back")))
        host.type(inline("recover#putting-a-directory-back", "systemctl"))
        self.await_health()

    def empty_a_node(self):
        self.nodes["n1"].type("sudo systemctl disable tidemark")
        self.nodes["n1"].type(block("recover#moving-a-directory-away"))
        self.nodes["n1"].type("sudo test ! -e /var/lib/tidemark/n1")
        self.nodes["n1"].type(inline("recover#moving-a-directory-away", "systemctl"))
        self.await_health()

    def force_beside_running_nodes(self):
        """The force is refused, and the recipe does not leave it armed for the next start."""
        host = self.nodes["n1"]
        said = host.type(block("recover#a-new-cluster-from-one-survivor", "check"))
        old_id = re.search(r"cluster (\w+), last entry", said)[1]
        host.type(filled(block("recover#a-new-cluster-from-one-survivor", "OLD_ID"), {"OLD_ID": old_id}), status=1)
        self.await_output(host, inline("recover#a-new-cluster-from-one-survivor", "journalctl"), "of the old cluster still runs")
        host.type("test ! -e /run/tidemark.env")
        host.type(inline("install#the-service", "restart"))
        self.await_health()

    def begin_again_from_one_survivor(self):
        """One of the two nodes that are left has each acknowledged write, so the page's choice loses none."""
        self.force_beside_running_nodes()
        self.nodes.pop("n3").power_off()
        last_entries = {}
        for node, host in self.nodes.items():
            host.type("sudo systemctl disable tidemark")
            said = host.type(filled(block("recover#a-new-cluster-from-one-survivor", "check"), {"id=n1": f"id={node}"}))
            old_id, index, term = re.search(r"cluster (\w+), last entry (\d+) of term (\d+)", said).groups()
            last_entries[node] = int(term), int(index)
        other, survivor = sorted(self.nodes, key=last_entries.get)

        self.nodes[survivor].type(filled(block("recover#a-new-cluster-from-one-survivor", "OLD_ID"), {"OLD_ID": old_id}))
        self.shop.works_at(self.nodes[survivor])
        log = self.await_output(self.nodes[survivor], inline("recover#a-new-cluster-from-one-survivor", "journalctl"), "forced a")
        new_id = re.search(r"forced a new cluster, (\w+)", log)[1]
        self.nodes[other].type(filled(block("recover#a-new-cluster-from-one-survivor", "NEW_ID"), {"NEW_ID": new_id}))
        self.configure("n3", self.host("new3", "10.0.0.3"), linked("members#with-an-empty-node-of-the-same-name", "configure"))
        self.nodes["n3"].type(block("members#with-an-empty-node-of-the-same-name", "systemctl"))
        for node in other, "n3":
            self.own.type(filled(block("recover#a-new-cluster-from-one-survivor", "members add"),
                                 {"10.0.0.1": self.nodes[survivor].address, "n2 10.0.0.2": f"{node} {self.nodes[node].address}"}))
        self.await_health()
        for node in survivor, other:
            self.await_health()
            self.nodes[node].type(inline("install#the-service", "restart"))


class Regions(Deployment):
    def test_three_regions_get_a_preferred_leader_and_a_hub(self):
        own = self.own = self.host("own", "10.0.0.100")
        own.type(block("regions#start-the-voters", "certs certs"))
        own.type(block("regions#start-the-voters", "umask"))
        for node, address in ("n1", "10.0.0.1"), ("n2", "10.1.0.1"), ("n3", "10.2.0.1"):
            host = self.host(node, address)
            self.configure(node, host, linked("regions#start-the-voters", "as in the installation guide"))
            host.type_and_edit(inline("regions#start-the-voters", "sudoedit"),
                               'sed -i /^cluster/d "$1"; ' + appending(block("regions#start-the-voters", "prefer-leader")))
            host.type(linked("regions#start-the-voters", "start each voter"))

        hub = self.host("r1", "10.2.0.21")
        own.type(filled(block("growing#a-replica-for-other-machines", "certs certs"), {"10.0.0.21": hub.address}))
        own.copy("certs/r1-client.* certs/client-ca.pem replica.token tokens", hub)
        hub.type_and_edit(block("growing#a-replica-for-other-machines", "systemctl"),
                          f'sed -i "/^from/d; s/10.0.0.21/{hub.address}/" "$1"; ' + appending(inline("regions#hubs", "from =")))
        for host in *self.nodes.values(), hub:
            wait_for(lambda host=host: own.succeeds(f"{CURL} https://{host.address}:7410/readyz"), host.name)
        self.assertIn("dark", own.type(section("regions#clients")))
        self.start_shop(hub.address)
        self.shop.works_at(hub)
        wait_for(lambda: json.loads(own.attempt("tidemark health --json")[1])["leader"] in ("n1", "n2"), "a preferred leader")
        self.finish()


if __name__ == "__main__":
    hosts.isolate("curl", "haproxy", "nginx", "openssl", "prometheus")
    unittest.main()
