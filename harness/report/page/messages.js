// Draws messages as arrows, and logs, faults and notes as diamonds.
import {AXIS} from './axis.js';
import {BOLD, RANK, SMALL} from './labels.js';
import {CLIENTS, GROUPS, NONE, REPLICATION, WORDS, eventText, isLost, kindOf, operationOf, wrongMessageOf} from './run.js';

/** @typedef {import('./picture.js').Picture} Picture */

// With more messages than this in view, their types are not labelled.
const NAMED_MESSAGES = 160;
// With at least this many messages in view, arrows are drawn without heads and cached offscreen.
const MANY_MESSAGES = 600;
// With more messages than this in view, some overlapping arrows are skipped.
const MOST_MESSAGES = 1200;

/** @param {Picture} picture */
export function drawMessages(picture) {
  const count = picture.count();
  if (count < MANY_MESSAGES) {
    drawMessagesBetween(picture, picture.from, picture.to, 0, 4);
    picture.visible((i) => nameEvent(picture, i, count <= NAMED_MESSAGES));
  } else {
    showManyMessages(picture, count);
  }
  if (picture.matches) drawMatches(picture, picture.matches);
  drawBorders(picture);
  const {run, shown} = picture;
  const wrong = shown.problem ? wrongMessageOf(run, shown.problem) : NONE;
  if (picture.event !== NONE && !shown.involvedEvents.includes(picture.event)) stress(picture, picture.event, '--ink');
  for (const i of shown.involvedEvents) {
    stress(picture, i, i === wrong || run.operations.wrong[operationOf(run, i)] ? '--wrong' : '--ink');
  }
}

/** @param {Picture} picture @param {number} count */
function showManyMessages(picture, count) {
  const {context, ratio, pixel} = picture;
  if (!(Math.abs(count / picture.drawnCount - 1) < 0.2)) picture.drawnCount = count;
  const apart = picture.drawnCount > MOST_MESSAGES ? picture.drawnCount / MOST_MESSAGES * pixel * ratio : 0;
  const looks = [picture.drawnCount, picture.colour('--paper'), picture.shown.version, picture.height, ...picture.laneTop].join();
  const edge = Math.floor(picture.gutter * ratio);
  picture.layer.show(context, {looks, place: picture.left + picture.misfit, pixel, edge}, (layer, from, to) => {
    layer.setTransform(ratio, 0, 0, ratio, 0, 0);
    picture.context = layer;
    const margin = 12;  // pixels that an event's drawing may extend beyond its time
    drawMessagesBetween(picture, picture.time(from / ratio - margin), picture.time(to / ratio + margin), apart, 2);
    picture.context = context;
  });
}

/**
 * Draws the events between times `begin` and `end`. A nonzero `apart` thins them to one message per link in each
 * stretch of that many axis units. `size` is the size of a lost message's cross; at 2, arrowheads are omitted.
 * @param {Picture} picture @param {number} begin @param {number} end @param {number} apart @param {number} size
 */
function drawMessagesBetween(picture, begin, end, apart, size) {
  const {run, context, scale} = picture;
  const {from, to, at} = run.events;
  const last = new Map();
  /** @type {number[][][]} */
  const lines = GROUPS.map(() => []);
  const heads = GROUPS.map(() => new Path2D());
  const lost = new Path2D();
  picture.visible((i) => {
    if (apart) {
      const link = from[i] * 65536 + to[i];
      const part = Math.floor(scale.place(at[i]) / apart);
      if (last.get(link) === part) return;
      last.set(link, part);
    }
    const group = run.groups[i];
    const arrow = picture.arrow(i);
    const [, , x, y] = arrow;
    if (group === WORDS) return addMark(heads[group], x, y);
    lines[group].push(arrow);
    if (isLost(run, i)) addCross(lost, x, y, size);
    else if (size > 2) addHead(heads[group], arrow, 4.5);
  }, apart ? scale.time(Math.floor(scale.place(begin) / apart) * apart) : begin, end);
  const pale = picture.matches || size === 2;
  GROUPS.forEach((group, number) => {
    picture.pen(group.colour);
    context.globalAlpha = pale ? 0.3 : number === REPLICATION ? 0.65 : 1;
    // Stroke each line separately, because browsers are slow to draw one long path with many crossings.
    for (const [x1, y1, x2, y2] of lines[number]) picture.line(x1, y1, x2, y2);
    context.globalAlpha = 1;
    context.fill(heads[number]);
  });
  picture.pen('--wrong', size / 2);
  context.stroke(lost);
}

/** @param {Path2D} path @param {number[]} arrow @param {number} size */
function addHead(path, [x1, y1, x2, y2], size) {
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const dx = (x2 - x1) / length * size;
  const dy = (y2 - y1) / length * size;
  path.moveTo(x2, y2);
  path.lineTo(x2 - 2 * dx - 0.8 * dy, y2 - 2 * dy + 0.8 * dx);
  path.lineTo(x2 - 2 * dx + 0.8 * dy, y2 - 2 * dy - 0.8 * dx);
  path.closePath();
}

/** @param {Path2D} path @param {number} x @param {number} y @param {number} size */
function addCross(path, x, y, size) {
  for (const side of [-size, size]) {
    path.moveTo(x - size, y - side);
    path.lineTo(x + size, y + side);
  }
}

/** A small diamond. @param {Path2D} path @param {number} x @param {number} y */
function addMark(path, x, y) {
  path.moveTo(x, y - 5);
  path.lineTo(x + 5, y);
  path.lineTo(x, y + 5);
  path.lineTo(x - 5, y);
  path.closePath();
}

/** @param {Picture} picture @param {Uint8Array} matches */
function drawMatches(picture, matches) {
  picture.pen('--ink', 2);
  let drawn = 0;
  picture.visible((i) => {
    if (!matches[i] || ++drawn > MOST_MESSAGES) return;
    const [x1, y1, x2, y2] = picture.arrow(i);
    picture.line(x1, y1 === y2 ? y1 - 9 : y1, x2, y1 === y2 ? y2 + 9 : y2);
  });
}

/** @param {Picture} picture */
function drawBorders(picture) {
  const {run} = picture;
  picture.pen('--ink', 2);
  for (const i of picture.borders) {
    const x = picture.x(run.events.at[i]);
    if (x < picture.gutter || x > picture.width) continue;
    picture.line(x, AXIS, x, picture.height);
    picture.labels.lines.push([x, AXIS, x, picture.height]);
    nameWords(picture, i, BOLD, RANK.problem);
  }
}

/** Draws an event once more, so that it stands out. @param {Picture} picture @param {number} i @param {string} colour */
function stress(picture, i, colour) {
  const {run, context} = picture;
  if (picture.hidden(run.events.from[i]) || picture.hidden(run.events.to[i])) return;
  const arrow = picture.arrow(i);
  const [x1, y1, x2, y2] = arrow;
  const head = new Path2D();
  picture.pen(colour, 2);
  picture.line(x1, y1, x2, y2);
  if (run.groups[i] === WORDS) addMark(head, x2, y2);
  else if (!isLost(run, i)) addHead(head, arrow, 6);
  context.fill(head);
  if (run.groups[i] !== WORDS) nameMessage(picture, i, {colour, font: `bold ${SMALL}`, rank: RANK.operation});
}

/**
 * Labels event `i` and keeps other labels off it. Logs and test borders get no label here, and messages only if `few`.
 * @param {Picture} picture @param {number} i @param {boolean} few
 */
function nameEvent(picture, i, few) {
  const {run, labels} = picture;
  const arrow = picture.arrow(i);
  const [, y1, x, y] = arrow;
  if (run.groups[i] === WORDS) {
    labels.reserved.push({left: x - 5, top: y - 5, right: x + 5, bottom: y + 5});
    if (!['log', 'border'].includes(kindOf(run, i))) nameWords(picture, i, SMALL, kindOf(run, i) === 'note' ? RANK.term : RANK.fault);
    return;
  }
  labels.lines.push(arrow);
  if (!few) return;
  const [top, bottom] = isLost(run, i) ? [y - 5, y + 5] : y1 < y ? [y - 8, y] : [y, y + 8];
  labels.reserved.push({left: x - 3, top, right: x + 3, bottom});
  if (i === picture.event || picture.shown.involvedEvents.includes(i)) return;
  nameMessage(picture, i, {colour: GROUPS[run.groups[i]].colour, font: SMALL, rank: RANK.message, hides: Number(run.groups[i] > REPLICATION || isLost(run, i))});
}

/** @param {Picture} picture @param {number} i @param {string} font @param {number} rank */
function nameWords(picture, i, font, rank) {
  const [, , x, y] = picture.arrow(i);
  if (x < picture.gutter || x > picture.width) return;
  const rows = picture.run.events.to[i] === NONE ? [y] : [y - 15, y + 15];
  const text = eventText(picture.run, i);
  if (picture.bandTexts.has(text)) return;  // a fault's band already shows this text
  picture.labels.add({
    texts: [text, text.split(/[:;] /)[0]], colour: '--log', font, rank,
    places: (width) => rows.flatMap((row) => [[x + 9, row], [x - 9 - width, row]]).filter(([left]) => left > picture.gutter),
  });
}

/**
 * Labels a message's arrow with the message type.
 * @param {Picture} picture @param {number} i
 * @param {{colour: string, font: string, rank: number, hides?: number}} style
 */
function nameMessage(picture, i, style) {
  const {run} = picture;
  const [x1, y1, x2, y2] = picture.arrow(i);
  const gap = (isLost(run, i) ? 12 : 9) + Math.abs((x2 - x1) / (y2 - y1)) * 7;
  if (gap > 40) return;  // the arrow is too flat to label unambiguously
  let parts = isLost(run, i) ? [1, 0.7] : [0.5, 0.38, 0.62, 0.26, 0.74, 0.15, 0.85];
  // For client messages, prefer label positions below the nodes, where there is more space.
  if (run.groups[i] === CLIENTS && !isLost(run, i)) {
    const last = Math.min(Math.max(y1, y2) - 28, picture.sessionsTop - 10);
    parts = [...[0, 16, 32].map((up) => (last - up - y1) / (y2 - y1)).filter((part) => part > 0 && part < 1), ...parts];
  }
  const points = parts.map((part) => [x1 + (x2 - x1) * part, y1 + (y2 - y1) * part]).filter(([x]) => x > picture.gutter && x < picture.width);
  picture.labels.add({
    texts: [kindOf(run, i)], ...style,
    places: (width) => points.flatMap(([x, y]) => [[x + gap, y, x], [x - gap - width, y, x]]).filter(([left]) => left > picture.gutter),
  });
}
