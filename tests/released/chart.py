"""Finds out what the Helm chart makes of the values of a release."""

import json
import re
import shutil
import sys
from pathlib import Path
from typing import Any

from offered import Facts

TOP = Path(__file__).absolute().parents[2]
sys.path.insert(0, str(TOP / "packaging/helm/testing"))
import helm  # ends the program if helm is not installed

# Kubernetes refuses an upgrade that changes one of these.
IMMUTABLE = {"StatefulSet": ("selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"),
             "Deployment": ("selector",), "Service": ("clusterIP",)}


def objects(release: str, folder: Path, reuse_values: bool = False, values_file: str = "values.yaml") -> Facts:
    """The immutable fields of each object, and the words of the release's `values_file` that it contains.

    With `reuse_values` the chart has only the release's defaults, as in `helm upgrade --reuse-values`."""
    chart = shutil.copytree(TOP / helm.CHART, folder / "chart")
    if reuse_values:
        shutil.copy(TOP / "testdata/released" / release / "default_values.yaml", chart / "values.yaml")
    values = TOP / "testdata/released" / release / values_file
    rendered = helm.helm("template", "tidemark", chart, "--namespace=tidemark", f"--values={values}")
    if rendered.returncode:
        raise RuntimeError(rendered.stderr)
    words = re.findall(r"own[-.][\w.-]+|--[\w=-]+|Always|(?<=: )\d\w+", values.read_text())
    return {name: ["exists", *(word for word in words if re.search(rf"(?<!\w){re.escape(word)}\b", json.dumps(one))),
                   *(f"{field}={json.dumps(one['spec'].get(field), sort_keys=True, separators=(',', ':'))}"
                     for field in IMMUTABLE.get(one["kind"], ()))]
            for name, one in helm.parse(rendered.stdout).items()}


def generated_secrets(installed: dict[str, Any]) -> dict[str, Any]:
    """The Secrets of an upgrade that finds these, or of an installation if there are none."""
    values = ("secretPrefix=,accessTokens.shop=write:shop/,"
              f"bootstrapUntil={helm.PAST_TIME if installed else helm.timestamp_in_hours(1)}")
    volume = {"PersistentVolumeClaim/data-tidemark-0": {"metadata": {"name": "data-tidemark-0"}}} if installed else {}
    with helm.api_server({"Namespace/default": {}, **volume, **installed}) as flags:
        rendered = helm.render(values, *flags, *(["--is-upgrade"] if installed else []))
    return {name: one for name, one in rendered.items() if one["kind"] == "Secret"}
