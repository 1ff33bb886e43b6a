// Draws client operations as boxes, along with session tokens and violations.
import {AXIS} from './axis.js';
import {BOLD, RANK, SMALL} from './labels.js';
import {NONE, OK, endOf, tooOld, wordsOf, wrongMessageOf} from './run.js';

/** @typedef {import('./picture.js').Picture} Picture */

/** @param {Picture} picture */
export function drawOperations(picture) {
  const {context} = picture;
  const {wrong, writes} = picture.run.operations;
  const last = new Map();
  /** @type {number[]} */
  const later = [];
  // Merge narrow boxes that touch into one bar.
  const bar = {colour: '', left: 0, right: 0, top: 0, bottom: 0};
  const finish = () => {
    if (!bar.colour) return;
    context.fillStyle = bar.colour;
    context.fillRect(bar.left, bar.top, bar.right - bar.left, bar.bottom - bar.top);
    bar.colour = '';
  };
  picture.visibleOperations((i) => {
    if (wrong[i] || i === picture.operation || picture.shown.involved.includes(i)) return void later.push(i);
    const box = picture.box(i);
    const small = box.right - box.left < 6;
    if (box.right < picture.gutter || (small && box.right < (last.get(box.top) ?? -Infinity) + 1)) return;
    last.set(box.top, box.right);
    const colour = small ? picture.colour(writes[i] ? '--write' : '--read') : '';
    if (colour) picture.drawnBoxes.push([i, box]);
    if (colour && colour === bar.colour && box.top === bar.top && box.left <= bar.right) {
      bar.right = box.right;
      return;
    }
    finish();
    if (colour) Object.assign(bar, box, {colour});
    else drawOperation(picture, i, false);
  });
  finish();
  for (const i of later) drawOperation(picture, i, true);
}

/** @param {Picture} picture @param {number} i @param {boolean} stressed */
function drawOperation(picture, i, stressed) {
  const {context, run, labels} = picture;
  const {lane, outcome, writes, wrong} = run.operations;
  const box = picture.box(i);
  picture.drawnBoxes.push([i, box]);
  const {left, right, top, bottom} = box;
  const colour = wrong[i] ? '--wrong' : writes[i] ? '--write' : '--read';
  const ground = `${colour}-ground`;
  picture.pen(stressed && !wrong[i] ? '--ink' : colour, stressed ? 2 : 1, outcome[i] === OK ? [] : [3, 3]);
  context.fillStyle = picture.colour(ground);
  context.fillRect(left, top, right - left, bottom - top);
  context.strokeRect(left, top, right - left, bottom - top);
  const [begin, end] = [Math.max(left, picture.gutter), Math.min(right, picture.width)];
  if (end < begin || (end - begin < 24 && !stressed)) return;
  labels.boxes.push(box);
  /** @param {number} width */
  const outside = (width) => {
    const x = Math.max(picture.gutter + 3, Math.min(begin + 5, picture.width - width - 3));
    const places = [[x, bottom + 9], [end + 8, top + 11], [x, bottom + 23], [begin - 8 - width, top + 11], [x, top - 12]];
    return places.filter(([one]) => one > picture.gutter);
  };
  const rank = wrong[i] ? RANK.problem : RANK.operation - Number(stressed) / 2;
  const texts = wordsOf(run, i);
  const style = {colour: '--ink', font: SMALL, rank};
  // The label may wrap onto rows below the box. A highlighted operation's label is not wrapped: if too long, it moves
  // outside the box.
  const rows = stressed || run.lastRows[lane[i]] ? 1 : 1 + Math.max(0, Math.floor((picture.sessionHeight - 38) / 14));
  const lines = (stressed ? texts.slice(0, 1) : texts).map((text) => labels.wrap(text, SMALL, end - begin - 8, rows)).find((some) => some.length);
  if (!lines && stressed) labels.add({...style, texts, places: outside});
  /** @type {import('./labels.js').Label | undefined} */
  let above;
  lines?.forEach((line, row) => {
    const places = () => [[begin + 5, row ? bottom + 14 * row - 5 : top + 11]];
    above = labels.add({...style, texts: [line], places, ...(row ? {continues: above} : {ground, inBox: true})});
  });
  if (!wrong[i]) return;
  const check = run.problems.find((problem) => problem.operations.includes(i))?.check;
  labels.add({texts: [`✖ ${tooOld(run, i) || check || 'violation'}`, '✖'], places: outside, colour: '--wrong', font: BOLD, rank});
}

/**
 * Draws the token of each session in `picture.threads()` as a line. The line starts where the session first has a log
 * index, runs along its lane, and branches to the node that receives each request which demands an index.
 * @param {Picture} picture
 */
export function drawThreads(picture) {
  const {context, run, labels} = picture;
  const {at, took, index, need, node, writes} = run.operations;
  /** @type {(text: string, x: number, rows: number[]) => unknown} */
  const name = (text, x, rows) => labels.add({
    texts: [text], colour: '--token', font: `bold ${SMALL}`, rank: RANK.token,
    places: (width) => rows.flatMap((y) => [[x + 8, y], [x - 8 - width, y]]).filter(([left]) => left > picture.gutter),
  });
  for (const session of picture.threads()) {
    const first = run.operationsOf[session].rows.find((i) => need[i] > 0 || (index[i] > 0 && took[i] >= 0));
    if (picture.hidden(session) || first === undefined) continue;
    const y = picture.wire(session);
    picture.pen('--token', 3);
    picture.line(Math.max(picture.gutter, picture.x(need[first] ? at[first] : endOf(run, first))), y, picture.width, y);
    const own = picture.operationsInView(session);
    // With too many operations in view, skip the token's lines to the nodes, which would hide the messages.
    if (own.length > picture.room / 16) continue;
    picture.pen('--token', 7);
    context.globalAlpha = 0.25;
    for (const i of own) {
      const [begin, end] = [picture.x(at[i]), picture.x(endOf(run, i))];
      if (need[i] && begin > picture.gutter) {
        const top = node[i] === NONE ? y - 10 : picture.wire(node[i]);
        picture.line(begin, y, begin, top);
        name(`needs ≥ ${need[i]}`, begin, node[i] === NONE ? [y - 11] : [top + 16, y - 11]);
      }
      if (writes[i] && index[i] && took[i] >= 0 && end < picture.width) name(`token ${index[i]}`, end, [y - 11]);
    }
    context.globalAlpha = 1;
  }
}

/** Marks the time of each problem that has no operation to highlight. @param {Picture} picture */
export function drawProblems(picture) {
  for (const problem of picture.run.problems) {
    if (problem.operations.length || problem.at < picture.from || problem.at > picture.to) continue;
    const x = picture.x(problem.at);
    const message = wrongMessageOf(picture.run, problem);
    const y = picture.wire(message === NONE ? NONE : picture.run.events.to[message]);
    if (message === NONE) {
      picture.pen('--wrong', 1.5, [6, 3]);
      picture.line(x, AXIS, x, picture.height);
    }
    picture.labels.add({
      texts: [`✖ ${problem.check}`, '✖'], colour: '--wrong', font: BOLD, rank: RANK.problem,
      places: (width) => [y, y + 15, y - 15].flatMap((row) => [[x + 8, row], [x - 8 - width, row]]),
    });
  }
}
