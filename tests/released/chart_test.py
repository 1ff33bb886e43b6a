"""Today's Helm chart can upgrade what the chart of a release has installed."""

import json
import unittest

import chart
import offered
from samples import SAMPLES_FOLDER, InFolder, since


class Chart(InFolder):
    def expect_objects(self, release, listing="chart.txt", **options):
        released = offered.load(SAMPLES_FOLDER / release / listing)
        self.assertGreater(len(released), 2)
        self.assertEqual(offered.dropped(released, chart.objects(release, self.folder, **options)), {})

    @since("b30c5f9d")
    def test_the_values_of_the_release_give_the_same_objects(self, release):
        self.expect_objects(release)

    @since("b30c5f9d")
    def test_they_need_none_of_todays_defaults(self, release):
        self.expect_objects(release, reuse_values=True)

    def test_an_upgrade_keeps_the_generated_certificates_and_access_tokens(self):
        secrets = json.loads((SAMPLES_FOLDER / "426d0031/secrets.json").read_text())
        today = chart.generated_secrets(secrets)
        self.assertEqual(len(secrets), 4)
        for name, secret in secrets.items():
            self.assertEqual({key: today[name]["data"].get(key) for key in secret["data"]}, secret["data"], name)

    @since("fbbc2ba5")
    def test_a_release_without_voters_has_the_same_objects(self, release):
        self.expect_objects(release, "replicas_chart.txt", values_file="replicas_values.yaml", reuse_values=True)


if __name__ == "__main__":
    unittest.main()
