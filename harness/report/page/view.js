// The run of this page, which part of it is in view, and what is selected.
import {describeEvent, describeOperation, element, eventTitle, paragraph} from './details.js';
import {Picture} from './picture.js';
import {NONE, Run, endOf, firstFrom, isLost, operationOf, timeText, wrongMessageOf} from './run.js';
import {Strip} from './strip.js';

/** @type {(id: string) => any} */
export const $ = (id) => document.getElementById(id);
export const run = new Run(JSON.parse($('run').textContent));
export const picture = new Picture($('picture'), run);
export const strip = new Strip($('strip'), picture);

// With more time-axis units per pixel than this, labels do not fit.
const LEGIBLE = 1.7;

let planned = false;
let listing = 0;
let listedAt = NONE;
export function redraw() {
  if (planned) return;
  planned = true;
  requestAnimationFrame(() => {
    planned = false;
    picture.draw();
    strip.draw();
    // While nothing is selected, refresh the list of nearby events once the view has stopped moving.
    clearTimeout(listing);
    if (picture.cursor === NONE && listedAt !== picture.moment) listing = window.setTimeout(listAround, 150);
  });
}

// --- Moving ---

/** @param {number} left @param {number} right the time-axis positions to show */
export function look(left, right) {
  const all = picture.scale.width;
  const span = Math.max(0.5, Math.min(right - left, Math.max(all * 2, picture.room)));
  picture.left = Math.max(-0.1 * span, Math.min(left, all - span / 2));
  picture.right = picture.left + span;
  redraw();
}

/** @param {number} from @param {number} to the time range to show */
export function show(from, to) { look(picture.scale.place(from), picture.scale.place(to)); }

/** Shows this range of axis positions, with margins for labels. @param {number} left @param {number} right */
function frame(left, right) {
  const [before, after] = [16, Math.min(110, picture.room / 5)];
  const pixel = Math.max(picture.scale.even ? 0 : 0.4, (right - left) / Math.max(1, picture.room - before - after));
  look(left - before * pixel, left + (picture.room - before) * pixel);
}

function showAll() { frame(0, picture.scale.width); }

export function showWholeRun() {
  if (picture.shown.onlyProblem) filter(() => { picture.shown.onlyProblem = $('only').checked = false; });
  showAll();
}

/** @param {number} factor @param {number} share the zoom's fixed point, as a fraction of the width */
export function zoom(factor, share = 0.5) {
  const span = picture.right - picture.left;
  const around = picture.left + span * share;
  look(around - span * share * factor, around + span * (1 - share) * factor);
}

/** @param {number} part */
export function pan(part) {
  const by = (picture.right - picture.left) * part;
  look(picture.left + by, picture.right + by);
}

/**
 * Moves so that this time and this row of the lane are in view.
 * @param {number} time @param {number} lane @param {number} row
 */
export function reveal(time, lane, row = 0) {
  const place = picture.scale.place(time);
  const span = picture.right - picture.left;
  if (place < picture.left + span * 0.01 || place > picture.right - span * 0.02) look(place - span / 2, place + span / 2);
  picture.layOut();
  if (picture.isNode(lane) || !picture.hiddenRow(lane, row)) return;
  picture.top += picture.rowTop(lane, row) - picture.rowTop(lane, 0) + picture.laneTop[lane] - picture.sessionsTop;
}

/** Applies a filter change, keeping the same time range in view. @param {() => void} change */
export function filter(change) {
  const whole = picture.left <= 0 && picture.right >= picture.scale.width;
  const {from, to} = picture;
  change();
  picture.shown.update();
  if (whole) showAll(); else show(Math.max(from, run.begin), Math.min(to, run.end));
  describe();
}

// --- Selecting ---

/** @param {number} event */
export function selectEvent(event) {
  if (event === NONE) return;
  const {at, from, to} = run.events;
  const operation = operationOf(run, event);
  select(event, operation, at[event]);
  reveal(at[event], Math.max(from[event], to[event]), run.operations.row[operation]);
}

/** @param {number} operation */
export function selectOperation(operation) {
  select(NONE, operation, endOf(run, operation));
  reveal(picture.cursor, run.operations.lane[operation], run.operations.row[operation]);
}

/** @param {number} event @param {number} operation @param {number} cursor */
export function select(event, operation, cursor) {
  Object.assign(picture, {event, operation, cursor});
  describe();
  redraw();
}

function describe() {
  const {operation, event, shown} = picture;
  const parts = [];
  if (operation !== NONE) parts.push(...describeOperation(run, operation));
  if (event !== NONE) parts.push(...describeEvent(run, event));
  const others = shown.involved.includes(operation) ? shown.involved.filter((i) => i !== operation) : [];
  if (others.length) parts.push(element('h2', 'Also involved'), ...others.slice(0, 5).flatMap((i) => describeOperation(run, i)));
  if (!parts.length) parts.push(paragraph('Select something in the picture, or step through the events with ← and →.'));
  $('details').replaceChildren(...parts);
  listAround();
}

/**
 * Returns the first shown event from index `place` in `direction`, on `lane` if given; NONE if there is none.
 * @param {number} place @param {number} direction
 */
export function neighbour(place, direction, lane = NONE) {
  const {from, to} = run.events;
  for (let i = place; i >= 0 && i < run.groups.length; i += direction) {
    if (picture.shown.events[i] && (lane === NONE || from[i] === lane || to[i] === lane)) return i;
  }
  return NONE;
}

function listAround() {
  const {at} = run.events;
  const middle = picture.event === NONE ? firstFrom(at, picture.moment) : picture.event;
  listedAt = picture.moment;
  const listed = [];
  for (let i = neighbour(middle - 1, -1); i !== NONE && listed.length < 12; i = neighbour(i - 1, -1)) listed.unshift(i);
  for (let i = neighbour(middle, 1), n = 0; i !== NONE && n < 18; i = neighbour(i + 1, 1), ++n) listed.push(i);
  $('nearby').hidden = !listed.length;
  $('around').replaceChildren(...listed.map((i) => {
    const item = element('li', '', {onclick: () => selectEvent(i)});
    item.append(element('time', timeText(run, at[i])), element('span', `${eventTitle(run, i)}${isLost(run, i) ? ' ✖ lost' : ''}`));
    if (i === picture.event) item.setAttribute('aria-current', 'true');
    return item;
  }));
}

// --- The initial view ---

/**
 * Shows this range of axis positions, plus as much earlier context as stays legible.
 * @param {number} left @param {number} right
 */
function frameWithContext(left, right) {
  const {room, scale} = picture;
  if (!scale.even && scale.width <= room * LEGIBLE * 0.85) return showAll();
  const spare = Math.max(0, (scale.even ? right - left + 20 : room * 0.8) - (right - left));
  const end = Math.min(scale.width, Math.max(right + spare * 0.2, right - left + spare));
  frame(Math.max(0, Math.min(left, end - (right - left) - spare)), end);
}

/**
 * Returns the range of axis positions that the selected problem spans.
 * @param {number[]} operations the problem's operations to include
 */
function problemPlaces(operations) {
  const {problem, scale} = picture.shown;
  const times = operations.flatMap((i) => [run.operations.at[i], endOf(run, i)]);
  if (!times.length) times.push(problem && problem.at !== NONE ? Math.min(problem.at, run.end) : run.end);
  return [times.reduce((a, b) => Math.min(a, b)), times.reduce((a, b) => Math.max(a, b))].map((time) => scale.place(time));
}

/**
 * @param {import('./run.js').Problem} problem
 * @param {boolean} [alone] whether to hide everything else; by default, only if the problem's operations are too far
 * apart
 */
export function showProblem(problem, alone) {
  const {shown} = picture;
  Object.assign(shown, {problem, onlyProblem: Boolean(alone)});
  shown.update();
  // Update the controls and the diff before measuring, because they change the canvas size.
  $('only').parentElement.hidden = !shown.involved.length;
  run.problems.forEach((one, number) => $('problems').children[number].toggleAttribute('aria-current', one === problem));
  picture.measure();
  const message = wrongMessageOf(run, problem);
  const operation = problem.operations.find((i) => run.operations.wrong[i]) ?? problem.operations[0];
  let [left, right] = problemPlaces(shown.involved);
  if (!alone && right - left > Math.max(picture.room, 500) * LEGIBLE) {
    shown.onlyProblem = alone === undefined;
    shown.update();
    [left, right] = problemPlaces(shown.onlyProblem ? shown.involved : [operation]);
  }
  $('only').checked = shown.onlyProblem;
  if (shown.onlyProblem) frame(left, right); else frameWithContext(left, right);
  picture.top = 0;
  if (message !== NONE) selectEvent(message);
  else if (operation !== undefined) selectOperation(operation);
  else select(NONE, NONE, problem.at === NONE ? run.end : problem.at);
}

// Sets the initial view of a run without problems: from the first client request, or the whole run if it is short.
export function showBeginning() {
  picture.shown.update();
  picture.measure();
  const {room, scale} = picture;
  const asks = run.operations.at.length > 0;
  const left = asks ? scale.place(run.operations.at[0]) : 0;
  if (scale.width <= room * 2) showAll(); else frame(left, left + room * (run.nodes > 3 ? 0.5 : 1));
  select(NONE, NONE, NONE);
}
