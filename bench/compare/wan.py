"""Links between regions, on the loopback interface. All connections between two regions share one link."""
import asyncio
import contextlib
import dataclasses
import socket
import threading
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from stores import HOST

T = TypeVar("T")
PACKET_BYTES = 4096


@dataclasses.dataclass
class Wire:
    """One direction of a link. While it `is_stalled`, bytes wait, and no connection is closed."""

    delay_s: float
    bytes_per_s: float
    is_stalled: bool = False
    free_at: float = 0

    async def flows(self) -> None:
        while self.is_stalled:
            await asyncio.sleep(0.01)

    async def carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter, first: bytes = b"") -> None:
        now = asyncio.get_running_loop().time
        in_flight: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

        async def send(packet: bytes) -> None:
            with contextlib.suppress(OSError):
                while packet := packet or await source.read(PACKET_BYTES):
                    await self.flows()
                    # A timer that was late must not cost bandwidth.
                    sent_at = self.free_at = max(self.free_at, now() - 0.005) + len(packet) / self.bytes_per_s
                    await asyncio.sleep(sent_at - now())
                    in_flight.put_nowait((now() + self.delay_s, packet))
                    packet = b""
            in_flight.put_nowait((0, b""))

        sending = asyncio.create_task(send(first))
        try:
            with contextlib.suppress(OSError):
                while (item := await in_flight.get())[1]:
                    await asyncio.sleep(item[0] - now())
                    await self.flows()
                    sink.write(item[1])
                    await sink.drain()
            await self.flows()
        finally:
            sending.cancel()
            sink.close()


class Wan:
    def __init__(self, regions: str, round_trip_s: float, bytes_per_s: float) -> None:
        """Each letter is a region."""
        self.wires = {(one, other): Wire(round_trip_s / 2, bytes_per_s) if one != other else Wire(0, float("inf"))
                      for one in regions for other in regions}
        self._servers: list[asyncio.Server] = []
        self._connections: set[asyncio.Task[Any] | None] = set()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def stall(self, one: str, others: str, is_stalled: bool) -> None:
        for other in others:
            self.wires[one, other].is_stalled = self.wires[other, one].is_stalled = is_stalled

    def way(self, source: str | Callable[[bytes], str], region: str, port: int) -> int:
        """Returns the port at which `source` reaches this one. A function gives the source by its first packet."""
        async def connect(near_in: asyncio.StreamReader, near_out: asyncio.StreamWriter) -> None:
            self._connections.add(asyncio.current_task())
            with contextlib.closing(near_out), contextlib.suppress(OSError, LookupError, asyncio.CancelledError):
                first = b"" if isinstance(source, str) else await near_in.read(PACKET_BYTES)
                origin = source if isinstance(source, str) else source(first)
                there, back = self.wires[origin, region], self.wires[region, origin]
                await there.flows()
                far_in, far_out = await asyncio.open_connection(HOST, port, limit=PACKET_BYTES)
                await asyncio.gather(there.carry(near_in, far_out, first), back.carry(far_in, near_out))
            self._connections.discard(asyncio.current_task())

        # With this protocol, asyncio turns Nagle's algorithm off.
        listening = socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)
        # What the link has not taken yet has to wait at the sender.
        listening.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        listening.bind((HOST, 0))
        self._servers.append(self._run(asyncio.start_server(connect, sock=listening)))
        return listening.getsockname()[1]

    def close(self) -> None:
        async def end() -> None:
            for server in self._servers:
                server.close()
            while others := asyncio.all_tasks() - {asyncio.current_task()}:
                for task in others:
                    task.cancel()
                await asyncio.wait(others)

        self._run(end())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _run(self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()
