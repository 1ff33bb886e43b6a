#!/usr/bin/env python3
"""A wrong node: a follower waits for last_write_index, and after a second serves what it has."""
from right import Body, Node


class AnswersAnyway(Node):
    wait = 1.0

    def stop_waiting(self, read: Body, waited: float) -> None:
        self.serve(read, waited)


if __name__ == "__main__":
    AnswersAnyway().run()
