// The page's run data, decoded into typed arrays. page.cc defines the encoding.

/** @typedef {Record<string, Float64Array>} Columns */
/** @typedef {{rows: Int32Array, at: Float64Array}} Series selected row numbers, and each row's time */
/** @typedef {{label: string, parts: string[]}} DiffLine */
/** @typedef {{check: string, text: string, at: number, operations: number[], diff: DiffLine[]}} Problem */

export const NONE = -1;

// The legend's event groups, in the order of `Group` in groups.h.
export const GROUPS = [
  {name: 'clients', colour: '--write'},
  {name: 'replication', colour: '--replication'},
  {name: 'elections', colour: '--vote'},
  {name: 'forwarded requests', colour: '--read'},
  {name: 'other messages', colour: '--other'},
  {name: 'heartbeats', colour: '--heartbeat'},
  {name: 'logs and faults', colour: '--log'},
];
export const CLIENTS_GROUP = 0;
export const REPLICATION_GROUP = 1;
export const OTHER_GROUP = 4;
export const HEARTBEATS_GROUP = 5;
export const TEXT_GROUP = 6;

export const OUTCOME_OK = 0;
export const OUTCOME_UNANSWERED = 2;

export class Run {
  /** @param {any} data */
  constructor(data) {
    /** @type {string} */ this.title = data.title;
    /** @type {string} */ this.source = data.source;
    /** @type {string} */ this.omissionNote = data.leftOut;
    /** @type {boolean} */ this.hasTimes = data.hasTimes;
    /** @type {boolean} */ this.hasReplies = data.hasReplies;
    /** @type {number} */ this.nodeCount = data.nodes;
    /** @type {number} */ this.serviceCount = data.services; // how many of the last nodes are services
    /** @type {string[]} */ this.lanes = data.lanes;
    /** @type {string[]} */ this.texts = data.texts;
    /** @type {[lane: number, from: number, to: number, text: string][]} */ this.bands = data.bands;
    /** @type {Problem[]} */ this.problems = data.problems;
    /** @type {Record<string, string[]>} */
    this.templateWords = {text: data.events.textWords};
    for (const name of ['asked', 'answered', 'service', 'serviceLabel']) {
      this.templateWords[name] = data.operations[name + 'Words'];
    }
    const events = this.events = decodeColumns(data.events);
    const operations = this.operations = decodeColumns(data.operations);
    const states = this.states = decodeColumns(data.states);
    this.eventGroups = Uint8Array.from(events.group);

    this.begin = Math.min(events.at[0] ?? Infinity, operations.at[0] ?? Infinity, states.at[0] ?? Infinity);
    this.end = 1;
    this.maxTransitTime = 0;  // of any message
    events.at.forEach((at, i) => {
      this.begin = Math.min(this.begin, at - transitTimeOf(this, i));
      this.end = Math.max(this.end, at);
      this.maxTransitTime = Math.max(this.maxTransitTime, transitTimeOf(this, i));
    });
    if (this.begin === Infinity) this.begin = 0;
    operations.at.forEach((_, i) => { this.end = Math.max(this.end, Math.ceil(drawnEndTimeOf(this, i))); });
    this.end = Math.max(this.end, this.begin + 1);
    this.maxOperationTime = operations.took.reduce((a, b) => Math.max(a, b), 0);

    this.operationsByLane = groupByLane(this.lanes, operations);
    // Operations of one session that overlap have different rows.
    this.lastRowByLane =
      this.operationsByLane.map(({rows}) => rows.reduce((last, i) => Math.max(last, operations.row[i]), 0));
    /** @type {Set<number>} the reply events of operations that took no time */
    this.instantReplies = new Set();
    operations.took.forEach((took, i) => {
      for (const event of took === 0 ? messagesOf(this, i) : []) {
        if (events.from[event] < this.nodeCount) this.instantReplies.add(event);
      }
    });
    this.statesByLane = groupByLane(this.lanes, states);
    const {term, leads, commit, applied} = states;
    this.termChanges = this.statesByLane.map((laneStates) => findChanges(states, laneStates, [term, leads]));
    this.commitChanges = this.statesByLane.map((laneStates) => findChanges(states, laneStates, [commit]));
    this.appliedChanges = this.statesByLane.map((laneStates) => findChanges(states, laneStates, [applied]));
  }
}

/** @param {Record<string, number[]>} stored */
function decodeColumns(stored) {
  /** @type {Columns} */
  const columns = {};
  for (const [name, values] of Object.entries(stored)) {
    if (name.endsWith('Words')) continue;
    const column = columns[name] = Float64Array.from(values);
    // These two columns are delta-encoded.
    if (name === 'at' || name === 'line') for (let i = 1; i < column.length; ++i) column[i] += column[i - 1];
  }
  return columns;
}

/** @type {(columns: Columns, rows: number[] | Int32Array) => Series} */
const makeSeries = (columns, rows) =>
  ({rows: Int32Array.from(rows), at: Float64Array.from(rows, (row) => columns.at[row])});

/** @param {string[]} lanes @param {Columns} columns */
function groupByLane(lanes, columns) {
  /** @type {number[][]} */
  const rows = lanes.map(() => []);
  columns.lane.forEach((lane, row) => rows[lane].push(row));
  return rows.map((laneRows) => makeSeries(columns, laneRows));
}

/**
 * Returns the first row, and each row in which a `watched` column differs from the previous row.
 * @param {Columns} columns @param {Series} all @param {Float64Array[]} watched
 */
function findChanges(columns, {rows}, watched) {
  return makeSeries(columns,
    rows.filter((row, i) => i === 0 || watched.some((values) => values[rows[i - 1]] !== values[row])));
}

/** Returns a message's transit time in microseconds. @param {Run} run @param {number} i @returns {number} */
export function transitTimeOf(run, i) {
  const took = run.events.took[i];
  return took < 0 ? -1 - took : took;
}

/** @type {(run: Run, event: number) => boolean} */
export const isLost = (run, i) => run.events.took[i] < 0;
/** @type {(run: Run, event: number) => string} */
export const kindOf = (run, i) => run.texts[run.events.kind[i]];
/**
 * Returns an operation's reply time, or its start if it has no reply.
 * @type {(run: Run, operation: number) => number}
 */
export const endTimeOf = (run, i) => run.operations.at[i] + Math.max(0, run.operations.took[i]);
/**
 * Returns the time at which an operation's box ends. An operation that took no time, as in a simulation, gets half a
 * microsecond to be visible.
 * @type {(run: Run, operation: number) => number}
 */
export const drawnEndTimeOf = (run, i) => endTimeOf(run, i) + (run.operations.took[i] === 0 ? 0.5 : 0);

/**
 * Rebuilds a compressed string by filling its stored words into its template.
 * @param {Run} run @param {Columns} columns @param {string} name @param {number} i
 */
function expandText(run, columns, name, i) {
  const words = run.templateWords[name][i].split(' ');
  let next = 0;
  return run.texts[columns[name + 'Shape'][i]].replaceAll('\x01', () => {
    const word = words[next++];
    return word[0] === '~' ? run.texts[Number(word.slice(1))] : word;
  });
}
/** @type {(run: Run, event: number) => string} */
export const eventText = (run, i) => expandText(run, run.events, 'text', i);
/** @type {(run: Run, operation: number) => string} */
export const requestText = (run, i) => expandText(run, run.operations, 'asked', i);
/** @type {(run: Run, operation: number) => string} */
export const replyText = (run, i) => expandText(run, run.operations, 'answered', i);
/** Says who served a read, after what wait, and why. @type {(run: Run, operation: number) => string} */
export const serviceText = (run, i) => expandText(run, run.operations, 'service', i);
/** Is '' unless the read waited or was redirected. @type {(run: Run, operation: number) => string} */
export const serviceLabel = (run, i) => expandText(run, run.operations, 'serviceLabel', i);

/** Returns alternative labels for an operation, from longest to shortest. @param {Run} run @param {number} i */
export function operationLabelsOf(run, i) {
  const request = requestText(run, i);
  const answer = run.operations.outcome[i] === OUTCOME_UNANSWERED && run.hasReplies ? 'no answer' : replyText(run, i);
  // If an error's text was truncated, show only its code; the details panel has the text.
  const brief = /^error \d+/.exec(answer)?.[0] ?? answer;
  const answers = answer ? [answer.includes('…') ? brief : answer, brief] : [];
  const label = serviceLabel(run, i);
  if (label) answers.unshift(...answers.map((text) => `${text} (${label})`));
  return [...new Set([...answers.map((text) => `${request} → ${text}`), request, request.split(' ')[0]])];
}

/**
 * Returns the index of the first element of `sorted` that is at least `value`.
 * @param {Float64Array} sorted @param {number} value
 */
export function lowerBound(sorted, value) {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < value) low = middle + 1; else high = middle;
  }
  return low;
}

/**
 * Returns the index of the last of the sorted integers that is at most `value`; -1 if there is none.
 * @type {(sorted: Float64Array, value: number) => number}
 */
export const lastAtMost = (sorted, value) => lowerBound(sorted, Math.floor(value) + 1) - 1;

/**
 * Returns the row in `run.states` of a node's state at `time`; undefined before its first state.
 * @param {Run} run @param {number} lane @param {number} time @returns {number | undefined}
 */
export function stateAt(run, lane, time) {
  const {rows, at} = run.statesByLane[lane];
  return rows[lastAtMost(at, time)];
}

/**
 * Returns a text like "needed ≥ 42, got 39" if a read's reply has too low a log index; otherwise ''.
 * @param {Run} run @param {number} i
 */
export function stalenessText(run, i) {
  const {outcome, writes, need, index} = run.operations;
  if (outcome[i] !== OUTCOME_OK || writes[i] || !index[i] || index[i] >= need[i]) return '';
  return `needed ≥ ${need[i]}, got ${index[i]}`;
}

const DECIMALS_FORMAT = new Intl.NumberFormat('en', {maximumFractionDigits: 3});
const THREE_DIGITS_FORMAT = new Intl.NumberFormat('en', {maximumSignificantDigits: 3});

/** @param {Run} run @param {number} time */
export function timeText(run, time) {
  return run.hasTimes ? `${DECIMALS_FORMAT.format(Math.floor(time) / 1000)} ms` : `step ${Math.round(time / 1000)}`;
}

/** @param {number} us */
export function durationText(us) {
  return us < 999_500 ? `${THREE_DIGITS_FORMAT.format(us / 1000)} ms` : `${THREE_DIGITS_FORMAT.format(us / 1e6)} s`;
}

/**
 * The operation whose request or answer this message is; NONE if there is none.
 * @param {Run} run @param {number} event
 */
export function operationOf(run, event) {
  if (run.eventGroups[event] !== CLIENTS_GROUP) return NONE;
  const {from, to, at} = run.events;
  const {took, node} = run.operations;
  const isRequest = from[event] >= run.nodeCount && to[event] < run.nodeCount;
  const sessionOperations = run.operationsByLane[isRequest ? from[event] : to[event]];
  // If no operation starts or ends exactly at the message's time, use one in progress: a client may record an operation
  // as starting slightly before its request and ending slightly after its reply.
  let inProgress = NONE;
  for (let n = lastAtMost(sessionOperations.at, at[event]);
    n >= 0 && sessionOperations.at[n] >= at[event] - run.maxOperationTime; --n) {
    const i = sessionOperations.rows[n];
    if (node[i] !== (isRequest ? to[event] : from[event]) || (!isRequest && took[i] < 0)) continue;
    if (at[event] === (isRequest ? sessionOperations.at[n] : endTimeOf(run, i))) return i;
    if (inProgress === NONE && (took[i] < 0 || at[event] <= endTimeOf(run, i))) inProgress = i;
  }
  return inProgress;
}

/** The request and the answer of an operation. @param {Run} run @param {number} operation @returns {number[]} */
export function messagesOf(run, operation) {
  const {at, took} = run.operations;
  const end = at[operation] + (took[operation] < 0 ? run.maxOperationTime : took[operation]);
  const messages = [];
  for (let i = lowerBound(run.events.at, at[operation]); run.events.at[i] <= end; ++i) {
    if (operationOf(run, i) === operation) messages.push(i);
  }
  return messages;
}

/**
 * The message that came in place of the expected one; NONE if there is none.
 * @param {Run} run @param {Problem} problem
 */
export function wrongMessageOf(run, {at, diff}) {
  if (!diff.some((line) => line.label === 'actual')) return NONE;
  for (let i = lowerBound(run.events.at, at); run.events.at[i] === at; ++i) {
    if (run.eventGroups[i] !== TEXT_GROUP) return i;
  }
  return NONE;
}

/**
 * Returns a problem's operations, plus the write at the log index that each one demanded.
 * @param {Run} run @param {Problem} problem
 */
export function operationsInvolvedIn(run, {operations}) {
  const {writes, index, need, at} = run.operations;
  const involved = new Set(operations);
  for (const operation of operations) {
    let i = need[operation] ? lastAtMost(at, at[operation]) : NONE;
    while (i >= 0 && !(writes[i] && index[i] === need[operation])) --i;
    if (i >= 0) involved.add(i);
  }
  return [...involved];
}
