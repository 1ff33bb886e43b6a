#!/usr/bin/env python3
"""A wrong node: a follower serves every read at once, whatever its last_write_index is."""
from right import Body, Node


class IgnoresIndex(Node):
    def may_serve(self, _read: Body) -> bool:
        return True


if __name__ == "__main__":
    IgnoresIndex().run()
