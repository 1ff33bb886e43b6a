#!/usr/bin/env python3
"""A wrong node: the leader acknowledges a write as soon as it is in its own log, before it is committed."""
from right import Body, Node


class AcknowledgesEarly(Node):
    def write(self, request: Body) -> None:
        self.log.append((request["key"], request["value"]))
        self.reply(request, type="write_ok", commit_index=len(self.log))
        self.replicate()
        self.commit()


if __name__ == "__main__":
    AcknowledgesEarly().run()
