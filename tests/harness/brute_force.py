"""Makes tiny histories, and judges them by trying every order. Shares no code with `harness check`."""
import copy
import dataclasses
import itertools
import math
import random
from collections.abc import Iterator
from typing import Any

Operation = dict[str, Any]
History = list[Operation]
State = dict[str, tuple[int, float]]  # by key: the value, and the time from which it may expire


@dataclasses.dataclass(frozen=True)
class Shape:
    """The probabilities with which operations have each trait."""
    timeout: float = 0
    ttl: float = 0
    index_of_update: float = 1
    index_of_timeout: float = 0
    index_of_read: float = 1
    need: float = 1


def steps_of(op: Operation) -> list[list[Any]]:
    """Any operation as the steps of a txn. The value of a read that found nothing is None."""
    if op["f"] == "txn":
        return list(op["txn"])
    if op["f"] == "batch_read":
        return [["r", item["key"], item.get("value")] for item in op["items"]]
    return [["r" if op["f"].endswith("read") else "w", op["key"], op.get("value")]]


def may_be_stale(op: Operation) -> bool:
    return op["f"] in ("ryw_read", "batch_read")


def is_update(op: Operation) -> bool:
    return op["outcome"] != "failed" and any(step[0] == "w" for step in steps_of(op))


def apply(op: Operation, state: State) -> State | None:
    """Returns the state after the operation, or None if its reply is impossible."""
    state, answered = dict(state), op["outcome"] != "indeterminate"
    held = state[op["key"]][0] if op.get("key") in state else None
    if op["outcome"] == "failed":
        if op["f"] == "write":
            return state
        if op["f"] == "delete" or op.get("found_nothing"):
            return state if held is None else None
        return state if held != op["from"] and op.get("value", held) == held else None
    if (op["f"] == "cas" and held != op["from"]) or (op["f"] == "delete" and held is None):
        return None if answered else state
    for kind, key, value in steps_of(op):
        if kind == "r":
            if answered and value != (state[key][0] if key in state else None):
                return None
        elif value is None:
            del state[key]
        else:
            state[key] = value, op["invoked"] + op.get("ttl", math.inf)
    return state


class Store:
    """A correct store. Each operation has a session of its own, so only its `need` limits a stale read."""

    def __init__(self, rng: random.Random, shape: Shape, keys: str, first_session: int) -> None:
        self.rng, self.shape, self.keys = rng, shape, keys
        self.numbers = itertools.count(first_session)

    def chance(self, probability: float) -> bool:
        return self.rng.random() < probability

    def serve(self, now: int, log: list[State]) -> Operation:
        rng, shape = self.rng, self.shape
        for key in self.keys:
            if key in log[-1] and log[-1][key][1] <= now and self.chance(0.5):
                log.append({other: held for other, held in log[-1].items() if other != key})
        number, key = next(self.numbers), rng.choice(self.keys)
        kind = rng.choice(["write"] * 5 + ["ryw_read"] * 4 + ["read", "cas", "delete", "txn", "txn", "batch_read"])
        op: Operation = {"session": number, "f": kind, "outcome": "ok", "invoked": now - rng.choice([0, 1, 1, 15]),
                         "returned": now + rng.choice([0, 1, 1, 15])}
        index = rng.randint(max(0, len(log) - 3), len(log) - 1) if may_be_stale(op) else len(log) - 1
        values = {name: held[0] for name, held in log[index].items()}
        if kind == "batch_read":
            op["items"] = [{"key": name} | ({"value": values[name]} if name in values else {}) for name in self.keys]
        elif kind == "txn":
            op["txn"] = [["r", key, values.get(key)]] + [["w", name, number] for name in self.keys if self.chance(0.4)]
        else:
            op["key"] = key
        if kind.endswith("read"):
            op |= {"value": values[key]} if kind != "batch_read" and key in values else {}
            op |= {"need": rng.randint(max(0, index - 1), index)} if self.chance(shape.need) else {}
            return op | ({"index": index} if self.chance(shape.index_of_read) else {})
        if kind in ("write", "cas"):
            op["value"] = number
        if kind == "write" and self.chance(shape.ttl):
            op["ttl"] = rng.choice([5, 25])
        if kind == "cas":
            op["from"] = values.get(key, -1) if self.chance(0.6) else -1
        return self.update(op, values.get(key), log)

    def update(self, op: Operation, held: int | None, log: list[State]) -> Operation:
        after = apply(op, log[-1])
        if self.chance(self.shape.timeout):
            op["outcome"] = "indeterminate"
            op["invoked"] -= self.rng.choice([0, 30])
            del op["returned"]
            if self.chance(0.3):
                return op
            log.append(log[-1] if after is None else after)
            return op | ({"index": len(log) - 1} if self.chance(self.shape.index_of_timeout) else {})
        if op["f"] == "write" and held is not None and self.chance(0.1):
            op, after = op | {"if_index": 0}, None
        if after is None:
            op |= {"outcome": "failed", "observed": True}
            if op["f"] == "cas":
                del op["value"]
                op |= {} if self.chance(0.3) else {"found_nothing": True} if held is None else {"value": held}
        if is_update(op) or self.chance(0.5):  # an update that changed nothing need not have an entry
            log.append(log[-1] if after is None else after)
        return op | ({"index": len(log) - 1} if len(log) > 1 and self.chance(self.shape.index_of_update) else {})


def correct_histories(rng: random.Random, shape: Shape, other_shape: Shape) -> tuple[History, History]:
    """Returns operations on the keys x and y, and operations on the key z that went through the same log."""
    stores = Store(rng, shape, rng.choice(["x", "xy"]), 1), Store(rng, other_shape, "z", 100)
    histories: tuple[History, History] = [], []
    log: list[State] = [{}]
    turns = [0] * rng.randint(4, 7) + [1] * 3
    rng.shuffle(turns)
    for now, turn in enumerate(turns):
        histories[turn].append(stores[turn].serve(100 + 10 * now, log))
    return histories


def with_another_result(rng: random.Random, history: History) -> History:
    """Lets one read find nothing, or the value of any write to its key. The history may still be correct."""
    history = copy.deepcopy(history)
    reads = [op for op in history if op["f"].endswith("read")]
    if reads:
        read = rng.choice(reads)
        item = rng.choice(read["items"]) if "items" in read else read
        written = {step[2] for op in history if is_update(op) for step in steps_of(op) if step[:2] == ["w", item["key"]]}
        values = sorted(written - {None, item.pop("value", None)})
        if values and rng.random() < 0.8:
            item["value"] = rng.choice(values)
    return history


def is_correct(history: History) -> bool:
    """Whether some log explains all replies. It has any number of unused indexes beside those that replies name."""
    ops = [op for op in history if op["outcome"] != "failed" or op["f"] != "write"]
    everything, tried = frozenset(range(len(ops))), set()

    def moves(left: frozenset[int], state: State, index: int, now: float) -> Iterator[tuple[Any, ...]]:
        """`now` is the earliest time at which the log can have reached this state."""
        named = {ops[i]["index"] for i in left if is_update(ops[i]) and "index" in ops[i]}
        ends = min((ops[i].get("returned", math.inf) for i in left if not may_be_stale(ops[i])), default=math.inf)
        for i in left:
            op = ops[i]
            at = index + is_update(op)
            if op.get("index", at) != at or at < op.get("need", 0) or (at != index and "index" not in op and at in named):
                continue
            then = now if may_be_stale(op) else max(now, op["invoked"])
            if then <= (op["returned"] if may_be_stale(op) else ends) and (after := apply(op, state)) is not None:
                yield left - {i}, after, at, then
        if index + 1 not in named:
            if any(max(ops[i].get("index", 0), ops[i].get("need", 0)) > index for i in left):
                yield left, state, index + 1, now
            for key, (_, expiry) in state.items():
                if expiry != math.inf:
                    yield left, {other: held for other, held in state.items() if other != key}, index + 1, max(now, expiry)

    def search(left: frozenset[int], state: State, index: int, now: float) -> bool:
        if all(ops[i]["outcome"] == "indeterminate" and "index" not in ops[i] for i in left):
            return True
        place = left, frozenset(state.items()), index, now
        if place in tried or any(ops[i].get("index", index) < index for i in left):
            return False
        tried.add(place)
        return any(search(*move) for move in moves(left, state, index, now))

    return search(everything, {}, 0, 0)
