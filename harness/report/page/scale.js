// Maps each time to a position on the horizontal axis. One unit is meant to be about one pixel.
import {NONE, drawnEndTimeOf, lowerBound, serviceLabel, transitTimeOf, operationLabelsOf} from './run.js';

// An idle interval at least this long is compressed to a fixed width, as in time_scale.cc for SVG.
const MIN_FOLDED_IDLE_US = 20_000;
const FOLD_WIDTH = 44;

export class TimeScale {
  /**
   * Maps each of `times` to the matching one of `positions`, and interpolates linearly between them.
   * @param {Float64Array} times at least two, sorted @param {Float64Array} positions @param {boolean} isLinear
   */
  constructor(times, positions, isLinear) {
    this.times = times;
    this.positions = positions;
    this.isLinear = isLinear;
    /** @type {Map<Float64Array, Float64Array>} */
    this.positionCache = new Map();
    this.width = positions[positions.length - 1];
  }

  /** @param {number} time */
  positionOf(time) { return interpolate(time, this.times, this.positions); }
  /** @param {number} position */
  timeAt(position) { return interpolate(position, this.positions, this.times); }

  /** Returns the axis positions of `times`, cached per array. @param {Float64Array} times */
  positionsOf(times) {
    const positions = this.positionCache.get(times) ?? times.map((time) => this.positionOf(time));
    this.positionCache.set(times, positions);
    return positions;
  }

  /**
   * Returns the compressed idle intervals between two axis positions, as pairs of times.
   * @param {number} left @param {number} right
   */
  foldsBetween(left, right) {
    const {times, positions} = this;
    const folds = [];
    for (let i = Math.max(1, lowerBound(positions, left));
      !this.isLinear && i < positions.length && positions[i - 1] < right; ++i) {
      if (times[i] - times[i - 1] >= MIN_FOLDED_IDLE_US) folds.push([times[i - 1], times[i]]);
    }
    return folds;
  }
}

/** @param {number} value @param {Float64Array} from @param {Float64Array} to */
function interpolate(value, from, to) {
  const next = lowerBound(from, value);
  // Outside the run, extrapolate with the average slope.
  const [a, b] = next === 0 || next === from.length ? [0, from.length - 1] : [next - 1, next];
  return to[a] + (value - from[a]) * (to[b] - to[a]) / (from[b] - from[a]);
}

/** @param {import('./run.js').Run} run */
export function makeLinearScale(run) {
  return new TimeScale(Float64Array.of(run.begin, run.end), Float64Array.of(0, (run.end - run.begin) / 50), true);
}

/**
 * Returns a scale that widens short intervals, compresses idle ones, and leaves space for each operation's label.
 * @param {import('./run.js').Run} run @param {Uint8Array} shownEvents
 * @param {Uint8Array} shownOperations
 */
export function makeFoldedScale(run, shownEvents, shownOperations) {
  const times = shownTimesOf(run, shownEvents, shownOperations);
  // Until the prefix sum below, positions[i] holds the width of the interval that ends at times[i].
  const positions = times.map((time, i) => {
    const step = i && time - times[i - 1];
    return step >= MIN_FOLDED_IDLE_US ? FOLD_WIDTH : step && 3 + 13 * Math.log10(1 + step / 100);
  });
  shownOperations.forEach((isShown, operation) => {
    if (!isShown) return;
    const first = lowerBound(times, run.operations.at[operation]) + 1;
    const last = lowerBound(times, drawnEndTimeOf(run, operation));
    // Leave a gap before the operation, to separate it from the previous reply.
    if (first > 1) positions[first - 1] = Math.max(positions[first - 1], 12);
    const maxWidth = serviceLabel(run, operation) ? 360 : 240;
    let width = 0;
    for (let i = first; i <= last && width < maxWidth; ++i) width += positions[i];
    if (width >= maxWidth) return;
    const minWidth = operationLabelsOf(run, operation).map((label) => label.length * 7 + 16)
      .find((labelWidth) => labelWidth <= maxWidth) ?? 0;
    for (let i = first; i <= last && width < minWidth; ++i) {
      positions[i] += (minWidth - width) * (times[i] - times[i - 1]) / (times[last] - times[first - 1]);
    }
  });
  for (let i = 1; i < positions.length; ++i) positions[i] += positions[i - 1];
  return new TimeScale(times, positions, false);
}

/** @param {import('./run.js').Run} run @param {Uint8Array} shownEvents @param {Uint8Array} shownOperations */
function shownTimesOf(run, shownEvents, shownOperations) {
  const times = [run.begin, run.end];
  run.events.at.forEach((at, i) => { if (shownEvents[i]) times.push(at, at - transitTimeOf(run, i)); });
  run.operations.at.forEach((at, i) => { if (shownOperations[i]) times.push(at, drawnEndTimeOf(run, i)); });
  for (const [, from, to] of run.bands) times.push(from, to === NONE ? run.end : to);
  for (const {at} of run.problems) times.push(at);
  return Float64Array.from(times).sort()
    .filter((time, i, all) => time >= run.begin && time <= run.end && time !== all[i - 1]);
}
