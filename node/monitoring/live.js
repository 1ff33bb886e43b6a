// Shows the metrics of all members and the verdict on their health, which come from the node that serves this page
// (cluster_view.h). A read replica serves only its own metrics. The table of replicas comes from /v1/replicas. Text
// from a node is inserted only as plain text, never as HTML.

/** @typedef {{name: string, labels: Record<string, string>, value: number}} Sample */
/** @typedef {{node: string, silent?: boolean, silent_ms: number, metrics: string, not_ready: string}} Member */
/** @typedef {{node: string, members: Member[], state?: string, verdict?: string, advice?: string[]}} Cluster */
/** @typedef {{reads_per_second: number, forwarded_per_second: number}} Rates */
/**
 * @typedef {Rates & {name: string, upstream: string, tier: number, prefix: string, state: string, lag: number,
 *   age_ms: number | null, reported_ms_ago: number}} Replica
 */
/** @typedef {{replicas: Replica[], unlisted: Rates & {replicas: number}, unanswered: string[]}} Fleet */

const POLL_MS = 1000;
const STARTUP_POLLS = 4; // after this many polls, each member has answered or counts as silent
const LISTED_MS = 120_000; // how long a silent replica stays in the list
// A proxy may serve several clusters under different paths of one origin, and each must get only its own token.
const TOKEN_ITEM = `tidemark access token for ${location.pathname}`;
const WINDOW_S = 5;
const POINTS = 61;

const READS = { type: "read|ryw_read|scan|batch_read", outcome: "ok|key_missing" };
const WRITES = { type: "write|cas|delete|txn", outcome: "ok" };
const ERRORS = { type: "(?!probe).*", outcome: "unavailable|indefinite" };
const SERVED = {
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
        [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, label, escaped]) => [label, escaped.replace(/\\(.)/g, "$1")]),
      ),
      value: Number(value),
    }));
    this.time = this.sum("uptime_seconds");
  }

  /** @param {string} name */
  all(name) {
    return this.samples.filter((sample) => sample.name === `tidemark_${name}`);
  }

  /**
   * @param {string} name
   * @param {Record<string, string>} patterns that the labels must match
   */
  sum(name, patterns = {}) {
    const wanted = Object.entries(patterns);
    const fits = (/** @type {Sample} */ { labels }) => wanted.every(([label, one]) => RegExp(`^(?:${one})$`).test(labels[label]));
    return total(this.all(name).filter(fits).map(({ value }) => value));
  }

  get role() {
    return this.all("role")[0]?.labels.role ?? "";
  }
}

/** One node's recent metrics. Rates use that node's clock, so delayed responses do not distort them. */
class Recent {
  /** @type {Metrics[]} */
  seen = [];

  /** @param {Metrics} metrics */
  add(metrics) {
    if (metrics.time < (this.last?.time ?? 0)) this.seen = []; // the node was restarted
    if (metrics.time > (this.last?.time ?? 0)) this.seen.push(metrics);
    // The polls are a little over a second apart.
    this.seen = this.seen.filter(({ time }) => metrics.time - time <= WINDOW_S + 0.5);
  }

  get last() {
    return this.seen.at(-1);
  }

  /** @param {(metrics: Metrics) => number} counter */
  rise(counter) {
    return this.last ? Math.max(0, counter(this.last) - counter(this.seen[0])) : 0;
  }

  /** @param {Record<string, string>} patterns that the labels of the counted requests must match */
  rate(patterns) {
    const seconds = this.rise((metrics) => metrics.time);
    return seconds > 0 ? this.rise((metrics) => metrics.sum("requests_total", patterns)) / seconds : 0;
  }

  /** @param {number} share the quantile of the session reads' wait times, from 0 to 1 */
  wait(share) {
    const buckets = "session_read_wait_seconds_bucket";
    const within = (/** @type {string} */ le) => this.rise((one) => one.all(buckets).find(({ labels }) => labels.le === le)?.value ?? 0);
    const bounds = this.last?.all(buckets).map(({ labels }) => labels.le) ?? [];
    const bound = bounds.find((le) => within(le) >= share * within("+Inf"));
    if (bound === "+Inf") return "over 1 s";
    return Number(bound) === 0 ? "0 ms" : `≤ ${number(Number(bound) * 1000)} ms`;
  }
}

/** @param {number[]} values */
const total = (values) => values.reduce((sum, value) => sum + value, 0);
/** @param {number} value */
const number = (value) => value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 1 : 0 });

/** @param {string} text */
const capitalized = (text) => text.replace(/^(it|its|the|there)\b/, (word) => word[0].toUpperCase() + word.slice(1));

/** @param {number} bytes */
function size(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${number(bytes / 1024 ** power)} ${["bytes", "KiB", "MiB", "GiB"][power]}`;
}

/** @param {number} ms */
function duration(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${number(Math.floor(seconds / 3600))} h`;
}

/**
 * @param {string} selector
 * @param {ParentNode} within
 */
const find = (selector, within = document) => /** @type {HTMLElement} */ (within.querySelector(selector));

/**
 * Sets an element's text. Unchanged text is not rewritten, so that the user's selection survives.
 * @param {string} selector
 * @param {string} text
 * @param {ParentNode} within
 */
function say(selector, text, within = document) {
  const element = find(selector, within);
  if (element.textContent !== text) element.textContent = text;
  element.hidden = text === "";
}

/** @type {Map<string, {recent: Recent, card: HTMLElement}>} */
let nodes = new Map();
/** @type {{reads: number, writes: number}[]} */
const rates = [];
let polls = 0;
let token = "";
/** @type {number | undefined} when the figures on the page arrived */
let drawnAt;
/** @type {Fleet} */
const NO_FLEET = { replicas: [], unlisted: { replicas: 0, reads_per_second: 0, forwarded_per_second: 0 }, unanswered: [] };
let fleet = NO_FLEET;
let fleetAt = 0;
let whyNoFleet = "";
let awaitsFleet = false;

/**
 * @param {Member} member
 * @param {Metrics | undefined} metrics
 */
function troubleOf(member, metrics) {
  const silence = member.silent_ms < 1000 ? "No answer" : `No answer for at least ${duration(member.silent_ms)}`;
  return [
    member.silent ? silence : capitalized(member.not_ready),
    metrics?.sum("disk_full") && "Its disk is full",
    metrics?.sum("reload_failed") && "It cannot reload its certificates or access tokens: see its log",
  ].filter(Boolean).join(". ");
}

/**
 * @param {string} state
 * @param {string} text
 * @param {string} warning about the replicas, which does not change the cluster's state
 */
function sayVerdict(state, text, warning = "") {
  find("#verdict").dataset.state = state;
  find("#verdict").hidden = text === "";
  say("#verdict span", text);
  say("#verdict strong", warning);
}

/** Returns the counts of the replicas that are silent or stale, to be appended to the verdict. */
function fleetWarning() {
  return ["silent", "stale"].flatMap((trouble) => {
    const { length } = fleet.replicas.filter((replica) => replica.state === trouble);
    return length ? `; ${number(length)} read ${length === 1 ? "replica is" : "replicas are"} ${trouble}` : [];
  }).join("");
}

/**
 * Shows whether this read replica is ready, as /readyz reports it.
 * @param {Member} member
 * @param {Metrics} metrics
 */
function drawReplica(member, metrics) {
  const upstream = metrics.all("replica_upstream")[0]?.labels.upstream;
  const [age] = metrics.all("replica_age_seconds");
  const state = member.not_ready ? "unavailable" : upstream ? "healthy" : "degraded";
  sayVerdict(state, `${member.not_ready ? "not ready" : "ready"}: ${upstream ? `fed by ${upstream}` : "no upstream feeds this replica"}`);
  // The age is an upper bound, so round it up.
  say("#age", age ? `${number(age.value < 10 ? Math.max(1, Math.ceil(10 * age.value)) / 10 : Math.ceil(age.value))} s` : "unknown");
}

/**
 * @param {HTMLElement} card
 * @param {Recent} recent
 */
function drawShares(card, recent) {
  const isReplica = recent.last?.role === "replica";
  const shares = Object.entries(isReplica ? { ...SERVED, redirected: "its upstream" } : SERVED).map(([served, text]) => ({
    served,
    text,
    count: recent.rise((metrics) => metrics.sum("session_reads_total", { served })),
  }));
  const inSession = total(shares.map(({ count }) => count));
  const linearizable = recent.rise((metrics) => metrics.sum("requests_total", { ...READS, type: "read" }));
  shares.push({ served: "linearizable", text: isReplica ? "linearizably, confirmed or served upstream" : "itself, confirmed by a majority", count: linearizable });
  find(".bar", card).replaceChildren();
  find(".shares", card).replaceChildren();
  for (const { served, text, count } of shares.filter((share) => share.count > 0)) {
    const part = find(".bar", card).appendChild(document.createElement("span"));
    const line = find(".shares", card).appendChild(document.createElement("li"));
    const percent = (100 * count) / (inSession + linearizable);
    part.style.flexGrow = String(count);
    line.textContent = `${percent < 1 ? "< 1" : Math.round(percent)} % ${text}`;
    for (const element of [part, line]) element.style.setProperty("--share", `var(--${served})`);
  }
  const idle = inSession + linearizable > 0 ? "" : "No reads";
  // A replica records no wait times for the reads that it forwards.
  const timed = recent.rise((metrics) => metrics.sum("session_read_wait_seconds_count"));
  say(".wait", timed > 0 ? `Wait: ${recent.wait(0.5)} median, ${recent.wait(0.99)} p99` : idle, card);
}

/**
 * @param {Member} member
 * @param {{recent: Recent, card: HTMLElement}} node
 * @param {Metrics | undefined} leader
 */
function drawNode(member, { recent, card }, leader) {
  const metrics = recent.last;
  const ofPeer = (/** @type {string} */ name) => leader?.all(name).find(({ labels }) => labels.peer === member.node);
  // A new leader has no match index for a member that has not answered it yet, and so does not know its lag.
  const isKnown = leader && (leader === metrics || ofPeer("peer_match_index"));
  const role = !metrics || (metrics.role === "leader" && metrics !== leader) ? "unknown" : metrics.role;
  say(".name", member.node, card);
  say(".role", role, card);
  find(".role", card).dataset.role = role;
  // If a member hangs with its connection open, only the leader can tell how long it has been silent.
  const silenceAtLeader = member.silent ? 1000 * (ofPeer("peer_silence_seconds")?.value ?? 0) : 0;
  say(".trouble", troubleOf({ ...member, silent_ms: Math.max(member.silent_ms, silenceAtLeader) }, metrics), card);
  say(".term", metrics ? number(metrics.sum("term")) : "–", card);
  say(".applied", metrics ? number(metrics.sum("applied_index")) : "–", card);
  say(".loads", number(metrics?.sum("replica_loads_total") ?? 0), card);
  if (metrics?.all("replica_upstream").length) say(".lag", number(metrics.sum("replica_lag_entries")), card);
  else say(".lag", isKnown ? number(ofPeer("peer_lag_entries")?.value ?? 0) : "–", card);
  const subscribers = metrics?.sum("subscribers") ?? 0;
  say(".subscribers", subscribers ? `Feeds ${number(subscribers)} read replica${subscribers === 1 ? "" : "s"}` : "", card);
  for (const [field, requests] of Object.entries({ reads: READS, writes: WRITES, errors: ERRORS })) {
    say(`.${field}`, recent.seen.length > 1 ? number(recent.rate(requests)) : "–", card);
  }
  drawShares(card, recent);
  if (!metrics) say(".wait", "", card);
}

/** @param {Replica} replica */
function cellsOf({ name, state, upstream, prefix, lag, age_ms, reads_per_second: reads, forwarded_per_second, reported_ms_ago }) {
  const place = [upstream || "–", prefix ? JSON.stringify(prefix) : "all keys"];
  if (state === "silent") return [name, `silent for ${Math.round(reported_ms_ago / 1000)} s`, ...place, "–", "–", "–", "–"];
  const forwarded = reads ? `${number(Math.min(100, (100 * forwarded_per_second) / reads))} %` : "–";
  return [name, state, ...place, number(lag), age_ms === null ? "unknown" : `${number(age_ms)} ms`, number(reads), forwarded];
}

/** @param {boolean} isFeeding whether any of the shown members has subscribers */
function drawFleet(isFeeding) {
  const { replicas, unlisted, unanswered } = fleet;
  const table = /** @type {HTMLTableSectionElement} */ (find("#replicas tbody"));
  while (table.rows.length > replicas.length) table.deleteRow(-1);
  for (const [i, replica] of replicas.entries()) {
    const row = table.rows[i] ?? table.insertRow();
    for (const [column, text] of cellsOf(replica).entries()) {
      const cell = row.cells[column] ?? row.insertCell();
      if (cell.textContent !== text) cell.textContent = cell.title = text;
    }
    row.dataset.state = replica.state;
    row.cells[0].style.paddingLeft = `${Math.min(replica.tier - 1, 8)}rem`;
  }
  say("#missing", [
    whyNoFleet || (replicas.length + unanswered.length === 0 && "No replica has sent a report."),
    unlisted.replicas && `There are ${number(unlisted.replicas)} more, with ${number(unlisted.reads_per_second)} reads a second.`,
    unanswered.length && `No reports have come from ${unanswered.join(", ")}.`,
  ].filter(Boolean).join(" "));
  find("#replicas").hidden = replicas.length === 0;
  find("#fleet").hidden = !isFeeding && replicasBelow().length + unanswered.length === 0;
}

/** Returns the replicas in the fleet, except the replica that serves this page, which lists itself too. */
function replicasBelow() {
  const isReplica = (/** @type {string} */ name) => nodes.get(name)?.recent.last?.role === "replica";
  return fleet.replicas.filter(({ name, tier }) => tier > 1 || !isReplica(name));
}

/** @param {Recent[]} all the metrics of the members that respond */
function drawTotals(all) {
  // Subtract forwarded reads, because the upstream node counts them too.
  const ofReplicas = [...replicasBelow().filter(({ state }) => state !== "silent"), fleet.unlisted]
    .map((one) => Math.max(0, one.reads_per_second - one.forwarded_per_second));
  // A rate needs two samples. Wait until every node has them, or the curve would start falsely low.
  const measured = all.filter(({ seen }) => seen.length > 1).length;
  const isComplete = measured === all.length && (fleet !== NO_FLEET || whyNoFleet !== "");
  const isMeasured = isComplete || (measured > 0 && polls > STARTUP_POLLS);
  if (isMeasured) {
    rates.push({ reads: total([...all.map((one) => one.rate(READS)), ...ofReplicas]), writes: total(all.map((one) => one.rate(WRITES))) });
  }
  if (rates.length > POINTS) rates.shift();
  for (const kind of /** @type {const} */ (["reads", "writes"])) {
    const values = rates.map((rate) => rate[kind]);
    const top = Math.max(1, ...values);
    say(`#${kind}`, isMeasured ? number(values[values.length - 1]) : "–");
    const points = values.map((value, i) => `${(60 * i) / Math.max(1, values.length - 1)},${20 - (20 * value) / top}`);
    find(`#${kind}-line`).setAttribute("points", points.join(" "));
  }
  say("#prevented", number(total(all.map((one) => one.last?.sum("stale_reads_prevented_total") ?? 0))));
}

/** @param {Cluster} cluster */
function draw({ node: self, members, state = "", verdict = "", advice = [] }) {
  polls += 1;
  const before = nodes;
  nodes = new Map();
  const shown = members.map((member) => {
    const template = /** @type {HTMLTemplateElement} */ (find("#node"));
    const node = before.get(member.node) ?? { recent: new Recent(), card: find("article", document.importNode(template.content, true)) };
    if (member.metrics) node.recent.add(new Metrics(member.metrics));
    else node.recent = new Recent();
    nodes.set(member.node, node);
    return { member, node };
  });
  const latest = shown.flatMap(({ node }) => node.recent.last ?? []);
  // A former leader may not know yet that the others have gone on to a later term.
  const term = Math.max(...latest.map((metrics) => metrics.sum("term")));
  const leader = latest.find((metrics) => metrics.role === "leader" && metrics.sum("term") === term);
  for (const { member, node } of shown) drawNode(member, node, leader);
  if (JSON.stringify([...before.keys()]) !== JSON.stringify([...nodes.keys()])) {
    find("#nodes").replaceChildren(...shown.map(({ node }) => node.card));
  }
  drawTotals(shown.filter(({ member }) => !member.silent).map(({ node }) => node.recent));
  drawFleet(latest.some((metrics) => metrics.sum("subscribers") > 0));
  const own = nodes.get(self)?.recent.last;
  find("main").classList.toggle("replica", own?.role === "replica");
  if (own?.role === "replica") drawReplica(members[0], own);
  else sayVerdict(state, verdict, fleetWarning());
  say("#advice", advice.join("\n"));
  const { cluster_id: cluster = "", version = "" } = own?.all("info")[0]?.labels ?? {};
  say("#about", `${cluster ? `cluster ${cluster}` : "no cluster"}, seen from ${self}, release ${version}`);
  say("#keys", number((leader ?? own)?.sum("keys") ?? 0));
  say("#bytes", size((leader ?? own)?.sum("state_bytes") ?? 0));
}

/** Returns the storage that ends with this tab, unless the browser blocks it, as it does where cookies are forbidden. */
function tabStorage() {
  try {
    return sessionStorage;
  } catch {
    return undefined;
  }
}

/** Resolves when the user has entered an access token. */
async function askForToken() {
  const input = /** @type {HTMLInputElement} */ (find("#token"));
  find("main").hidden = true;
  find("#login").hidden = false;
  input.focus();
  await new Promise((resolve) => find("#login").addEventListener("submit", resolve, { once: true }));
  // Replace everything but printable ASCII, so that the token is valid in an HTTP header.
  token = input.value.trim().replace(/[^!-~]/g, "?") || "?";
  input.value = "";
  find("#login").hidden = true;
}

/** @param {string} path */
const get = (path) => fetch(path, { headers: token ? { Authorization: `Bearer ${token}` } : {}, signal: AbortSignal.timeout(5 * POLL_MS) });

/**
 * Returns the replicas of the previous list whose reports came through a member that no longer answers, as silent ones.
 * @param {Fleet} reported
 */
function replicasCutOff({ replicas, unanswered }) {
  const listed = new Set(replicas.map(({ name }) => name));
  let member = "";
  return fleet.replicas.flatMap((replica) => {
    if (replica.tier === 1) member = replica.upstream; // each replica is followed by those below it
    const ago = replica.reported_ms_ago + performance.now() - fleetAt;
    const isCutOff = unanswered.includes(member) && !listed.has(replica.name) && ago < LISTED_MS;
    return isCutOff ? [{ ...replica, state: "silent", reported_ms_ago: ago }] : [];
  });
}

/** Fetches the list of read replicas. The page does not await this, because a silent member delays it. */
async function refreshFleet() {
  if (awaitsFleet) return;
  awaitsFleet = true;
  try {
    const response = await get("v1/replicas");
    if (!response.ok) throw Error(response.status === 403 ? "this access token may not read all keys" : `status ${response.status}`);
    const reported = await response.json();
    fleet = { ...reported, replicas: [...reported.replicas, ...replicasCutOff(reported)] };
    fleetAt = performance.now();
    whyNoFleet = "";
  } catch (error) {
    fleet = NO_FLEET;
    whyNoFleet = `The replicas are not shown or counted: ${error instanceof Error ? error.message : error}.`;
  }
  awaitsFleet = false;
}

/** Fetches and draws the metrics. Returns the milliseconds to wait before the next call. */
async function refresh() {
  const response = await get("live.json");
  if (response.status === 401 || response.status === 403) {
    say("#problem", token ? "The node does not accept this access token." : "");
    tabStorage()?.removeItem(TOKEN_ITEM);
    await askForToken();
    return 0;
  }
  if (!response.ok) throw Error(`status ${response.status}`);
  if (token) tabStorage()?.setItem(TOKEN_ITEM, token);
  /** @type {Cluster} */
  const cluster = await response.json();
  refreshFleet();
  // The first responses only trigger the collection of the other members' answers. Old figures stay grey until then.
  const isPending = cluster.verdict === "";
  if (isPending && find("main").classList.contains("old")) return POLL_MS / 3;
  draw(cluster);
  drawnAt = Date.now();
  say("#problem", "");
  find("main").hidden = false;
  find("main").classList.remove("old");
  return isPending || polls === 1 ? POLL_MS / 3 : POLL_MS;
}

/** Greys the figures, and removes the verdict, until there are new ones. */
function markAsOld() {
  sayVerdict("", "");
  say("#advice", "");
  find("main").classList.add("old");
  // The curves have no way to show a gap.
  rates.length = polls = 0;
}

async function run() {
  find("#login").addEventListener("submit", (event) => event.preventDefault());
  token = tabStorage()?.getItem(TOKEN_ITEM) ?? "";
  for (;;) {
    let pause = POLL_MS;
    try {
      if (document.hidden) markAsOld();
      else pause = await refresh();
    } catch (error) {
      const age = drawnAt === undefined ? "" : ` The figures below are ${duration(Date.now() - drawnAt)} old.`;
      say("#problem", `This node does not answer (${error instanceof Error ? error.message : error}).${age} The page keeps trying.`);
      markAsOld();
    }
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}

run();
