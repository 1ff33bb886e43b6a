/// <reference lib="esnext.disposable" />

export interface ClusterOptions {
  /** How many nodes: 3 by default. */
  nodes?: number;
  /** How many read replicas. If there are any, `endpoints` and `addresses` are theirs. */
  replicas?: number;
  /** How many lazy replicas to run. They serve old data on purpose, to expose code that loses its session token. */
  lazyReplicas?: number;
  /** Further arguments for `tidemark-node serve`. */
  flags?: readonly (string | number)[];
  /** The limit of each wait: 30,000 by default. */
  timeoutMs?: number;
}

export interface Node {
  /** n1, n2, … */
  readonly name: string;
  /** HOST:PORT for HTTP. */
  readonly endpoint: string;
  /** HOST:PORT for the line protocol. */
  readonly address: string;
  /** Ends the node with SIGKILL. It keeps its data and its ports. */
  kill(): Promise<void>;
  /** Starts a node that was killed, and resolves when it listens. */
  start(): Promise<void>;
  /** All that the node has logged, until the cluster is closed. */
  log(): string;
}

export interface Cluster {
  readonly nodes: Node[];
  /** r1, r2, … The lazy ones come last. */
  readonly replicas: Node[];
  /** For a `Client` of the package `tidemark`. If there are lazy replicas, it names no others. */
  readonly endpoints: string[];
  /** For `tidemark --connect`. */
  readonly addresses: string[];
  /** Waits until a node is the leader. */
  leader(): Promise<Node>;
  /** Waits until each node that was not killed serves reads. */
  waitUntilReady(): Promise<void>;
  /** Resolves when each node and replica that runs, lazy or not, shows all writes so far to any read. */
  catchUp(): Promise<void>;
  /** Lists the reads that got an outdated value at a lazy replica, since the start or the last `clear`. */
  report(options?: { clear?: boolean }): Promise<string>;
  /** The logs of all nodes. */
  log(): string;
  /** Kills the nodes and removes their data. That also happens when this process ends in any way. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts a cluster without keys on free loopback ports, and resolves when each node serves reads. */
export function startCluster(options?: ClusterOptions): Promise<Cluster>;

/** A node has exited, or the cluster was not ready in time. The message includes the nodes' logs. */
export class ClusterError extends Error {}

/** The path of `tidemark`. */
export const clientProgram: string;
/** The path of `tidemark-node`. */
export const nodeProgram: string;
