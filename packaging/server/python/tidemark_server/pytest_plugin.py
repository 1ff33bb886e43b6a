"""The fixture `tidemark_cluster`. pytest finds this module by its entry point."""

from collections.abc import Iterator

import pytest  # type: ignore[import]

from ._cluster import Cluster, ClusterError


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "tidemark_cluster(nodes=3, flags=(), timeout=30, replicas=0, lazy_replicas=0): options of that fixture")


def _clusters_of(item: pytest.Item) -> list[Cluster]:
    return [fixture for fixture in getattr(item, "funcargs", {}).values() if issubclass(type(fixture), Cluster)]


@pytest.hookimpl(trylast=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """A fixture of the application's own ignores the marker, and a lost token would go unnoticed."""
    marker = item.get_closest_marker("tidemark_cluster")
    requested = marker.kwargs.get("lazy_replicas", 0) if marker else 0
    if (clusters := _clusters_of(item)) and all(len(cluster._lazy_replicas) < requested for cluster in clusters):
        pytest.fail(f"the test is marked lazy_replicas={requested}, but its cluster comes from a fixture that ignores the "
                    f"marker: pass lazy_replicas={requested} to Cluster() there", pytrace=False)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Adds the outdated reads to the output of a failed test, also for a cluster that tests share."""
    yield
    for cluster in _clusters_of(item):
        item.add_report_section("call", "Tidemark reads", cluster.report(clear=True))


@pytest.fixture
def tidemark_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Tidemark cluster for this test. Give its `endpoints` to a client."""
    marker = request.node.get_closest_marker("tidemark_cluster")
    try:
        cluster = Cluster(*marker.args, **marker.kwargs) if marker else Cluster()
    except ClusterError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with cluster:
        yield cluster
        # pytest shows this if the test has failed.
        request.node.add_report_section("teardown", "Tidemark log", cluster.log())
