"""Today's Helm chart can upgrade what the chart of a release has installed."""

import json
import unittest

import chart
import offered
from samples import HERE, InFolder


class Chart(InFolder):
    release = "b30c5f9d"

    def expect_objects(self, listing="chart.txt", **options):
        released = offered.load(HERE / self.release / listing)
        self.assertGreater(len(released), 2)
        self.assertEqual(offered.dropped(released, chart.objects(self.release, self.folder, **options)), {})

    def test_the_values_of_the_release_give_the_same_objects(self):
        self.expect_objects()

    def test_they_need_none_of_todays_defaults(self):
        self.expect_objects(reuse_values=True)


class ChartOf06(Chart):
    release = "426d0031"

    def test_an_upgrade_keeps_the_generated_certificates_and_access_tokens(self):
        secrets = json.loads((HERE / self.release / "secrets.json").read_text())
        today = chart.generated_secrets(secrets)
        self.assertEqual(len(secrets), 4)
        for name, secret in secrets.items():
            self.assertEqual({key: today[name]["data"].get(key) for key in secret["data"]}, secret["data"], name)


class ChartOf07(Chart):
    release = "fbbc2ba5"

    def test_a_release_without_voters_has_the_same_objects(self):
        self.expect_objects("replicas_chart.txt", values_file="replicas_values.yaml", reuse_values=True)


class ChartOf08(ChartOf07):
    release = "316dc22c"


class ChartOf09(ChartOf07):
    release = "e8bb32c7"


if __name__ == "__main__":
    unittest.main()
