// Holds the visible part of the run, and computes its layout on the canvas.
import {AXIS, drawAxis} from './axis.js';
import {BOLD, Labels} from './labels.js';
import {drawHints, drawLanes, drawNames} from './lanes.js';
import {Layer} from './layer.js';
import {drawMessages} from './messages.js';
import {drawOperations, drawProblems, drawThreads} from './operations.js';
import {NONE, endOf, firstFrom, isLost, kindOf, tookOf} from './run.js';
import {Shown} from './shown.js';

const LANES_TOP = AXIS + 22;  // leaves a row for cluster-wide events below the axis
const LEAST_NODE_HEIGHT = 48;
const LEAST_SESSION_HEIGHT = 42;
const BOX_HEIGHT = 21;
const ROW_HEIGHT = 24;  // for each further row of a session's overlapping operations

export class Picture {
  /** @param {HTMLCanvasElement} canvas @param {import('./run.js').Run} run */
  constructor(canvas, run) {
    this.canvas = canvas;
    this.context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    this.run = run;
    this.shown = new Shown(run);
    this.left = 0;  // `left` and `right` bound the view, in time-axis units
    this.right = 1;
    this.top = 0;  // the sessions' vertical scroll offset, in pixels
    /** @type {Uint8Array | null} 1 for each event that matches the search; null without a search */
    this.matches = null;
    this.event = NONE;  // the selected event
    this.operation = NONE;
    this.cursor = NONE;  // the time that is selected
    /** @type {[operation: number, box: import('./labels.js').Area][]} the boxes on the canvas, the topmost last */
    this.drawnBoxes = [];
    this.labels = new Labels(this.context);
    this.layer = new Layer();  // caches the drawn messages
    this.drawnCount = 0;  // the message count that `layer` was drawn for
    this.misfit = 0;  // shifts the view so that the cached layer moves by whole pixels
    /** @type {Map<string, string>} */
    this.colours = new Map();
    this.sessions = run.lanes.map((_, lane) => lane).slice(run.nodes);
    this.borders = [...run.groups.keys()].filter((i) => run.events.to[i] === NONE && kindOf(run, i) === 'border');
    this.hasTerms = run.states.term.some((term) => term > 0);
    this.bandTexts = new Set(run.bands.map(([, , , text]) => text));
    this.widestName = run.lanes.reduce((widest, name) => Math.max(widest, this.labels.widthOf(name, BOLD)), 0);
    this.leastHeight = LANES_TOP + run.nodes * LEAST_NODE_HEIGHT + Math.min(3, this.sessions.length) * LEAST_SESSION_HEIGHT + 30;

    // The fields below are set by measure() and layOut().
    this.width = this.height = this.gutter = this.room = this.ratio = this.pixel = 1;
    this.nodeHeight = this.sessionHeight = this.sessionsTop = this.outOfView = 0;
    this.showsStates = false;
    this.hasRowsOutOfView = false;
    this.laneTop = new Float64Array(run.lanes.length);
  }

  // --- Layout ---

  get scale() { return this.shown.scale; }
  get from() { return this.scale.time(this.left); }
  get to() { return this.scale.time(this.right); }
  // The time from which the arrow keys step to the next or previous event: the cursor, or else the view's left edge.
  get moment() { return this.cursor === NONE ? Math.floor(this.from) : this.cursor; }

  /** @param {number} time */
  x(time) { return this.column(this.scale.place(time)); }
  /** @param {number} place */
  column(place) { return this.gutter + (place - this.left - this.misfit) / (this.right - this.left) * this.room; }
  /** @param {number} x */
  time(x) { return this.scale.time(this.left + this.misfit + (x - this.gutter) / this.room * (this.right - this.left)); }

  /**
   * Returns the x range of a time span, clipped to the view.
   * @param {number} from @param {number} to NONE: open-ended
   */
  across(from, to) { return [Math.max(this.gutter, this.x(from)), to === NONE ? this.width : Math.min(this.width, this.x(to))]; }

  measure() {
    this.width = this.canvas.clientWidth;
    this.height = this.canvas.clientHeight;
    this.ratio = devicePixelRatio || 1;
    this.showsStates = this.width >= 600 && this.hasTerms;
    this.gutter = Math.round(Math.max(this.showsStates ? 104 : 0, Math.min(this.widestName + 22, this.width / 3)));
    this.room = Math.max(1, this.width - this.gutter);
  }

  layOut() {
    this.measure();
    const {run, canvas, ratio} = this;
    const size = {width: Math.round(this.width * ratio), height: Math.round(this.height * ratio)};
    if (canvas.width !== size.width || canvas.height !== size.height) Object.assign(canvas, size);
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
    this.context.textBaseline = 'middle';
    this.pixel = (this.right - this.left) / (this.room * ratio);
    this.misfit = this.layer.misfit(this.left, this.pixel);
    // The nodes' height does not depend on which sessions are in view, so it is stable while panning.
    const room = this.height - LANES_TOP;
    const count = this.shown.onlyProblem ? this.shown.involved.length : this.sessions.length;
    const forNodes = room - Math.min(count * 72 + this.heightOfRows(this.sessions), room * 0.55);
    this.nodeHeight = run.nodes && Math.floor(Math.max(LEAST_NODE_HEIGHT, Math.min(140, forNodes / run.nodes)));
    this.sessionsTop = LANES_TOP + run.nodes * this.nodeHeight;
    const sessions = this.chooseSessions();
    const rest = this.height - this.sessionsTop - 16 - this.heightOfRows(sessions);
    this.sessionHeight = Math.floor(Math.max(LEAST_SESSION_HEIGHT, Math.min(84, rest / Math.max(1, sessions.length))));
    this.top = Math.max(0, Math.min(this.top, sessions.length * this.sessionHeight - rest));
    this.laneTop.fill(-1e6);
    for (let node = 0; node < run.nodes; ++node) this.laneTop[node] = LANES_TOP + node * this.nodeHeight;
    let top = this.sessionsTop - this.top;
    for (const lane of sessions) {
      this.laneTop[lane] = top;
      top += this.sessionHeight + this.heightOfRows([lane]);
    }
    this.outOfView = sessions.filter((lane) => this.hidden(lane)).length;
    this.hasRowsOutOfView = sessions.some((lane) => this.hiddenRow(lane, 0) || this.hiddenRow(lane, run.lastRows[lane]));
  }

  /** Returns the height that the lanes need for their rows after the first. @param {number[]} lanes */
  heightOfRows(lanes) { return lanes.reduce((sum, lane) => sum + this.run.lastRows[lane] * ROW_HEIGHT, 0); }

  // Returns the session lanes to draw: those in the selected violation, then (unless `onlyProblem`) the others. With
  // more than 8 sessions, omits others that are idle in the view and not selected.
  chooseSessions() {
    const {run, shown, from} = this;
    const involved = new Set(shown.involved.map((i) => run.operations.lane[i]));
    const others = shown.onlyProblem ? [] : this.sessions.filter((lane) => !involved.has(lane));
    if (this.sessions.length <= 8) return [...involved, ...others];
    const followed = this.threads();
    const inView = (/** @type {number} */ i) => run.operations.took[i] < 0 || endOf(run, i) >= from;
    const busy = (/** @type {number} */ lane) => !run.operationsOf[lane].rows.length || this.operationsUntilEnd(lane).some(inView);
    return [...involved, ...others.filter((lane) => followed.includes(lane) || busy(lane))];
  }

  // Returns the sessions whose tokens are drawn.
  threads() {
    const {involved} = this.shown;
    const followed = involved.includes(this.operation) ? involved : [this.operation];
    if (this.operation !== NONE) return [...new Set(followed.map((i) => this.run.operations.lane[i]))];
    return this.sessions.length <= 3 ? this.sessions : [];
  }

  /** @param {number} lane */
  isNode(lane) { return lane < this.run.nodes; }
  /**
   * Returns the y of the lane's horizontal line, on which message arrows begin and end.
   * @param {number} lane
   */
  wire(lane) { return lane === NONE ? AXIS + 11 : Math.round(this.visibleTop(lane)) + (this.isNode(lane) ? 24.5 : 18.5); }
  /** A session's name and line stay in view while its rows scroll. @param {number} lane */
  visibleTop(lane) {
    const top = this.laneTop[lane];
    return this.isNode(lane) ? top : Math.max(top, Math.min(this.sessionsTop, top + this.run.lastRows[lane] * ROW_HEIGHT));
  }
  /** @param {number} lane @param {number} row */
  rowTop(lane, row) { return Math.round(this.laneTop[lane]) + 18.5 + row * ROW_HEIGHT; }
  /** @param {number} lane @param {number} row */
  hiddenRow(lane, row) {
    const top = this.rowTop(lane, row);
    return this.hidden(lane) || top < this.wire(lane) || top + BOX_HEIGHT > this.height - 14;
  }
  /** @param {number} lane */
  hidden(lane) {
    return !this.isNode(lane) && (this.visibleTop(lane) < this.sessionsTop - 10 || this.wire(lane) + BOX_HEIGHT > this.height - 14);
  }

  /**
   * Returns [x1, y1, x2, y2] for message `i`. A lost message's arrow stops short of the next lane.
   * @param {number} i
   */
  arrow(i) {
    const {from, to, at} = this.run.events;
    const time = at[i] + (this.run.instantAnswers.has(i) ? 0.5 : 0);
    const [x1, y1, y2] = [this.x(time - tookOf(this.run, i)), this.wire(from[i]), this.wire(to[i])];
    if (!isLost(this.run, i)) return [x1, y1, this.x(time), y2];
    return [x1, y1, x1 + 8, y1 + Math.sign(y2 - y1) * Math.max(24, this.nodeHeight * 0.45)];
  }

  /**
   * Returns the rectangle of operation `i`. An unanswered one extends to the session's next operation, if any.
   * @param {number} i
   */
  box(i) {
    const {at, took, lane, row} = this.run.operations;
    const left = this.column(this.shown.begins[i]);
    const top = this.rowTop(lane[i], row[i]);
    let right = this.column(this.shown.ends[i]);
    if (took[i] < 0) {
      const own = this.run.operationsOf[lane[i]].at;
      const next = own[firstFrom(own, at[i] + 1)];
      right = next === undefined ? Math.max(left + 190, this.shown.involved.includes(i) ? this.width : 0) : this.x(next);
    }
    return {left, right: Math.max(right, left + 3), top, bottom: top + BOX_HEIGHT};
  }

  // --- What is in view ---

  /**
   * Calls `visit` for each shown event that overlaps `begin` to `end`, oldest first.
   * @param {(event: number) => void} visit
   */
  visible(visit, begin = this.from, end = this.to) {
    const {run} = this;
    const {at, from, to} = run.events;
    const last = firstFrom(at, end + run.longest);
    for (let i = firstFrom(at, begin); i < last; ++i) {
      if (this.shown.events[i] && at[i] - tookOf(run, i) <= end && !this.hidden(from[i]) && !this.hidden(to[i])) visit(i);
    }
  }

  // Returns the number of events in view that are not filtered out.
  count() {
    const {at} = this.run.events;
    return this.shown.before[firstFrom(at, this.to)] - this.shown.before[firstFrom(at, this.from)];
  }

  /**
   * Returns the session's operations that may be in view, plus the one before them, whose box may reach into the view.
   * That one is omitted if it is the session's last and is not in the selected problem.
   * @param {number} lane
   */
  operationsUntilEnd(lane) {
    const {rows, at} = this.run.operationsOf[lane];
    const first = firstFrom(at, this.from - this.run.longestOperation);
    const waits = first > 0 && (first < at.length || this.shown.involved.includes(rows[first - 1]));
    return rows.subarray(waits ? first - 1 : first, firstFrom(at, this.to));
  }

  /** @param {number} lane */
  operationsInView(lane) {
    const {operations, ends} = this.shown;
    const {took} = this.run.operations;
    const inView = [];
    for (const i of this.operationsUntilEnd(lane)) if (operations[i] && (took[i] < 0 || ends[i] >= this.left)) inView.push(i);
    return inView;
  }

  /** @param {(operation: number) => void} visit */
  visibleOperations(visit) {
    const {row} = this.run.operations;
    for (const lane of this.sessions) {
      if (!this.hidden(lane)) for (const i of this.operationsInView(lane)) if (!this.hiddenRow(lane, row[i])) visit(i);
    }
  }

  /** Returns the operation or event at the point (x, y). @param {number} x @param {number} y */
  at(x, y) {
    const topmostFirst = [...this.drawnBoxes].reverse();
    for (const margin of x < this.gutter ? [] : [0, 2]) {
      const hit = topmostFirst.find(([, box]) => x >= box.left - margin && x <= box.right + margin && y >= box.top && y <= box.bottom);
      if (hit) return {operation: hit[0], event: NONE};
    }
    let event = NONE;
    let nearest = 8;
    this.visible((i) => {
      const [x1, y1, x2, y2] = this.arrow(i);
      const length = (x2 - x1) ** 2 + (y2 - y1) ** 2;
      const part = length ? Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length)) : 0;
      const distance = Math.hypot(x - x1 - part * (x2 - x1), y - y1 - part * (y2 - y1));
      if (distance < nearest) [nearest, event] = [distance, i];
    });
    return {operation: NONE, event};
  }

  // --- Drawing ---

  draw() {
    this.layOut();
    const {context, labels} = this;
    this.colours.clear();
    this.drawnBoxes = [];
    labels.clear();
    context.fillStyle = this.colour('--paper');
    context.fillRect(0, 0, this.width, this.height);
    drawAxis(this);
    this.clip(() => drawLanes(this));
    drawNames(this);
    drawHints(this);
    this.clip(() => {
      if (this.cursor !== NONE && this.event === NONE && this.operation === NONE) {
        this.pen('--faint', 1, [2, 3]);
        this.line(this.x(this.cursor), AXIS, this.x(this.cursor), this.height);
      }
      drawThreads(this);
      drawOperations(this);
      drawMessages(this);
      drawProblems(this);
    });
    labels.write(this.width, this.height, (name) => this.colour(name));
  }

  /** @param {string} name a property in page.css */
  colour(name) {
    let colour = this.colours.get(name);
    if (colour === undefined) this.colours.set(name, colour = getComputedStyle(document.documentElement).getPropertyValue(name).trim());
    return colour;
  }

  /** @param {string} colour @param {number[]} dashes */
  pen(colour, width = 1, dashes = []) {
    this.context.strokeStyle = this.context.fillStyle = this.colour(colour);
    this.context.lineWidth = width;
    this.context.setLineDash(dashes);
  }

  /** @param {number} x1 @param {number} y1 @param {number} x2 @param {number} y2 */
  line(x1, y1, x2, y2) {
    this.context.beginPath();
    this.context.moveTo(x1, y1);
    this.context.lineTo(x2, y2);
    this.context.stroke();
  }

  /** @param {() => void} draw */
  clip(draw) {
    this.context.save();
    this.context.beginPath();
    this.context.rect(this.gutter, AXIS, this.room, this.height);
    this.context.clip();
    draw();
    this.context.restore();
  }
}
