"""Tidemark's programs, and clusters of them for an application's tests. docs/app-tests.md is the manual."""

from ._cluster import Cluster, ClusterError, Node
from ._programs import CLIENT_PROGRAM, NODE_PROGRAM

__all__ = ["CLIENT_PROGRAM", "NODE_PROGRAM", "Cluster", "ClusterError", "Node"]
