"""Relays on the loopback interface that make the links between nodes slow."""
import math
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[2] / "cluster"))
from loopback import Relay


class SlowLinks:
    """One relay in front of each port. All connections to a port share its bandwidth, packet by packet."""

    def __init__(self) -> None:
        self.relays: list[Relay] = []
        self.slow_down(0)

    def slow_down(self, round_trip_s: float, bytes_per_s: float = math.inf) -> None:
        """Applies to the relays that exist, and to later ones."""
        self._speed = round_trip_s, bytes_per_s
        for relay in self.relays:
            relay.connect_delay = round_trip_s  # the handshake of TCP
            relay.delay = relay.delay_back = round_trip_s / 2
            relay.bytes_per_s = bytes_per_s

    def relay(self, port: int) -> int:
        """Returns the port of a new relay to `port`."""
        self.relays.append(Relay(port))
        self.slow_down(*self._speed)
        return self.relays[-1].port

    def close(self) -> None:
        for relay in self.relays:
            relay.close()
