"""A host cannot reach the machine, and leaves nothing behind however its test ends."""

import os
import pathlib
import signal
import subprocess
import sys
import unittest

from loopback import wait_for
from rig import hosts


def boot_and_wait():
    host, other = hosts.Host("first", "10.0.0.1"), hosts.Host("second", "10.0.0.2")
    host.type("sudo touch /usr/only-on-a-host /etc/only-on-a-host")
    other.type("test ! -e /usr/only-on-a-host -a ! -e /etc/only-on-a-host")
    host.type("sudo test -w /proc/sys/vm/swappiness", status=1)
    capabilities = host.type("sudo setpriv --dump --dump")
    assert "chown" in capabilities and "sys_time" not in capabilities and "sys_module" not in capabilities, capabilities
    assert host.type("ip route show default") == ""
    services = host.type("sudo systemctl --plain --no-legend --type=service | cut -d' ' -f1")
    assert services == "systemd-journald.service\n", services
    other.power_off()
    unittest.TestCase().assertRaises(hosts.HostError, other.type, "true")
    print(os.environ["HOSTS_CGROUP"], flush=True)
    sys.stdin.read()
    sys.exit(1)


class Isolation(unittest.TestCase):
    def test_nothing_is_left_after_a_failure_or_a_signal(self):
        for ending in None, signal.SIGINT, signal.SIGTERM, signal.SIGKILL:
            with self.subTest(ending), subprocess.Popen([sys.executable, "-B", __file__, "boot"], text=True,
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE) as test:
                said = test.stdout.readline().strip()
                if said.startswith("SKIPPED"):
                    print(said)
                    return
                self.assertIn("tidemark-hosts-", said)
                cgroup = pathlib.Path(said)
                self.assertIn("populated 1", (cgroup / "cgroup.events").read_text())
                self.assertNotIn("/run/first-", pathlib.Path("/proc/mounts").read_text())
                for pattern in "usr/only-on-a-host", "etc/only-on-a-host", "run/first-*":
                    self.assertEqual(list(pathlib.Path("/").glob(pattern)), [])
                if ending:
                    test.send_signal(ending)
                else:
                    test.stdin.close()
                # The kernel removes a cgroup only if all its processes have ended.
                wait_for(lambda cgroup=cgroup: not cgroup.exists(), "the end of the hosts")


if __name__ == "__main__":
    if sys.argv[1:] == ["boot"]:
        hosts.isolate()
        boot_and_wait()
    unittest.main()
