// The run of this page, which part of it is in view, and what is selected.
import {describeEvent, describeOperation, makeElement, eventTitle, fateOf, makeParagraph} from './details.js';
import {Picture} from './picture.js';
import {NONE, Run, endTimeOf, lowerBound, isLost, operationOf, timeText, wrongMessageOf} from './run.js';
import {OverviewStrip} from './strip.js';

/** @type {(id: string) => any} */
export const $ = (id) => document.getElementById(id);
export const run = new Run(JSON.parse($('run').textContent));
export const picture = new Picture($('picture'), run);
export const strip = new OverviewStrip($('strip'), picture);

// With more time-axis units per pixel than this, labels do not fit.
const MAX_LEGIBLE_UNITS_PER_PX = 1.7;

let isRedrawScheduled = false;
let nearbyListTimer = 0;
let nearbyListOrigin = NONE;
export function scheduleRedraw() {
  if (isRedrawScheduled) return;
  isRedrawScheduled = true;
  requestAnimationFrame(() => {
    isRedrawScheduled = false;
    picture.draw();
    strip.draw();
    // While nothing is selected, refresh the list of nearby events once the view has stopped moving.
    clearTimeout(nearbyListTimer);
    if (picture.cursor === NONE && nearbyListOrigin !== picture.stepOrigin) {
      nearbyListTimer = window.setTimeout(fillNearbyEvents, 150);
    }
  });
}

// --- Moving ---

/** @param {number} left @param {number} right */
export function showPositionRange(left, right) {
  const axisWidth = picture.scale.width;
  const span = Math.max(0.5, Math.min(right - left, Math.max(axisWidth * 2, picture.plotWidth)));
  picture.left = Math.max(-0.1 * span, Math.min(left, axisWidth - span / 2));
  picture.right = picture.left + span;
  scheduleRedraw();
}

/** @param {number} from @param {number} to */
export function showTimeRange(from, to) {
  showPositionRange(picture.scale.positionOf(from), picture.scale.positionOf(to));
}

/** Shows this range of axis positions, with margins for labels. @param {number} left @param {number} right */
function showWithMargins(left, right) {
  const [leftMargin, rightMargin] = [16, Math.min(110, picture.plotWidth / 5)];
  const unitsPerPixel = Math.max(picture.scale.isLinear ? 0 : 0.4,
    (right - left) / Math.max(1, picture.plotWidth - leftMargin - rightMargin));
  showPositionRange(left - leftMargin * unitsPerPixel, left + (picture.plotWidth - leftMargin) * unitsPerPixel);
}

function fitToWidth() { showWithMargins(0, picture.scale.width); }

export function showWholeRun() {
  if (picture.shown.onlyProblem) changeFilter(() => { picture.shown.onlyProblem = $('only').checked = false; });
  fitToWidth();
}

/** @param {number} factor @param {number} anchorFraction the zoom's fixed point, as a fraction of the width */
export function zoom(factor, anchorFraction = 0.5) {
  const span = picture.right - picture.left;
  const anchor = picture.left + span * anchorFraction;
  showPositionRange(anchor - span * anchorFraction * factor, anchor + span * (1 - anchorFraction) * factor);
}

/** @param {number} fraction */
export function pan(fraction) {
  const distance = (picture.right - picture.left) * fraction;
  showPositionRange(picture.left + distance, picture.right + distance);
}

/**
 * Moves so that this time and this row of the lane are in view.
 * @param {number} time @param {number} lane @param {number} row
 */
export function scrollIntoView(time, lane, row = 0) {
  const position = picture.scale.positionOf(time);
  const span = picture.right - picture.left;
  if (position < picture.left + span * 0.01 || position > picture.right - span * 0.02) {
    showPositionRange(position - span / 2, position + span / 2);
  }
  picture.layOut();
  if (picture.isNode(lane) || !picture.isRowHidden(lane, row)) return;
  picture.scrollTop +=
    picture.rowTop(lane, row) - picture.rowTop(lane, 0) + picture.laneTop[lane] - picture.sessionsTop;
}

/** Applies a filter change, keeping the same time range in view. @param {() => void} change */
export function changeFilter(change) {
  const showsWholeRun = picture.left <= 0 && picture.right >= picture.scale.width;
  const {fromTime, toTime} = picture;
  change();
  picture.shown.update();
  if (showsWholeRun) fitToWidth(); else showTimeRange(Math.max(fromTime, run.begin), Math.min(toTime, run.end));
  fillDetails();
}

// --- Selecting ---

/** @param {number} event */
export function selectEvent(event) {
  if (event === NONE) return;
  const {at, from, to} = run.events;
  const operation = operationOf(run, event);
  select(event, operation, at[event]);
  scrollIntoView(at[event], Math.max(from[event], to[event]), run.operations.row[operation]);
}

/** @param {number} operation */
export function selectOperation(operation) {
  select(NONE, operation, endTimeOf(run, operation));
  scrollIntoView(picture.cursor, run.operations.lane[operation], run.operations.row[operation]);
}

/** @param {number} event @param {number} operation @param {number} cursor */
export function select(event, operation, cursor) {
  Object.assign(picture, {selectedEvent: event, selectedOperation: operation, cursor});
  fillDetails();
  scheduleRedraw();
}

function fillDetails() {
  const {selectedOperation, selectedEvent, shown} = picture;
  const parts = [];
  if (selectedOperation !== NONE) parts.push(...describeOperation(run, selectedOperation));
  if (selectedEvent !== NONE) parts.push(...describeEvent(run, selectedEvent));
  const others = shown.involvedOperations.includes(selectedOperation)
    ? shown.involvedOperations.filter((i) => i !== selectedOperation) : [];
  if (others.length) {
    parts.push(makeElement('h2', 'Also involved'), ...others.slice(0, 5).flatMap((i) => describeOperation(run, i)));
  }
  if (!parts.length) {
    parts.push(makeParagraph('Select something in the picture, or step through the events with ← and →.'));
  }
  $('details').replaceChildren(...parts);
  fillNearbyEvents();
}

/**
 * Returns the first shown event from `startIndex` in `direction`, on `lane` if given; NONE if there is none.
 * @param {number} startIndex @param {number} direction
 */
export function findShownEvent(startIndex, direction, lane = NONE) {
  const {from, to} = run.events;
  for (let i = startIndex; i >= 0 && i < run.eventGroups.length; i += direction) {
    if (picture.shown.events[i] && (lane === NONE || from[i] === lane || to[i] === lane)) return i;
  }
  return NONE;
}

function fillNearbyEvents() {
  const {at} = run.events;
  const middle = picture.selectedEvent === NONE ? lowerBound(at, picture.stepOrigin) : picture.selectedEvent;
  nearbyListOrigin = picture.stepOrigin;
  const listed = [];
  for (let i = findShownEvent(middle - 1, -1); i !== NONE && listed.length < 12; i = findShownEvent(i - 1, -1)) {
    listed.unshift(i);
  }
  for (let i = findShownEvent(middle, 1), n = 0; i !== NONE && n < 18; i = findShownEvent(i + 1, 1), ++n) {
    listed.push(i);
  }
  $('nearby').hidden = !listed.length;
  $('around').replaceChildren(...listed.map((i) => {
    const item = makeElement('li', '', {onclick: () => selectEvent(i)});
    item.append(makeElement('time', timeText(run, at[i])),
      makeElement('span', `${eventTitle(run, i)}${isLost(run, i) ? ` ✖ ${fateOf(run, i)}` : ''}`));
    if (i === picture.selectedEvent) item.setAttribute('aria-current', 'true');
    return item;
  }));
}

// --- The initial view ---

/**
 * Shows this range of axis positions, plus as much earlier context as stays legible.
 * @param {number} left @param {number} right
 */
function showWithContext(left, right) {
  const {plotWidth, scale} = picture;
  if (!scale.isLinear && scale.width <= plotWidth * MAX_LEGIBLE_UNITS_PER_PX * 0.85) return fitToWidth();
  const spare = Math.max(0, (scale.isLinear ? right - left + 20 : plotWidth * 0.8) - (right - left));
  const end = Math.min(scale.width, Math.max(right + spare * 0.2, right - left + spare));
  showWithMargins(Math.max(0, Math.min(left, end - (right - left) - spare)), end);
}

/**
 * Returns the range of axis positions that the selected problem spans.
 * @param {number[]} operations the problem's operations to include
 */
function problemPositionRange(operations) {
  const {problem, scale} = picture.shown;
  const times = operations.flatMap((i) => [run.operations.at[i], endTimeOf(run, i)]);
  if (!times.length) times.push(problem && problem.at !== NONE ? Math.min(problem.at, run.end) : run.end);
  return [times.reduce((a, b) => Math.min(a, b)), times.reduce((a, b) => Math.max(a, b))]
    .map((time) => scale.positionOf(time));
}

/**
 * @param {import('./run.js').Problem} problem
 * @param {boolean} [hidesOthers] whether to hide everything else; by default, only if the problem's operations are too
 *   far
 * apart
 */
export function showProblem(problem, hidesOthers) {
  const {shown} = picture;
  Object.assign(shown, {problem, onlyProblem: Boolean(hidesOthers)});
  shown.update();
  // Update the controls and the diff before measuring, because they change the canvas size.
  $('only').parentElement.hidden = !shown.involvedOperations.length;
  run.problems.forEach((other, index) =>
    $('problems').children[index].toggleAttribute('aria-current', other === problem));
  picture.measure();
  const message = wrongMessageOf(run, problem);
  const operation = problem.operations.find((i) => run.operations.wrong[i]) ?? problem.operations[0];
  let [left, right] = problemPositionRange(shown.involvedOperations);
  if (!hidesOthers && right - left > Math.max(picture.plotWidth, 500) * MAX_LEGIBLE_UNITS_PER_PX) {
    shown.onlyProblem = hidesOthers === undefined;
    shown.update();
    [left, right] = problemPositionRange(shown.onlyProblem ? shown.involvedOperations : [operation]);
  }
  $('only').checked = shown.onlyProblem;
  if (shown.onlyProblem) showWithMargins(left, right); else showWithContext(left, right);
  picture.scrollTop = 0;
  if (message !== NONE) selectEvent(message);
  else if (operation !== undefined) selectOperation(operation);
  else select(NONE, NONE, problem.at === NONE ? run.end : problem.at);
}

// Sets the initial view of a run without problems: from the first client request, or the whole run if it is short.
export function showBeginning() {
  picture.shown.update();
  picture.measure();
  const {plotWidth, scale} = picture;
  const hasOperations = run.operations.at.length > 0;
  const left = hasOperations ? scale.positionOf(run.operations.at[0]) : 0;
  if (scale.width <= plotWidth * 2) fitToWidth();
  else showWithMargins(left, left + plotWidth * (run.nodeCount > 3 ? 0.5 : 1));
  select(NONE, NONE, NONE);
}
