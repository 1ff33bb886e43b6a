"use strict";
// Simulates many clients in virtual time, with the package's Router and Attempts. crowd.py describes the model.
//
//   node crowd.js FIRST_SEED COUNT [LOAD_PERCENT]

const { Attempts } = require("../js/lib/attempts.js");
const { Router } = require("../js/lib/router.js");
const { generator } = require("./generator.js");

const [TIMEOUT, MAX_BACKLOG, FAR] = [10_000, 5000, 60];
const [DISTURBED_AT, GRACE, MEASURED] = [8000, 90_000, 60_000];
const SILENT = { health: "silent", ms: Infinity };

class Events {
  now = 0;
  #heap = [];
  #count = 0;

  at(time, action) {
    const [heap, event] = [this.#heap, { time, order: this.#count++, action }];
    let i = heap.length;
    for (; i && heap[(i - 1) >> 1].time > time; i = (i - 1) >> 1) heap[i] = heap[(i - 1) >> 1];
    heap[i] = event;
  }

  runUntil(end) {
    const heap = this.#heap;
    const isBefore = (one, other) => one.time < other.time || (one.time === other.time && one.order < other.order);
    while (heap.length && heap[0].time < end) {
      const [first, last] = [heap[0], heap.pop()];
      let i = 0;
      for (let child; (child = 2 * i + 1) < heap.length; i = child) {
        if (child + 1 < heap.length && isBefore(heap[child + 1], heap[child])) ++child;
        if (!isBefore(heap[child], last)) break;
        heap[i] = heap[child];
      }
      if (heap.length) heap[i] = last;
      this.now = first.time;
      first.action();
    }
  }
}

class Node {
  state = "well"; // or "down", "hung", "unready"
  late = 0;
  #busyUntil = 0;

  constructor(region, cost) {
    Object.assign(this, { region, cost });
  }

  /** Returns the outcome of a request, and the delay until that outcome. */
  ask(client, share, now) {
    const way = (client.region === this.region ? 1 : FAR) + this.late;
    if (this.state === "hung") return ["broken", Infinity];
    if (this.state !== "well") return [this.state === "unready" ? "busy" : "broken", way];
    if (this.#busyUntil > now + MAX_BACKLOG) return ["busy", way];
    this.#busyUntil = Math.max(this.#busyUntil, now) + this.cost * share;
    return ["served", way + this.#busyUntil - now];
  }
}

class Client {
  #probing = new Set();

  constructor(world, region, isNearest, nodes) {
    Object.assign(this, { world, region, isNearest, nodes: [...nodes] });
    this.router = new Router(nodes.length, isNearest, world.random);
    this.gap = 1000 / (1 + 2 * world.random());
  }

  learn(node) {
    this.nodes[this.router.add(0)] = node;
  }

  tick = () => {
    const { events, random } = this.world;
    events.at(events.now + this.gap * (0.5 + random()), this.tick);
    this.#probe();
    if (this.router.isSettled) this.#read();
    else events.at(events.now + 2 * FAR, () => this.router.settle(events.now));
  };

  #probe() {
    const { events } = this.world;
    for (const at of this.router.due(events.now)) {
      if (this.#probing.has(at)) continue;
      this.#probing.add(at);
      const [outcome, ms] = this.nodes[at].ask(this, 0.01, events.now);
      const limit = this.router.silentAfterMs(events.now);
      const health = outcome === "served" ? "ready" : "unready";
      const answer = outcome === "broken" || ms > limit ? SILENT : { health, ms, cluster: "1", hasLeader: true };
      events.at(events.now + Math.min(ms, limit), () => {
        this.#probing.delete(at);
        this.router.probed(at, answer, events.now);
      });
    }
  }

  #read() {
    const { events, random } = this.world;
    const [began, home] = [events.now, this.router.home];
    const first = this.nodes[home].ask(this, 1, began);
    // A quick success needs no retry logic, so skip Attempts. This speeds up the simulation.
    if (first[0] === "served" && first[1] < TIMEOUT / 5) return this.world.record(began, first[1]);
    const plan = { kind: "read", deadline: began + TIMEOUT, patienceMs: TIMEOUT / 5, waitsMs: 0, hasFallback: false };
    const attempts = new Attempts(this.router, plan, random);
    let isOver = false;
    const send = (at, [outcome, ms]) => {
      const one = attempts.begin(at, events.now);
      if (ms === Infinity) return;
      events.at(events.now + ms, () => isOver || (attempts.ended(one, outcome, false, 500, events.now), go()));
    };
    const go = () => {
      if (isOver) return;
      const isDue = !attempts.isOver(events.now) && events.now >= attempts.nextAt;
      const at = isDue ? attempts.choose(events.now) : undefined;
      if (at !== undefined) send(at, this.nodes[at].ask(this, 1, events.now));
      isOver = attempts.isOver(events.now);
      if (!isOver) return events.at(Math.min(attempts.nextAt, plan.deadline), () => wake());
      if (attempts.verdict !== "served") attempts.abandon(true, events.now);
      this.world.record(began, attempts.verdict === "served" ? events.now - began : Infinity);
    };
    const wake = () => events.now >= Math.min(attempts.nextAt, plan.deadline) && go();
    send(home, first);
    go();
  }
}

class World {
  events = new Events();
  times = [];
  measuredFrom = Infinity;

  constructor(seed, load) {
    const random = this.random = generator(seed);
    const count = seed % 50 === 0 ? 50 : 2 + Math.floor(random() ** 3 * 9);
    const regions = count % 2 === 0 && random() < 0.4 ? 2 : 1;
    const each = count === 50 ? 20 : 20 + Math.floor(random() * 6);
    this.nodes = Array.from({ length: count }, (_, i) => new Node(i % regions, 0));
    this.crowd = Array.from({ length: count * each }, (_, i) => new Client(this, i % regions, true, this.nodes));
    const perMs = this.crowd.reduce((sum, client) => sum + 1 / client.gap, 0);
    for (const node of this.nodes) node.cost = load * count / perMs;
    // These two clients use the route "ordered". They read too rarely to add noticeable load.
    this.plain = [this.nodes, [...this.nodes].reverse()].map((nodes) => new Client(this, 0, false, nodes));
    for (const client of this.plain) client.gap = 2000;
    for (const client of [...this.crowd, ...this.plain]) this.events.at(random() * 5000, client.tick);
  }

  record(began, ms) {
    if (began >= this.measuredFrom && began < this.measuredFrom + MEASURED) this.times.push(ms);
  }

  /**
   * Schedules a random disturbance (a fault, or added nodes), and returns a description of it.
   * Also sets the time at which the measurement of reads starts.
   */
  disturb() {
    const { events, nodes, random } = this;
    const kind = ["hiccup", "hiccup", "down", "hung", "unready", "added"][Math.floor(random() * 6)];
    const ms = kind === "added" ? 50_000 : 2000 + random() * 18_000;
    const count = 1 + Math.floor(random() * nodes.length / (kind === "hiccup" ? 2 : 4));
    const [first, late] = [Math.floor(random() * nodes.length), 50 + random() ** 2 * 3000];
    for (let i = 0; i < count; ++i) {
      const node = nodes[(first + i) % nodes.length];
      if (kind === "added") {
        const added = new Node(node.region, node.cost);
        for (const client of this.crowd) events.at(DISTURBED_AT + random() * ms, () => client.learn(added));
      } else {
        events.at(DISTURBED_AT, () => Object.assign(node, kind === "hiccup" ? { late } : { state: kind }));
        events.at(DISTURBED_AT + ms, () => Object.assign(node, { late: 0, state: "well" }));
      }
    }
    this.measuredFrom = DISTURBED_AT + (kind === "added" ? 0 : ms) + GRACE;
    return `${kind} ${count} of ${nodes.length}`;
  }
}

function run(seed, load) {
  const world = new World(seed, load);
  const what = world.disturb();
  world.events.runUntil(world.measuredFrom + MEASURED + TIMEOUT + 1);
  const times = Float64Array.from(world.times).sort();
  const p90 = Math.min(times[Math.floor(times.length * 0.9)], TIMEOUT);
  return {
    seed, what, clients: world.crowd.length, p90: Math.round(p90), failed: times.filter((ms) => ms === Infinity).length,
    strayed: world.plain.filter((client) => client.router.home !== 0).length,
  };
}

const [first, count, percent = 70] = process.argv.slice(2).map(Number);
for (let seed = first; seed < first + count; ++seed) console.log(JSON.stringify(run(seed, percent / 100)));
