"""Relays on the loopback interface that make the links between nodes slow."""
import asyncio
import contextlib
import socket
import threading
import time

PACKET_BYTES = 8192


class SlowLinks:
    """One relay in front of each port. All connections to a port share its bandwidth, packet by packet."""

    def __init__(self) -> None:
        self.round_trip_s = 0.0
        self.bytes_per_s = float("inf")
        self._free_at: dict[int, float] = {}
        self._ends = asyncio.Event()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def relay(self, port: int) -> int:
        """Returns the port of a new relay to `port`."""
        listening = socket.create_server(("127.0.0.1", 0))
        # What the relay has not read yet has to wait at the sender, as on a real link.
        listening.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        server = asyncio.start_server(lambda reader, writer: self._connect(reader, writer, port), sock=listening)
        asyncio.run_coroutine_threadsafe(server, self._loop).result()
        return listening.getsockname()[1]

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._ends.set)
        self._thread.join()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._ends.wait())

    async def _connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, port: int) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            await asyncio.sleep(self.round_trip_s)  # the handshake of TCP
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(self._carry(reader, far_writer, port), self._carry(far_reader, writer, -port))

    async def _carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter, line: int) -> None:
        flying: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
        await asyncio.gather(self._depart(source, flying, line), self._arrive(flying, sink))

    async def _depart(self, source: asyncio.StreamReader, flying: asyncio.Queue, line: int) -> None:
        with contextlib.suppress(OSError):
            while packet := await source.read(PACKET_BYTES):
                # A timer that was late must not cost bandwidth.
                begins = max(self._free_at.get(line, 0.0), time.monotonic() - 0.005)
                sent_at = self._free_at[line] = begins + len(packet) / self.bytes_per_s
                await asyncio.sleep(sent_at - time.monotonic())
                flying.put_nowait((time.monotonic() + self.round_trip_s / 2, packet))
        flying.put_nowait((0.0, b""))

    @staticmethod
    async def _arrive(flying: asyncio.Queue, sink: asyncio.StreamWriter) -> None:
        with contextlib.closing(sink), contextlib.suppress(OSError):
            while True:
                due, packet = await flying.get()
                if not packet:
                    return
                await asyncio.sleep(due - time.monotonic())
                sink.write(packet)
                await sink.drain()
