// Draws client operations as boxes, along with session tokens and violations.
import {AXIS_HEIGHT} from './axis.js';
import {BOLD_FONT, LABEL_RANK, SMALL_FONT} from './labels.js';
import {NONE, OUTCOME_OK, endTimeOf, stalenessText, operationLabelsOf, wrongMessageOf} from './run.js';

/** @typedef {import('./picture.js').Picture} Picture */

/** @param {Picture} picture */
export function drawOperations(picture) {
  const {context} = picture;
  const {wrong, writes} = picture.run.operations;
  const rightEdgeByRow = new Map();
  /** @type {number[]} */
  const highlighted = [];
  // Merge narrow boxes that touch into one bar.
  const bar = {colour: '', left: 0, right: 0, top: 0, bottom: 0};
  const flushBar = () => {
    if (!bar.colour) return;
    context.fillStyle = bar.colour;
    context.fillRect(bar.left, bar.top, bar.right - bar.left, bar.bottom - bar.top);
    bar.colour = '';
  };
  picture.forEachVisibleOperation((i) => {
    if (wrong[i] || i === picture.selectedOperation || picture.shown.involvedOperations.includes(i)) {
      return void highlighted.push(i);
    }
    const box = picture.boxOf(i);
    const isNarrow = box.right - box.left < 6;
    if (box.right < picture.gutterWidth || (isNarrow && box.right < (rightEdgeByRow.get(box.top) ?? -Infinity) + 1)) {
      return;
    }
    rightEdgeByRow.set(box.top, box.right);
    const colour = isNarrow ? picture.colour(writes[i] ? '--write' : '--read') : '';
    if (colour) picture.drawnBoxes.push([i, box]);
    if (colour && colour === bar.colour && box.top === bar.top && box.left <= bar.right) {
      bar.right = box.right;
      return;
    }
    flushBar();
    if (colour) Object.assign(bar, box, {colour});
    else drawOperation(picture, i, false);
  });
  flushBar();
  for (const i of highlighted) drawOperation(picture, i, true);
}

/** @param {Picture} picture @param {number} i @param {boolean} isHighlighted */
function drawOperation(picture, i, isHighlighted) {
  const {context, run, labels} = picture;
  const {lane, outcome, writes, wrong} = run.operations;
  const box = picture.boxOf(i);
  picture.drawnBoxes.push([i, box]);
  const {left, right, top, bottom} = box;
  const colour = wrong[i] ? '--wrong' : writes[i] ? '--write' : '--read';
  const background = `${colour}-ground`;
  picture.setPen(isHighlighted && !wrong[i] ? '--ink' : colour, isHighlighted ? 2 : 1,
    outcome[i] === OUTCOME_OK ? [] : [3, 3]);
  context.fillStyle = picture.colour(background);
  context.fillRect(left, top, right - left, bottom - top);
  context.strokeRect(left, top, right - left, bottom - top);
  const [begin, end] = [Math.max(left, picture.gutterWidth), Math.min(right, picture.width)];
  if (end < begin || (end - begin < 24 && !isHighlighted)) return;
  labels.operationBoxes.push(box);
  /** @param {number} width */
  const positionsOutside = (width) => {
    const x = Math.max(picture.gutterWidth + 3, Math.min(begin + 5, picture.width - width - 3));
    const positions = [[x, bottom + 9], [end + 8, top + 11], [x, bottom + 23], [begin - 8 - width, top + 11],
      [x, top - 12]];
    return positions.filter(([left]) => left > picture.gutterWidth);
  };
  const rank = wrong[i] ? LABEL_RANK.problem : LABEL_RANK.operation - Number(isHighlighted) / 2;
  const texts = operationLabelsOf(run, i);
  const style = {colour: '--ink', font: SMALL_FONT, rank};
  // The label may wrap onto rows below the box. A highlighted operation's label is not wrapped: if too long, it moves
  // outside the box.
  const maxLines = isHighlighted || run.lastRowByLane[lane[i]] ? 1
    : 1 + Math.max(0, Math.floor((picture.sessionHeight - 38) / 14));
  const lines = (isHighlighted ? texts.slice(0, 1) : texts)
    .map((text) => labels.wrap(text, SMALL_FONT, end - begin - 8, maxLines)).find((wrapped) => wrapped.length);
  if (!lines && isHighlighted) labels.add({...style, texts, positions: positionsOutside});
  /** @type {import('./labels.js').Label | undefined} */
  let previousLabel;
  lines?.forEach((line, row) => {
    const positions = () => [[begin + 5, row ? bottom + 14 * row - 5 : top + 11]];
    previousLabel = labels.add({
      ...style, texts: [line], positions, ...(row ? {previousLine: previousLabel} : {background, mayCoverBoxes: true}),
    });
  });
  if (!wrong[i]) return;
  const check = run.problems.find((problem) => problem.operations.includes(i))?.check;
  labels.add({
    texts: [`✖ ${stalenessText(run, i) || check || 'violation'}`, '✖'], positions: positionsOutside, colour: '--wrong',
    font: BOLD_FONT, rank,
  });
}

/**
 * Draws the token of each session in `picture.sessionsWithTokenLine()` as a line. The line starts where the session
 * first has a log index, runs along its lane, and branches to the node that receives each request which demands an
 * index.
 * @param {Picture} picture
 */
export function drawTokenLines(picture) {
  const {context, run, labels} = picture;
  const {at, took, index, need, node, writes} = run.operations;
  /** @type {(text: string, x: number, rows: number[]) => unknown} */
  const addLabel = (text, x, rows) => labels.add({
    texts: [text], colour: '--token', font: `bold ${SMALL_FONT}`, rank: LABEL_RANK.token,
    positions: (width) => rows.flatMap((y) => [[x + 8, y], [x - 8 - width, y]])
      .filter(([left]) => left > picture.gutterWidth),
  });
  for (const session of picture.sessionsWithTokenLine()) {
    const first = run.operationsByLane[session].rows.find((i) => need[i] > 0 || (index[i] > 0 && took[i] >= 0));
    if (picture.isLaneHidden(session) || first === undefined) continue;
    const y = picture.laneY(session);
    picture.setPen('--token', 3);
    picture.drawLine(Math.max(picture.gutterWidth, picture.xOfTime(need[first] ? at[first] : endTimeOf(run, first))), y,
      picture.width, y);
    const operations = picture.operationsInView(session);
    // With too many operations in view, skip the token's lines to the nodes, which would hide the messages.
    if (operations.length > picture.plotWidth / 16) continue;
    picture.setPen('--token', 7);
    context.globalAlpha = 0.25;
    for (const i of operations) {
      const [begin, end] = [picture.xOfTime(at[i]), picture.xOfTime(endTimeOf(run, i))];
      if (need[i] && begin > picture.gutterWidth) {
        const top = node[i] === NONE ? y - 10 : picture.laneY(node[i]);
        picture.drawLine(begin, y, begin, top);
        addLabel(`needs ≥ ${need[i]}`, begin, node[i] === NONE ? [y - 11] : [top + 16, y - 11]);
      }
      if (writes[i] && index[i] && took[i] >= 0 && end < picture.width) addLabel(`token ${index[i]}`, end, [y - 11]);
    }
    context.globalAlpha = 1;
  }
}

/** Marks the time of each problem that has no operation to highlight. @param {Picture} picture */
export function drawProblems(picture) {
  for (const problem of picture.run.problems) {
    if (problem.operations.length || problem.at < picture.fromTime || problem.at > picture.toTime) continue;
    const x = picture.xOfTime(problem.at);
    const message = wrongMessageOf(picture.run, problem);
    const y = picture.laneY(message === NONE ? NONE : picture.run.events.to[message]);
    if (message === NONE) {
      picture.setPen('--wrong', 1.5, [6, 3]);
      picture.drawLine(x, AXIS_HEIGHT, x, picture.height);
    }
    picture.labels.add({
      texts: [`✖ ${problem.check}`, '✖'], colour: '--wrong', font: BOLD_FONT, rank: LABEL_RANK.problem,
      positions: (width) => [y, y + 15, y - 15].flatMap((row) => [[x + 8, row], [x - 8 - width, row]]),
    });
  }
}
