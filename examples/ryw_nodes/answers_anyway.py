#!/usr/bin/env python3
"""A wrong node: a follower waits briefly for last_write_index, and then serves what it has."""
from right import HEARTBEAT, Body, Node


class AnswersAnyway(Node):
    # A follower may hear of a commit only with the next heartbeat. So the bug shows even if no partition cuts one off.
    wait = HEARTBEAT / 5

    def stop_waiting(self, read: Body, waited: float) -> None:
        self.serve(read, waited)


if __name__ == "__main__":
    AnswersAnyway().run()
