// Draws the lanes: their lines and names, and the terms, indexes and faults of the nodes.
import {AXIS} from './axis.js';
import {BOLD, RANK, SMALL, along} from './labels.js';
import {NONE, firstFrom, lastUntil, stateAt} from './run.js';

/** @typedef {import('./picture.js').Picture} Picture */

/** @param {Picture} picture */
export function drawLanes(picture) {
  drawCurves(picture);
  drawBands(picture);
  for (let lane = 0; lane < picture.run.nodes; ++lane) drawTerms(picture, lane);
}

/**
 * Draws each lane's horizontal line, with its name at the left.
 * @param {Picture} picture
 */
export function drawNames(picture) {
  const {run, labels, gutter} = picture;
  for (let lane = 0; lane < run.lanes.length; ++lane) {
    if (picture.hidden(lane)) continue;
    const y = picture.wire(lane);
    picture.pen('--faint');
    picture.line(gutter - 8, y, picture.width, y);
    labels.reserved.push({left: gutter, top: y - 2, right: picture.width, bottom: y + 2});
    const lines = [run.lanes[lane], ...(lane < run.nodes - run.services && picture.showsStates ? stateWords(picture, lane) : [])];
    lines.forEach((text, line) => {
      if (line && 14 * line + 22 > picture.nodeHeight) return;
      labels.add({
        texts: line ? [text] : shortenings(text), places: (width) => [[gutter - 12 - width, y + 14 * line]],
        colour: line ? '--faint' : '--ink', font: line ? SMALL : BOLD, rank: RANK.name,
      });
    });
  }
}

/** Draws hints about how many events and sessions are out of view. @param {Picture} picture */
export function drawHints(picture) {
  const {run, shown, labels, outOfView} = picture;
  const y = picture.height - 8;
  const style = {colour: '--faint', font: SMALL, rank: RANK.name};
  const later = run.groups.length ? shown.before[run.groups.length] - shown.before[firstFrom(run.events.at, picture.to)]
    : shown.operations.subarray(firstFrom(run.operations.at, picture.to)).reduce((sum, one) => sum + one, 0);
  if (later) {
    const more = `${later.toLocaleString('en')} more`;
    const texts = [`${more} ${run.groups.length ? 'event' : 'operation'}${later === 1 ? '' : 's'}: drag, or press D →`, `${more} →`];
    labels.add({...style, texts: texts.slice(picture.width < 600 ? 1 : 0), places: (width) => [[picture.width - 8 - width, y]], colour: '--ink'});
  }
  if (!picture.hasRowsOutOfView) return;
  const more = outOfView ? `${outOfView} more session${outOfView === 1 ? '' : 's'}` : 'more requests';
  labels.add({...style, texts: [`${more}: drag up or down`, more], places: () => [[picture.gutter + 4, y]]});
}

/** Returns `name`, then ever shorter abbreviations to use if it does not fit. @param {string} name */
function shortenings(name) {
  const letters = [...name];
  const ends = [16, 8, 4, 2].filter((end) => 2 * end < letters.length - 1);
  return [name, ...ends.map((end) => `${letters.slice(0, end).join('')}…${letters.slice(-end).join('')}`)];
}

/**
 * Returns text lines for a node's state at the cursor, or at the right edge if there is no cursor.
 * @param {Picture} picture @param {number} lane
 */
function stateWords({run, cursor, to}, lane) {
  const state = stateAt(run, lane, cursor === NONE ? to : cursor);
  if (state === undefined) return [];
  const {leads, term, commit, applied} = run.states;
  return [
    term[state] ? `${leads[state] ? 'leads ' : ''}term ${term[state]}` : '',
    commit[state] ? `commit ${commit[state]}` : '',
    applied[state] ? `applied ${applied[state]}` : '',
  ].filter(Boolean);
}

/** @param {Picture} picture @param {number} lane */
function drawTerms(picture, lane) {
  const {context, run} = picture;
  const {term, leads} = run.states;
  const {rows, at} = run.terms[lane];
  const y = picture.wire(lane);
  for (let i = Math.max(0, lastUntil(at, picture.from)); i < at.length && at[i] <= picture.to; ++i) {
    const first = rows[i];
    const [left, right] = picture.across(at[i], at[i + 1] ?? NONE);
    if (term[first] === 0 || right <= left) continue;
    context.fillStyle = picture.colour(`--term${term[first] % 4}`);
    context.fillRect(left, y - 6, right - left + 0.5, 12);
    context.fillStyle = picture.colour('--ink');
    if (leads[first]) context.fillRect(left, y - 2, right - left, 4);
    picture.labels.add({
      texts: [`${leads[first] ? 'leads ' : ''}term ${term[first]}`], places: along(left + 5, right - 2, y - 15),
      colour: leads[first] ? '--ink' : '--faint', font: SMALL, rank: RANK.term,
    });
  }
}

/** @param {Picture} picture */
function drawBands(picture) {
  const {context} = picture;
  for (const [lane, from, to, text] of picture.run.bands) {
    const [left, right] = picture.across(from, to);
    if (right < left || (lane !== NONE && picture.hidden(lane))) continue;
    const y = picture.wire(lane);
    const [top, height] = lane === NONE ? [AXIS + 2, 18] : [y - 23, 46];
    context.fillStyle = hatch(picture, text === 'down');
    context.fillRect(left, top, Math.max(1, right - left), height);
    if (right - left < 14) continue;
    picture.labels.add({
      texts: [text, text.split(/ from |[:;]/)[0]],
      places: (width) => along(left + 6, Math.max(right, left + 6 + Math.min(width, 3 * (right - left))), lane === NONE ? y : y + 15)(width),
      colour: '--fault', font: `bold ${SMALL}`, rank: RANK.fault,
    });
  }
}

/** @type {Map<string, CanvasPattern>} */
const hatches = new Map();

/** @param {Picture} picture @param {boolean} dense */
function hatch(picture, dense) {
  const name = `${dense}${picture.colour('--fault')}`;
  const known = hatches.get(name);
  if (known) return known;
  const tile = Object.assign(document.createElement('canvas'), {width: 8, height: 8});
  const pen = /** @type {CanvasRenderingContext2D} */ (tile.getContext('2d'));
  pen.strokeStyle = picture.colour('--fault');
  pen.globalAlpha = dense ? 0.45 : 0.3;
  pen.lineWidth = dense ? 2 : 1;
  for (const shift of [-8, 0, 8]) {
    pen.moveTo(shift, 8);
    pen.lineTo(shift + 8, 0);
  }
  pen.stroke();
  const pattern = /** @type {CanvasPattern} */ (picture.context.createPattern(tile, 'repeat'));
  hatches.set(name, pattern);
  return pattern;
}

/**
 * Draws each node's commit and applied indexes on a shared scale, so that a lagging node's curve is lower.
 * @param {Picture} picture
 */
function drawCurves(picture) {
  const {run, context, from, to} = picture;
  const {commit, applied} = run.states;
  let least = Infinity;
  let most = 0;
  for (let lane = 0; lane < run.nodes; ++lane) {
    const {rows, at} = run.statesOf[lane];
    for (let i = Math.max(0, lastUntil(at, from)); i < at.length && at[i] <= to; ++i) {
      const state = rows[i];
      if (commit[state]) least = Math.min(least, commit[state], applied[state] || Infinity);
      most = Math.max(most, commit[state], applied[state]);
    }
  }
  if (most < least) return;
  const room = Math.min(30, picture.nodeHeight - 38);
  for (let lane = 0; lane < run.nodes; ++lane) {
    const base = picture.wire(lane) + 13 + room;
    const height = (/** @type {number} */ index) => index ? base - 3 - (index - least) * room / Math.max(1, most - least) : base;
    // Draw the commit index as a filled area, because a curve could be mistaken for the node's own horizontal line.
    const steps = trace(picture, run.commits[lane], commit, height);
    context.lineTo(picture.width, base);
    context.fillStyle = picture.colour('--committed');
    context.fill();
    for (const [index, left, right] of room < 20 ? [] : steps) {
      picture.labels.add({
        texts: [`commit ${index}`], places: along(left + 4, right - 2, base - 7),
        colour: '--faint', ground: '--committed', font: SMALL, rank: RANK.index, hides: 0,
      });
    }
    if (!run.applications[lane].rows.some((row) => applied[row])) continue;
    trace(picture, run.applications[lane], applied, height);
    picture.pen('--applied', 1, [2, 3]);
    context.stroke();
  }
}

/**
 * Builds a step curve as the canvas path, skipping steps too small to see, which saves time. Returns the steps wide
 * enough to label.
 * @param {Picture} picture @param {import('./run.js').Series} series @param {Float64Array} values
 * @param {(index: number) => number} height
 */
function trace(picture, {rows, at}, values, height) {
  const {context, from, to} = picture;
  const places = picture.scale.placesOf(at);
  const least = 2 * (picture.right - picture.left) / picture.room;
  const steps = [];
  let y = height(0);
  let begun = false;
  context.beginPath();
  for (let i = Math.max(0, lastUntil(at, from)); i < at.length && at[i] <= to;) {
    const value = values[rows[i]];
    const left = Math.max(picture.gutter, picture.column(places[i]));
    const right = i + 1 < at.length ? Math.min(picture.width, picture.column(places[i + 1])) : picture.width;
    if (Math.abs(y - height(value)) >= 0.25) {
      context.lineTo(left, y);
      context.lineTo(left, y = height(value));
      begun = true;
    }
    if (value && right - left > 50) steps.push([value, left, right]);
    i = Math.max(i + 1, firstFrom(places, places[i] + least) - 1);
  }
  if (begun) context.lineTo(picture.width, y);
  return steps;
}
