// Shows the metrics of all members and the verdict on their health, which come from the node that serves this page
// (cluster_view.h). A read replica serves only its own metrics. The table of replicas comes from /v1/replicas. Text
// from a node is inserted only as plain text, never as HTML.

/** @typedef {{name: string, labels: Record<string, string>, value: number}} Sample */
/** @typedef {{node: string, silent?: boolean, silent_ms: number, metrics: string, not_ready: string}} Member */
/** @typedef {{node: string, members: Member[], state?: string, verdict?: string, advice?: string[]}} Cluster */
/** @typedef {{reads_per_second: number, forwarded_per_second: number}} Rates */
/**
 * @typedef {Rates & {name: string, upstream: string, tier: number, prefix: string, state: string,
 *   lag: number | null, age_ms: number | null, reported_ms_ago: number}} Replica
 */
/** @typedef {{replicas: Replica[], unlisted: Rates & {replicas: number}, unanswered: string[]}} Fleet */

const POLL_INTERVAL_MS = 1000;
const STARTUP_POLLS = 4; // after this many polls, each member has answered or counts as silent
const KEEP_SILENT_REPLICA_MS = 120_000;
const REPLICA_FAILOVER_MS = 10_000; // time for a replica to find another upstream, and for its report to get here
const MAX_COLUMN_CHARS = 9; // a longer number gets a whole row of its card
// A proxy may serve several clusters under different paths of one origin, and each must get only its own token.
const TOKEN_STORAGE_KEY = `tidemark access token for ${location.pathname}`;
const RATE_WINDOW_S = 5;
const MAX_CURVE_POINTS = 61;
const NO_FIGURE = "–";

const READ_LABELS = { type: "read|ryw_read|scan|batch_read", outcome: "ok|key_missing" };
const WRITE_LABELS = { type: "write|cas|delete|txn", outcome: "ok" };
const ERROR_LABELS = { type: "(?!probe).*", outcome: "unavailable|indefinite" };
const SERVED_BY_TEXTS = {
  at_once: "itself, at once",
  proved: "itself, proved by the token",
  waited: "itself, after waiting",
  as_leader: "itself, as the leader",
  redirected: "the leader",
};

/** One node's metric samples at one time. Samples with the value zero are omitted. */
class Metrics {
  /** @param {string} text in Prometheus' format */
  constructor(text) {
    /** @type {Sample[]} */
    this.samples = [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name, labels = "", value]) => ({
      name,
      labels: Object.fromEntries(
        [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)]
          .map(([, label, escaped]) => [label, escaped.replace(/\\(.)/g, "$1")]),
      ),
      value: Number(value),
    }));
    this.uptimeSeconds = this.sum("uptime_seconds");
  }

  /** @param {string} name */
  samplesNamed(name) {
    return this.samples.filter((sample) => sample.name === `tidemark_${name}`);
  }

  /** @param {string} name @param {Record<string, string>} patterns that the labels must match */
  sum(name, patterns = {}) {
    const labelPatterns = Object.entries(patterns);
    const matches = (/** @type {Sample} */ { labels }) =>
      labelPatterns.every(([label, pattern]) => RegExp(`^(?:${pattern})$`).test(labels[label]));
    return sumOf(this.samplesNamed(name).filter(matches).map(({ value }) => value));
  }

  /** Returns a leader's sample about another member. @param {string} name @param {Member} peer */
  peerSample(name, peer) {
    return this.samplesNamed(name).find(({ labels }) => labels.peer === peer.node);
  }

  get role() {
    return this.samplesNamed("role")[0]?.labels.role ?? "";
  }
}

/** One node's recent metrics. Rates use that node's clock, so delayed responses do not distort them. */
class MetricsWindow {
  /** @type {Metrics[]} */
  snapshots = [];

  /** @param {Metrics} metrics */
  add(metrics) {
    if (metrics.uptimeSeconds < (this.latest?.uptimeSeconds ?? 0)) this.snapshots = []; // the node was restarted
    if (metrics.uptimeSeconds > (this.latest?.uptimeSeconds ?? 0)) this.snapshots.push(metrics);
    // The polls are a little over a second apart.
    this.snapshots = this.snapshots.filter(({ uptimeSeconds }) =>
      metrics.uptimeSeconds - uptimeSeconds <= RATE_WINDOW_S + 0.5);
  }

  get latest() {
    return this.snapshots.at(-1);
  }

  /** @param {(metrics: Metrics) => number} counter */
  increaseOf(counter) {
    return this.latest ? Math.max(0, counter(this.latest) - counter(this.snapshots[0])) : 0;
  }

  /** @param {Record<string, string>} patterns that the labels of the counted requests must match */
  requestRate(patterns) {
    const seconds = this.increaseOf((metrics) => metrics.uptimeSeconds);
    return seconds > 0 ? this.increaseOf((metrics) => metrics.sum("requests_total", patterns)) / seconds : 0;
  }

  /** @param {number} quantile of the session reads' wait times, from 0 to 1 */
  formatWaitQuantile(quantile) {
    const buckets = "session_read_wait_seconds_bucket";
    const countUpTo = (/** @type {string} */ le) =>
      this.increaseOf((metrics) => metrics.samplesNamed(buckets).find(({ labels }) => labels.le === le)?.value ?? 0);
    const bounds = this.latest?.samplesNamed(buckets).map(({ labels }) => labels.le) ?? [];
    const bound = bounds.find((le) => countUpTo(le) >= quantile * countUpTo("+Inf"));
    if (bound === "+Inf") return "over 1 s";
    return Number(bound) === 0 ? "0 ms" : `≤ ${formatNumber(Number(bound) * 1000)} ms`;
  }
}

/** @param {number[]} values */
const sumOf = (values) => values.reduce((sum, value) => sum + value, 0);
/** @param {number} value */
const formatNumber = (value) => value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 1 : 0 });

/** @param {number | null | undefined} value */
const formatFigure = (value) => (typeof value === "number" ? formatNumber(value) : NO_FIGURE);

/** @param {string} text */
const capitalized = (text) => text.replace(/^(it|its|the|there)\b/, (word) => word[0].toUpperCase() + word.slice(1));

/** @param {number} bytes */
function formatBytes(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${formatNumber(bytes / 1024 ** power)} ${["bytes", "KiB", "MiB", "GiB"][power]}`;
}

/** @param {number} ms */
function formatDuration(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${formatNumber(Math.floor(seconds / 3600))} h`;
}

/** Rounds up, because the age is an upper bound. @param {number} seconds */
function formatAge(seconds) {
  if (seconds >= 10) return `${formatNumber(Math.ceil(seconds))} s`;
  const tenths = Math.max(1, Math.ceil(10 * seconds));
  return `${formatNumber(tenths / 10)} s`;
}

/** @param {string} selector @param {ParentNode} root */
const findElement = (selector, root = document) => /** @type {HTMLElement} */ (root.querySelector(selector));

/**
 * Sets an element's text. Unchanged text is not rewritten, so that the user's selection survives.
 * @param {string} selector @param {string} text @param {ParentNode} root
 */
function setText(selector, text, root = document) {
  const element = findElement(selector, root);
  if (element.textContent !== text) element.textContent = text;
  element.hidden = text === "";
}

/** @type {Map<string, {recent: MetricsWindow, card: HTMLElement}>} */
let nodesByName = new Map();
/** @type {{reads: number, writes: number}[]} */
const rateHistory = [];
let pollCount = 0;
let accessToken = "";
/** @type {number | undefined} when the figures on the page arrived */
let drawnAt;
/** @type {Fleet} */
const NO_FLEET = {
  replicas: [], unlisted: { replicas: 0, reads_per_second: 0, forwarded_per_second: 0 }, unanswered: [],
};
let fleet = NO_FLEET;
let fleetReceivedAt = 0;
let fleetError = "";
let isFetchingFleet = false;

/** @param {Member} member @param {Metrics | undefined} leader */
function describeSilence(member, leader) {
  // If a member hangs with its connection open, only the leader can tell how long it has been silent.
  const secondsAtLeader = leader?.peerSample("peer_silence_seconds", member)?.value ?? 0;
  const silentMs = Math.max(member.silent_ms, 1000 * secondsAtLeader);
  return silentMs < 1000 ? "No answer" : `No answer for at least ${formatDuration(silentMs)}`;
}

/** @param {Member} member @param {Metrics | undefined} metrics @param {Metrics | undefined} leader */
function describeProblems(member, metrics, leader) {
  const problems = [];
  if (member.silent) problems.push(describeSilence(member, leader));
  else if (member.not_ready) problems.push(capitalized(member.not_ready));
  if (metrics?.sum("disk_full")) problems.push("Its disk is full");
  if (metrics?.sum("reload_failed")) problems.push("It cannot reload its certificates or access tokens: see its log");
  return problems.join(". ");
}

/**
 * @param {string} state @param {string} text
 * @param {string} warning about the replicas, which does not change the cluster's state
 */
function showVerdict(state, text, warning = "") {
  findElement("#verdict").dataset.state = state;
  findElement("#verdict").hidden = text === "";
  setText("#verdict span", text);
  setText("#verdict strong", warning);
}

/** Returns the counts of the replicas that are silent or stale, to be appended to the verdict. */
function fleetWarning() {
  return ["silent", "stale"].flatMap((state) => {
    const { length } = fleet.replicas.filter((replica) => replica.state === state);
    return length ? `; ${formatNumber(length)} read ${length === 1 ? "replica is" : "replicas are"} ${state}` : [];
  }).join("");
}

/** Shows whether this read replica is ready, as /readyz reports it. @param {Member} member @param {Metrics} metrics */
function drawReplica(member, metrics) {
  const upstream = metrics.samplesNamed("replica_upstream")[0]?.labels.upstream;
  const [age] = metrics.samplesNamed("replica_age_seconds");
  const noUpstreamText = "no upstream feeds this replica";
  if (member.not_ready) showVerdict("unavailable", `not ready: ${upstream ? member.not_ready : noUpstreamText}`);
  else if (upstream) showVerdict("healthy", `ready: fed by ${upstream}`);
  else showVerdict("degraded", `ready: ${noUpstreamText}`);
  setText("#age", age ? formatAge(age.value) : "unknown");
}

/** @param {HTMLElement} card @param {MetricsWindow} recent */
function drawReadShares(card, recent) {
  const isReplica = recent.latest?.role === "replica";
  const shares = Object.entries(isReplica ? { ...SERVED_BY_TEXTS, redirected: "its upstream" } : SERVED_BY_TEXTS)
    .map(([served, text]) => ({
      served,
      text,
      count: recent.increaseOf((metrics) => metrics.sum("session_reads_total", { served })),
    }));
  const sessionReads = sumOf(shares.map(({ count }) => count));
  const linearizableReads = recent.increaseOf((metrics) =>
    metrics.sum("requests_total", { ...READ_LABELS, type: "read" }));
  shares.push({
    served: "linearizable",
    text: isReplica ? "linearizably, confirmed or served upstream" : "itself, confirmed by a majority",
    count: linearizableReads,
  });
  findElement(".bar", card).replaceChildren();
  findElement(".shares", card).replaceChildren();
  for (const { served, text, count } of shares.filter((share) => share.count > 0)) {
    const part = findElement(".bar", card).appendChild(document.createElement("span"));
    const line = findElement(".shares", card).appendChild(document.createElement("li"));
    const percent = (100 * count) / (sessionReads + linearizableReads);
    part.style.flexGrow = String(count);
    line.textContent = `${percent < 1 ? "< 1" : Math.round(percent)} % ${text}`;
    for (const element of [part, line]) element.style.setProperty("--share", `var(--${served})`);
  }
  const idleText = sessionReads + linearizableReads > 0 ? "" : "No reads";
  // A replica records no wait times for the reads that it forwards.
  const timedReads = recent.increaseOf((metrics) => metrics.sum("session_read_wait_seconds_count"));
  setText(".wait", timedReads > 0
    ? `Wait: ${recent.formatWaitQuantile(0.5)} median, ${recent.formatWaitQuantile(0.99)} p99` : idleText, card);
}

/** @param {Metrics | undefined} metrics @param {Metrics | undefined} leader */
function roleOf(metrics, leader) {
  const isFormerLeader = metrics?.role === "leader" && metrics !== leader;
  return !metrics || isFormerLeader ? "unknown" : metrics.role;
}

/**
 * Returns the member's lag in entries, if it is known.
 * @param {Member} member @param {Metrics | undefined} metrics @param {Metrics | undefined} leader
 */
function lagOf(member, metrics, leader) {
  if (metrics?.samplesNamed("replica_upstream").length) {
    return metrics.sum("replica_has_copy") ? metrics.sum("replica_lag_entries") : undefined;
  }
  if (!leader) return undefined;
  // A new leader has no match index for a member that has not answered it yet, and so does not know its lag.
  if (leader !== metrics && !leader.peerSample("peer_match_index", member)) return undefined;
  return leader.peerSample("peer_lag_entries", member)?.value ?? 0;
}

/** @param {number | undefined} count */
function describeSubscribers(count) {
  if (!count) return "";
  return count === 1 ? "Feeds 1 read replica" : `Feeds ${formatNumber(count)} read replicas`;
}

/** @param {Member} member @param {{recent: MetricsWindow, card: HTMLElement}} node @param {Metrics} [leader] */
function drawNode(member, { recent, card }, leader) {
  const metrics = recent.latest;
  const role = roleOf(metrics, leader);
  setText(".name", member.node, card);
  setText(".role", role, card);
  findElement(".role", card).dataset.role = role;
  setText(".trouble", describeProblems(member, metrics, leader), card);
  setText(".term", formatFigure(metrics?.sum("term")), card);
  setText(".applied", formatFigure(metrics?.sum("applied_index")), card);
  setText(".loads", formatNumber(metrics?.sum("replica_loads_total") ?? 0), card);
  setText(".lag", formatFigure(lagOf(member, metrics, leader)), card);
  setText(".subscribers", describeSubscribers(metrics?.sum("subscribers")), card);
  const hasRates = recent.snapshots.length > 1;
  for (const [field, requests] of Object.entries({ reads: READ_LABELS, writes: WRITE_LABELS, errors: ERROR_LABELS })) {
    setText(`.${field}`, hasRates ? formatNumber(recent.requestRate(requests)) : NO_FIGURE, card);
  }
  for (const figure of card.querySelectorAll("dd")) {
    figure.classList.toggle("long", figure.textContent.length > MAX_COLUMN_CHARS);
  }
  drawReadShares(card, recent);
  if (!metrics) setText(".wait", "", card);
}

/** @param {Replica} replica */
function cellsOf(replica) {
  const { name, state, reads_per_second: reads } = replica;
  const upstream = replica.upstream || NO_FIGURE;
  const prefix = replica.prefix ? JSON.stringify(replica.prefix) : "all keys";
  if (state === "silent") {
    const silence = `silent for ${Math.round(replica.reported_ms_ago / 1000)} s`;
    return [name, silence, upstream, prefix, NO_FIGURE, NO_FIGURE, NO_FIGURE, NO_FIGURE];
  }
  const age = replica.age_ms === null ? "unknown" : `${formatNumber(replica.age_ms)} ms`;
  const forwardedPercent = Math.min(100, (100 * replica.forwarded_per_second) / reads);
  const forwarded = reads ? `${formatNumber(forwardedPercent)} %` : NO_FIGURE;
  return [name, state, upstream, prefix, formatFigure(replica.lag), age, formatNumber(reads), forwarded];
}

/** Says what the table of replicas lacks. @param {Replica[]} shown */
function describeMissingReplicas(shown) {
  const { unlisted, unanswered } = fleet;
  const sentences = [];
  if (fleetError) sentences.push(fleetError);
  else if (shown.length + unanswered.length === 0) sentences.push("No replica has sent a report.");
  if (unlisted.replicas) {
    const reads = formatNumber(unlisted.reads_per_second);
    sentences.push(`There are ${formatNumber(unlisted.replicas)} more, with ${reads} reads a second.`);
  }
  if (unanswered.length > 0) sentences.push(`No reports have come from ${unanswered.join(", ")}.`);
  return sentences.join(" ");
}

/** @param {boolean} hasSubscribers whether any of the shown members has subscribers */
function drawFleet(hasSubscribers) {
  const replicas = replicasBelow();
  const topTier = Math.min(...replicas.map(({ tier }) => tier));
  const headings = document.querySelectorAll("#replicas th");
  const table = /** @type {HTMLTableSectionElement} */ (findElement("#replicas tbody"));
  while (table.rows.length > replicas.length) table.deleteRow(-1);
  for (const [i, replica] of replicas.entries()) {
    const row = table.rows[i] ?? table.insertRow();
    for (const [column, text] of cellsOf(replica).entries()) {
      const cell = row.cells[column] ?? row.insertCell();
      cell.dataset.heading = headings[column].textContent;
      if (cell.textContent !== text) cell.textContent = cell.title = text;
    }
    row.dataset.state = replica.state;
    row.cells[0].style.paddingLeft = `${Math.min(replica.tier - topTier, 8)}rem`;
  }
  setText("#missing", describeMissingReplicas(replicas));
  findElement("#replicas").hidden = replicas.length === 0;
  findElement("#fleet").hidden = !hasSubscribers && replicas.length === 0 && !fleetError;
}

/** Returns the replicas in the fleet, except the replica that serves this page, which lists itself too. */
function replicasBelow() {
  const isReplica = (/** @type {string} */ name) => nodesByName.get(name)?.recent.latest?.role === "replica";
  return fleet.replicas.filter(({ name, tier }) => tier > 1 || !isReplica(name));
}

/** @param {MetricsWindow[]} windows the metrics of the members that respond */
function drawTotals(windows) {
  // Subtract forwarded reads, because the upstream node counts them too.
  const replicaReadRates = [...replicasBelow().filter(({ state }) => state !== "silent"), fleet.unlisted]
    .map((rates) => Math.max(0, rates.reads_per_second - rates.forwarded_per_second));
  // A rate needs two samples. Wait until every node has them, or the curve would start falsely low.
  const measuredCount = windows.filter(({ snapshots }) => snapshots.length > 1).length;
  const isComplete = measuredCount === windows.length && (fleet !== NO_FLEET || fleetError !== "");
  const isMeasured = isComplete || (measuredCount > 0 && pollCount > STARTUP_POLLS);
  if (isMeasured) {
    rateHistory.push({
      reads: sumOf([...windows.map((recent) => recent.requestRate(READ_LABELS)), ...replicaReadRates]),
      writes: sumOf(windows.map((recent) => recent.requestRate(WRITE_LABELS))),
    });
  }
  if (rateHistory.length > MAX_CURVE_POINTS) rateHistory.shift();
  for (const kind of /** @type {const} */ (["reads", "writes"])) {
    const values = rateHistory.map((rate) => rate[kind]);
    const maxRate = Math.max(1, ...values);
    setText(`#${kind}`, isMeasured ? formatNumber(values[values.length - 1]) : NO_FIGURE);
    const points = values.map((value, i) =>
      `${(60 * i) / Math.max(1, values.length - 1)},${20 - (20 * value) / maxRate}`);
    findElement(`#${kind}-line`).setAttribute("points", points.join(" "));
  }
  setText("#prevented",
    formatNumber(sumOf(windows.map((recent) => recent.latest?.sum("stale_reads_prevented_total") ?? 0))));
}

/**
 * Returns whether the member counts as ready although its card shows an election. A member takes its metrics a moment
 * after it has checked itself, and an election can begin in between.
 * @param {Member} member @param {Metrics | undefined} leader
 */
function isCheckOutdated(member, leader) {
  const countsAsReady = !member.silent && !member.not_ready;
  return countsAsReady && /candidate|unknown/.test(roleOf(nodesByName.get(member.node)?.recent.latest, leader));
}

/** @param {Cluster} cluster */
function drawCluster({ node: self, members, state = "", verdict = "", advice = [] }) {
  pollCount += 1;
  const previousNodes = nodesByName;
  nodesByName = new Map();
  const shown = members.map((member) => {
    const template = /** @type {HTMLTemplateElement} */ (findElement("#node"));
    const node = previousNodes.get(member.node) ??
      { recent: new MetricsWindow(), card: findElement("article", document.importNode(template.content, true)) };
    if (member.metrics) node.recent.add(new Metrics(member.metrics));
    else node.recent = new MetricsWindow();
    nodesByName.set(member.node, node);
    return { member, node };
  });
  const latest = shown.flatMap(({ node }) => node.recent.latest ?? []);
  // A former leader may not know yet that the others have gone on to a later term.
  const term = Math.max(...latest.map((metrics) => metrics.sum("term")));
  const leader = latest.find((metrics) => metrics.role === "leader" && metrics.sum("term") === term);
  for (const { member, node } of shown) drawNode(member, node, leader);
  if (JSON.stringify([...previousNodes.keys()]) !== JSON.stringify([...nodesByName.keys()])) {
    findElement("#nodes").replaceChildren(...shown.map(({ node }) => node.card));
  }
  drawTotals(shown.filter(({ member }) => !member.silent).map(({ node }) => node.recent));
  drawFleet(latest.some((metrics) => metrics.sum("subscribers") > 0));
  const ownMetrics = nodesByName.get(self)?.recent.latest;
  findElement("main").classList.toggle("replica", ownMetrics?.role === "replica");
  if (ownMetrics?.role === "replica") drawReplica(members[0], ownMetrics);
  else if (members.some((member) => isCheckOutdated(member, leader))) showVerdict("", "");
  else showVerdict(state, verdict, fleetWarning());
  setText("#advice", advice.join("\n"));
  const { cluster_id: cluster = "", version = "" } = ownMetrics?.samplesNamed("info")[0]?.labels ?? {};
  setText("#about", `${cluster ? `cluster ${cluster}` : "no cluster"}, seen from ${self}, release ${version}`);
  setText("#keys", formatNumber((leader ?? ownMetrics)?.sum("keys") ?? 0));
  setText("#bytes", formatBytes((leader ?? ownMetrics)?.sum("state_bytes") ?? 0));
}

/**
 * Returns the storage that ends with this tab, unless the browser blocks it, as it does where cookies are forbidden.
 */
function tabStorage() {
  try {
    return sessionStorage;
  } catch {
    return undefined;
  }
}

/** Resolves when the user has entered an access token. */
async function askForToken() {
  const input = /** @type {HTMLInputElement} */ (findElement("#token"));
  findElement("main").hidden = true;
  findElement("#login").hidden = false;
  input.focus();
  await new Promise((resolve) => findElement("#login").addEventListener("submit", resolve, { once: true }));
  // Replace everything but printable ASCII, so that the token is valid in an HTTP header.
  accessToken = input.value.trim().replace(/[^!-~]/g, "?") || "?";
  input.value = "";
  findElement("#login").hidden = true;
}

/** @param {string} path */
const fetchWithToken = (path) => fetch(path, {
  headers: accessToken ? { Authorization: `Bearer ${accessToken}` } : {},
  signal: AbortSignal.timeout(5 * POLL_INTERVAL_MS),
});

/** The node has answered with an error. The message is its reason. */
class NodeError extends Error {}

/**
 * Returns the node's reason for an error. A proxy in front of the node gives only a status.
 * @param {Response} response
 */
async function errorOf(response) {
  const isFromNode = response.headers.get("Content-Type") === "application/problem+json";
  return isFromNode ? new NodeError((await response.json()).detail) : Error(`status ${response.status}`);
}

/**
 * Returns the replicas of the previous list whose reports came through a member that no longer answers.
 * @param {string[]} unanswered
 */
function replicasCutOff(unanswered) {
  let member = "";
  return fleet.replicas.flatMap((replica) => {
    if (replica.tier === 1) member = replica.upstream; // each replica is followed by those below it
    const reportAgeMs = replica.reported_ms_ago + performance.now() - fleetReceivedAt;
    if (!unanswered.includes(member) || reportAgeMs >= KEEP_SILENT_REPLICA_MS) return [];
    const state = reportAgeMs < REPLICA_FAILOVER_MS ? replica.state : "silent";
    return [{ ...replica, state, reported_ms_ago: reportAgeMs }];
  });
}

/**
 * Returns the reported replicas, and those that are cut off. A replica that is among both keeps its newer report,
 * because an upstream that it has left still has an old one.
 * @param {Fleet} reported
 */
function mergeWithCutOff({ replicas, unanswered }) {
  const listedAges = new Map(replicas.map(({ name, reported_ms_ago }) => [name, reported_ms_ago]));
  const cutOff = replicasCutOff(unanswered)
    .filter(({ name, reported_ms_ago }) => reported_ms_ago < (listedAges.get(name) ?? Infinity));
  const cutOffNames = new Set(cutOff.map(({ name }) => name));
  return [...replicas.filter(({ name }) => !cutOffNames.has(name)), ...cutOff];
}

/** Fetches the list of read replicas. The page does not await this, because a silent member delays it. */
async function refreshFleet() {
  if (isFetchingFleet) return;
  isFetchingFleet = true;
  try {
    const response = await fetchWithToken("v1/replicas");
    if (response.status === 403) throw Error("this access token may not read all keys");
    if (!response.ok) throw await errorOf(response);
    const reported = await response.json();
    fleet = { ...reported, replicas: mergeWithCutOff(reported) };
    fleetReceivedAt = performance.now();
    fleetError = "";
  } catch (error) {
    fleet = NO_FLEET;
    fleetError = `The replicas are not shown or counted: ${error instanceof Error ? error.message : error}.`;
  }
  isFetchingFleet = false;
}

/** Fetches and draws the metrics. Returns the milliseconds to wait before the next call. */
async function refresh() {
  const response = await fetchWithToken("live.json");
  // A node answers a token that is too long with 431, and nginx with 400.
  const tokenRefusals = accessToken ? [400, 401, 403, 431] : [401, 403];
  if (tokenRefusals.includes(response.status)) {
    setText("#problem", accessToken ? "The node does not accept this access token." : "");
    tabStorage()?.removeItem(TOKEN_STORAGE_KEY);
    await askForToken();
    return 0;
  }
  if (!response.ok) throw await errorOf(response);
  if (accessToken) tabStorage()?.setItem(TOKEN_STORAGE_KEY, accessToken);
  /** @type {Cluster} */
  const cluster = await response.json();
  refreshFleet();
  // The first responses only trigger the collection of the other members' answers. Old figures stay grey until then.
  const isPending = cluster.verdict === "";
  if (isPending && findElement("main").classList.contains("old")) return POLL_INTERVAL_MS / 3;
  drawCluster(cluster);
  drawnAt = Date.now();
  setText("#problem", "");
  findElement("main").hidden = false;
  findElement("main").classList.remove("old");
  return isPending || pollCount === 1 ? POLL_INTERVAL_MS / 3 : POLL_INTERVAL_MS;
}

/** Greys the figures, and removes the verdict, until there are new ones. */
function markAsOld() {
  showVerdict("", "");
  setText("#advice", "");
  findElement("main").classList.add("old");
  // The curves have no way to show a gap.
  rateHistory.length = pollCount = 0;
}

async function pollForever() {
  findElement("#login").addEventListener("submit", (event) => event.preventDefault());
  accessToken = tabStorage()?.getItem(TOKEN_STORAGE_KEY) ?? "";
  for (;;) {
    let pauseMs = POLL_INTERVAL_MS;
    try {
      if (document.hidden) markAsOld();
      else pauseMs = await refresh();
    } catch (error) {
      const age = drawnAt === undefined ? "" : ` The figures below are ${formatDuration(Date.now() - drawnAt)} old.`;
      const problem = error instanceof NodeError ? "answers with an error" : "does not answer";
      setText("#problem",
        `This node ${problem} (${error instanceof Error ? error.message : error}).${age} The page keeps trying.`);
      markAsOld();
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

pollForever();
