// Maps each time to a position ("place") on the horizontal axis. One unit is meant to be about one pixel.
import {NONE, drawnEndOf, firstFrom, serviceLabel, tookOf, wordsOf} from './run.js';

// An idle interval at least this long is compressed to a fixed width, as in time_scale.cc for SVG.
const IDLE_US = 20_000;
const FOLD_WIDTH = 44;

export class Scale {
  /**
   * Maps each of `moments` to the matching axis position in `places`, and interpolates linearly between them.
   * @param {Float64Array} moments at least two, sorted @param {Float64Array} places @param {boolean} even
   */
  constructor(moments, places, even) {
    this.moments = moments;
    this.places = places;
    this.even = even;
    /** @type {Map<Float64Array, Float64Array>} */
    this.known = new Map();
    this.width = places[places.length - 1];
  }

  /** @param {number} time */
  place(time) { return translate(time, this.moments, this.places); }
  /** @param {number} place */
  time(place) { return translate(place, this.places, this.moments); }

  /** Returns the axis positions of `times`, cached per array. @param {Float64Array} times */
  placesOf(times) {
    const places = this.known.get(times) ?? times.map((time) => this.place(time));
    this.known.set(times, places);
    return places;
  }

  /**
   * Returns the compressed idle intervals between two axis positions, as pairs of times.
   * @param {number} left @param {number} right
   */
  folds(left, right) {
    const {moments, places} = this;
    const folds = [];
    for (let i = Math.max(1, firstFrom(places, left)); !this.even && i < places.length && places[i - 1] < right; ++i) {
      if (moments[i] - moments[i - 1] >= IDLE_US) folds.push([moments[i - 1], moments[i]]);
    }
    return folds;
  }
}

/** @param {number} value @param {Float64Array} from @param {Float64Array} to */
function translate(value, from, to) {
  const next = firstFrom(from, value);
  // Outside the run, extrapolate with the average slope.
  const [a, b] = next === 0 || next === from.length ? [0, from.length - 1] : [next - 1, next];
  return to[a] + (value - from[a]) * (to[b] - to[a]) / (from[b] - from[a]);
}

/** @param {import('./run.js').Run} run */
export function evenScale(run) {
  return new Scale(Float64Array.of(run.begin, run.end), Float64Array.of(0, (run.end - run.begin) / 50), true);
}

/**
 * Returns a scale that widens short intervals, compresses idle ones, and leaves space for each operation's label.
 * @param {import('./run.js').Run} run @param {Uint8Array} events which are shown @param {Uint8Array} operations
 */
export function foldedScale(run, events, operations) {
  const moments = momentsOf(run, events, operations);
  // Until the prefix sum below, places[i] holds the width of the interval that ends at moments[i].
  const places = moments.map((moment, i) => {
    const step = i && moment - moments[i - 1];
    return step >= IDLE_US ? FOLD_WIDTH : step && 3 + 13 * Math.log10(1 + step / 100);
  });
  operations.forEach((shown, operation) => {
    if (!shown) return;
    const first = firstFrom(moments, run.operations.at[operation]) + 1;
    const last = firstFrom(moments, drawnEndOf(run, operation));
    // Leave a gap before the operation, to separate it from the previous reply.
    if (first > 1) places[first - 1] = Math.max(places[first - 1], 12);
    const most = serviceLabel(run, operation) ? 360 : 240;
    let width = 0;
    for (let i = first; i <= last && width < most; ++i) width += places[i];
    if (width >= most) return;
    const least = wordsOf(run, operation).map((words) => words.length * 7 + 16).find((one) => one <= most) ?? 0;
    for (let i = first; i <= last && width < least; ++i) {
      places[i] += (least - width) * (moments[i] - moments[i - 1]) / (moments[last] - moments[first - 1]);
    }
  });
  for (let i = 1; i < places.length; ++i) places[i] += places[i - 1];
  return new Scale(moments, places, false);
}

/** @param {import('./run.js').Run} run @param {Uint8Array} events @param {Uint8Array} operations */
function momentsOf(run, events, operations) {
  const times = [run.begin, run.end];
  run.events.at.forEach((at, i) => { if (events[i]) times.push(at, at - tookOf(run, i)); });
  run.operations.at.forEach((at, i) => { if (operations[i]) times.push(at, drawnEndOf(run, i)); });
  for (const [, from, to] of run.bands) times.push(from, to === NONE ? run.end : to);
  for (const {at} of run.problems) times.push(at);
  return Float64Array.from(times).sort().filter((time, i, all) => time >= run.begin && time <= run.end && time !== all[i - 1]);
}
