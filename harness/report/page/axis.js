// Draws the time axis, and the strips that mark compressed idle time.
import {RANK, SMALL} from './labels.js';
import {durationText, firstFrom, timeText} from './run.js';

export const AXIS = 36;  // the height of the time axis, in pixels
const TICKS_APART = 130;

/** @param {import('./picture.js').Picture} picture */
export function drawAxis(picture) {
  const {run, labels} = picture;
  picture.pen('--line');
  picture.line(picture.gutter, AXIS - 0.5, picture.width, AXIS - 0.5);
  let free = picture.gutter;
  for (const time of ticksOf(picture)) {
    const x = Math.round(picture.x(time)) + 0.5;
    const end = x + labels.widthOf(timeText(run, time), SMALL) + 8;
    if (x < free || end > picture.width || time < run.begin || time > run.end) continue;
    free = end;
    picture.line(x, 3, x, AXIS);
    labels.add({texts: [timeText(run, time)], places: () => [[x + 4, 10]], colour: '--faint', font: SMALL, rank: RANK.name});
  }
  if (run.hasTimes) drawFolds(picture);
}

/**
 * Returns the tick times: round numbers, except that a non-linear scale uses event times where events are sparse.
 * @param {import('./picture.js').Picture} picture
 */
function ticksOf({scale, left, right, room, run}) {
  const raw = (right - left) * TICKS_APART / room;
  const least = run.hasTimes ? 1 : 1000;
  const ticks = new Set();
  if (scale.even) {
    const wanted = Math.max(least, scale.time(raw) - scale.time(0));
    const power = 10 ** Math.floor(Math.log10(wanted));
    const step = power * ([1, 2, 5].find((one) => one * power >= wanted) ?? 10);
    for (let time = Math.ceil(scale.time(left) / step) * step; time < scale.time(right); time += step) ticks.add(time);
    return ticks;
  }
  // Use a grid that does not depend on the scroll position, so that the ticks move with the picture.
  const step = 2 ** (Math.ceil(Math.log2(raw) * 2) / 2);
  for (let place = Math.max(0, Math.floor(left / step) * step); place < right; place += step) {
    const [first, last] = [firstFrom(scale.places, place), firstFrom(scale.places, place + step * 0.35)];
    if (last - first < 40) {
      if (first < scale.moments.length) ticks.add(scale.moments[first]);
      continue;
    }
    let power = 1e9;
    while (power > least && Math.ceil(scale.moments[first] / power) * power > scale.moments[last - 1]) power /= 10;
    ticks.add(Math.ceil(scale.moments[first] / power) * power);
  }
  return ticks;
}

/** @param {import('./picture.js').Picture} picture */
function drawFolds(picture) {
  const {context, labels} = picture;
  context.fillStyle = picture.colour('--fold');
  for (const [from, to] of picture.scale.folds(picture.left, picture.right)) {
    const middle = (picture.x(from) + picture.x(to)) / 2;
    const half = Math.min(9, (picture.x(to) - picture.x(from)) / 4);
    if (half < 1.5 || middle < picture.gutter + half) continue;
    // Give the strip zigzag edges, like an axis break in a chart.
    const edge = [];
    for (let y = AXIS; y < picture.height + 8; y += 8) edge.push([middle + (edge.length % 2 ? 2 : -2), y]);
    context.beginPath();
    for (const [x, y] of edge) context.lineTo(x - half, y);
    for (const [x, y] of edge.reverse()) context.lineTo(x + half, y);
    context.fill();
    labels.add({
      texts: [`+${durationText(to - from)}`], places: (width) => [[middle - width / 2, AXIS - 10]],
      colour: '--faint', ground: '--fold', font: SMALL, rank: RANK.name + 1 / (to - from),
    });
  }
}
