// Holds the visible part of the run, and computes its layout on the canvas.
import {AXIS_HEIGHT, drawAxis} from './axis.js';
import {BOLD_FONT, Labels} from './labels.js';
import {drawOutOfViewHints, drawLanes, drawLaneNames} from './lanes.js';
import {CachedLayer} from './layer.js';
import {drawMessages} from './messages.js';
import {drawOperations, drawProblems, drawTokenLines} from './operations.js';
import {NONE, endTimeOf, lowerBound, isLost, kindOf, transitTimeOf} from './run.js';
import {ShownItems} from './shown.js';

const LANES_TOP = AXIS_HEIGHT + 22;  // leaves a row for cluster-wide events below the axis
const MIN_NODE_HEIGHT = 48;
const MIN_SESSION_HEIGHT = 42;
const BOX_HEIGHT = 21;
const ROW_HEIGHT = 24;  // for each further row of a session's overlapping operations

export class Picture {
  /** @param {HTMLCanvasElement} canvas @param {import('./run.js').Run} run */
  constructor(canvas, run) {
    this.canvas = canvas;
    this.context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    this.run = run;
    this.shown = new ShownItems(run);
    this.left = 0;  // `left` and `right` bound the view, in time-axis units
    this.right = 1;
    this.scrollTop = 0;  // the sessions' vertical scroll offset, in pixels
    /** @type {Uint8Array | null} 1 for each event that matches the search; null without a search */
    this.matches = null;
    this.selectedEvent = NONE;
    this.selectedOperation = NONE;
    this.cursor = NONE;  // the time that is selected
    /** @type {[operation: number, box: import('./labels.js').Area][]} the boxes on the canvas, the topmost last */
    this.drawnBoxes = [];
    this.labels = new Labels(this.context);
    this.messageLayer = new CachedLayer();
    this.cachedMessageCount = 0;  // the message count that `messageLayer` was drawn for
    this.snapOffset = 0;  // shifts the view so that the cached layer moves by whole pixels
    /** @type {Map<string, string>} */
    this.colourCache = new Map();
    this.sessionLanes = run.lanes.map((_, lane) => lane).slice(run.nodeCount);
    this.testBorders = [...run.eventGroups.keys()]
      .filter((i) => run.events.to[i] === NONE && kindOf(run, i) === 'border');
    this.hasTerms = run.states.term.some((term) => term > 0);
    this.bandTexts = new Set(run.bands.map(([, , , text]) => text));
    this.maxNameWidth = run.lanes.reduce((widest, name) => Math.max(widest, this.labels.widthOf(name, BOLD_FONT)), 0);
    this.minHeight =
      LANES_TOP + run.nodeCount * MIN_NODE_HEIGHT + Math.min(3, this.sessionLanes.length) * MIN_SESSION_HEIGHT + 30;

    // The fields below are set by measure() and layOut().
    this.width = this.height = this.gutterWidth = this.plotWidth = this.pixelRatio = this.unitsPerPixel = 1;
    this.nodeHeight = this.sessionHeight = this.sessionsTop = this.hiddenSessionCount = 0;
    this.showsStates = false;
    this.hasRowsOutOfView = false;
    this.laneTop = new Float64Array(run.lanes.length);
  }

  // --- Layout ---

  get scale() { return this.shown.scale; }
  get fromTime() { return this.scale.timeAt(this.left); }
  get toTime() { return this.scale.timeAt(this.right); }
  // The time from which the arrow keys step to the next or previous event: the cursor, or else the view's left edge.
  get stepOrigin() { return this.cursor === NONE ? Math.floor(this.fromTime) : this.cursor; }

  /** @param {number} time */
  xOfTime(time) { return this.xOfPosition(this.scale.positionOf(time)); }
  /** @param {number} position */
  xOfPosition(position) {
    return this.gutterWidth + (position - this.left - this.snapOffset) / (this.right - this.left) * this.plotWidth;
  }
  /** @param {number} x */
  timeAtX(x) {
    return this.scale.timeAt(this.left + this.snapOffset +
      (x - this.gutterWidth) / this.plotWidth * (this.right - this.left));
  }

  /**
   * Returns the x range of a time span, clipped to the view.
   * @param {number} from @param {number} to NONE: open-ended
   */
  xRangeOf(from, to) {
    return [Math.max(this.gutterWidth, this.xOfTime(from)),
      to === NONE ? this.width : Math.min(this.width, this.xOfTime(to))];
  }

  measure() {
    this.width = this.canvas.clientWidth;
    this.height = this.canvas.clientHeight;
    this.pixelRatio = devicePixelRatio || 1;
    this.showsStates = this.width >= 600 && this.hasTerms;
    this.gutterWidth =
      Math.round(Math.max(this.showsStates ? 104 : 0, Math.min(this.maxNameWidth + 22, this.width / 3)));
    this.plotWidth = Math.max(1, this.width - this.gutterWidth);
  }

  layOut() {
    this.measure();
    const {run, canvas, pixelRatio} = this;
    const size = {width: Math.round(this.width * pixelRatio), height: Math.round(this.height * pixelRatio)};
    if (canvas.width !== size.width || canvas.height !== size.height) Object.assign(canvas, size);
    this.context.setTransform(pixelRatio, 0, 0, pixelRatio, 0, 0);
    this.context.textBaseline = 'middle';
    this.unitsPerPixel = (this.right - this.left) / (this.plotWidth * pixelRatio);
    this.snapOffset = this.messageLayer.snapOffset(this.left, this.unitsPerPixel);
    // The nodes' height does not depend on which sessions are in view, so it is stable while panning.
    const lanesHeight = this.height - LANES_TOP;
    const sessionCount = this.shown.onlyProblem ? this.shown.involvedOperations.length : this.sessionLanes.length;
    const nodesHeight =
      lanesHeight - Math.min(sessionCount * 72 + this.extraRowsHeight(this.sessionLanes), lanesHeight * 0.55);
    this.nodeHeight = run.nodeCount &&
      Math.floor(Math.max(MIN_NODE_HEIGHT, Math.min(140, nodesHeight / run.nodeCount)));
    this.sessionsTop = LANES_TOP + run.nodeCount * this.nodeHeight;
    const sessions = this.chooseSessions();
    const sessionsHeight = this.height - this.sessionsTop - 16 - this.extraRowsHeight(sessions);
    this.sessionHeight =
      Math.floor(Math.max(MIN_SESSION_HEIGHT, Math.min(84, sessionsHeight / Math.max(1, sessions.length))));
    this.scrollTop = Math.max(0, Math.min(this.scrollTop, sessions.length * this.sessionHeight - sessionsHeight));
    this.laneTop.fill(-1e6);
    for (let node = 0; node < run.nodeCount; ++node) this.laneTop[node] = LANES_TOP + node * this.nodeHeight;
    let top = this.sessionsTop - this.scrollTop;
    for (const lane of sessions) {
      this.laneTop[lane] = top;
      top += this.sessionHeight + this.extraRowsHeight([lane]);
    }
    this.hiddenSessionCount = sessions.filter((lane) => this.isLaneHidden(lane)).length;
    this.hasRowsOutOfView =
      sessions.some((lane) => this.isRowHidden(lane, 0) || this.isRowHidden(lane, run.lastRowByLane[lane]));
  }

  /** Returns the height that the lanes need for their rows after the first. @param {number[]} lanes */
  extraRowsHeight(lanes) { return lanes.reduce((sum, lane) => sum + this.run.lastRowByLane[lane] * ROW_HEIGHT, 0); }

  // Returns the session lanes to draw: those in the selected violation, then (unless `onlyProblem`) the others. With
  // more than 8 sessions, omits others that are idle in the view and not selected.
  chooseSessions() {
    const {run, shown, fromTime} = this;
    const involved = new Set(shown.involvedOperations.map((i) => run.operations.lane[i]));
    const others = shown.onlyProblem ? [] : this.sessionLanes.filter((lane) => !involved.has(lane));
    if (this.sessionLanes.length <= 8) return [...involved, ...others];
    const followed = this.sessionsWithTokenLine();
    const isInView = (/** @type {number} */ i) => run.operations.took[i] < 0 || endTimeOf(run, i) >= fromTime;
    const isBusy = (/** @type {number} */ lane) =>
      !run.operationsByLane[lane].rows.length || this.operationsNearView(lane).some(isInView);
    return [...involved, ...others.filter((lane) => followed.includes(lane) || isBusy(lane))];
  }

  sessionsWithTokenLine() {
    const {involvedOperations} = this.shown;
    const followed = involvedOperations.includes(this.selectedOperation) ? involvedOperations
      : [this.selectedOperation];
    if (this.selectedOperation !== NONE) return [...new Set(followed.map((i) => this.run.operations.lane[i]))];
    return this.sessionLanes.length <= 3 ? this.sessionLanes : [];
  }

  /** @param {number} lane */
  isNode(lane) { return lane < this.run.nodeCount; }
  /**
   * Returns the y of the lane's horizontal line, on which message arrows begin and end.
   * @param {number} lane
   */
  laneY(lane) {
    return lane === NONE ? AXIS_HEIGHT + 11 : Math.round(this.visibleTop(lane)) + (this.isNode(lane) ? 24.5 : 18.5);
  }
  /** A session's name and line stay in view while its rows scroll. @param {number} lane */
  visibleTop(lane) {
    const top = this.laneTop[lane];
    return this.isNode(lane) ? top
      : Math.max(top, Math.min(this.sessionsTop, top + this.run.lastRowByLane[lane] * ROW_HEIGHT));
  }
  /** @param {number} lane @param {number} row */
  rowTop(lane, row) { return Math.round(this.laneTop[lane]) + 18.5 + row * ROW_HEIGHT; }
  /** @param {number} lane @param {number} row */
  isRowHidden(lane, row) {
    const top = this.rowTop(lane, row);
    return this.isLaneHidden(lane) || top < this.laneY(lane) || top + BOX_HEIGHT > this.height - 14;
  }
  /** @param {number} lane */
  isLaneHidden(lane) {
    return !this.isNode(lane) &&
      (this.visibleTop(lane) < this.sessionsTop - 10 || this.laneY(lane) + BOX_HEIGHT > this.height - 14);
  }

  /**
   * Returns [x1, y1, x2, y2] for message `i`. A lost message's arrow stops short of the next lane.
   * @param {number} i
   */
  arrowOf(i) {
    const {from, to, at} = this.run.events;
    const time = at[i] + (this.run.instantReplies.has(i) ? 0.5 : 0);
    const [x1, y1, y2] = [this.xOfTime(time - transitTimeOf(this.run, i)), this.laneY(from[i]), this.laneY(to[i])];
    if (!isLost(this.run, i)) return [x1, y1, this.xOfTime(time), y2];
    return [x1, y1, x1 + 8, y1 + Math.sign(y2 - y1) * Math.max(24, this.nodeHeight * 0.45)];
  }

  /**
   * Returns the rectangle of operation `i`. An unanswered one extends to the session's next operation, if any.
   * @param {number} i
   */
  boxOf(i) {
    const {at, took, lane, row} = this.run.operations;
    const left = this.xOfPosition(this.shown.startPositions[i]);
    const top = this.rowTop(lane[i], row[i]);
    let right = this.xOfPosition(this.shown.endPositions[i]);
    if (took[i] < 0) {
      const startTimes = this.run.operationsByLane[lane[i]].at;
      const next = startTimes[lowerBound(startTimes, at[i] + 1)];
      right = next === undefined ? Math.max(left + 190, this.shown.involvedOperations.includes(i) ? this.width : 0)
        : this.xOfTime(next);
    }
    return {left, right: Math.max(right, left + 3), top, bottom: top + BOX_HEIGHT};
  }

  // --- What is in view ---

  /**
   * Calls `visit` for each shown event that overlaps `begin` to `end`, oldest first.
   * @param {(event: number) => void} visit
   */
  forEachVisibleEvent(visit, begin = this.fromTime, end = this.toTime) {
    const {run} = this;
    const {at, from, to} = run.events;
    const last = lowerBound(at, end + run.maxTransitTime);
    for (let i = lowerBound(at, begin); i < last; ++i) {
      if (this.shown.events[i] && at[i] - transitTimeOf(run, i) <= end && !this.isLaneHidden(from[i]) &&
          !this.isLaneHidden(to[i])) {
        visit(i);
      }
    }
  }

  // Does not count the events that are filtered out.
  countEventsInView() {
    const {at} = this.run.events;
    return this.shown.shownCountBefore[lowerBound(at, this.toTime)] -
      this.shown.shownCountBefore[lowerBound(at, this.fromTime)];
  }

  /**
   * Returns the session's operations that may be in view, plus the one before them, whose box may reach into the view.
   * That one is omitted if it is the session's last and is not in the selected problem.
   * @param {number} lane
   */
  operationsNearView(lane) {
    const {rows, at} = this.run.operationsByLane[lane];
    const first = lowerBound(at, this.fromTime - this.run.maxOperationTime);
    const includesPrevious = first > 0 &&
      (first < at.length || this.shown.involvedOperations.includes(rows[first - 1]));
    return rows.subarray(includesPrevious ? first - 1 : first, lowerBound(at, this.toTime));
  }

  /** @param {number} lane */
  operationsInView(lane) {
    const {operations, endPositions} = this.shown;
    const {took} = this.run.operations;
    const inView = [];
    for (const i of this.operationsNearView(lane)) {
      if (operations[i] && (took[i] < 0 || endPositions[i] >= this.left)) inView.push(i);
    }
    return inView;
  }

  /** @param {(operation: number) => void} visit */
  forEachVisibleOperation(visit) {
    const {row} = this.run.operations;
    for (const lane of this.sessionLanes) {
      if (!this.isLaneHidden(lane)) {
        for (const i of this.operationsInView(lane)) if (!this.isRowHidden(lane, row[i])) visit(i);
      }
    }
  }

  /** Returns the operation or event at the point (x, y). @param {number} x @param {number} y */
  hitTest(x, y) {
    const topmostFirst = [...this.drawnBoxes].reverse();
    for (const margin of x < this.gutterWidth ? [] : [0, 2]) {
      const hit = topmostFirst.find(([, box]) =>
        x >= box.left - margin && x <= box.right + margin && y >= box.top && y <= box.bottom);
      if (hit) return {operation: hit[0], event: NONE};
    }
    let event = NONE;
    let nearestDistance = 8;
    this.forEachVisibleEvent((i) => {
      const [x1, y1, x2, y2] = this.arrowOf(i);
      const squaredLength = (x2 - x1) ** 2 + (y2 - y1) ** 2;
      const fraction = squaredLength
        ? Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / squaredLength)) : 0;
      const distance = Math.hypot(x - x1 - fraction * (x2 - x1), y - y1 - fraction * (y2 - y1));
      if (distance < nearestDistance) [nearestDistance, event] = [distance, i];
    });
    return {operation: NONE, event};
  }

  // --- Drawing ---

  draw() {
    this.layOut();
    const {context, labels} = this;
    this.colourCache.clear();
    this.drawnBoxes = [];
    labels.clear();
    context.fillStyle = this.colour('--paper');
    context.fillRect(0, 0, this.width, this.height);
    drawAxis(this);
    this.drawClipped(() => drawLanes(this));
    drawLaneNames(this);
    drawOutOfViewHints(this);
    this.drawClipped(() => {
      if (this.cursor !== NONE && this.selectedEvent === NONE && this.selectedOperation === NONE) {
        this.setPen('--faint', 1, [2, 3]);
        this.drawLine(this.xOfTime(this.cursor), AXIS_HEIGHT, this.xOfTime(this.cursor), this.height);
      }
      drawTokenLines(this);
      drawOperations(this);
      drawMessages(this);
      drawProblems(this);
    });
    labels.drawAll(this.width, this.height, (name) => this.colour(name));
  }

  /** @param {string} name a property in page.css */
  colour(name) {
    let colour = this.colourCache.get(name);
    if (colour === undefined) {
      this.colourCache.set(name, colour = getComputedStyle(document.documentElement).getPropertyValue(name).trim());
    }
    return colour;
  }

  /** @param {string} colour @param {number[]} dashes */
  setPen(colour, width = 1, dashes = []) {
    this.context.strokeStyle = this.context.fillStyle = this.colour(colour);
    this.context.lineWidth = width;
    this.context.setLineDash(dashes);
  }

  /** @param {number} x1 @param {number} y1 @param {number} x2 @param {number} y2 */
  drawLine(x1, y1, x2, y2) {
    this.context.beginPath();
    this.context.moveTo(x1, y1);
    this.context.lineTo(x2, y2);
    this.context.stroke();
  }

  /** @param {() => void} draw */
  drawClipped(draw) {
    this.context.save();
    this.context.beginPath();
    this.context.rect(this.gutterWidth, AXIS_HEIGHT, this.plotWidth, this.height);
    this.context.clip();
    draw();
    this.context.restore();
  }
}
