// Draws messages as arrows, and logs, faults and notes as diamonds.
import {AXIS_HEIGHT} from './axis.js';
import {BOLD_FONT, LABEL_RANK, SMALL_FONT} from './labels.js';
import {CLIENTS_GROUP, GROUPS, NONE, REPLICATION_GROUP, TEXT_GROUP, eventText, isLost, kindOf} from './run.js';
import {operationOf, wrongMessageOf} from './run.js';

/** @typedef {import('./picture.js').Picture} Picture */

// With more messages than this in view, their types are not labelled.
const MAX_LABELLED_MESSAGES = 160;
// With at least this many messages in view, arrows are drawn without heads and cached offscreen.
const MIN_CACHED_MESSAGES = 600;
// With more messages than this in view, some overlapping arrows are skipped.
const MAX_DRAWN_MESSAGES = 1200;

/** @param {Picture} picture */
export function drawMessages(picture) {
  const count = picture.countEventsInView();
  if (count < MIN_CACHED_MESSAGES) {
    drawMessagesBetween(picture, picture.fromTime, picture.toTime, 0, 4);
    picture.forEachVisibleEvent((i) => labelEvent(picture, i, count <= MAX_LABELLED_MESSAGES));
  } else {
    drawCachedMessages(picture, count);
  }
  if (picture.matches) drawMatches(picture, picture.matches);
  drawTestBorders(picture);
  const {run, shown} = picture;
  const wrongMessage = shown.problem ? wrongMessageOf(run, shown.problem) : NONE;
  if (picture.selectedEvent !== NONE && !shown.involvedEvents.includes(picture.selectedEvent)) {
    highlightEvent(picture, picture.selectedEvent, '--ink');
  }
  for (const i of shown.involvedEvents) {
    highlightEvent(picture, i, i === wrongMessage || run.operations.wrong[operationOf(run, i)] ? '--wrong' : '--ink');
  }
}

/** @param {Picture} picture @param {number} count */
function drawCachedMessages(picture, count) {
  const {context, pixelRatio, unitsPerPixel} = picture;
  if (!(Math.abs(count / picture.cachedMessageCount - 1) < 0.2)) picture.cachedMessageCount = count;
  const minSpacing = picture.cachedMessageCount > MAX_DRAWN_MESSAGES
    ? picture.cachedMessageCount / MAX_DRAWN_MESSAGES * unitsPerPixel * pixelRatio : 0;
  const cacheKey = [picture.cachedMessageCount, picture.colour('--paper'), picture.shown.version, picture.height,
    ...picture.laneTop].join();
  const leftEdge = Math.floor(picture.gutterWidth * pixelRatio);
  picture.messageLayer.drawOnto(context, {
    cacheKey, position: picture.left + picture.snapOffset, unitsPerPixel, leftEdge,
  }, (layer, from, to) => {
    layer.setTransform(pixelRatio, 0, 0, pixelRatio, 0, 0);
    picture.context = layer;
    const margin = 12;  // pixels that an event's drawing may extend beyond its time
    drawMessagesBetween(picture, picture.timeAtX(from / pixelRatio - margin), picture.timeAtX(to / pixelRatio + margin),
      minSpacing, 2);
    picture.context = context;
  });
}

/**
 * Draws the events between times `begin` and `end`. A nonzero `minSpacing` thins them to one message per link in each
 * stretch of that many axis units. `crossSize` is the size of a lost message's cross; at 2, arrowheads are omitted.
 * @param {Picture} picture @param {number} begin @param {number} end @param {number} minSpacing
 * @param {number} crossSize
 */
function drawMessagesBetween(picture, begin, end, minSpacing, crossSize) {
  const {run, context, scale} = picture;
  const {from, to, at} = run.events;
  const lastSlotByLink = new Map();
  /** @type {number[][][]} */
  const lines = GROUPS.map(() => []);
  const heads = GROUPS.map(() => new Path2D());
  const lostCrosses = new Path2D();
  picture.forEachVisibleEvent((i) => {
    if (minSpacing) {
      const link = from[i] * 65536 + to[i];
      const slot = Math.floor(scale.positionOf(at[i]) / minSpacing);
      if (lastSlotByLink.get(link) === slot) return;
      lastSlotByLink.set(link, slot);
    }
    const group = run.eventGroups[i];
    const arrow = picture.arrowOf(i);
    const [, , x, y] = arrow;
    if (group === TEXT_GROUP) return addDiamond(heads[group], x, y);
    lines[group].push(arrow);
    if (isLost(run, i)) addCross(lostCrosses, x, y, crossSize);
    else if (crossSize > 2) addArrowhead(heads[group], arrow, 4.5);
  }, minSpacing ? scale.timeAt(Math.floor(scale.positionOf(begin) / minSpacing) * minSpacing) : begin, end);
  const isPale = picture.matches || crossSize === 2;
  GROUPS.forEach((group, groupIndex) => {
    picture.setPen(group.colour);
    context.globalAlpha = isPale ? 0.3 : groupIndex === REPLICATION_GROUP ? 0.65 : 1;
    // Stroke each line separately, because browsers are slow to draw one long path with many crossings.
    for (const [x1, y1, x2, y2] of lines[groupIndex]) picture.drawLine(x1, y1, x2, y2);
    context.globalAlpha = 1;
    context.fill(heads[groupIndex]);
  });
  picture.setPen('--wrong', crossSize / 2);
  context.stroke(lostCrosses);
}

/** @param {Path2D} path @param {number[]} arrow @param {number} size */
function addArrowhead(path, [x1, y1, x2, y2], size) {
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

/** @param {Path2D} path @param {number} x @param {number} y */
function addDiamond(path, x, y) {
  path.moveTo(x, y - 5);
  path.lineTo(x + 5, y);
  path.lineTo(x, y + 5);
  path.lineTo(x - 5, y);
  path.closePath();
}

/** @param {Picture} picture @param {Uint8Array} matches */
function drawMatches(picture, matches) {
  picture.setPen('--ink', 2);
  let drawnCount = 0;
  picture.forEachVisibleEvent((i) => {
    if (!matches[i] || ++drawnCount > MAX_DRAWN_MESSAGES) return;
    const [x1, y1, x2, y2] = picture.arrowOf(i);
    picture.drawLine(x1, y1 === y2 ? y1 - 9 : y1, x2, y1 === y2 ? y2 + 9 : y2);
  });
}

/** @param {Picture} picture */
function drawTestBorders(picture) {
  const {run} = picture;
  picture.setPen('--ink', 2);
  for (const i of picture.testBorders) {
    const x = picture.xOfTime(run.events.at[i]);
    if (x < picture.gutterWidth || x > picture.width) continue;
    picture.drawLine(x, AXIS_HEIGHT, x, picture.height);
    picture.labels.linesToAvoid.push([x, AXIS_HEIGHT, x, picture.height]);
    labelTextEvent(picture, i, BOLD_FONT, LABEL_RANK.problem);
  }
}

/**
 * Draws an event once more, so that it stands out.
 * @param {Picture} picture @param {number} i @param {string} colour
 */
function highlightEvent(picture, i, colour) {
  const {run, context} = picture;
  if (picture.isLaneHidden(run.events.from[i]) || picture.isLaneHidden(run.events.to[i])) return;
  const arrow = picture.arrowOf(i);
  const [x1, y1, x2, y2] = arrow;
  const head = new Path2D();
  picture.setPen(colour, 2);
  picture.drawLine(x1, y1, x2, y2);
  if (run.eventGroups[i] === TEXT_GROUP) addDiamond(head, x2, y2);
  else if (!isLost(run, i)) addArrowhead(head, arrow, 6);
  context.fill(head);
  if (run.eventGroups[i] !== TEXT_GROUP) {
    labelMessage(picture, i, {colour, font: `bold ${SMALL_FONT}`, rank: LABEL_RANK.operation});
  }
}

/**
 * Labels event `i` and keeps other labels off it. Logs and test borders get no label here, and messages only if
 * `shouldLabelMessages`.
 * @param {Picture} picture @param {number} i @param {boolean} shouldLabelMessages
 */
function labelEvent(picture, i, shouldLabelMessages) {
  const {run, labels} = picture;
  const arrow = picture.arrowOf(i);
  const [, y1, x, y] = arrow;
  if (run.eventGroups[i] === TEXT_GROUP) {
    labels.reservedAreas.push({left: x - 5, top: y - 5, right: x + 5, bottom: y + 5});
    if (!['log', 'border'].includes(kindOf(run, i))) {
      labelTextEvent(picture, i, SMALL_FONT, kindOf(run, i) === 'note' ? LABEL_RANK.term : LABEL_RANK.fault);
    }
    return;
  }
  labels.linesToAvoid.push(arrow);
  if (!shouldLabelMessages) return;
  const [top, bottom] = isLost(run, i) ? [y - 5, y + 5] : y1 < y ? [y - 8, y] : [y, y + 8];
  labels.reservedAreas.push({left: x - 3, top, right: x + 3, bottom});
  if (i === picture.selectedEvent || picture.shown.involvedEvents.includes(i)) return;
  labelMessage(picture, i, {
    colour: GROUPS[run.eventGroups[i]].colour, font: SMALL_FONT, rank: LABEL_RANK.message,
    maxHiddenLines: Number(run.eventGroups[i] > REPLICATION_GROUP || isLost(run, i)),
  });
}

/** @param {Picture} picture @param {number} i @param {string} font @param {number} rank */
function labelTextEvent(picture, i, font, rank) {
  const [, , x, y] = picture.arrowOf(i);
  if (x < picture.gutterWidth || x > picture.width) return;
  const rows = picture.run.events.to[i] === NONE ? [y] : [y - 15, y + 15];
  const text = eventText(picture.run, i);
  if (picture.bandTexts.has(text)) return;  // a fault's band already shows this text
  picture.labels.add({
    texts: [text, text.split(/[:;] /)[0]], colour: '--log', font, rank,
    positions: (width) => rows.flatMap((row) => [[x + 9, row], [x - 9 - width, row]])
      .filter(([left]) => left > picture.gutterWidth),
  });
}

/**
 * Labels a message's arrow with the message type.
 * @param {Picture} picture @param {number} i
 * @param {{colour: string, font: string, rank: number, maxHiddenLines?: number}} style
 */
function labelMessage(picture, i, style) {
  const {run} = picture;
  const [x1, y1, x2, y2] = picture.arrowOf(i);
  const gap = (isLost(run, i) ? 12 : 9) + Math.abs((x2 - x1) / (y2 - y1)) * 7;
  if (gap > 40) return;  // the arrow is too flat to label unambiguously
  let fractions = isLost(run, i) ? [1, 0.7] : [0.5, 0.38, 0.62, 0.26, 0.74, 0.15, 0.85];
  // For client messages, prefer label positions below the nodes, where there is more space.
  if (run.eventGroups[i] === CLIENTS_GROUP && !isLost(run, i)) {
    const lowestY = Math.min(Math.max(y1, y2) - 28, picture.sessionsTop - 10);
    fractions = [...[0, 16, 32].map((up) => (lowestY - up - y1) / (y2 - y1))
      .filter((fraction) => fraction > 0 && fraction < 1), ...fractions];
  }
  const points = fractions.map((fraction) => [x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction])
    .filter(([x]) => x > picture.gutterWidth && x < picture.width);
  picture.labels.add({
    texts: [kindOf(run, i)], ...style,
    positions: (width) => points.flatMap(([x, y]) => [[x + gap, y, x], [x - gap - width, y, x]])
      .filter(([left]) => left > picture.gutterWidth),
  });
}
