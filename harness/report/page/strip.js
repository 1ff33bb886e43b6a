// Draws an overview strip of latency and availability over the whole run, with a frame around the visible part.
import {SMALL} from './labels.js';
import {NONE, OPEN, durationText} from './run.js';

const BIN_WIDTH = 4;

export class Strip {
  /** @param {HTMLCanvasElement} canvas @param {import('./picture.js').Picture} picture */
  constructor(canvas, picture) {
    this.canvas = canvas;
    this.picture = picture;
    this.whole = document.createElement('canvas');  // the cached strip, without the frame around the visible part
    this.looks = '';
    this.caption = '';
  }

  /** @param {number} x */
  place(x) { return (x - this.picture.gutter) / this.picture.room * this.picture.scale.width; }
  /** @param {number} place */
  x(place) { return this.picture.gutter + place / this.picture.scale.width * this.picture.room; }

  draw() {
    const {picture, canvas} = this;
    const {ratio, width, gutter} = picture;
    const height = canvas.clientHeight;
    if (!width || !height) return;
    const [context, whole] = /** @type {CanvasRenderingContext2D[]} */ ([canvas.getContext('2d'), this.whole.getContext('2d')]);
    const looks = [width, height, ratio, picture.colour('--paper'), picture.shown.version].join();
    if (looks !== this.looks) {
      for (const one of [canvas, this.whole]) Object.assign(one, {width: Math.round(width * ratio), height: Math.round(height * ratio)});
      whole.scale(ratio, ratio);
      this.drawWhole(whole, height);
      this.looks = looks;
    }
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, canvas.width, canvas.height);
    context.drawImage(this.whole, 0, 0);
    context.scale(ratio, ratio);
    const left = Math.max(gutter, Math.min(width - 7, this.x(picture.left)));
    const right = Math.max(left + 7, Math.min(width, this.x(picture.right)));
    context.fillStyle = picture.colour('--fold');
    context.globalAlpha = 0.6;
    context.fillRect(gutter, 14, left - gutter, height);
    context.fillRect(right, 14, width - right, height);
    context.globalAlpha = 1;
    context.strokeStyle = picture.colour('--ink');
    context.strokeRect(left + 0.5, 14.5, right - left - 1, height - 15);
  }

  // Sorts the shown operations into bins of a few pixels, by request time.
  count() {
    const {run, scale, room, shown} = this.picture;
    const {at, took, outcome} = run.operations;
    const bins = Array.from({length: Math.ceil(room / BIN_WIDTH)}, () => ({asked: 0, answered: 0, slowest: 0}));
    for (let i = 0; i < at.length; ++i) {
      if (!shown.operations[i]) continue;
      const bin = bins[Math.min(bins.length - 1, Math.max(0, Math.floor(scale.place(at[i]) / scale.width * bins.length)))];
      ++bin.asked;
      if (outcome[i] !== OPEN) ++bin.answered;
      bin.slowest = Math.max(bin.slowest, took[i]);
    }
    return bins;
  }

  /** @param {CanvasRenderingContext2D} context @param {number} height */
  drawWhole(context, height) {
    const {picture} = this;
    const {run} = picture;
    const bins = this.count();
    const most = bins.reduce((slowest, bin) => Math.max(slowest, bin.slowest), 0);
    const floor = height - 11;
    bins.forEach(({asked, answered, slowest}, bin) => {
      if (!asked) return;
      const x = picture.gutter + bin * picture.room / bins.length;
      const tall = most ? Math.log1p(slowest) / Math.log1p(most) * (floor - 18) : 0;
      const good = 7 * answered / asked;
      context.fillStyle = picture.colour('--read');
      context.fillRect(x, floor - tall, BIN_WIDTH - 1, tall);
      context.fillStyle = picture.colour('--token');
      context.fillRect(x, height - 2 - good, BIN_WIDTH - 1, good);
      context.fillStyle = picture.colour('--wrong');
      context.fillRect(x, height - 9, BIN_WIDTH - 1, 7 - good);
    });
    context.fillStyle = picture.colour('--wrong');
    for (const {at} of run.problems) if (at !== NONE) context.fillRect(this.x(picture.scale.place(at)) - 2, 14, 3, height);
    const whole = `The whole run${run.hasTimes ? `, ${durationText(run.end - run.begin)}` : ''}`;
    const latency = `${whole}. Blue: latency${run.hasTimes && most ? `, up to ${durationText(most)}` : ''}`;
    const captions = most ? [`${latency}. Green: answered. Red: not answered`, latency, whole] : [whole];
    this.caption = captions.find((text) => picture.labels.widthOf(text, SMALL) < picture.room) ?? '';
    context.font = SMALL;
    context.fillStyle = picture.colour('--faint');
    context.fillText(this.caption, picture.gutter, 10);
  }
}
