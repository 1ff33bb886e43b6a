// Draws the lanes: their lines and names, and the terms, indexes and faults of the nodes.
import {AXIS_HEIGHT} from './axis.js';
import {BOLD_FONT, LABEL_RANK, SMALL_FONT, positionsAlong} from './labels.js';
import {NONE, lowerBound, lastAtMost, stateAt} from './run.js';

/** @typedef {import('./picture.js').Picture} Picture */

/** @param {Picture} picture */
export function drawLanes(picture) {
  drawIndexCurves(picture);
  drawFaultBands(picture);
  for (let lane = 0; lane < picture.run.nodeCount; ++lane) drawTerms(picture, lane);
}

/**
 * Draws each lane's horizontal line, with its name at the left.
 * @param {Picture} picture
 */
export function drawLaneNames(picture) {
  const {run, labels, gutterWidth} = picture;
  for (let lane = 0; lane < run.lanes.length; ++lane) {
    if (picture.isLaneHidden(lane)) continue;
    const y = picture.laneY(lane);
    picture.setPen('--faint');
    picture.drawLine(gutterWidth - 8, y, picture.width, y);
    labels.reservedAreas.push({left: gutterWidth, top: y - 2, right: picture.width, bottom: y + 2});
    const lines = [run.lanes[lane],
      ...(lane < run.nodeCount - run.serviceCount && picture.showsStates ? stateLinesOf(picture, lane) : [])];
    lines.forEach((text, line) => {
      if (line && 14 * line + 22 > picture.nodeHeight) return;
      labels.add({
        texts: line ? [text] : abbreviationsOf(text), positions: (width) => [[gutterWidth - 12 - width, y + 14 * line]],
        colour: line ? '--faint' : '--ink', font: line ? SMALL_FONT : BOLD_FONT, rank: LABEL_RANK.name,
      });
    });
  }
}

/** Says how many events and sessions are out of view. @param {Picture} picture */
export function drawOutOfViewHints(picture) {
  const {run, shown, labels, hiddenSessionCount} = picture;
  const y = picture.height - 8;
  const style = {colour: '--faint', font: SMALL_FONT, rank: LABEL_RANK.name};
  const laterCount = run.eventGroups.length
    ? shown.shownCountBefore[run.eventGroups.length] - shown.shownCountBefore[lowerBound(run.events.at, picture.toTime)]
    : shown.operations.subarray(lowerBound(run.operations.at, picture.toTime))
      .reduce((sum, isShown) => sum + isShown, 0);
  if (laterCount) {
    const more = `${laterCount.toLocaleString('en')} more`;
    const texts = [
      `${more} ${run.eventGroups.length ? 'event' : 'operation'}${laterCount === 1 ? '' : 's'}: drag, or press D →`,
      `${more} →`,
    ];
    labels.add({
      ...style, texts: texts.slice(picture.width < 600 ? 1 : 0), positions: (width) => [[picture.width - 8 - width, y]],
      colour: '--ink',
    });
  }
  if (!picture.hasRowsOutOfView) return;
  const more = hiddenSessionCount ? `${hiddenSessionCount} more session${hiddenSessionCount === 1 ? '' : 's'}`
    : 'more requests';
  labels.add({...style, texts: [`${more}: drag up or down`, more], positions: () => [[picture.gutterWidth + 4, y]]});
}

/** Returns `name`, then ever shorter abbreviations to use if it does not fit. @param {string} name */
function abbreviationsOf(name) {
  const letters = [...name];
  const keptLengths = [16, 8, 4, 2].filter((length) => 2 * length < letters.length - 1);
  return [name,
    ...keptLengths.map((length) => `${letters.slice(0, length).join('')}…${letters.slice(-length).join('')}`)];
}

/**
 * Returns text lines for a node's state at the cursor, or at the right edge if there is no cursor.
 * @param {Picture} picture @param {number} lane
 */
function stateLinesOf({run, cursor, toTime}, lane) {
  const state = stateAt(run, lane, cursor === NONE ? toTime : cursor);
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
  const {rows, at} = run.termChanges[lane];
  const y = picture.laneY(lane);
  for (let i = Math.max(0, lastAtMost(at, picture.fromTime)); i < at.length && at[i] <= picture.toTime; ++i) {
    const state = rows[i];
    const [left, right] = picture.xRangeOf(at[i], at[i + 1] ?? NONE);
    if (term[state] === 0 || right <= left) continue;
    context.fillStyle = picture.colour(`--term${term[state] % 4}`);
    context.fillRect(left, y - 6, right - left + 0.5, 12);
    context.fillStyle = picture.colour('--ink');
    if (leads[state]) context.fillRect(left, y - 2, right - left, 4);
    picture.labels.add({
      texts: [`${leads[state] ? 'leads ' : ''}term ${term[state]}`],
      positions: positionsAlong(left + 5, right - 2, y - 15),
      colour: leads[state] ? '--ink' : '--faint', font: SMALL_FONT, rank: LABEL_RANK.term,
    });
  }
}

/** @param {Picture} picture */
function drawFaultBands(picture) {
  const {context} = picture;
  for (const [lane, from, to, text] of picture.run.bands) {
    const [left, right] = picture.xRangeOf(from, to);
    if (right < left || (lane !== NONE && picture.isLaneHidden(lane))) continue;
    const y = picture.laneY(lane);
    const [top, height] = lane === NONE ? [AXIS_HEIGHT + 2, 18] : [y - 23, 46];
    context.fillStyle = hatchPattern(picture, text === 'down');
    context.fillRect(left, top, Math.max(1, right - left), height);
    if (right - left < 14) continue;
    picture.labels.add({
      texts: [text, text.split(/ from |[:;]/)[0]],
      positions: (width) => positionsAlong(
        left + 6, Math.max(right, left + 6 + Math.min(width, 3 * (right - left))), lane === NONE ? y : y + 15)(width),
      colour: '--fault', font: `bold ${SMALL_FONT}`, rank: LABEL_RANK.fault,
    });
  }
}

/** @type {Map<string, CanvasPattern>} */
const hatchPatterns = new Map();

/** @param {Picture} picture @param {boolean} isDense */
function hatchPattern(picture, isDense) {
  const cacheKey = `${isDense}${picture.colour('--fault')}`;
  const cached = hatchPatterns.get(cacheKey);
  if (cached) return cached;
  const tile = Object.assign(document.createElement('canvas'), {width: 8, height: 8});
  const tileContext = /** @type {CanvasRenderingContext2D} */ (tile.getContext('2d'));
  tileContext.strokeStyle = picture.colour('--fault');
  tileContext.globalAlpha = isDense ? 0.45 : 0.3;
  tileContext.lineWidth = isDense ? 2 : 1;
  for (const shift of [-8, 0, 8]) {
    tileContext.moveTo(shift, 8);
    tileContext.lineTo(shift + 8, 0);
  }
  tileContext.stroke();
  const pattern = /** @type {CanvasPattern} */ (picture.context.createPattern(tile, 'repeat'));
  hatchPatterns.set(cacheKey, pattern);
  return pattern;
}

/**
 * Draws each node's commit and applied indexes on a shared scale, so that a lagging node's curve is lower.
 * @param {Picture} picture
 */
function drawIndexCurves(picture) {
  const {run, context, fromTime, toTime} = picture;
  const {commit, applied} = run.states;
  let minIndex = Infinity;
  let maxIndex = 0;
  for (let lane = 0; lane < run.nodeCount; ++lane) {
    const {rows, at} = run.statesByLane[lane];
    for (let i = Math.max(0, lastAtMost(at, fromTime)); i < at.length && at[i] <= toTime; ++i) {
      const state = rows[i];
      if (commit[state]) minIndex = Math.min(minIndex, commit[state], applied[state] || Infinity);
      maxIndex = Math.max(maxIndex, commit[state], applied[state]);
    }
  }
  if (maxIndex < minIndex) return;
  const curveHeight = Math.min(30, picture.nodeHeight - 38);
  for (let lane = 0; lane < run.nodeCount; ++lane) {
    const baseY = picture.laneY(lane) + 13 + curveHeight;
    const yOfIndex = (/** @type {number} */ index) =>
      index ? baseY - 3 - (index - minIndex) * curveHeight / Math.max(1, maxIndex - minIndex) : baseY;
    // Draw the commit index as a filled area, because a curve could be mistaken for the node's own horizontal line.
    const steps = traceStepCurve(picture, run.commitChanges[lane], commit, yOfIndex);
    context.lineTo(picture.width, baseY);
    context.fillStyle = picture.colour('--committed');
    context.fill();
    for (const [index, left, right] of curveHeight < 20 ? [] : steps) {
      picture.labels.add({
        texts: [`commit ${index}`], positions: positionsAlong(left + 4, right - 2, baseY - 7),
        colour: '--faint', background: '--committed', font: SMALL_FONT, rank: LABEL_RANK.index, maxHiddenLines: 0,
      });
    }
    if (!run.appliedChanges[lane].rows.some((row) => applied[row])) continue;
    traceStepCurve(picture, run.appliedChanges[lane], applied, yOfIndex);
    picture.setPen('--applied', 1, [2, 3]);
    context.stroke();
  }
}

/**
 * Builds a step curve as the canvas path, skipping steps too small to see, which saves time. Returns the steps wide
 * enough to label.
 * @param {Picture} picture @param {import('./run.js').Series} series @param {Float64Array} values
 * @param {(index: number) => number} yOfIndex
 */
function traceStepCurve(picture, {rows, at}, values, yOfIndex) {
  const {context, fromTime, toTime} = picture;
  const positions = picture.scale.positionsOf(at);
  const minStepWidth = 2 * (picture.right - picture.left) / picture.plotWidth;
  const steps = [];
  let y = yOfIndex(0);
  let hasBegun = false;
  context.beginPath();
  for (let i = Math.max(0, lastAtMost(at, fromTime)); i < at.length && at[i] <= toTime;) {
    const value = values[rows[i]];
    const left = Math.max(picture.gutterWidth, picture.xOfPosition(positions[i]));
    const right = i + 1 < at.length ? Math.min(picture.width, picture.xOfPosition(positions[i + 1])) : picture.width;
    if (Math.abs(y - yOfIndex(value)) >= 0.25) {
      context.lineTo(left, y);
      context.lineTo(left, y = yOfIndex(value));
      hasBegun = true;
    }
    if (value && right - left > 50) steps.push([value, left, right]);
    i = Math.max(i + 1, lowerBound(positions, positions[i] + minStepWidth) - 1);
  }
  if (hasBegun) context.lineTo(picture.width, y);
  return steps;
}
