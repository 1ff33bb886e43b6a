// Draws the time axis, and the strips that mark compressed idle time.
import {LABEL_RANK, SMALL_FONT} from './labels.js';
import {durationText, lowerBound, timeText} from './run.js';

export const AXIS_HEIGHT = 36;  // in pixels
const TICK_SPACING_PX = 130;

/** @param {import('./picture.js').Picture} picture */
export function drawAxis(picture) {
  const {run, labels} = picture;
  picture.setPen('--line');
  picture.drawLine(picture.gutterWidth, AXIS_HEIGHT - 0.5, picture.width, AXIS_HEIGHT - 0.5);
  let firstFreeX = picture.gutterWidth;
  for (const time of tickTimesOf(picture)) {
    const x = Math.round(picture.xOfTime(time)) + 0.5;
    const labelEnd = x + labels.widthOf(timeText(run, time), SMALL_FONT) + 8;
    if (x < firstFreeX || labelEnd > picture.width || time < run.begin || time > run.end) continue;
    firstFreeX = labelEnd;
    picture.drawLine(x, 3, x, AXIS_HEIGHT);
    labels.add({
      texts: [timeText(run, time)], positions: () => [[x + 4, 10]], colour: '--faint', font: SMALL_FONT,
      rank: LABEL_RANK.name,
    });
  }
  if (run.hasTimes) drawFolds(picture);
}

/**
 * Returns the tick times: round numbers, except that a non-linear scale uses event times where events are sparse.
 * @param {import('./picture.js').Picture} picture
 */
function tickTimesOf({scale, left, right, plotWidth, run}) {
  const spacing = (right - left) * TICK_SPACING_PX / plotWidth;
  const minStep = run.hasTimes ? 1 : 1000;
  const ticks = new Set();
  if (scale.isLinear) {
    const wantedStep = Math.max(minStep, scale.timeAt(spacing) - scale.timeAt(0));
    const power = 10 ** Math.floor(Math.log10(wantedStep));
    const step = power * ([1, 2, 5].find((factor) => factor * power >= wantedStep) ?? 10);
    for (let time = Math.ceil(scale.timeAt(left) / step) * step; time < scale.timeAt(right); time += step) {
      ticks.add(time);
    }
    return ticks;
  }
  // Use a grid that does not depend on the scroll position, so that the ticks move with the picture.
  const step = 2 ** (Math.ceil(Math.log2(spacing) * 2) / 2);
  for (let position = Math.max(0, Math.floor(left / step) * step); position < right; position += step) {
    const [first, last] = [lowerBound(scale.positions, position), lowerBound(scale.positions, position + step * 0.35)];
    if (last - first < 40) {
      if (first < scale.times.length) ticks.add(scale.times[first]);
      continue;
    }
    let power = 1e9;
    while (power > minStep && Math.ceil(scale.times[first] / power) * power > scale.times[last - 1]) power /= 10;
    ticks.add(Math.ceil(scale.times[first] / power) * power);
  }
  return ticks;
}

/** @param {import('./picture.js').Picture} picture */
function drawFolds(picture) {
  const {context, labels} = picture;
  context.fillStyle = picture.colour('--fold');
  for (const [from, to] of picture.scale.foldsBetween(picture.left, picture.right)) {
    const middle = (picture.xOfTime(from) + picture.xOfTime(to)) / 2;
    const halfWidth = Math.min(9, (picture.xOfTime(to) - picture.xOfTime(from)) / 4);
    if (halfWidth < 1.5 || middle < picture.gutterWidth + halfWidth) continue;
    // Give the strip zigzag edges, like an axis break in a chart.
    const edge = [];
    for (let y = AXIS_HEIGHT; y < picture.height + 8; y += 8) edge.push([middle + (edge.length % 2 ? 2 : -2), y]);
    context.beginPath();
    for (const [x, y] of edge) context.lineTo(x - halfWidth, y);
    for (const [x, y] of edge.reverse()) context.lineTo(x + halfWidth, y);
    context.fill();
    labels.add({
      texts: [`+${durationText(to - from)}`], positions: (width) => [[middle - width / 2, AXIS_HEIGHT - 10]],
      colour: '--faint', background: '--fold', font: SMALL_FONT, rank: LABEL_RANK.name + 1 / (to - from),
    });
  }
}
